"""Finds the worker that runs on the same machine as `chronosctl`."""

from __future__ import annotations

from app.cli.session import refuse
from app.client.api import ApiClient
from app.config.environment import machine_name
from app.config.machine import boot_id


def local_host(client: ApiClient, given: str = "") -> str:
    """Return this machine's label `host`, or "". Exit if the given one is another machine's."""
    boots = {
        worker["labels"]["host"]: worker.get("boot_id")
        for worker in client.list_workers()["workers"]
        if "host" in worker["labels"] and worker["state"] == "ready"
    }
    own = [host for host, boot in boots.items() if boot and boot == boot_id()]
    if boots.get(given) and given not in own:
        refuse(f"the worker of {given} runs on another machine; run this command there")
    # Containers share their boot, but not their names.
    return given or next((host for host in own if len(own) == 1 or host == machine_name()), "")

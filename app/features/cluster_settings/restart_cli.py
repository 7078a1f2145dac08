"""The `chronosctl cluster restart` command."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import write
from app.cli.session import connected, print_notice, refuse
from app.client.errors import ApiError, Unreachable
from engine.core.durations import format_duration, parse_duration

if TYPE_CHECKING:
    from app.sdk.chronos_client import Client, types

POLL_INTERVAL_S: Final = 0.5
READY_WAIT_US: Final = 30_000_000
"""How long the nodes may take to become ready before the first restart."""


def restart(
    context: typer.Context,
    timeout: Annotated[
        str, typer.Option("--timeout", help="How long each node may take to stop and come back.")
    ] = "10m",
) -> None:
    """Restart the nodes one at a time, the leader last, and wait until each is healthy again."""
    with connected(context) as client:
        timeout_us = parse_duration(timeout, "--timeout")
        try:
            readiness = _wait_until_ready(client, min(timeout_us, READY_WAIT_US))
        except TimeoutError as error:
            refuse(f"no node was restarted, because {error}; see chronosctl cluster status")
        remaining = {node["node_id"]: node["instance"] for node in readiness["nodes"]}
        while remaining:
            name = next((name for name in remaining if name != readiness["leader"]), min(remaining))
            instance = remaining.pop(name)
            client.cluster.restart_node({"node_id": name, "instance": instance})
            print_notice(f"restarting {name}")
            try:
                readiness = _wait_until_ready(client, timeout_us, instance)
            except TimeoutError as error:
                refuse(
                    f"{name} has not come back within {format_duration(timeout_us)}: {error}. See "
                    f"its log, and then repeat chronosctl cluster restart; not restarted: "
                    f"{', '.join(remaining) or 'none'}"
                )
            print_notice(f"{name} is back")
    write("all nodes were restarted")


def _wait_until_ready(
    client: Client, timeout_us: int, former_instance: str | None = None
) -> types.RestartReadiness:
    """Wait until all nodes are ready and have a leader, and the former instance has ended.

    Raises:
        TimeoutError: says what is still wrong.
    """
    deadline = time.monotonic() + timeout_us / 1e6
    while True:
        try:
            readiness = client.cluster.get_restart_readiness()
            problems = _problems(readiness, former_instance)
        except Unreachable as error:  # it may be the node that is restarting
            problems = [str(error)]
        except ApiError as error:
            if error.status < 500:
                raise
            problems = [error.message]
        if not problems:
            return readiness
        if time.monotonic() > deadline:
            raise TimeoutError(", ".join(problems))
        time.sleep(POLL_INTERVAL_S)


def _problems(readiness: types.RestartReadiness, former_instance: str | None) -> list[str]:
    problems = [
        f"{node['node_id']} {node['problem'] or 'has not stopped'}"
        for node in readiness["nodes"]
        if node["problem"] or node["instance"] == former_instance
    ]
    return problems if readiness["leader"] else [*problems, "there is no leader"]

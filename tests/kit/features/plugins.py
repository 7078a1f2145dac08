"""Adds a plugin to a real cluster, and runs a job through it."""

from __future__ import annotations

from typing import Any

from tests.kit.cluster import HTTP, Node, wait_for

STATUS = "/api/v1/plugins/-/status"


def add_plugin(node: Node, name: str, data: bytes, **fields: Any) -> str:
    """Upload a module, enable it as a plugin, and return its digest."""
    path = "/api/v1/plugins/-/modules"
    upload = wait_for(
        lambda: (
            (response := HTTP.post(node.url + path, content=data, timeout=60)).is_success
            and response
        ),
        what="the module is compiled, and a majority has it",
    )
    module: str = upload.json()["data"]["module"]
    node.request("POST", "/api/v1/plugins", json={"name": name, "module": module, **fields})
    wait_for(lambda: state(node, name)["state"] == "on", what=f"{name} is ready on all nodes")
    return module


def state(node: Node, name: str) -> Any:
    return next(entry for entry in node.request("GET", STATUS)["plugins"] if entry["name"] == name)


def run_job(node: Node, name: str) -> Any:
    """Trigger a job, and return the finished run."""
    begun = node.request("POST", f"/api/v1/jobs/default/{name}/trigger", json={})
    path = f"/api/v1/executions/{begun['id']}"
    return wait_for(
        lambda: (run := node.request("GET", path))["status"] in ("success", "failed") and run,
        what=f"a run of {name} is over",
    )

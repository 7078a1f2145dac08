"""A container survives the leader that started it, and runs only once."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.kit.cluster import cluster, wait_for
from tests.kit.servers.podman import IMAGE, WAITS, Podman

pytestmark = [pytest.mark.cluster, pytest.mark.external]


def test_the_next_leader_reattaches_to_a_running_container(tmp_path: Path) -> None:
    podman = Podman(tmp_path / "podman")
    podman.start()
    options = {"url": f"docker+tcp://127.0.0.1:{podman.port}", "image": IMAGE}
    options["command"] = f"sh -c '{WAITS}'"
    dispatch = {"type": "container", "container": options}
    try:
        with cluster(tmp_path, 3) as nodes:
            leader = nodes.leader()
            document = {"name": "a", "schedule": "@yearly", "dispatch": dispatch}
            job = leader.request("POST", "/api/v1/jobs", json=document)["id"]
            run = leader.request("POST", f"/api/v1/jobs/{job}/trigger")["id"]
            path = f"/api/v1/executions/{run}"
            wait_for(lambda: leader.request("GET", f"{path}/output")["text"], what="it runs")
            leader.kill()
            leader = nodes.leader()
            wait_for(lambda: leader.request("GET", f"{path}/output")["text"], what="it is followed")
            (container,) = podman.containers()
            podman.go_on()
            wait_for(lambda: leader.request("GET", path)["status"] == "success", what="its end")
            (last,) = leader.request("GET", path)["attempts_detail"]
            assert (last["outcome"], last["response"]) == ("success", "one\ntwo\n")
            assert [listed["Id"] for listed in podman.containers()] == [container["Id"]]
    finally:
        podman.close()

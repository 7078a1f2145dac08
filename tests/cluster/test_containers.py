"""A container outlives the leader that started it, and runs once."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.kit.cluster import cluster, wait_for
from tests.kit.servers.podman import IMAGE, WAITS, Podman

pytestmark = [pytest.mark.cluster, pytest.mark.external]


def test_the_next_leader_follows_the_container_to_its_end(tmp_path: Path) -> None:
    podman = Podman(tmp_path / "podman")
    podman.start()
    options = {"url": f"docker+tcp://127.0.0.1:{podman.port}", "image": IMAGE}
    options["command"] = f"sh -c '{WAITS}'"
    dispatch = {"type": "container", "container": options}
    try:
        with cluster(tmp_path, 3) as nodes:
            leader = nodes.leader()
            made = {"name": "a", "schedule": "@yearly", "dispatch": dispatch}
            job = leader.request("POST", "/api/v1/jobs", json=made)["id"]
            run = leader.request("POST", f"/api/v1/jobs/{job}/trigger")["id"]
            wait_for(podman.containers, what="it runs")
            leader.kill()
            leader, path = nodes.leader(), f"/api/v1/executions/{run}"
            wait_for(lambda: leader.request("GET", path)["attempts"] > 1, what="it is followed")
            (container,) = podman.containers()
            podman.go_on()
            wait_for(lambda: leader.request("GET", path)["status"] == "success", what="its end")
            *lost, last = leader.request("GET", path)["attempts_detail"]
            assert {one["outcome"] for one in lost} == {"lost"}
            assert (last["outcome"], last["response"]) == ("success", "one\ntwo\n")
            assert [one["Id"] for one in podman.containers()] == [container["Id"]]
    finally:
        podman.close()

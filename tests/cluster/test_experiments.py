"""Faults of nodes on purpose, in a real cluster: they act, and nobody has to end them."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from tests.kit.cluster import HTTP, Cluster, Node, job, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

GONE_S = 5.0


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with target() as sink:
        cluster = Cluster(tmp_path_factory.mktemp("faults"), 3).start()
        document = job("beat", sink.url, concurrency="allow")
        cluster.leader().request("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: len(sink.arrivals) > 1, what="the job runs")
        yield cluster
        cluster.stop()


def begun(nodes: Cluster, at: Node | None = None, **spec: Any) -> str:
    """Begin an experiment once all nodes are there; asked `at` one that it leaves alone."""
    at = at or nodes.leader()
    wait_for(lambda: all(row["connected"] for row in at.status()["nodes"]), what="all links")
    name = f"e{time.monotonic_ns()}"
    document = {"name": name, "duration": "10m", "lateness": "1h", "failed": 100, **spec}
    at.request("POST", "/api/v1/experiments", json=document)
    at.request("POST", f"/api/v1/experiments/{name}/-/run", json={})
    path = f"/api/v1/experiments/{name}/-/status"
    found = wait_for(lambda: (one := at.request("GET", path))["begun_at"] and one, what="it begins")
    assert found["state"] == "running", found
    return name


def status(node: Node) -> dict[str, Any]:
    """What the node says of itself; nothing where it does not answer at once."""
    try:
        found: dict[str, Any] = HTTP.get(f"{node.url}/api/v1/cluster/status", timeout=2).json()
        return found.get("data", {})
    except httpx.HTTPError:
        return {}


def is_disturbed(node: Node) -> bool:
    return any("disturbs this node" in one for one in status(node).get("alarms", []))


def stopped(at: Node) -> None:
    at.request("POST", "/api/v1/experiments/-/stop-all", json={})


def test_a_silent_leader_is_replaced_and_the_next_goes_on_with_its_experiment(
    nodes: Cluster,
) -> None:
    former, others = nodes.leader(), nodes.followers()
    name = begun(nodes, others[0], fault="silence", node="leader", duration="10m")
    successor = wait_for(
        lambda: next((node for node in others if status(node).get("is_leader")), None),
        what="another leads",
    )
    time.sleep(GONE_S + 1)
    with pytest.raises(httpx.ReadTimeout):
        HTTP.get(f"{former.url}/health", timeout=1)
    found = successor.request("GET", f"/api/v1/experiments/{name}/-/status")
    assert found["state"] == "running"
    assert found["notes"][0]["text"].startswith(f"{former.name} answers nobody")
    stopped(successor)
    wait_for(former.healthy, GONE_S, "it answers")


def test_a_process_ends_and_begins_anew(nodes: Cluster) -> None:
    victim = nodes.followers()[0]
    before, pid = victim.status()["uptime_s"], victim.pid
    begun(nodes, fault="restart", node=victim.name, duration="1s")
    wait_for(lambda: status(victim).get("uptime_s", before) < before, what="it is anew")
    wait_for(victim.healthy, what="it follows")
    assert victim.pid == pid
    assert victim.process is not None
    assert victim.process.poll() is None


def test_a_node_is_cut_off_until_who_ordered_it_is_killed(nodes: Cluster) -> None:
    leader, (victim, other) = nodes.leader(), nodes.followers()
    name = begun(nodes, fault="partition", node=victim.name)
    wait_for(lambda: is_disturbed(victim), what="it is cut off")
    wait_for(lambda: not victim.healthy(), what="it hears no leader")
    assert other.healthy()
    leader.kill()
    wait_for(lambda: not is_disturbed(victim), GONE_S, "the fault is gone")
    wait_for(victim.healthy, what="a new leader")

    def stopped_by_itself() -> Any:
        found = other.request("GET", f"/api/v1/experiments/{name}/-/status")
        return found if found["state"] == "stopped" else None

    found = wait_for(stopped_by_itself, what="it is stopped")
    assert "another node is missing" in found["notes"][-1]["text"]
    leader.start()
    wait_for(leader.healthy, what="it is back")

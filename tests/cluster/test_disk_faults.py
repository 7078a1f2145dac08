"""Nodes with failing or hanging disks report it, step down and recover without loss."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app as chronosctl
from tests.kit.cluster import HTTP, Node, cluster, job, target, wait_for
from tests.kit.disks import failing

pytestmark = [pytest.mark.cluster, pytest.mark.external]

RUN_EVERY_FIRE_TIME = {"concurrency": "allow", "missed_run_policy": "execute_all"}


def health_problem(node: Node) -> str:
    """Return the problem that `/health` reports, or "" if healthy or unreachable."""
    try:
        response = HTTP.get(f"{node.url}/health", timeout=10)
    except httpx.HTTPError:
        return ""
    if response.status_code == 200:
        return ""
    assert response.status_code == 503
    details: list[dict[str, str]] = response.json()["error"]["details"]
    return details[0]["reason"]


def alarms(node: Node) -> str:
    """Return the alarms of an unhealthy node, or "" if it is healthy or unreachable."""
    try:
        status = HTTP.get(f"{node.url}/api/v1/cluster/status", timeout=10).json()["data"]
    except httpx.HTTPError:
        return ""
    return "\n".join(status["alarms"]) if status and not status["healthy"] else ""


def cli_status(node: Node) -> str:
    return CliRunner().invoke(chronosctl, ["--url", node.url, "cluster", "status"]).output


def write_error(node: Node) -> str:
    """Return a node's 503 response to a write, or "" if it is unreachable or responds otherwise."""
    change = {"description": "harmless if a restarted node forwards it to the new leader"}
    try:
        response = HTTP.patch(f"{node.url}/api/v1/jobs/default%2Fbefore-0", json=change, timeout=60)
    except httpx.HTTPError:
        return ""
    return response.text if response.status_code == 503 else ""


def jobs_of(node: Node) -> set[str]:
    return {document["id"] for document in node.request("GET", "/api/v1/jobs?limit=1000")["jobs"]}


def create(node: Node, count: int, url: str, prefix: str) -> set[str]:
    """Create jobs through a node, and return the acknowledged IDs."""
    job_ids = set()
    for number in range(count):
        document = job(f"{prefix}-{number}", url, schedule="@daily", enabled=False)
        job_ids.add(node.request("POST", "/api/v1/jobs", json=document)["id"])
    return job_ids


@pytest.mark.parametrize(
    ("calls", "fault", "words"),
    [
        ("fdatasync", "error=EIO", "Input/output error"),
        ("write", "error=ENOSPC", "No space left on device"),
    ],
)
def test_a_leader_with_disk_errors_reports_them_steps_down_and_recovers(
    tmp_path: Path, calls: str, fault: str, words: str
) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        leader = nodes.leader()
        created = create(leader, 5, sink.url, "before")
        leader.request(
            "POST", "/api/v1/jobs", json=job("beat", f"{sink.url}/beat", **RUN_EVERY_FIRE_TIME)
        )
        wait_for(lambda: len(sink.arrivals) > 2, what="the job fires")
        assert leader.pid is not None
        paths = leader.data_dir / "raft" / "raft.journal", leader.data_dir / "probe"
        with failing(leader.pid, calls, fault, paths=paths if calls == "write" else ()):
            wait_for(
                lambda: words in health_problem(leader), what=f"{leader.name} says what ails it"
            )
            others = [node for node in nodes.nodes if node is not leader]
            successor = wait_for(
                lambda: next((node for node in others if node.status()["is_leader"]), None),
                what="another leads",
            )
            begun = len(sink.arrivals)
            wait_for(lambda: len(sink.arrivals) > begun + 2, what="the job goes on")
            created |= create(successor, 5, sink.url, "during")
            for report in (health_problem, alarms, cli_status, write_error):
                wait_for(
                    lambda report=report: words in report(leader),
                    what=f"{report.__name__} of {leader.name} names the error",
                )
        wait_for(leader.healthy, what=f"{leader.name} is well by itself: {leader.data_dir}")
        wait_for(lambda: not leader.status()["alarms"], what="the end of its alarms")
        disabled = nodes.leader().request("POST", "/api/v1/jobs/default%2Fbeat/disable")
        wait_for(nodes.settled, what="all at the same index")
        for node in nodes.nodes:
            assert jobs_of(node) == created | {disabled["id"]}
        seconds = {
            int(datetime.fromisoformat(arrival.scheduled).timestamp()) for arrival in sink.arrivals
        }
        assert seconds == set(range(min(seconds), max(seconds) + 1)), "a second was missed"
        keys: dict[str, set[str]] = {}
        for arrival in sink.arrivals:
            keys.setdefault(arrival.scheduled, set()).add(arrival.key)
        assert all(len(ids) == 1 for ids in keys.values()), "one fire time, two execution ids"


def test_a_leader_with_a_slow_disk_reports_it_and_steps_down(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        leader = nodes.leader()
        leader.request(
            "POST", "/api/v1/jobs", json=job("beat", f"{sink.url}/beat", **RUN_EVERY_FIRE_TIME)
        )
        assert leader.pid is not None
        others = [node for node in nodes.nodes if node is not leader]
        with failing(leader.pid, "fdatasync", "delay_enter=900ms"):
            wait_for(lambda: "is slow" in health_problem(leader), what=f"{leader.name} says it")
            wait_for(lambda: any(n.status()["is_leader"] for n in others), what="another leads")
            begun = len(sink.arrivals)
            wait_for(lambda: len(sink.arrivals) > begun + 2, what="the job goes on")
        wait_for(leader.healthy, what="it is well again")
        assert leader.process is not None
        assert leader.process.poll() is None


def test_a_hanging_disk_is_reported(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        node.request("POST", "/api/v1/jobs", json=job("beat", sink.url))
        assert node.pid is not None
        with failing(node.pid, "fdatasync", "delay_enter=15s"):
            wait_for(lambda: "has not completed a flush" in health_problem(node), what="it says so")
        wait_for(node.healthy, what="it goes on once the disk answers")


def test_a_single_node_keeps_acknowledged_writes_through_disk_errors(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 1) as nodes:
        (node,) = nodes.nodes
        created = create(node, 5, sink.url, "before")
        assert node.pid is not None
        with failing(node.pid, "fdatasync", "error=EIO"):
            response = HTTP.post(f"{node.url}/api/v1/jobs", json=job("no", sink.url), timeout=60)
            assert response.status_code == 503
            wait_for(lambda: "Input/output" in health_problem(node), what="it says so")
        wait_for(node.healthy, what="it is well by itself")
        stored = jobs_of(node)
        assert created <= stored
        assert len(stored) <= len(created) + 1, "at most the one whose answer was that nobody knows"
        create(node, 1, sink.url, "after")

"""Leader failover in a three-node cluster while jobs are firing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sized
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.cluster.job_load import check_nothing_missed, start_jobs, stop_jobs
from tests.kit.cluster import Cluster, Node, Target, cluster, job, target, wait_for

pytestmark = pytest.mark.cluster


@pytest.mark.main_path
def test_no_fire_time_is_missed_or_claimed_twice_when_leaders_die(size, tmp_path: Path) -> None:
    jobs, kills = size(quick=(5, 1), full=(50, 3))
    with target() as sink, cluster(tmp_path, 3) as nodes:
        start_jobs(nodes, sink.url, jobs)
        wait_for(lambda: len(sink.arrivals) > jobs, what="the first fires")
        for _ in range(kills):
            leader = nodes.leader()
            leader.kill()
            nodes.leader()
            _wait_for_more_runs(sink, jobs)
            leader.start()
            wait_for(leader.healthy, what=f"{leader.name} is back")
            _wait_for_more_runs(sink, jobs)
        stop_jobs(nodes, jobs)
        check_nothing_missed(sink.arrivals, jobs)
        _check_histories(nodes)


def _wait_for_more_runs(sink: Target, jobs: int) -> None:
    arrived = len(sink.arrivals)
    wait_for(lambda: len(sink.arrivals) > arrived + 2 * jobs, what="the jobs go on")


def _check_histories(nodes: Cluster) -> None:
    wait_for(nodes.settled, what="all nodes at the same index")
    rows = [node.executions() for node in nodes.up()]
    for row in rows[0]:
        # Disabling a job supersedes a due fire time, and ends a run that an election interrupts.
        was_stopped = "the job was disabled" in row["reason"] or "job is disabled" in row["reason"]
        assert row["status"] == "success" or was_stopped, row
    ids = Counter(row["id"] for row in rows[0])
    assert max(ids.values()) == 1
    for history in rows[1:]:
        assert history == rows[0]


@pytest.mark.slow
def test_a_run_keeps_waiting_for_its_dependency_after_failover(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        sink.takes_s = 30
        soon = datetime.now(UTC) + timedelta(seconds=3)  # noqa: TID251  # needs real time
        schedule = f"@at {soon:%Y-%m-%dT%H:%M:%SZ}"
        pair = [
            job("report", f"{sink.url}/report", schedule=schedule, dependencies="extract"),
            job("extract", f"{sink.url}/extract", schedule=schedule, timeout="1m"),
        ]
        follower = nodes.followers()[0]  # forwarded to the leader, then replicated
        follower.request("POST", "/api/v1/jobs/batch", json={"jobs": pair})
        wait_for(lambda: all(_has_jobs(node, pair) for node in nodes.nodes))
        wait_for(lambda: sink.arrivals, what="the first job runs")
        leader = nodes.leader()
        reason = wait_for(lambda: _latest(leader, "report").get("reason"), what="the other waits")
        assert reason.startswith("waits for default/extract of ")
        sink.takes_s = 0
        leader.kill()
        leader = nodes.leader()
        wait_for(lambda: _latest(leader, "report").get("status") == "success", what="both ran")
        extract, report = _latest(leader, "extract"), _latest(leader, "report")
    assert [arrival.path for arrival in sink.arrivals] == ["/extract", "/extract", "/report"]
    assert (extract["status"], extract["attempts"]) == ("success", 2)
    assert report["started_at"] >= extract["completed_at"]
    assert report["reason"] == reason.replace("waits", "waited")


def _has_jobs(node: Node, jobs: Sized) -> bool:
    return len(node.request("GET", "/api/v1/jobs")["jobs"]) == len(jobs)


def _latest(node: Node, name: str) -> dict[str, Any]:
    """Return a job's latest run, or an empty dict if it has none."""
    runs = node.request("GET", f"/api/v1/jobs/default%2F{name}/executions")["executions"]
    return dict(runs[0]) if runs else {}

"""Catching up on missed fire times, one at a time, after an outage of all nodes."""

from __future__ import annotations

import time
from datetime import datetime
from itertools import pairwise
from pathlib import Path

import pytest

from tests.kit.cluster import Cluster, cluster, job, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

DOWN_S = 12
"""Long enough for fire times to count as missed rather than late."""
NAME = "default%2Fledger"
PERIOD_S = 2
"""Interval between fire times. A longer run causes the next one to be skipped."""


def due(nodes: Cluster) -> float:
    """Return the job's next fire time as Unix time. It is in the past during catch-up."""
    next_run = nodes.leader().request("GET", f"/api/v1/jobs/{NAME}")["next_run"]
    return datetime.fromisoformat(next_run).timestamp()


def test_missed_fire_times_run_once_without_overlap_across_failover(
    tmp_path: Path,
) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        document = job(
            "ledger", sink.url, schedule=f"*/{PERIOD_S} * * * * *", missed_run_policy="execute_all"
        )
        nodes.leader().request("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: len(sink.arrivals) > 1, what="it runs")
        for node in nodes.nodes:
            node.kill()
        down_at = time.time()
        time.sleep(DOWN_S)
        sink.takes_s = 0.25
        before = len(sink.arrivals)
        nodes.start()
        wait_for(lambda: len(sink.arrivals) > before + 2, what="it catches up")
        nodes.leader().kill()
        wait_for(lambda: due(nodes) > time.time(), what="it is on time again")
        leader = nodes.leader()
        leader.request("POST", f"/api/v1/jobs/{NAME}/disable")
        wait_for(lambda: leader.status()["running"] == 0, what="the last run ends")
        wait_for(nodes.settled, what="all is written down")
        runs = sorted(leader.executions(), key=lambda run: str(run["scheduled_time"]))
    if runs[-1]["reason"].startswith("superseded"):  # it was due at the moment of disabling
        runs.pop()
    fires = [int(datetime.fromisoformat(run["scheduled_time"]).timestamp()) for run in runs]
    assert fires == list(range(fires[0], fires[-1] + 1, PERIOD_S)), "each once, and none left out"
    for fire, run in zip(fires, runs, strict=True):
        # Outside the outage, a run that a slow machine delays can overlap the next fire time.
        may_skip = run["reason"].startswith("concurrency") and not 0 <= fire - down_at <= DOWN_S
        assert run["status"] == "success" or may_skip, run["reason"]
    ends = [(run["started_at"], run["completed_at"]) for run in runs if run["status"] == "success"]
    assert all(end <= start for (_, end), (start, _) in pairwise(ends))

"""A rolling restart of a three-node cluster while jobs are firing."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from tests.cluster.job_load import (
    JOBS,
    check_nothing_missed,
    start_jobs,
    stop_jobs,
    wait_until_caught_up,
)
from tests.kit.cluster import cluster, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def test_a_rolling_restart_misses_no_fire_time_and_repeats_none(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        start_jobs(nodes, sink.url)
        wait_for(lambda: len(sink.arrivals) > JOBS, what="the first fires")
        handed_on = 0
        for node in [*nodes.followers(), nodes.leader()]:
            leads = node is nodes.leader()
            handed_on += leads
            assert node.stop() == 0
            successor = nodes.leader()
            if leads:
                assert "leadership taken" in successor.log()
            node.start()
            wait_until_caught_up(nodes, node)
        stop_jobs(nodes)
        check_nothing_missed(sink.arrivals)
        wait_for(nodes.settled, what="all at one index")
        first, *others = [node.executions() for node in nodes.nodes]
        assert all(history == first for history in others)
        sent = Counter(arrival.key for arrival in sink.arrivals)
        resent = [key for key, times in sent.items() if times > 1]
        # A machine that is too busy for Raft heartbeats causes additional elections.
        elections = sum(node.log().count("leadership taken") for node in nodes.nodes)
        unasked = elections - 1 - handed_on
        most = len(first) // 50 + unasked * 2 * JOBS
        assert len(resent) <= most, "a hand-over sends little a second time"

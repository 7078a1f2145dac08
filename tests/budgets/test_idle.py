"""Budgets for a small installation: how often a node with one run a second wakes up and writes.

They are upper limits per second of wall time, which a busy machine can only lower.
"""

import time
from collections import Counter

import pytest

from tests.budgets.counts import counted_node
from tests.kit.cluster import job, target, wait_for

pytestmark = pytest.mark.slow

SECONDS = 10
CALLS_PER_SECOND = {
    "engine.raft.pysync.status.observe": 12,  # Raft's ticks
    "engine.history.writer.HistoryWriter._commit": 0.7,
    "engine.history.export.exporter.Exporter.run_once": 0.4,
    "engine.dispatch.reactor.Reactor.wait": 7,
    "uvicorn.server.Server.on_tick": 1.5,
    "asyncio.tasks.sleep": 50,  # all tasks that poll
}


def test_a_node_with_one_run_a_second_is_nearly_idle(tmp_path):
    with counted_node(tmp_path) as counted, target() as server:
        counted.node.request("POST", "/api/v1/jobs", json=job("a", server.url))
        wait_for(lambda: len(server.arrivals) >= 3, what="the new job is exported")
        begun = time.monotonic()
        counted.report()
        time.sleep(SECONDS)
        calls = counted.report()["calls"]
        seconds = time.monotonic() - begun
    counts = Counter()
    for call in calls:
        counts[call["function"]] += call["count"]
    rates = {function: counts[function] / seconds for function in CALLS_PER_SECOND}
    assert all(rate <= CALLS_PER_SECOND[name] for name, rate in rates.items()), rates
    assert all(rate for name, rate in rates.items() if ".history." not in name), rates

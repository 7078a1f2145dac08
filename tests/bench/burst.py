"""Benchmark of many jobs due in the same second on one node, measured at the target."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from statistics import median, quantiles
from typing import NamedTuple

from tests.bench.load import cpu_s
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Cluster, Node

ARRIVALS_S = 45.0
DUPLICATE_WAIT_S = 0.5  # how long to wait for duplicate deliveries
RULES = 100


class Burst(NamedTuple):
    """Result of one burst. Lateness is the arrival time at the sink minus the due time."""

    late: list[float]
    different: int
    cpu_s: float
    added_s: float

    @property
    def middle(self) -> float:
        """Median lateness in seconds."""
        return quantiles(self.late, n=100)[49]

    @property
    def most(self) -> float:
        """99th percentile of lateness in seconds."""
        return quantiles(self.late, n=100)[98]


def _add(node: Node, url: str, count: int, due: int) -> float:
    """Create jobs that are due at Unix time `due`, and return the seconds that it took."""
    due_text = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    documents = [
        {
            "name": f"b{k}",
            "schedule": f"@at {due_text}",
            "webhook": {"url": f"{url}/j/{k}", "method": "POST", "body": "{}"},
            "enabled": True,
        }
        for k in range(count)
    ]
    begun = time.monotonic()
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
    assert time.time() < due - 1, "the batch was not in ahead of the due second"
    return time.monotonic() - begun


def _add_policy(node: Node, count: int) -> None:
    """Add a policy of `count` rules that are checked before each run and always pass."""
    rules = [
        {"condition": {"field": "webhook.url", "operator": "not_contains", "value": f"/old/{k}"}}
        for k in range(count)
    ]
    policy = {"id": "targets", "type": "execution", "rules": rules}
    node.request("POST", "/api/v1/policies", json=policy)


def _burst(count: int, rules: int = 0) -> Burst:
    with tempfile.TemporaryDirectory() as folder, Sink() as sink:
        cluster = Cluster(Path(folder), 1)
        node = cluster.nodes[0]
        try:
            cluster.start()
            if rules:
                _add_policy(node, rules)
            due = int(time.time()) + 5 + count // 1500
            added = _add(node, sink.url, count, due)
            time.sleep(max(0.0, due - 0.5 - time.time()))
            cpu = cpu_s(node)
            end = due + ARRIVALS_S
            while sink.count() < count and time.time() < end:
                time.sleep(0.05)
            time.sleep(DUPLICATE_WAIT_S)
            cpu = cpu_s(node) - cpu
            arrivals = sink.arrivals()
        finally:
            node.stop()
    assert len(arrivals) > 1, "nothing arrived"
    different = len({path for _at, path in arrivals})
    return Burst(sorted(arrived - due for arrived, _path in arrivals), different, cpu, added)


def burst(count: int) -> Iterator[Row]:
    """Measure the CPU cost and lateness of one burst."""
    name, result = f"{count:,} jobs due at once", _burst(count)
    arrived = len(result.late)
    yield Row(
        f"{name}: missed / double", f"{count - result.different} / {arrived - result.different}"
    )
    yield Row(f"{name}: first / last arrival", f"{result.late[0]:.3f} / {result.late[-1]:.3f} s")
    yield Row(f"{name}: lateness p50 / p99", f"{result.middle:.3f} / {result.most:.3f} s")
    yield Row(f"{name}: CPU of the node a POST", f"{result.cpu_s / arrived * 1e6:,.0f} us")
    yield Row(f"{name}: added by one batch", f"{result.added_s:.2f} s")


def policy_overhead(count: int, rounds: int) -> Iterator[Row]:
    """Compare medians of alternating rounds without and with execution policy rules."""
    pairs = [(_burst(count), _burst(count, RULES)) for _ in range(rounds)]
    for metric, numbers in (
        ("p50", [(free.middle, ruled.middle) for free, ruled in pairs]),
        ("p99", [(free.most, ruled.most) for free, ruled in pairs]),
        ("CPU of the node", [(free.cpu_s, ruled.cpu_s) for free, ruled in pairs]),
    ):
        free, ruled = (median(column) for column in zip(*numbers, strict=True))
        name = f"{count:,} jobs due at once: {metric}, {RULES} rules for runs against none"
        yield Row(name, f"{ruled:.3f} / {free:.3f} s = {ruled / free:.2f}x")

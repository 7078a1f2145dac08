"""Benchmark of many jobs due in the same second, measured at the target."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import pairwise
from pathlib import Path
from statistics import median, quantiles
from typing import NamedTuple

from tests.bench.load import Document, add, cpu_s
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, wait_for

ARRIVALS_S = 120.0
DUPLICATE_WAIT_S = 0.5  # how long to wait for duplicate deliveries
RULES = 100


class Burst(NamedTuple):
    """Result of one burst. Lateness is the arrival time at the sink minus the due time."""

    late: list[float]
    different: int
    cpu_s: float
    added_s: float
    recorded_s: float
    """When the leader's history had all runs, in seconds after the due time."""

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

    def job(number: int) -> Document:
        webhook = {"url": f"{url}/j/{number}", "method": "POST", "body": "{}"}
        return {
            "name": f"b{number}",
            "schedule": f"@at {due_text}",
            "webhook": webhook,
            "enabled": True,
        }

    took = add(node, 0, count, job)
    assert time.time() < due - 1, "the jobs were not in ahead of the due second"
    return took


def _add_policy(node: Node, count: int) -> None:
    """Add a policy of `count` rules that are checked before each run and always pass."""
    rules = [
        {"condition": {"field": "webhook.url", "operator": "not_contains", "value": f"/old/{k}"}}
        for k in range(count)
    ]
    policy = {"id": "targets", "type": "execution", "rules": rules}
    node.request("POST", "/api/v1/policies", json=policy)


def _burst(count: int, rules: int = 0, size: int = 1) -> Burst:
    with (
        tempfile.TemporaryDirectory() as folder,
        Sink() as sink,
        cluster(Path(folder), size) as nodes,
    ):
        leader = nodes.leader()
        if rules:
            _add_policy(leader, rules)
        due = int(time.time()) + 5 + count // 1500
        added = _add(leader, sink.url, count, due)
        time.sleep(max(0.0, due - 1 - time.time()))
        cpu = sum(map(cpu_s, nodes.nodes))
        while sink.count() < count and time.time() < due + ARRIVALS_S:
            time.sleep(0.05)
        wait_for(lambda: _succeeded(leader) == count, what="all runs are recorded")
        recorded = time.time() - due
        time.sleep(DUPLICATE_WAIT_S)
        cpu = sum(map(cpu_s, nodes.nodes)) - cpu
        arrivals = sink.arrivals()
    assert len(arrivals) > 1, "nothing arrived"
    different = len({path for _at, path in arrivals})
    late = sorted(arrived - due for arrived, _path in arrivals)
    return Burst(late, different, cpu, added, recorded)


def _succeeded(node: Node) -> int:
    return int(node.request("GET", "/api/v1/executions?status=success&limit=1")["total"])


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


def burst_scaling(*counts: int) -> Iterator[Row]:
    """Compare bursts of several sizes on three nodes, and the rates as their backlog shrinks."""
    for count in counts:
        name, result = f"{count:,} jobs due at once, three nodes", _burst(count, size=3)
        lost = f"{count - result.different} / {len(result.late) - result.different}"
        times = f"{result.late[-1]:.1f} / {result.recorded_s:.1f} / {result.cpu_s:.1f} s"
        rates = [
            count / 4 / (end - start)
            for start, end in pairwise(quantiles(result.late, n=4) + result.late[-1:])
        ]
        yield Row(f"{name}: missed / double", lost)
        yield Row(f"{name}: all sent / all recorded / CPU", times)
        yield Row(
            f"{name}: POSTs per second in the last three quarters",
            " / ".join(f"{rate:,.0f}" for rate in rates),
        )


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

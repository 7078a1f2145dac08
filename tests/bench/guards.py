"""Benchmark of how a slow or unavailable target delays jobs that call other targets."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median, quantiles

import httpx

from tests.bench.sink import DOWN, HEALTHY, Sink
from tests.bench.table import Row
from tests.kit.cluster import Cluster

SLOW_S = 10.0
SHARE = 10
"""One in this many jobs calls the faulty target."""
TROUBLES = {"well": HEALTHY, "down": DOWN, f"{SLOW_S:.0f} s slow": SLOW_S, "well again": HEALTHY}
"""Target states, in order. The last one drains the queue that the slow state leaves."""
SETTLE_S = 3


def guards(fires: int, seconds: int, rounds: int) -> Iterator[Row]:
    """Run the same jobs every second while one target cycles through its states."""
    late: dict[str, list[list[float]]] = {name: [] for name in TROUBLES}
    calls: dict[str, int] = dict.fromkeys(TROUBLES, 0)
    with tempfile.TemporaryDirectory() as folder, Sink() as healthy, Sink() as troubled:
        cluster = Cluster(Path(folder), 1)
        node = cluster.nodes[0]
        try:
            cluster.start()
            documents = [
                {
                    "name": f"g{k}",
                    "schedule": "* * * * * *",
                    "concurrency": "allow",
                    "timeout": "30s",
                    "webhook": {"url": f"{(healthy if k % SHARE else troubled).url}/{k}"},
                    "enabled": True,
                }
                for k in range(fires)
            ]
            node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
            # Otherwise it is generated half a minute after startup, in the middle of a round.
            httpx.get(f"{node.url}/openapi.json", timeout=120).raise_for_status()
            time.sleep(2 * SETTLE_S)
            for _ in range(rounds):
                for name, trouble in TROUBLES.items():
                    troubled.answer_after(trouble)
                    time.sleep(SETTLE_S)
                    before, called = len(healthy.arrivals()), troubled.count()
                    time.sleep(seconds)
                    arrivals = healthy.arrivals()[before:]
                    late[name].append(
                        quantiles([arrived % 1.0 for arrived, _path in arrivals], n=100)
                    )
                    calls[name] += troubled.count() - called
        finally:
            node.stop()
    usual = median(cuts[98] for cuts in late["well"])
    for name, percentiles in late.items():
        p50, p99 = (median(cuts[index] for cuts in percentiles) for index in (49, 98))
        label = f"{fires:,} fires a second, a tenth of them to a target that is {name}"
        figure = f"{p50:.3f} / {p99:.3f} s; {p99 / usual:.2f}x"
        yield Row(f"{label}: the others' lateness p50 / p99, medians of rounds", figure)
        yield Row(
            f"{label}: calls that reach it", f"{calls[name] / rounds / seconds:,.1f} a second"
        )

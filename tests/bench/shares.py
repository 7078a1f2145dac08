"""Benchmark of how a burst in one namespace delays the runs of another."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from statistics import median, quantiles

from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Cluster

SMALL = 100
ARRIVALS_S = 45.0


def _late(large: int) -> list[float]:
    """Return the small namespace's lateness beside `large` jobs in another namespace."""
    with tempfile.TemporaryDirectory() as folder, Sink() as sink:
        cluster = Cluster(Path(folder), 1)
        node = cluster.nodes[0]
        try:
            cluster.start()
            due = int(time.time()) + 5 + large // 1500
            due_text = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            documents = [
                {
                    "name": f"b{k}",
                    "namespace": namespace,
                    "schedule": f"@at {due_text}",
                    "webhook": {"url": f"{sink.url}/{namespace}/{k}", "method": "POST"},
                    "enabled": True,
                }
                for namespace, count in (("large", large), ("small", SMALL))
                for k in range(count)
            ]
            for first in range(0, len(documents), 5_000):
                batch = {"jobs": documents[first : first + 5_000]}
                node.request("POST", "/api/v1/jobs/batch", json=batch)
            assert time.time() < due - 1, "the jobs were not in ahead of the due second"
            time.sleep(max(0.0, due - time.time()))
            while sink.count() < len(documents) and time.time() < due + ARRIVALS_S:
                time.sleep(0.05)
            arrivals = sink.arrivals()
        finally:
            node.stop()
    assert len(arrivals) == len(documents), f"{len(arrivals)} of {len(documents)} arrived"
    return sorted(moment - due for moment, path in arrivals if path.startswith("/small"))


def shares(large: int, rounds: int) -> Iterator[Row]:
    """Compare lateness beside an equally small namespace and beside a much larger one.

    Results are medians of alternating rounds.
    """
    results: dict[int, list[list[float]]] = {SMALL: [], large: []}
    for _ in range(rounds):
        for count, cuts in results.items():
            cuts.append(quantiles(_late(count), n=100))
    for count, cuts in results.items():
        middle, most = (median(percentiles[index] for percentiles in cuts) for index in (49, 98))
        label = f"{SMALL} jobs beside {count:,} of another namespace: lateness p50 / p99"
        yield Row(label, f"{middle * 1e3:.0f} / {most * 1e3:.0f} ms")

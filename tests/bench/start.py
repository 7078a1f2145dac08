"""Benchmark of the time from a node's start to its first healthy response."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from tests.bench.table import Row
from tests.kit.cluster import Cluster, wait_for


def start() -> Iterator[Row]:
    """Time a first start, which creates the data directory, and three restarts."""
    with tempfile.TemporaryDirectory() as folder:
        node = Cluster(Path(folder), 1).nodes[0]
        times = []
        for _ in range(4):
            begun = time.monotonic()
            node.start()
            try:
                wait_for(node.healthy, 60)
                times.append(time.monotonic() - begun)
            finally:
                node.stop()
    later = ", ".join(f"{seconds:.1f}" for seconds in times[1:])
    yield Row("one node, to health: first start / later ones", f"{times[0]:.1f} / {later} s")

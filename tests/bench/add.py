"""Benchmark of creating 10,000 jobs in one API request, including the full response."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Final

from tests.bench.load import BATCH, add, wait_until_idle
from tests.bench.table import Row
from tests.kit.cluster import cluster

ROUNDS: Final = 3


def batch_creation(*sizes: int) -> Iterator[Row]:
    """Time several batches sent to the leader, for each cluster size."""
    for size in sizes:
        with tempfile.TemporaryDirectory() as folder, cluster(Path(folder), size) as nodes:
            node = nodes.leader()
            took = []
            for number in range(ROUNDS):
                wait_until_idle(node)
                took.append(add(node, number * BATCH, BATCH))
        figure = f"{median(took):.2f} s; {', '.join(f'{seconds:.2f}' for seconds in took)}"
        yield Row(f"{BATCH:,} jobs added by one request, {size} nodes: median; each", figure)

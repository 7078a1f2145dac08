"""Soak test: whether a node's memory grows with its runs, and with jobs that come and go.

As a program, this module is a node that writes the number of Python's allocated blocks to the file
in its first argument on each SIGUSR1. Unlike resident memory, that number excludes DuckDB's cache.
"""

from __future__ import annotations

import gc
import os
import signal
import statistics
import sys
import tempfile
import time
from collections import deque
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Final

from tests.bench.load import add, each_second, rss
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, wait_for

STEADY_JOBS: Final = 1_000
CHURNED_JOBS: Final = 50
"""Number of jobs that exist at a time among those that are created, edited and deleted."""
CHURN_PAUSE_S: Final = 0.1
SAMPLES: Final = 20


def soak(runs: int) -> Iterator[Row]:
    """Sample one node's memory until it has finished `runs` runs, and report the later trend."""
    with tempfile.TemporaryDirectory() as folder, Sink() as sink:
        report = Path(folder) / "blocks"
        with cluster(Path(folder), 1, (__name__, str(report))) as nodes:
            (node,) = nodes.nodes
            add(node, 0, STEADY_JOBS, lambda number: each_second(number, sink.url))
            churn, deleted = _churn(node, sink.url), 0
            counts, sizes, blocks = [], [], []
            for sample in range(1, SAMPLES + 1):
                while (done := sink.count()) < runs * sample // SAMPLES:
                    deleted = next(churn)
                    time.sleep(CHURN_PAUSE_S)
                counts.append(done)
                sizes.append(rss(node))
                blocks.append(_allocated_blocks(node, report))
                yield Row(
                    f"after {done:,} runs and {deleted:,} deleted jobs",
                    f"{sizes[-1] >> 20} MiB, {blocks[-1]:,} blocks",
                )
    for name, values in ("resident bytes", sizes), ("Python's blocks", blocks):
        trend = statistics.linear_regression(counts[SAMPLES // 2 :], values[SAMPLES // 2 :])
        yield Row(f"{name}: growth per run in the second half", f"{trend.slope:.3f}")


def _churn(node: Node, url: str) -> Iterator[int]:
    """Create, edit and delete one job in each step, and yield how many have been deleted."""
    paths: deque[str] = deque()
    for step in count():
        document = each_second(STEADY_JOBS + step, url)
        paths.append(f"/api/v1/jobs/{node.request('POST', '/api/v1/jobs', json=document)['id']}")
        node.request("PATCH", paths[len(paths) // 2], json={"description": f"edit {step}"})
        if len(paths) > CHURNED_JOBS:
            node.request("DELETE", paths.popleft())
        yield step + 1 - len(paths)


def _allocated_blocks(node: Node, report: Path) -> int:
    assert node.pid is not None
    report.unlink(missing_ok=True)
    os.kill(node.pid, signal.SIGUSR1)
    return int(wait_for(lambda: report.exists() and report.read_text(), what="the node's report"))


def _serve() -> None:
    from app.cli.serve import main

    report = Path(sys.argv.pop(1))

    def write_report(*_: object) -> None:
        gc.collect()
        report.write_text(str(sys.getallocatedblocks()))

    signal.signal(signal.SIGUSR1, write_report)
    main()


if __name__ == "__main__":
    _serve()

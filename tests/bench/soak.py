"""Soak test: whether a node's memory grows with its runs, and with jobs that come and go.

As a program, this module is a node that writes the number of Python's allocated blocks and the size
of DuckDB's buffers to the file in its first argument on each SIGUSR1. Two bounded caches grow
with the churn: the results of 10,000 API calls, and the prepared requests of 20,000 job versions.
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
RUNS_PER_DELETED_JOB: Final = 100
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
                wanted = runs * sample // SAMPLES
                while deleted < wanted // RUNS_PER_DELETED_JOB:
                    deleted = next(churn)
                while sink.count() < wanted:
                    time.sleep(1)
                allocated, buffers = _report(node, report)
                counts.append(sink.count())
                sizes.append(rss(node))
                blocks.append(allocated)
                yield Row(
                    f"after {counts[-1]:,} runs and {deleted:,} deleted jobs",
                    f"{sizes[-1] >> 20} MiB ({buffers >> 20} in DuckDB), {allocated:,} blocks",
                )
    for name, values in ("resident bytes", sizes), ("Python's blocks", blocks):
        trend = statistics.linear_regression(counts[SAMPLES // 2 :], values[SAMPLES // 2 :])
        yield Row(f"{name}: growth per run in the second half", f"{trend.slope:.3f}")


def _churn(node: Node, url: str) -> Iterator[int]:
    """Create, edit and delete one job in each step, and yield how many have been deleted."""
    paths: deque[str] = deque()
    for step in count():
        document = each_second(STEADY_JOBS + step, url)
        # An overloaded node may carry out a request and still ask for a retry.
        key = {"Idempotency-Key": f"create-{step}"}
        created = node.request("POST", "/api/v1/jobs", json=document, headers=key)
        paths.append(f"/api/v1/jobs/{created['id']}")
        node.request("PATCH", paths[len(paths) // 2], json={"description": f"edit {step}"})
        if len(paths) > CHURNED_JOBS:
            node.request("DELETE", paths.popleft(), headers={"Idempotency-Key": f"delete-{step}"})
        yield step + 1 - len(paths)


def _report(node: Node, report: Path) -> list[int]:
    assert node.pid is not None
    report.unlink(missing_ok=True)
    os.kill(node.pid, signal.SIGUSR1)
    text = wait_for(lambda: report.exists() and report.read_text(), what="the node's report")
    return [int(number) for number in text.split()]


def _serve() -> None:
    from app.cli.serve import main
    from engine.history.store import History

    report = Path(sys.argv.pop(1))

    histories, start = [], History.start

    def start_and_record(history: History) -> None:
        histories.append(history)
        start(history)

    History.start = start_and_record  # type: ignore[method-assign, assignment]  # a probe

    def write_report(*_: object) -> None:
        gc.collect()
        allocated = sys.getallocatedblocks()
        with histories[0].cursor() as db:
            [(buffers,)] = db.execute(
                "SELECT sum(memory_usage_bytes) FROM duckdb_memory()"
            ).fetchall()
        report.write_text(f"{allocated} {buffers}")

    signal.signal(signal.SIGUSR1, write_report)
    main()


if __name__ == "__main__":
    _serve()

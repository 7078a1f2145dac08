"""Benchmark of how lateness, memory and CPU time grow with the number of jobs.

At each size, 100 jobs fire every second and the others are not due. The benchmark also writes a
plot to `data/var/growth.svg`.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import quantiles
from typing import Final

from tests.bench.load import add, cpu_s, dormant, each_second, rss, wait_until_idle
from tests.bench.plot import Panel, render_svg
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import ROOT, cluster

FIRING: Final = 100
SPAN_S: Final = 15
PLOT: Final = ROOT / "data" / "var" / "growth.svg"


def growth(sizes: Sequence[int]) -> Iterator[Row]:
    """Measure one node at each of the ascending `sizes`."""
    late50, late99, memory, cpu = [], [], [], []
    with tempfile.TemporaryDirectory() as folder, Sink() as sink, cluster(Path(folder), 1) as nodes:
        (node,) = nodes.nodes

        def job(number: int) -> dict[str, object]:
            return each_second(number, sink.url) if number < FIRING else dormant(number)

        job_count = 0
        for size in sizes:
            add(node, job_count, size - job_count, job)
            job_count = size
            wait_until_idle(node, under=0.25)
            begun, used = time.time(), cpu_s(node)
            time.sleep(SPAN_S)
            used = cpu_s(node) - used
            late = [
                arrived % 1.0 for arrived, _ in sink.arrivals() if begun <= arrived < begun + SPAN_S
            ]
            cuts = quantiles(late, n=100)
            late50.append(cuts[49] * 1000)
            late99.append(cuts[98] * 1000)
            memory.append(rss(node) / 2**20)
            cpu.append(used / len(late) * 1000)
            yield Row(
                f"{size:,} jobs, {FIRING} fires a second: lateness p50 / p99, memory, CPU a 1,000",
                f"{late50[-1]:.0f} / {late99[-1]:.0f} ms, {memory[-1]:,.0f} MiB, {cpu[-1]:.2f} s",
            )
            if len(cpu) > 1:  # plot after each size, as the last takes longest
                panels = [
                    Panel("Lateness, p50 and p99", "ms", [late50, late99]),
                    Panel("Resident memory", "MiB", [memory]),
                    Panel("Processor time per 1,000 fires", "s", [cpu]),
                ]
                PLOT.parent.mkdir(parents=True, exist_ok=True)
                PLOT.write_text(render_svg("jobs held", sizes[: len(cpu)], panels))

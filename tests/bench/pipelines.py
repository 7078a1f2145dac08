"""Compares the cost of a Python pipeline's run in Chronos, Dagster, Prefect and Airflow.

One tool runs at a time. The peers are installed from PyPI into `chronos-bench` in the user's cache
folder. The method is described in docs/reference/measurements.md.
"""

from __future__ import annotations

import ctypes
import os
import platform
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Final, NamedTuple

from tests.bench.pipeline_sources import STEP_COUNTS, WORK
from tests.bench.pipeline_tools import TIMEOUT_S, TOOLS, Server
from tests.bench.table import Row
from tests.kit.cluster import wait_for

ORDER_COUNT: Final = 10_000
ROUNDS: Final = 3
IDLE_S: Final = 10
SETTLE_S: Final = 2
"""How long CPU time is still counted after a run, while processes exit and events are stored."""
_PERF_EVENT_OPEN: Final = {"x86_64": 298, "aarch64": 241}


class Sample(NamedTuple):
    """The figures of one run, in seconds."""

    cpu: float
    wall: float
    steps: float
    gap: float


LABELS: Final = (
    "CPU time less idle",
    "from the request to the reported success",
    "from the first step's start to the last step's end",
    "between two steps",
)


def pipelines(tools: Iterable[str], is_quick: bool) -> Iterator[Row]:
    """Yield the medians and ranges of both pipelines for each tool."""
    rounds = 1 if is_quick else ROUNDS
    for tool in tools:
        with tempfile.TemporaryDirectory() as name, _cpu_counter() as cpu_seconds:
            folder = Path(name)
            (folder / "code").mkdir()
            (folder / "code" / "work.py").write_text(WORK.format(folder=name))
            orders = (f"{number % 24},{number % 997 / 10}\n" for number in range(ORDER_COUNT))
            (folder / "orders.csv").write_text("hour,amount\n" + "".join(orders))
            with TOOLS[tool](folder) as server:
                title = f"{tool.title()} {server.version}"
                for what, figure in _measure(server, folder / "times", cpu_seconds, rounds):
                    yield Row(f"{title}, {what}", figure)


def _measure(
    server: Server, times: Path, cpu_seconds: Callable[[], float], rounds: int
) -> Iterator[Row]:
    _run(server, "sales", times)  # the warm-up, which loads all that the chain needs too
    time.sleep(SETTLE_S)
    idle_before = _idle_share(cpu_seconds)
    samples: dict[str, list[Sample]] = {pipeline: [] for pipeline in STEP_COUNTS}
    for pipeline in [*STEP_COUNTS] * rounds:
        cpu_before, begun = cpu_seconds(), time.monotonic()
        steps = _run(server, pipeline, times)
        wall = time.monotonic() - begun
        time.sleep(SETTLE_S)
        gap = median(start - end for (_, end), (start, _) in pairwise(steps))
        span = steps[-1][1] - steps[0][0]
        samples[pipeline].append(Sample(cpu_seconds() - cpu_before, wall, span, gap))
    # Work that follows a server's start can inflate one period, which would flatter its runs.
    idle_share = min(idle_before, _idle_share(cpu_seconds))
    yield Row("idle", f"{idle_share:.1%} of a core")
    for pipeline, runs in samples.items():
        net = [run._replace(cpu=run.cpu - idle_share * (run.wall + SETTLE_S)) for run in runs]
        for label, values in zip(LABELS, zip(*net, strict=True), strict=True):
            figure = f"{median(values):.3g} ({min(values):.3g} to {max(values):.3g}) s"
            yield Row(f"{pipeline}: {label}", figure)


def _idle_share(cpu_seconds: Callable[[], float]) -> float:
    """Return the share of a core that a tool uses while nothing runs."""
    cpu_before = cpu_seconds()
    time.sleep(IDLE_S)
    return (cpu_seconds() - cpu_before) / IDLE_S


def _run(server: Server, pipeline: str, times: Path) -> list[list[float]]:
    """Run a pipeline to its success, and return the start and end of each step."""
    times.write_text("")
    run = server.trigger(pipeline)
    # The tool is polled only after the last step, because responding costs it CPU time.
    count = STEP_COUNTS[pipeline]
    wait_for(lambda: times.read_text().count("\n") == count, TIMEOUT_S, f"the steps of {pipeline}")
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        time.sleep(0.2)
        if server.has_succeeded(run):
            return [[*map(float, line.split())] for line in times.read_text().splitlines()]
    raise AssertionError(f"all steps of {pipeline} have ended, but its run has not succeeded")


@contextmanager
def _cpu_counter() -> Iterator[Callable[[], float]]:
    """Provide a clock for the CPU seconds of all processes that are started from now on.

    This is the `task-clock` of `perf stat`. A sum over the process tree would miss the processes
    that no parent waits for, which include all steps in Chronos.
    """
    software, task_clock, size, inherit, exclude_kernel = 1, 1, 64, 1 << 1, 1 << 5
    # `exclude_kernel` lets any user open this clock, which counts system time all the same.
    attributes = struct.pack("IIQ24xQ16x", software, size, task_clock, inherit | exclude_kernel)
    libc = ctypes.CDLL(None, use_errno=True)
    counter = libc.syscall(_PERF_EVENT_OPEN[platform.machine()], attributes, 0, -1, -1, 0)
    if counter < 0:
        reason = os.strerror(ctypes.get_errno())
        sys.exit(f"Cannot count CPU time: {reason}. Set kernel.perf_event_paranoid to 2 or less.")
    try:
        yield lambda: struct.unpack("Q", os.read(counter, 8))[0] / 1e9 - time.thread_time()
    finally:
        os.close(counter)

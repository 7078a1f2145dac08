"""Benchmark of trace export overhead: 1,000 runs per second with and without it."""

from __future__ import annotations

import multiprocessing
import os
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from statistics import median, quantiles

from app.features.tracing.spans import SpanBatchBuilder
from tests.bench.load import add, cpu_s, each_second
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Cluster
from tests.kit.collector import Collector
from tests.kit.features.tracing import failed_attempt

JOBS = 1_000
SETTLE_S = 2.5
SECONDS = 6
ENDPOINT = "CHRONOS_TRACES__ENDPOINT"
MODES = ("with traces", "without")


def _collect(pipe: Connection) -> None:
    collector = Collector()
    pipe.send(collector.http())
    while pipe.recv():
        pipe.send(len(collector.spans()))
        collector.batches.clear()


def _round() -> tuple[list[float], float]:
    """Return each run's lateness in seconds, and the node's CPU microseconds per run."""
    with tempfile.TemporaryDirectory() as folder, Sink() as sink:
        cluster = Cluster(Path(folder), 1)
        node = cluster.nodes[0]
        try:
            cluster.start()
            add(node, 0, JOBS, lambda number: each_second(number, sink.url))
            time.sleep(SETTLE_S)
            since, cpu = time.time(), cpu_s(node)
            time.sleep(SECONDS)
            until, cpu = time.time(), cpu_s(node) - cpu
            late = [arrived % 1 for arrived, _path in sink.arrivals() if since <= arrived < until]
        finally:
            node.stop()
    return late, cpu / len(late) * 1e6


def trace_export_overhead(rounds: int) -> Iterator[Row]:
    """Alternate both modes. Lateness is the arrival time at the sink minus the due time."""
    pipe, child = multiprocessing.Pipe()
    spawn = multiprocessing.get_context("spawn")
    process = spawn.Process(target=_collect, args=(child,), daemon=True)
    process.start()
    url = pipe.recv()
    results = defaultdict(list)
    try:
        for _ in range(rounds):
            for way in MODES:
                os.environ[ENDPOINT] = url if way == MODES[0] else ""
                results[way].append(_round())
        pipe.send(True)
        spans = pipe.recv()
    finally:
        del os.environ[ENDPOINT]
        process.kill()
        process.join()
    for way in MODES:
        cuts = [quantiles(late, n=100) for late, _ in results[way]]
        figure = " / ".join(f"{median(cut[index] for cut in cuts) * 1e3:.0f}" for index in (49, 98))
        yield Row(f"{JOBS:,} runs a second {way}: lateness p50 / p99", f"{figure} ms")
        cpu = median(cpu for _, cpu in results[way])
        yield Row(f"{JOBS:,} runs a second {way}: CPU of the node a run", f"{cpu:,.0f} us")
    yield Row("spans that arrived", f"{spans:,}")
    yield Row("CPU to make and pack a span", f"{_span_us():.1f} us")


def _span_us() -> float:
    batches, runs = (
        SpanBatchBuilder({"service.name": "chronos"}),
        [failed_attempt(number) for number in range(250)],
    )
    begun, span_count = time.process_time(), 0
    for _ in range(20):
        batch = batches.batch(runs)
        span_count += len(batch.resource_spans[0].scope_spans[0].spans)
        batch.SerializeToString()
    return (time.process_time() - begun) / span_count * 1e6

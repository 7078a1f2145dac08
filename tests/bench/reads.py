"""Benchmark of API latency at a fixed request rate while 10,000 jobs fire.

Latency counts from when a request was due, even if the previous response was late.
"""

from __future__ import annotations

import tempfile
import threading
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from http.client import HTTPConnection
from pathlib import Path
from statistics import quantiles
from typing import Final

from tests.bench.load import Document, add, wait_until_idle
from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster

JOBS: Final = 10_000
READERS: Final = 5
INTERVAL_S: Final = 0.1
CALM_S: Final = 5.0
MEASURE_S: Final = 6.0
PATHS: Final = (
    "/api/v1/jobs/{}",
    "/api/v1/jobs?limit=50",
    "/api/v1/executions?limit=50",
    "/api/v1/cluster/status",
    "/health",
)

ReadTiming = tuple[float, float]
"""Unix time at which a request was due, and the seconds until its response was complete."""


def reads() -> Iterator[Row]:
    """Compare latency before the jobs are due with latency until the last one arrives."""
    with tempfile.TemporaryDirectory() as folder, Sink() as sink, cluster(Path(folder), 1) as nodes:
        (node,) = nodes.nodes
        due = int(time.time()) + 60
        due_text = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

        def job(number: int) -> Document:
            return {
                "name": f"r{number}",
                "schedule": f"@at {due_text}",
                "webhook": {"url": f"{sink.url}/{number}", "method": "POST", "body": "{}"},
                "enabled": True,
            }

        add(node, 0, JOBS, job)
        job_id = str(node.request("GET", "/api/v1/jobs?limit=1")["jobs"][0]["id"])
        wait_until_idle(node, most_s=max(1.0, due - time.time() - 2 * CALM_S))
        time.sleep(max(0.0, due - CALM_S - time.time()))
        timings = _poll(node, job_id, due + MEASURE_S)
        arrivals = [moment for moment, _path in sink.arrivals()]
    assert len(arrivals) == JOBS, f"{len(arrivals)} arrived"
    calm = [took for sent_at, took in timings if sent_at < due - 0.5]
    firing = [took for sent_at, took in timings if due <= sent_at <= max(arrivals)]
    name = f"API reads while {JOBS:,} jobs fire"
    yield Row(f"{name}: p50 / p99 before", _figure(calm))
    yield Row(f"{name}: p50 / p99 / max of {len(firing)}", f"{_figure(firing, most=True)}")
    yield Row(f"{name}: last arrival", f"{max(arrivals) - due:.2f} s after the due second")


def _poll(node: Node, job: str, end: float) -> list[ReadTiming]:
    """Poll the API with several staggered readers, each on its own connection."""
    timings: list[ReadTiming] = []

    def read(number: int) -> None:
        connection = HTTPConnection(node.http, timeout=60)
        send_at = time.time() + number * INTERVAL_S / READERS
        turn = number
        while send_at < end:
            time.sleep(max(0.0, send_at - time.time()))
            connection.request("GET", PATHS[turn % len(PATHS)].format(job))
            reply = connection.getresponse()
            reply.read()
            assert reply.status == 200
            timings.append((send_at, time.time() - send_at))
            send_at, turn = send_at + INTERVAL_S, turn + 1
        connection.close()

    readers = [threading.Thread(target=read, args=(number,)) for number in range(READERS)]
    for reader in readers:
        reader.start()
    for reader in readers:
        reader.join()
    return timings


def _figure(times: list[float], *, most: bool = False) -> str:
    cuts = quantiles(times, n=100)
    values = [cuts[49], cuts[98], *([max(times)] if most else [])]
    return " / ".join(f"{seconds * 1000:.0f}" for seconds in values) + " ms"

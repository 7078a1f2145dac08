"""Benchmark of a node's memory, and the duration of other runs, while it reads a large response."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median

import psutil

from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, job
from tests.kit.counting_target import CountingTarget

CLIENTS = {"the built-in client": {}, "libcurl": {"Connection": "keep-alive"}}
"""The job headers that select each client."""
IDLE_SAMPLES = 100
TIMEOUT_S = 120


def large_response(megabytes: int) -> Iterator[Row]:
    """Trigger a small job again and again, before and during one large response."""
    for client, headers in CLIENTS.items():
        with (
            tempfile.TemporaryDirectory() as folder,
            CountingTarget() as target,
            cluster(Path(folder), 1) as nodes,
        ):
            node = nodes.leader()
            small = _add_job(node, "small", target.url, headers)
            large = _add_job(node, "large", f"{target.url}/megabytes/{megabytes}", headers)
            idle = [_delay_ms(node, small, target) for _ in range(IDLE_SAMPLES)]
            process = psutil.Process(node.pid)
            memory, busy, begun = [process.memory_info().rss], list[float](), time.monotonic()
            run = node.request("POST", large)["id"]
            while not (busy and target.finished[run]):
                assert time.monotonic() < begun + TIMEOUT_S, "the response was not read"
                busy.append(_delay_ms(node, small, target))
                memory.append(process.memory_info().rss)
            took_s = time.monotonic() - begun
        label = f"A {megabytes:,} MB response with {client}"
        yield Row(
            f"{label}: time, and growth of the node's memory",
            f"{took_s:.1f} s, {(max(memory) - memory[0]) / 1e6:.1f} MB",
        )
        yield Row(
            f"{label}: another job's time from trigger to target, median / maximum",
            f"{median(busy):.0f} / {max(busy):.0f} ms; "
            f"idle {median(idle):.0f} / {max(idle):.0f} ms",
        )


def _add_job(node: Node, name: str, url: str, headers: dict[str, str]) -> str:
    """Create a job, and return the path that triggers it."""
    document = job(name, url, schedule="@yearly", concurrency="allow")
    document["webhook"]["headers"] = headers
    created = node.request("POST", "/api/v1/jobs", json=document)
    return f"/api/v1/jobs/{created['id']}/trigger"


def _delay_ms(node: Node, trigger: str, target: CountingTarget) -> float:
    begun = time.monotonic()
    run = node.request("POST", trigger)["id"]
    while not target.started[run]:
        assert time.monotonic() < begun + TIMEOUT_S, "the run did not arrive"
        time.sleep(0.001)
    return (time.monotonic() - begun) * 1000

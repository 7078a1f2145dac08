"""Helpers for adding jobs in batches and measuring a node's memory and CPU time."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any, Final

import orjson
import psutil

from tests.kit.cluster import Node

BATCH: Final = 10_000
YEARLY_SCHEDULE: Final = f"{{}} {{}} 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *"
"""Schedule template for any minute of a day in half a year, so only some jobs share a schedule."""

Document = dict[str, Any]


def dormant(number: int) -> Document:
    """Return a job that is not due during a benchmark."""
    return {
        "name": f"m{number}",
        "schedule": YEARLY_SCHEDULE.format(number % 60, number // 60 % 24),
        "webhook": {"url": f"http://127.0.0.1:9/j/{number}"},
        "enabled": True,
    }


def each_second(number: int, url: str) -> Document:
    """Return a job that fires every second and calls its own path under `url`."""
    return {
        "name": f"every-second-{number}",
        "schedule": "* * * * * *",
        "webhook": {"url": f"{url}/{number}", "method": "POST", "body": "{}"},
        "enabled": True,
    }


def add(node: Node, first: int, count: int, job: Callable[[int], Document] = dormant) -> float:
    """Add `count` jobs numbered from `first` in batches, and return the seconds taken."""
    took = 0.0
    for start in range(first, first + count, BATCH):
        end = min(start + BATCH, first + count)
        body = orjson.dumps({"jobs": [job(number) for number in range(start, end)]})
        begun = time.monotonic()
        headers = {"Content-Type": "application/json"}
        node.request("POST", "/api/v1/jobs/batch", content=body, headers=headers)
        took += time.monotonic() - begun
    return took


def _process(node: Node) -> psutil.Process:
    assert node.process is not None
    return psutil.Process(node.process.pid)


def rss(node: Node) -> int:
    """Return the resident memory of a node's main process, in bytes."""
    return int(_process(node).memory_info().rss)


def cpu_s(node: Node) -> float:
    """Return the CPU seconds used by a node's main process."""
    times = _process(node).cpu_times()
    return float(times.user + times.system)


def wait_until_idle(
    node: Node, *, under: float = 0.05, span_s: float = 5.0, most_s: float = 240.0
) -> None:
    """Wait until a node has finished background work such as exports and snapshots."""
    end = time.monotonic() + most_s
    while time.monotonic() < end:
        before = cpu_s(node)
        time.sleep(span_s)
        if cpu_s(node) - before < under * span_s:
            return

"""Benchmark of alert latency for missed heartbeats and for a target that is down."""

from __future__ import annotations

import http.client
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

from tests.bench.table import Row
from tests.kit.cluster import ROOT, Node, cluster, free_ports, job, wait_for
from tests.kit.mailbox import mailbox

BATCH: Final = 10_000
CALLERS: Final = 100
TARGET: Final = (
    "from tests.kit.cluster import Target; import time; Target({port}); time.sleep(9999)"
)
LATE: Final = """
SELECT quantile_cont(epoch(completed_at) - epoch(coalesce(scheduled_until, scheduled_time)) - 30,
    [0.5, 1.0]) FROM executions WHERE status = 'skipped'"""


def notification_latency(heartbeats: int, jobs: int) -> Iterator[Row]:
    """Run both scenarios on loopback, with a local mail server."""
    with tempfile.TemporaryDirectory() as folder, cluster(Path(folder), 1) as nodes:
        yield from _silence(nodes.nodes[0], heartbeats)
    with tempfile.TemporaryDirectory() as folder:
        yield _outage(Path(folder), jobs)


def _silence(node: Node, count: int) -> Iterator[Row]:
    dispatch = {"type": "heartbeat", "heartbeat": {"grace": "30s"}}
    for first in range(0, count, BATCH):
        documents = [
            {"name": f"h{index}", "schedule": "@every 1m", "dispatch": dispatch, "enabled": True}
            for index in range(first, min(first + BATCH, count))
        ]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
    paths = [monitor["ping"] for monitor in node.request("GET", "/api/v1/jobs?limit=100")["jobs"]]

    def call(path: str) -> int:
        connection = http.client.HTTPConnection(node.http, timeout=120)
        accepted = 0
        for _ in range(BATCH // CALLERS):
            connection.request("GET", path)
            accepted += connection.getresponse().read() == b"OK"
        return accepted

    begun = time.monotonic()
    with ThreadPoolExecutor(CALLERS) as pool:
        accepted = sum(pool.map(call, paths))
    took = time.monotonic() - begun
    yield Row(f"{BATCH:,} pings at once beside {count:,} heartbeats: lost", f"{BATCH - accepted}")
    yield Row("the same, a second, caller included", f"{accepted / took:,.0f}")
    time.sleep(100)
    rows: Any = node.request("POST", "/api/v1/sql", json={"sql": LATE})["rows"]
    half, most = rows[0][0]
    yield Row("silence noted after the grace, median / most", f"{half:.3f} / {most:.3f} s")


def _outage(folder: Path, count: int) -> Row:
    (port,) = free_ports(1)
    command = [sys.executable, "-c", TARGET.format(port=port)]
    with cluster(folder, 3) as nodes, mailbox() as box:
        node = nodes.followers()[0]
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": address})
        target = subprocess.Popen(command, cwd=ROOT)
        once = {"retry_policy": {"max_attempts": 1}, "schedule": "@every 10s"}
        documents = [
            job(f"j{index}", f"http://127.0.0.1:{port}/", **once) for index in range(count)
        ]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
        time.sleep(12)
        target.kill()
        target.wait()
        begun = time.monotonic()
        wait_for(lambda: box.mails, what="the first mail")
        took = time.monotonic() - begun
        time.sleep(20)
    name = f"a target of {count:,} jobs dies: first message; messages"
    return Row(name, f"{took:.1f} s; {len(box.mails)}")

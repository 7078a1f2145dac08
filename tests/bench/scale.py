"""Benchmark of the API on a year of history, under 200 runs per second.

One node has ten million runs of 2,000 jobs; set `CHRONOS_ROWS` for fewer.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any, Final

import psutil

from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, job, wait_for

JOBS: Final = 2_000
EVERY_S: Final = 10
ROWS: Final = int(os.environ.get("CHRONOS_ROWS", "10000000"))
_WRITE: Final = """
import json, pathlib, sys
from tests.bench.synthetic_history import write_history
folder, *arguments = json.load(sys.stdin)
write_history(pathlib.Path(folder), *arguments)
"""
WARM_UP_S: Final = 15
"""Seconds after a start during which runs are not measured."""
WINDOW_S: Final = 60
DAY_US: Final = 86_400_000_000
API_PATHS: Final = {
    "overview of an hour": "/api/v1/overview?window=1h",
    "overview of a day": "/api/v1/overview?window=24h",
    "overview of 31 days": "/api/v1/overview?window=31d",
    "executions, newest": "/api/v1/executions?limit=50",
    "executions that failed": "/api/v1/executions?limit=50&status=failed",
    "executions of a job": "/api/v1/jobs/{job}/executions?limit=50",
    "an execution of half a year ago": "/api/v1/executions/{old}",
    "statistics of a job": "/api/v1/jobs/{job}/statistics",
    "a job's last 31 days": "/api/v1/jobs/{job}/stats?window=31d",
    "anomalies of a job": "/api/v1/jobs/{job}/anomalies",
    "calendar of a year": "/api/v1/calendar",
    "calendar of a year, a job": "/api/v1/calendar?job_id={job}",
    "timeline of a day": "/api/v1/timeline?since={day_ago}",
    "jobs": "/api/v1/jobs?limit=100",
    "findings": "/api/v1/findings",
    "smart schedule of a job": "/api/v1/jobs/{job}/recommendations",
    "the herd": "/api/v1/balance",
    "forecast of the load": "/api/v1/forecasts/load",
    "risks": "/api/v1/risks",
    "weekly report": "/api/v1/reports/weekly",
    "search": "/api/v1/search?q=job-0001",
}
QUERIES: Final = {
    "SQL, runs of a year by month": "SELECT date_trunc('month', scheduled_time) AS month, "
    "count(*), avg(duration_ms) FROM executions GROUP BY month ORDER BY month",
    "SQL, failures of a week by job": "SELECT job_name, count(*) FROM executions "
    "WHERE d >= current_date - 7 AND status = 'failed' GROUP BY job_name ORDER BY 2 DESC LIMIT 20",
}


def scale() -> Iterator[Row]:
    """Measure lateness without and with the history, then the API under load."""
    with (
        tempfile.TemporaryDirectory() as folder,
        Sink() as sink,
        cluster(Path(folder), 1) as nodes,
    ):
        (node,) = nodes.nodes
        jobs = _create_jobs(node, sink.url)
        empty = _lateness(node)
        names = load_history(node, jobs)
        full = _lateness(node)
        label = f"{ROWS / 1e6:.0f} million runs, {JOBS // EVERY_S} fires a second"
        yield Row(
            f"{label}: lateness p50 / p99, empty history",
            f"{empty['p50']:.1f} / {empty['p99']:.1f} ms",
        )
        yield Row(
            f"{label}: lateness p50 / p99, full history; p99 against empty",
            f"{full['p50']:.1f} / {full['p99']:.1f} ms; {full['p99'] / empty['p99']:.2f}",
        )
        yield Row(f"{label}: resident memory of the node", f"{_rss_mib(node):,} MiB")
        for name, path in API_PATHS.items():
            took = _median(partial(node.request, "GET", path.format(**names)))
            yield Row(f"{label}: {name}", f"{took * 1000:,.0f} ms")
        for name, query in QUERIES.items():
            took = _median(partial(node.request, "POST", "/api/v1/sql", json={"sql": query}))
            yield Row(f"{label}: {name}", f"{took * 1000:,.0f} ms")


def load_history(node: Node, jobs: list[dict[str, Any]]) -> dict[str, str]:
    """Restart a node with `ROWS` runs of these jobs, and return values for the paths' fields."""
    node.stop()
    arguments = json.dumps([str(node.data_dir), jobs, ROWS, time.time_ns() // 1000]).encode()
    # The node's own checkout writes the history, because another may have a newer schema.
    command, quiet = [sys.executable, "-c", _WRITE], subprocess.DEVNULL
    subprocess.run(command, input=arguments, stdout=quiet, cwd=node.source, check=True)
    node.start()
    wait_for(node.healthy, 600)
    names = _names(node, str(jobs[0]["id"]))
    _wait_until_derived(node, names)
    return names


def _create_jobs(node: Node, url: str) -> list[dict[str, Any]]:
    documents = [
        job(
            f"job-{number:04d}",
            f"{url}/{number}",
            schedule=f"{number % EVERY_S}/{EVERY_S} * * * * *",
            namespace=f"team-{number % 20}",
        )
        for number in range(JOBS)
    ]
    ids = node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})["ids"]
    return [{**document, "id": job_id} for document, job_id in zip(documents, ids, strict=True)]


def _lateness(node: Node, calm_s: int = WARM_UP_S) -> dict[str, float]:
    """Wait a minute, and return its lateness quantiles in milliseconds."""
    time.sleep(calm_s + WINDOW_S)
    overview = node.request("GET", f"/api/v1/overview?window={WINDOW_S}s")
    lateness: dict[str, float] = overview["lateness_ms"]
    return lateness


def _names(node: Node, job_id: str) -> dict[str, str]:
    half = time.time_ns() // 1000 - 180 * DAY_US
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(half / 1e6))
    page = node.request("GET", f"/api/v1/executions?limit=1&until={until}")
    day_ago = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 86_400))
    return {"job": job_id, "old": page["executions"][0]["id"], "day_ago": day_ago}


def _wait_until_derived(node: Node, names: dict[str, str]) -> None:
    """Wait until queries use the derived tables instead of scanning all rows."""

    def quick() -> bool:
        begun = time.monotonic()
        node.request("GET", "/api/v1/calendar")
        return time.monotonic() - begun < 1.0

    wait_for(quick, 600, "the derived tables")
    node.request("GET", f"/api/v1/executions/{names['old']}")


def _median(request: Callable[[], Any], times: int = 7) -> float:
    request()
    took = []
    for _ in range(times):
        begun = time.perf_counter()
        request()
        took.append(time.perf_counter() - begun)
    return median(took)


def _rss_mib(server: Node) -> int:
    """Return the resident memory of a process and its children, in MiB."""
    assert server.pid is not None
    root = psutil.Process(server.pid)
    return (
        sum(process.memory_info().rss for process in (root, *root.children(recursive=True))) >> 20
    )

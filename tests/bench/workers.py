"""Benchmark of commands on three workers against the node, and of worker crashes."""

from __future__ import annotations

import contextlib
import os
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from tests.bench.table import Row
from tests.kit.cluster import Cluster, Node, wait_for
from tests.kit.workers import WorkerProcess

WORKERS = 3
HISTORY_S = 30.0
COMMAND_MODES_VARIABLE = "CHRONOS_DISPATCHER__COMMANDS__MODES"


def workers(commands: int, each_second: int, long_s: float) -> Iterator[Row]:
    """Run a burst of real commands both ways, then no-op commands while killing workers.

    Args:
        commands: number of commands in the burst.
        each_second: runs due per second while workers are killed.
        long_s: duration in seconds of the phase in which workers are killed.
    """
    with _node() as (node, folder):
        on_node = _burst(node, commands, {})
        with _worker_processes(folder, node, "") as crew:
            wait_for(lambda: len(_workers(node)) == WORKERS, what="the workers are there")
            on_workers = _burst(node, commands, {"pool": "test"})
        assert crew
    name = f"{commands:,} commands at once"
    yield Row(f"{name}: {WORKERS} workers against the node itself", f"{on_workers / on_node:.2f}x")
    yield Row(f"{name}: a second, by the node / by workers", f"{on_node:,.0f} / {on_workers:,.0f}")
    with (
        _node() as (node, folder),
        _worker_processes(folder, node, "tests.bench.idle_worker") as crew,
    ):
        yield from _with_kills(node, crew, each_second, long_s)


@contextmanager
def _node() -> Iterator[tuple[Node, Path]]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        os.environ[COMMAND_MODES_VARIABLE] = "host"
        nodes = Cluster(folder, 1)
        try:
            nodes.start()
            yield nodes.nodes[0], folder
        finally:
            del os.environ[COMMAND_MODES_VARIABLE]
            nodes.nodes[0].stop()


@contextmanager
def _worker_processes(folder: Path, node: Node, module: str) -> Iterator[list[WorkerProcess]]:
    crew = [WorkerProcess(folder, f"w{k + 1}", node, module=module) for k in range(WORKERS)]
    for worker in crew:
        worker.start()
    try:
        yield crew
    finally:
        for worker in crew:
            worker.stop()


def _workers(node: Node) -> list[Any]:
    listed: list[Any] = node.request("GET", "/api/v1/workers")["workers"]
    return listed


def _job(name: str, schedule: str, labels: dict[str, str]) -> dict[str, Any]:
    command = {"run": "true", "labels": labels}
    return {
        "name": name,
        "schedule": schedule,
        "concurrency": "allow",
        "dispatch": {"type": "command", "command": command},
        "enabled": True,
    }


def _burst(node: Node, count: int, labels: dict[str, str]) -> float:
    """Return the commands completed per second when `count` are due at once."""
    due = int(time.time()) + 3
    due_text = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    kind = "away" if labels else "there"
    jobs = [_job(f"{kind}-{k}", f"@at {due_text}", labels) for k in range(count)]
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
    wait_for(lambda: _ended(node, kind)[0] == count, what="all commands are over")
    (_, last, bad) = _ended(node, kind)
    assert not bad, f"{bad} did not succeed"
    return count / (last - due)


def _ended(node: Node, kind: str) -> tuple[int, float, int]:
    """Return the finished runs, the last one's end, and the fire times without a success."""
    sql = (
        "SELECT coalesce(sum(n), 0), coalesce(max(last), 0), "  # no external input
        "coalesce(sum(date_diff('second', first, until) + 1 - good), 0) FROM (SELECT count(*) n, "
        "count(*) FILTER (status = 'success') good, epoch_us(max(completed_at)) last, "
        "min(scheduled_time) first, max(scheduled_time) until FROM executions "
        f"WHERE job_name LIKE '{kind}-%' AND status <> 'skipped' GROUP BY job_name)"
    )
    ((count, last, bad),) = node.request("POST", "/api/v1/sql", json={"sql": sql})["rows"]
    return int(count), int(last) / 1e6, int(bad)


def _with_kills(
    node: Node, crew: list[WorkerProcess], each_second: int, long_s: float
) -> Iterator[Row]:
    jobs = [_job(f"each-{k}", "* * * * * *", {"pool": "test"}) for k in range(each_second)]
    wait_for(lambda: len(_workers(node)) == WORKERS, what="the workers are there")
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
    end, number = time.monotonic() + long_s, 0
    while time.monotonic() < end:
        time.sleep(5)
        victim = crew[number % WORKERS]
        victim.kill()
        victim.start()
        number += 1
    node.request("POST", "/api/v1/pauses", json={"scope": "all"})
    wait_for(lambda: node.status()["running"] + node.status()["pending"] == 0, what="all is over")
    name = f"{each_second:,} runs a second for {long_s:.0f} s, {number} workers killed"
    with contextlib.suppress(AssertionError):  # the last rows take a moment to be written
        wait_for(lambda: not _ended(node, "each")[2], HISTORY_S)
    count, _, bad = _ended(node, "each")
    yield Row(f"{name}: runs / lost", f"{count:,} / {bad}")

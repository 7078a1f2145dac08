"""The workloads. Each function measures one round of one candidate, from a fresh start."""

from __future__ import annotations

import atexit
import math
import os
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Hashable, Iterator
from functools import cache
from itertools import product
from pathlib import Path
from statistics import quantiles
from typing import NamedTuple

import orjson

from engine.raft.pysync import snapshots
from tests.bench.compare.build import scratch_folder
from tests.bench.compare.candidates import (
    Candidate,
    Chronos,
    Job,
    Scheduler,
    running_scheduler,
    source_environment,
    unstarted_chronos,
    wait_until_healthy,
)
from tests.bench.compare.processes import cpu_seconds, kill_trees, memory_mib, process_tree
from tests.bench.compare.target import running_target
from tests.bench.load import add
from tests.kit.cluster import Cluster, Node, wait_for
from tests.kit.workers import WorkerProcess

SAMPLE_JOBS = 2_000
PLANNING_S = 1.5
"""How long before the due time the measurement starts, because a node plans runs ahead."""
DELIVERY_TIMEOUT_S = 120.0
DUPLICATE_WAIT_S = 0.3
SETTLE_S = 2.0
OUTPUT_LINES = 100
FIRST_GUESS_JOBS_PER_S = 2_500

_storing_s: dict[tuple[Candidate, int], float] = {}
"""How long a candidate last took to store a number of jobs."""


class Round(NamedTuple):
    """The figures of one round by their labels, and its faulty deliveries."""

    figures: dict[str, float]
    missed: int = 0
    duplicates: int = 0


class StoredTooLateError(Exception):
    """The jobs were not stored well before they were due. The next try allows more time."""


def burst(
    candidate: Candidate, jobs: int, nodes: int, protocol: str = "http", hosts: int = 1
) -> Round:
    """Fire HTTP jobs in the same second, for the first time since they were created."""
    with (
        running_target(protocol, hosts) as target,
        running_scheduler(candidate, nodes, target.client_environment) as scheduler,
    ):
        due = _store_due_at_once(
            candidate, scheduler, jobs, lambda schedule, number: Job(schedule, target.url(number))
        )
        cpu_before = cpu_seconds(scheduler.pids)
        _wait_for_deliveries(target.count, jobs, due)
        scheduler.wait_until_recorded(min(jobs, target.count()))
        recorded_s = time.time() - due
        cpu_s = cpu_seconds(scheduler.pids) - cpu_before
        memory = memory_mib(process_tree(scheduler.pids))
        time.sleep(DUPLICATE_WAIT_S)
        arrivals = target.arrivals()
    assert arrivals, "no request arrived"
    figures = {
        "POSTs per second": jobs / (arrivals[-1].at - due),
        "CPU per POST, µs": cpu_s / jobs * 1e6,
        "memory, MiB": memory,
    }
    if candidate.source:
        figures["all recorded after, s"] = recorded_s
    return _checked(figures, jobs, [arrival.path for arrival in arrivals])


def recurring(
    candidate: Candidate, jobs: int, nodes: int, period_s: int, seconds: int, warm_up_s: int = 2
) -> Round:
    """Fire HTTP jobs every second, or spread over a minute if `period_s` is 60."""
    with running_target() as target, running_scheduler(candidate, nodes, {}) as scheduler:
        fields = ["*" if period_s == 1 else number % period_s for number in range(jobs)]
        scheduler.store(
            [Job(f"{field} * * * * *", target.url(n)) for n, field in enumerate(fields)]
        )
        first = math.ceil(time.time()) + warm_up_s
        _sleep_until(first - 0.5)
        scheduler.wait_until_recorded(target.count())
        cpu_before, begun = cpu_seconds(scheduler.pids), time.monotonic()
        _sleep_until(first + seconds - 0.5)
        scheduler.wait_until_recorded(target.count())  # so that deferred writes are counted
        cpu_share = (cpu_seconds(scheduler.pids) - cpu_before) / (time.monotonic() - begun)
        memory = memory_mib(process_tree(scheduler.pids))
        arrivals = [a for a in target.arrivals() if first <= a.scheduled < first + seconds]
    lateness_ms = [(arrival.at - arrival.scheduled) * 1000 for arrival in arrivals]
    percentiles = quantiles(lateness_ms, n=100, method="inclusive")
    figures = {"CPU, % of a core": cpu_share * 100, "memory, MiB": memory}
    figures["p50 lateness, ms"] = percentiles[49]
    if len(arrivals) >= len(percentiles):
        figures["p99 lateness, ms"] = percentiles[98]
    deliveries = [(arrival.path, arrival.scheduled) for arrival in arrivals]
    return _checked(figures, jobs * seconds // period_s, deliveries)


def commands(candidate: Candidate, jobs: int) -> Round:
    """Start shell commands in the same second. Each notes the time and then keeps running."""
    with scratch_folder() as folder:
        log = Path(folder, "starts")
        log.touch()
        scripts = [f"date '+{n} %s.%N' >> '{log}'; exec sleep 600" for n in range(jobs)]
        if candidate.source:
            due, figures = _run_as_jobs(candidate, scripts, log)
        else:
            due, figures = _run_in_loop(scripts, log), {}
        return _checked_starts(figures, jobs, log, due)


def _checked_starts(figures: dict[str, float], jobs: int, log: Path, due: float) -> Round:
    starts = [line.split() for line in log.read_text().splitlines()]
    last_s = max(float(at) for _, at in starts) - due
    return _checked({"last start after, s": last_s} | figures, jobs, [job for job, _ in starts])


def _run_as_jobs(
    candidate: Candidate, scripts: list[str], log: Path
) -> tuple[float, dict[str, float]]:
    """Return the due time, and what supervising the commands costs."""
    count = len(scripts)
    settings = {"CHRONOS_DISPATCHER__COMMANDS__MODES": "host"}
    with running_scheduler(candidate, 1, settings) as scheduler:
        due = _store_due_at_once(
            candidate, scheduler, count, lambda schedule, n: Job(schedule, command=scripts[n])
        )
        memory_before = memory_mib(process_tree(scheduler.pids))
        _wait_for_deliveries(lambda: log.read_text().count("\n"), count, due)
        time.sleep(DUPLICATE_WAIT_S)
        supervisors = [p for p in process_tree(scheduler.pids) if p.name() != "sleep"]
        growth = memory_mib(supervisors) - memory_before
    return due, {"memory per running command, MiB": growth / count}


def _run_in_loop(scripts: list[str], log: Path) -> float:
    """Spawn one shell after the other, and return when the loop began."""
    begun = time.time()
    shells = [subprocess.Popen(["/bin/sh", "-c", script]) for script in scripts]
    try:
        _wait_for_deliveries(lambda: log.read_text().count("\n"), len(scripts), begun)
    finally:
        for shell in shells:
            shell.kill()
            shell.wait()
    return begun


def worker_commands(candidate: Candidate, jobs: int) -> Round:
    """Start shell commands in the same second. Each notes the time, prints lines and exits."""
    with scratch_folder() as folder:
        log = Path(folder, "starts")
        log.touch()
        scripts = [f"date '+{n} %s.%N' >> '{log}'; seq {OUTPUT_LINES}" for n in range(jobs)]
        if candidate.source:
            due, finished = _run_on_worker(candidate, scripts, log)
        else:
            due, finished = _run_in_loop_with_output(scripts, log.parent)
        return _checked_starts({"all recorded after, s": finished - due}, jobs, log, due)


def _run_on_worker(candidate: Candidate, scripts: list[str], log: Path) -> tuple[float, float]:
    """Return the due time, and when the history had all runs."""
    count = len(scripts)
    with running_scheduler(candidate, 1, {}) as chronos:
        assert isinstance(chronos, Chronos)
        (node,) = chronos.cluster.nodes
        worker = WorkerProcess(log.parent, "w1", node, pool="bench")
        worker.source = node.source
        worker.start("--concurrency", str(count))
        try:
            wait_for(lambda: node.request("GET", "/api/v1/workers")["workers"], what="the worker")
            due = _store_due_at_once(
                candidate,
                chronos,
                count,
                lambda schedule, n: Job(schedule, command=scripts[n], pool="bench"),
            )
            _wait_for_deliveries(lambda: log.read_text().count("\n"), count, due)
            chronos.wait_until_recorded(count)
            recorded = time.time()
        finally:
            worker.stop()
        runs = node.executions()
    assert all(len(run["response"].split()) == OUTPUT_LINES for run in runs), "output was lost"
    return due, recorded


def _run_in_loop_with_output(scripts: list[str], folder: Path) -> tuple[float, float]:
    """Spawn shells that write to a file each. Return when they began and ended."""
    begun = time.time()
    shells = []
    for number, script in enumerate(scripts):
        with (folder / f"{number}.log").open("wb") as output:
            shells.append(subprocess.Popen(["/bin/sh", "-c", script], stdout=output, stderr=output))
    for shell in shells:
        shell.wait()
    return begun, time.time()


def start(candidate: Candidate) -> Round:
    """Start one empty node, and run two `chronosctl` commands."""
    with unstarted_chronos(candidate, 1, {}) as chronos:
        (node,) = chronos.cluster.nodes
        figures = {"healthy after, s": _seconds(lambda: wait_until_healthy(node.start()))}
        time.sleep(SETTLE_S)
        figures["memory, MiB"] = memory_mib(process_tree(chronos.pids))
        figures["`chronosctl --help`, s"] = _time_chronosctl("--help")
        figures["`chronosctl job list`, s"] = _time_chronosctl("--url", node.url, "job", "list")
    return Round(figures)


def restart(candidate: Candidate, jobs: int) -> Round:
    """Start a node that has many jobs."""
    node = _node_with_jobs(candidate, jobs)
    with source_environment(candidate, {}):
        try:
            begun = time.monotonic()
            wait_until_healthy(node.start())
            status = wait_for(lambda: (status := node.status())["is_leader"] and status)
            figures = {"leading after, s": time.monotonic() - begun}
            figures["memory, MiB"] = memory_mib(process_tree([node.pid]))
        finally:
            kill_trees([node.pid])
            node.stop()
    assert status["jobs_total"] == jobs, f"{status['jobs_total']} of {jobs} jobs are left"
    return Round(figures)


@cache
def _node_with_jobs(candidate: Candidate, jobs: int) -> Node:
    """Return a stopped node whose snapshot has all jobs. Its folder is removed at exit."""
    folder = scratch_folder()
    atexit.register(folder.cleanup)
    (node,) = Cluster(Path(folder.name), 1).nodes
    node.source = candidate.source
    with source_environment(candidate, {}):
        try:
            wait_until_healthy(node.start())
            add(node, 0, SAMPLE_JOBS)
            node.stop()
            _take_snapshot(node)
        finally:
            node.stop()
    _copy_jobs(node.data_dir / "raft" / "raft.snapshot", jobs // SAMPLE_JOBS - 1)
    return node


def _copy_jobs(snapshot: Path, copies: int) -> None:
    """Add copies of all jobs, with their own IDs, names and URLs. The API would take minutes."""
    with snapshots.open_snapshot(snapshot) as (previous, last, state):
        original = list(state)
    batches = [line for line in original if line.startswith(b'[[{"id":')]

    def lines() -> Iterator[bytes]:
        yield from original
        for copy, batch in product(range(copies), batches):
            rows = orjson.loads(batch)
            for job, *_ in rows:
                job["id"] = f"job_{os.urandom(10).hex()}"
                job["spec"]["name"] += f"-{copy}"
                job["spec"]["webhook"]["url"] += f"-{copy}"
            yield orjson.dumps(rows) + b"\n"

    snapshots.write(snapshot, previous, last, lines())


def _take_snapshot(node: Node) -> None:
    """Compact the journal, as any node that has been running for a while has done."""
    snapshot, begun = node.data_dir / "raft" / "raft.snapshot", time.time()
    node.settings = {"snapshot_threshold": 2}
    wait_until_healthy(node.start())
    wait_for(lambda: snapshot.exists() and snapshot.stat().st_mtime > begun, what="a snapshot")
    node.settings = {}


def _store_due_at_once(
    candidate: Candidate, scheduler: Scheduler, count: int, job: Callable[[str, int], Job]
) -> int:
    """Store hourly jobs that are due soon. Return their due time, PLANNING_S before it."""
    guess_s = count / FIRST_GUESS_JOBS_PER_S if candidate.source else count / 50_000
    begun = time.time()
    storing_s = 1.25 * _storing_s.get((candidate, count), guess_s)
    due = math.ceil(begun + storing_s + _settling_s(candidate, count) + PLANNING_S)
    schedule = f"{due % 60} {due // 60 % 60} * * * *"
    scheduler.store([job(schedule, number) for number in range(count)])
    _storing_s[candidate, count] = time.time() - begun
    if time.time() > due - PLANNING_S:
        raise StoredTooLateError
    _sleep_until(due - PLANNING_S)
    return due


def _settling_s(candidate: Candidate, jobs: int) -> float:
    """Return the time that nodes get to export new jobs, and to check them against policies."""
    if candidate.source is None:
        return 0.3
    return 0.3 + jobs / (1_250 if candidate.has_features else 3_000)


def _wait_for_deliveries(delivered: Callable[[], int], expected: int, due: float) -> None:
    _sleep_until(due)
    while delivered() < expected and time.time() < due + DELIVERY_TIMEOUT_S:
        time.sleep(0.05)


def _checked(figures: dict[str, float], expected: int, deliveries: Collection[Hashable]) -> Round:
    distinct = len(set(deliveries))
    return Round(figures, expected - distinct, len(deliveries) - distinct)


def _sleep_until(unix_time: float) -> None:
    time.sleep(max(0.0, unix_time - time.time()))


def _seconds(action: Callable[[], object]) -> float:
    begun = time.monotonic()
    action()
    return time.monotonic() - begun


def _time_chronosctl(*arguments: str) -> float:
    """Time the installed program, which finds the candidate's source through PYTHONPATH."""
    command = [str(Path(sys.executable).with_name("chronosctl")), *arguments]
    return _seconds(lambda: subprocess.run(command, check=True, stdout=subprocess.DEVNULL))

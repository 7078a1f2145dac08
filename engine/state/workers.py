"""Queries on workers, which run commands for the cluster, and on runs that wait for one.

Runs are assigned by fair queueing: each namespace gets a share according to its weight, and the
jobs within a namespace take turns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import chain, islice
from math import ceil
from typing import Final, NamedTuple

from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet, union
from engine.model.jobs.grace_period import extra_grace_us
from engine.model.jobs.job import Job
from engine.model.runs.change import job_with_change
from engine.model.runs.execution import Execution, Status
from engine.state.allowed_workers import worker_refusal
from engine.state.broadcast import pinned_worker
from engine.state.state import State
from engine.state.worker_registry import SILENCE_US, Worker

WORKER_EXPIRY_US: Final = 24 * 3600 * SECOND_US
"""How long a worker may be out of contact before it is deregistered."""
UNSERVED_ALARM_US: Final = SILENCE_US
"""How long runs may wait with no matching worker available before an alarm is raised."""


class UnservedRuns(NamedTuple):
    """A group of waiting runs that no available worker can run."""

    labels: str
    runs: int
    since_us: Instant


def matching_queues(state: State, labels: Collection[str]) -> list[str]:
    """Return the keys of the waiting-run queues that a worker with these labels can serve."""
    worker_labels = frozenset(labels)
    return [line for line in state.workers.waiting if _labels_in(line) <= worker_labels]


def next_run_for_worker(
    state: State,
    worker: Worker,
    lines: Collection[str],
    namespaces: NamespaceSet,
    *,
    is_full: bool = False,
) -> Execution | None:
    """Return a worker's next run from these queues. A full one gets those that need no slot."""
    workers = state.workers
    best: tuple[float, Execution] | None = None
    for line in lines:
        for namespace, jobs in workers.waiting.get(line, {}).items():
            turn = max(workers.turn, workers.turns.get(namespace, 0.0))
            if namespace in namespaces and (best is None or turn < best[0]):
                firsts = (state.executions[next(iter(runs))] for runs in jobs.values())
                fitting = (run for run in firsts if not is_full or state.job_of(run).spec.as_cron)
                allowed = (run for run in fitting if not _is_left_to_another(state, run, worker))
                best = next(((turn, run) for run in allowed), best)
    return best[1] if best else None


def _is_left_to_another(state: State, run: Execution, worker: Worker) -> bool:
    """Return whether a run's namespace excludes a worker, but allows another one with its labels.

    Without another, this worker claims the run, which then fails with that cause instead of
    waiting for ever.
    """
    spec, find_resource = job_with_change(state.job_of(run), run.change).spec, state.resources.get
    if not worker_refusal(spec, worker, find_resource):
        return False
    stopped = state.workers.stopped.values()
    may_return = (other for other in stopped if state.now - other.heard_us <= WORKER_EXPIRY_US)
    return any(
        spec.namespace in other.scope
        and other.all_labels.issuperset(run.wants)
        and not worker_refusal(spec, other, find_resource)
        for other in chain(state.workers.known.values(), may_return)
    )


def fair_share(state: State, worker: Worker, at: Instant) -> int | None:
    """Return how many waiting runs a worker should take, or None if it need not leave any.

    The workers that could take its next run end up with the same fraction of their slots in use.
    Unlike a split of the waiting runs alone, this does not depend on which of them claims first.
    """
    lines, scope = matching_queues(state, worker.all_labels), worker.scope
    run = next_run_for_worker(state, worker, lines, scope)
    if run is None or pinned_worker(state, run):
        return None
    spec = state.job_of(run).spec
    labels = set(spec.labels)
    slots = {
        peer.name: peer.places
        for peer in state.workers.known.values()
        if not peer.is_silent(at) and labels.issubset(peer.labels) and spec.namespace in peer.scope
    } | {worker.name: worker.places}
    queues = (
        runs
        for line in lines
        for namespace, jobs in state.workers.waiting[line].items()
        if namespace in scope
        for runs in jobs.values()
    )
    capacity = sum(slots.values())
    waiting = sum(map(len, islice(queues, capacity)))
    if len(slots) == 1 or waiting >= capacity:
        return None
    running = runs_by_worker(state.executions.values() if waiting > 1 else ())
    demand = waiting + sum(len(running[name]) for name in slots)
    return max(1, ceil(demand * worker.places / capacity) - len(running[worker.name]))


def runs_by_worker(executions: Iterable[Execution]) -> defaultdict[str, list[Execution]]:
    """Group the given runs by the name of the worker that is running them."""
    by_worker: defaultdict[str, list[Execution]] = defaultdict(list)
    for execution in executions:
        if execution.lease and execution.lease.worker:
            by_worker[execution.lease.worker].append(execution)
    return by_worker


def reassignable_runs(state: State, runs: Sequence[Execution], at: Instant) -> Sequence[Execution]:
    """Return those of an unresponsive worker's `runs` that an available worker can take over.

    A run that no other worker can run stays with it: if the worker was only disconnected, its
    command continues. An entry of a broadcast is always lost, because its step must report that the
    worker disappeared.
    """
    if not runs:
        return runs
    available = [worker for worker in state.workers.known.values() if not worker.is_silent(at)]
    return [
        run
        for run in runs
        if _is_past_grace_period(state, run, at)
        if pinned_worker(state, run)
        or any(worker.can_take_over(state.job_of(run).spec, state.rules) for worker in available)
    ]


def _is_past_grace_period(state: State, run: Execution, at: Instant) -> bool:
    """Return whether an unresponsive worker has had the time to terminate a run's command."""
    assert run.lease is not None
    extra_us = extra_grace_us(state.dispatched_version(run).spec)
    return state.workers.known[run.lease.worker].is_silent(at - extra_us)


def silent_workers_to_handle(state: State, at: Instant, leased: Iterable[Execution]) -> list[str]:
    """Return the unresponsive workers that must now be marked lost, lose runs or be removed."""
    quiet = [worker for worker in state.workers.known.values() if worker.is_silent(at)]
    runs = runs_by_worker(leased if quiet else ())
    return [
        worker.name
        for worker in quiet
        if not worker.is_lost
        or at - worker.heard_us > WORKER_EXPIRY_US
        or reassignable_runs(state, runs[worker.name], at)
    ]


def lease_expiry_reason(execution: Execution, at: Instant) -> str:
    """Return why an attempt's lease has expired, or "" if it has not."""
    lease = execution.lease
    if lease is None or execution.status is not Status.RUNNING:
        return ""
    if lease.until_us and at > lease.until_us:
        took_s = (lease.until_us - execution.attempt_started_us) / SECOND_US
        return f"nobody reported its end within {took_s:g} s"
    if lease.silence_us and at - lease.heard_us > lease.silence_us:
        return f"nothing was heard of it for {lease.silence_us / SECOND_US:g} s"
    return ""


def exceeded_timeout(execution: Execution, job: Job, at: Instant) -> str:
    """Return the error for a workflow run or asynchronous request past its timeout, or ""."""
    lease = execution.lease
    if lease is None or not 0 < lease.until_us < at:
        return ""
    if job.spec.is_workflow:
        timeout = format_duration(job.spec.timeout_us)
        return f"the workflow did not finish within its timeout of {timeout}"
    if (accepted := job.spec.webhook.accepted) is not None:
        timeout = format_duration(accepted.timeout_us)
        return f"the target reported no final status within the accepted.timeout of {timeout}"
    return ""


def unserved_runs(state: State, at: Instant, places: NamespaceSet) -> Iterator[UnservedRuns]:
    """Yield the groups of runs in these namespaces that no available worker can run."""
    available = [
        (worker.all_labels, worker.scope)
        for worker in state.workers.known.values()
        if not worker.is_lost
    ]
    for line, namespaces in state.workers.waiting.items():
        wants = _labels_in(line)
        unserved = places.except_for(union(scope for labels, scope in available if wants <= labels))
        in_scope = (jobs for namespace, jobs in namespaces.items() if namespace in unserved)
        jobs = [runs for jobs in in_scope for runs in jobs.values()]
        if not jobs:
            continue
        since_us = min(state.executions[next(iter(runs))].due_us for runs in jobs)
        if at - since_us > UNSERVED_ALARM_US:
            yield UnservedRuns(line.replace(",", ", "), sum(map(len, jobs)), since_us)


@lru_cache(10_000)
def _labels_in(line: str) -> frozenset[str]:
    return frozenset(line.split(","))

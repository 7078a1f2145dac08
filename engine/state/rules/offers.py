"""Runs that wait for a worker: when they begin to, and when one took them or they ask anew."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import structs

from engine.core.ids import Instant
from engine.model.execution import Execution, Status
from engine.model.job import Job
from engine.state.rules.shares import move
from engine.state.shares import weight_of
from engine.state.state import State
from engine.state.workers import worker_words


def offered(execution: Execution, labels: Sequence[str], at: Instant) -> Execution:
    """The run as it waits for a worker with these labels."""
    return structs.replace(
        execution,
        status=Status.PENDING,
        due_us=at,
        attempt_started_us=0,
        epoch=0,
        node="",
        wants=tuple(labels),
        awaits="",
        waited=worker_words(labels),
    )


def offer(state: State, execution: Execution) -> None:
    """It waits behind the others of its job."""
    namespace = state.job_of(execution).namespace
    jobs = state.workers.waiting.setdefault(_line(execution), {}).setdefault(namespace, {})
    jobs.setdefault(execution.job_id, {})[execution.id] = None


def withdraw(state: State, execution: Execution, job: Job, *, is_served: bool = False) -> None:
    """It waits no more; if a worker took it, its namespace and its job have had their turn.

    Args:
        state: changed in place.
        execution: as it waited.
        job: as it was then.
        is_served: whether a worker took it.
    """
    workers, line = state.workers, _line(execution)
    # What is put back stands behind the others.
    namespaces = workers.waiting.pop(line)
    jobs = namespaces.pop(job.namespace)
    runs = jobs.pop(execution.job_id)
    del runs[execution.id]
    if runs:
        jobs[execution.job_id] = runs
    if jobs:
        namespaces[job.namespace] = jobs
    if namespaces:
        workers.waiting[line] = namespaces
    if not workers.waiting:
        workers.turns.clear()
        workers.turn = 0.0
    elif is_served:
        workers.turn = max(workers.turn, workers.turns.get(job.namespace, 0.0))
        workers.turns[job.namespace] = workers.turn + 1.0 / weight_of(state, job.namespace)


def ask_again(state: State, job: Job, old: Job) -> None:
    """A job was edited: its runs that wait for places or a worker ask for what it needs now.

    The leader begins them again, as what waits for its start.
    """
    if _needs(job) == _needs(old):
        return
    for key in state.open_by_job.get(job.id, ()):
        execution = state.executions[key]
        if not (execution.in_line or execution.wants):
            continue
        # One that waited for its target before was due only when it would have been given up.
        due_us = min(execution.due_us, state.now)
        free = structs.replace(execution, wants=(), waited="", due_us=due_us)
        if execution.wants:
            withdraw(state, execution, old)
        if execution.permits and not execution.is_admitted:
            move(state, execution, None)
            free = structs.replace(free, permits=())
        state.executions[key] = free


def _needs(job: Job) -> tuple[str, tuple[str, ...], tuple[str, ...]]:
    return job.namespace, job.spec.semaphores, job.spec.labels


def _line(execution: Execution) -> str:
    return ",".join(execution.wants)

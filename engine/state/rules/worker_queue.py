"""Maintains the queues of runs that are waiting for a worker."""

from __future__ import annotations

from msgspec import structs

from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.state.rules.slots import update_slot_usage
from engine.state.slots import weight_of
from engine.state.state import State


def enqueue_for_worker(state: State, execution: Execution) -> None:
    """Add a run to the worker queue, behind the other waiting runs of its job."""
    namespace = state.job_of(execution).namespace
    jobs = state.workers.waiting.setdefault(_queue_key(execution), {}).setdefault(namespace, {})
    jobs.setdefault(execution.job_id, {})[execution.id] = None


def dequeue_from_workers(
    state: State, execution: Execution, job: Job, *, is_served: bool = False
) -> None:
    """Remove a run from the worker queue.

    If a worker took the run, this counts as the turn of its namespace and its job.

    Args:
        state: modified in place.
        execution: the run as it was while it waited.
        job: the job as it was at that time.
        is_served: whether a worker took the run.
    """
    workers, line = state.workers, _queue_key(execution)
    # Reinserting an entry moves it behind the others.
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


def requeue_waiting_runs(state: State, job: Job, old: Job) -> None:
    """Requeue an edited job's runs that wait for slots or a worker, if its needs changed.

    The leader then starts them again like any other pending run.
    """
    if _requirements(job) == _requirements(old):
        return
    for key in state.open_by_job.get(job.id, ()):
        execution = state.executions[key]
        if not (execution.is_waiting_for_permits or execution.wants) or state.version_before_move(
            execution
        ):
            continue
        # If the run waited for its target earlier, its due time is still the deadline of that wait.
        due_us = min(execution.due_us, state.now)
        free = structs.replace(execution, wants=(), waited="", due_us=due_us)
        if execution.wants:
            dequeue_from_workers(state, execution, old)
        if execution.permits and not execution.is_admitted:
            update_slot_usage(state, execution, None)
            free = structs.replace(free, permits=())
        state.executions[key] = free


def _requirements(job: Job) -> tuple[str, tuple[str, ...], tuple[str, ...]]:
    return job.namespace, job.spec.semaphores, job.spec.labels


def _queue_key(execution: Execution) -> str:
    return ",".join(execution.wants)

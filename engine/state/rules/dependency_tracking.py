"""Updates the dependency state when upstream jobs and their dependent runs change."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import structs

from engine.core.ids import JobId
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.state.dependencies import job_id_by_name
from engine.state.rules.slots import count_run
from engine.state.state import State
from engine.state.timelines import begin_timeline, end_timeline
from engine.state.waiting_runs import recheck, recheck_dependents

# ---- dependent jobs ------------------------------------------------------------------------------


def follow(state: State, job: Job, old: Job | None) -> None:
    """Register a job's changed dependencies, and recheck its runs that are already waiting."""
    before, after = (version.spec.depends_on if version else () for version in (old, job))
    for name in after:
        upstream_id = job_id_by_name(state, name)
        if upstream_id not in state.awaited.users:
            # This is the upstream job's first dependent, so its results are recorded from now on.
            state.awaited.users[upstream_id] = {}
            begin_timeline(state, state.jobs[upstream_id])
        state.awaited.users[upstream_id][job.id] = None
    for name in before:
        if name not in after:
            _unfollow(state, job.id, job_id_by_name(state, name))
    if state.records_work:
        begin_timeline(state, job)
        end_timeline(state, job.id)
    # A changed timeout also moves the deadlines of the runs that are already waiting.
    old_dependencies = old.spec.dependencies if old else None
    new_dependencies = job.spec.dependencies
    longer_us = (
        new_dependencies.timeout_us - old_dependencies.timeout_us
        if old_dependencies and new_dependencies
        else 0
    )
    for key in state.open_by_job.get(job.id, ()):
        if (run := state.executions[key]).after:
            state.executions[key] = run = structs.replace(run, due_us=run.due_us + longer_us)
            recheck(state, run)


def remove_dependencies(state: State, job: Job) -> None:
    """Unregister the dependencies of a deleted job."""
    for name in job.spec.depends_on:
        _unfollow(state, job.id, job_id_by_name(state, name))


def release_dependents(state: State, job_id: JobId, kept: Sequence[JobId] = ()) -> None:
    """Unregister the suspended jobs that still depend on a job that was deleted or renamed."""
    if kept:
        state.awaited.users[job_id] = dict.fromkeys(kept)
    elif state.awaited.users.pop(job_id, None):
        end_timeline(state, job_id)
        recheck_dependents(state, job_id)


def _unfollow(state: State, user: JobId, upstream_id: JobId) -> None:
    users = state.awaited.users.get(upstream_id, {})
    if user not in users:  # see `release_dependents`
        return
    del users[user]
    if not users:
        del state.awaited.users[upstream_id]
        end_timeline(state, upstream_id)


# ---- waiting runs --------------------------------------------------------------------------------


def update_waiting_index(
    state: State, previous: Execution | None, execution: Execution | None
) -> None:
    """Update the index of runs that wait for dependencies when a run starts or stops waiting.

    A run only counts against its namespace's per-minute quota once it stops waiting.
    """
    awaited = state.awaited
    if previous is not None and previous.after:
        awaited.ready.pop(previous.id, None)
        for job_id in previous.after:
            runs = awaited.waiting[job_id]
            del runs[previous.id]
            if not runs:
                del awaited.waiting[job_id]
        if execution is not None and not execution.after and state.shares.quotas:
            count_run(state, execution.job_id)
    if execution is not None and execution.after:
        for job_id in execution.after:
            awaited.waiting.setdefault(job_id, {})[execution.id] = None

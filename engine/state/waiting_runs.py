"""Flags the runs whose dependencies have changed, so that the leader proposes them."""

from __future__ import annotations

from engine.core.ids import Instant, JobId
from engine.model.runs.execution import Execution
from engine.state.dependencies import check_dependencies
from engine.state.state import State


def recheck_dependents(state: State, job_id: JobId, since_us: Instant = 0) -> None:
    """Recheck the runs waiting for a job that may need its fire times from `since_us` on."""
    for key in state.awaited.waiting.get(job_id, ()):
        run = state.executions[key]
        if run.scheduled_us >= since_us or (run.context and job_id in run.context.needs):
            recheck(state, run)


def recheck_all_dependents(state: State) -> None:
    """Recheck all runs that wait for dependencies, after jobs' fire times have changed."""
    for job_id in tuple(state.awaited.waiting):
        recheck_dependents(state, job_id)


def recheck(state: State, run: Execution) -> None:
    """Flag a waiting run for the leader if the result of its dependency check has changed."""
    job = state.version_before_move(run) or state.jobs[run.job_id]
    check = check_dependencies(state, job, run.full_context)
    if (check.after, check.summary) != (run.after, run.waited):
        state.awaited.ready[run.id] = None
    else:
        state.awaited.ready.pop(run.id, None)

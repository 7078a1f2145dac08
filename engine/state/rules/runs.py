"""Creates runs and begins their attempts. Every rule that starts work uses these functions."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from msgspec import UNSET, structs

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.reason import Obstacle, Reason
from engine.state.admission import Restrictions, admit, needs_preparation
from engine.state.dependencies import with_upstream_outputs
from engine.state.messages import Event
from engine.state.messages.executions import AttemptBegun, ExecutionAdded, ExecutionQueued
from engine.state.rules.endings import end_execution, stop, stopped_for
from engine.state.rules.registry import Context
from engine.state.run_queue import competing_runs
from engine.state.slots import apply_rate_quota
from engine.state.state import State


def new_run(
    state: State,
    job: Job,
    identity: ExecutionId,
    context: RunContext,
    *,
    stores_context: bool = True,
    **fields: Any,
) -> Execution:
    """Return a run of a job version that is due now. `fields` set other attributes of the run.

    A run stores no context below level 5, or if its proposer has already evaluated its request.
    """
    usual: dict[str, Any] = {
        "trigger": Trigger.REPLAY if context.first_run else context.cause,
        "status": Status.PENDING,
        "due_us": state.now,
        "planned_us": state.now if context.first_run else 0,
        # If a workflow's step is repeated on its own, a resume of the workflow needs its output.
        "captures_output": bool(context.first_run) and context.cause is Trigger.WORKFLOW,
        "context": context if stores_context and state.rules.has_run_contexts else UNSET,
    }
    return Execution(
        id=identity,
        job_id=job.id,
        job_version=job.version,
        scheduled_us=context.fire_us,
        **usual | fields,
    )


def add_run(state: State, run: Execution, *, covers_latest: bool = False) -> ExecutionAdded:
    """Return the event that stores a requested run, which the leader then begins."""
    run = apply_rate_quota(state, with_upstream_outputs(state, state.job_of(run), run))
    if run.context and run.due_us <= state.now and needs_preparation(state.job_of(run), run):
        run = structs.replace(run, hold=Reason.PREPARATION)  # saves one log entry
    return ExecutionAdded(execution=run, covers_latest=covers_latest)


def mark_as_done(state: State, job: Job, run: Execution, note: str) -> Iterator[Event]:
    """Record a new run that succeeds without an attempt."""
    yield ExecutionAdded(execution=run)
    yield end_execution(
        job, run, Status.SUCCESS, f"marked as done: {note}", state.now, code=Reason.MARKED_DONE
    )


def replace_runs(state: State, job: Job, run: Execution, context: Context) -> Iterator[Event]:
    """Cancel the runs that a new run replaces, if its job has `concurrency: replace`."""
    if job.spec.concurrency is Concurrency.REPLACE:
        for old in competing_runs(state, run):
            yield from stop(
                state, stopped_for(old, Reason.REPLACED), f"replaced by {run.id}", context
            )


def begin_attempt(
    state: State,
    run: Execution,
    restrictions: Restrictions,
    context: Context,
    *,
    has_worker: bool = False,
) -> Event | None:
    """Return the event that starts, requeues or ends a pending run; None if nothing changes."""
    admitted = admit(state, run, restrictions, has_worker=has_worker)
    if isinstance(admitted, Obstacle):
        return _refusal(state, run, admitted)
    if admitted.status is Status.PENDING:
        return None if admitted == run else ExecutionQueued(execution=admitted)
    if not context.rules.records_attempt_versions:
        admitted = structs.replace(admitted, job_version=run.job_version)
    return AttemptBegun(execution=admitted, claimed=False, next_us=None)


def _refusal(state: State, run: Execution, obstacle: Obstacle) -> Event:
    if run.after:  # the description names the dependencies
        run = structs.replace(run, waited="")
    if obstacle.experiment:
        run = run.with_exposure(obstacle.experiment, fails_attempt=False)
    status = Status.FAILED if obstacle.reason is Reason.RESIDENCY else Status.SKIPPED
    return end_execution(
        state.dispatched_version(run),
        run,
        status,
        obstacle.description,
        state.now,
        code=obstacle.reason,
    )

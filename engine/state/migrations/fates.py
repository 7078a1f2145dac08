"""Maintains `DependencyState.fates`."""

from __future__ import annotations

from bisect import bisect_right
from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant, JobId, execution_id
from engine.model.jobs.job import Job
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import Execution, Status, Trigger
from engine.state.dependency_state import FireOutcome
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.state import State
from engine.state.waiting_runs import recheck_dependents

REASON_MAX: Final = 200


def initial_outcomes(state: State, job: Job) -> list[FireOutcome]:
    """Build a job's fire time outcomes from the state when it gains its first dependent job."""
    fates = []
    if last := state.last_runs.get(job.id):
        run = execution_id(job.id, job.generation, last.scheduled_us)
        at = last.scheduled_us
        fates.append(FireOutcome(fire_us=at, last_us=at, status=last.status, runs=(run,)))
    runs = (state.executions[key] for key in state.open_by_job.get(job.id, ()))
    fates += [_pending_outcome(run) for run in runs if run.trigger is Trigger.SCHEDULE]
    if not job.enabled:
        fates.append(_disabled_outcome(state.now))
    return sorted(fates, key=lambda fate: fate.fire_us)


def _pending_outcome(execution: Execution) -> FireOutcome:
    at = execution.scheduled_us
    return FireOutcome(fire_us=at, last_us=at, status=Status.PENDING, runs=(execution.id,))


def _disabled_outcome(at: Instant) -> FireOutcome:
    return FireOutcome(fire_us=at, last_us=at, status=Status.SKIPPED, reason="the job is disabled")


def note_run(state: State, execution: Execution, *, claimed: bool) -> None:
    """Track a new run of an upstream job: a fire time, or a rerun of an unsuccessful one."""
    fates = state.awaited.fates.get(execution.job_id)
    if fates is None:
        return
    if claimed:
        _add_outcome(state, execution.job_id, _pending_outcome(execution))
        return
    work = execution.full_context.work
    for index, fate in enumerate(fates):
        is_again = execution.replay_of in fate.runs or (
            execution.is_repeat and work == fire_time_key(execution.job_id, fate.last_us)
        )
        if is_again and fate.status is not Status.SUCCESS:
            _reopen(state, execution, index)


def note_manual_run(state: State, execution: Execution) -> None:
    """Count a manual run for the job's latest fire time, if that ended without success."""
    fates = state.awaited.fates.get(execution.job_id, [])
    index = outcome_index(fates, execution.scheduled_us)
    if index >= 0 and fates[index].status not in (Status.SUCCESS, Status.PENDING):
        _reopen(state, execution, index)


def _reopen(state: State, execution: Execution, index: int) -> None:
    """Make a fire time's outcome pending again, so that a later run decides it."""
    fates = state.awaited.fates[execution.job_id]
    fate = fates[index]
    runs = (*fate.runs[:1], execution.id)
    fates[index] = structs.replace(fate, status=Status.PENDING, runs=runs)
    recheck_dependents(state, execution.job_id, fate.fire_us)


def note_skip(state: State, event: FiresSkipped) -> None:
    """Record the skipped fire times of a job that other jobs depend on."""
    if event.job.id in state.awaited.fates:
        fate = FireOutcome(
            fire_us=event.first_us,
            last_us=event.last_us,
            status=Status.SKIPPED,
            runs=(event.id,),
            reason=event.reason[:REASON_MAX],
            experiment=event.experiment or UNSET,
        )
        _add_outcome(state, event.job.id, fate)


def note_end(state: State, event: ExecutionEnded) -> None:
    """Record the final status of a run of a job that other jobs depend on."""
    run = event.execution
    fates = state.awaited.fates.get(run.job_id, [])
    work = run.full_context.work if fates and state.rules.records_repairs else ""
    for index, fate in enumerate(fates):
        is_same = work == fire_time_key(run.job_id, fate.last_us)
        is_awaited = fate.status is Status.PENDING and fate.runs[-1] == run.id
        other = is_same and event.status is not Status.SUCCESS and _other_run_of_work(state, run)
        if is_awaited and other:
            # The awaited run did not succeed, but another open run of the same work still may.
            _reopen(state, other, index)
        elif is_awaited or (is_same and not other and event.decides(was_done=True)):
            # Either the awaited run has ended, or a later repeat replaces the earlier result.
            reason = event.reason[:REASON_MAX] if event.status is Status.SKIPPED else ""
            fates[index] = structs.replace(
                fate, status=event.status, reason=reason, experiment=run.failed_by or UNSET
            )
            recheck_dependents(state, run.job_id, fate.fire_us)


def _other_run_of_work(state: State, run: Execution) -> Execution | None:
    others = (
        state.executions[key] for key in state.open_by_job.get(run.job_id, ()) if key != run.id
    )
    return next(
        (other for other in others if other.full_context.work == run.full_context.work), None
    )


def note_switch(state: State, job: Job) -> None:
    """Update an upstream job's outcomes when it is enabled or disabled.

    If it is disabled, its next fire time is the first one that will not run.
    """
    fates = state.awaited.fates.get(job.id)
    if fates is None:
        return
    if job.enabled:
        while fates and fates[-1].fire_us > state.now and not fates[-1].runs:
            fates.pop()
    elif state.jobs[job.id].enabled:
        _add_outcome(state, job.id, _disabled_outcome(state.next_us.get(job.id, state.now)))


def _add_outcome(state: State, job_id: JobId, fate: FireOutcome) -> None:
    """Append a job's latest outcome, dropping later ones from before the time was set back."""
    fates = state.awaited.fates[job_id]
    while fates and fates[-1].fire_us >= fate.fire_us:
        fates.pop()
    fates.append(fate)
    _prune_outcomes(state, job_id, fates)
    recheck_dependents(state, job_id, fate.fire_us)


def _prune_outcomes(state: State, job_id: JobId, fates: list[FireOutcome]) -> None:
    """Drop old outcomes, except pending ones and those that dependent jobs may still need.

    One extra outcome is retained in case the time is set back.
    """
    awaited, next_us = state.awaited, state.next_us
    due = [next_us[user] for user in awaited.users[job_id] if user in next_us]
    first = outcome_index(fates, min([state.now, *due])) - 1
    if first > 0:
        runs = (state.executions[key] for key in awaited.waiting.get(job_id, ()))
        needed_indexes = {outcome_index(fates, run.scheduled_us) for run in runs}
        fates[:first] = [
            fate
            for index, fate in enumerate(fates[:first])
            if index in needed_indexes or fate.status is Status.PENDING
        ]


def outcome_index(fates: list[FireOutcome], at: Instant) -> int:
    """Return the index of the fire time outcome covering an instant, or -1 if all are later."""
    return bisect_right(fates, at, key=lambda fate: fate.fire_us) - 1

"""Lists the failed and missed work that makes a job unhealthy, and tracks its latest run."""

from __future__ import annotations

from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import JobId
from engine.model.jobs.health import LastRun, Loss
from engine.model.jobs.job import AfterLastRun
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.work import WorkRecord
from engine.state.state import State
from engine.state.work_ledger import bounded

LOSSES_MAX: Final = 7
"""How many of a job's losses are listed separately. Older ones are merged into a range."""


def loss_of(state: State, job_id: JobId) -> Loss | None:
    """Return a summary of a job's losses, or None if it has none."""
    if not state.records_work:
        last = state.last_runs.get(job_id)
        return (last and last.released_loss) or None
    if not (losses := state.work.losses_of(job_id)):
        return None
    return Loss(
        outcome=losses[-1].outcome,
        fire_us=losses[-1].last_us,
        run=losses[-1].run,
        count=sum(work.fires for work in losses),
        while_disabled=any(work.while_disabled for work in losses),
        recorded_us=max(work.decided_us for work in losses),
    )


def after_skip(state: State, works: list[WorkRecord]) -> None:
    """Update a job's health with fire times that did not run."""
    latest = works[-1]
    _set_latest(state, latest, is_injected=bool(latest.experiment))
    if latest.outcome.is_loss and not latest.experiment:
        _add_losses(state, works)


def after_run(state: State, run: Execution, work: WorkRecord, *, is_injected: bool) -> None:
    """Update a job's health with a run that has decided its work."""
    job_id, last = run.job_id, state.last_runs.get(run.job_id)
    is_latest = not work.is_repeated or last is None or _is_latest(state, last, work)
    if is_latest:
        _set_latest(state, work, is_injected=is_injected)
    if work.outcome.is_loss and is_injected:
        return
    if work.outcome is Outcome.FAILED:
        # A failed repair of many fire times must not pause the job.
        if is_latest and not (run.backfill or run.repair):
            _count_failure(state, job_id)
        if is_latest or run.trigger is Trigger.BACKFILL:
            _add_losses(state, [work])
    elif work.outcome is Outcome.MISSED:
        if work.cause.has_fire_time:
            _add_losses(state, [work])
    elif job_id in state.work.losses:
        losses = [lost for lost in state.work.losses_of(job_id) if lost.outcome.is_loss]
        if work.outcome is Outcome.SUCCEEDED and not is_injected:
            losses = _left_by_success(state, run, work, losses)
        _reduce_losses(state, work, losses)


def _is_latest(state: State, last: LastRun, repeated: WorkRecord) -> bool:
    """Return whether a repeat is of its job's latest run, or fails its latest loss again."""
    loss = loss_of(state, repeated.job_id)
    is_failing = last.status is not Status.SUCCESS and repeated.outcome.is_loss
    return repeated.fire_us >= (loss.fire_us if loss and is_failing else last.scheduled_us)


def _set_latest(state: State, work: WorkRecord, *, is_injected: bool) -> None:
    """Store a job's latest result. One that an experiment caused keeps the last real result."""
    last = state.last_runs.get(work.job_id)
    real = (last and last.real) if is_injected else UNSET
    state.last_runs[work.job_id] = LastRun(
        work.last_us, work.status, last.failures if last else 0, real
    )


def _count_failure(state: State, job_id: JobId) -> None:
    last = state.last_runs[job_id]
    state.last_runs[job_id] = structs.replace(last, failures=last.failures + 1)
    if state.jobs[job_id].spec.pause_after_failures:
        state.failed_jobs.append(job_id)


def _add_losses(state: State, works: list[WorkRecord]) -> None:
    job_id, first = works[0].job_id, works[0]
    losses = [lost for lost in state.work.losses_of(job_id) if lost.key != first.key]
    if first.is_repeated and any(
        lost.is_range and lost.fire_us <= first.fire_us <= lost.last_us for lost in losses
    ):
        return  # the range still counts it
    # Losses in the future are from before the time was set back, so they are the oldest.
    losses = sorted(losses + works, key=lambda lost: (lost.last_us <= state.now, lost.last_us))
    state.work.set_losses(job_id, bounded(losses, LOSSES_MAX))


def _needs_repair(work: WorkRecord) -> bool:
    """Return whether work is a fire time or an event, which no other repeat makes up for."""
    return work.cause.has_fire_time or work.cause is Trigger.EVENT


def _left_by_success(
    state: State, run: Execution, work: WorkRecord, losses: list[WorkRecord]
) -> list[WorkRecord]:
    """Return the losses that still count after a success of other work.

    | The success is | Losses that remain |
    | --- | --- |
    | a mark by a user, which ran nothing | all |
    | the last run of a job that then deletes itself | lost fire times and events |
    | the repair of one fire time or event | the other lost fire times and events |
    | a manual run that does not count as a recovery | lost fire times and events |
    | any other run, such as the next night's | those that were due after it |
    """
    is_mark = run.is_repeat and not run.started_us
    if is_mark:
        return losses
    # A job that deleted itself could not be repaired.
    will_delete = state.jobs[run.job_id].spec.after_last_run is AfterLastRun.DELETE
    is_last_chance = will_delete and run.job_id not in state.next_us
    is_repair = run.is_repeat and _needs_repair(work)
    if is_last_chance or is_repair or run.full_context.leaves_losses:
        return [*filter(_needs_repair, losses)]
    since_us = run.started_us if run.part else run.scheduled_us
    return [lost for lost in losses if since_us < lost.last_us <= state.now]


def _reduce_losses(state: State, work: WorkRecord, losses: list[WorkRecord]) -> None:
    last = state.last_runs[work.job_id]
    is_reduced = work.outcome is Outcome.SUCCEEDED or len(losses) < len(
        state.work.losses[work.job_id]
    )
    if not is_reduced:
        return
    state.work.set_losses(work.job_id, losses)
    if not losses and last.status in (Status.FAILED, Status.UNKNOWN):
        last = structs.replace(last, status=work.status, before_experiment=UNSET)
    failures = sum(lost.fires for lost in losses if lost.outcome is Outcome.FAILED)
    state.last_runs[work.job_id] = structs.replace(last, failures=min(failures, last.failures))

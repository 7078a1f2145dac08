"""Maintains `LastRun.released_loss` and `State.repairs`."""

from __future__ import annotations

from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant
from engine.model.jobs.health import LastRun, LostWork, ReleasedLoss
from engine.model.jobs.job import AfterLastRun
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.work import open_work
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.repeats import record_repeated_parts, remember
from engine.state.state import State

UNREPAIRED_MAX: Final = 7
"""How many of a job's losses are stored separately. Older ones are merged into a range."""

_SUCCESS: Final = Status.SUCCESS


def record_skip(state: State, event: FiresSkipped) -> None:
    """Update a job's latest result with fire times that did not run."""
    last = state.last_runs.get(event.job.id)
    result = _following(last, event.last_us, Status.SKIPPED, is_injected=bool(event.experiment))
    outcome = event.outcome
    if outcome.is_loss and state.rules.records_losses and not event.experiment:
        loss = ReleasedLoss(outcome=outcome, fire_us=event.last_us, run=event.id, count=event.fires)
        result = _with_loss(state, result, loss, event.first_us)
    state.last_runs[event.job.id] = result


def record_end(state: State, event: ExecutionEnded, *, is_injected: bool) -> None:
    """Update a job's latest result, and the recent repairs, with a run that has ended."""
    run = event.execution
    last = state.last_runs.get(run.job_id)
    is_usual = run.context is UNSET and (last is None or last.released_loss is UNSET)
    if is_usual and event.status is _SUCCESS and not (run.backfill or is_injected):
        # Most runs are plain successes of a job that has lost nothing.
        state.last_runs[run.job_id] = LastRun(run.scheduled_us, _SUCCESS)
        return
    outcome = event.outcome
    was_repaired = run.is_repeat and run.full_context.work in state.repairs
    if (run.is_repeat or run.part) and state.rules.records_repairs:
        # The run's result replaces an earlier repair of the same work.
        if event.decides(was_done=True):
            state.repairs.pop(run.full_context.work, None)
        if event.settles_work:
            remember(state, structs.replace(open_work(run), decided_us=state.now))
        record_repeated_parts(state, event)
    is_repair = run.is_repeat and _needs_repair(run) and event.settles_work and not is_injected
    if is_repair and last and last.released_loss and last.released_loss.unrepaired:
        # The run makes up for a fire time or an event that the job had lost.
        state.last_runs[run.job_id] = _repaired(
            last, last.released_loss, event, is_again=was_repaired
        )
        return
    if run.is_repeat and not _concerns_latest_result(last, event):
        # A repeat of older work leaves the latest result alone, but a failed backfill is a loss.
        is_failed_backfill = run.backfill and outcome is Outcome.FAILED and not is_injected
        if is_failed_backfill and state.rules.records_losses:
            last = last or LastRun(run.scheduled_us, event.status)
            state.last_runs[run.job_id] = _with_lost_run(state, last, run, outcome)
        return
    result = _following(last, run.scheduled_us, event.status, is_injected=is_injected)
    state.last_runs[run.job_id] = result if is_injected else _judged(state, result, event, outcome)


def _following(
    last: LastRun | None, scheduled_us: Instant, status: Status, *, is_injected: bool
) -> LastRun:
    """Return the result after `last`. One that an experiment caused keeps the last real result."""
    if last is None:
        return LastRun(scheduled_us, status, before_experiment=None if is_injected else UNSET)
    real = last.real if is_injected else UNSET
    return LastRun(scheduled_us, status, last.failures, real, last.released_loss)


def _judged(state: State, result: LastRun, event: ExecutionEnded, outcome: Outcome) -> LastRun:
    """Return a job's latest result with the failures and the loss that a run's outcome leaves."""
    run = event.execution
    if outcome is Outcome.SUCCEEDED:
        return _after_success(state, result, run)
    if outcome is Outcome.FAILED:
        result = structs.replace(result, failures=result.failures + 1)
        if state.rules.pauses_after_failures and state.jobs[run.job_id].spec.pause_after_failures:
            state.failed_jobs.append(run.job_id)
    elif outcome is Outcome.SKIPPED or not run.full_context.cause.has_fire_time:
        return result
    return _with_lost_run(state, result, run, outcome) if state.rules.records_losses else result


def _needs_repair(run: Execution) -> bool:
    """Return whether a run's work is a fire time or an event, for which only its repeats count."""
    return run.full_context.cause in (Trigger.SCHEDULE, Trigger.BACKFILL, Trigger.EVENT)


def _after_success(state: State, result: LastRun, run: Execution) -> LastRun:
    """Return a result after a success, which does not make up for work that was due later."""
    if not (loss := result.released_loss):
        return _with_only(result, [])
    # A mark shows nothing about other work, and a job that deleted itself could not be repaired.
    will_delete = state.jobs[run.job_id].spec.after_last_run is AfterLastRun.DELETE
    is_last_chance = will_delete and run.job_id not in state.next_us
    if loss.unrepaired and (is_last_chance or (run.is_repeat and not run.started_us)):
        return _with_only(result, [*loss.unrepaired])
    since_us = run.started_us if run.part else run.scheduled_us
    later = [work for work in loss.unrepaired if since_us < work.last_us <= state.now]
    if not later and since_us < loss.fire_us <= state.now:
        return structs.replace(result, released_loss=structs.replace(loss, unrepaired=()))
    return _with_only(result, later)


def _with_lost_run(state: State, result: LastRun, run: Execution, outcome: Outcome) -> LastRun:
    job, fire_us = state.jobs[run.job_id], run.scheduled_us
    is_automatic = run.full_context.cause in (Trigger.EVENT, Trigger.WORKFLOW)
    is_in_use = (is_automatic or not job.spec.has_schedule) and not run.is_reported
    is_in_use |= bool(result.released_loss and result.released_loss.while_disabled)
    loss = ReleasedLoss(
        outcome=outcome, fire_us=fire_us, run=run.id, while_disabled=is_in_use and not job.enabled
    )
    listed = result.released_loss.unrepaired if result.released_loss and run.is_repeat else ()
    is_listed = any(work.first_us <= fire_us <= work.last_us for work in listed)
    return _with_loss(
        state, result, loss, fire_us if _needs_repair(run) and not is_listed else None
    )


def _with_loss(
    state: State, result: LastRun, loss: ReleasedLoss, first_us: Instant | None
) -> LastRun:
    """Add a loss to a result. `first_us` is its first fire time, if it needs its own repair."""
    count = loss.count + (result.released_loss.count if result.released_loss else 0)
    lost = [*result.released_loss.unrepaired] if result.released_loss else []
    if first_us is not None:
        work = LostWork(
            outcome=loss.outcome,
            first_us=first_us,
            last_us=loss.fire_us,
            run=loss.run,
            fires=loss.count,
        )
        lost = sorted([*lost, work], key=lambda work: work.last_us)
    if len(lost) > UNREPAIRED_MAX:
        oldest, second = lost[:2]
        since_us = min(oldest.first_us, second.first_us)
        lost[:2] = [structs.replace(second, first_us=since_us, fires=oldest.fires + second.fires)]
    if result.released_loss and loss.fire_us < result.released_loss.fire_us <= state.now:
        loss = result.released_loss
    loss = structs.replace(loss, count=count, recorded_us=state.now, unrepaired=tuple(lost))
    return structs.replace(result, released_loss=loss)


def _repaired(
    last: LastRun, loss: ReleasedLoss, repair: ExecutionEnded, *, is_again: bool
) -> LastRun:
    """Return a job's latest result after a repair, which makes up for its own fire time only."""
    lost, fire_us = [*loss.unrepaired], repair.execution.scheduled_us
    for position, work in enumerate(lost):
        # A range only counts its repairs, so it must not count the same one twice.
        is_counted = is_again and work.first_us < work.last_us
        if work.first_us <= fire_us <= work.last_us and not is_counted:
            lost[position] = structs.replace(work, fires=work.fires - 1)
            remaining = [work for work in lost if work.fires]
            # Unlike a success, a mark does not show that later manual runs would work.
            if not (remaining or repair.execution.started_us) and work.last_us < loss.fire_us:
                return structs.replace(last, released_loss=structs.replace(loss, unrepaired=()))
            has_recovered = not remaining and last.status in (Status.FAILED, Status.UNKNOWN)
            if has_recovered or fire_us == last.scheduled_us:
                last = structs.replace(last, status=repair.status, before_experiment=UNSET)
            return _with_only(last, remaining)
    return last


def _with_only(result: LastRun, lost: list[LostWork]) -> LastRun:
    """Return a job's latest result after a success that leaves only some of its losses."""
    if not (result.released_loss and lost):
        return structs.replace(result, failures=0, released_loss=UNSET)
    latest = lost[-1]
    loss = structs.replace(
        result.released_loss,
        outcome=latest.outcome,
        fire_us=latest.last_us,
        run=latest.run,
        count=sum(work.fires for work in lost),
        unrepaired=tuple(lost),
    )
    failures = sum(work.fires for work in lost if work.outcome is Outcome.FAILED)
    return structs.replace(result, failures=min(failures, result.failures), released_loss=loss)


def _concerns_latest_result(last: LastRun | None, event: ExecutionEnded) -> bool:
    """Return whether a repeat changes its job's latest result, unlike one of older work."""
    repeat = event.execution
    if repeat.context is UNSET or last is None:
        return not repeat.backfill
    if repeat.backfill and event.status is not _SUCCESS:
        return False  # its failures must not pause the job
    was_done = last.status is _SUCCESS and last.scheduled_us == repeat.scheduled_us
    if not event.decides(was_done=was_done):
        return False
    if last.released_loss:
        is_latest = last.status is not _SUCCESS or repeat.scheduled_us >= last.scheduled_us
        return is_latest and repeat.scheduled_us >= last.released_loss.fire_us
    # Below level 5, a skip replaced the fire time of the failure before it.
    is_unknown = bool(last.failures) and last.status in (Status.SKIPPED, Status.CANCELLED)
    return is_unknown or repeat.scheduled_us >= last.scheduled_us

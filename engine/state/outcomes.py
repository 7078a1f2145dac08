"""Outcomes in the state: each job's latest result, and the work that was repaired recently.

The history has all other outcomes. A backfill or redrive is planned from the history, and checks
here what has changed since then.
"""

from __future__ import annotations

from itertools import islice
from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant, JobId
from engine.model.jobs.health import LastRun, Loss, LostWork
from engine.model.jobs.job import AfterLastRun
from engine.model.runs.context import enclosing_work
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome, is_decisive, outcome_of, reason_of
from engine.model.runs.reason import Reason
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.state import State

REPAIRS_MAX: Final = 1_000
"""How many repairs are remembered while no backfill or redrive may need the older ones."""
UNREPAIRED_MAX: Final = 7
"""How many of a job's losses are stored separately. Older ones are merged into a range."""

_SUCCESS: Final = Status.SUCCESS


def recent_outcome(state: State, job_id: JobId, work: str, since_us: Instant = 0) -> Outcome | None:
    """Return whether some work is open, or was repaired since a time; otherwise None."""
    marks = (f"{key}/*" for key in enclosing_work(work) if "/" in work)
    if any(state.repairs.get(key, -1) >= since_us for key in (work, *marks)):
        return Outcome.SUCCEEDED
    runs = (state.executions[key] for key in state.open_by_job.get(job_id, ()))
    is_open = any(run.full_context.work == work for run in runs) or _is_due_as_step(state, work)
    return Outcome.OPEN if is_open else None


def _is_due_as_step(state: State, work: str) -> bool:
    """Return whether an open workflow run may still do some work, in this attempt or a retry."""
    for key, flow in state.flows.items() if "/" in work else ():
        run = state.executions[key]
        if (path := work.removeprefix(f"{run.full_context.work}/")) != work:
            has_retry = run.failures + 1 < state.job_of(run).spec.retry_policy.max_attempts
            if (
                has_retry
                or run.status is Status.PENDING
                or path.partition("/")[0] not in flow.failed
            ):
                return True
    return False


def is_repeated_since(state: State, work: str, since_us: Instant) -> bool:
    """Return whether any part of a workflow's work is open, or was repeated after a time."""
    others = [key for key, at in state.repairs.items() if at > since_us]
    others += (run.context.work for run in state.executions.values() if run.context)
    return any(f"{key}/".startswith(f"{work}/") for key in others) or _is_due_as_step(state, work)


def record_mark(state: State, run: Execution, *step: str) -> None:
    """Remember that a user marked a workflow run or a step as done, with all the work inside it."""
    _remember(state, "/".join((run.full_context.work, *step, "*")))


def record_skip(state: State, event: FiresSkipped) -> None:
    """Update a job's latest result with fire times that did not run."""
    last = state.last_runs.get(event.job.id)
    result = _following(last, event.last_us, Status.SKIPPED, is_injected=bool(event.experiment))
    outcome = outcome_of_skip(event)
    if outcome.is_loss and state.level >= 5 and not event.experiment:
        loss = Loss(outcome=outcome, fire_us=event.last_us, run=event.id, count=event.fires)
        result = _with_loss(state, result, loss, event.first_us)
    state.last_runs[event.job.id] = result


def outcome_of_skip(event: FiresSkipped) -> Outcome:
    """Return what skipped fire times mean for their job.

    A pause is meant to be temporary, so a job that would delete itself afterwards has missed them.
    """
    is_final = event.next_us is None and event.job.spec.after_last_run is AfterLastRun.DELETE
    if is_final and reason_of(event.reason) in (Reason.PAUSE, Reason.POLICY):
        return Outcome.MISSED
    return outcome_of(Status.SKIPPED, event.reason)


def record_end(state: State, event: ExecutionEnded, *, is_injected: bool) -> None:
    """Update a job's latest result, and the recent repairs, with a run that has ended."""
    run = event.execution
    last = state.last_runs.get(run.job_id)
    is_usual = run.context is UNSET and (last is None or last.loss is UNSET)
    if is_usual and event.status is _SUCCESS and not (run.backfill or is_injected):
        state.last_runs[run.job_id] = LastRun(run.scheduled_us, _SUCCESS)
        return
    outcome = outcome_of(event.status, event.reason)
    was_repaired = run.is_repeat and run.full_context.work in state.repairs
    if state.level >= 5 and (run.is_repeat or run.part):
        _record_repair(state, run, outcome)
    is_repair = run.is_repeat and outcome is Outcome.SUCCEEDED and not is_injected
    if is_repair and last and last.loss and last.loss.unrepaired and (run.context or run.backfill):
        state.last_runs[run.job_id] = _repaired(
            last, last.loss, run.scheduled_us, is_again=was_repaired
        )
        return
    if run.is_repeat and not _concerns_latest_result(last, run, outcome):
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
    return LastRun(scheduled_us, status, last.failures, real, last.loss)


def _judged(state: State, result: LastRun, event: ExecutionEnded, outcome: Outcome) -> LastRun:
    """Return a job's latest result with the failures and the loss that a run's outcome leaves."""
    run, loss = event.execution, result.loss
    if outcome is Outcome.SUCCEEDED:
        # The success of a long run does not make up for the fire times that were lost meanwhile.
        lost = loss.unrepaired if loss and run.trigger is Trigger.SCHEDULE else ()
        later = [work for work in lost if run.scheduled_us < work.last_us <= state.now]
        return _with_only(result, later)
    if outcome is Outcome.FAILED:
        result = structs.replace(result, failures=result.failures + 1)
        if state.level >= 5 and state.jobs[run.job_id].spec.pause_after_failures:
            state.failed_jobs.append(run.job_id)
    elif outcome is Outcome.SKIPPED or not run.full_context.cause.has_fire_time:
        return result
    if state.level < 5:
        return result
    is_unattended = run.full_context.cause in (Trigger.EVENT, Trigger.WORKFLOW)
    is_disabled = not (state.jobs[run.job_id].enabled or run.is_reported)
    loss = Loss(
        outcome=outcome,
        fire_us=run.scheduled_us,
        run=run.id,
        while_disabled=is_unattended and is_disabled,
    )
    needs_repair = run.full_context.cause not in (Trigger.MANUAL, Trigger.WORKFLOW, Trigger.REPLAY)
    is_listed = run.is_repeat and result.loss and result.loss.fire_us == run.scheduled_us
    first_us = run.scheduled_us if needs_repair and not is_listed else None
    return _with_loss(state, result, loss, first_us)


def _with_loss(state: State, result: LastRun, loss: Loss, first_us: Instant | None) -> LastRun:
    """Add a loss to a result. `first_us` is its first fire time, if it needs its own repair."""
    count = loss.count + (result.loss.count if result.loss else 0)
    lost = [*result.loss.unrepaired] if result.loss else []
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
    loss = structs.replace(loss, count=count, recorded_us=state.now, unrepaired=tuple(lost))
    return structs.replace(result, loss=loss)


def _repaired(last: LastRun, loss: Loss, fire_us: Instant, *, is_again: bool) -> LastRun:
    """Return a job's latest result after a repair, which makes up for its own fire time only."""
    lost = [*loss.unrepaired]
    for position, work in enumerate(lost):
        # A range only counts its repairs, so it must not count the same one twice.
        is_counted = is_again and work.first_us < work.last_us
        if work.first_us <= fire_us <= work.last_us and not is_counted:
            lost[position] = structs.replace(work, fires=work.fires - 1)
            remaining = [work for work in lost if work.fires]
            return (
                _with_only(last, remaining) if remaining else LastRun(last.scheduled_us, _SUCCESS)
            )
    return last


def _with_only(result: LastRun, lost: list[LostWork]) -> LastRun:
    """Return a job's latest result after a success that leaves only some of its losses."""
    if not (result.loss and lost):
        return structs.replace(result, failures=0, loss=UNSET)
    latest = lost[-1]
    loss = structs.replace(
        result.loss,
        outcome=latest.outcome,
        fire_us=latest.last_us,
        run=latest.run,
        count=sum(work.fires for work in lost),
        unrepaired=tuple(lost),
    )
    failures = sum(work.fires for work in lost if work.outcome is Outcome.FAILED)
    return structs.replace(result, failures=min(failures, result.failures), loss=loss)


def _concerns_latest_result(last: LastRun | None, repeat: Execution, outcome: Outcome) -> bool:
    """Return whether a repeat changes its job's latest result, unlike one of older work."""
    if repeat.context is UNSET or last is None:
        return not repeat.backfill
    if outcome not in (Outcome.SUCCEEDED, Outcome.FAILED):
        return False
    if last.loss:
        return repeat.scheduled_us >= last.loss.fire_us
    # Below level 5, the fire time of a failure was not recorded.
    return bool(last.failures) or repeat.scheduled_us >= last.scheduled_us


def _record_repair(state: State, run: Execution, outcome: Outcome) -> None:
    repairs, work = state.repairs, run.full_context.work
    if is_decisive(Outcome.SUCCEEDED, outcome, run.trigger):
        repairs.pop(work, None)
    if outcome is Outcome.SUCCEEDED:
        _remember(state, work)
        if not run.started_us:
            record_mark(state, run)
    elif run.started_us and state.jobs[run.job_id].spec.is_workflow:
        _remember(state, f"{work}/")  # some of its steps may have succeeded


def _remember(state: State, key: str) -> None:
    repairs = state.repairs
    repairs[key] = state.now
    if len(repairs) >= 2 * REPAIRS_MAX and not len(repairs) % REPAIRS_MAX:
        _forget_repairs(state)


def _forget_repairs(state: State) -> None:
    """Forget the older repairs, except those that a backfill or redrive has yet to reach."""
    redriven = {
        work
        for redrive in state.redrives.values()
        for context in redrive.contexts.values()
        for work in enclosing_work(context.work)
    }
    cursors: dict[JobId, Instant] = {}
    for backfill in state.backfills.values():
        if backfill.skips_done and (next_us := backfill.next_us) is not None:
            cursors[backfill.job_id] = min(next_us, cursors.get(backfill.job_id, next_us))
    for work in [*islice(state.repairs, len(state.repairs) - REPAIRS_MAX)]:
        job_id, _, fire = work.partition("@")
        is_ahead = job_id in cursors and fire.isdigit() and int(fire) >= cursors[job_id]
        if not is_ahead and work.removesuffix("/*") not in redriven:
            del state.repairs[work]

"""Records the outcome of work when a run ends or fire times are skipped."""

from __future__ import annotations

from typing import Final

from msgspec import UNSET, structs

from engine.model.jobs.health import LastRun
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord, open_work, range_key
from engine.state import health
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.migrations import fates, losses
from engine.state.repeats import record_repeated_parts, remember
from engine.state.state import State
from engine.state.timelines import extend_timeline, has_timeline, note_end, note_wrong_work

REASON_MAX: Final = 200
_SUCCESS: Final = Status.SUCCESS


def record_skip(state: State, event: FiresSkipped) -> None:
    """Record fire times that did not run."""
    if not state.records_work:
        fates.note_skip(state, event)
        losses.record_skip(state, event)
        return
    job_id = event.job.id
    whole = WorkRecord(
        key=range_key(job_id, event.first_us, event.last_us),
        job_id=job_id,
        fire_us=event.first_us,
        last_us=event.last_us,
        fires=event.fires,
        outcome=event.outcome,
        status=Status.SKIPPED,
        run=event.id,
        reason_code=event.reason_code,
        decided_us=state.now,
        decided_index=state.applied_index,
        experiment=event.experiment,
    )
    works = [whole if whole.is_range else whole.at(whole.fire_us)]
    if has_timeline(state, job_id):
        works = _separated(structs.replace(whole, reason=event.reason[:REASON_MAX]), event)
        extend_timeline(state, works)
    health.after_skip(state, works)


def _separated(whole: WorkRecord, event: FiresSkipped) -> list[WorkRecord]:
    """Return a record for each known fire time of a skip, and a range for the others."""
    if event.fire_times:
        return [whole.at(fire_us) for fire_us, _ in event.fire_times]
    earlier = structs.replace(whole, last_us=whole.last_us - 1, fires=whole.fires - 1)
    return [earlier, whole.at(whole.last_us)] if earlier.fires else [whole.at(whole.last_us)]


def record_end(state: State, event: ExecutionEnded, *, is_injected: bool) -> None:
    """Record a run that has ended. `is_injected` keeps it from changing its job's health."""
    if not state.records_work:
        # Nodes of an earlier release are still members, so their form of the state is kept.
        fates.note_end(state, event)
        losses.record_end(state, event, is_injected=is_injected)
        return
    run, ledger = event.execution, state.work
    if event.status is _SUCCESS and run.job_id in state.open_by_job:
        _inform_other_runs(state, run)
    is_usual = (
        event.status is _SUCCESS and run.context is UNSET and not (run.backfill or is_injected)
    )
    # Most runs are plain successes of a job without losses or dependents, which need no record.
    if is_usual and run.job_id not in ledger.losses and run.job_id not in ledger.timelines:
        state.last_runs[run.job_id] = LastRun(run.scheduled_us, _SUCCESS)
    else:
        _record_work(state, event, is_injected=is_injected)
    if event.result and event.result.report:
        _retain_outputs(state, event, event.result.report.outputs)


def _retain_outputs(state: State, event: ExecutionEnded, outputs: dict[str, str]) -> None:
    """Store the outputs of a job's latest success, in case the job gets its first dependent."""
    run = event.execution
    last = state.last_runs.get(run.job_id)
    if (
        outputs
        and event.status is _SUCCESS
        and last
        and last.scheduled_us == run.full_context.fire_us
    ):
        state.last_runs[run.job_id] = structs.replace(last, outputs=outputs)


def _record_work(state: State, event: ExecutionEnded, *, is_injected: bool) -> None:
    run = event.execution
    work = _result(state, event)
    if event.decides_work:
        _store(state, event, work)
        health.after_run(state, run, work, is_injected=is_injected)
    if run.is_repeat or run.part:
        record_repeated_parts(state, event)
    note_end(state, work)


def _inform_other_runs(state: State, success: Execution) -> None:
    """Mark the open runs of work that has just succeeded, so that they cannot fail it."""
    for key in state.open_by_job[success.job_id]:
        other = state.executions[key]
        if (
            other.context or success.context
        ) and other.full_context.work == success.full_context.work:
            state.executions[key] = structs.replace(other, repeats_success=True)


def _result(state: State, event: ExecutionEnded) -> WorkRecord:
    """Return the record that a run's work has if this run decides it."""
    run, job = event.execution, state.jobs[event.execution.job_id]
    work = open_work(run)
    before = state.work.records.get(work.key, work)
    # A disabled job still matters if events or workflows start it, or if it has no schedule.
    is_in_use = work.cause in (Trigger.EVENT, Trigger.WORKFLOW) or not job.spec.has_schedule
    has_waited = before.reason_code is Reason.DEPENDENCY or (run.waited and not run.is_repeat)
    # Only a job with dependents or dependencies needs its outputs in the state.
    has_outputs = event.status is _SUCCESS and has_timeline(state, job.id)
    report = event.result.report if event.result and has_outputs else None
    return structs.replace(
        work,
        outcome=event.outcome,
        status=event.status,
        reason=event.reason[:REASON_MAX] if event.status is Status.SKIPPED else "",
        decided_us=state.now,
        decided_index=state.applied_index,
        experiment=run.failed_by,
        outputs=report.outputs if report else {},
        stand_in=before.stand_in,
        reason_code=event.reason_code,
        released_us=run.planned_us if has_waited and run.started_us else before.released_us,
        while_disabled=is_in_use and not (run.is_reported or job.enabled),
    )


def _store(state: State, event: ExecutionEnded, work: WorkRecord) -> None:
    run = event.execution
    if run.is_repeat and event.settles_work and not run.repeats_success:
        _count_in_ranges(state, work)
    if run.is_repeat or run.part:
        remember(state, work)
    elif work.key in state.work.records:
        state.work.records[work.key] = work
    if work.is_wrong:
        note_wrong_work(state, work)


def _count_in_ranges(state: State, repaired: WorkRecord) -> None:
    """Subtract newly repaired work from the ranges that count it instead of listing it."""
    ledger, job_id = state.work, repaired.job_id
    before = ledger.records.get(repaired.key)
    if before and before.outcome is Outcome.SUCCEEDED:
        return
    indexes = ledger.losses.get(job_id, ()), ledger.timelines.get(job_id, ())
    for key in {key for index in indexes if repaired.key not in index for key in index}:
        work = ledger.records[key]
        if work.is_range and work.fire_us <= repaired.fire_us <= work.last_us:
            work = structs.replace(work, fires=work.fires - 1)
            if work.fires <= 0:
                work = structs.replace(work, outcome=Outcome.SUCCEEDED, status=_SUCCESS)
            ledger.records[key] = work

"""Converts the records of earlier releases to work records."""

from __future__ import annotations

from msgspec import UNSET, structs

from engine.core.ids import Instant, JobId
from engine.model.jobs.health import LastRun, LostWork, ReleasedLoss
from engine.model.runs.context import Trigger, fire_time_key
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome, outcome_of
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord, range_key
from engine.state.dependency_state import FireOutcome
from engine.state.migrations.reasons import QUEUED, released_reason
from engine.state.state import State


def add_typed_reasons(state: State) -> None:
    """Complete the open runs in a snapshot, which may have their reasons only as text."""
    for key, run in state.executions.items():
        if run.waited == QUEUED and run.wait_reason is Reason.RATE_QUOTA:
            state.executions[key] = structs.replace(run, in_queue=True)
        abort = flow.abort if (flow := state.flows.get(key)) else None
        text = run.stop_reason or (abort.reason if abort else "")
        if text and (code := released_reason(text)) is not Reason.USER:
            state.executions[key] = structs.replace(run, stop_code=code)


def convert_records(state: State) -> None:
    """Fill the work ledger from the earlier records, and delete them."""
    ledger = state.work
    for key, at in state.repairs.items():
        ledger.recent[key] = None
        ledger.records[key] = structs.replace(
            _record("", 0, 0, Outcome.SUCCEEDED, Status.SUCCESS), key=key, decided_us=at
        )
    for job_id in state.awaited.fates:
        ledger.set_timeline(
            job_id, [_converted(state, work) for work in released_timeline(state, job_id)]
        )
    for job_id in state.jobs:  # a snapshot does not keep the order of `last_runs`
        if (last := state.last_runs.get(job_id)) and (last.released_loss or last.failures):
            ledger.set_losses(job_id, _losses(state, job_id, last))
            state.last_runs[job_id] = structs.replace(last, released_loss=UNSET)
    for key, run in state.executions.items():
        if run.trigger is Trigger.REPLAY:  # its work may be done, so a failure must not undo that
            state.executions[key] = structs.replace(run, repeats_success=True)
    state.repairs, state.awaited.fates, state.records_work = {}, {}, True


def released_timeline(state: State, job_id: JobId) -> list[WorkRecord]:
    """Return the outcomes that are stored for a job's dependents."""
    return [_from_fate(job_id, fate) for fate in state.awaited.fates.get(job_id, ())]


def _record(
    job_id: JobId, first_us: Instant, last_us: Instant, outcome: Outcome, status: Status
) -> WorkRecord:
    key = (
        range_key(job_id, first_us, last_us)
        if first_us < last_us
        else fire_time_key(job_id, first_us)
    )
    return WorkRecord(
        key=key, job_id=job_id, fire_us=first_us, last_us=last_us, outcome=outcome, status=status
    )


def _from_fate(job_id: JobId, fate: FireOutcome) -> WorkRecord:
    reason = released_reason(fate.reason) if fate.reason else None
    work = structs.replace(
        _record(job_id, fate.fire_us, fate.last_us, outcome_of(fate.status, reason), fate.status),
        run=fate.runs[-1] if fate.runs else "",
        reason=fate.reason,
        experiment=fate.experiment or "",
    )
    if fate.status is Status.PENDING:  # a wait names the first fire time of a range
        return structs.replace(work.opened(work.run), last_us=fate.fire_us)
    return work


def _converted(state: State, work: WorkRecord) -> WorkRecord:
    """Return an upstream's work with its own outcome, if a later run has reopened it."""
    if not work.run:  # it stands for the whole time in which the job is disabled
        return structs.replace(work, key=range_key(work.job_id, work.fire_us, work.last_us))
    if work.is_range:  # its count is unknown, so only a repair of its last fire time settles it
        work = structs.replace(
            work.at(work.last_us), fire_us=work.fire_us, fires=work.last_us - work.fire_us
        )
    if work.key in state.repairs:
        work = structs.replace(work, decided_us=state.repairs[work.key])
    run = state.executions.get(work.run)
    if run is None or run.trigger is Trigger.SCHEDULE:
        return work
    return structs.replace(
        work, outcome=Outcome.FAILED, status=Status.FAILED, stand_in=(run.id, Status.PENDING)
    )


def _losses(state: State, job_id: JobId, last: LastRun) -> list[WorkRecord]:
    loss = last.released_loss or ReleasedLoss(
        outcome=Outcome.FAILED,
        fire_us=last.scheduled_us,
        run="",
        count=last.failures,
        while_disabled=not state.jobs[job_id].spec.has_schedule,
    )
    latest = LostWork(
        outcome=loss.outcome,
        first_us=loss.fire_us,
        last_us=loss.fire_us,
        run=loss.run,
        fires=loss.count,
    )
    records = []
    for lost in loss.unrepaired or [latest]:
        status = Status.FAILED if lost.outcome is Outcome.FAILED else Status.SKIPPED
        work = _record(job_id, lost.first_us, lost.last_us, lost.outcome, status)
        records.append(
            structs.replace(
                state.work.records.get(work.key, work),
                job_id=job_id,
                outcome=lost.outcome,
                cause=Trigger.SCHEDULE if loss.unrepaired else Trigger.MANUAL,
                run=lost.run,
                fires=lost.fires,
                decided_us=loss.recorded_us,
                while_disabled=loss.while_disabled,
            )
        )
    return records

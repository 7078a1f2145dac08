"""State machine rules for backfills, whose runs the leader starts as concurrency allows."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from engine.core.ids import backfill_execution_id
from engine.model.runs.backfill import BackfillState
from engine.model.runs.context import first_context
from engine.model.runs.execution import Trigger
from engine.model.runs.outcome import Outcome
from engine.state import caps
from engine.state.messages import Accepted, Rejected
from engine.state.messages.backfills import (
    BackfillAdvanced,
    BackfillEnded,
    BackfillStarted,
    BeginBackfill,
    CancelBackfill,
    StartBackfill,
)
from engine.state.repeats import is_occupied, outcome_for_backfill
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import backfill_cancellation, stop
from engine.state.rules.jobs import job_not_found, reject_stale_generation
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import add_run, new_run
from engine.state.state import State

KEPT_MAX: Final = 300
"""Maximum number of stored backfills in a namespace.

Beyond it the oldest finished ones are removed; their runs stay in the history.
"""


@decides(StartBackfill)
def start(state: State, command: StartBackfill, context: Context) -> Decision:
    """Start a backfill. One job may have several running at once."""
    backfill = command.backfill
    job = state.jobs.get(backfill.job_id)
    if job is None:
        return job_not_found(backfill.job_id)
    if refusal := reject_stale_generation(job, command.generation):
        return refusal
    if refusal := caps.reject_over_limit(state, caps.BACKFILLS, {job.namespace: 1}):
        return refusal
    skips_done = backfill.skips_done and context.rules.records_repairs
    # While a user repeats one step of a workflow, it is not known whether its fire time is done.
    for run in state.executions.values() if skips_done and job.spec.is_workflow else ():
        if run.replay_of and run.job_id != job.id and backfill.will_run(run.full_context.work):
            message = f"run {run.id} is repeating a step of one of these fire times"
            hint = "wait for it to end, and then resume the workflow run"
            return Rejected(code="CONFLICT", message=message, field="from", hint=hint)
    yield BackfillStarted(backfill=replace(backfill, started_us=context.at, skips_done=skips_done))
    return Accepted(value=backfill.id)


@evolves(BackfillStarted)
def started(state: State, event: BackfillStarted) -> None:
    """Append a new backfill, removing the oldest finished ones if the limit is reached."""
    # The backfills of deleted jobs are trimmed too, because no new backfill would displace them.
    for namespace in (caps.backfill_namespace(state, event.backfill), ""):
        records = (
            (key, caps.backfill_namespace(state, stored), stored.state is not BackfillState.RUNNING)
            for key, stored in state.backfills.items()
        )
        for identity in caps.surplus_ids(state, namespace, records, KEPT_MAX):
            del state.backfills[identity]
    state.backfills[event.backfill.id] = event.backfill


@decides(BeginBackfill)
def begin(state: State, command: BeginBackfill, context: Context) -> Decision:
    """Add runs for a backfill's next fire times, as far as the job's concurrency allows.

    This is a compare-and-set on the backfill's cursor under the leader's epoch, so a command that
    loses a race changes nothing.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    backfill = state.backfills.get(command.id)
    if backfill is None or backfill.state is not BackfillState.RUNNING:
        return Accepted(value=0)
    begun = 0
    for fire_us, next_us in command.fires:
        job = state.jobs[backfill.job_id]
        if backfill.next_us != fire_us or backfill.open >= backfill.parallel:
            break
        if is_occupied(state, job):
            break
        identity = backfill_execution_id(backfill.id, fire_us)
        run_context = first_context(
            Trigger.BACKFILL,
            job.id,
            identity,
            fire_us,
            initiator=backfill.by,
            original_us=command.moved.get(fire_us, 0) if state.records_work else 0,
        )
        outcome = outcome_for_backfill(state, backfill, fire_us)
        if outcome is Outcome.OPEN:
            break
        yield BackfillAdvanced(id=backfill.id, next_us=next_us, begun=outcome is None)
        if outcome is None:
            version = state.stable_version(job)
            yield add_run(
                state, new_run(state, version, identity, run_context, backfill=backfill.id)
            )
            begun += 1
        backfill = state.backfills[backfill.id]
    return Accepted(value=begun)


@evolves(BackfillAdvanced)
def advanced(state: State, event: BackfillAdvanced) -> None:
    """Advance a backfill's cursor by one fire time."""
    backfill = state.backfills[event.id]
    begun, total = backfill.begun + event.begun, backfill.total - (not event.begun)
    backfill = replace(backfill, next_us=event.next_us, begun=begun, total=total)
    state.backfills[event.id] = backfill.ended_if_done(state.now)


@decides(CancelBackfill)
def cancel(state: State, command: CancelBackfill, context: Context) -> Decision:
    """Cancel a backfill and its unstarted runs. Started runs continue. This is idempotent."""
    backfill = state.backfills.get(command.id)
    if backfill is None:
        message = f"there is no backfill {command.id}"
        return Rejected(code="NOT_FOUND", message=message, field="id")
    if backfill.state is BackfillState.RUNNING:
        yield backfill_cancellation(backfill, f"cancelled by {context.actor}", context.at)
        if context.rules.cancels_unstarted_backfill_runs:
            reason = f"its backfill was cancelled by {context.actor}"
            for key in tuple(state.open_by_job.get(backfill.job_id, ())):
                run = state.executions[key]
                if run.backfill == backfill.id and not run.started_us:
                    yield from stop(state, run, reason, context)
    return Accepted(value=command.id)


@evolves(BackfillEnded)
def ended(state: State, event: BackfillEnded) -> None:
    """Store the final state of a backfill."""
    state.backfills[event.backfill.id] = event.backfill

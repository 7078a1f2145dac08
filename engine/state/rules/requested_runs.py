"""State machine rules for what users ask of a run: start, repeat, cancel, or mark as done."""

from __future__ import annotations

from msgspec import UNSET, structs

from engine.core import limits
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.context import Deviation, RunContext, first_context
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.state.messages import Accepted, Rejected
from engine.state.messages.executions import (
    CancelExecution,
    MarkRunDone,
    TriggerJob,
)
from engine.state.migrations.reasons import released_reason
from engine.state.repeats import is_due_as_step, open_run, recent_outcome
from engine.state.rules.cleanup import cancel_run
from engine.state.rules.endings import stopped_for
from engine.state.rules.jobs import job_not_found
from engine.state.rules.registry import Context, Decision, decides
from engine.state.rules.resumes import flow_prepared_event, reject_repeated_resume
from engine.state.rules.runs import add_run, mark_as_done, new_run, replace_runs
from engine.state.run_queue import competing_runs
from engine.state.state import REQUESTS_MAX, State


@decides(TriggerJob)
def trigger(state: State, command: TriggerJob, context: Context) -> Decision:
    """Create a run that is due immediately, subject to the job's concurrency policy."""
    job = state.jobs.get(command.job_id)
    if job is None:
        return job_not_found(command.job_id)
    if command.execution_id in state.executions:
        # The command was submitted again, for example after a change of leader.
        return Accepted(value=command.execution_id)
    if refusal := reject_repeated_resume(state, command):
        return refusal
    # The API looked for an earlier run of this request in the history. The state remembers only the
    # latest requests, so it cannot close a larger gap between that search and now.
    searched_upto = command.known_upto if context.rules.refuses_stale_run_lookups else 0
    if searched_upto and context.index - searched_upto > REQUESTS_MAX:
        message = "the history that was searched for this run is too far behind"
        return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
    run = _requested_run(state, state.requested_version(job, command.version), command, context)
    if refusal := _reject_done_work(state, command, run) or _reject_start(state, job, run):
        return refusal
    # The workflow and this repeat could otherwise both do the step's work.
    if command.repeats and not command.force and is_due_as_step(state, command.repeats.work):
        message = f"run {command.replay_of} is a step that its workflow may still repeat"
        hint = "wait for the workflow's run or backfill to end, or cancel it"
        return Rejected(code="CONFLICT", message=message, field="id", hint=hint)
    yield from replace_runs(state, job, run, context)
    inputs = run.context.inputs if run.context else command.inputs
    is_flow = job.spec.is_workflow or not run.context
    if is_flow and (inputs or command.kept or command.checkpoint):
        yield flow_prepared_event(state, job, run.id, inputs, command.kept, command.checkpoint)
    # Dependents accept a manual run in place of the latest fire time, unless it has other inputs.
    covers_latest = (
        context.rules.manual_runs_cover_latest_fire
        and command.trigger is Trigger.MANUAL
        and job.enabled
        and run.full_context.deviation is not Deviation.INPUTS
    )
    yield add_run(state, run, covers_latest=covers_latest)
    return Accepted(value=run.id)


def _reject_done_work(state: State, command: TriggerJob, run: Execution) -> Rejected | None:
    """Reject a repeat of work that is done or being done, if the caller asked for that check."""
    if not (command.only_if_undone and state.records_work):
        return None
    work = run.full_context.work
    if not (
        run.repeats_success or open_run(state, run.job_id, work) or state.work.is_in_repair(work)
    ):
        return None
    progress = "already done" if run.repeats_success else "being repeated"
    message = f"the work of run {command.replay_of} is {progress}"
    hint = "set run_anyway to do it again"
    return Rejected(code="CONFLICT", message=message, field="run_anyway", hint=hint)


def _reject_start(state: State, job: Job, run: Execution) -> Rejected | None:
    """Reject a request if the version is not approved, or the job cannot take another run."""
    open_ids, field = state.open_by_job.get(job.id, ()), "concurrency"
    is_forbidden = job.spec.concurrency is Concurrency.FORBID
    takes_turns = state.records_work and run.is_repeat and not competing_runs(state, run)
    if job.needs_review:
        message = f"version {job.version} of {job.name} has not been approved"
        field, hint = "version", "ask another user to approve it"
    elif open_ids and is_forbidden and not takes_turns:
        message = f"execution {open_ids[0]} is still open and the job forbids overlap"
        hint = "wait for that run to end, cancel it, or set concurrency to allow"
    elif (is_forbidden or job.spec.concurrency is Concurrency.QUEUE) and len(
        open_ids
    ) > limits.QUEUED_RUNS.maximum:
        message = f"the job's queue is full: {limits.QUEUED_RUNS.maximum} runs are waiting"
        hint = "wait for a run to end, or cancel one"
    else:
        return None
    return Rejected(code="CONFLICT", message=message, field=field, hint=hint)


def _for_lost_work(state: State, job: Job, command: TriggerJob, context: RunContext) -> RunContext:
    """Record what a manual run means for its job's lost work, which it never decides."""
    lost = {work.last_us for work in state.work.losses_of(job.id) if work.cause.has_fire_time}
    if (last := state.last_runs.get(job.id)) and last.status is Status.CANCELLED:
        lost.add(last.scheduled_us)
    has_other_inputs = command.deviation is Deviation.INPUTS
    return structs.replace(
        context,
        stands_in_us=command.latest_us if command.latest_us in lost and not has_other_inputs else 0,
        leaves_losses=command.deviation is not None and not job.spec.accepts_stand_ins,
    )


def _was_done(state: State, command: TriggerJob) -> bool:
    """Return whether repeated work has succeeded. The state may know more than the proposer did."""
    if (context := command.repeats) is None:
        return False
    if (known := state.work.records.get(context.work)) and known.outcome is not Outcome.OPEN:
        return known.outcome is Outcome.SUCCEEDED
    last = state.last_runs.get(command.job_id)
    is_latest = last is not None and (last.scheduled_us, last.status) == (
        context.fire_us,
        Status.SUCCESS,
    )
    return command.was_done or (is_latest and context.cause.has_fire_time)


def _requested_run(state: State, job: Job, command: TriggerJob, context: Context) -> Execution:
    identity, actor = command.execution_id, str(context.actor)
    if command.repeats:
        run_context = command.repeats.for_repeat(command.replay_of, actor)
    else:
        run_context = first_context(
            command.trigger,
            job.id,
            identity,
            context.at,
            initiator=actor,
            deviation=command.deviation if state.records_work else None,
        )
        if state.records_work and command.trigger is Trigger.MANUAL:
            run_context = _for_lost_work(state, job, command, run_context)
    return new_run(
        state,
        job,
        identity,
        run_context.with_inputs(command.inputs),
        stores_context=bool(command.repeats) or not (command.change or command.replay_of),
        replay_of=command.replay_of,
        change=command.change,
        overrides=(command.repeats and command.change) or UNSET,
        repeats_success=_was_done(state, command) or UNSET,
        traceparent=command.traceparent,
    )


@decides(MarkRunDone)
def mark_done(state: State, command: MarkRunDone, context: Context) -> Decision:
    """Record a repeat of a run that succeeds without an attempt."""
    job = state.jobs.get(command.job_id)
    if job is None:
        return job_not_found(command.job_id)
    if outcome := recent_outcome(state, job.id, command.repeats.work, command.ended_us):
        progress = "is being repeated" if outcome is Outcome.OPEN else "is already done"
        message = f"run {command.run} {progress}"
        hint = "check the job's latest runs"
        return Rejected(code="CONFLICT", message=message, field="id", hint=hint)
    job = state.stable_version(job)
    run_context = command.repeats.for_repeat(command.run, str(context.actor))
    run = new_run(state, job, command.execution_id, run_context, replay_of=command.run)
    yield from mark_as_done(state, job, run, command.note)
    return Accepted(value={"id": run.id, "note": command.note})


@decides(CancelExecution)
def cancel(state: State, command: CancelExecution, context: Context) -> Decision:
    """Cancel an open run. Its attempts record whether the target received it."""
    execution = state.executions.get(command.id)
    if execution is None:
        message = f"execution {command.id} is not open"
        return Rejected(
            code="CONFLICT", message=message, field="id", hint="the run has already ended"
        )
    code = command.reason_code if context.rules.records_work else released_reason(command.reason)
    yield from cancel_run(state, stopped_for(execution, code), command.reason, context)
    return Accepted(value=command.id)

"""Helpers shared by the state machine rules that end fire times, runs and backfills."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import replace

from msgspec import UNSET, UnsetType, structs

from engine.core.ids import Instant, JobId, execution_id
from engine.model.jobs.canary import Handover
from engine.model.jobs.job import Job
from engine.model.runs.attempt_trace import interrupted_trace_json
from engine.model.runs.backfill import Backfill, BackfillState
from engine.model.runs.execution import (
    AttemptOutcome,
    AttemptResult,
    Execution,
    Lease,
    Status,
    Trigger,
)
from engine.model.runs.reason import Reason
from engine.model.workflows.workflow import StepStatus, graph_of
from engine.state.flows import Abort
from engine.state.held_values import charge, release
from engine.state.messages import Event, Rejected
from engine.state.messages.backfills import BackfillEnded
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, FiresSkipped, Skip
from engine.state.messages.workers import AttemptLeased
from engine.state.messages.workflows import FlowAborted
from engine.state.node_leases import is_command, mark_stopping
from engine.state.outcomes import record_end
from engine.state.remote_attempts import confirms_stop, lease_to_leader
from engine.state.repair_progress import finish_item
from engine.state.repeats import record_mark
from engine.state.rules.dependency_tracking import update_waiting_index
from engine.state.rules.registry import Context, evolves
from engine.state.rules.slots import update_slot_usage
from engine.state.rules.steps import FINAL, abandon_step, finish_step
from engine.state.rules.worker_queue import dequeue_from_workers
from engine.state.state import State


def claimable(state: State, job_id: JobId, generation: int, fire_us: Instant) -> Job | None:
    """Return the job if the fire time is its next one to be run or skipped, else None."""
    job = state.jobs.get(job_id)
    if job is None or job.generation != generation or state.next_us.get(job_id) != fire_us:
        return None
    return None if job_id in state.unaimed else job


def skipped_fires(job: Job, skip: Skip, experiment: str = "") -> FiresSkipped:
    """Return the event for skipped fire times, naming any chaos experiment that caused it."""
    return FiresSkipped(
        id=execution_id(job.id, skip.generation, skip.first_us),
        job=job,
        first_us=skip.first_us,
        last_us=skip.last_us,
        fires=skip.fires,
        next_us=skip.next_us,
        reason=skip.reason,
        reason_code=skip.reason_code,
        fire_times=skip.fire_times,
        experiment=experiment,
    )


def supersede(state: State, skip: Skip | None) -> Generator[Event]:
    """Skip the fire times due when a job is edited, unless they already ran or were skipped."""
    if skip is not None and (job := claimable(state, skip.job_id, skip.generation, skip.first_us)):
        yield skipped_fires(job, skip)


def reject_undecided_fire(
    state: State, job: Job, skip: Skip | None, at: Instant
) -> Rejected | None:
    """Return a rejection if a job edit would neither run nor skip a due fire time, else None."""
    due = state.next_us.get(job.id)
    if skip is not None and claimable(state, job.id, skip.generation, skip.first_us):
        due = skip.next_us
    if due is None or due > at:
        return None
    message = "a fire time came due meanwhile"
    return Rejected(code="CONFLICT", message=message, field="superseded", hint="try again")


def reject_stale_move(state: State, job: Job, handover: Handover | None) -> Rejected | None:
    """Reject a command that moves a fire time other than the job's pending one."""
    if handover and state.next_us.get(job.id) == handover.pending_us:
        return None
    message = "a fire time was decided meanwhile"
    return Rejected(code="CONFLICT", message=message, field="superseded", hint="try again")


def reject_past_next_fire(next_us: Instant | None, at: Instant) -> Rejected | None:
    """Reject a job edit whose next fire time is past, and may have run or been skipped."""
    if next_us is None or next_us > at:
        return None
    message = "its next fire time came due meanwhile"
    return Rejected(code="CONFLICT", message=message, field="superseded", hint="try again")


def end_execution(
    job: Job,
    execution: Execution,
    status: Status,
    reason: str,
    at: Instant,
    result: AttemptResult | None = None,
    *,
    code: Reason | None = None,
) -> ExecutionEnded:
    """Return the event that ends a run. Its reason includes what the run had to wait for."""
    if status is Status.CANCELLED:
        code = execution.stop_code or Reason.USER
    if execution.waited:
        reason = "; ".join(filter(None, (reason, f"waited for {execution.waited}")))
    return ExecutionEnded(
        execution=execution,
        job=job,
        status=status,
        reason=reason,
        completed_us=result.finished_us if result else at,
        result=result,
        reason_code=code,
    )


def interrupted_result(
    execution: Execution, outcome: AttemptOutcome, error: str, context: Context
) -> AttemptResult:
    """Return the result of an attempt that ends without a report from its dispatcher."""
    is_traced = context.rules.traces_interrupted_attempts
    end = max(context.at, execution.attempt_started_us)
    return AttemptResult(
        execution_id=execution.id,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=execution.attempt_started_us,
        finished_us=end,
        error=error,
        response=execution.said,
        trace=interrupted_trace_json(execution, end, error) if is_traced else "[]",
        injected=(execution.failed_by and execution.injection) or UNSET,
    )


def attribute_to_experiment(state: State, run: Execution, result: AttemptResult) -> Execution:
    """Return a run in a chaos experiment, noting whether that failed its ending attempt."""
    assert run.exposure is not UNSET
    is_injected, job = result.is_injected_failure, state.dispatched_version(run)
    if job.spec.is_workflow and result.outcome is not AttemptOutcome.SUCCESS:
        flow = state.flows[run.id]
        is_injected = flow.failed_only_by(flow.injected, graph_of(job), state.rules)
    return run.with_exposure(run.exposure.experiment, fails_attempt=is_injected)


def stopped_for(run: Execution, code: Reason | UnsetType) -> Execution:
    """Return a run with the reason why it is about to be cancelled."""
    return structs.replace(run, stop_code=UNSET if code is Reason.USER else code)


def stop(state: State, execution: Execution, reason: str, context: Context) -> Generator[Event]:
    """Cancel an open run. With a running command or remote work, it ends once that has ended."""
    if execution.id not in state.executions:  # it already ended with its parent workflow run
        return
    is_running = context.rules.waits_for_cancelled_work and execution.status is Status.RUNNING
    if is_running and confirms_stop(state, execution):
        if not execution.stop_reason:
            yield AttemptLeased(execution=lease_to_leader(state, execution, reason or "cancelled"))
    elif is_running and has_steps_to_drain(state, execution):
        if not execution.stop_reason:
            yield from drain(state, execution, Abort(AttemptOutcome.CANCELLED, reason), context)
    elif not (is_running and is_command(state.dispatched_version(execution))):
        yield from stop_now(state, execution, reason, context)
    elif not execution.stop_reason:
        job = state.dispatched_version(execution)
        yield AttemptLeased(execution=mark_stopping(execution, job, reason, context.at))


def has_steps_to_drain(state: State, run: Execution) -> bool:
    """Return whether a workflow run has a step that does not end at once when it is cancelled."""
    flow = state.flows.get(run.id) if state.rules.tracks_remote_work else None
    steps = (state.executions[key] for key in (flow.executions if flow else ()))
    return any(
        confirms_stop(state, step)
        or is_command(state.dispatched_version(step))
        or has_steps_to_drain(state, step)
        for step in steps
        if step.status is Status.RUNNING
    )


def drain(state: State, run: Execution, abort: Abort, context: Context) -> Generator[Event]:
    """Cancel all steps of a workflow run, and start no others. It ends once they have ended."""
    flow, is_cancelled = state.flows[run.id], abort.outcome is AttemptOutcome.CANCELLED
    lease = Lease(heard_us=context.at, stop_reason=abort.reason if is_cancelled else "")
    yield FlowAborted(
        execution=structs.replace(run, lease=lease), **abort._asdict(), is_draining=True
    )
    for node in [node for node, step in flow.steps.items() if step.status not in FINAL]:
        yield from abandon_step(state, run.id, node, StepStatus.CANCELLED, abort.reason, context.at)
    for key in flow.executions:
        yield from stop(
            state, stopped_for(state.executions[key], run.stop_code), abort.reason, context
        )


def end_stopped(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> Generator[Event, None, ExecutionEnded]:
    """End a cancelled run whose command has exited, whatever the command's result."""
    job, reason = state.dispatched_version(execution), execution.stop_reason
    result = structs.replace(result, outcome=AttemptOutcome.CANCELLED, error=reason, status_code=0)
    yield AttemptEnded(execution=execution, job=job, result=result)
    event = end_execution(job, execution, Status.CANCELLED, reason, context.at, result)
    yield event
    return event


def stop_now(state: State, execution: Execution, reason: str, context: Context) -> Generator[Event]:
    """Cancel an open run immediately, including its running attempt."""
    if execution.id not in state.executions:  # it already ended with its parent workflow run
        return
    yield from stop_steps(state, execution, reason, context)
    job = state.dispatched_version(execution)
    if execution.status is Status.RUNNING and context.rules.cancelling_ends_attempts:
        result = interrupted_result(execution, AttemptOutcome.CANCELLED, reason, context)
        if execution.exposure is not UNSET:
            execution = attribute_to_experiment(state, execution, result)
        yield AttemptEnded(execution=execution, job=job, result=result)
    yield end_execution(job, execution, Status.CANCELLED, reason, context.at)


def stop_steps(state: State, run: Execution, reason: str, context: Context) -> Generator[Event]:
    """Cancel the steps of a workflow run that are in progress."""
    if state.flows and (flow := state.flows.get(run.id)):
        for identity in flow.executions:
            if (step := state.executions.get(identity)) is not None:
                yield from stop_now(state, stopped_for(step, run.stop_code), reason, context)


def ends_when_disabled(execution: Execution) -> bool:
    """Return whether a run stops making attempts once its job is disabled.

    Only scheduled runs do. Users cancel their own manual runs, replays and backfills.
    """
    return execution.trigger is Trigger.SCHEDULE


def cancel_pending_scheduled_runs(state: State, job: Job, context: Context) -> Generator[Event]:
    """Cancel a disabled job's scheduled runs that are waiting for an attempt."""
    if not context.rules.disabling_ends_retries:
        return
    for key in tuple(state.open_by_job.get(job.id, ())):
        execution = state.executions[key]
        if execution.status is Status.PENDING and ends_when_disabled(execution):
            waited = "for its next attempt" if execution.started_us else "for its start"
            reason = f"the job was disabled while it waited {waited}"
            yield from stop(state, execution, reason, context)


def prune_former_versions(state: State, job_id: JobId) -> None:
    """Drop a job's former versions that no open run or canary uses."""
    if former := state.former.pop(job_id, None):
        used = {state.executions[key].job_version for key in state.open_by_job.get(job_id, ())}
        if used:
            used |= {
                job.version
                for job in former
                if job.is_last_in_namespace and job.version > min(used)
            }
        if canary := state.canaries.get(job_id):
            used.add(canary.base)
        if still_used := tuple(job for job in former if job.version in used):
            state.former[job_id] = still_used


@evolves(ExecutionEnded)
def ended(state: State, event: ExecutionEnded) -> None:
    """Remove a finished run from the state, and update its job's last-run record."""
    execution = event.execution
    stored = state.executions.pop(execution.id)
    if execution.id in state.held_by_run:
        release(state, execution.id)
    if stored.permits:
        update_slot_usage(state, stored, None)
    if stored.wants:
        dequeue_from_workers(state, stored, state.job_of(stored))
    if stored.after:
        update_waiting_index(state, stored, None)
    siblings = state.open_by_job[execution.job_id]
    siblings.remove(execution.id)
    if not siblings:
        del state.open_by_job[execution.job_id]
    if execution.part is not None:
        finish_step(state, event)
        if parent := state.flows.get(execution.part.run):
            charge(state, execution.part.run, "outputs", parent.kept)
        if execution.job_id not in state.jobs:  # an inline step, which users do not see as a job
            return
    flow = state.flows.pop(execution.id, None) if state.flows else None
    for step in flow.marks if flow else ():  # a resumed run starts with its marks
        record_mark(state, execution, step)
    if state.former:
        prune_former_versions(state, execution.job_id)
    if execution.backfill:
        _count_backfill_run(state, execution.backfill, event)
    # A workflow that handled an injected failure does not show that the step works.
    is_injected = execution.exposure is not UNSET and bool(
        execution.failed_by or (flow and flow.injected)
    )
    record_end(state, event, is_injected=is_injected)
    if execution.repair:
        finish_item(state, event)


def _count_backfill_run(state: State, identity: str, event: ExecutionEnded) -> None:
    """Count a backfill's finished run, and mark the backfill as done after its last run."""
    backfill = state.backfills.get(identity)
    if backfill is None:
        return
    success = event.status is Status.SUCCESS
    backfill = replace(
        backfill,
        succeeded=backfill.succeeded + success,
        failed=backfill.failed + (not success),
    )
    state.backfills[identity] = backfill.ended_if_done(event.completed_us)


def backfill_cancellation(backfill: Backfill, reason: str, at: Instant) -> BackfillEnded:
    """Return the event that cancels a backfill."""
    return BackfillEnded(
        backfill=replace(
            backfill,
            state=BackfillState.CANCELLED,
            reason=reason,
            next_us=None,
            ended_us=at,
        )
    )


def running_backfills(state: State, job_id: JobId) -> list[Backfill]:
    """Return the running backfills of a job."""
    return [
        backfill
        for backfill in state.backfills.values()
        if backfill.job_id == job_id and backfill.state is BackfillState.RUNNING
    ]

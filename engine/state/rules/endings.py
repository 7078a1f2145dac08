"""How fire times, executions and backfills become final, for every rule that ends one."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import replace
from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant, JobId, execution_id
from engine.model.backfill import Backfill, BackfillState
from engine.model.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.model.job import Job
from engine.model.steps import steps_until
from engine.model.workflow import graph_of
from engine.state.command_leases import is_command, stopping
from engine.state.messages import Event, Rejected
from engine.state.messages.backfills import BackfillEnded
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, FiresSkipped, Skip
from engine.state.messages.workers import AttemptLeased
from engine.state.rules.awaited import change_wait, note_end
from engine.state.rules.offers import withdraw
from engine.state.rules.registry import Context, evolves
from engine.state.rules.shares import move
from engine.state.rules.steps import failed_by_injection, step_over
from engine.state.state import LastRun, State

_SUCCESS: Final = Status.SUCCESS
_FAILURES: Final = (Status.FAILED, Status.UNKNOWN)


def claimable(state: State, job_id: JobId, generation: int, fire_us: Instant) -> Job | None:
    """The job, if the fire time is its next one and nobody has decided it."""
    job = state.jobs.get(job_id)
    if job is None or job.generation != generation or state.next_us.get(job_id) != fire_us:
        return None
    return None if job_id in state.unaimed else job


def skipped_fires(job: Job, skip: Skip, experiment: str = "") -> FiresSkipped:
    """The event for fire times that are not run, possibly because of an experiment."""
    return FiresSkipped(
        id=execution_id(job.id, skip.generation, skip.first_us),
        job=job,
        first_us=skip.first_us,
        last_us=skip.last_us,
        fires=skip.fires,
        next_us=skip.next_us,
        reason=skip.reason,
        experiment=experiment,
    )


def supersede(state: State, skip: Skip | None) -> Generator[Event, None, None]:
    """Decide what an edit found due, unless the leader was quicker."""
    if skip is not None and (job := claimable(state, skip.job_id, skip.generation, skip.first_us)):
        yield skipped_fires(job, skip)


def leaves_due(state: State, job: Job, skip: Skip | None, at: Instant) -> Rejected | None:
    """The refusal of an edit that would leave a fire time without a decision."""
    due = state.next_us.get(job.id)
    if skip is not None and claimable(state, job.id, skip.generation, skip.first_us):
        due = skip.next_us
    if due is None or due > at:
        return None
    message = "a fire time came due meanwhile"
    return Rejected(code="CONFLICT", message=message, field="superseded", hint="try again")


def repeats(next_us: Instant | None, at: Instant) -> Rejected | None:
    """The refusal of an edit whose next fire time may have been decided meanwhile."""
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
) -> ExecutionEnded:
    """The fact that `execution`, one of `job`, is over, and what it had to wait for."""
    if execution.waited:
        reason = "; ".join(filter(None, (reason, f"waited for {execution.waited}")))
    return ExecutionEnded(
        execution=execution,
        job=job,
        status=status,
        reason=reason,
        completed_us=result.finished_us if result else at,
        result=result,
    )


def cut_short(
    execution: Execution, outcome: AttemptOutcome, error: str, context: Context
) -> AttemptResult:
    """The result of an attempt that its dispatcher does not report."""
    end = max(context.at, execution.attempt_started_us)
    return AttemptResult(
        execution_id=execution.id,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=execution.attempt_started_us,
        finished_us=end,
        error=error,
        response=execution.said,
        trace=steps_until(execution, end, error) if context.level >= 3 else "[]",
        injected=(execution.failed_by and execution.injection) or UNSET,
    )


def attributed(state: State, run: Execution, result: AttemptResult) -> Execution:
    """A labelled run whose attempt is ending, with whether the experiment failed that attempt."""
    assert run.exposure is not UNSET
    is_injected, job = result.is_injected_failure, state.sent_by(run)
    if job.spec.is_workflow and result.outcome is not AttemptOutcome.SUCCESS:
        is_injected = failed_by_injection(state.flows[run.id], graph_of(job))
    return run.exposed(run.exposure.experiment, fails_attempt=is_injected)


def stop(
    state: State, execution: Execution, reason: str, context: Context
) -> Generator[Event, None, None]:
    """Cancel an open execution. That of a running command ends once the command has ended."""
    if execution.id not in state.executions:  # it ended with the run of which it was a step
        return
    is_running = context.level >= 4 and execution.status is Status.RUNNING
    if not (is_running and is_command(state.sent_by(execution))):
        yield from stop_now(state, execution, reason, context)
    elif not execution.stop_reason:
        yield AttemptLeased(execution=stopping(execution, reason, context.at))


def end_stopped(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> Generator[Event, None, ExecutionEnded]:
    """End a cancelled execution whose command has ended, whatever its result."""
    job, reason = state.sent_by(execution), execution.stop_reason
    result = structs.replace(result, outcome=AttemptOutcome.CANCELLED, error=reason, status_code=0)
    yield AttemptEnded(execution=execution, job=job, result=result)
    event = end_execution(job, execution, Status.CANCELLED, reason, context.at, result)
    yield event
    return event


def stop_now(
    state: State, execution: Execution, reason: str, context: Context
) -> Generator[Event, None, None]:
    """End an open execution as cancelled at once, and with it the attempt that is under way."""
    if execution.id not in state.executions:  # it ended with the run of which it was a step
        return
    yield from stop_steps(state, execution, reason, context)
    job = state.sent_by(execution)
    if execution.status is Status.RUNNING and context.level >= 3:
        result = cut_short(execution, AttemptOutcome.CANCELLED, reason, context)
        if execution.exposure is not UNSET:
            execution = attributed(state, execution, result)
        yield AttemptEnded(execution=execution, job=job, result=result)
    yield end_execution(job, execution, Status.CANCELLED, reason, context.at)


def stop_steps(
    state: State, run: Execution, reason: str, context: Context
) -> Generator[Event, None, None]:
    """End the steps of a workflow's run that are under way."""
    if state.flows and (flow := state.flows.get(run.id)):
        for identity in flow.executions:
            if (step := state.executions.get(identity)) is not None:
                yield from stop_now(state, step, reason, context)


def ends_when_disabled(execution: Execution) -> bool:
    """Whether an execution begins no attempt more once its job is disabled.

    What a person asked for, by hand, as a replay or in a backfill, is theirs to cancel.
    """
    return execution.trigger is Trigger.SCHEDULE


def stop_waiting(state: State, job: Job, context: Context) -> Generator[Event, None, None]:
    """A job is disabled: what its schedule began and waits for an attempt is over."""
    if context.level < 3:
        return
    for key in tuple(state.open_by_job.get(job.id, ())):
        execution = state.executions[key]
        if execution.status is Status.PENDING and ends_when_disabled(execution):
            waited = "for its next attempt" if execution.started_us else "for its start"
            reason = f"the job was disabled while it waited {waited}"
            yield from stop(state, execution, reason, context)


def forget_versions(state: State, job_id: JobId) -> None:
    """Keep no version of a job that no open execution was sent by."""
    if former := state.former.pop(job_id, None):
        used = {state.executions[key].job_version for key in state.open_by_job.get(job_id, ())}
        if canary := state.canaries.get(job_id):
            used.add(canary.base)
        if kept := tuple(job for job in former if job.version in used):
            state.former[job_id] = kept


@evolves(ExecutionEnded)
def ended(state: State, event: ExecutionEnded) -> None:
    """Close the execution and remember how the job did."""
    execution = event.execution
    known = state.executions.pop(execution.id)
    if known.permits:
        move(state, known, None)
    if known.wants:
        withdraw(state, known, state.job_of(known))
    if known.after:
        change_wait(state, known, None)
    if state.awaited.users:
        note_end(state, event)
    siblings = state.open_by_job[execution.job_id]
    siblings.remove(execution.id)
    if not siblings:
        del state.open_by_job[execution.job_id]
    if execution.part is not None:
        step_over(state, event)
        if execution.job_id not in state.jobs:  # a step of its own, which is no job for people
            return
    flow = state.flows.pop(execution.id, None) if state.flows else None
    if state.former:
        forget_versions(state, execution.job_id)
    if execution.backfill:
        _count(state, execution.backfill, event)
        return
    last = state.last_runs.get(execution.job_id)
    # A workflow that handled an injected failure does not show that the step works.
    if execution.exposure is not UNSET and (execution.failed_by or (flow and flow.injected)):
        state.last_runs[execution.job_id] = injected_run(last, execution.scheduled_us, event.status)
        return
    failures = last.failures if last else 0
    if event.status is _SUCCESS:
        failures = 0
    elif event.status in _FAILURES:
        failures += 1
    state.last_runs[execution.job_id] = LastRun(execution.scheduled_us, event.status, failures)


def injected_run(last: LastRun | None, scheduled_us: Instant, status: Status) -> LastRun:
    """The record of a run whose outcome an experiment caused. It preserves the last real one."""
    return LastRun(scheduled_us, status, last.failures if last else 0, last.real if last else None)


def _count(state: State, identity: str, event: ExecutionEnded) -> None:
    """A run of a backfill is over, and with the last one so is the backfill."""
    backfill = state.backfills.get(identity)
    if backfill is None:
        return
    success = event.status is Status.SUCCESS
    backfill = replace(
        backfill,
        succeeded=backfill.succeeded + success,
        failed=backfill.failed + (not success),
    )
    if backfill.state is BackfillState.RUNNING and backfill.next_us is None and not backfill.open:
        backfill = replace(backfill, state=BackfillState.DONE, ended_us=event.completed_us)
    state.backfills[identity] = backfill


def cancelled(backfill: Backfill, reason: str, at: Instant) -> BackfillEnded:
    """The fact that a backfill begins no more."""
    return BackfillEnded(
        backfill=replace(
            backfill,
            state=BackfillState.CANCELLED,
            reason=reason,
            next_us=None,
            ended_us=at,
        )
    )


def running_of(state: State, job_id: JobId) -> list[Backfill]:
    """The running backfills of a job."""
    return [
        one
        for one in state.backfills.values()
        if one.job_id == job_id and one.state is BackfillState.RUNNING
    ]

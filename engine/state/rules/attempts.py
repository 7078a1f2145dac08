"""State machine rules for attempts: results, retries, and attempts lost with their node."""

from __future__ import annotations

from collections.abc import Generator

from msgspec import UNSET, structs

from engine.core.ids import Instant
from engine.model.jobs.job import Guarantee, Job
from engine.model.jobs.retry import retry_wait_us
from engine.model.runs.attempt_trace import merged_lease_trace, unfinished_trace_json
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Status,
)
from engine.model.runs.reason import Reason
from engine.state.messages import Accepted, Event
from engine.state.messages.executions import (
    AttemptEnded,
    ExecutionEnded,
    LoseAttempts,
    RecordExecutions,
    RecoverExecutions,
    RetryScheduled,
    RunLabelled,
)
from engine.state.messages.workers import AttemptLeased
from engine.state.migrations.reasons import UNCONFIRMED as RELEASED_UNCONFIRMED
from engine.state.node_leases import is_command, is_on_node, lease_to_former_leader
from engine.state.remote_attempts import (
    confirms_stop,
    is_out_of_sight,
    is_overdue,
    is_stop_unconfirmed,
    is_tracked,
    lease_to_leader,
)
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.endings import (
    attribute_to_experiment,
    end_execution,
    end_stopped,
    ends_when_disabled,
    interrupted_result,
    stop_steps,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resumes import is_stopped_by_user, retry_obstacle
from engine.state.rules.working_folders import checked_result, record_attempt
from engine.state.state import State

LOST_ATTEMPTS_MAX = 10
"""Number of lost attempts after which a run ends as `unknown` instead of being retried."""

# Module-level aliases, because these enum members are looked up for every run.
_RUNNING, _SUCCESS, _SUCCEEDED = Status.RUNNING, Status.SUCCESS, AttemptOutcome.SUCCESS
_LOST = AttemptOutcome.LOST


@decides(RecordExecutions)
def record(state: State, command: RecordExecutions, context: Context) -> Decision:
    """Record the results of running attempts, ignoring those that are no longer running."""
    late = 0
    for reported in command.results:
        result = _clamp_times(reported, context.at) if state.clock else reported
        execution = state.executions.get(result.execution_id)
        if (
            execution is None
            or execution.status is not _RUNNING
            or execution.attempt != result.attempt
        ):
            late += 1
            continue
        if not context.rules.records_work and result.error.endswith(RELEASED_UNCONFIRMED):
            result = structs.replace(result, is_unconfirmed=True)
        if result.report is not UNSET:
            result = recordable_result(result, context)
        if (label := result.injected) is not UNSET:
            if context.rules.labels_injected_faults:
                execution = yield from _label(state, execution, label.experiment, result)
            else:  # older nodes would write different history rows
                result = structs.replace(result, injected=UNSET)
            if label.is_held:
                continue
        if result.lease is not UNSET and context.rules.leases_accepted_attempts:
            # A node's late renewal must not replace the lease of a target that accepted the work.
            if not result.lease.on_node or (execution.lease and execution.lease.on_node):
                yield AttemptLeased(execution=_with_lease(execution, result, context))
            continue
        if not result.reached and _is_unsent(state, execution, reported, context):
            unsent = structs.replace(result, outcome=_LOST, is_unsent=True)
            yield from lose_attempt(state, execution, context, result.error, reported=unsent)
            continue
        if result.is_unsent:  # it was deferred and begun again, or taken over
            continue
        if execution.lease is not None:
            trace = merged_lease_trace(execution, result.trace, result.started_us)
            result = structs.replace(result, started_us=execution.attempt_started_us, trace=trace)
        if result.outcome is _LOST and is_out_of_sight(state, execution, result):
            yield from _lose_sight(state, execution, result, context)
        elif result.outcome is _LOST and context.rules.accepts_reported_losses:
            yield from lose_attempt(state, execution, context, result.error, reported=result)
        elif result.error and _ends_unconfirmed(state, execution, result, context):
            yield from end_as_unknown(state, execution, result, context)
        else:
            yield from finish_attempt(state, execution, result, context)
    return Accepted(value=len(command.results) - late)


def _is_unsent(state: State, run: Execution, result: AttemptResult, context: Context) -> bool:
    """Return whether a former leader returns an attempt that has not reached its target."""
    if not context.rules.leases_node_attempts or run.node != context.actor:
        return False
    is_leased = run.lease is not None and is_on_node(run, state.dispatched_version(run))
    if result.is_unsent:
        is_taken_over = run.lease is not None and is_tracked(state, run)
        return result.started_us == run.attempt_started_us and not is_taken_over
    # A protocol fails an attempt if the leadership ends while it connects or logs in.
    is_temporary = result.outcome is AttemptOutcome.FAILED and result.retry_after_us is not None
    return is_temporary and (is_leased or run.epoch < state.epoch)


def recordable_result(result: AttemptResult, context: Context) -> AttemptResult:
    """Drop a result's report while older nodes would leave it out of their history."""
    if context.rules.records_attempt_reports:
        return result
    return structs.replace(result, report=UNSET)


def _ends_unconfirmed(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> bool:
    """Return whether a statement or SSH command may still be running, and no retry follows."""
    if not is_stop_unconfirmed(state, execution, result):
        return False
    job = state.job_of(execution)
    return (
        not context.rules.retries_unconfirmed_work
        or bool(execution.stop_reason)
        or job.spec.guarantee is Guarantee.AT_MOST_ONCE
        or execution.failures + 1 >= job.spec.retry_policy.max_attempts
        or _is_final_attempt(job, execution, context)
    )


def _lose_sight(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> Generator[Event]:
    """End a run whose remote work cannot be observed, unless there is time to try again.

    The watchdog then finds the attempt untracked, and has it leased to the leader again.
    """
    if result.retry_after_us is None or is_overdue(state, execution):
        yield from end_as_unknown(state, execution, result, context)


def end_as_unknown(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> Generator[Event, None, ExecutionEnded]:
    """End a run without a retry, because its work may still be running."""
    sender = state.dispatched_version(execution)
    yield AttemptEnded(execution=execution, job=sender, result=result)
    ended = end_execution(sender, execution, Status.UNKNOWN, result.error, context.at, result)
    yield ended
    return ended


def _label(
    state: State, execution: Execution, experiment: str, result: AttemptResult
) -> Generator[Event, None, Execution]:
    """Mark a run, and the workflow runs that contain it, as affected by a chaos experiment."""
    for workflow_run in state.lineage(execution)[1:]:
        if workflow_run.exposure is UNSET:
            yield RunLabelled(execution=workflow_run.with_exposure(experiment, fails_attempt=False))
    execution = execution.with_exposure(experiment, fails_attempt=result.is_injected_failure)
    yield RunLabelled(execution=execution)
    return execution


@evolves(RunLabelled)
def labelled(state: State, event: RunLabelled) -> None:
    """Store an open run with its chaos experiment label."""
    state.executions[event.execution.id] = event.execution


def _with_lease(execution: Execution, result: AttemptResult, context: Context) -> Execution:
    """Return the run with a new or renewed lease, while its target continues working."""
    previous = execution.lease
    assert result.lease is not UNSET
    if previous and previous.on_node and not result.lease.on_node:  # the target takes over
        previous = None
    lease = structs.replace(
        result.lease,
        heard_us=context.at,
        until_us=previous.until_us if previous else result.lease.until_us,
        steps=previous.steps if previous else unfinished_trace_json(result.trace),
        stop_reason=execution.stop_reason,
        expects_state=result.lease.expects_state and context.rules.expects_polled_states,
    )
    output = result.response or execution.said
    return structs.replace(execution, epoch=EXTERNAL_EPOCH, lease=lease, said=output)


@evolves(AttemptLeased)
def leased(state: State, event: AttemptLeased) -> None:
    """Store a run whose attempt is under a lease, so that it survives a change of leader."""
    state.executions[event.execution.id] = event.execution


def finish_attempt(
    state: State, execution: Execution, result: AttemptResult, context: Context
) -> Generator[Event]:
    """End a running attempt, and then either end its run or schedule a retry."""
    # Remote work reports a success only if it had finished before it could be stopped.
    is_stopped = execution.lease is not None and execution.stop_reason
    if is_stopped and not (result.outcome is _SUCCEEDED and confirms_stop(state, execution)):
        yield from end_stopped(state, execution, result, context)
        return
    if state.folders:
        result = checked_result(state, execution, result)
    yield from stop_steps(state, execution, result.error, context)
    if execution.exposure is not UNSET:
        execution = attribute_to_experiment(state, execution, result)
    sender = state.dispatched_version(execution)
    yield AttemptEnded(execution=execution, job=sender, result=result)
    yield _end_or_retry(state, sender, execution, result, context)


def _clamp_times(result: AttemptResult, at: Instant) -> AttemptResult:
    """Shift an attempt result's times back so that it does not end in the future.

    This happens if the time was set back after they were recorded. The duration is preserved.
    """
    ahead_us = result.finished_us - at
    if ahead_us <= 0:
        return result
    started_us = result.started_us and result.started_us - ahead_us
    return structs.replace(result, started_us=started_us, finished_us=at)


def _end_or_retry(
    state: State, sender: Job, execution: Execution, result: AttemptResult, context: Context
) -> Event:
    """Return the event that ends a run or retries it, by its job's current retry policy."""
    at = context.at
    if result.outcome is _SUCCEEDED:
        return end_execution(sender, execution, _SUCCESS, "", at, result)
    if result.outcome is AttemptOutcome.CANCELLED:
        return end_execution(sender, execution, Status.CANCELLED, result.error, at, result)
    job = state.job_of(execution)
    policy, guarantee = job.spec.retry_policy, job.spec.guarantee
    is_doubtful = _is_doubtful(execution, result, context)
    if is_doubtful and guarantee is Guarantee.AT_MOST_ONCE:
        # The target may have done the work, and a retry could do it twice.
        return end_execution(
            sender, execution, Status.UNKNOWN, _in_doubt_reason(result.error), at, result
        )
    failures = execution.failures + 1
    # A workflow is not retried if a user stopped it, or if that could repeat a step's effect.
    if execution.id in state.flows and (obstacle := retry_obstacle(state, execution)):
        if is_stopped_by_user(state.flows[execution.id], sender, state.rules):
            ended = end_execution(
                sender, execution, Status.FAILED, result.error, at, result, code=Reason.USER
            )
            return structs.replace(ended, reason=ended.reason + obstacle)
        if failures < policy.max_attempts:
            reason = result.error + obstacle
            return end_execution(sender, execution, Status.FAILED, reason, at, result)
    is_last = _is_final_attempt(job, execution, context)
    asked_us = result.retry_after_us if context.rules.honors_retry_after else 0
    # `asked_us` is None if the failure is permanent, so that another attempt cannot succeed.
    if failures >= policy.max_attempts or is_last or asked_us is None:
        tries = f"{failures} attempts" if failures > 1 else "its attempt"
        reason = f"{tries} failed, the last with: {result.error}"
        if failures < policy.max_attempts:
            rests = "the job is disabled, so no other follows"
            final = "not tried again, since the same request gets the same answer"
            reason += f"; {rests if is_last else final}"
        return end_execution(sender, execution, Status.FAILED, reason, at, result)
    return RetryScheduled(
        execution=structs.replace(
            _without_lease(execution),
            status=Status.PENDING,
            attempt=execution.attempt + 1,
            failures=failures,
            due_us=result.finished_us + retry_wait_us(job.spec, failures, execution.id, asked_us),
            asks_first=guarantee is Guarantee.EFFECT_ONCE and (is_doubtful or execution.asks_first),
        )
    )


def _is_doubtful(execution: Execution, result: AttemptResult, context: Context) -> bool:
    """Return whether a failed attempt may have had its effect on the target."""
    if not context.rules.dispatchers_report_doubt:
        return result.reached and not result.status_code
    # If a status poll could not be sent, the target has still accepted the work.
    is_polled = execution.lease is not None and bool(execution.lease.status_url)
    return result.is_in_doubt or (is_polled and not result.reached and not result.status_code)


def _without_lease(execution: Execution) -> Execution:
    """Return the run without its lease, so that no worker or target holds it."""
    if execution.lease is None:
        return execution
    return structs.replace(execution, lease=None, said="", epoch=0)


def _is_final_attempt(job: Job, execution: Execution, context: Context) -> bool:
    """Return whether a run gets no retry because its job was disabled during the attempt."""
    return (
        not job.enabled and ends_when_disabled(execution) and context.rules.disabling_ends_retries
    )


def _in_doubt_reason(error: str) -> str:
    return f"{error}; nobody knows whether it had its effect, and it is sent at most once"


@evolves(AttemptEnded)
def attempt_ended(state: State, event: AttemptEnded) -> None:
    """Record an ended attempt's changes to its working folder. The next event updates its run."""
    if state.folders or (event.result.folder and state.rules.keeps_working_folders):
        record_attempt(state, event.execution, event.result)


@evolves(RetryScheduled)
def retry_scheduled(state: State, event: RetryScheduled) -> None:
    """Store a run that is waiting for its next attempt."""
    state.executions[event.execution.id] = event.execution


@decides(RecoverExecutions)
def recover(state: State, command: RecoverExecutions, context: Context) -> Decision:
    """Decide who finishes the attempts of earlier epochs. This is a new leader's first command.

    The new leader tracks remote work. Any other attempt stays with its node if that is alive, and a
    command does in any case, because it may still be running. The rest are lost, and their jobs'
    delivery guarantees decide whether they are sent again.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    recovered = 0
    for execution in tuple(state.executions.values()):
        if execution.status is Status.RUNNING and execution.epoch < command.epoch:
            job = state.dispatched_version(execution)
            is_alive = context.rules.leases_node_attempts and execution.node in command.alive
            stays = is_alive or (context.rules.leases_commands and is_command(job))
            if stays and not is_tracked(state, execution):
                yield AttemptLeased(execution=lease_to_former_leader(execution, job, context.at))
                continue
            recovered += yield from _recover(state, execution, context)
    return Accepted(value=recovered)


@decides(LoseAttempts)
def lose(state: State, command: LoseAttempts, context: Context) -> Decision:
    """Mark attempts that the leader's dispatcher no longer tracks as lost, as if it had died."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    recovered = 0
    for lost in command.attempts:
        execution = state.executions.get(lost.execution_id)
        if (
            execution is not None
            and execution.status is Status.RUNNING
            and execution.attempt == lost.attempt
            and execution.epoch == command.epoch
        ):
            recovered += yield from _recover(state, execution, context)
    return Accepted(value=recovered)


def _recover(state: State, execution: Execution, context: Context) -> Generator[Event, None, bool]:
    """Take over an attempt that no dispatcher holds, and return whether it is repeated."""
    if is_tracked(state, execution):
        yield AttemptLeased(execution=lease_to_leader(state, execution))
        return False
    return isinstance((yield from lose_attempt(state, execution, context)), RetryScheduled)


def lose_attempt(
    state: State,
    execution: Execution,
    context: Context,
    error: str = "",
    *,
    reported: AttemptResult | None = None,
) -> Generator[Event, None, RetryScheduled | ExecutionEnded]:
    """End an attempt as lost, and retry or end its run by the job's delivery guarantee."""
    at, error = context.at, error or f"the dispatcher on {execution.node} was lost"
    result = reported or interrupted_result(execution, AttemptOutcome.LOST, error, context)
    if is_stop_unconfirmed(state, execution, result):
        return (yield from end_as_unknown(state, execution, result, context))
    if execution.stop_reason:
        return (yield from end_stopped(state, execution, result, context))
    job, sender = state.job_of(execution), state.dispatched_version(execution)
    yield AttemptEnded(execution=execution, job=sender, result=result)
    follows: RetryScheduled | ExecutionEnded
    if job.spec.guarantee is Guarantee.AT_MOST_ONCE and not result.is_unsent:
        follows = end_execution(
            sender, execution, Status.UNKNOWN, _in_doubt_reason(error), at, result
        )
    elif execution.attempt - execution.failures > LOST_ATTEMPTS_MAX:
        follows = end_execution(sender, execution, Status.UNKNOWN, error, at, result)
    elif _is_final_attempt(job, execution, context):
        reason = f"{error}; the job is disabled, so no other attempt follows"
        follows = end_execution(sender, execution, Status.UNKNOWN, reason, at, result)
    else:
        follows = RetryScheduled(
            execution=structs.replace(
                _without_lease(execution),
                status=Status.PENDING,
                attempt=execution.attempt + 1,
                due_us=at,
                asks_first=job.spec.guarantee is Guarantee.EFFECT_ONCE,
            )
        )
    yield follows
    return follows

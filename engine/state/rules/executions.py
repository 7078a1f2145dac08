"""State machine rules for claiming fire times, and for starting and queueing runs."""

from __future__ import annotations

from collections.abc import Generator

from msgspec import structs

from engine.core.ids import ExecutionId, Instant, execution_id
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, first_context
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    Execution,
    Status,
    Trigger,
)
from engine.model.runs.reason import Obstacle, Reason
from engine.state.admission import admit_fire, is_outdated, slots_to_start_at_once, why_skipped
from engine.state.held_values import charge_flow, charge_run
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionAdded,
    ExecutionQueued,
    Fire,
    FiresSkipped,
    PrepareRuns,
    RunPrepared,
    Skip,
    StartExecutions,
)
from engine.state.outcomes import record_skip
from engine.state.rules.canaries import count_canary_run
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.dependency_tracking import (
    update_waiting_index,
)
from engine.state.rules.endings import (
    claimable,
    end_execution,
    prune_former_versions,
    skipped_fires,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import begin_attempt, new_run, replace_runs
from engine.state.rules.slots import (
    count_run,
    update_slot_usage,
)
from engine.state.rules.steps import begin_flow
from engine.state.rules.worker_queue import (
    dequeue_from_workers,
    enqueue_for_worker,
)
from engine.state.state import State
from engine.state.timelines import note_run

# Aliases for enum members that every run uses: a lookup costs as much as a line of a rule.
_SCHEDULE, _PENDING, _RUNNING = Trigger.SCHEDULE, Status.PENDING, Status.RUNNING


@decides(StartExecutions)
def start(state: State, command: StartExecutions, context: Context) -> Decision:
    """Apply a scheduler tick. Each claim is a compare-and-set on the job's next fire time.

    A command with a stale epoch is refused as a whole. A claim that lost a race is ignored, because
    its fire time was already decided. The result lists the runs whose attempt started.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if any(is_outdated(state, skip) for skip in command.skips):
        return Rejected(code="CONFLICT", message="a pause was ended meanwhile", hint="plan again")
    begun: list[str] = []
    handoffs, moved = state.replicas.handoffs, command.moved if state.records_work else {}
    for skip in command.skips:
        job = claimable(state, skip.job_id, skip.generation, skip.first_us)
        if job is not None:
            yield skipped_fires(job, skip)
    for position, fire in enumerate(command.fires + command.in_line):
        job = claimable(state, fire.job_id, fire.generation, fire.fire_us)
        if job is None or (position >= len(command.fires) and state.open_by_job.get(job.id)):
            continue
        if handoffs and job.id in handoffs and not handoffs[job.id].handles(fire.fire_us):
            continue  # it was planned before the job was handed to another region
        if state.canaries:
            job = state.version_for_next_run(job)
        identity = execution_id(job.id, fire.generation, fire.fire_us)
        original_us = moved[job.id].get(fire.fire_us, 0) if job.id in moved else 0
        if (
            not original_us
            and (slots := slots_to_start_at_once(state, job, fire.fire_us)) is not None
        ):
            # Built in one step: two copies would be a third of what a claim costs on every node.
            running = Execution(
                id=identity,
                job_id=job.id,
                job_version=job.version,
                trigger=_SCHEDULE,
                scheduled_us=fire.fire_us,
                status=_RUNNING,
                started_us=context.at,
                attempt_started_us=context.at,
                epoch=state.epoch,
                node=state.leader,
                permits=slots,
            )
            claim: Event = AttemptBegun(execution=running, claimed=True, next_us=fire.next_us)
        else:
            needs = command.needs.get(job.id, {}).get(fire.fire_us, {})
            run_context = first_context(
                _SCHEDULE, job.id, identity, fire.fire_us, original_us=original_us, needs=needs
            )
            claim = yield from _claim(state, job, fire, identity, run_context, context)
        yield claim
        if type(claim) is AttemptBegun:
            begun.append(identity)
    for begin in command.begins:
        run = state.executions.get(begin.execution_id)
        if run is None or run.status is not _PENDING or run.attempt != begin.attempt:
            continue
        if event := begin_attempt(state, run, command.restrictions, context):
            yield event
        if type(event) is AttemptBegun:
            begun.append(run.id)
    return Accepted(value=begun)


def _claim(
    state: State,
    job: Job,
    fire: Fire,
    identity: ExecutionId,
    run_context: RunContext,
    context: Context,
) -> Generator[Event, None, Event]:
    """Cancel the runs that a fire time replaces, and return the event that decides it."""
    fire_us, start_us = fire.fire_us, job.planned_start(fire.fire_us)
    drawn_us = 0 if start_us == fire_us else start_us
    original_us = run_context.original_us
    run = new_run(
        state,
        job,
        identity,
        run_context,
        stores_context=bool(original_us or run_context.needs),
        due_us=drawn_us,
        planned_us=drawn_us,
    )
    admitted: Execution | Obstacle | None = why_skipped(state, job, run, fire.next_us)
    if admitted is None:
        yield from replace_runs(state, job, run, context)
        admitted = admit_fire(state, job, run)
    if isinstance(admitted, Obstacle):
        skip = Skip(
            job.id,
            fire.generation,
            fire_us,
            fire_us,
            1,
            fire.next_us,
            admitted.description,
            admitted.reason,
            ((fire_us, original_us),) if original_us else (),
        )
        return skipped_fires(job, skip, admitted.experiment)
    claim = AttemptBegun if admitted.status is _RUNNING else ExecutionAdded
    return claim(execution=admitted, claimed=True, next_us=fire.next_us)


@decides(PrepareRuns)
def prepare(state: State, command: PrepareRuns, context: Context) -> Decision:
    """Store the values of runs and admit them. A run whose values do not fit its job fails."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    for values in command.runs:
        run = state.executions.get(values.id)
        if run is None or run.hold is not Reason.PREPARATION:
            continue
        job = state.job_of(run)
        if values.version == job.version and not job.needs_review:
            run = values.applied_to(run)
            if values.error:
                run = structs.replace(run, job_version=job.version)
                yield end_execution(job, run, Status.FAILED, values.error, context.at)
                continue
            yield RunPrepared(execution=run)
        if event := begin_attempt(state, run, command.restrictions, context):
            yield event
    return Accepted()


@evolves(RunPrepared)
def prepared(state: State, event: RunPrepared) -> None:
    """Store a run with its completed context and its evaluated request."""
    state.executions[event.execution.id] = event.execution
    charge_run(state, event.execution)


@evolves(FiresSkipped)
def skipped(state: State, event: FiresSkipped) -> None:
    """Advance a job past its skipped fire times, and update its last-run record."""
    _advance(state, event.job.id, event.next_us)
    record_skip(state, event)


def _advance(state: State, job_id: str, next_us: Instant | None) -> None:
    if state.ran and (ran := state.ran.get(job_id)):
        # Both must be past the range: an edit counts from now, and a due run from its own fire
        # time.
        end, due = ran[-1][1], state.now if next_us is None else next_us
        if end <= min(state.now, due):
            del state.ran[job_id]
    if next_us is None:
        state.next_us.pop(job_id, None)
    else:
        state.next_us[job_id] = next_us


@evolves(AttemptBegun)
def begun(state: State, event: AttemptBegun) -> None:
    """Store a running attempt. A newly scheduled run also advances the job's next fire time."""
    execution = event.execution
    # A run that starts at its fire time has no `previous`. One that waited leaves its queues here.
    # Each condition spares the usual run a call for a feature that it does not use.
    previous = state.executions.get(execution.id)
    if previous is None:
        state.open_by_job.setdefault(execution.job_id, []).append(execution.id)
    if execution.permits or (previous is not None and previous.permits):
        update_slot_usage(state, previous, execution)
    if previous is not None and previous.wants:
        dequeue_from_workers(state, previous, state.job_of(previous), is_served=True)
    if previous is not None and previous.after:
        update_waiting_index(state, previous, execution)
    state.executions[execution.id] = execution
    if execution.context and (previous is None or previous.context is not execution.context):
        charge_run(state, execution)
    if execution.epoch == EXTERNAL_EPOCH and (job := state.job_of(execution)).spec.is_workflow:
        begin_flow(
            state, execution, state.dispatched_version(execution) if execution.attempt > 1 else job
        )
    if state.former:
        prune_former_versions(state, execution.job_id)
    if event.claimed:
        _advance(state, execution.job_id, event.next_us)
        if state.canaries:
            count_canary_run(state, execution.job_id)
        if state.shares.quotas and not execution.is_reported:
            count_run(state, execution.job_id)
    if previous is None and (
        # The job is on either side of a dependency.
        execution.job_id in state.awaited.users or state.jobs[execution.job_id].spec.dependencies
    ):
        note_run(state, execution, claimed=event.claimed)


@evolves(ExecutionQueued)
def queued(state: State, event: ExecutionQueued) -> None:
    """Store a run that now waits for a concurrency slot or a worker."""
    execution = event.execution
    previous = state.executions[execution.id]
    update_slot_usage(state, previous, execution)
    if previous.wants:
        dequeue_from_workers(state, previous, state.job_of(previous))
    if execution.wants:
        enqueue_for_worker(state, execution)
    if previous.after:
        update_waiting_index(state, previous, execution)
    state.executions[execution.id] = execution


@evolves(ExecutionAdded)
def added(state: State, event: ExecutionAdded) -> None:
    """Store a new pending run. A scheduled run also advances the job's next fire time."""
    execution = event.execution
    state.executions[execution.id] = execution
    if execution.context or execution.change:
        charge_run(state, execution)
    if execution.id in state.flows:
        charge_flow(state, execution.id)
    state.open_by_job.setdefault(execution.job_id, []).append(execution.id)
    if execution.permits:
        update_slot_usage(state, None, execution)
    if execution.wants:
        enqueue_for_worker(state, execution)
    # A run that waits for its dependencies does not count against a quota yet.
    if execution.after:
        update_waiting_index(state, None, execution)
    elif state.shares.quotas:
        count_run(state, execution.job_id)
    if event.claimed:
        _advance(state, execution.job_id, event.next_us)
    if state.canaries and (event.claimed or execution.trigger is Trigger.EVENT):
        count_canary_run(state, execution.job_id)
    note_run(state, execution, claimed=event.claimed, stands_in=event.covers_latest)

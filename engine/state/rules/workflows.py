"""State machine rules that advance workflow runs and record approvals."""

from __future__ import annotations

from collections.abc import Generator

from msgspec import UNSET, structs

from engine.core import limits
from engine.core.ids import step_execution_id
from engine.model.jobs.coverage import dates_of_run
from engine.model.jobs.job import Guarantee, WhenFull
from engine.model.runs.context import RunContext, first_context
from engine.model.runs.execution import (
    AttemptOutcome,
    AttemptResult,
    Execution,
    Part,
    Status,
    Trigger,
)
from engine.model.runs.lost_outputs import checked_for_lost_outputs
from engine.model.runs.outcome import UNCONFIRMED_SUFFIX
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport
from engine.model.workflows.checkpoint import entry_path
from engine.model.workflows.workflow import Step, StepStatus, graph_of, is_step, step_job
from engine.state.flows import Flow, Items
from engine.state.held_values import charge, size_of
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.executions import ExecutionAdded
from engine.state.messages.workflows import (
    AdvanceWorkflows,
    AnswerStep,
    EntriesAbandoned,
    FlowUndone,
    InternalStepResult,
    RunOutputs,
    StepBegun,
    StepSettled,
    StepSpread,
    StepStart,
)
from engine.state.rules.attempts import end_as_unknown, finish_attempt
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.deadlocks import resolve_deadlocks
from engine.state.rules.endings import end_execution, ends_when_disabled
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.resumes import (
    flow_prepared_event,
    retry_obstacle,
    reuse_entries,
    sub_run_checkpoint,
)
from engine.state.rules.runs import begin_attempt, new_run, replace_runs
from engine.state.rules.step_marks import apply_mark
from engine.state.rules.steps import (
    abandon_step,
    next_step_to_undo,
    set_step,
    start_compensation,
)
from engine.state.state import State
from engine.state.step_overlap import blockers


@decides(AdvanceWorkflows)
def advance(state: State, command: AdvanceWorkflows, context: Context) -> Decision:
    """Apply the leader's workflow updates, ignoring those that a run no longer waits for."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    begun: list[str] = []
    for spread in command.spreads:
        flow = state.flows.get(spread.run)
        # A fan-out's entries are recorded once, even if two leaders have both computed them.
        if flow and spread.node in flow.ready and spread.node not in flow.items:
            workflow = state.dispatched_version(state.executions[spread.run])
            yield StepSpread(
                spread=spread,
                namespace=workflow.namespace if context.rules.records_workflow_of_steps else "",
                is_broadcast=graph_of(workflow).nodes[spread.node].every_worker,
            )
    for settled in command.settled:
        flow = state.flows.get(settled.run)
        # The run has ended, or the step already has a result.
        if flow is None or not (settled.node in flow.ready or settled.node in flow.waits):
            continue
        yield from _apply_step_result(state, settled, context)
    for going in command.going:
        begun += yield from _start_step(state, going, context)
    for run in command.over:
        yield from _finish_run(state, run, (command.outputs or {}).get(run), context)
    if command.deadlocked and context.rules.resolves_deadlocks:
        yield from resolve_deadlocks(state, context)
    return Accepted(value=begun)


def _apply_step_result(
    state: State, settled: InternalStepResult, context: Context
) -> Generator[Event]:
    """End a step as the leader reports it. A fan-out step first waits for its open entries."""
    run, node = settled.run, settled.node
    if context.rules.drains_fan_outs and node in state.flows[run].items:
        yield from abandon_step(state, run, node, settled.status, settled.error, context.at)
    else:
        yield _step_settled_event(state, settled, context)


def _step_settled_event(
    state: State, settled: InternalStepResult, context: Context, by: str = ""
) -> StepSettled:
    step = state.flows[settled.run].steps[settled.node]
    job = state.dispatched_version(state.executions[settled.run])
    started_us = step.started_us or context.at
    return StepSettled(job=job, settled=settled, started_us=started_us, at=context.at, by=by)


def _start_step(
    state: State, going: StepStart, context: Context
) -> Generator[Event, None, list[str]]:
    """Start a workflow step as a run of its job, if the job's concurrency allows it."""
    flow, run = state.flows.get(going.run), state.executions.get(going.run)
    # The leader decided from an earlier state, so each check below ignores an outdated start.
    if flow is None or run is None or going.node not in flow.ready:
        return []
    if run.status is not Status.RUNNING and context.rules.holds_steps_until_retry:
        return []
    items = flow.items.get(going.node)
    is_fan_out, names_entry = items is not None, going.item >= 0
    has_entry_started = items and going.item not in items.left
    if is_fan_out != names_entry or has_entry_started:
        return []
    # A step either has its own target, or runs another job, which may have been deleted.
    is_own = is_step(going.job_id)
    job = (
        step_job(state.dispatched_version(run), going.node)
        if is_own
        else state.jobs.get(going.job_id)
    )
    if job is None or _is_too_deep(state, run):
        error = "workflows run each other too deep" if job else f"there is no job {going.job_id}"
        lost = InternalStepResult(going.run, going.node, StepStatus.FAILED, error=error)
        yield from _apply_step_result(state, lost, context)
        return []
    # The step stays ready until the job's other runs have ended.
    if blockers(state, job, run):
        return []
    identity = step_execution_id(run.id, run.attempt, going.node, going.item)
    part, graph = Part(run.id, going.node, going.item), graph_of(state.dispatched_version(run))
    checkpoint = sub_run_checkpoint(flow, part, job)
    execution = new_run(
        state,
        state.stable_version(job),
        identity,
        _step_context(state, run, going, identity),
        stores_context=not is_own and going.change is None,
        planned_us=context.at,
        change=going.change,
        replay_of=checkpoint.run if checkpoint else "",
        part=part,
        root=(run.root or run.id) if context.rules.records_workflow_of_steps else "",
        captures_output=(
            context.rules.captures_step_outputs and flow.keeps_output(graph, going.node)
        ),
    )
    yield from replace_runs(state, job, execution, context)
    yield StepBegun(part=part, execution=identity, at=context.at)
    yield ExecutionAdded(execution=execution)
    if (going.inputs or checkpoint) and (job.spec.is_workflow or not execution.context):
        yield flow_prepared_event(state, job, identity, going.inputs or {}, checkpoint=checkpoint)
    event = begin_attempt(state, execution, {}, context)
    if event is not None:
        yield event
    # With `on_full: skip`, a step that found its semaphore full ends instead of waiting.
    may_skip = is_own and job.spec.semaphores and job.spec.on_full is WhenFull.SKIP
    if may_skip and (queued := state.executions[identity]).is_waiting_for_permits:
        reason = f"no room: it would have waited for {queued.waited}"
        yield end_execution(
            job, execution, Status.SKIPPED, reason, context.at, code=Reason.CAPACITY
        )
    return [identity]


def _step_context(state: State, run: Execution, going: StepStart, identity: str) -> RunContext:
    """Return a step's context. The same step of a repeated workflow run does the same work."""
    parent, flow = run.full_context, state.flows[run.id]
    work = f"{parent.work}/{going.node}"
    if going.item >= 0 and not is_step(going.job_id):
        work += entry_path(flow.items[going.node].values[going.item], going.item)
    fire_us = flow.scheduled_us or run.scheduled_us
    dates = dates_of_run(state.dispatched_version(run), parent)
    return first_context(
        Trigger.WORKFLOW,
        going.job_id,
        identity,
        fire_us,
        timezone=dates.zone_at(fire_us),
        covers=dates.covers_at(fire_us),
        original_us=parent.original_us,
        work=work,
        initiator=parent.initiator,
        requested_by=parent.requested_by,
        inputs=going.inputs or {},
    )


def _is_too_deep(state: State, run: Execution) -> bool:
    return len(state.lineage(run)) - 1 > limits.NESTED_WORKFLOWS.maximum


def _finish_run(
    state: State, run: str, outputs: RunOutputs | None, context: Context
) -> Generator[Event]:
    """End a workflow run that has no open steps, after undoing what must be undone."""
    flow, execution = state.flows.get(run), state.executions.get(run)
    if flow is None or flow.open or execution is None or execution.status is not Status.RUNNING:
        return
    graph = graph_of(state.dispatched_version(execution))
    failed = flow.unhandled_failures(graph, state.rules)
    # Steps are undone only after the last attempt, because a retry builds on their work.
    may_undo = (failed or flow.abort) and not flow.is_draining
    if (
        may_undo
        and _is_last_attempt(state, execution)
        and next_step_to_undo(flow, graph, state.rules)
    ):
        yield FlowUndone(run=run)
        return
    outcome, error = AttemptOutcome.SUCCESS, ""
    if flow.abort:
        # A cancellation or a timeout remains the cause, even if a cleanup step failed afterwards.
        outcome, error = flow.abort
        cleanup = [name for name in flow.failed if name in graph.cleanup]
        if cleanup and not flow.is_draining:
            error += f"; cleanup failed: {_first_error(flow, cleanup)}"
    elif failed:
        outcome, error = AttemptOutcome.FAILED, _first_error(flow, failed)
    result = AttemptResult(
        execution_id=run,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=execution.attempt_started_us,
        finished_us=context.at,
        error=error,
        reached=False,
    )
    if outputs is not None:
        result = _with_outputs(result, outputs)
        if state.rules.fails_workflows_with_lost_outputs:
            result = checked_for_lost_outputs(result)
    # A step's server did not confirm that it has stopped, so the work may yet succeed.
    may_still_run = flow.unconfirmed and outcome is not AttemptOutcome.SUCCESS
    if may_still_run and _ends_in_doubt(state, execution):
        result = structs.replace(
            result, error=f"{flow.unconfirmed}: {UNCONFIRMED_SUFFIX}", is_unconfirmed=True
        )
        yield from end_as_unknown(state, execution, result, context)
        return
    # The workflow shows the cause of its first failed step as its own.
    if failed and not flow.abort and (line := flow.steps[failed[0]].cause_line):
        result = structs.replace(result, report=AttemptReport(cause_line=line))
    yield from finish_attempt(state, execution, result, context)


def _with_outputs(result: AttemptResult, outputs: RunOutputs) -> AttemptResult:
    """Add a workflow's outputs. That some are missing after a failure needs no warning."""
    if result.outcome is AttemptOutcome.SUCCESS:
        return structs.replace(result, report=outputs.report, output=outputs.output or UNSET)
    return structs.replace(result, report=structs.replace(outputs.report, warnings=()))


def _ends_in_doubt(state: State, run: Execution) -> bool:
    """Return whether a failed workflow run gets no retry while one of its steps may still run."""
    return (
        not state.rules.retries_unconfirmed_work
        or state.job_of(run).spec.guarantee is Guarantee.AT_MOST_ONCE
        or _is_last_attempt(state, run)
    )


def _first_error(flow: Flow, failed: list[str]) -> str:
    more = f" ({len(failed) - 1} more failed)" if len(failed) > 1 else ""
    return f"{failed[0]}: {flow.steps[failed[0]].error}{more}"


def _is_last_attempt(state: State, run: Execution) -> bool:
    """Return whether no retry follows if a workflow run's current attempt does not succeed."""
    flow, job = state.flows[run.id], state.job_of(run)
    is_cancelled = flow.abort is not None and flow.abort.outcome is AttemptOutcome.CANCELLED
    is_disabled = (
        state.rules.disabling_ends_workflow_retries and not job.enabled and ends_when_disabled(run)
    )
    is_exhausted = run.failures + 1 >= job.spec.retry_policy.max_attempts
    return is_exhausted or is_cancelled or is_disabled or bool(retry_obstacle(state, run))


@decides(AnswerStep)
def answer(state: State, command: AnswerStep, context: Context) -> Decision:
    """Complete an approval step as succeeded or failed, according to a user's decision."""
    flow = state.flows.get(command.run)
    run = state.executions.get(command.run)
    step = flow.steps.get(command.node) if flow else None
    if flow is None or run is None or step is None:
        message = f"no open run {command.run} has a step {command.node}"
        return Rejected(code="NOT_FOUND", message=message, field="node")
    node = graph_of(state.dispatched_version(run)).nodes[command.node]
    if step.status is not StepStatus.WAITING or node.type != "approval":
        message = f"{command.node} waits for nobody's approval"
        return Rejected(
            code="CONFLICT", message=message, field="node", hint="check the run's current state"
        )
    note_suffix = f": {command.note}" if command.note else ""
    settled = InternalStepResult(
        command.run,
        command.node,
        StepStatus.SUCCESS if command.is_approved else StepStatus.FAILED,
        output=command.note,
        error="" if command.is_approved else f"{context.actor} did not approve{note_suffix}",
    )
    yield _step_settled_event(state, settled, context, by=context.actor)
    return Accepted(value=command.run)


# ---- state updates -------------------------------------------------------------------------------


@evolves(StepSpread)
def spread(state: State, event: StepSpread) -> None:
    """Make a fan-out step's entries ready to start, except those done by an earlier run."""
    run, node, values = event.spread
    flow = state.flows[run]
    unstarted = dict.fromkeys(range(len(values)))
    flow.items[node] = Items(values=values, left=unstarted, is_broadcast=event.is_broadcast)
    charge(state, run, f"items {node}", size_of(values))
    graph = graph_of(state.dispatched_version(state.executions[run]))
    reuse_entries(flow, node, is_read=flow.keeps_output(graph, node))
    if values and not flow.items[node].left:
        done = Step(status=StepStatus.SUCCESS, ended_us=state.now)
        set_step(flow, graph, node, done, state.rules)


@evolves(StepBegun)
def step_begun(state: State, event: StepBegun) -> None:
    """Mark a workflow step, or one entry of a fan-out step, as running."""
    run, node, item = event.part
    flow = state.flows[run]
    step, items = flow.steps[node], flow.items.get(node)
    if step.status is not StepStatus.RUNNING:
        step = structs.replace(step, status=StepStatus.RUNNING, started_us=event.at)
    if items is None:
        flow.steps[node] = structs.replace(step, execution=event.execution)
        del flow.ready[node]
        return
    flow.steps[node] = step
    del items.left[item]
    items.open[item] = event.execution
    limit = graph_of(state.dispatched_version(state.executions[run])).nodes[node].parallel
    if not items.left or len(items.open) >= limit:
        del flow.ready[node]


@evolves(EntriesAbandoned)
def entries_abandoned(state: State, event: EntriesAbandoned) -> None:
    """Fail a fan-out step's unstarted entries. It reports the error once the open ones end."""
    flow = state.flows[event.run]
    items = flow.items[event.node]
    items.failed, items.left = items.failed | items.left, {}
    flow.ready.pop(event.node, None)
    flow.steps[event.node] = structs.replace(flow.steps[event.node], error=event.error)


@evolves(StepSettled)
def step_settled(state: State, event: StepSettled) -> None:
    """Mark a workflow step as finished or waiting."""
    settled = event.settled
    flow = state.flows[settled.run]
    if event.mark:
        apply_mark(state, event, event.mark)
        return
    if event.by and settled.status is StepStatus.FAILED and state.rules.remembers_stopped_steps:
        flow.stopped[settled.node] = 1
    if settled.status is StepStatus.WAITING:
        step = Step(status=settled.status, started_us=event.started_us, due_us=settled.due_us)
        flow.steps[settled.node] = step
        flow.ready.pop(settled.node, None)
        flow.waits[settled.node] = settled.due_us
        return
    step = Step(
        status=settled.status,
        started_us=event.started_us,
        ended_us=event.at,
        output=settled.output,
        error=settled.error,
    )
    set_step(flow, graph_of(event.job), settled.node, step, state.rules)
    charge(state, settled.run, "outputs", flow.kept)


@evolves(FlowUndone)
def undone(state: State, event: FlowUndone) -> None:
    """Start undoing the latest step of a workflow run that can be undone."""
    flow, graph = (
        state.flows[event.run],
        graph_of(state.dispatched_version(state.executions[event.run])),
    )
    start_compensation(flow, graph, next_step_to_undo(flow, graph, state.rules), state.rules)

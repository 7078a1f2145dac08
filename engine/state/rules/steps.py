"""Advances a workflow run when a step starts or ends, within the same log entry."""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from msgspec import structs

from engine.core import limits
from engine.core.ids import ExecutionId, Instant
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status
from engine.model.workflows.checkpoint import RECOVERED
from engine.model.workflows.step_output import unavailable
from engine.model.workflows.workflow import (
    AdjacentStep,
    Graph,
    Step,
    StepStatus,
    graph_of,
    is_instant_step,
)
from engine.state.broadcast import failure_summary
from engine.state.flows import Flow, Items
from engine.state.held_values import charge_flow
from engine.state.levels import Rules
from engine.state.messages import Event
from engine.state.messages.executions import ExecutionEnded
from engine.state.messages.workflows import EntriesAbandoned, InternalStepResult, StepSettled
from engine.state.remote_attempts import may_still_run
from engine.state.repeats import supersede_steps
from engine.state.rules.joins import READY, SKIPPED, evaluate_join, join_without_guards
from engine.state.rules.resumes import prepare_retry, remember_for_retry
from engine.state.rules.working_folders import continue_folder
from engine.state.state import State

FINAL: Final = frozenset(
    {StepStatus.SUCCESS, StepStatus.FAILED, StepStatus.SKIPPED, StepStatus.CANCELLED}
)
_OVER_RUN_LIMIT: Final = unavailable(
    f"was dropped because the outputs of this run exceed {limits.RUN_OUTPUTS.amount} in total"
)
_STEP_STATUS_BY_RUN_STATUS: Final = {
    Status.SUCCESS: StepStatus.SUCCESS,
    Status.CANCELLED: StepStatus.CANCELLED,
}


def begin_flow(state: State, execution: Execution, workflow: Job) -> None:
    """Start an attempt of a workflow run, from its first steps or those that failed before."""
    flow = state.flows.setdefault(execution.id, Flow())
    graph, at = graph_of(workflow), execution.attempt_started_us
    if state.rules.captures_step_outputs:
        flow.keeps_all_outputs = graph.is_dynamic
    if flow.steps:
        prepare_retry(flow, graph, state.rules)
    elif execution.is_repeat and state.rules.records_repairs:
        supersede_steps(state, execution)
    if workflow.id in state.folders and workflow.spec.keeps_folder:
        continue_folder(state, execution, workflow, flow)
    flow.abort, flow.is_draining, flow.injected = None, False, {}
    flow.steps, flow.ready, flow.waits, flow.open = {}, {}, {}, 0
    flow.left = {name: len(before) for name, before in graph.before.items()}
    for name in graph.first:
        set_step(flow, graph, name, _initial_step(flow, graph, name, at), state.rules)
    charge_flow(state, execution.id)


def _initial_step(flow: Flow, graph: Graph, name: str, at: Instant) -> Step:
    """Return the state of a step that its workflow has reached: ready, or already finished."""
    if (reused := flow.known.pop(name, None)) is not None:
        return reused
    if name in flow.recovered:
        return RECOVERED
    if flow.abort and (flow.is_draining or name not in graph.cleanup):
        return structs.replace(SKIPPED, error=flow.abort.reason)
    if is_instant_step(graph.nodes[name]):
        return Step(status=StepStatus.SUCCESS, started_us=at, ended_us=at)
    return READY


def set_step(flow: Flow, graph: Graph, name: str, step: Step, rules: Rules) -> None:
    """Mark a step as finished or ready, and propagate that to the steps that follow it."""
    changed = [(name, step)]
    while changed:  # not recursive: a chain may exceed the recursion limit
        name, step = changed.pop()
        if (mark := flow.marks.get(name)) and step.status is not StepStatus.SKIPPED:
            step = structs.replace(step, status=StepStatus.SUCCESS, output=mark.output, error="")
            flow.items.pop(name, None)
        previous = flow.steps.get(name)
        flow.open += (step.status not in FINAL) - (
            previous is not None and previous.status not in FINAL
        )
        flow.steps[name] = step = _retain_output(flow, graph, name, step)
        if step.status is StepStatus.READY:
            flow.ready[name] = None
            continue
        flow.ready.pop(name, None)
        flow.waits.pop(name, None)
        for after in graph.after.get(name, ()):
            flow.left[after.node] -= 1
            # A step that waited for any one of several predecessors may already have started.
            if after.node not in flow.steps:
                over = AdjacentStep(name, after.when)
                fate = _evaluate_successor(flow, graph, after.node, over, rules)
                if fate is READY:
                    fate = _initial_step(flow, graph, after.node, step.ended_us)
                if fate is not None:
                    changed.append((after.node, fate))


def _retain_output(flow: Flow, graph: Graph, name: str, step: Step) -> Step:
    """Return a step without its output unless another step reads it, enforcing the size limit."""
    if not step.output or graph.nodes[name].type == "condition":
        return step
    if not flow.keeps_output(graph, name):
        return structs.replace(step, output="")
    if step.output == _OVER_RUN_LIMIT:
        return step
    flow.kept += len(step.output)
    if flow.kept <= limits.RUN_OUTPUTS.maximum:
        return step
    flow.kept -= len(step.output)
    error = f"the steps of this run hand on more than {limits.RUN_OUTPUTS.amount}"
    return structs.replace(step, status=StepStatus.FAILED, output="", error=error)


def _evaluate_successor(
    flow: Flow, graph: Graph, name: str, over: AdjacentStep, rules: Rules
) -> Step | None:
    """Return a step's state after a predecessor has ended, or None if it waits for others."""
    join, is_last = graph.nodes[name].condition, not flow.left[name]
    if join.startswith("all") and not is_last:
        return None
    edges = graph.before[name] if is_last else [over]
    if rules.conditions_guard_steps:
        step = evaluate_join(graph, join, edges, flow.steps)
    else:
        step = join_without_guards(join, edges, flow.steps)
    return step if is_last or step is READY else None


def finish_step(state: State, event: ExecutionEnded) -> None:
    """Update a workflow run when the run of one of its steps or fan-out entries has ended."""
    part = event.execution.part
    assert part is not None
    flow, run = state.flows.get(part.run), state.executions.get(part.run)
    if flow is None or run is None or part.node not in flow.steps:
        return
    graph = graph_of(state.dispatched_version(run))
    status = _STEP_STATUS_BY_RUN_STATUS.get(event.status, StepStatus.FAILED)
    if (
        status is not StepStatus.SUCCESS
        and state.rules.has_checkpoints
        and part.node not in flow.marks
    ):
        remember_for_retry(state, flow, event)
        if state.rules.tracks_remote_work and may_still_run(event):
            flow.unconfirmed = part.node
        if event.execution.failed_by:
            flow.injected[part.node] = flow.injected.get(part.node, 0) + 1
    if status is StepStatus.FAILED and state.rules.records_causes_of_steps:
        _record_cause(flow, part.node, event, state.dispatched_version(run))
    result = event.result
    output = result.response if result and status is StepStatus.SUCCESS else ""
    if event.execution.captures_output and result and status is StepStatus.SUCCESS:
        output = result.output or output
        if flow.kept + len(output) > limits.RUN_OUTPUTS.maximum:
            output = _OVER_RUN_LIMIT
        elif part.item >= 0:  # `set_step` counts the output of a whole step
            flow.kept += len(output)
    error = (result.error if result else "") or event.reason
    if part.item < 0:
        step = structs.replace(
            flow.steps[part.node],
            status=status,
            ended_us=event.completed_us,
            output=output,
            error="" if status is StepStatus.SUCCESS else error,
        )
        set_step(flow, graph, part.node, step, state.rules)
        return
    items = flow.items[part.node]
    items.open.pop(part.item, None)
    if status is not StepStatus.SUCCESS:
        items.failed[part.item] = None
    elif flow.keeps_output(graph, part.node):
        items.outputs[part.item] = output
    if items.left:
        flow.ready[part.node] = None
    elif not items.open:
        set_step(
            flow,
            graph,
            part.node,
            _finish_fan_out(flow.steps[part.node], items, event.completed_us),
            state.rules,
        )


def _record_cause(flow: Flow, name: str, event: ExecutionEnded, workflow: Job) -> None:
    """Store the cause of a step's first failed run, unless it is another namespace's log text."""
    if not flow.steps[name].cause_line and event.job.namespace == workflow.namespace:
        flow.steps[name] = structs.replace(flow.steps[name], cause_line=event.cause_for_state)


def _finish_fan_out(step: Step, items: Items, at: Instant) -> Step:
    """Return the final state of a fan-out step whose entries have all ended.

    Its output is assembled from the entries' outputs when it is read.
    """
    count, failed = len(items.values), len(items.failed)
    error = (
        f"{failed:,} of {count:,} failed, the first at entry {min(items.failed)}" if failed else ""
    )
    if failed and items.is_broadcast:
        error = failure_summary(items)
    status = StepStatus.FAILED if failed else StepStatus.SUCCESS
    error = "; ".join(filter(None, (error, step.error)))
    return structs.replace(step, status=status, ended_us=at, error=error)


def abandon_step(
    state: State, run: ExecutionId, node: str, status: StepStatus, error: str, at: Instant
) -> Generator[Event]:
    """Start no more runs of a workflow step. It ends once its open runs, if any, have ended."""
    flow = state.flows[run]
    items, step = flow.items.get(node), flow.steps[node]
    if items is not None and items.left:
        yield EntriesAbandoned(run=run, node=node, error=error)
    if not (step.execution or (items and items.open)):
        job, settled = (
            state.dispatched_version(state.executions[run]),
            InternalStepResult(run, node, status, error=error),
        )
        yield StepSettled(job=job, settled=settled, started_us=step.started_us or at, at=at)


def next_step_to_undo(flow: Flow, graph: Graph, rules: Rules) -> str:
    """Return the latest step that can be undone and has not been yet, or "" if there is none."""
    effective = flow.effective if rules.repeats_undone_steps else {*flow.succeeded}
    done = [
        (step.ended_us, position, name)
        for position, (name, step) in enumerate(flow.steps.items())
        if name in graph.undoing and name not in flow.undone and name in effective
    ]
    return max(done)[2] if done else ""


def start_compensation(flow: Flow, graph: Graph, name: str, rules: Rules) -> None:
    """Start the compensating step that undoes the step `name`."""
    flow.undone[name] = None
    set_step(flow, graph, graph.undoing[name], READY, rules)

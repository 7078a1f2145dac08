"""State machine rules for marking a step of an open workflow run as done or skipped."""

from __future__ import annotations

from engine.model.runs.execution import Execution, Status
from engine.model.runs.reason import Reason
from engine.model.workflows.checkpoint import StepMark
from engine.model.workflows.workflow import Graph, Step, StepStatus, graph_of
from engine.state.flows import Flow
from engine.state.messages import Accepted, Rejected
from engine.state.messages.executions import USER_CANCELLATION
from engine.state.messages.workflows import InternalStepResult, MarkStep, StepSettled
from engine.state.repeats import record_mark
from engine.state.rules.cleanup import cancel_run
from engine.state.rules.endings import stopped_for
from engine.state.rules.registry import Context, Decision, decides
from engine.state.rules.steps import FINAL, set_step
from engine.state.state import State


@decides(MarkStep)
def mark_step(state: State, command: MarkStep, context: Context) -> Decision:
    """Record a user's result for a step, and cancel the step's open runs."""
    flow, run = state.flows.get(command.run), state.executions.get(command.run)
    node, mark = command.node, command.mark
    if flow is None or run is None or run.job_id != command.job_id:
        return _conflict(f"run {command.run} is not in progress")
    workflow = state.dispatched_version(run)
    if node not in flow.steps or flow.steps[node].status is StepStatus.SKIPPED:
        return _conflict(f"the run has not reached step {node}")
    if refusal := _reject_too_late(flow, graph_of(workflow), run, node):
        return refusal
    status = StepStatus.SKIPPED if mark.is_skipped else StepStatus.SUCCESS
    yield StepSettled(
        job=workflow,
        settled=InternalStepResult(run.id, node, status, output=mark.output, error=mark.note),
        started_us=flow.steps[node].started_us or context.at,
        at=context.at,
        by=context.actor,
        mark=mark,
    )
    for key in flow.runs_of(node):
        yield from cancel_run(
            state, stopped_for(state.executions[key], Reason.CANCELLED), USER_CANCELLATION, context
        )
    return Accepted(value=run.id)


def _reject_too_late(flow: Flow, graph: Graph, run: Execution, node: str) -> Rejected | None:
    if node in flow.succeeded or node in flow.marks:
        return _conflict(f"step {node} is already done")
    if node not in flow.failed or run.status is not Status.RUNNING:
        return None
    reached = graph.following([node]) & flow.steps.keys()
    has_reacted = any(flow.steps[name].status is not StepStatus.SKIPPED for name in reached)
    if has_reacted or flow.abort or flow.undone:
        message = f"the run has already reacted to the failure of step {node}"
        return _conflict(message, "try again once the run has ended")
    return None


def _conflict(message: str, hint: str = "check the run's current state") -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="node", hint=hint)


def apply_mark(state: State, event: StepSettled, mark: StepMark) -> None:
    """Let a marked step succeed: now, or in `set_step` once its open runs have ended."""
    run, node = state.executions[event.settled.run], event.settled.node
    flow, graph = state.flows[run.id], graph_of(event.job)
    flow.marks[node] = mark
    record_mark(state, run, node)
    for by_step in (flow.stopped, flow.injected, flow.sub_runs, flow.known_entries, flow.ready):
        by_step.pop(node, None)
    if flow.runs_of(node):
        if items := flow.items.get(node):
            items.left = {}
        return
    step = Step(
        status=StepStatus.SUCCESS,
        started_us=event.started_us,
        ended_us=event.at,
        output=mark.output,
    )
    if flow.steps[node].status not in FINAL:
        set_step(flow, graph, node, step, state.rules)
    elif run.status is Status.RUNNING:
        _reopen(flow, graph, node)
        set_step(flow, graph, node, step, state.rules)
    else:  # the next attempt reuses it
        flow.steps[node] = step
        flow.items.pop(node, None)


def _reopen(flow: Flow, graph: Graph, node: str) -> None:
    """Forget the end of a failed step, and of the steps that were skipped because of it."""
    for name in graph.with_descendants([node]) & flow.steps.keys():
        del flow.steps[name]
        for after in graph.after.get(name, ()):
            flow.left[after.node] += 1

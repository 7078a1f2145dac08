"""Lets a cancelled or timed-out workflow run execute its cleanup steps before it ends.

This applies only to workflows with a `cleanup_timeout`. The run stays open until its cleanup steps
and compensations have ended, its cleanup time is over, or it is cancelled again.
"""

from __future__ import annotations

from collections.abc import Generator

from msgspec import structs

from engine.core.durations import parse_duration
from engine.model.runs.execution import EXTERNAL_EPOCH, AttemptOutcome, Execution, Lease, Status
from engine.model.workflows.workflow import StepStatus, graph_of
from engine.state.flows import Abort
from engine.state.messages import Event
from engine.state.messages.workflows import FlowAborted
from engine.state.rules.attempts import finish_attempt
from engine.state.rules.endings import (
    drain,
    has_steps_to_drain,
    interrupted_result,
    stop,
    stopped_for,
)
from engine.state.rules.registry import Context, evolves
from engine.state.rules.steps import FINAL, abandon_step
from engine.state.state import State


def cancel_run(state: State, run: Execution, reason: str, context: Context) -> Generator[Event]:
    """Cancel a run. A workflow run with cleanup steps executes them first."""
    if _can_clean_up(state, run, context):
        yield from _abort(state, run, Abort(AttemptOutcome.CANCELLED, reason), context)
    else:
        yield from stop(state, run, reason, context)


def time_out(state: State, run: Execution, error: str, context: Context) -> Generator[Event]:
    """End an overdue attempt. A workflow run with cleanup steps executes them first."""
    abort = Abort(AttemptOutcome.TIMEOUT, error)
    if _can_clean_up(state, run, context):
        yield from _abort(state, run, abort, context)
        return
    if (flow := state.flows.get(run.id)) and flow.abort:
        abort = Abort(flow.abort.outcome, f"{flow.abort.reason}; the cleanup timed out")
    if has_steps_to_drain(state, run):
        yield from drain(state, run, abort, context)
        return
    yield from finish_attempt(
        state, run, interrupted_result(run, abort.outcome, abort.reason, context), context
    )


def _can_clean_up(state: State, run: Execution, context: Context) -> bool:
    flow = state.flows.get(run.id)
    if not context.rules.cleans_up_stopped_workflows or flow is None or not run.started_us:
        return False
    if flow.abort and run.status is Status.RUNNING:
        return False
    workflow = state.dispatched_version(run)
    return workflow.spec.is_workflow and bool(graph_of(workflow).workflow.cleanup_timeout)


def _abort(state: State, run: Execution, abort: Abort, context: Context) -> Generator[Event]:
    """Cancel all open steps except cleanup steps. A run that awaits a retry runs again."""
    flow, graph, at = state.flows[run.id], graph_of(state.dispatched_version(run)), context.at
    cleaning = structs.replace(
        run,
        status=Status.RUNNING,
        epoch=EXTERNAL_EPOCH,
        attempt_started_us=run.attempt_started_us if run.status is Status.RUNNING else at,
        lease=Lease(until_us=at + parse_duration(graph.workflow.cleanup_timeout), heard_us=at),
    )
    yield FlowAborted(execution=cleaning, outcome=abort.outcome, reason=abort.reason)
    for node, step in [*flow.steps.items()]:
        if step.status not in FINAL and node not in graph.cleanup:
            yield from abandon_step(state, run.id, node, StepStatus.CANCELLED, abort.reason, at)
    for key in flow.executions:
        execution = state.executions[key]
        if execution.part and execution.part.node not in graph.cleanup:
            yield from cancel_run(
                state, stopped_for(execution, run.stop_code), abort.reason, context
            )


@evolves(FlowAborted)
def aborted(state: State, event: FlowAborted) -> None:
    """Mark a workflow run as aborted, so that only its cleanup steps start from now on."""
    state.executions[event.execution.id] = event.execution
    flow = state.flows[event.execution.id]
    flow.abort, flow.is_draining = Abort(event.outcome, event.reason), event.is_draining

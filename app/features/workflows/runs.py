"""Describes a workflow run and the status of each of its steps, for display."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from graphlib import TopologicalSorter
from typing import Any, Final, cast

from app.features.executions.queries import describe_execution
from app.features.executions.schemas import Execution
from app.features.workflows.past_work import PastWork
from app.features.workflows.schemas import ItemCounts, NodeState, NodeStatus, WorkflowRun
from app.features.workflows.worker_results import recorded_results
from engine.core.clock import rfc3339
from engine.history.queries.run_contexts import inputs_of
from engine.history.queries.workflow_records import RunRecords, records_of
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.history.readable import Readable
from engine.model.jobs.job import Job
from engine.model.runs.sealed import shown_inputs
from engine.model.workflows.checkpoint import RECOVERED, StepMark
from engine.model.workflows.step_output import NestedTooDeeply, parse_output, shown_output
from engine.model.workflows.workflow import Graph, Step, StepStatus, graph_of, is_instant_step
from engine.state.flow_progress import Progress
from engine.state.flows import Items
from engine.state.rules.joins import evaluate_join

OUTPUT_SHOWN: Final = 10_000
PENDING: Final = "pending"
REUSED: Final = "reused"
_FIRST: Final = Step(status=StepStatus.READY)
_PASSED: Final = Step(status=StepStatus.SUCCESS)
_NOT_REACHED: Final = Step(
    status=StepStatus.SKIPPED, error="the run ended before this step started"
)


def describe_open_run(progress: Progress) -> WorkflowRun:
    """Describe a workflow run that is in progress, including the state of each step."""
    run = describe_execution(progress.run, progress.workflow)
    inputs = graph_of(progress.workflow).workflow.inputs | shown_inputs(progress.inputs)
    cleaning_up = progress.abort.reason if progress.abort else ""
    states = open_step_states(progress)
    document = run_summary(run | {"job_version": progress.workflow.version})
    document.update({"inputs": inputs, "node_states": states, "cleaning_up": cleaning_up})
    return document


def open_step_states(progress: Progress) -> dict[str, NodeState]:
    """Return the state of each step of a workflow run that is in progress."""
    states = {
        name: _current_step_state(progress.steps.get(name), progress.items.get(name))
        for name, node in graph_of(progress.workflow).nodes.items()
        if not node.compensates or name in progress.steps
    }
    return _with_marks(states, progress.marks)


def _with_marks(
    states: dict[str, NodeState], marks: Mapping[str, StepMark]
) -> dict[str, NodeState]:
    """Show a user's decision on each step that was marked as done or skipped."""
    for name in marks.keys() & states.keys():
        state, mark = states[name], marks[name]
        state.update({"note": mark.note, "output": _display_output(mark.output)})
        state.pop("items", None)
        if state["status"] in ("success", REUSED):
            state["status"] = "skipped" if mark.is_skipped else "success"
    return states


def describe_finished_run(history: Readable, run: Execution, workflow: Job) -> WorkflowRun:
    """Describe a finished workflow run from the history and the current definition."""
    steps, records = steps_of(history, run["id"]), records_of(history, run["id"])
    states = finished_step_states(graph_of(workflow), steps, records)
    document = run_summary(run)
    inputs = shown_inputs(inputs_of(history, run["id"]))
    document.update({"inputs": inputs, "node_states": states})
    return document


def finished_step_states(
    graph: Graph, steps: list[PastStep], records: RunRecords
) -> dict[str, NodeState]:
    """Return the state of each step of a finished workflow run, given its history."""
    written: defaultdict[str, list[PastStep]] = defaultdict(list)
    for step in steps:
        written[step.node].append(step)
    work = PastWork(steps, records)
    over = {name: _recorded_step_state(ends, work) for name, ends in written.items()}
    states = _with_marks(
        _infer_unrecorded_steps(graph, written, work, records.start.recovered) | over, work.marks
    )
    for name in (records.workers.keys() & states.keys()) - work.marks.keys():
        statuses = [REUSED if key in work.outputs[name] else "skipped" for key in work.keys[name]]
        states[name]["workers"] = recorded_results(name, records.workers[name], steps, statuses)
    for name in states.keys() & work.failed(graph):
        if any(map(work.is_complete, graph.fallbacks_of(name))):
            states[name]["is_recovered"] = True
    return {name: states[name] for name in [*graph.nodes, *over] if name in states}


def _infer_unrecorded_steps(
    graph: Graph, written: Mapping[str, list[PastStep]], work: PastWork, recovered: Sequence[str]
) -> dict[str, NodeState]:
    """Infer the status of the steps that have no history record, using the workflow's rules."""
    states, resolved = dict[str, NodeState](), dict[str, Step]()
    before = {name: [edge.node for edge in graph.before.get(name, ())] for name in graph.nodes}
    for name in TopologicalSorter(before).static_order():
        node, edges = graph.nodes[name], graph.before.get(name)
        if name in written:
            status = StepStatus.SUCCESS if work.is_complete(name) else StepStatus.FAILED
            resolved[name] = Step(status=status, output=written[name][-1].output)
        elif work.is_complete(name):
            resolved[name] = Step(status=StepStatus.SUCCESS, output=work.output(name))
            states[name] = {
                "status": REUSED,
                "output": _display_output(resolved[name].output),
                "error": "",
            }
        elif not node.compensates:
            step = evaluate_join(graph, node.condition, edges, resolved) if edges else _FIRST
            if name in recovered:
                step = RECOVERED
            elif step.status is StepStatus.READY:
                step = _PASSED if is_instant_step(node) else _NOT_REACHED
            resolved[name] = step
            states[name] = {"status": _node_status(step.status), "error": step.error}
    return states


def run_summary(run: Execution) -> WorkflowRun:
    """Return a workflow run's own fields, without its steps."""
    return {
        "id": run["id"],
        "workflow_id": run["job_id"],
        "workflow_name": run["job_name"],
        "namespace": run["namespace"],
        "workflow_version": run["job_version"],
        "status": run["status"],
        "trigger": run["trigger"],
        "scheduled_time": run["scheduled_time"],
        "started_at": run["started_at"],
        "ended_at": run["completed_at"],
        "error": run["error"] or run["reason"],
        "cause_line": run.get("cause_line", ""),
        "replay_of": run["replay_of"],
    }


def _current_step_state(step: Step | None, items: Items | None) -> NodeState:
    if step is None:
        return {"status": PENDING}
    is_reused = step.status is StepStatus.SUCCESS and not step.started_us
    state: NodeState = {
        "status": REUSED if is_reused else _node_status(step.status),
        "started_at": rfc3339(step.started_us or None),
        "ended_at": rfc3339(step.ended_us or None),
        "due_at": rfc3339(step.due_us or None),
        "execution_id": step.execution,
        "output": _display_output(step.output),
        "error": step.error,
    }
    if items is not None:
        total, begun = len(items.values), len(items.values) - len(items.left)
        state["items"] = {
            "total": total,
            "running": len(items.open),
            "failed": len(items.failed),
            "succeeded": begun - len(items.open) - len(items.failed),
        }
    return state


def _recorded_step_state(steps: Sequence[PastStep], work: PastWork) -> NodeState:
    latest = steps[-1]
    failed = [*work.unfinished[latest.node].values()]
    status = "success" if work.is_complete(latest.node) else "cancelled"
    state: NodeState = {
        "status": _node_status(failed[0].status if failed else status),
        "started_at": rfc3339(min((step.started_us or 0 for step in steps), default=0) or None),
        "ended_at": rfc3339(latest.completed_us),
        "execution_id": latest.execution_id,
        "attempts": latest.attempts,
        "output": _display_output(latest.output),
        "error": failed[0].error if failed else "",
        "answered_by": latest.changed_by,
    }
    if ran := {step.item for step in steps} - {None}:
        keys, outputs = work.keys[latest.node], work.outputs[latest.node]
        succeeded = sum(key in outputs for key in keys)
        failures = sum(step.item is not None for step in failed)
        counts: ItemCounts = {
            "total": len(keys),
            "running": 0,
            "failed": failures,
            "succeeded": succeeded,
        }
        if (reused := succeeded + failures - len(ran)) > 0:
            counts["reused"] = reused
        state |= {"output": None, "items": counts}
    return state


def _node_status(status: str) -> NodeStatus:
    """Return the engine's status of a step or run as the API's type."""
    return cast("NodeStatus", str(status))


def _display_output(output: str) -> Any:
    """Return a step's output for display: parsed if it is JSON, truncated if it is long."""
    output = shown_output(output)
    if not output or len(output) > OUTPUT_SHOWN:
        return output[:OUTPUT_SHOWN] or None
    try:
        return parse_output(output)
    except NestedTooDeeply:
        return output

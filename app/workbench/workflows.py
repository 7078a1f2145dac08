"""A run of a workflow as people see it: where each of its steps stands."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from graphlib import TopologicalSorter
from typing import Any, Final

import msgspec

from engine.core.clock import rfc3339
from engine.history.readable import Readable
from engine.history.workflow_steps import PastStep, steps_of
from engine.model.document import execution_document
from engine.model.job import Document, Job
from engine.model.step_output import NestedTooDeeply, parse_output
from engine.model.workflow import Graph, Step, StepStatus, graph_of, passes
from engine.state.flows import Items, Progress
from engine.state.rules.steps import fate_by

OUTPUT_SHOWN: Final = 10_000
PENDING: Final = "pending"
_FIRST: Final = Step(status=StepStatus.READY)
_PASSED: Final = Step(status=StepStatus.SUCCESS)
_TOO_LATE: Final = Step(status=StepStatus.SKIPPED, error="the run ended before")


def open_run(progress: Progress) -> Document:
    """A run that is under way."""
    graph = graph_of(progress.workflow)
    states = {
        name: _state(progress.steps.get(name), progress.items.get(name))
        for name, node in graph.nodes.items()
        if not node.compensates or name in progress.steps
    }
    run = execution_document(progress.run, progress.workflow)
    inputs = graph.workflow.inputs | progress.inputs
    return _run(run, progress.workflow.version) | {"inputs": inputs, "node_states": states}


def ended_run(history: Readable, run: Document, workflow: Job) -> Document:
    """A run that is over, by the history and the workflow as it is now."""
    written: defaultdict[str, list[PastStep]] = defaultdict(list)
    for step in steps_of(history, run["id"]):
        written[step.node].append(step)
    graph = graph_of(workflow)
    over = {name: _past(steps) for name, steps in written.items()}
    states = _unwritten(graph, written) | over
    shown = {name: states[name] for name in [*graph.nodes, *over] if name in states}
    return _run(run, run["job_version"]) | {"inputs": {}, "node_states": shown}


def _unwritten(graph: Graph, written: Mapping[str, list[PastStep]]) -> dict[str, Document]:
    """What became of the steps of which nothing is written, by the rules of their run."""
    states, known = dict[str, Document](), dict[str, Step]()
    before = {name: [one.node for one in graph.before.get(name, ())] for name in graph.nodes}
    for name in TopologicalSorter(before).static_order():
        node, edges = graph.nodes[name], graph.before.get(name)
        if name in written:
            known[name] = _as_step(written[name])
        elif not node.compensates:
            step = fate_by(node.condition, edges, known) if edges else _FIRST
            if step.status is StepStatus.READY:
                step = _PASSED if passes(node) else _TOO_LATE
            known[name] = step
            states[name] = {"status": str(step.status), "error": step.error}
    return states


def _as_step(ends: Sequence[PastStep]) -> Step:
    """A step that ran, as those that follow it saw it."""
    is_success = _past(ends)["status"] == StepStatus.SUCCESS
    status = StepStatus.SUCCESS if is_success else StepStatus.FAILED
    return Step(status=status, output=ends[-1].output)


def _run(run: Mapping[str, Any], version: int) -> Document:
    """What a run is by itself."""
    return {
        "id": run["id"],
        "workflow_id": run["job_id"],
        "workflow_name": run["job_name"],
        "namespace": run["namespace"],
        "workflow_version": version,
        "status": run["status"],
        "trigger": run["trigger"],
        "scheduled_time": run["scheduled_time"],
        "started_at": run["started_at"],
        "ended_at": run["completed_at"],
        "error": run["error"] or run["reason"],
        "replay_of": run["replay_of"],
    }


def summary(run: Mapping[str, Any]) -> Document:
    """A run in a list."""
    return _run(run, run["job_version"])


def _state(step: Step | None, items: Items | None) -> Document:
    if step is None:
        return {"status": PENDING}
    state = {
        "status": str(step.status),
        "started_at": rfc3339(step.started_us or None),
        "ended_at": rfc3339(step.ended_us or None),
        "due_at": rfc3339(step.due_us or None),
        "execution_id": step.execution,
        "output": _shown(step.output),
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


def _past(steps: Sequence[PastStep]) -> Document:
    latest = steps[-1]
    # An entry of a list may have been tried again: its latest end counts.
    ends = {step.item: step for step in steps}
    failed = [step for step in ends.values() if step.status != "success"]
    state = {
        "status": failed[0].status if failed else latest.status,
        "started_at": rfc3339(min((step.started_us or 0 for step in steps), default=0) or None),
        "ended_at": rfc3339(latest.completed_us),
        "execution_id": latest.execution_id,
        "attempts": latest.attempts,
        "output": _shown(latest.output),
        "error": failed[0].error if failed else "",
        "answered_by": latest.changed_by,
    }
    if latest.item is not None:
        state["output"] = None
        state["items"] = {
            "total": len(ends),
            "running": 0,
            "failed": len(failed),
            "succeeded": len(ends) - len(failed),
        }
    return state


def _shown(output: str) -> Any:
    """An output as a value, if it is JSON and no more than people look at."""
    if not output or len(output) > OUTPUT_SHOWN:
        return output[:OUTPUT_SHOWN] or None
    try:
        return parse_output(output)
    except NestedTooDeeply:
        return output


def kept_outputs(
    history: Readable, run: str, graph: Graph, again: Collection[str]
) -> dict[str, str]:
    """The outputs of the steps of a run that went well, but for some and what follows these.

    Without any named, those are the steps that did not go well.
    """
    latest: dict[str, dict[int | None, PastStep]] = defaultdict(dict)
    for step in steps_of(history, run):
        latest[step.node][step.item] = step
    good = {
        name: steps
        for name, steps in latest.items()
        if name in graph.nodes and all(step.status == "success" for step in steps.values())
    }
    bad = [name for name in latest if name in graph.nodes and name not in good]
    left_out = graph.behind([*again] or bad)
    return {name: _together(steps) for name, steps in good.items() if name not in left_out}


def _together(steps: Mapping[int | None, PastStep]) -> str:
    """The output of a step; of one that ran over a list that of all its entries."""
    if None in steps:
        return steps[None].output
    outputs = [steps[item].output for item in sorted(one for one in steps if one is not None)]
    return "[" + ",".join(_as_json(output) for output in outputs) + "]"


def _as_json(output: str) -> str:
    try:
        msgspec.json.decode(output)
    except (msgspec.DecodeError, RecursionError):
        return msgspec.json.encode(output or None).decode()
    return output

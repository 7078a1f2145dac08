"""Warns about workflows that are valid but probably do not do what their author expects."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from graphlib import TopologicalSorter
from itertools import chain

from engine.core import limits
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import Problem
from engine.model.expressions.expression import referenced_paths
from engine.model.jobs.job import JobSpec
from engine.model.targets import options_of
from engine.model.targets.workflow import Node, WorkflowSteps, expressions_of
from engine.model.workflows.step_changes import paths_in, request_paths
from engine.model.workflows.workflow import Graph, job_run_by


def workflow_warnings(
    spec: JobSpec, find: Callable[[str], JobSpec | None] = lambda _: None
) -> list[Problem]:
    """Return the warnings for a workflow, given a lookup of jobs by `namespace/name`."""
    steps = options_of(spec.target) if spec.is_workflow and spec.target else None
    if not isinstance(steps, WorkflowSteps):
        return []
    graph = Graph(steps)
    return [
        *_waits_beyond_timeout(graph, spec.timeout_us),
        *_shared_run_id(graph),
        *_timeout_not_inherited(spec, graph),
        *_undeclared_outputs(spec, graph, find),
    ]


def _undeclared_outputs(
    spec: JobSpec, graph: Graph, find: Callable[[str], JobSpec | None]
) -> Iterator[Problem]:
    """Warn about expressions that read an output which a sub-workflow does not declare."""
    texts = chain(*map(expressions_of, graph.nodes.values()), graph.workflow.output_expressions)
    for path in (path for text in texts for path in referenced_paths(text)):
        match path:
            case ["steps", str(step), "output" | "outputs", *keys] if step in graph.nodes:
                other = find(name) if (name := job_run_by(spec, step)) else None
            case _:
                continue
        # Only a workflow declares outputs. Those of any other job are not known in advance.
        if other is None or other.target is None or not other.is_workflow:
            continue
        declared = other.target.options.get("outputs", {})
        # Without a key, the expression reads all outputs, so any declaration will do.
        key = keys[0] if keys and isinstance(keys[0], str) else ""
        if not declared or (key and key not in declared):
            missing = f"output {key}" if declared else "outputs"
            reason = f"the output of step {step} is read, but {name} declares no {missing}"
            yield Problem(f"nodes.{step}", reason, "add it to the field outputs of that workflow")


def _shared_run_id(graph: Graph) -> Iterator[Problem]:
    """Warn if several steps read `run.id`, directly or through a variable."""
    run_id, variables = ("run", "id"), graph.workflow.variables
    derived = [("variables", name) for name in variables if run_id in paths_in(variables[name])]
    readers = [
        name
        for name, node in graph.nodes.items()
        if any(path[:2] in (run_id, *derived) for path in request_paths(node))
    ]
    if len(readers) > 1:
        reason = (
            f"steps {readers[0]} and {readers[1]} share run.id, which changes in a resume, "
            "so a resume repeats such steps even if they succeeded"
        )
        yield Problem(f"nodes.{readers[0]}", reason, "use run.work_id, which every repeat keeps")


def _timeout_not_inherited(spec: JobSpec, graph: Graph) -> Iterator[Problem]:
    """Warn about the first script whose default timeout is below the one set on its workflow."""
    if spec.timeout_us == limits.CALL_TIMEOUT.maximum:  # the default of a workflow
        return
    for name, step in spec.steps.items():
        is_shorter = not graph.nodes[name].timeout and step.timeout_us < spec.timeout_us
        if is_shorter and step.has_workspace:
            reason = (
                f"step {name} is stopped after {format_duration(step.timeout_us)}, "
                "because steps do not inherit the workflow's timeout"
            )
            yield Problem(f"nodes.{name}.timeout", reason, "set a timeout on the step")
            return


def _waits_beyond_timeout(graph: Graph, timeout_us: int) -> Iterator[Problem]:
    """Warn about the first step whose wait, plus earlier delays, exceeds the run's timeout."""
    before = {name: [edge.node for edge in graph.before.get(name, ())] for name in graph.nodes}
    delayed_us: dict[str, int] = {}
    for name in TopologicalSorter(before).static_order():
        node, earlier = graph.nodes[name], [delayed_us[source] for source in before[name]]
        start_us = (min if node.condition.startswith("any") else max)(earlier or [0])
        end_us = start_us + _wait_us(node)
        delayed_us[name] = end_us if node.type == "delay" else start_us
        if end_us > timeout_us or delayed_us[name] == timeout_us:
            reason = (
                f"step {name} waits until {format_duration(end_us)} after the start, but the run "
                f"times out after {format_duration(timeout_us)}"
            )
            yield Problem("timeout", reason, "set a longer timeout on the workflow")
            return


def _wait_us(node: Node) -> int:
    field = {"delay": "duration", "approval": "timeout"}.get(node.type, "")
    return parse_duration(node.config[field]) if field and node.config.get(field) else 0

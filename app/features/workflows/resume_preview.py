"""Describes what a resume would do with each step, and why."""

from __future__ import annotations

from collections.abc import Mapping
from graphlib import TopologicalSorter

from app.features.workflows.schemas import ResumeStep
from engine.model.workflows.checkpoint import RECOVERED, Checkpoint
from engine.model.workflows.workflow import Graph, Step, StepStatus, is_instant_step
from engine.state.rules.joins import evaluate_join


def preview_steps(graph: Graph, done: Checkpoint, reasons: Mapping[str, str]) -> list[ResumeStep]:
    """List the steps in order, assuming that all succeed and that an open condition goes both ways.

    `reasons` has the steps that run for a cause of their own.
    """
    before = {name: [edge.node for edge in graph.before.get(name, ())] for name in graph.nodes}
    results, running, steps = dict[str, Step](), set[str](), list[ResumeStep]()
    for name in TopologicalSorter(before).static_order():
        node, follows = graph.nodes[name], [step for step in before[name] if step in running]
        results[name] = Step(status=StepStatus.SUCCESS, output=done.steps.get(name, ""))
        if not _is_reached(graph, name, results):
            results[name] = Step(status=StepStatus.SKIPPED)
            reason = "its branch is not taken if the other steps succeed"
            step = ResumeStep(step=name, action="skip", reason=reason)
        elif name in done.recovered:
            results[name] = RECOVERED
            fallbacks = " or ".join(graph.substitutes_of(name))
            reason = f"it has failed, and {fallbacks} makes up for that"
            step = ResumeStep(step=name, action="reuse", reason=reason)
        elif name in done.steps:
            reason = "it was marked or repaired" if name in done.marks else "it has succeeded"
            step = ResumeStep(step=name, action="reuse", reason=reason)
        else:
            reason = reasons.get(name) or _inherited_reason(graph, follows)
            is_begun = name in done.entries or name in done.sub_runs
            step = ResumeStep(step=name, action="continue" if is_begun else "run", reason=reason)
            if follows or not is_instant_step(node):
                running.add(name)
        if not (node.compensates or is_instant_step(node)):
            steps.append(step)
    return steps


def _is_reached(graph: Graph, name: str, results: Mapping[str, Step]) -> bool:
    edges = [
        edge._replace(when="success") if edge.is_branch and not results[edge.node].output else edge
        for edge in graph.before.get(name, ())
    ]
    join = graph.nodes[name].condition
    return not edges or evaluate_join(graph, join, edges, results).status is StepStatus.READY


def _inherited_reason(graph: Graph, follows: list[str]) -> str:
    if not follows:
        return "it has no result that can be reused"
    if graph.nodes[follows[0]].type == "condition":
        return f"it follows {follows[0]}, if that condition takes its branch"
    return f"it follows {follows[0]}"

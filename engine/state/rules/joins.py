"""Decides whether a step of a workflow starts, from how its predecessors have ended.

Each edge is taken, not taken, or blocked. It is blocked if its step failed where success was
required, or was skipped because another step failed. A `true`, `false` or `failure` edge also
guards its step against the other edges, unless those are the other branch of the same decision.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from msgspec import structs

from engine.core.graphs import reachable
from engine.model.workflows.workflow import (
    AdjacentStep,
    Graph,
    Step,
    StepStatus,
    bypasses,
    edges_to,
    fallbacks_in,
)

READY: Final = Step(status=StepStatus.READY)
SKIPPED: Final = Step(status=StepStatus.SKIPPED)

type _Edges = Sequence[AdjacentStep]
type _Steps = Mapping[str, Step]


def evaluate_join(graph: Graph, join: str, edges: _Edges, steps: _Steps) -> Step:
    """Return whether a step is ready or skipped, given its finished predecessors."""
    edges = _without_handled_failures(graph, edges, steps)
    states = {edge: _edge_state(steps[edge.node], edge) for edge in edges}
    guards = [edge for edge in edges if edge.is_guard and not states[edge]]
    others = [edge for edge in edges if not (edge.is_guard and states[edge] is None)]
    step = join_without_guards(join, others, steps)
    if step is not READY or join.startswith("any") or not guards:
        return step
    conditions = [guard for guard in guards if guard.is_branch]
    if not all(_is_bypassed(graph, guard, others, steps) for guard in conditions):
        return SKIPPED
    return SKIPPED if _lacks_its_failure(graph, states) else READY


def _lacks_its_failure(graph: Graph, states: Mapping[AdjacentStep, bool | None]) -> bool:
    """Return whether a step handles failures that did not happen, and follows no such success."""
    handled = {edge.node: state for edge, state in states.items() if edge.when == "failure"}
    unfailed = {name for name, state in handled.items() if state is None}
    if not unfailed or any(handled.values()):
        return False
    followed = edges_to(graph.before, (edge for edge, state in states.items() if state is not None))
    return not any(edge.node in unfailed and edge.when != "failure" for edge in followed)


def _without_handled_failures(graph: Graph, edges: _Edges, steps: _Steps) -> _Edges:
    """Leave out the edges that are blocked only by failures whose own branch leads here."""
    blocked = {edge for edge in edges if _edge_state(steps[edge.node], edge) is False}
    if not blocked:
        return edges
    taken = [edge for edge in edges if _edge_state(steps[edge.node], edge)]
    if any(edge.when == "failure" for edge in taken):  # one handler serves several steps
        edges = [edge for edge in edges if not (edge in blocked and edge.when == "failure")]
    failures = _blocking_steps(graph, blocked.intersection(edges), steps)
    if failures and failures <= fallbacks_in(graph.before, taken):
        return [edge for edge in edges if edge not in blocked]
    return edges


def _blocking_steps(graph: Graph, blocked: Iterable[AdjacentStep], steps: _Steps) -> set[str]:
    """Return the steps whose failure or cancellation has blocked some edges."""

    def earlier(later: AdjacentStep) -> list[AdjacentStep]:
        if steps[later.node].status is not StepStatus.SKIPPED:
            return []
        ended = (edge for edge in graph.before.get(later.node, ()) if edge.node in steps)
        return [edge for edge in ended if _edge_state(steps[edge.node], edge) is False]

    return {edge.node for edge in reachable(blocked, earlier) if not earlier(edge)}


def _is_bypassed(graph: Graph, guard: AdjacentStep, edges: _Edges, steps: _Steps) -> bool:
    """Return whether the branch that a condition took instead has led to the same step."""
    return any(
        branch.node in steps and steps[branch.node].output == branch.when
        for edge in edges
        if _edge_state(steps[edge.node], edge) is not None
        for branch in bypasses(graph.before, guard, edge)
    )


def join_without_guards(join: str, edges: _Edges, steps_by_name: _Steps) -> Step:
    """Return whether a step is ready or skipped, if all its edges count alike."""
    steps = [steps_by_name[edge.node] for edge in edges]
    if join.endswith("complete"):
        begins = any(step.status is not StepStatus.SKIPPED or step.error for step in steps)
        return READY if begins else SKIPPED
    ways = [_edge_state(step, edge) for step, edge in zip(steps, edges, strict=True)]
    is_blocked = False in ways
    if True in ways and not (is_blocked and join == "all_success"):
        return READY
    if not is_blocked:
        return SKIPPED
    index = ways.index(False)
    return structs.replace(SKIPPED, error=_skip_reason(edges[index].node, steps[index]))


def _edge_state(step: Step, edge: AdjacentStep) -> bool | None:
    """Return True if a workflow edge is taken, or False if a failure blocks it.

    Return None if another branch was taken.
    """
    is_success = step.status is StepStatus.SUCCESS
    if step.status is StepStatus.SKIPPED:
        return False if step.error else None
    if edge.when == "complete":
        return True
    if edge.when == "failure":
        return None if is_success else True
    if not is_success:
        return False
    return True if edge.when in ("success", step.output) else None


def _skip_reason(name: str, step: Step) -> str:
    if step.status is StepStatus.SKIPPED:
        return step.error
    return f"{name} " + ("was cancelled" if step.status is StepStatus.CANCELLED else "failed")

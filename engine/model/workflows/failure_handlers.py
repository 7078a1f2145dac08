"""Finds the failure handlers whose `recovers` is missing, or could make a wrong run succeed."""

from __future__ import annotations

from engine.core.graphs import reachable
from engine.model.workflows.workflow import Graph, is_instant_step, runs_after_failure


def undeclared_fallbacks(graph: Graph) -> dict[str, str]:
    """Return the handlers whose branch merges again without `recovers: true` or `false`.

    Each comes with its failed step. A mirror that leads on to the load has the same shape as a
    rollback that leads on to a report. With `until_retry`, a retry would keep the merged work.
    """

    def needing_success(step: str) -> list[str]:
        return [
            edge.node
            for edge in graph.after.get(step, ())
            if not runs_after_failure(graph.nodes[edge.node].condition, edge.when)
        ]

    def is_work(step: str) -> bool:
        return not (is_instant_step(graph.nodes[step]) or graph.nodes[step].undone_steps)

    undeclared = {}
    for failed in graph.nodes:
        for handler in graph.handlers_of(failed):
            declaring = (graph.nodes[name] for name in (handler, *graph.fallbacks_from(handler)))
            if any(isinstance(step.recovers, bool) for step in declaring):
                continue
            usual_work = {*filter(is_work, reachable(needing_success(failed), needing_success))}
            # A handler that also follows a success only reports the result, whatever it is.
            if handler not in usual_work and usual_work & graph.following([handler]):
                undeclared[handler] = failed
    return undeclared


def recovering_conditions(graph: Graph) -> set[str]:
    """Return the conditions with `recovers`, which would count even if no step followed them."""
    return {
        name for name, node in graph.nodes.items() if node.recovers and node.type == "condition"
    }

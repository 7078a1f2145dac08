"""Finds the failure handlers of which the graph does not show whether they are fallbacks."""

from __future__ import annotations

from engine.core.graphs import reachable
from engine.model.workflows.workflow import Graph, is_instant_step, runs_after_failure


def undeclared_fallbacks(graph: Graph) -> dict[str, str]:
    """Return the handlers without `recovers` whose branch merges again, each with its failed step.

    A mirror that leads on to the load has the same shape as a rollback that leads on to a report.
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
            if graph.nodes[handler].recovers is not None or graph.fallbacks_from(handler):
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

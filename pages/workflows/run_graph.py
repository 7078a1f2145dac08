"""The graph of a workflow run, with the status of each step."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from app.console.session import Console
from pages.executions.shown_run import RunSteps
from pages.workflows.canvas.component import canvas
from pages.workflows.canvas.graph import DETAIL_MAX, graph_of
from pages.workflows.states import COLORS, duration_of, short_error

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def run_graph(console: Console, steps: RunSteps) -> None:
    """Show the graph. Choosing a step opens its log."""
    run, graph = steps.run, graph_of(steps.workflow)
    nodes = [{**node, **_state(run["node_states"].get(node["id"]))} for node in graph["nodes"]]
    graph |= {"nodes": nodes, "of": run["id"], "taken": 0}
    if chosen := canvas(graph, key=f"run_{run['id']}", label="Steps of the run"):
        console.go("execution", id=run["id"], step=chosen)


def _state(state: types.NodeState | None) -> dict[str, Any]:
    if state is None:
        return {}
    items = state.get("items")
    progress = f"{items['succeeded']} of {items['total']}" if items else ""
    return {
        "state": state["status"],
        "color": COLORS.get(state["status"]),
        "note": progress or duration_of(state),
        "error": short_error(state)[:DETAIL_MAX],
    }

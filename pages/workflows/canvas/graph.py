"""Converts a workflow document to the graph that the canvas draws.

The document is drawn while it is being typed, so incomplete steps and edges are left out.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from engine.model.targets.workflow import read_edge
from pages.workflows.canvas.layout import compute_layout

NODES: Final = "nodes"
EDGES: Final = "edges"
SUCCESS: Final = "success"
DETAIL_MAX: Final = 200
_DETAIL_FIELDS: Final = (
    *("url", "run", "image", "job", "workflow", "expression", "duration", "until", "message"),
    *("topic", "connection"),
)
"""The options that say what a step does, the most specific first."""


@dataclass(frozen=True, slots=True)
class Edge:
    """An edge between two steps in a workflow graph.

    Attributes:
        at: the edge's index in the document's list of edges.
        when: the outcome of the source step that starts the target step.
        is_text: whether the edge is written in the short form `a -> b`.
    """

    at: int
    source: str
    target: str
    when: str
    is_text: bool


def steps_of(document: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Return a workflow document's steps, keyed by ID."""
    nodes = document.get(NODES)
    if not isinstance(nodes, dict):
        return {}
    return {name: step if isinstance(step, dict) else {} for name, step in nodes.items()}


def edges_of(document: Mapping[str, Any]) -> Iterator[Edge]:
    """Yield a workflow document's valid edges, in order."""
    edges = document.get(EDGES)
    for index, entry in enumerate(edges if isinstance(edges, list) else ()):
        try:
            read = read_edge(entry)
            ends = str(read["source_node"]), str(read["target_node"])
        except KeyError, TypeError, ValueError:
            continue
        is_text = not isinstance(entry, dict) or "source_node" not in entry
        yield Edge(index, *ends, str(read.get("condition", SUCCESS)), is_text)


def position_of(step: Mapping[str, Any]) -> tuple[float, float] | None:
    """Return a step's manually set canvas position, or None if it has none."""
    position = step.get("position")
    if not isinstance(position, dict):
        return None
    x, y = position.get("x"), position.get("y")
    if isinstance(x, int | float) and isinstance(y, int | float):
        return x, y
    return None


def detail_of(step: Mapping[str, Any]) -> str:
    r"""Return what a step does in one line, such as its URL or command, or "" if nothing says so.

    >>> detail_of({"config": {"run": ["ls", "-l"]}}), detail_of({"config": {"run": "cd a\nls"}})
    ('ls -l', 'cd a ls')
    """
    config = step.get("config")
    if not isinstance(config, dict):
        return ""
    value = next(filter(None, map(config.get, _DETAIL_FIELDS)), "")
    text = " ".join(map(str, value)) if isinstance(value, list) else str(value)
    return " ".join(text.split())[:DETAIL_MAX]


def graph_of(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a workflow's steps and edges, and whether any step was positioned by hand.

    Steps without a position are laid out automatically.
    """
    steps = steps_of(document)
    edges = [edge for edge in edges_of(document) if edge.source in steps and edge.target in steps]
    placed = {name: position for name, step in steps.items() if (position := position_of(step))}
    positions = compute_layout(list(steps), [(edge.source, edge.target) for edge in edges]) | placed
    return {
        "nodes": [
            {
                "id": name,
                "type": str(step.get("type") or ""),
                "title": str(step.get("name") or name),
                "detail": detail_of(step),
                "x": positions[name][0],
                "y": positions[name][1],
            }
            for name, step in steps.items()
        ],
        "edges": [
            {"source": edge.source, "target": edge.target, "when": edge.when} for edge in edges
        ],
        "by_hand": bool(placed),
    }

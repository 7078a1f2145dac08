"""Applies edits made on the workflow canvas to the workflow's YAML text."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from app.formats.yaml_editing import YamlPath, read_object_cached, with_values, without_values
from pages.workflows.canvas.graph import EDGES, NODES, SUCCESS, edges_of, position_of, steps_of

Edit = Mapping[str, Any]
Document = Mapping[str, Any]


def with_edit(text: str, edit: Edit) -> str:
    r"""Apply a canvas edit to a workflow's YAML, leaving all other text exactly as it is.

    >>> with_edit("nodes:\n  a: {type: job}  # mine\n", {"do": "move", "to": {"a": [1, 2]}})
    'nodes:\n  a: {type: job, position: {x: 1, y: 2}}  # mine\n'

    Raises:
        InvalidDocument: the text cannot be parsed, or cannot be edited at that location.
    """
    return _EDITS[edit["do"]](text, read_object_cached(text), edit)


def _add(text: str, document: Document, edit: Edit) -> str:
    step: dict[str, Any] = {"type": edit["type"]}
    if position := edit.get("at"):
        step["position"] = {"x": position[0], "y": position[1]}
    values: dict[YamlPath, Any] = {(NODES, edit["id"]): step}
    if after := edit.get("after"):
        values |= _new_edge_values(document, after, edit["id"], edit["when"])
    return with_values(text, values)


def _connect(text: str, document: Document, edit: Edit) -> str:
    return with_values(
        text, _new_edge_values(document, edit["source"], edit["target"], edit["when"])
    )


def _new_edge_values(
    document: Document, source: str, target: str, condition: str
) -> dict[YamlPath, Any]:
    """Return the path and value of a new edge, written in the style of the last edge."""
    last = next(reversed(list(edges_of(document))), None)
    written = _format_edge(source, target, condition, is_text=last is not None and last.is_text)
    return {(EDGES, len(document.get(EDGES) or ())): written}


def _format_edge(source: str, target: str, condition: str, *, is_text: bool) -> Any:
    if is_text:
        return f"{source} -> {target}" + (f": {condition}" if condition != SUCCESS else "")
    ends = {"source_node": source, "target_node": target}
    return ends if condition == SUCCESS else {**ends, "condition": condition}


def _set_condition(text: str, document: Document, edit: Edit) -> str:
    ends, condition = (edit["source"], edit["target"]), edit["when"]
    for edge in edges_of(document):
        if (edge.source, edge.target) != ends or edge.when == condition:
            continue
        path: YamlPath = (EDGES, edge.at)
        if edge.is_text:
            return with_values(text, {path: _format_edge(*ends, condition, is_text=True)})
        if condition == SUCCESS:
            return without_values(text, [(*path, "condition")])
        return with_values(text, {(*path, "condition"): condition})
    return text


def _remove(text: str, document: Document, edit: Edit) -> str:
    removed_steps = set(edit["nodes"]) & steps_of(document).keys()
    removed_edges = {(edge["source"], edge["target"]) for edge in edit["edges"]}
    paths: list[YamlPath] = [(NODES, name) for name in removed_steps]
    paths += [
        (EDGES, edge.at)
        for edge in edges_of(document)
        if removed_steps & {edge.source, edge.target} or (edge.source, edge.target) in removed_edges
    ]
    return without_values(text, paths)


def _move(text: str, document: Document, edit: Edit) -> str:
    values: dict[YamlPath, Any] = {}
    for name, step in steps_of(document).items():
        if name not in edit["to"]:
            continue
        to = dict(zip("xy", edit["to"][name], strict=True))
        path: YamlPath = (NODES, name, "position")
        if position_of(step) is None:
            values[path] = to
        else:
            previous = step["position"]
            values |= {
                (*path, key): coordinate
                for key, coordinate in to.items()
                if coordinate != previous[key]
            }
    return with_values(text, values)


def _rename(text: str, document: Document, edit: Edit) -> str:
    if edit["id"] not in steps_of(document):
        return text
    return with_values(text, {(NODES, edit["id"], "name"): edit["title"]})


def _arrange(text: str, document: Document, _: Edit) -> str:
    steps = steps_of(document)
    return without_values(
        text, [(NODES, name, "position") for name in steps if "position" in steps[name]]
    )


_EDITS: Final[dict[str, Callable[[str, Document, Edit], str]]] = {
    "add": _add,
    "connect": _connect,
    "when": _set_condition,
    "remove": _remove,
    "move": _move,
    "rename": _rename,
    "arrange": _arrange,
}

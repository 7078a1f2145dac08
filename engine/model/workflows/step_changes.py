"""Compares what a workflow's steps were given in a run with what a resume would give them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import takewhile
from typing import Any, NamedTuple

import msgspec

from engine.model.expressions.expression import expressions_in, referenced_paths
from engine.model.targets.workflow import Node
from engine.model.validation.texts import texts_in
from engine.model.workflows.workflow import Graph

Path = tuple[str, ...]
"""A value that an expression reads, such as `("inputs", "day")`."""


class RunValues(NamedTuple):
    """The definitions of a run's steps, and its variables other than `steps`."""

    graph: Graph
    values: Mapping[str, Any]


def paths_read(expressions: Iterable[str]) -> set[Path]:
    """Return the values that expressions read. A path ends before an index or a computed key.

    >>> sorted(paths_read(["inputs.files[0] + run.id"]))
    [('inputs', 'files'), ('run', 'id')]
    """
    return {
        tuple(map(str, takewhile(lambda key: isinstance(key, str), path)))
        for text in expressions
        for path in referenced_paths(text)
    }


def paths_in(written: Any) -> set[Path]:
    """Return the values that the expressions within a nested value read."""
    return paths_read(found for _, text in texts_in(written) for found in expressions_in(text))


def request_paths(step: Node) -> set[Path]:
    """Return the values that a step reads, other than for its fan-out list."""
    if step.type == "condition":
        return paths_read([step.config["expression"]])
    return paths_in(step.config)


def changed_value(paths: Iterable[Path], earlier: Mapping[str, Any], now: Mapping[str, Any]) -> str:
    """Return the first path at which two sets of variables differ, or "".

    >>> changed_value([("a", "b"), ("a", "c")], {"a": {"b": 1, "c": 1}}, {"a": {"b": 1, "c": 1.0}})
    'a.c'
    """
    changed = (path for path in sorted(paths) if _json_at(earlier, path) != _json_at(now, path))
    return ".".join(next(changed, ()))


def _json_at(value: Any, path: Path) -> bytes:
    for key in path:
        if not isinstance(value, Mapping):
            break
        if key not in value:
            return b""
        value = value[key]
    return msgspec.json.encode(value, order="sorted")


def structure_change(name: str, earlier: Graph, now: Graph) -> str:
    """Return how a step's position in the graph has changed, or ""."""
    if name not in earlier.nodes:
        return "it is new"
    if {*earlier.before.get(name, ())} != {*now.before.get(name, ())}:
        return "the steps before it have changed"
    return "" if earlier.nodes[name].type == now.nodes[name].type else "its type has changed"


def has_same_request(earlier: Node, now: Node) -> bool:
    """Return whether two versions of a step do the same. Titles, limits and retries may differ."""
    return (
        earlier.config == now.config
        and earlier.every_worker == now.every_worker
        and bool(earlier.each) == bool(now.each)
    )


def has_same_list(name: str, earlier: RunValues, now: RunValues) -> bool:
    """Return whether a step's fan-out list, if it has one, is computed from the same values."""
    each = now.graph.nodes[name].each
    is_edited = name not in earlier.graph.nodes or each != earlier.graph.nodes[name].each
    return not (is_edited or changed_value(paths_read([each]), earlier.values, now.values))

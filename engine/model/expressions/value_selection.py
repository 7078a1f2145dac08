"""Selects the parts of a value that an expression refers to.

Values are copied into CEL for every evaluation. Copying only these parts keeps the cost of an
expression independent of the size of the outputs that it does not use.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from engine.model.runs.redaction_marks import is_marked

LOOP: Final = re.compile(r"\b(?:all|exists|exists_one|existsOne|map|filter|sortBy)(?=\s*(?:\(|//))")


class Variable(NamedTuple):
    """A key in an expression's path that is a variable's value, as in `rows[index]`."""

    name: str


Key = str | int | Variable
type Selection = dict[Key, Selection] | None
"""The selected children of a value, by key. None selects the whole value."""


def selection_of(paths: Iterable[Sequence[Key]]) -> Selection:
    """Merge the paths that an expression uses into a tree of the input parts that it needs.

    >>> selection_of([["a", "b"], ["a", "c", 0], ["a", "c"]])
    {'a': {'b': None, 'c': None}}
    """
    groups: dict[Key, list[Sequence[Key]]] = {}
    for path in paths:
        if not path:
            return None
        groups.setdefault(path[0], []).append(path[1:])
    return {key: selection_of(rests) for key, rests in groups.items()}


def selected(value: Any, selection: Selection, variables: Mapping[str, Any]) -> Any:
    """Copy `value` with only the parts that an expression uses. List positions are kept.

    >>> selected({"a": [1, 2, 3], "b": 4}, {"a": {Variable("i"): None}, "c": None}, {"i": 1})
    {'a': [None, 2]}
    """
    if selection is None or is_marked(value):
        return value
    children: dict[Any, Selection] = {}
    for written, child in selection.items():
        key = variables.get(written.name) if isinstance(written, Variable) else written
        if type(key) not in (str, int):
            return value
        children[key] = None if key in children else child
    if isinstance(value, Mapping):
        if not all(type(key) is str for key in children):
            return value
        return {
            key: selected(value[key], child, variables)
            for key, child in children.items()
            if key in value
        }
    if type(value) is list and all(type(key) is int and 0 <= key < len(value) for key in children):
        entries: list[Any] = [None] * (max(children) + 1)
        for position, child in children.items():
            entries[position] = selected(value[position], child, variables)
        return entries
    return value

"""Keeps the values of chosen YAML fields as they are written, such as `007`, `1.10` or `yes`."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode

_TAG: Final = "tag:yaml.org,2002:"
_RETYPED: Final = (f"{_TAG}bool", f"{_TAG}int", f"{_TAG}float")


def keep_as_text(node: Node, fields: Collection[str]) -> None:
    """Turn the booleans and numbers of some fields, at any depth, into text.

    The field `args` selects the value or the list items under that key. The field `labels.*`
    selects the values of the mapping under the key `labels`.
    """
    if isinstance(node, SequenceNode):
        for item in node.value:
            keep_as_text(item, fields)
    elif isinstance(node, MappingNode):
        for index, (key, value) in enumerate(node.value):
            keep_as_text(value, fields)
            if not isinstance(key, ScalarNode):
                continue
            if isinstance(value, MappingNode) and f"{key.value}.*" in fields:
                value.value = [(name, _as_text(item)) for name, item in value.value]
            elif isinstance(value, SequenceNode) and key.value in fields:
                value.value = [_as_text(item) for item in value.value]
            elif key.value in fields:
                node.value[index] = (key, _as_text(value))


def _as_text(node: Node) -> Node:
    """Return a copy of a boolean or a number as text. An alias may still need the original."""
    if isinstance(node, ScalarNode) and node.tag in _RETYPED:
        return ScalarNode(f"{_TAG}str", node.value, node.start_mark, node.end_mark)
    return node

"""Reads the output of a workflow step, which is whatever its target responded."""

from __future__ import annotations

from typing import Any, Final

import msgspec

DEPTH_MAX: Final = 200
"""The deepest nesting of an output that is read as JSON.

Values from outputs are written to the log, to snapshots and to API responses. A fixed limit keeps
them within what every encoder and decoder can handle, however deep its call stack is.
"""


class NestedTooDeeply(ValueError):
    """An output has more than `DEPTH_MAX` levels of arrays and objects."""


def parse_output(output: str) -> Any:
    """An output as a value if it is JSON, otherwise as text. An empty output is None.

    >>> parse_output('{"rows": [1]}'), parse_output("done"), parse_output("")
    ({'rows': [1]}, 'done', None)

    Raises:
        NestedTooDeeply: it exceeds `DEPTH_MAX`.
    """
    try:
        value = msgspec.json.decode(output)
    except msgspec.DecodeError:
        return output or None
    except RecursionError:
        raise NestedTooDeeply from None
    if output.count("[") + output.count("{") > DEPTH_MAX and _depth(value) > DEPTH_MAX:
        raise NestedTooDeeply
    return value


def _depth(value: Any) -> int:
    depth, level = 0, [value]
    while level := [
        node.values() if type(node) is dict else node
        for node in level
        if type(node) is dict or type(node) is list
    ]:
        depth += 1
        level = [child for children in level for child in children]
    return depth

"""Presents a run's state after a step as an editor's tree of variables."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

from analytics.replay.frames import variables_of
from analytics.replay.view import ReplayView
from app.features.replay.debugger.wire import Json

PREVIEW_LENGTH_MAX: Final = 120
"""Maximum length of the one-line preview of an expandable value."""
WAITS: Final = (
    *("waited_for", "late_ms", "dns_us", "connect_us", "tls_us", "first_byte_us"),
    *("wait_ms", "next_attempt"),
)
_APART: Final = ("request", "response")
_PLAIN: Final = re.compile(r"[^\W\d]\w*")


class ExpandableValue(NamedTuple):
    """An expandable value. `path` is the expression that evaluates to it, if there is one."""

    value: Any
    path: str = ""


class VariableTree:
    """Assigns reference numbers to expandable values, valid until the debugger moves."""

    def __init__(self) -> None:
        self.names_types = False
        self._opened: list[ExpandableValue] = []

    def forget(self) -> None:
        """Discard all variable references, because the debugger has moved to another step."""
        self._opened.clear()

    def scopes(self, view: ReplayView) -> Iterator[Json]:
        """Yield the variable scopes at a step, omitting empty ones."""
        assert view.step is not None
        step = {name: value for name, value in view.step.document().items() if name != "detail"}
        state = {name: value for name, value in view.summary().items() if name not in _APART}
        for name, inner in (
            ("Variables", ExpandableValue(variables_of(view.step), "variables")),
            ("Detail", ExpandableValue(view.step.detail, "detail")),
            ("Request", ExpandableValue(view.request, "state.request")),
            ("Answer", ExpandableValue(view.response, "state.response")),
            ("Waits", ExpandableValue(waits(view))),
            ("Step", ExpandableValue(step, "step")),
            ("State", ExpandableValue(state, "state")),
            ("Run", ExpandableValue(view.recording.execution, "execution")),
        ):
            if inner.value:
                yield {"name": name, "expensive": False, **self._sizes(inner)}

    def children(self, number: int, which: str, start: int, count: int) -> list[Json]:
        """Return the children of an expandable value. `which` is indexed, named, or "" for both.

        Raises:
            LookupError: the reference is stale, because the debugger has moved since.
        """
        if not 0 < number <= len(self._opened):
            raise LookupError(number)
        value, path = self._opened[number - 1]
        is_list = isinstance(value, Sequence)
        if which and which != ("indexed" if is_list else "named"):
            return []
        pairs = enumerate(value) if is_list else value.items()
        page = islice(pairs, start, start + count if count else None)
        return [self._variable(key, child, path) for key, child in page]

    def result(self, value: Any, path: str = "", *, is_whole: bool = False) -> Json:
        """Return the response body for an evaluated expression."""
        return {
            "result": format_variable(value, is_whole=is_whole),
            **self._expansion_fields(value, path),
        }

    def _variable(self, key: str | int, value: Any, parent: str) -> Json:
        path = f"{parent}{_accessor(key)}" if parent else ""
        named = {"evaluateName": path} if path else {}
        return {
            "name": str(key),
            "value": format_variable(value),
            **named,
            **self._expansion_fields(value, path),
        }

    def _expansion_fields(self, value: Any, path: str) -> Json:
        typed = {"type": type_of(value)} if self.names_types else {}
        inner = ExpandableValue(value, path)
        # a JSON body can be expanded too, but expressions cannot reach into it
        if isinstance(value, str):
            inner = ExpandableValue(_parse_json(value))
        return typed | self._sizes(inner)

    def _sizes(self, inner: ExpandableValue) -> Json:
        if not isinstance(inner.value, Mapping | list) or not inner.value:
            return {"variablesReference": 0}
        self._opened.append(inner)
        kind = "indexedVariables" if isinstance(inner.value, list) else "namedVariables"
        return {"variablesReference": len(self._opened), kind: len(inner.value)}


def waits(view: ReplayView) -> Json:
    """Return the delays that the replayed attempt has had so far, from its recorded steps."""
    step, collected = view.step, {"late_ms": view.state.late_ms}
    for earlier in reversed(view.recording.steps[: step.number if step else 0]):
        if step is None or earlier.attempt != step.attempt:
            break
        collected |= {name: earlier.detail[name] for name in WAITS if name in earlier.detail}
    return {name: collected[name] for name in WAITS if collected.get(name) is not None}


def format_variable(value: Any, *, is_whole: bool = False) -> str:
    """Format a value on one line, truncating expandable values unless `is_whole` is set."""
    text = json.dumps(value, ensure_ascii=False, default=dict)
    is_cut = not is_whole and not isinstance(value, str) and len(text) > PREVIEW_LENGTH_MAX
    return f"{text[: PREVIEW_LENGTH_MAX - 1]}…" if is_cut else text


def type_of(value: Any) -> str:
    """Return the JSON type name of a value."""
    if value is None or isinstance(value, bool):
        return "null" if value is None else "boolean"
    if isinstance(value, str):
        return "string"
    if isinstance(value, int | float):
        return "number"
    return "array" if isinstance(value, list) else "object"


def _accessor(key: str | int) -> str:
    """Return the expression suffix that selects a key or index within a value.

    >>> _accessor("url"), _accessor("X-Team"), _accessor(0)
    ('.url', '["X-Team"]', '[0]')
    """
    if isinstance(key, str) and _PLAIN.fullmatch(key):
        return f".{key}"
    return f"[{json.dumps(key, ensure_ascii=False)}]"


def _parse_json(text: str) -> Any:
    if text[:1] not in ("{", "["):
        return None
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return None

"""Keeps expressions working that were written for the values of releases before 0.1.2."""

from __future__ import annotations

import re
from typing import Any, Final

import msgspec

from engine.model.events.event import DEFAULT_SOURCE, DEFAULT_TYPE

_ATTRIBUTE: Final = r"""(?<![\w.])event(?:\.(?:source|type)\b|\[["'](?:source|type)["']\])"""
_EMPTY: Final = re.compile("\"\"|''")
_STRING: Final = r"""(?P<quote>"{3}|'{3}|"|')(?:\\.|[^\\])*?(?P=quote)"""
_COMPARISON_OR_STRING: Final = re.compile(
    rf"(?:{_ATTRIBUTE}\s*[=!]=\s*(?:{_EMPTY.pattern})|(?:{_EMPTY.pattern})\s*[=!]=\s*{_ATTRIBUTE})"
    rf"""(?!\s*["'.+])|{_STRING}"""
)


def with_event_defaults(text: str) -> str:
    """Rewrite an expression so that an event's default source or type also equals "".

    >>> print(with_event_defaults('event.type != ""'))
    event.type != (event.type == "untyped" ? event.type : "")
    """

    def rewrite(match: re.Match[str]) -> str:
        if match["quote"]:
            return match[0]
        name, default = ("type", DEFAULT_TYPE) if "type" in match[0] else ("source", DEFAULT_SOURCE)
        return _EMPTY.sub(f'(event.{name} == "{default}" ? event.{name} : "")', match[0])

    return _COMPARISON_OR_STRING.sub(rewrite, text)


def with_numeric_outputs(steps: dict[str, Any]) -> dict[str, Any]:
    """Convert the step outputs that are text only to preserve their digits to numbers.

    >>> with_numeric_outputs({"a": {"output": "1.10"}, "b": {"output": ["2.50", "7", "x"]}})
    {'a': {'output': 1.1}, 'b': {'output': [2.5, '7', 'x']}}
    """
    return {
        name: step | {"output": _as_number(step["output"])} if "output" in step else step
        for name, step in steps.items()
    }


def _as_number(output: Any) -> Any:
    if isinstance(output, list):  # the outputs of a fan-out
        return [_as_number(entry) for entry in output]
    if not isinstance(output, str):
        return output
    try:
        number = msgspec.json.decode(output, type=int | float)
    except msgspec.DecodeError:
        return output
    return output if str(number) == output.strip() else number

"""Rewrites expressions that take an event's defaults for "", or an output's text for a number."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

import msgspec

from engine.model.events.event import DEFAULT_SOURCE, DEFAULT_TYPE

_ATTRIBUTE: Final = r"""(?<![\w.])event(?:\.(?:source|type)\b|\[["'](?:source|type)["']\])"""
_EMPTY: Final = re.compile("\"\"|''")
# An escaped quote starts no string; trying each of them would take quadratic time.
_STRING: Final = r"""(?<!\\)(?P<quote>"{3}|'{3}|"|')(?:\\.|[^\\])*?(?P=quote)"""
_COMPARISON_OR_STRING: Final = re.compile(
    rf"(?:{_ATTRIBUTE}\s*[=!]=\s*(?:{_EMPTY.pattern})|(?:{_EMPTY.pattern})\s*[=!]=\s*{_ATTRIBUTE})"
    rf"""(?!\s*["'.+])|{_STRING}"""
)
_OUTPUT_OR_STRING: Final = re.compile(
    r"""(?<![\w.])steps(?:\.[A-Za-z_]\w*|\["[\w-]+"\]|\['[\w-]+'\])"""
    rf"\.output(?:s\.[A-Za-z_]\w*)?(?:\[\d{{1,9}}\])?(?![\w.\[])|{_STRING}"
)
_NUMERIC_BEFORE: Final = re.compile(r"(?:[-*/]|(?<![\w.])[\d.]+\s*(?:\+|[<>]=?|[=!]=))\s*$")
_NUMERIC_AFTER: Final = re.compile(r"\s*(?:[-*]|/(?!/)|(?:\+|[<>]=?|[=!]=)\s*-?\d)")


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


def with_numeric_operands(text: str, look_up: Callable[[str], Any]) -> str:
    """Rewrite an expression to read outputs such as "1.10" as numbers, if all their uses need that.

    Those are a difference, product or quotient, and a sum or comparison with a literal number.
    With any other use, the result would depend on a guess, so the expression stays as it is.

    >>> with_numeric_operands("steps.a.output > 1", lambda _path: "1.10")
    'dyn(double(steps.a.output)) > 1'
    """
    rewritten = text
    for use in reversed([*_OUTPUT_OR_STRING.finditer(text)]):
        start, end = use.span()
        if use["quote"] or text.endswith("has(", 0, start):
            continue
        if not _is_preserved_number(look_up(use[0])):
            continue
        if not (_NUMERIC_BEFORE.search(text[:start]) or _NUMERIC_AFTER.match(text, end)):
            return text
        rewritten = f"{text[:start]}dyn(double({use[0]})){rewritten[end:]}"
    return rewritten


def _is_preserved_number(output: Any) -> bool:
    """Return whether a step's output is text only because parsing would change its digits."""
    try:
        return bool(str(msgspec.json.decode(output, type=int | float)) != output.strip())
    except msgspec.DecodeError, TypeError:
        return False

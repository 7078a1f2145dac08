"""Typed `$name` parameters of SQL queries, and quoting for SQL that cannot have parameters.

The values of parameters are always bound, never interpolated.
"""

from __future__ import annotations

import json
import math
import re
from dataclasses import dataclass
from datetime import UTC, date, datetime
from enum import StrEnum
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem

Value = str | int | float | bool | datetime | date | None
Given = str | int | float | bool | None
"""A query parameter's value as it appears in JSON."""

INTEGER_MAX: Final = 2**63 - 1
_BOOLEAN_WORDS: Final = {
    "true": True,
    "yes": True,
    "1": True,
    "false": False,
    "no": False,
    "0": False,
}


class ParameterType(StrEnum):
    """The type of a query parameter. Timestamps are UTC."""

    TEXT = "text"
    INTEGER = "integer"
    DOUBLE = "double"
    BOOLEAN = "boolean"
    TIMESTAMP = "timestamp"
    DATE = "date"


EXAMPLES: Final = {
    ParameterType.TEXT: "nightly",
    ParameterType.INTEGER: "42",
    ParameterType.DOUBLE: "1.5",
    ParameterType.BOOLEAN: "true or false",
    ParameterType.TIMESTAMP: "2026-01-31T09:00:00Z",
    ParameterType.DATE: "2026-01-31",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Parameter:
    """A saved query's declaration of one `$name` parameter; required if it has no default."""

    name: str
    type: ParameterType
    default: Given = None
    description: str = ""


_TOKENS: Final = re.compile(
    r"""'(?:[^']|'')*' | "(?:[^"]|"")*" | --[^\n]* | /\*.*?\*/
      | \$(?P<tag>[A-Za-z_]\w*)?\$ .*? \$(?(tag)(?P=tag))\$
      | (?<![\w$]) \$ (?P<name>[A-Za-z_]\w*)""",
    re.DOTALL | re.VERBOSE,
)
"""Matches SQL parameters, and the quotes and comments in which `$` has no meaning."""


def names_in(sql: str) -> list[str]:
    r"""Return the distinct parameter names in SQL, in order, ignoring quotes and comments.

    >>> names_in("SELECT '$no', $since -- $neither\n WHERE a = $Since AND b < $most")
    ['since', 'most']
    """
    names = (token["name"] for token in _TOKENS.finditer(sql))
    return list(dict.fromkeys(name.lower() for name in names if name))


def as_subquery(sql: str) -> str:
    r"""Return a statement in parentheses, without its semicolon.

    >>> as_subquery("SELECT ';'; -- done")
    "(\nSELECT ';' -- done\n)"
    """
    tokens = re.compile(rf"\b[Ee]'(?:[^'\\]|\\.|'')*' | {_TOKENS.pattern} | ;", _TOKENS.flags)
    return "(\n" + tokens.sub(lambda token: token[0].removesuffix(";"), sql) + "\n)"


def infer_parameter_type(value: Given) -> ParameterType:
    """Infer a parameter's type from its value, recognizing dates and times in strings.

    >>> values = (True, 3, 2.5, "x", "2026-01-31", "2026-01-31T09:00:00Z")
    >>> [infer_parameter_type(value).value for value in values]
    ['boolean', 'integer', 'double', 'text', 'date', 'timestamp']
    """
    if isinstance(value, bool):
        return ParameterType.BOOLEAN
    if isinstance(value, int):
        return ParameterType.INTEGER
    if isinstance(value, float):
        return ParameterType.DOUBLE
    for kind in (ParameterType.DATE, ParameterType.TIMESTAMP):
        try:
            coerce_parameter(value or "", kind)
        except ValueError:
            continue
        return kind
    return ParameterType.TEXT


def coerce_parameter(value: Given, kind: ParameterType) -> Value:
    """Convert a parameter's value to its type for binding. None stays None (NULL).

    >>> coerce_parameter("2026-01-31T10:00:00+01:00", ParameterType.TIMESTAMP)
    datetime.datetime(2026, 1, 31, 9, 0)

    Raises:
        ValueError: the value is not valid for that type.
    """
    if value is None:
        return None
    if kind is ParameterType.TEXT:
        return str(value).lower() if isinstance(value, bool) else str(value)
    if kind is ParameterType.BOOLEAN:
        return _boolean(value)
    if isinstance(value, bool):
        value = str(value)  # so that a boolean is rejected as a number or date
    if kind is ParameterType.INTEGER:
        return _integer(value)
    if kind is ParameterType.DOUBLE:
        number = float(value)
        if not math.isfinite(number):
            raise ValueError("the parameter's value is not a finite number")
        return number
    if not isinstance(value, str):
        value = str(value)  # so that a number is rejected as a date
    if kind is ParameterType.DATE:
        return date.fromisoformat(value)
    if len(value) <= len("2026-01-31"):
        return datetime.fromisoformat(f"{date.fromisoformat(value)}T00:00:00")
    moment = datetime.fromisoformat(value)
    return moment if moment.tzinfo is None else moment.astimezone(UTC).replace(tzinfo=None)


def _boolean(value: Given) -> bool:
    word = str(value).strip().lower()
    if word not in _BOOLEAN_WORDS:
        raise ValueError("the parameter's value is not a boolean")
    return _BOOLEAN_WORDS[word]


def _integer(value: str | int | float) -> int:
    if isinstance(value, float) and not value.is_integer():
        raise ValueError("the value of an integer parameter is not a whole number")
    number = int(value)
    if abs(number) > INTEGER_MAX:
        raise ValueError("the value of an integer parameter is out of range")
    return number


def validate_parameter(name: str, value: Any, kind: ParameterType) -> Value:
    """Validate and convert the value to bind to `$name`.

    Raises:
        InvalidDocument: the value is not valid for the type; the problem's field is
            `parameters.<name>`.
    """
    plain = value if value is None or isinstance(value, str | int | float) else str(value)
    try:
        return coerce_parameter(plain, kind)
    except ValueError, OverflowError:
        article = "an" if kind is ParameterType.INTEGER else "a"
        excerpt = str(value)[:60]
        reason = f"{excerpt!r} is not {article} {kind.value}"
        problem = Problem(f"parameters.{name}", reason, f"such as {EXAMPLES[kind]}")
        raise InvalidDocument([problem]) from None


def quote_literal(text: str) -> str:
    """Return text as a SQL string literal."""
    return "'" + text.replace("'", "''") + "'"


def tag_condition(key: str, value: str | None) -> str:
    """Return the condition that the column `tags` has a tag, with any value if it is None."""
    if value is None:
        return f"list_contains(json_keys(tags), {quote_literal(key)})"
    tag = json.dumps({key: value}, ensure_ascii=False, separators=(",", ":"))
    return f"json_contains(tags, {quote_literal(tag)})"

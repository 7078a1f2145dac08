"""Comparison operators for policies, on numbers, durations (90s, 1m30s) and text.

Missing and null fields are both None. Only `matches` can raise an error, for a text that is too
long to examine.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from operator import ge, gt, le, lt
from typing import Any, Final, NamedTuple

from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.model.expressions.pattern import pattern
from engine.model.kinds.policy import Operator

ValuePredicate = Callable[[Any], bool]
_NUMBER: Final = re.compile(r"-?\d{1,15}(?:\.\d{1,15})?")
_DURATION: Final = re.compile(r"(?:\d[\d.]*(?:ms|us|µs|[dhms]))+")


class Measure(NamedTuple):
    """A value's kind (number, duration or text) and its sort key within that kind."""

    kind: str
    size: Any


def measure(value: Any) -> Measure | None:
    """Return a value's kind and sort key, or None if the value has no order.

    >>> measure("90s") == measure("1m30s"), measure("10"), measure([1])
    (True, Measure(kind='number', size=10.0), None)
    """
    if isinstance(value, str):
        return _measure_text(value)
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return Measure("number", value)


@lru_cache(16_384)
def _measure_text(text: str) -> Measure:
    if _NUMBER.fullmatch(text):
        return Measure("number", float(text))
    if _DURATION.fullmatch(text):
        try:
            return Measure("duration", parse_duration(text))
        except InvalidDocument:
            pass
    return Measure("text", text)


def values_equal(left: Any, right: Any) -> bool:
    """Return whether two values mean the same in a policy.

    Two strings must be identical, unless both are durations.

    >>> values_equal(5, "5")
    True
    >>> values_equal("1.0", "1")
    False
    >>> values_equal("300s", "5m")
    True
    >>> values_equal(True, "true")
    True
    >>> values_equal(1, True)
    False
    """
    if isinstance(left, bool) or isinstance(right, bool):
        return bool(_as_tag_text(left) == _as_tag_text(right))
    if isinstance(left, str) and isinstance(right, str):
        if left == right:
            return True
        length = _measure_text(left)
        return length.kind == "duration" and length == _measure_text(right)
    left_measure, right_measure = measure(left), measure(right)
    if left_measure is None or right_measure is None:
        return bool(left == right)
    return left_measure == right_measure


def _as_tag_text(value: Any) -> Any:
    """Return a boolean as the text that a tag would have, a string unchanged, or else None."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return value if isinstance(value, str) else None


def is_empty(value: Any) -> bool:
    """Return whether a value is None or an empty string, list or dictionary."""
    return value is None or value == "" or value == [] or value == {}


def _equals(expected: Any) -> ValuePredicate:
    if isinstance(expected, str) and is_plain(expected):
        return lambda value: bool(value == expected)
    return lambda value: value is not None and values_equal(value, expected)


def is_plain(text: str) -> bool:
    """Return whether a string equals only itself, unlike a number, duration or boolean."""
    return text not in ("true", "false") and _measure_text(text).kind == "text"


def _contains(expected: Any) -> ValuePredicate:
    is_text = isinstance(expected, str)

    def test(value: Any) -> bool:
        if isinstance(value, str):
            return is_text and expected in value
        if isinstance(value, dict):
            return any(values_equal(element, expected) for element in (*value, *value.values()))
        return isinstance(value, list | tuple) and any(
            values_equal(element, expected) for element in value
        )

    return test


def _starts_with(prefix: str) -> ValuePredicate:
    return lambda value: isinstance(value, str) and value.startswith(prefix)


def _ends_with(suffix: str) -> ValuePredicate:
    return lambda value: isinstance(value, str) and value.endswith(suffix)


def _matches(expression: str) -> ValuePredicate:
    matcher = pattern(expression)
    return lambda value: isinstance(value, str) and matcher.is_found_in(value)


def _in(options: Any) -> ValuePredicate:
    if all(isinstance(option, str) and is_plain(option) for option in options):
        texts = frozenset(options)
        return lambda value: isinstance(value, str) and value in texts
    tests = [_equals(option) for option in options]
    return lambda value: any(test(value) for test in tests)


def _ordered(compare: Callable[[Any, Any], bool]) -> Callable[[Any], ValuePredicate]:
    def of(limit: Any) -> ValuePredicate:
        bound = measure(limit)
        assert bound is not None  # policy validation rejects other values

        def test(value: Any) -> bool:
            actual = measure(value)
            return (
                actual is not None
                and actual.kind == bound.kind
                and compare(actual.size, bound.size)
            )

        return test

    return of


POSITIVE_OPERATORS: Final[Mapping[Operator, Callable[[Any], ValuePredicate]]] = {
    Operator.EQUALS: _equals,
    Operator.CONTAINS: _contains,
    Operator.STARTS_WITH: _starts_with,
    Operator.ENDS_WITH: _ends_with,
    Operator.MATCHES: _matches,
    Operator.IN: _in,
    Operator.GREATER_THAN: _ordered(gt),
    Operator.GREATER_OR_EQUAL: _ordered(ge),
    Operator.LESS_THAN: _ordered(lt),
    Operator.LESS_OR_EQUAL: _ordered(le),
    Operator.EXISTS: lambda _: lambda value: value is not None,
    Operator.IS_EMPTY: lambda _: is_empty,
}
"""Predicate factories for the policy operators that do not negate another operator."""
NEGATED_OPERATORS: Final[Mapping[Operator, Operator]] = {
    Operator.NOT_EQUALS: Operator.EQUALS,
    Operator.NOT_CONTAINS: Operator.CONTAINS,
    Operator.NOT_IN: Operator.IN,
    Operator.NOT_EXISTS: Operator.EXISTS,
    Operator.IS_NOT_EMPTY: Operator.IS_EMPTY,
}
"""The negated policy operators, each mapped to the operator that it negates."""


def compile_comparison(operator: Operator, expected: Any) -> ValuePredicate:
    """Return a predicate that compares a field's value with a policy's expected value."""
    if operator in NEGATED_OPERATORS:
        inner = POSITIVE_OPERATORS[NEGATED_OPERATORS[operator]](expected)
        return lambda value: not inner(value)
    return POSITIVE_OPERATORS[operator](expected)

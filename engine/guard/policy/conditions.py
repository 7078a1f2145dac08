"""Compiles policy conditions to functions that look up each field once per document."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from operator import and_, or_
from typing import Any, Final

from engine.guard.policy.operators import NEGATED_OPERATORS, compile_comparison
from engine.guard.policy.requests import address_path
from engine.model.kinds.policy import Condition

ConditionPredicate = Callable[[Sequence[Any]], bool]
"""Function that takes the values of all fields and returns whether a condition holds."""
_CASE_INSENSITIVE_FIELD: Final = "headers"
"""The field whose keys are compared case-insensitively."""


class FieldIndex:
    """Assigns an index to each field path that policy conditions refer to."""

    def __init__(self) -> None:
        self._indexes: dict[str, int] = {}

    def register_path(self, path: str) -> int:
        """Return the index of a path's value, registering the path if it is new."""
        return self._indexes.setdefault(path, len(self._indexes))

    def values_for(self, document: Mapping[str, Any]) -> list[Any]:
        """Return a document's value for each registered path, in index order."""
        return [value_at(document, path) for path in self._indexes]


def value_at(document: Any, path: str) -> Any:
    """Return the value at a dotted path in a document, or None if there is none.

    A key may itself contain dots, as the names of tags and headers do.

    >>> value_at({"tags": {"app.org/team": "a"}, "codes": [200]}, "tags.app.org/team")
    'a'
    >>> value_at({"codes": [200]}, "codes.0"), value_at({"headers": {"X-A": "1"}}, "headers.x-a")
    (200, '1')
    """
    above, rest = "", path
    while True:
        if type(document) is dict:
            if rest in document:
                return document[rest]
            if above == _CASE_INSENSITIVE_FIELD:
                lowercase = rest.lower()
                return next(
                    (value for name, value in document.items() if name.lower() == lowercase), None
                )
        above, dot, rest = rest.partition(".")
        if type(document) is dict:
            document = document.get(above)
        elif type(document) is list and above.isdecimal() and int(above) < len(document):
            document = document[int(above)]
        else:
            return None
        if not dot or document is None:
            return document


def compile_condition(condition: Condition | None, fields: FieldIndex) -> ConditionPredicate:
    """Compile a condition to a function of the values of `fields`. None is always false."""
    if condition is None:
        return lambda _: False
    parts: list[ConditionPredicate] = []
    if condition.operator is not None:
        index = fields.register_path(condition.field)
        test = compile_comparison(condition.operator, condition.value)
        if path := address_path(condition):
            address = fields.register_path(path)
            # A URL matches if either of its forms does, so a negation must hold for both.
            combine = and_ if condition.operator in NEGATED_OPERATORS else or_
            parts.append(
                lambda values: (
                    test(values[index])
                    if values[address] is None
                    else combine(test(values[index]), test(values[address]))
                )
            )
        else:
            parts.append(lambda values: test(values[index]))
    parts += [compile_condition(child, fields) for child in condition.all]
    if condition.any:
        parts.append(_one_of([compile_condition(child, fields) for child in condition.any]))
    if condition.not_ is not None:
        inner = compile_condition(condition.not_, fields)
        parts.append(lambda values: not inner(values))
    return parts[0] if len(parts) == 1 else _all_of(parts)


# These use loops because generators are slower, and each write may evaluate a thousand rules.


def _one_of(parts: list[ConditionPredicate]) -> ConditionPredicate:
    def one_holds(values: Sequence[Any]) -> bool:
        for holds in parts:  # noqa: SIM110  # see above
            if holds(values):
                return True
        return False

    return one_holds


def _all_of(parts: list[ConditionPredicate]) -> ConditionPredicate:
    def all_hold(values: Sequence[Any]) -> bool:
        for holds in parts:  # noqa: SIM110  # see above
            if not holds(values):
                return False
        return True

    return all_hold

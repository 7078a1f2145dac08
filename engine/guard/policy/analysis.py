"""Detects policy rules that never hold, always hold, or contradict another rule.

A condition is expanded into cases, each a list of comparisons that must hold together. A case is
impossible if the comparisons of one field conflict, and a condition is impossible if all of its
cases are. Anything not proven impossible counts as possible, so there are no false warnings.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from itertools import combinations
from typing import Any, Final, NamedTuple

from engine.guard.policy.operators import NEGATED_OPERATORS, POSITIVE_OPERATORS, is_plain, measure
from engine.model.expressions.pattern import PatternInputTooLong
from engine.model.jobs.job import Document
from engine.model.jobs.written_fields import ALWAYS_SHOWN_FIELDS, OPTIONAL_FIELDS
from engine.model.kinds import KINDS
from engine.model.kinds.policy import ORDERING_OPERATORS, Condition, Operator, PolicySpec
from engine.model.validation.hints import one_of

CASES_MAX: Final = 200
PAIRS_MAX: Final = 5_000
_CLOSED: Final = frozenset({Operator.GREATER_OR_EQUAL, Operator.LESS_OR_EQUAL})
_UPWARDS: Final = frozenset({Operator.GREATER_THAN, Operator.GREATER_OR_EQUAL})
_OPPOSITE: Final = {
    Operator.GREATER_THAN: Operator.LESS_OR_EQUAL,
    Operator.GREATER_OR_EQUAL: Operator.LESS_THAN,
    Operator.LESS_THAN: Operator.GREATER_OR_EQUAL,
    Operator.LESS_OR_EQUAL: Operator.GREATER_THAN,
}


class RuleWarning(NamedTuple):
    """Warning about a policy rule: it holds `never` or `always`, or `contradicts` another."""

    rule: str
    says: str
    other: str = ""

    def to_document(self) -> Document:
        """Return the warning as it appears in API responses."""
        return self._asdict()


class Comparison(NamedTuple):
    """A comparison of a field with a value, which must be true or false according to `holds`."""

    field: str
    operator: Operator
    value: Any
    holds: bool

    def test(self, value: Any) -> bool:
        """Return whether a field value satisfies this comparison."""
        try:
            return POSITIVE_OPERATORS[self.operator](self.value)(value) is self.holds
        except PatternInputTooLong:
            return True  # unknown, so assume that it is possible

    @property
    def name(self) -> tuple[Operator, str]:
        """A key made of the comparison's operator and value, ignoring `holds`."""
        return self.operator, json.dumps(self.value, sort_keys=True, default=str)


Case = tuple[Comparison, ...]


class _TooManyCases(Exception):
    """A policy condition expands into more cases than the analysis examines."""


def rule_warnings(spec: PolicySpec) -> list[RuleWarning]:
    """Return warnings about a policy's rules. Rules without a condition are not checked."""
    warnings, possible = [], []
    for number, rule in enumerate(spec.rules, 1):
        if rule.condition is None:
            continue
        name = rule.title or f"rule {number}"
        if is_impossible(rule.condition):
            warnings.append(RuleWarning(name, "never"))
            continue
        if always_holds(rule.condition):
            warnings.append(RuleWarning(name, "always"))
        possible.append((name, rule.condition))
    for number, ((first_name, first), (second_name, second)) in enumerate(
        combinations(possible, 2)
    ):
        if number == PAIRS_MAX:
            break
        if not set(first.fields()).isdisjoint(second.fields()) and is_impossible(first, second):
            warnings.append(RuleWarning(first_name, "contradicts", second_name))
    return warnings


def unknown_fields(spec: PolicySpec) -> list[Document]:
    """Return the fields that a policy's rules use but its type lacks, with suggestions."""
    if spec.applies_to_jobs:
        valid_fields = {*ALWAYS_SHOWN_FIELDS, *OPTIONAL_FIELDS, "dispatch", "literal_secrets"}
    else:
        valid_fields = {"name", "namespace", *KINDS[spec.type].spec.model_fields}
    paths = {path for rule in spec.rules if rule.condition for path in rule.condition.fields()}
    return [
        {"field": path, "hint": one_of(top, sorted(valid_fields))}
        for path in sorted(paths)
        if (top := path.partition(".")[0]) not in valid_fields
    ]


def is_impossible(*conditions: Condition) -> bool:
    """Return True if it is proven that no document satisfies all of these conditions."""
    try:
        cases = _all_of([_cases(condition, holds=True) for condition in conditions])
    except _TooManyCases:
        return False
    return all(map(_is_impossible, cases))


def always_holds(condition: Condition) -> bool:
    """Return True if it is proven that every document satisfies a condition."""
    if _has_patterns(condition):  # a text that is too long fails any pattern
        return False
    try:
        return all(map(_is_impossible, _cases(condition, holds=False)))
    except _TooManyCases:
        return False


def _has_patterns(condition: Condition) -> bool:
    return condition.operator is Operator.MATCHES or any(map(_has_patterns, condition.inner()))


def _cases(condition: Condition, *, holds: bool) -> list[Case]:
    """Expand a policy condition, or its negation, into disjunctive normal form."""
    parts: list[list[Case]] = []
    if condition.operator is not None:
        operator = NEGATED_OPERATORS.get(condition.operator, condition.operator)
        is_plain_one = operator is condition.operator
        value = condition.value
        parts.append([(Comparison(condition.field, operator, value, holds is is_plain_one),)])
    parts += [_cases(child, holds=holds) for child in condition.all]
    if condition.any:
        choices = [_cases(child, holds=holds) for child in condition.any]
        parts.append(_one_of(choices) if holds else _all_of(choices))
    if condition.not_ is not None:
        parts.append(_cases(condition.not_, holds=not holds))
    return _all_of(parts) if holds else _one_of(parts)


def _one_of(parts: Iterable[list[Case]]) -> list[Case]:
    cases = [case for part in parts for case in part]
    if len(cases) > CASES_MAX:
        raise _TooManyCases
    return cases


def _all_of(parts: Iterable[list[Case]]) -> list[Case]:
    cases: list[Case] = [()]
    for part in parts:
        if len(cases) * len(part) > CASES_MAX:
            raise _TooManyCases
        cases = [(*case, *addition) for case in cases for addition in part]
    return cases


def _is_impossible(case: Case) -> bool:
    fields: dict[str, list[Comparison]] = {}
    for comparison in case:
        fields.setdefault(comparison.field, []).append(comparison)
    return any(map(_excludes_all, fields.values()))


def _excludes_all(comparisons: list[Comparison]) -> bool:
    """Return whether no value can satisfy all comparisons of one field."""
    if all(comparison.test(None) for comparison in comparisons):
        return False
    required = [comparison for comparison in comparisons if comparison.holds]
    denied = [comparison for comparison in comparisons if not comparison.holds]
    if not {comparison.name for comparison in required}.isdisjoint(
        comparison.name for comparison in denied
    ):
        return True
    if any(comparison.operator is Operator.EXISTS for comparison in denied):
        return True  # the field must be absent, which another comparison rules out
    values = next(
        (
            candidates
            for comparison in required
            if (candidates := _matching_values(comparison)) is not None
        ),
        None,
    )
    if values is not None:
        return not any(
            all(comparison.test(value) for comparison in comparisons) for value in values
        )
    return _bounds_conflict(required, denied) or _text_tests_conflict(required, denied)


def _matching_values(comparison: Comparison) -> list[Any] | None:
    """Return all values that satisfy a comparison, or None if they cannot be listed."""
    if comparison.operator is Operator.IS_EMPTY:
        return [None, "", [], {}]
    if comparison.operator is Operator.EQUALS:
        return _equals(comparison.value)
    if comparison.operator is Operator.IN:
        groups = [_equals(option) for option in comparison.value]
        return None if None in groups else [value for group in groups if group for value in group]
    return None


def _equals(value: Any) -> list[Any] | None:
    if value is True or value == "true":
        return [True, "true"]
    if value is False or value == "false":
        return [False, "false"]
    return [value] if isinstance(value, str) and is_plain(value) else None


def _bounds_conflict(required: list[Comparison], denied: list[Comparison]) -> bool:
    """Return whether a field's bounds leave an empty range or have incompatible types."""
    sizes = [
        comparison
        for comparison in required
        if comparison.operator in ORDERING_OPERATORS or comparison.operator is Operator.EQUALS
    ]
    bounds = [
        (comparison.operator, bound)
        for comparison in sizes
        if (bound := measure(comparison.value)) is not None
    ]
    if not bounds:
        return False
    kind = bounds[0][1].kind
    if any(bound.kind != kind for _, bound in bounds):
        return True
    bounds += [  # the value is ordered, so "not greater" means "less or equal"
        (_OPPOSITE[comparison.operator], bound)
        for comparison in denied
        if comparison.operator in ORDERING_OPERATORS
        and (bound := measure(comparison.value))
        and bound.kind == kind
    ]
    lows, highs = [], []
    for operator, bound in bounds:
        is_exact = operator is Operator.EQUALS
        is_open = not (is_exact or operator in _CLOSED)
        if is_exact or operator in _UPWARDS:
            lows.append((bound.size, is_open))
        if is_exact or operator not in _UPWARDS:
            highs.append((bound.size, is_open))
    if not lows or not highs:
        return False
    low, high = max(size for size, _ in lows), min(size for size, _ in highs)
    return bool(low > high) or (low == high and ((low, True) in lows or (high, True) in highs))


def _text_tests_conflict(required: list[Comparison], denied: list[Comparison]) -> bool:
    """Return whether no text can satisfy a field's prefix, suffix and substring tests."""
    begins = [
        comparison.value for comparison in required if comparison.operator is Operator.STARTS_WITH
    ]
    ends = [
        comparison.value for comparison in required if comparison.operator is Operator.ENDS_WITH
    ]
    if not begins and not ends:
        return False
    if any(not (a.startswith(b) or b.startswith(a)) for a, b in combinations(begins, 2)):
        return True
    if any(not (a.endswith(b) or b.endswith(a)) for a, b in combinations(ends, 2)):
        return True
    substrings = [*begins, *ends, *_contained(required)]
    return any(
        (
            comparison.operator is Operator.STARTS_WITH
            and any(a.startswith(comparison.value) for a in begins)
        )
        or (
            comparison.operator is Operator.ENDS_WITH
            and any(a.endswith(comparison.value) for a in ends)
        )
        or (
            comparison.operator is Operator.CONTAINS
            and isinstance(comparison.value, str)
            and any(comparison.value in a for a in substrings)
        )
        for comparison in denied
    )


def _contained(required: list[Comparison]) -> Iterator[str]:
    for comparison in required:
        if comparison.operator is Operator.CONTAINS and isinstance(comparison.value, str):
            yield comparison.value

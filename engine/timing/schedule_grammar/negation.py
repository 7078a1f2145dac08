"""Applies words such as "except" to the terms that follow them."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import Final

from engine.timing.schedule_grammar.clauses import does_not_fit
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    And,
    BusinessHours,
    Comma,
    Excluded,
    Holidays,
    Interval,
    MonthDays,
    Months,
    Not,
    NthWeekdays,
    Or,
    Term,
    Time,
    Weekdays,
    WindowEnd,
    WindowStart,
)

_DAYS: Final = (Weekdays, NthWeekdays, MonthDays, Months, Holidays)
_NEGATABLE: Final = (*_DAYS, Time, WindowStart, BusinessHours)


def apply_negations(terms: Sequence[Term]) -> list[Term]:
    """Replace each negation, and the list of terms after it, with `Excluded` terms."""
    rest, result = deque(terms), list[Term]()
    while rest:
        term = rest.popleft()
        if not isinstance(term, Not):
            result.append(term)
            continue
        while rest and isinstance(rest[0], Comma):
            rest.popleft()
        result.append(_exclusion(term, rest))
        while _continues_list(rest, result[-1]):
            while isinstance(rest[0], Comma | And | Or):
                rest.popleft()
            result.append(_exclusion(term, rest))
        _check_scope(result[-1], rest)
    return result


def _exclusion(negation: Term, rest: deque[Term]) -> Excluded:
    if not rest or not isinstance(rest[0], _NEGATABLE):
        words = f"{negation.text} {rest[0].text}" if rest else negation.text
        raise UnclearPhrase(
            f'which days or hours does "{words}" leave out?',
            example="every hour except between 1am and 4:59am",
        )
    terms: list[Term] = [rest.popleft()]
    if isinstance(terms[0], WindowStart) and rest and isinstance(rest[0], WindowEnd):
        terms.append(rest.popleft())
    elif rest and _is_month_scope(rest[0]):
        rest.popleft()  # "the 1st of the month" says no more than "the 1st"
    elif rest and isinstance(rest[0], Interval) and rest[0].is_scope:
        raise does_not_fit(rest[0])  # "the 1st of the year" is not every 1st
    return Excluded(tuple(terms), text=f"{negation.text} {terms[0].text}")


def _is_month_scope(term: Term) -> bool:
    return term == Interval(1, "month", is_scope=True)


def _continues_list(rest: deque[Term], previous: Term) -> bool:
    assert isinstance(previous, Excluded)
    for index, term in enumerate(rest):
        if not isinstance(term, Comma | And | Or):
            has_conjunction = any(not isinstance(rest[at], Comma) for at in range(index))
            is_listed = isinstance(term, Holidays) or (
                isinstance(term, Time) and isinstance(previous.terms[0], Time)
            )
            is_negatable = isinstance(term, _NEGATABLE) and not _is_restriction(term)
            return index > 0 and is_negatable and (has_conjunction or is_listed)
    return False


def _is_restriction(term: Term) -> bool:
    return term.text.startswith(("only ", "but only ", "every "))


def _check_scope(exclusion: Term, rest: deque[Term]) -> None:
    """Ask if the next term may belong to the exclusion, as in "except Mondays in August"."""
    has_comma = bool(rest) and isinstance(rest[0], Comma)
    following = next((term for term in rest if not isinstance(term, Comma)), None)
    kinds = _DAYS if has_comma else (*_DAYS, WindowStart, BusinessHours)
    assert isinstance(exclusion, Excluded)
    if not has_comma and {type(exclusion.terms[0]), type(following)} == {MonthDays, Months}:
        raise UnclearPhrase(
            "to skip a date, list it in a calendar, and name that calendar instead of the date",
            example="every day at 9am using calendar NAME",
        )
    if isinstance(following, kinds) and not _is_restriction(following):
        raise UnclearPhrase(
            f'is "{following.text}" part of "{exclusion.text}"? If not, put it before the '
            "exception",
            example="every day at 9am in August, except Mondays",
        )

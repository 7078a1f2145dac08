"""Groups terms into clauses, one for each alternative of a schedule.

"Weekdays at 9am and 5pm" has the clauses "weekdays at 9am" and "weekdays at 5pm". An alternative
shares the terms that come before the first alternative or after the last one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import pairwise
from typing import Final

from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import (
    CLOCK_UNITS,
    And,
    ClockValues,
    Comma,
    DayPart,
    Excluded,
    Interval,
    MonthDays,
    Months,
    NthWeekdays,
    Term,
    Time,
    Weekdays,
)

_DAYS: Final = "days"
_TIME: Final = "time"
SEVERAL_SCHEDULES: Final = (
    "the text describes more than one schedule; create a separate job for each"
)


class Clause:
    """The terms that have not been used yet. Each must be taken out before the clause is closed."""

    def __init__(self, terms: Iterable[Term]):
        self.terms = list(terms)

    def has(self, *kinds: type[Term]) -> bool:
        """Return whether a term of one of these types is unused."""
        return any(isinstance(term, kinds) for term in self.terms)

    def take[T: Term](self, kind: type[T], condition: Callable[[T], bool] = bool) -> T | None:
        """Remove and return the first term of a type that meets a condition."""
        for index, term in enumerate(self.terms):
            if isinstance(term, kind) and condition(term):
                del self.terms[index]
                return term
        return None

    def take_exclusion(self, kind: type[Term]) -> Excluded | None:
        """Remove and return the first exclusion of a type of term."""
        return self.take(Excluded, lambda excluded: isinstance(excluded.terms[0], kind))

    def close(self) -> None:
        """Raise `UnclearPhrase` if a term was not used."""
        for term in self.terms:
            if not isinstance(term, Comma):
                raise does_not_fit(term)


def does_not_fit(term: Term) -> UnclearPhrase:
    """Return the question about a term that contradicts the others or adds nothing to them."""
    return UnclearPhrase(
        f'"{term.text}" does not fit with the rest of the schedule; change it or leave it out',
        example="every weekday at 9am except in August",
    )


def split_alternatives(terms: Sequence[Term], *, is_one_job: bool) -> list[Clause]:
    """Return a clause for each alternative, completed with the terms that it shares."""
    times = [index for index, term in enumerate(terms) if isinstance(term, Time)]
    if len(times) > 1:
        before, listed, after = (
            terms[: times[0]],
            terms[times[0] : times[-1]],
            terms[times[-1] + 1 :],
        )
        # "on weekdays at 9am and 5pm": each time gets all the other terms.
        is_one_list = all(isinstance(term, Time | And | Comma) for term in listed)
        if is_one_list and not (_DAYS in _groups(before) and _DAYS in _groups(after)):
            return [
                clause
                for index in times
                for clause in split_alternatives(
                    [*before, terms[index], *after], is_one_job=is_one_job
                )
            ]
    # Leading terms apply to the later alternatives too, and trailing terms to the earlier ones.
    segments = _segments(terms)
    for earlier, later in pairwise(segments):
        shared = [index for index, term in enumerate(earlier) if _group(term) in _groups(later)]
        later[:0] = earlier[: shared[0]] if shared else []
    for later, earlier in pairwise(reversed(segments)):
        shared = [index for index, term in enumerate(later) if _group(term) in _groups(earlier)]
        earlier.extend(later[shared[-1] + 1 :] if shared else [])
    # Alternatives that restrict different things are probably separate schedules.
    shapes = {frozenset(_groups(filter(_restricts, segment))) for segment in segments}
    if len(shapes) > 1 and not (is_one_job and all({_DAYS, _TIME} <= shape for shape in shapes)):
        raise UnclearPhrase(SEVERAL_SCHEDULES, example="every weekday at 9am and 5pm")
    return [Clause(segment) for segment in segments]


def _segments(terms: Sequence[Term]) -> list[list[Term]]:
    """Split terms wherever a type repeats, or "and" joins two terms about the same thing."""
    segments, follows_and = [list[Term]()], False
    for previous, term, following in zip(
        [Comma(), *terms], terms, [*terms[1:], Comma()], strict=False
    ):
        if isinstance(term, And | Comma):
            follows_and |= isinstance(term, And)
            continue
        current = segments[-1]
        is_repeated = _kind(term) in map(_kind, current)
        # Two kinds of time, as in "at 9am and every hour", may be one schedule or two.
        if follows_and and not is_repeated and _group(term) == _TIME and _TIME in _groups(current):
            raise UnclearPhrase(SEVERAL_SCHEDULES, example="every weekday at 9am and 5pm")
        if follows_and and not isinstance(term, Excluded) and _group(term) in _groups(current):
            segments.append([term])
        elif isinstance(previous, Comma) and _is_second_frequency(current, term, following):
            segments.append(_with_own_times([term]))
        elif is_repeated and not isinstance(term, Excluded):
            # A term that is merely written twice starts no alternative.
            if term not in current:
                is_separated = isinstance(previous, Comma)
                start = len(current) if is_separated else _start_of_alternative(current, term)
                segments[-1:] = current[:start], [*_with_own_times(current[start:]), term]
        else:
            current.append(term)
        follows_and = False
    return segments


def _is_second_frequency(segment: Sequence[Term], term: Term, following: Term) -> bool:
    """Return whether a term after a comma is like "hourly" in "every minute, hourly on Sundays".

    In "every minute, every hour, every day", the larger units only confirm the first.
    """
    if not isinstance(term, Interval):
        return False
    has_own_days = isinstance(following, Weekdays | NthWeekdays | MonthDays)
    is_adverb = term.text.endswith("ly")
    if not _has_clock_interval(segment):  # "daily, hourly on weekends"
        follows_daily = Interval(1, "day") in segment
        return term.unit in CLOCK_UNITS and is_adverb and has_own_days and follows_daily
    if term.count > 1:
        return False
    if term.unit == "day":
        return has_own_days
    return term.unit in CLOCK_UNITS and (is_adverb or has_own_days) and term not in segment


def _has_clock_interval(terms: Sequence[Term]) -> bool:
    return any(isinstance(term, Interval) and term.unit in CLOCK_UNITS for term in terms)


def _with_own_times(frequency: list[Term]) -> list[Term]:
    """Refuse a second frequency such as "daily", which would share the times of the first."""
    if frequency and not _has_clock_interval(frequency):
        raise UnclearPhrase(SEVERAL_SCHEDULES, example="every weekday at 9am and 5pm")
    return frequency


def _start_of_alternative(segment: Sequence[Term], repeated: Term) -> int:
    """Return where the alternative of a repeated term starts, or the length of the segment.

    In "hourly on weekdays, daily on weekends", the alternative of "weekends" starts at "daily".
    """
    first = [*map(_kind, segment)].index(_kind(repeated))
    if not any(isinstance(term, Interval | Time) for term in segment[:first]):
        return len(segment)
    later = range(first + 1, len(segment))
    return next((index for index in later if _is_frequency(segment[index])), len(segment))


def _is_frequency(term: Term) -> bool:
    return isinstance(term, Interval) and not term.is_scope


def _kind(term: Term) -> str:
    unit = term.unit if isinstance(term, Interval | ClockValues) else ""
    is_scope = isinstance(term, Interval) and term.is_scope
    return f"{type(term).__name__} {unit} {is_scope}"


def _group(term: Term) -> str:
    """Return what a term is about. Alternatives differ in terms of the same group."""
    if isinstance(term, Time) or (isinstance(term, Interval) and term.unit in CLOCK_UNITS):
        return _TIME
    if isinstance(term, Weekdays | NthWeekdays | MonthDays) or term == Interval(1, "day"):
        return _DAYS
    return "months" if isinstance(term, Months) else _kind(term)


def _groups(terms: Iterable[Term]) -> set[str]:
    return set(map(_group, terms))


def _restricts(term: Term) -> bool:
    """Return whether it matters if only some of the alternatives have a term."""
    is_monthly = isinstance(term, Interval) and (term.count, term.unit) == (1, "month")
    return not (is_monthly or isinstance(term, DayPart))

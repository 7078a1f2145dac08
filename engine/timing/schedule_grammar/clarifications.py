"""Applies the user's replies, which are appended to the phrase, to the terms that they clarify."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from engine.timing.schedule_grammar.terms import (
    DAY_STEP_MAX,
    Comma,
    Interval,
    MonthDays,
    NthWeekdays,
    Term,
    Time,
    WindowEnd,
    WindowStart,
    Zone,
)


def apply_clarifications(terms: Sequence[Term]) -> list[Term]:
    """Merge each term after a comma into an earlier ambiguous term that it repeats precisely."""
    result = list[Term]()
    for term in terms:
        follows_comma = bool(result) and isinstance(result[-1], Comma)
        for index, earlier in enumerate(result if follows_comma else ()):
            if clarified := _clarified(earlier, term):
                result[index] = clarified
                break
        else:
            result.append(term)
    return result


def _clarified(earlier: Term, reply: Term) -> Term | None:
    match earlier, reply:
        # "at 7", and then "7pm".
        case Time(clock) | WindowStart(clock) | WindowEnd(clock), Time(precise):
            minutes = clock.hour * 60 + clock.minute + clock.shift
            is_same = (minutes - precise.hour * 60 - precise.minute) % 720 == 0
            if is_same and not clock.half and precise.half in ("am", "pm"):
                return replace(earlier, clock=precise)
        # "the 2nd Friday", and then "the 2nd Friday of the month".
        case NthWeekdays(values, False), NthWeekdays(repeated, True) if values == repeated:
            return reply
        # An interval that does not divide its period evenly is confirmed as a step.
        case Interval(count, unit, False), Interval(is_step=True):
            return reply if reply == Interval(count, unit, is_step=True) else None
        case Interval(count, "day"), MonthDays() if reply.text.startswith(f"every {count} days"):
            return reply if count <= DAY_STEP_MAX else None
        # An ambiguous abbreviation, and then one of the time zones that it can mean.
        case Zone(names), Zone((name,)) if name in names:
            return reply
    return None

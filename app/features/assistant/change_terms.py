"""Describes what each term of a change says about a job's schedule."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final, NamedTuple

from engine.timing.schedule_grammar import terms
from engine.timing.schedule_grammar.clauses import does_not_fit

TIMES: Final = frozenset(terms.CLOCK_UNITS)
DAYS: Final = frozenset({"day", "weekday"})
_WITHOUT_FIELDS: Final = (
    *(terms.Comma, terms.And, terms.OneJob, terms.EndIncluded),  # they modify other terms
    *(terms.Zone, terms.Holidays, terms.StartDate, terms.EndDate, terms.Lifetime),
)


class Mention(NamedTuple):
    """The parts of a schedule that one term of a sentence refers to.

    Attributes:
        fields: the names of the cron fields that it is about.
        unit: the time field in which it repeats, such as "minute" for "twice an hour", or "".
        runs_a_day: the number that it implies unless times are given, such as 1 for "weekly".
    """

    term: terms.Term
    fields: frozenset[str]
    unit: str
    runs_a_day: int | None
    says_when: bool
    says_how_often: bool
    says_only: bool


def mention_of(term: terms.Term) -> Mention:
    """Return what a term says, or raise `UnclearPhrase` if a change cannot use it."""
    words, unit, runs_a_day = term.text.split(), "", None
    says_when, says_how_often = True, "every" in words
    match term:
        case terms.Interval(unit=period):
            says_when, says_how_often, unit = term.is_scope, True, period if period in TIMES else ""
            if not (unit or says_when or term.text.endswith(("every day", "each day"))):
                runs_a_day = 1
        case terms.Frequency(count, period):
            says_when, says_how_often = False, True
            if period in TIMES:
                unit = terms.CLOCK_UNITS[max(0, terms.CLOCK_UNITS.index(period) - (count > 1))]
            else:
                runs_a_day = count if period == "day" else 1
        case terms.ClockValues() if every := re.search(r"every (?:\S+ )?(minute|hour)", term.text):
            unit = every[1]  # "half past every hour"
        case terms.Weekdays():
            says_how_often = term.is_recurring
        case terms.BusinessHours():
            says_how_often = True
        case terms.Excluded():
            says_when = says_how_often = False
    fields = frozenset({*_fields_of(term), unit} - {""})
    says_only = says_when and "only" in words
    return Mention(term, fields, unit, runs_a_day, says_when, says_how_often, says_only)


def _fields_of(term: terms.Term) -> Collection[str]:
    match term:
        case terms.Excluded((excluded, *_)):
            return _fields_of(excluded)
        # A time that is written with seconds, even as 09:00:00, sets the seconds too.
        case terms.Time(clock) if clock.second or term.text.count(":") == 2:
            return TIMES
        case terms.Time() | terms.WindowStart() | terms.WindowEnd() | terms.DayPart():
            return {"minute", "hour"}
        case terms.BusinessHours():
            return {"minute", "hour", *DAYS}
        case terms.ClockValues(unit):
            return {unit}
        case terms.Weekdays() | terms.NthWeekdays() | terms.MonthDays():
            return DAYS
        case terms.Months():
            return {"month"}
        case terms.Interval(unit="day" | "week") | terms.Frequency(unit="week"):
            return DAYS
        # In "on the 5th of the month", the month only qualifies the day.
        case terms.Interval(1, "month") if "the month" in term.text:
            return DAYS
        case terms.Interval(unit=unit) | terms.Frequency(unit=unit):
            return () if unit in (*TIMES, "day") else {"month", *DAYS}
    if not isinstance(term, _WITHOUT_FIELDS):
        raise does_not_fit(term)
    return ()

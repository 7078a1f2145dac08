"""Finds words that are clear for a new job, but have a second meaning beside a job's schedule."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final

from app.features.assistant.cron_fields import Expressions
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.clocks import DAY_MINUTES
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import MONTH
from engine.timing.schedule_grammar.terms import Interval, MonthDays, Term, Time

SAME_DAY: Final = "on the same day"
"""The reply with which the user accepts that a run moves to the other end of its day."""
_HALF_DAY_MINUTES: Final = DAY_MINUTES // 2
_NIGHT_MINUTES: Final = 360
"""Two times that are closer than this across midnight may be meant as the same night."""


def mark_unclear_times(terms: Sequence[Term], current: Collection[int]) -> list[Term]:
    """Make the grammar ask about "10:30" if 22:30 is closer to a current minute of the day."""

    def distance(minute: int) -> int:
        return min((abs(minute - other) for other in current), default=0)

    marked = list(terms)
    for index, term in enumerate(terms):
        if isinstance(term, Time) and not term.clock.half and 0 < term.clock.hour < 12:
            morning = term.clock.hour * 60 + term.clock.minute
            if distance(morning + _HALF_DAY_MINUTES) < distance(morning):
                marked[index] = replace(term, clock=term.clock._replace(is_bare=True))
    return marked


def check_same_day(old: Collection[int], new: Collection[int]) -> None:
    """Ask if new minutes of the day are just across midnight from the old ones."""
    limit = _HALF_DAY_MINUTES if min(new) == 0 else _NIGHT_MINUTES
    if min(new) < min(old) and min(new) + DAY_MINUTES - max(old) < limit:
        other = "next"
    elif max(new) > max(old) and min(old) + DAY_MINUTES - max(new) < _NIGHT_MINUTES:
        other = "previous"
    else:
        return
    raise UnclearPhrase(
        f"is that time on the same day, or on the {other} day? For another day, name it, as in "
        '"Saturday at 0:15"',
        (SAME_DAY,),
    )


def check_ordinals(phrase: Clause, current: Expressions) -> None:
    """Ask whether "the third" is a date if the job runs on a day such as the second Tuesday."""
    if phrase.has(Interval) or not any({"#", "L"} & {*old.weekday.upper()} for old in current):
        return
    for term in phrase.terms:
        ordinal = re.search(r"\b[1-5](?:st|nd|rd|th)$", term.text)
        if isinstance(term, MonthDays) and ordinal and not re.search(rf"\b{MONTH}", term.text):
            raise UnclearPhrase(
                f'does "{term.text}" count days or weekdays? Write, for example, '
                f'"the {ordinal[0]} day of the month" or "the {ordinal[0]} Tuesday"'
            )

"""Reads a time such as 7:30 on the 24-hour clock, as cron does, where nothing suggests 19:30."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from engine.timing.schedule_grammar.terms import (
    And,
    Clock,
    Comma,
    DayPart,
    Term,
    Time,
    WindowEnd,
    WindowStart,
)

_HOUR_AND_MINUTE: Final = re.compile(r"\d\d?:\d\d(?::\d\d)?")


def with_24_hour_clock(terms: Sequence[Term], *, guesses: bool = False) -> list[Term]:
    """Put each H:MM on the 24-hour clock, unless the phrase also uses the 12-hour clock.

    A time that is earlier than the one before it, as in "9:00 and 5:00", may be in the afternoon.
    The grammar asks about it in a list, and infers it at the end of a daily period. With `guesses`,
    it asks about no list.
    """
    if any(map(_uses_12_hour_clock, terms)):
        return list(terms) if guesses else _without_doubtful_pm(terms)
    result, previous = list(terms), None
    for index, term in enumerate(terms):
        if not isinstance(term, Time | WindowStart | WindowEnd):
            previous = previous if isinstance(term, And | Comma) else None
            continue
        clock = term.clock
        goes_back = previous is not None and _minutes(clock) < _minutes(previous)
        is_undecided = not (clock.half or clock.is_bare)
        if is_undecided and goes_back and isinstance(term, Time) and not guesses:
            result[index] = replace(term, clock=clock._replace(is_bare=True))
        elif is_undecided and not (goes_back and isinstance(term, WindowEnd)):
            result[index] = replace(term, clock=clock._replace(half="24"))
        previous = clock
    return result


def _minutes(clock: Clock) -> int:
    is_midnight = (clock.hour, clock.half) == (12, "am")
    return 0 if is_midnight else clock.hour * 60 + clock.minute


def _uses_12_hour_clock(term: Term) -> bool:
    if isinstance(term, Time | WindowStart | WindowEnd):
        return term.clock.half not in ("", "24") and term.text not in ("noon", "midnight")
    return isinstance(term, DayPart)


def _without_doubtful_pm(terms: Sequence[Term]) -> list[Term]:
    """Let "2:30 and 4:30pm" share their "pm", but not "2:00 and 11pm", which differ in form."""
    result, following = list(terms), None
    for index, term in reversed(list(enumerate(terms))):
        if not isinstance(term, Time):
            continue
        has_shared_pm = term.clock.half == "pm" and _HOUR_AND_MINUTE.fullmatch(term.text)
        if not has_shared_pm:
            following = term
        elif following and following.clock.is_bare and term.clock.hour != 12:
            result[index] = replace(term, clock=term.clock._replace(half="", is_bare=True))
    return result

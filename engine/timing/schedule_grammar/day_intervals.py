"""Schedules that repeat every few days or weeks, which a cron expression cannot describe."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from typing import Final

from engine.timing.parse import fixed_start_interval
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.recurring import recurring_schedule
from engine.timing.schedule_grammar.terms import DAY_STEP_MAX, Comma, Interval

_DAYS_IN: Final = {"day": 1, "week": 7}
_DAYS_MAX: Final = 3_660
_SINGLE_RUN: Final = re.compile(r"(?P<minute>\d+) (?P<hour>\d+) \* \* (?P<weekday>[0-7*])")


def day_interval_schedule(phrase: Clause, start: date | None, now: datetime) -> str:
    """Return `@every ... from` for a phrase with one run every few days or weeks, or else "".

    The interval starts with the first such time from `start` on, or else after `now`.
    """
    terms = [term for term in phrase.terms if not isinstance(term, Comma)]
    others = Clause(terms)
    if not (interval := others.take(Interval, _spans_several_days)):
        return ""
    days = interval.count * _DAYS_IN[interval.unit]
    is_plain = interval.unit == "day" and days > DAY_STEP_MAX and not (others.terms or start)
    is_in_month = any(isinstance(term, Interval) and term.is_scope for term in terms)
    if is_plain or is_in_month or interval.text.endswith("month") or days > _DAYS_MAX:
        return ""
    single = Clause(replace(interval, count=1) if term is interval else term for term in terms)
    try:
        run = _SINGLE_RUN.fullmatch(recurring_schedule(single, start))
    except UnclearPhrase:
        if interval.unit == "week":  # such as the question for the weekday
            raise
        return ""
    if run is None or (run["weekday"] != "*" and days % 7):
        return ""
    first = datetime.combine(start or now.date(), time(int(run["hour"]), int(run["minute"])))
    if not start and first <= now.replace(tzinfo=None):
        first += timedelta(days=1)
    if run["weekday"] != "*":
        first += timedelta(days=(int(run["weekday"]) - first.isoweekday()) % 7)
    return _expression(days, first)


def on_days_of(current: str, schedule: str) -> str:
    """Move a new interval to the days of a job's current one, if they fit its description.

    >>> on_days_of("@every 2w from 2027-01-08 09:00", "@every 2w from 2027-01-15 17:00")
    '@every 2w from 2027-01-08 17:00'
    """
    new = fixed_start_interval(schedule)
    old = new and fixed_start_interval(current.strip())
    if not (new and old and new.days and new.days == old.days):
        return schedule
    if new.days % 7 == 0 and new.start.weekday() != old.start.weekday():
        return schedule
    if new.start.time() == old.start.time():
        return current
    return _expression(new.days, datetime.combine(old.start.date(), new.start.time()))


def _spans_several_days(interval: Interval) -> bool:
    return interval.unit in _DAYS_IN and interval.count > 1 and not interval.is_step


def _expression(days: int, first: datetime) -> str:
    period = f"{days}d" if days % 7 else f"{days // 7}w"
    return f"@every {period} from {first:%Y-%m-%d %H:%M}"

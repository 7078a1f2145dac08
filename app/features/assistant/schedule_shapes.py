"""Finds the limits and repeating periods of a schedule, which a change must not drop."""

from __future__ import annotations

from datetime import datetime
from itertools import pairwise
from typing import Final

from app.features.assistant.cron_fields import Expressions
from engine.core.clock import HOUR_US, SECOND_US
from engine.core.ids import Instant
from engine.timing.fields import parse_fields, values_of
from engine.timing.schedule import Every, Schedule
from engine.timing.schedule_grammar.times_of_day import TimesOfDay

_EVERY_DAY: Final = parse_fields("* * * * *")


def times_in_each_hour(schedule: Schedule, now: Instant, local: datetime) -> TimesOfDay | None:
    """Return the local times of an interval, or None unless one cron expression has them."""
    if not isinstance(schedule, Every) or HOUR_US % schedule.period_us:
        return None
    fires = schedule.between(now, now + HOUR_US, 3_600)
    moments = [datetime.fromtimestamp(fire / 1e6, local.tzinfo) for fire in fires]
    minutes, seconds = {at.minute for at in moments}, {at.second for at in moments}
    if len(minutes) * len(seconds) != len(fires) or schedule.period_us % SECOND_US:
        return None
    of_day = frozenset(hour * 60 + minute for hour in range(24) for minute in minutes)
    return TimesOfDay(of_day, frozenset(seconds), is_interval=True)


def date_limits(expressions: Expressions) -> set[str]:
    """Return which of "day", "month" and "year" a schedule is limited in."""
    return {
        name
        for values in expressions.values()
        for name, is_limited in (
            ("day", values.days != _EVERY_DAY.days),
            ("month", values.months != _EVERY_DAY.months),
            ("year", values.years is not None),
        )
        if is_limited
    }


def has_window(expressions: Expressions) -> bool:
    """Return whether a schedule repeats during a part of the day, as `*/5 9-17` does."""
    for expression, values in expressions.items():
        hours = values_of(values.hours)
        gaps = {
            (later - hour) % 24 for hour, later in zip(hours, [*hours[1:], hours[0]], strict=True)
        }
        is_frequent = values.minutes.bit_count() * values.seconds.bit_count() > 1
        is_range = 1 in gaps or ("-" in expression.hour and len(hours) > 1)
        if gaps != {1} and (is_frequent or (is_range and len(gaps) > 1)):
            return True
    return False


def has_minute_range(expressions: Expressions) -> bool:
    """Return whether a schedule repeats during a part of an hour, as `0-30/10 9` does."""
    for expression, values in expressions.items():
        minutes = values_of(values.minutes)
        gaps = [later - minute for minute, later in pairwise([*minutes, minutes[0] + 60])]
        if ("-" in expression.minute or 1 in gaps) and max(gaps) > min(gaps):
            return True
    return False

"""Parsing of past time ranges in English: "last night", "this week", "since Monday"."""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import UTC, datetime, time, timedelta
from typing import Final, NamedTuple

from app.features.assistant.parsing import DAYS


class Span(NamedTuple):
    """A time range in the user's time zone. `until` is None if the range extends to now."""

    since: datetime
    until: datetime | None = None


_UNITS: Final = r"minute|min|hour|h|day|week|month"
_DAY: Final = "|".join(
    ("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday")
)
TIME_RANGE_PATTERN: Final = (
    r"(?:(?:in|within|during|over|of|from|for|on) )?(?:the )?"
    rf"(?:(?P<count>(?:last|past)(?: \d+)? (?:{_UNITS}))s?|(?P<named>today|yesterday|last night"
    rf"|this morning|(?:this|last) (?:week|month|year)|(?:last )?(?:{_DAY})|\d{{4}}-\d\d-\d\d))\b"
)
"""Pattern for a time range in a question. After "since", the range extends to now."""


def parse_time_range(match: re.Match[str], now: datetime) -> Span:
    """Return the time range for a match of `TIME_RANGE_PATTERN`.

    Raises:
        ValueError: the matched date does not exist.
    """
    if match["count"]:
        _, *number, unit = match["count"].lower().split()
        if not number and unit in ("week", "month"):
            return _NAMED_RANGES[f"last {unit}"](now)
        hours = {"m": 1 / 60, "h": 1.0, "d": 24.0, "w": 168.0}
        size = 720.0 if unit == "month" else hours[unit[0]]
        back = timedelta(hours=size * int(number[0] if number else 1))
        return Span((now.astimezone(UTC) - back).astimezone(now.tzinfo))
    name = match["named"].lower()
    if name in _NAMED_RANGES:
        return _NAMED_RANGES[name](now)
    if name[0].isdigit():
        day = datetime.fromisoformat(name).replace(tzinfo=now.tzinfo)
    else:
        weekday = DAYS.index(name.removeprefix("last ")[:3])
        day = _midnight(now, -((now.isoweekday() - weekday) % 7 or 7))
    return Span(day, _midnight(day, 1))


def _midnight(day: datetime, days: int = 0) -> datetime:
    """Return midnight at the start of `day` plus `days`, correct across DST changes."""
    return datetime.combine(day.date() + timedelta(days=days), time(), day.tzinfo)


def _hour(day: datetime, hour: int) -> datetime:
    return datetime.combine(day.date(), time(hour), day.tzinfo)


def _month(now: datetime, back: int = 0) -> datetime:
    year, month = divmod(now.year * 12 + now.month - 1 - back, 12)
    return datetime(year, month + 1, 1, tzinfo=now.tzinfo)


def _week(now: datetime, back: int = 0) -> datetime:
    return _midnight(now, 1 - now.isoweekday() - 7 * back)


_NAMED_RANGES: Final[dict[str, Callable[[datetime], Span]]] = {
    "today": lambda now: Span(_midnight(now)),
    "yesterday": lambda now: Span(_midnight(now, -1), _midnight(now)),
    "last night": lambda now: Span(_hour(_midnight(now, -1), 18), _hour(now, 6)),
    "this morning": lambda now: Span(_midnight(now), _hour(now, 12)),
    "this week": lambda now: Span(_week(now)),
    "last week": lambda now: Span(_week(now, 1), _week(now)),
    "this month": lambda now: Span(_month(now)),
    "last month": lambda now: Span(_month(now, 1), _month(now)),
    "this year": lambda now: Span(datetime(now.year, 1, 1, tzinfo=now.tzinfo)),
    "last year": lambda now: Span(
        datetime(now.year - 1, 1, 1, tzinfo=now.tzinfo), datetime(now.year, 1, 1, tzinfo=now.tzinfo)
    ),
}

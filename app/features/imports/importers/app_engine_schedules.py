"""Converts App Engine's English-like schedules, which Cloud Scheduler also accepts, to cron."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from engine.core.english import CRON_WEEKDAYS, MONTHS

_DAY_MINUTES: Final = 24 * 60
_TIME: Final = r"(?:[01]?\d|2[0-3]):[0-5]\d"
_INTERVAL: Final = re.compile(
    r"every (?P<count>[1-9]\d{0,5}) (?P<unit>minute|min|hour)s?"
    rf"(?P<range> synchronized| from (?P<start>{_TIME}) to (?P<end>{_TIME}))?"
)
_CALENDAR: Final = re.compile(
    r"(?:(?P<dates>[\d,]+)|(?P<ordinals>[\w,]+) (?P<weekdays>[a-z,]+))"
    rf"(?: of (?P<months>[a-z,]+))? (?P<time>{_TIME})"
)
_ORDINALS: Final = ("first", "second", "third", "fourth", "fifth")
_SHORT_ORDINALS: Final = ("1st", "2nd", "3rd", "4th", "5th")
_ENGLISH: Final = re.compile(r"every\b|.*(?:\d:\d|\bof\b)", re.IGNORECASE)


def convert_schedule(schedule: str) -> str | None:
    """Return the Chronos schedule for a Cloud Scheduler one, or None if it is not understood.

    A cron expression is returned unchanged.
    """
    if not _ENGLISH.match(schedule):
        return schedule
    text = " ".join(schedule.lower().split()).replace(", ", ",")
    if match := _INTERVAL.fullmatch(text):
        return _interval(match)
    if match := _CALENDAR.fullmatch(text):
        try:
            return _calendar(match)
        except KeyError:
            return None
    return None


def _interval(match: re.Match[str]) -> str:
    if not match["range"]:
        return f"@every {match['count']}{match['unit'][0]}"
    step = int(match["count"]) * (60 if match["unit"] == "hour" else 1)
    start, end = _minute_of_day(match["start"] or "00:00"), _minute_of_day(match["end"] or "23:59")
    minutes_by_hour = defaultdict[int, list[int]](list)
    for offset in range(0, (end - start) % _DAY_MINUTES + 1, step):  # it may pass midnight
        hour, minute = divmod((start + offset) % _DAY_MINUTES, 60)
        minutes_by_hour[hour].append(minute)
    hours_by_minutes = defaultdict[str, list[int]](list)
    for hour, minutes in minutes_by_hour.items():
        hours_by_minutes[_field(minutes, 60)].append(hour)
    return "; ".join(
        f"{minutes} {_field(hours, 24)} * * *" for minutes, hours in hours_by_minutes.items()
    )


def _calendar(match: re.Match[str]) -> str:
    """Convert a schedule with days and a time. Raises KeyError if it has an unknown word."""
    hour, minute = divmod(_minute_of_day(match["time"]), 60)
    months = "*"
    if match["months"] not in (None, "month"):
        months = ",".join(map(str, _numbers(match["months"], 1, MONTHS)))
    if match["dates"]:
        return f"{minute} {hour} {match['dates']} {months} *"
    if (match["ordinals"], match["weekdays"]) == ("every", "day"):
        return f"{minute} {hour} * {months} *"
    weekdays = _numbers(match["weekdays"], 0, CRON_WEEKDAYS)
    if match["ordinals"] == "every":
        return f"{minute} {hour} * {months} {_field(weekdays, 7)}"
    return "; ".join(
        f"{minute} {hour} * {months} {weekday}#{ordinal}"
        for ordinal in _numbers(match["ordinals"], 1, _ORDINALS, _SHORT_ORDINALS)
        for weekday in weekdays
    )


def _numbers(text: str, first: int, *spellings: Sequence[str]) -> list[int]:
    """Return the numbers of comma-separated names, which may be cut to three letters."""
    numbers = {
        word: number
        for names in spellings
        for number, name in enumerate(names, first)
        for word in (name, name[:3])
    }
    return sorted({numbers[word] for word in text.split(",")})


def _minute_of_day(time: str) -> int:
    hour, minute = time.split(":")
    return int(hour) * 60 + int(minute)


def _field(values: Sequence[int], count: int) -> str:
    """Return a cron field for some of the `count` values that it can have."""
    return "*" if len(values) == count else ",".join(map(str, sorted(values)))

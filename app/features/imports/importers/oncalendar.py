"""Parses systemd `OnCalendar=` events, computes their times and converts them to cron.

The grammar is that of systemd.time(7). A contract test compares the results with systemd's own.

The `oncalendar` library cannot replace this module. It has no API for the parsed fields, which the
conversion needs, and it rejects fractions of a second.
"""

from __future__ import annotations

import re
from calendar import monthrange
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from typing import Final
from zoneinfo import ZoneInfo

from engine.core.clock import SECOND_US, from_datetime, rfc3339, to_datetime
from engine.core.english import SHORT_WEEKDAYS, WEEKDAYS
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.core.ranges import consecutive_groups
from engine.model.jobs.job import Document
from engine.timing.zones import find_zone

Values = frozenset[int]

_SHORTHANDS: Final = {
    "minutely": "*-*-* *:*:00",
    "hourly": "*-*-* *:00:00",
    "daily": "*-*-* 00:00:00",
    "monthly": "*-*-01 00:00:00",
    "weekly": "Mon *-*-* 00:00:00",
    "yearly": "*-01-01 00:00:00",
    "annually": "*-01-01 00:00:00",
    "quarterly": "*-01,04,07,10-01 00:00:00",
    "semiannually": "*-01,07-01 00:00:00",
}
_TERM: Final = re.compile(r"(\d+)(?:\.\.(\d+))?(?:/(\d+))?")
_FRACTION: Final = re.compile(r"(?<=\d)\.\d+")
YEARS: Final = (1970, 2199)
_SEARCH_DAYS: Final = 30 * 366
"""Days to search ahead. February 29 falls on a given weekday only every 28 years."""
_WEEKS: Final = 4


class CalendarEventError(ValueError):
    """A systemd calendar event is invalid, or cannot be expressed as a job schedule."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CalendarEvent:
    """A parsed systemd calendar event. A time matches only if all of its parts match.

    Attributes:
        weekdays: days of the week, where 0 is Monday.
        days: days of the month. If `from_end` is set, 1 is the last day.
        seconds: whole seconds.
        timezone: an IANA name, or "" for the machine's time zone.
        has_fraction: whether fractions of a second were dropped.
    """

    weekdays: Values
    years: Values
    months: Values
    days: Values
    from_end: bool
    hours: Values
    minutes: Values
    seconds: Values
    timezone: str = ""
    has_fraction: bool = False

    def after(self, instant: Instant, count: int, timezone: str) -> list[Instant]:
        """Return the event's next `count` times after an instant, in the given time zone."""
        zone = ZoneInfo(self.timezone or timezone)
        instants: list[Instant] = []
        day = to_datetime(instant).astimezone(zone).date()
        times = sorted(
            3600 * hour + 60 * minute + second
            for hour in self.hours
            for minute in self.minutes
            for second in self.seconds
        )
        for _ in range(_SEARCH_DAYS):
            if self._matches_day(day):
                start = datetime(day.year, day.month, day.day)  # noqa: DTZ001 - a wall clock's
                for time in times:
                    candidate = _first_instant(start + timedelta(seconds=time), zone)
                    if candidate is not None and candidate > instant:
                        instants.append(candidate)
                        if len(instants) == count:
                            return instants
            day += timedelta(days=1)
        return instants

    def _matches_day(self, day: date) -> bool:
        if day.year not in self.years or day.month not in self.months:
            return False
        number = monthrange(day.year, day.month)[1] - day.day + 1 if self.from_end else day.day
        return number in self.days and day.weekday() in self.weekdays

    def cron(self) -> str:
        """Convert the calendar event to a cron expression, ignoring its years.

        >>> parse_calendar_event("Mon..Fri *-*-* 9..17:0/20").cron()
        '0-59/20 9-17 * * 1-5'
        >>> parse_calendar_event("Mon *-*-1..7").cron()
        '0 0 * * 1#1'
        >>> parse_calendar_event("Sat *-*~7/1 6:00").cron(), parse_calendar_event("*-*~1").cron()
        ('0 6 * * 6L', '0 0 L * *')

        Raises:
            CalendarEventError: cron cannot express the event.
        """
        day, weekday = self._day_fields()
        fields = [
            _cron_field(self.minutes, 0, 59),
            _cron_field(self.hours, 0, 23),
            day,
            _cron_field(self.months, 1, 12),
            weekday,
        ]
        if self.seconds != {0}:
            fields.insert(0, _cron_field(self.seconds, 0, 59))
        return " ".join(fields)

    def _day_fields(self) -> tuple[str, str]:
        """Return the day-of-month and day-of-week fields of the cron expression.

        If both are restricted, cron fires when either matches, whereas systemd requires both.
        """
        numbers = sorted((day + 1) % 7 for day in self.weekdays)
        weekday = _cron_field(frozenset(numbers), 0, 6)
        is_any_day = self.days >= frozenset(range(1, 32))
        if self.from_end and not is_any_day:
            if weekday == "*":
                return ",".join(
                    "L" if day == 1 else f"L-{day - 1}" for day in sorted(self.days)
                ), "*"
            if self.days == frozenset(range(1, 8)):
                return "*", ",".join(f"{number}L" for number in numbers)
            raise CalendarEventError(
                "combines weekdays with days counted from the end of the month, which cron "
                "cannot express"
            )
        if is_any_day or weekday == "*":
            return _cron_field(self.days, 1, 31), weekday
        weeks = [number for number in range(_WEEKS) if self.days >= _week(number)]
        if weeks and self.days == frozenset().union(*map(_week, weeks)):
            return "*", ",".join(f"{number}#{week + 1}" for number in numbers for week in weeks)
        raise CalendarEventError(
            "requires both a weekday and a day of the month to match, but cron fires when "
            "either matches"
        )


def parse_calendar_event(text: str) -> CalendarEvent:
    """Parse a systemd calendar event.

    Raises:
        CalendarEventError: the text is not a valid calendar event.
    """
    parts = text.split()
    timezone = parts.pop() if parts and _is_zone(parts[-1]) else ""
    if len(parts) == 1 and parts[0].lower() in _SHORTHANDS:
        parts = _SHORTHANDS[parts[0].lower()].split()
    weekdays = frozenset(range(7))
    if parts and parts[0][0].isalpha():
        weekdays = _weekdays(parts.pop(0).lower())
    day, time = "*-*-*", "00:00:00"
    if parts and ":" not in parts[0]:
        day = parts.pop(0)
    if parts:
        time = parts.pop(0)
    if parts or (not text.split()):
        raise CalendarEventError(f"{text!r} is not a valid calendar event")
    from_end = "~" in day
    dates = day.replace("~", "-").split("-")
    clock = time.split(":")
    if len(dates) not in (2, 3) or len(clock) not in (2, 3):
        raise CalendarEventError(f"{text!r} is not a valid calendar event")
    year, month, number = dates if len(dates) == 3 else ("*", *dates)
    hour, minute, second = clock if len(clock) == 3 else (*clock, "0")
    whole_second = _FRACTION.sub("", second)
    return CalendarEvent(
        weekdays=weekdays,
        years=_values(year, *YEARS),
        months=_values(month, 1, 12),
        days=_from_end(number) if from_end else _values(number, 1, 31),
        from_end=from_end,
        hours=_values(hour, 0, 23),
        minutes=_values(minute, 0, 59),
        seconds=_values(whole_second, 0, 59),
        timezone=timezone,
        has_fraction=whole_second != second,
    )


def timing_of(event: CalendarEvent, timezone: str) -> Document:
    """Convert a calendar event to the schedule fields of a job document.

    Raises:
        CalendarEventError: no job schedule can express the event.
    """
    cron, first, last = event.cron(), min(event.years), max(event.years)
    if len(event.years) != last - first + 1:
        raise CalendarEventError(
            "specifies years that are not consecutive, which a job's schedule cannot express"
        )
    timing: Document = {"schedule": cron, "timezone": timezone}
    if first > YEARS[0]:
        timing["starts_at"] = _new_year(first, timezone)
    if last < YEARS[1]:
        timing["ends_at"] = _new_year(last + 1, timezone)
    return timing


def _new_year(year: int, timezone: str) -> str | None:
    """Return the start of a year in a time zone, as an RFC 3339 timestamp."""
    wall = from_datetime(datetime(year, 1, 1, tzinfo=UTC)) // SECOND_US
    return rfc3339(find_zone(timezone).instant_at(wall) * SECOND_US)


def _is_zone(token: str) -> bool:
    """Return whether a word of a calendar event is a time zone rather than a day or date."""
    if not token[0].isalpha() or token.lower() in _SHORTHANDS:
        return False
    try:
        find_zone(token)
    except InvalidDocument:
        return False
    return True


def _weekdays(text: str) -> Values:
    """Parse a list of weekdays such as `mon..fri,sun`."""
    weekdays: set[int] = set()
    for term in text.rstrip(",").split(","):
        first, _, last = term.replace("..", "-").partition("-")
        low = _weekday(first)
        high = _weekday(last) if last else low
        if low > high:
            raise CalendarEventError(f"the range {term!r} ends before it starts")
        weekdays |= set(range(low, high + 1))
    return frozenset(weekdays)


def _weekday(token: str) -> int:
    for names in (SHORT_WEEKDAYS, WEEKDAYS):
        if token in names:
            return names.index(token)
    raise CalendarEventError(f"{token!r} is not a day of the week")


def _terms(text: str, low: int, high: int) -> Iterator[tuple[int, int | None, int]]:
    """Yield (first, last, step) for each term of a field. `last` is None if not given."""
    for term in text.split(","):
        match = _TERM.fullmatch(term)
        if match is None or not low <= int(match[1]) <= high or match[3] == "0":
            raise CalendarEventError(f"{term!r} is not a valid value for a date or time field")
        first, step = int(match[1]), int(match[3] or 0)
        last = int(match[2]) if match[2] else None
        if (first + step if last is None else last) > high or (last or high) < first:
            raise CalendarEventError(f"{term!r} is out of range for its date or time field")
        yield first, last, step


def _values(text: str, low: int, high: int) -> Values:
    if text == "*":
        return frozenset(range(low, high + 1))
    values: set[int] = set()
    for first, last, step in _terms(text, low, high):
        end = last if last is not None else high if step else first
        values |= set(range(first, end + 1, step or 1))
    return frozenset(values)


def _from_end(text: str) -> Values:
    """Parse days counted from the end of the month. A step moves towards the month's end."""
    days: set[int] = set()
    for first, last, step in _terms(text, 1, 31):
        if last is not None or step >= first:
            raise CalendarEventError(
                f"{text!r} is not a valid day counted from the end of the month"
            )
        days |= set(range(first, 0, -step)) if step else {first}
    return frozenset(days)


def _first_instant(wall: datetime, zone: ZoneInfo) -> Instant | None:
    """Return the first instant with this local time, or None if a clock change skips it."""
    moment = wall.replace(tzinfo=zone).astimezone(UTC)
    local_time = moment.astimezone(zone).replace(tzinfo=None)
    return from_datetime(moment) if local_time == wall else None


def _week(number: int) -> Values:
    return frozenset(range(7 * number + 1, 7 * number + 8))


def _cron_field(values: Values, low: int, high: int) -> str:
    """Format a set of values as a cron field.

    >>> _cron_field(frozenset(range(0, 60, 20)), 0, 59), _cron_field(frozenset({1, 2, 3, 9}), 1, 31)
    ('0-59/20', '1-3,9')
    """
    numbers = sorted(values)
    if numbers == list(range(low, high + 1)):
        return "*"
    steps = {after - before for before, after in pairwise(numbers)}
    if len(numbers) > 2 and len(steps) == 1 and (step := steps.pop()) > 1:
        if numbers[-1] + step > high:
            return f"{numbers[0]}-{high}/{step}"
        return f"{numbers[0]}-{numbers[-1]}/{step}"
    runs = consecutive_groups(numbers)
    return ",".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs)

"""Calendar periods (day, week, month, quarter and year) in a time zone."""

from __future__ import annotations

import re
from datetime import date, timedelta
from typing import Final, NamedTuple

from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.calendar import iso_date
from engine.timing.local_days import day_at, first_instant_showing
from engine.timing.zones import find_zone

EPOCH: Final = date(1970, 1, 1)
PERIOD_KINDS: Final = ("day", "week", "month", "quarter", "year")
RANGE_DAYS_MAX: Final = 366
_DATE_PATTERN: Final = re.compile(r"(\d{4})(?:-(\d\d))?(?:-(\d\d))?")


class Period(NamedTuple):
    """A range of days in a time zone, from `first` up to but excluding `end`.

    Days are counted since 1970.
    """

    kind: str
    first: int
    end: int
    zone: str

    @property
    def since(self) -> Instant:
        """Start of the period."""
        return day_start(self.zone, self.first)

    @property
    def until(self) -> Instant:
        """End of the period, which is the start of the next one."""
        return day_start(self.zone, self.end)

    @property
    def name(self) -> str:
        """Human-readable name of the period, such as "May 2026"."""
        begin = EPOCH + timedelta(self.first)
        if self.kind in ("month", "year"):
            return begin.strftime("%B %Y" if self.kind == "month" else "%Y")
        if self.kind == "range":
            return f"{begin} to {iso_date(self.end - 1)}"
        if self.kind == "quarter":
            return f"quarter {(begin.month + 2) // 3} of {begin.year}"
        return f"{'week of ' if self.kind == 'week' else ''}{begin.isoformat()}"

    @property
    def before(self) -> Period:
        """The previous period of the same kind, or the same number of days before a range."""
        if self.kind == "range":
            return self._replace(first=2 * self.first - self.end, end=self.first)
        return _period_containing(self.kind, EPOCH + timedelta(self.first - 1), self.zone)

    def days(self, since: Instant) -> list[tuple[int, Instant, Instant]]:
        """Return the period's remaining days from `since` on, each as (day, start, end)."""
        return day_spans(self.zone, since, self.until)

    def day_of(self, instant: Instant) -> int:
        """Return the day that contains an instant, in days since 1970 in the period's time zone."""
        return day_at(find_zone(self.zone), instant)


def day_spans(zone: str, since: Instant, until: Instant) -> list[tuple[int, Instant, Instant]]:
    """Split a time window into local days, each as (days since 1970, start, end)."""
    if since >= until:
        return []
    first, last = (day_at(find_zone(zone), instant) for instant in (since, until - 1))
    days = (
        (day, max(since, day_start(zone, day)), min(until, day_start(zone, day + 1)))
        for day in range(first, last + 1)
    )
    return [span for span in days if span[1] < span[2]]


def day_start(zone: str, day: int) -> Instant:
    """Return a local day's first instant, even if a clock change skips its midnight."""
    return first_instant_showing(find_zone(zone), day * DAY_US)


def period_of(text: str, zone: str, now: Instant) -> Period:
    """Parse a period such as `month` (the current month) or `2026-11` (a specific one).

    Two dates, as in `2026-11-03..2026-11-09`, are the first and the last day of a range.

    >>> from engine.core.clock import DAY_US
    >>> period_of("month", "UTC", 20_600 * DAY_US).name, period_of("2026-01", "UTC", 0).name
    ('May 2026', 'January 2026')

    Raises:
        InvalidDocument: the text is not a period, or the time zone does not exist.
    """
    today = EPOCH + timedelta(day_at(find_zone(zone), now))
    if text in PERIOD_KINDS:
        return _period_containing(text, today, zone)
    match = _DATE_PATTERN.fullmatch(text)
    kind = "day" if match and match[3] else "month" if match and match[2] else "year"
    try:
        if ".." in text:
            first, last = ((date.fromisoformat(day) - EPOCH).days for day in text.split(".."))
            if 0 <= first <= last < min(first + RANGE_DAYS_MAX, (today - EPOCH).days + 36_500):
                return Period("range", first, last + 1, zone)
        elif match:
            begin = date(int(match[1]), int(match[2] or 1), int(match[3] or 1))
            if 1970 <= begin.year <= today.year + 100:
                return _period_containing(kind, begin, zone)
    except ValueError:
        pass
    hint = (
        f"use one of {', '.join(PERIOD_KINDS)}, a date such as 2026, 2026-11 or 2026-11-30, or a "
        f"range of up to {RANGE_DAYS_MAX} days such as 2026-11-03..2026-11-09"
    )
    raise InvalidDocument([Problem("period", f"{text[:40]!r} is not a valid period", hint)])


def _period_containing(kind: str, day: date, zone: str) -> Period:
    """Return the period of the given kind that contains a day."""
    if kind == "day":
        first, end = day, day + timedelta(1)
    elif kind == "week":
        first = day - timedelta(day.weekday())
        end = first + timedelta(7)
    else:
        months = {"month": 1, "quarter": 3, "year": 12}[kind]
        month = (day.month - 1) // months * months
        first = date(day.year, month + 1, 1)
        end = date(day.year + (month + months) // 12, (month + months) % 12 + 1, 1)
    return Period(kind, (first - EPOCH).days, (end - EPOCH).days, zone)

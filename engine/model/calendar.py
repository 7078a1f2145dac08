"""Calendars, which define when the jobs that use them must not run.

The values are immutable and never read a clock. Days are counted from 1970-01-01 and are local days
in a job's time zone. Times are microseconds UTC.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final, NamedTuple

from msgspec import UNSET, UnsetType

from engine.core.clock import DAY_US
from engine.core.english import CRON_WEEKDAYS
from engine.core.ids import Instant
from engine.timing.closures import Closures

NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}")
WEEKDAYS: Final = tuple(day[:3].upper() for day in CRON_WEEKDAYS)
YEARS_BEHIND: Final = 1
YEARS_AHEAD: Final = 10
"""How many years before and after the current one a calendar's closures are resolved for."""
NOTICE_DAYS: Final = 30
"""How long before a calendar's last holiday its users are warned."""
_EPOCH: Final = date(1970, 1, 1)


class ClosedDay(NamedTuple):
    """A labelled range of days on which a calendar is closed, including the first and last."""

    first_day: int
    last_day: int
    label: str


class ClosedSpan(NamedTuple):
    """A labelled time range in which a calendar is closed. The end is exclusive."""

    from_us: Instant
    until_us: Instant
    label: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Calendar:
    """A calendar as the cluster stores it. `version` counts its edits from 1.

    Attributes:
        weekend: the weekdays that are closed every week; Sunday is 0.
        country: the country whose public holidays are closed, as ISO 3166 alpha-2; empty for none.
        subdivision: the state or region whose holidays are closed as well.
        dates: additional closed days, as ISO dates.
        open_dates: days that are open even if otherwise closed. They do not override timed events.
        ics: events in iCalendar format. All-day events close days, and timed events close spans.
        closed: the days closed by the country and the events, as resolved.
        spans: the spans closed by the events, as resolved.
        through_year: the last year for which they are resolved; 0 until they are.
        namespace: the namespace that manages and uses it. Unset if all of them share it.
        is_demo: set if the demo created it, and removes it.
    """

    name: str
    description: str = ""
    weekend: tuple[int, ...] = ()
    country: str = ""
    subdivision: str = ""
    dates: tuple[str, ...] = ()
    open_dates: tuple[str, ...] = ()
    ics: str = ""
    closed: tuple[ClosedDay, ...] = ()
    spans: tuple[ClosedSpan, ...] = ()
    through_year: int = 0
    version: int = 0
    updated_at: Instant = 0
    updated_by: str = ""
    namespace: str | UnsetType = UNSET
    is_demo: bool | UnsetType = UNSET

    @property
    def first_year(self) -> int:
        """The first year for which the closures are resolved."""
        return self.through_year - YEARS_AHEAD - YEARS_BEHIND

    @property
    def holidays_end(self) -> int | None:
        """The last day for which holidays are known, or None if the calendar has no holidays.

        Holidays are whole days. A closed time range, such as a change freeze, is not one.
        """
        if self.country:
            return day_of(f"{self.through_year or 1970}-12-31")
        ends = [*map(day_of, self.dates[-1:]), *(day.last_day for day in self.closed)]
        if not ends and not self.spans and "BEGIN:VEVENT" in self.ics:
            # No event closes anything in the resolved years.
            return day_of(f"{max(self.first_year, 1970)}-01-01") - 1
        return max(ends, default=None)

    @property
    def known_through(self) -> int:
        """The last year for which closures are known; 0 until they are resolved."""
        last = self.holidays_end
        if last is None and self.spans:
            last = (self.spans[-1].until_us - 1) // DAY_US
        if last is None:
            return self.through_year
        return min(self.through_year, int(iso_date(last)[:4]))

    @property
    def closures(self) -> Closures:
        """All closed days and spans of the calendar, recomputed on each access."""
        dates = [day_of(text) for text in self.dates]
        return Closures.from_parts(
            weekend=self.weekend,
            days=[
                *((day, day) for day in dates),
                *((closed_range[0], closed_range[1]) for closed_range in self.closed),
            ],
            open_days=[day_of(text) for text in self.open_dates],
            spans=[(span.from_us, span.until_us) for span in self.spans],
        )

    def expiry_warning(self, now: Instant) -> str:
        """Return a warning if the holidays have run out or soon will, or else ""."""
        last = self.holidays_end
        if last is None or not is_expiring(last, now):
            return ""
        remedy = "add later dates or events, or remove the old ones"
        if self.country:
            remedy = "save the calendar again to extend them"
        return f"the calendar {self.name} has no holidays after {iso_date(last)}: {remedy}"


def is_expiring(last_day: int, now: Instant) -> bool:
    """Return whether the last day of some holidays has passed, or is close enough for a warning."""
    return last_day - now // DAY_US <= NOTICE_DAYS


def day_of(text: str) -> int:
    """Convert an ISO date to the number of days since 1970-01-01.

    >>> day_of("1970-02-01")
    31
    """
    return (date.fromisoformat(text) - _EPOCH).days


def iso_date(day: int) -> str:
    """Convert a number of days since 1970-01-01 to an ISO date."""
    return (_EPOCH + timedelta(days=day)).isoformat()

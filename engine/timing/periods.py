"""The periods that jobs cover, and the dates by which users know their work.

A job without `covers` has no periods. The date of its work is that of the fire time.
"""

from __future__ import annotations

from calendar import monthrange
from collections.abc import Callable
from datetime import date, timedelta
from enum import StrEnum
from functools import lru_cache
from itertools import pairwise
from typing import Final, NamedTuple

from engine.core.clock import DAY_US, HOUR_US
from engine.core.ids import Instant
from engine.timing.local_days import day_at, first_instant_showing, wall_at
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule import Span
from engine.timing.zones import Zone, find_zone

SAMPLE_START_US: Final = 1_767_571_200_000_000
"""Schedules are compared from 5 January 2026 on, so that the result never depends on the clock."""
SAMPLE_US: Final = 400 * DAY_US
_SAMPLED_FIRES: Final = 800
_EPOCH: Final = date(1970, 1, 1)


class Covers(StrEnum):
    """The period that a run works on, relative to its fire time. Weeks begin on Monday."""

    DAY = "day"
    PREVIOUS_HOUR = "previous-hour"
    PREVIOUS_DAY = "previous-day"
    PREVIOUS_WEEK = "previous-week"
    PREVIOUS_MONTH = "previous-month"

    @property
    def unit(self) -> str:
        """The length of a period: hour, day, week or month."""
        return self.value.removeprefix("previous-")

    @property
    def lag(self) -> int:
        """The number of periods by which the covered one precedes that of the fire time."""
        return 0 if self is Covers.DAY else 1

    @property
    def longest_us(self) -> int:
        """An upper bound on the length of a period, which allows for clock changes."""
        days = {"hour": 0, "day": 1, "week": 7, "month": 31}[self.unit]
        return days * DAY_US + 2 * HOUR_US


class Period(NamedTuple):
    """An hour, day, week or month. Its end is exclusive, and `date` is its first day."""

    start_us: Instant
    end_us: Instant
    date: date


class PastDating(NamedTuple):
    """The time zone and `covers` that a job had up to its fire time `until_us`."""

    until_us: Instant
    timezone: str
    covers: Covers | None


class Dates(NamedTuple):
    """Maps a job's fire times to their periods and dates, and back.

    Where a calendar has moved a fire time, `original_us` decides its period.
    """

    covers: Covers | None
    timezone: str
    past_dating: tuple[PastDating, ...] = ()

    def zone_at(self, fire_us: Instant) -> str:
        """Return the time zone of a fire time's date."""
        return self._settings_at(fire_us)[1]

    def covers_at(self, fire_us: Instant) -> Covers | None:
        """Return the `covers` that applies to a fire time."""
        return self._settings_at(fire_us)[0]

    def covers_on(self, day: date) -> Covers | None:
        """Return the `covers` of the first work that covers a day."""
        return self.covers_at(self.first_time_with(day)) if self.past_dating else self.covers

    @property
    def has_had_periods(self) -> bool:
        """Whether the job has `covers`, or had it for earlier fire times."""
        return bool(self.covers) or any(past.covers for past in self.past_dating)

    @property
    def longest_us(self) -> int:
        """An upper bound on the length of the job's present and past periods; 0 if it has none."""
        used = (self.covers, *(past.covers for past in self.past_dating))
        return max((covers.longest_us for covers in used if covers), default=0)

    def period_of(self, fire_us: Instant, original_us: Instant = 0) -> Period | None:
        """Return the period that a fire time covers, or None if the job has no `covers`."""
        covers, timezone = self._settings_at(fire_us)
        if covers is None:
            return None
        period = _period(covers, timezone, original_us or fire_us)
        edits = [past.until_us for past in self.past_dating if past.until_us < fire_us]
        former = self.covers_at(edits[-1]) if edits else None
        previous = self.period_of(edits[-1]) if former and former.unit == covers.unit else None
        if previous and _follows(covers, previous, period):
            # The first period in a new time zone is longer or shorter, so that no hour is lost.
            return period._replace(start_us=previous.end_us)
        return period

    def date_of(self, fire_us: Instant, original_us: Instant = 0) -> date:
        """Return the date of a fire time's work.

        >>> new_year_us = 1_798_765_200_000_000  # 2027-01-01T01:00:00Z
        >>> str(Dates(Covers.PREVIOUS_MONTH, "UTC").date_of(new_year_us))
        '2026-12-01'
        """
        if period := self.period_of(fire_us, original_us):
            return period.date
        return _date_at(find_zone(self.zone_at(fire_us)), fire_us)

    def position_of(self, fire_us: Instant, original_us: Instant = 0) -> int:
        """Return a number that orders a job's periods, also across a change of time zone."""
        period = self.period_of(fire_us, original_us)
        if period and self.covers is Covers.PREVIOUS_HOUR:
            return period.start_us
        return self.date_of(fire_us, original_us).toordinal()

    def first_time_of(self, day: date) -> Instant:
        """Return the earliest possible fire time whose work has this date, or a later one."""
        return self._first_time(
            lambda covers, zone: _first_time_from(covers, zone, _midnight(zone, day))
        )

    def first_time_with(self, day: date) -> Instant:
        """Like `first_time_of`, but counting the week or month that a day is in the middle of."""
        return self._first_time(
            lambda covers, zone: _first_time_from(
                covers, zone, _midnight(zone, _first_day_of(covers, day))
            )
        )

    def first_time_from(self, start_us: Instant) -> Instant:
        """Return the earliest possible fire time whose period starts at or after an instant."""
        return self._first_time(lambda covers, zone: _first_time_from(covers, zone, start_us))

    def times_of(self, first: date, last: date) -> Span:
        """Return the range of the fire times whose work covers any day from `first` to `last`."""
        next_day = last + timedelta(days=1)
        end_us, covers = self.first_time_of(next_day), self.covers_on(last)
        if covers not in (None, Covers.PREVIOUS_HOUR, self.covers_on(next_day)):
            # After a change to longer periods, the first of those has this day too.
            end_us = min(end_us, self.times_with_period_of(self.first_time_with(last))[1])
        return self.first_time_with(first), end_us

    def times_with_period_of(self, fire_us: Instant) -> Span:
        """Return the range of the fire times that cover the same period as this one."""
        covers, timezone = self._settings_at(fire_us)
        if covers is None:
            return fire_us, fire_us + 1
        zone = find_zone(timezone)
        return _boundary(covers, zone, fire_us, 0), _boundary(covers, zone, fire_us, 1)

    def _first_time(self, find: Callable[[Covers | None, Zone], Instant]) -> Instant:
        """Return the time that `find` gives for the earliest settings that still applied then."""
        since_us = -DAY_US
        for until_us, timezone, covers in self.past_dating:
            if (first_us := find(covers, find_zone(timezone))) <= until_us:
                return max(since_us, first_us)
            since_us = until_us + 1
        return max(since_us, find(self.covers, find_zone(self.timezone)))

    def _settings_at(self, fire_us: Instant) -> tuple[Covers | None, str]:
        for until_us, timezone, covers in self.past_dating:
            if fire_us <= until_us:
                return covers, timezone
        return self.covers, self.timezone


@lru_cache(1024)
def repeated_period(covers: Covers, timing: Timing, key: str) -> Period | None:
    """Return a period in which a job with this ID fires twice, if it has one in about a year."""
    schedule, timezone = schedule_of(timing, key), timing.timezone
    first_us = schedule.next_after(SAMPLE_START_US)
    fires = schedule.between(first_us - 1, first_us + SAMPLE_US, _SAMPLED_FIRES) if first_us else []
    periods = (_period(covers, timezone, fire_us) for fire_us in fires)
    return next((period for period, following in pairwise(periods) if period == following), None)


@lru_cache(1024)
def _period(covers: Covers, timezone: str, at_us: Instant) -> Period:
    zone = find_zone(timezone)
    start_us = _boundary(covers, zone, at_us, -covers.lag)
    end_us = _boundary(covers, zone, at_us, 1 - covers.lag)
    return Period(start_us, end_us, _date_at(zone, start_us))


def _follows(covers: Covers, previous: Period, period: Period) -> bool:
    """Return whether a period is the next after another, which may be in another time zone."""
    if covers is Covers.PREVIOUS_HOUR:
        return abs(period.start_us - previous.end_us) < HOUR_US
    is_next = period.date == last_day_of(covers, previous.date) + timedelta(days=1)
    return is_next and previous.end_us < period.end_us


def last_day_of(covers: Covers, first_day: date) -> date:
    """Return the last day of the period that begins on a day."""
    if covers is Covers.PREVIOUS_MONTH:
        return first_day.replace(day=monthrange(first_day.year, first_day.month)[1])
    return first_day + timedelta(days=6 if covers is Covers.PREVIOUS_WEEK else 0)


def _first_day_of(covers: Covers | None, day: date) -> date:
    """Return the first day of the period that contains a day."""
    if covers is Covers.PREVIOUS_WEEK:
        return day - timedelta(days=day.weekday())
    return day.replace(day=1) if covers is Covers.PREVIOUS_MONTH else day


def _first_time_from(covers: Covers | None, zone: Zone, start_us: Instant) -> Instant:
    if covers is None:
        return start_us
    is_within_period = _boundary(covers, zone, start_us, 0) < start_us
    return _boundary(covers, zone, start_us, covers.lag + is_within_period)


def _boundary(covers: Covers, zone: Zone, at_us: Instant, later: int) -> Instant:
    """Return the start of the period that contains an instant, or of the one `later` after it."""
    if covers is Covers.PREVIOUS_HOUR:
        return at_us - wall_at(zone, at_us) % HOUR_US + later * HOUR_US
    day = _date_at(zone, at_us)
    if covers is Covers.PREVIOUS_WEEK:
        return _midnight(zone, day + timedelta(days=7 * later - day.weekday()))
    if covers is Covers.PREVIOUS_MONTH:
        year, month = divmod(12 * day.year + day.month - 1 + later, 12)
        return _midnight(zone, date(year, month + 1, 1))
    return _midnight(zone, day + timedelta(days=later))


def _date_at(zone: Zone, at_us: Instant) -> date:
    return _EPOCH + timedelta(days=day_at(zone, at_us))


def _midnight(zone: Zone, day: date) -> Instant:
    return first_instant_showing(zone, (day - _EPOCH).days * DAY_US)

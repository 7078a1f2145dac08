"""Intervals with a fixed start, such as `@every 2w from 2027-01-08 09:00`.

An interval of whole days is a daily cron expression that matches only every nth day, so it handles
clock changes exactly as cron expressions do. Any other interval is elapsed time.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo

from engine.core.clock import DAY_US, SECOND_US, from_datetime
from engine.timing.cron import Cron, DstPolicy, ShiftedCron
from engine.timing.fields import parse_fields
from engine.timing.schedule import BoundedSchedule, Every, starting_at
from engine.timing.zones import Zone


class FixedStartInterval(NamedTuple):
    """An interval, and its first fire time on the wall clock of the job's time zone."""

    period_us: int
    start: datetime

    @property
    def days(self) -> int:
        """The interval in days, or 0 if it is not a whole number of days."""
        return 0 if self.period_us % DAY_US else self.period_us // DAY_US

    @property
    def wall_us(self) -> int:
        """The start in wall-clock microseconds since 1970."""
        return from_datetime(self.start.replace(tzinfo=UTC))

    def schedule(self, zone: Zone, dst: DstPolicy) -> BoundedSchedule:
        """Return the interval's fire times in a time zone."""
        if not self.days:
            start_us = from_datetime(self.start.replace(tzinfo=ZoneInfo(zone.name)))
            return starting_at(Every(self.period_us, start_us % self.period_us), start_us)
        kind = _ShiftedDayInterval if dst is DstPolicy.SHIFT else _DayInterval
        start_us = zone.instant_at(self.wall_us // SECOND_US) * SECOND_US
        return starting_at(kind(self, zone, dst), start_us)


class _DayInterval(Cron):
    """One time of day on every nth day, both before and after the interval's start."""

    __slots__ = ("_first_day", "_period_days")

    def __init__(self, interval: FixedStartInterval, zone: Zone, dst: DstPolicy):
        daily = parse_fields(f"{interval.start:%S %M %H} * * *")
        super().__init__(f"@every {interval.days}d from {interval.start}", daily, zone, dst)
        self._first_day = interval.wall_us // DAY_US
        self._period_days = interval.days

    def _load_month(self, day: int) -> tuple[int, int, int]:
        """Treat each period as a month in which only the first day matches."""
        first = day - (day - self._first_day) % self._period_days
        return first, first + self._period_days, 1


class _ShiftedDayInterval(_DayInterval, ShiftedCron):
    """An interval of whole days with `dst: shift`."""

    __slots__ = ()

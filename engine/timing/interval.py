"""Computes the shortest interval between a schedule's fire times, equally on every node."""

from __future__ import annotations

from functools import lru_cache
from itertools import pairwise
from typing import Final

from engine.core.ids import Instant
from engine.timing.cron import Cron
from engine.timing.schedule import BoundedSchedule, Every, Schedule
from engine.timing.union import CronUnion

_MONDAY_US: Final = 1_767_571_200_000_000  # 2026-01-05, far from daylight saving changes
_WEEK_US: Final = 8 * 86_400_000_000
_YEARS_US: Final = 5 * 366 * 86_400_000_000
_FIRES: Final = 1_500  # a whole day of minutes
_RARE_FIRES: Final = 24


def shortest_interval(schedule: Schedule) -> Instant | None:
    """Return the shortest time between two fire times of a schedule.

    An ordinary week is examined, or five years if the schedule fires rarely.

    >>> shortest_interval(Every(90_000_000))
    90000000

    Returns:
        The interval in microseconds, or None if the schedule does not repeat, as with `@at`.
    """
    if isinstance(schedule, BoundedSchedule):
        return shortest_interval(schedule.schedule)
    if isinstance(schedule, Every):
        return schedule.period_us
    return _shortest(schedule) if isinstance(schedule, Cron | CronUnion) else None


@lru_cache(4096)
def _shortest(schedule: Cron | CronUnion) -> Instant | None:
    since = _MONDAY_US
    if isinstance(schedule, CronUnion):
        since = max(since, max(schedule.starts) - 1)
    fires = schedule.between(since, since + _WEEK_US, _FIRES)
    if len(fires) <= 1:
        fires = schedule.between(since, since + _YEARS_US, _RARE_FIRES)
    return min((after - before for before, after in pairwise(fires)), default=None)

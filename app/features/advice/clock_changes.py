"""Describes to the planner how daylight saving affects a time zone in the coming year."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Final

from engine.core.clock import DAY_US, MINUTE_US, SECOND_US
from engine.core.ids import Instant
from engine.timing.zones import find_zone

WEEK_US: Final = 7 * DAY_US
WEEKS: Final = 53


class ClockChanges:
    """The offsets of a time zone in the year from `start_us` on.

    Attributes:
        shifts: for each week, how many minutes later than now a local time comes.
    """

    def __init__(self, zone: str, start_us: Instant):
        self._zone, self._start_us = find_zone(zone), start_us
        weeks = range(start_us, start_us + WEEKS * WEEK_US, WEEK_US)
        self.shifts = tuple(self.shift_us(at) // MINUTE_US for at in weeks)
        periods = self._zone.offset_periods(start_us // SECOND_US, weeks.stop // SECOND_US)
        self._jumps = [
            ((at + before) * SECOND_US, (after - before) * SECOND_US)
            for (_, at, before), (_, _, after) in pairwise(periods)
            if after > before
        ]
        """The local time and the length of each jump ahead."""

    def shift_us(self, at: Instant) -> int:
        """Return how much later than now a local time comes at some instant."""
        return self._offset_us(self._start_us) - self._offset_us(at)

    def skipped_hour(self, fires: Iterable[Instant]) -> tuple[int, int]:
        """Return `NightJob.skipped_hour`, for the time of day that is nearest to that hour."""
        if not self._jumps:
            return 0, 0
        start_us, length_us = self._jumps[0]
        local = (fire + self._offset_us(fire) for fire in fires)
        distances = ((at - start_us + DAY_US // 2) % DAY_US - DAY_US // 2 for at in local)
        return min(distances, key=abs) // MINUTE_US, length_us // MINUTE_US

    def _offset_us(self, at: Instant) -> int:
        second = at // SECOND_US
        return self._zone.offset_periods(second, second)[0][2] * SECOND_US

"""Classifies schedules by frequency, for filters like "nightly" and "every 5 minutes"."""

from __future__ import annotations

from itertools import pairwise
from typing import Final, NamedTuple

from engine.core.clock import DAY_S, FOREVER_US, HOUR_S, SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing.parse import Timing, schedule_of
from engine.timing.zones import find_zone

MONDAY_US: Final[Instant] = 1_830_470_400_000_000
"""The first Monday of 2028. No time zone changes its clocks in the following weeks."""
SAMPLED_FIRES: Final = 4
NIGHT: Final = (20, 6)
"""The hours at which night begins and ends, in the job's time zone."""
NIGHTLY: Final = "nightly"
NAMED_INTERVALS: Final = {
    "hourly": (HOUR_S, HOUR_S),
    "daily": (DAY_S, DAY_S),
    NIGHTLY: (DAY_S, DAY_S),
    "weekly": (7 * DAY_S, 7 * DAY_S),
    "monthly": (28 * DAY_S, 31 * DAY_S),
    "quarterly": (89 * DAY_S, 92 * DAY_S),
    "yearly": (365 * DAY_S, 366 * DAY_S),
}
"""The minimum and maximum seconds between fire times for each named frequency."""


class Frequency(NamedTuple):
    """A schedule's interval in seconds (0 if it does not repeat), and whether it is nightly."""

    period_s: int
    is_nightly: bool


def interval_range(frequency: str) -> tuple[int, int]:
    """Return the minimum and maximum interval in seconds for a frequency such as `daily`.

    >>> interval_range("5m"), interval_range("hourly")
    ((300, 300), (3600, 3600))
    """
    if frequency in NAMED_INTERVALS:
        return NAMED_INTERVALS[frequency]
    period_s = int(frequency[:-1]) * {"m": 60, "h": HOUR_S}[frequency[-1]]
    return period_s, period_s


def frequency_of(timing: Timing) -> Frequency:
    """Return a schedule's frequency: the shortest gap between its first few fire times.

    For example, `0 9-17 * * *` counts as hourly.
    """
    try:
        schedule = schedule_of(timing._replace(starts_us=None, ends_us=None))
        fires = schedule.between(MONDAY_US - 1, FOREVER_US, SAMPLED_FIRES)
        zone = find_zone(timing.timezone)
    except InvalidDocument:
        return Frequency(0, is_nightly=False)
    spans = [later - earlier for earlier, later in pairwise(fires)]
    first_s = fires[0] // SECOND_US if fires else 0
    hour = (first_s + zone.offset_at(first_s)) // HOUR_S % 24
    return Frequency(min(spans, default=0) // SECOND_US, hour >= NIGHT[0] or hour < NIGHT[1])

"""Converts between instants and the wall-clock times and days of a time zone.

Instants are microseconds UTC. A *wall* is a wall-clock time, in microseconds since 1970-01-01 00:00
on that clock. Its day is the number of whole 86,400-second periods since then. A day is not assumed
to be contiguous: if the clocks go back across midnight, it has two parts.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from functools import lru_cache
from itertools import pairwise
from typing import Final

from engine.core.clock import DAY_S, DAY_US, SECOND_US
from engine.core.ids import Instant
from engine.timing.zones import Zone

_MARGIN: Final = 2 * DAY_S  # no time zone is further from UTC than this


def wall_at(zone: Zone, instant: Instant) -> int:
    """Return the wall-clock time in a time zone at an instant."""
    return instant + zone.offset_at(instant // SECOND_US) * SECOND_US


def day_at(zone: Zone, instant: Instant) -> int:
    """Return the local day in a time zone at an instant, counted from 1970-01-01.

    >>> from engine.timing.zones import find_zone
    >>> day_at(find_zone("Asia/Tokyo"), 15 * 3600 * SECOND_US)
    1
    """
    return wall_at(zone, instant) // DAY_US


def highest_wall(zone: Zone, instant: Instant) -> int:
    """Return the highest wall-clock time that a zone has shown up to and including an instant.

    As a result, `first_instant_showing(zone, wall) > instant` exactly if
    `wall > highest_wall(zone, instant)`.
    """
    second = instant // SECOND_US
    table = zone.grow(second)
    segment = bisect_right(table.starts, second) - 1
    highest = instant + table.offsets[segment] * SECOND_US
    for before in range(max(0, segment - 2), segment):
        ended = (table.starts[before + 1] + table.offsets[before]) * SECOND_US - 1
        highest = max(highest, ended)
    return highest


def first_instant_showing(zone: Zone, wall: int) -> Instant:
    """Return the first instant at which a zone's clocks show `wall`.

    If the clocks skip that time, return the end of the gap.
    """
    second, fraction_us = divmod(wall, SECOND_US)
    instant_s = zone.instant_at(second)
    is_shown = instant_s + zone.offset_at(instant_s) == second
    return instant_s * SECOND_US + (fraction_us if is_shown else 0)


def periods_showing(zone: Zone, low: int, high: int) -> Iterator[tuple[Instant, Instant, int]]:
    """Yield the periods in which a zone's clocks show a time with low <= wall < high.

    Yields:
        The inclusive start, the exclusive end, and the offset to add to get the wall-clock time.
    """
    table = zone.grow(high // SECOND_US + _MARGIN)
    segment = bisect_right(table.starts, low // SECOND_US - _MARGIN) - 1
    while segment < len(table.offsets):
        opening, closing = (start_s * SECOND_US for start_s in table.starts[segment : segment + 2])
        if opening > high + _MARGIN * SECOND_US:
            return
        offset = table.offsets[segment] * SECOND_US
        first, last = max(opening, low - offset), min(closing, high - offset)
        if first < last:
            yield first, last, offset
        segment += 1


def segment_at(zone: Zone, instant: Instant) -> tuple[Instant, Instant, int]:
    """Return the period with a constant UTC offset around an instant.

    The tuple has the start, the exclusive end, and the offset to add to get the wall-clock time.
    """
    second = instant // SECOND_US
    table = zone.grow(second)
    segment = bisect_right(table.starts, second) - 1
    # The time beyond the sampled table may contain another change, so the period ends with the
    # table.
    closing = min(table.starts[segment + 1], table.until)
    return (
        table.starts[segment] * SECOND_US,
        closing * SECOND_US,
        table.offsets[segment] * SECOND_US,
    )


def gaps_over_midnight(zone: Zone, low: Instant, high: Instant) -> Iterator[Instant]:
    """Yield the instants low <= t <= high at which a zone's clocks jump into a later day."""
    table = zone.grow(high // SECOND_US)
    segment = bisect_right(table.starts, low // SECOND_US - 1)
    while segment < len(table.offsets) and (change_s := table.starts[segment]) * SECOND_US <= high:
        before, after = table.offsets[segment - 1 : segment + 1]
        if (change_s + before) // DAY_S < (change_s + after) // DAY_S:
            yield change_s * SECOND_US
        segment += 1


@lru_cache(1024)
def missing_days(zone: Zone) -> frozenset[int]:
    """Return the days that a time zone skipped entirely, such as 2011-12-30 in Samoa."""
    table = zone.table
    jumps = zip(table.starts[1:], pairwise(table.offsets), strict=False)
    return frozenset(
        day
        for change_s, (before, after) in jumps
        for day in range(-(-(change_s + before) // DAY_S), (change_s + after) // DAY_S)
    )

"""Combines several cron expressions into one schedule. A time they share fires once."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from engine.core.clock import DAY_S, SECOND_US
from engine.core.ids import Instant
from engine.timing.cron import BETWEEN_MAX, Cron

SEPARATOR: Final = ";"


def expressions_of(text: str) -> list[str]:
    """Split a schedule's text into its semicolon-separated expressions.

    >>> expressions_of("0 9 * * 1-5; @monthly")
    ['0 9 * * 1-5', '@monthly']
    """
    return [part.strip() for part in text.split(SEPARATOR)]


@dataclass(frozen=True, slots=True)
class CronUnion:
    """A schedule with the fire times of all its `parts`, which share one time zone."""

    parts: tuple[Cron, ...]
    starts: tuple[Instant, ...]
    """The time from which each part fires. Only an interval with a fixed start has a recent one."""

    def _parts_with_starts(self) -> Iterator[tuple[Cron, Instant]]:
        return zip(self.parts, self.starts, strict=True)

    def next_after(self, instant: Instant) -> Instant:
        """Return the first fire time strictly after `instant`."""
        return min(
            part.next_after(max(instant, first - 1)) for part, first in self._parts_with_starts()
        )

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        fires = ((part.last_before(instant), first) for part, first in self._parts_with_starts())
        return max((fire for fire, first in fires if fire >= first), default=None)

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        fires = {
            fire
            for part, first in self._parts_with_starts()
            for fire in part.between(max(start, first - 1), end, limit)
        }
        return sorted(fires)[:limit]

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end.

        Fire times are only enumerated just after a clock change, where each part follows its own
        rule.
        """
        low, high = start // SECOND_US + 1, end // SECOND_US + 1
        table = self.parts[0].zone.grow(high)
        starts_s = [first // SECOND_US for first in self.starts]
        total = 0
        while low < high:
            segment = bisect_right(table.starts, low) - 1
            offset, stop = table.offsets[segment], min(high, table.starts[segment + 1])
            stop = min([stop, *(first for first in starts_s if first > low)])
            begun = [part for part, first in self._parts_with_starts() if first <= low * SECOND_US]
            change = abs(offset - table.offsets[max(0, segment - 1)])
            regular = min(stop, max(low, table.starts[segment] + change + 1))
            total += len(self.between((low - 1) * SECOND_US, (regular - 1) * SECOND_US))
            total += self._count_walls(begun, regular + offset, stop + offset)
            low = stop
        return total

    @staticmethod
    def _count_walls(parts: list[Cron], low: int, high: int) -> int:
        """Count the wall-clock seconds w with low <= w < high that any part matches."""
        if not parts:
            return 0
        times = [part.seconds_of_day() for part in parts]
        counts: dict[tuple[int, int, tuple[bool, ...]], int] = {}
        total = 0
        while low < high:
            day, first = divmod(low, DAY_S)
            length = min(high - low, DAY_S - first)
            matches = tuple(part.matches_day(day) for part in parts)
            key = (first, length, matches)
            if key not in counts:
                seconds = 0
                for bits, is_match in zip(times, matches, strict=True):
                    seconds |= bits if is_match else 0
                counts[key] = (seconds >> first & (1 << length) - 1).bit_count()
            total += counts[key]
            low += length
        return total

"""Time zones as tables of offset changes, so that fire times need no zone library calls.

A table is sampled from `zoneinfo` on first use. It covers 1970 to 2100, and grows on demand up to
2400. The first offset applies before 1970, and the last one after 2400. All times here are whole
seconds.

The offsets come from the pinned `tzdata` package, so nodes of one release agree regardless of what
their machines have in /usr/share/zoneinfo.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from datetime import datetime
from functools import lru_cache
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError, available_timezones, reset_tzpath

from engine.core.errors import InvalidDocument, Problem

HORIZON: Final = 4_133_980_800  # 2101-01-01
CLOCK_CORRECTION_SECONDS: Final = 3 * 3600
_SAMPLE_SECONDS: Final = 7 * 86_400  # no zone has changed twice within a week since 1970
_GROWTH_SECONDS: Final = 50 * 31_556_952
_LAST: Final = 13_569_465_600  # 2400-01-01; the offset is constant after that
_FOREVER: Final = 1 << 62
_FURTHEST: Final = 2 * 86_400  # no time zone is further from UTC than this
reset_tzpath(())  # make this process use only the tzdata package
# These name whatever the machine is set to, which may differ from node to node.
_NOT_PORTABLE: Final = frozenset({"localtime", "posixrules", "Factory"})


class Table(NamedTuple):
    """A time zone's offset segments. Segment k lasts from `starts[k]` until `starts[k + 1]`.

    Attributes:
        starts: UTC seconds, ascending. The first is far in the past, and one extra value ends the
            last segment.
        offsets: seconds east of UTC in each segment.
        wall_starts: each segment's first wall-clock second, for jobs that follow the wall clock. A
            skipped time belongs to no segment, and a repeated time to both.
        fixed_starts: the same for fixed-time jobs: the wall-clock time at which the previous
            segment ended. A skipped time belongs to the later segment, and a repeated time to the
            earlier one.
        once_starts: the same if a skipped time belongs to no segment, and a repeated time to the
            earlier one.
        until: the UTC second up to which the table was sampled.
    """

    starts: tuple[int, ...]
    offsets: tuple[int, ...]
    wall_starts: tuple[int, ...]
    fixed_starts: tuple[int, ...]
    once_starts: tuple[int, ...]
    until: int


class Zone:
    """A named time zone and its offset table, shared by all schedules in that zone."""

    __slots__ = ("_offset", "name", "table")

    def __init__(self, name: str, offset: Callable[[int], int], until: int = HORIZON):
        self.name = name
        self._offset = offset
        self.table = _sample(offset, until)

    def grow(self, instant: int) -> Table:
        """Return an offset table that covers `instant` (UTC seconds), extending it if needed."""
        if instant >= self.table.until:
            # Only one attribute is replaced, so another thread sees either the old or the new
            # table.
            self.table = _sample(self._offset, min(instant + _GROWTH_SECONDS, _LAST))
        return self.table

    def offset_periods(self, first: int, last: int) -> list[tuple[int, int, int]]:
        """Return each period of constant offset in [first, last] as (start, end, offset).

        The end is exclusive.
        """
        table = self.grow(last)
        return [
            (max(begins, first), min(ends, last + 1), offset)
            for begins, ends, offset in zip(
                table.starts, table.starts[1:], table.offsets, strict=False
            )
            if ends > first and begins <= last
        ]

    def instant_at(self, wall: int) -> int:
        """Return the first UTC second at which the wall clock shows `wall` seconds or later."""
        table = self.grow(wall + 86_400)
        first = bisect_right(table.starts, wall - _FURTHEST) - 1
        for begins, ends, offset in zip(
            table.starts[first:], table.starts[first + 1 :], table.offsets[first:], strict=False
        ):
            if wall - offset < ends:
                return max(begins, wall - offset)
        raise AssertionError("the last segment has no end")

    def offset_at(self, instant: int) -> int:
        """Return the zone's offset in seconds east of UTC at `instant` (UTC seconds)."""
        table = self.grow(instant)
        return table.offsets[bisect_right(table.starts, instant) - 1]


def is_clock_correction(change: int) -> bool:
    """Return whether Debian's cron treats an offset change as a clock correction.

    It compares minutes. After a jump forward of three hours, the following minute is beyond its
    limit; after a jump back of three hours, it is not.
    """
    return change >= CLOCK_CORRECTION_SECONDS or change < -CLOCK_CORRECTION_SECONDS


def _sample(offset: Callable[[int], int], until: int) -> Table:
    starts, offsets = [-_FOREVER], [offset(0)]
    for sample in range(0, until, _SAMPLE_SECONDS):
        end = sample + _SAMPLE_SECONDS
        if offset(end) == offsets[-1]:
            continue
        low, high = sample, end
        while high - low > 1:
            middle = (low + high) // 2
            if offset(middle) == offsets[-1]:
                low = middle
            else:
                high = middle
        starts.append(high)
        offsets.append(offset(high))
    wall_starts, fixed_starts, once_starts = [-_FOREVER], [-_FOREVER], [-_FOREVER]
    for start, before, after in zip(starts[1:], offsets, offsets[1:], strict=False):
        wall_starts.append(start + after)
        fixed_starts.append(start + (after if is_clock_correction(after - before) else before))
        once_starts.append(start + max(before, after))
    starts.append(_FOREVER)
    covered = until if len(offsets) > 1 and until < _LAST else _FOREVER
    firsts = (tuple(wall_starts), tuple(fixed_starts), tuple(once_starts))
    return Table(tuple(starts), tuple(offsets), *firsts, covered)


@lru_cache(1)
def _names_by_casefold() -> dict[str, str]:
    """Return all time zone names, keyed by their case-folded form."""
    return {name.casefold(): name for name in available_timezones()}


def zone_names() -> list[str]:
    """Return the names of all time zones, in no particular order."""
    return [*_names_by_casefold().values()]


@lru_cache(1024)
def find_zone(name: str) -> Zone:
    """Return the time zone with an IANA name, building its table on first use.

    Raises:
        InvalidDocument: there is no such zone. It has one Problem for the field "timezone".
    """
    if name == "UTC":
        return Zone(name, lambda _: 0, until=0)
    hint = "an IANA name such as Europe/Berlin, or UTC"
    if name in _NOT_PORTABLE:
        reason = f"{name!r} refers to a different time zone on each machine"
        raise InvalidDocument([Problem("timezone", reason, hint)])
    try:
        info = ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        # OSError is raised for a directory of the zone database, such as "America".
        if near := _names_by_casefold().get("_".join(name.split()).casefold()):
            hint = f"did you mean {near}?"
        problem = Problem("timezone", f"{name!r} is not a known time zone", hint)
        raise InvalidDocument([problem]) from None

    def offset(instant: int) -> int:
        # Called about ten thousand times per table, so it makes only one C call.
        shift = datetime.fromtimestamp(instant, info).utcoffset()
        assert shift is not None
        return shift.days * 86_400 + shift.seconds

    return Zone(name, offset)

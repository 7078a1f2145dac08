"""Moves between two schedules that have one fire time each in every period.

A period lasts from one fire time of the earlier schedule to its next. Whichever of the two
schedules a period uses, it gets exactly one run.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.timing.cron import BETWEEN_MAX
from engine.timing.local_days import day_at, first_instant_showing
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule import Schedule
from engine.timing.zones import find_zone

CHECKED_PERIODS: Final = 100
_CHECKED_US: Final = 800 * DAY_US


@dataclass(frozen=True, slots=True)
class Move:
    """A change from the schedule `old` to `new`, whose fire times are later or earlier."""

    old: Schedule
    new: Schedule
    is_later: bool

    @property
    def early(self) -> Schedule:
        """The schedule whose fire times begin the periods."""
        return self.old if self.is_later else self.new

    def pairs(self, after: Instant) -> list[tuple[Instant, Instant]] | None:
        """Return the old and new fire times of the coming periods, or None if one lacks either."""
        start = self.early.next_after(after)
        if start is None:
            return None
        old, new = (
            schedule.between(start - 1, start + _CHECKED_US, CHECKED_PERIODS)
            for schedule in (self.old, self.new)
        )
        early, late = (old, new) if self.is_later else (new, old)
        is_paired = (
            len(early) - len(late) in (0, 1)  # the last period may end after the checked time
            and all(first <= second for first, second in zip(early, late, strict=False))
            and all(second < first for second, first in zip(late, early[1:], strict=False))
        )
        return list(zip(old, new, strict=False)) if is_paired else None

    def handover(self, pending: Instant, to: Schedule, now: Instant) -> Instant:
        """Return the fire time that replaces a pending one when the schedule `to` takes over.

        If the period's earlier time has already passed, its run keeps the pending time.
        """
        start = self.early.last_before(pending + 1)
        fire = None if start is None else to.next_after(start - 1)
        return fire if fire is not None and (fire >= pending or fire > now) else pending


def find_move(old: Timing, new: Timing, key: str, now: Instant) -> Move | None:
    """Return the move between two timings, or None unless each fire time moves within its day.

    >>> find_move(Timing("0 */6 * * *"), Timing("0 0,5,12,18 * * *"), "", 0).is_later
    False
    >>> find_move(Timing("0 2 * * *"), Timing("0 2,5 * * *"), "", 0) is None
    True
    """
    if old == new or old._replace(text=new.text) != new:
        return None
    zone = find_zone(old.timezone)
    midnight = first_instant_showing(zone, day_at(zone, now) * DAY_US)
    for is_later in (True, False):
        move = Move(schedule_of(old, key), schedule_of(new, key), is_later)
        pairs = move.pairs(midnight - 1)
        if pairs and all(day_at(zone, before) == day_at(zone, after) for before, after in pairs):
            return move
    return None


@dataclass(frozen=True, slots=True)
class AlternatingSchedule:
    """A schedule that has a move's new fire time in some periods, and the old one in the others.

    `uses_new` takes the start of a period.
    """

    move: Move
    uses_new: Callable[[Instant], bool]

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        if (fire := self._rest_of_period(instant)) is not None:
            return fire
        start = self.move.early.next_after(instant)
        return None if start is None else self._fire_time(start)

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        start = self.move.early.last_before(instant)
        if start is not None and self._fire_time(start) >= instant:
            start = self.move.early.last_before(start)
        return None if start is None else self._fire_time(start)

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        fires: list[Instant] = []
        fire = self.next_after(start)
        while fire is not None and fire <= end and len(fires) < limit:
            fires.append(fire)
            fire = self.next_after(fire)
        return fires

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        gained, lost = (self._rest_of_period(instant) is not None for instant in (start, end))
        return self.move.early.count(start, end) + gained - lost if start < end else 0

    def _rest_of_period(self, instant: Instant) -> Instant | None:
        """Return the fire time of the period that contains an instant, if it is still to come."""
        start = self.move.early.last_before(instant + 1)
        return fire if start is not None and (fire := self._fire_time(start)) > instant else None

    def _fire_time(self, start: Instant) -> Instant:
        schedule = self.move.new if self.uses_new(start) else self.move.old
        fire, following = schedule.next_after(start - 1), self.move.early.next_after(start)
        return start if fire is None or (following is not None and fire >= following) else fire

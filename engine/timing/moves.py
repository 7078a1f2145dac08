"""Schedules whose fire times move to other times of the same day, for good or in a trial.

Each fire time of the old schedule has one counterpart in the new one. Only one of the two fires.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from engine.core.clock import DAY_US, SECOND_US
from engine.core.ids import Instant
from engine.timing.cron import BETWEEN_MAX
from engine.timing.local_days import day_at, first_instant_showing
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule import Schedule
from engine.timing.zones import Zone, find_zone

CHECKED_FIRES: Final = 100
_CHECKED_US: Final = 800 * DAY_US


@dataclass(frozen=True, slots=True)
class Move:
    """A change from the schedule `old` to `new`, whose fire times are later or earlier."""

    old: Schedule
    new: Schedule
    zone: Zone
    is_later: bool

    def counterpart(self, fire: Instant) -> Instant | None:
        """Return the new time of an old fire time, or None if it has none, as on a closed day."""
        if self.is_later:
            moved, limit = self.new.next_after(fire - 1), self.old.next_after(fire)
        else:
            moved, limit = self.new.last_before(fire + 1), self.old.last_before(fire)
        if moved is None or day_at(self.zone, moved) != day_at(self.zone, fire):
            return None
        return moved if limit is None or abs(moved - fire) < abs(limit - fire) else None

    def pairs(self, after: Instant) -> list[tuple[Instant, Instant]] | None:
        """Return the coming old fire times with their new ones, or None unless they pair up."""
        old = self.old.between(after, after + _CHECKED_US, CHECKED_FIRES)
        pairs = [(fire, new) for fire in old if (new := self.counterpart(fire)) is not None]
        if not pairs or len(pairs) < len(old):
            return None
        return pairs if self.new.count(pairs[0][1] - 1, pairs[-1][1]) == len(pairs) else None


def find_move(old: Timing, new: Timing, key: str, now: Instant) -> Move | None:
    """Return the move between two timings, or None unless each fire time moves within its day.

    >>> find_move(Timing("0 */6 * * *"), Timing("0 0,5,12,18 * * *"), "", 0).is_later
    False
    >>> find_move(Timing("0 2 * * *"), Timing("0 2,5 * * *"), "", 0) is None
    True
    """
    if old == new or old._replace(text=new.text) != new:
        return None
    zone, before, after = find_zone(old.timezone), schedule_of(old, key), schedule_of(new, key)
    table = zone.grow((now + _CHECKED_US) // SECOND_US)
    clock_changes = (int(start) * SECOND_US for start in table.starts[1:])
    for at in (now, *(at for at in clock_changes if now < at < now + _CHECKED_US)):
        days = day_start(zone, at, -1) - 1, day_start(zone, at, 2) - 1
        if before.count(*days) != after.count(*days):
            return None
    moves = (Move(before, after, zone, is_later) for is_later in (True, False))
    return next((move for move in moves if move.pairs(day_start(zone, now) - 1)), None)


def switch_time(old: Schedule, new: Schedule, zone: Zone, decided: Instant) -> Instant:
    """Return until when a schedule applies, so that no run is repeated or lost when it is moved.

    Its fire times up to `decided` are settled. The next one moves, unless its new time has passed.
    """
    fire = old.next_after(decided)
    if fire is None:
        return decided
    start = day_start(zone, fire) - 1
    moved = new.between(start, day_start(zone, fire, 1) - 1, old.count(start, fire))
    return min(fire, moved[-1]) - 1 if moved and moved[-1] > decided else fire


def day_start(zone: Zone, instant: Instant, days_later: int = 0) -> Instant:
    """Return the start of an instant's local day, or of a day after it."""
    return first_instant_showing(zone, (day_at(zone, instant) + days_later) * DAY_US)


@dataclass(frozen=True, slots=True)
class AlternatingSchedule:
    """A move's old schedule, with the new time for each fire time that `is_moved` selects."""

    move: Move
    is_moved: Callable[[Instant], bool]

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        old = self.move.old
        fire = old.last_before(instant + 1) or old.next_after(instant)
        while fire is not None and self.time_of(fire) <= instant:
            fire = old.next_after(fire)
        return None if fire is None else self.time_of(fire)

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        old = self.move.old
        fire = old.next_after(instant - 1) or old.last_before(instant)
        while fire is not None and self.time_of(fire) >= instant:
            fire = old.last_before(fire)
        return None if fire is None else self.time_of(fire)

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
        if start >= end:
            return 0
        return self.move.old.count(start, end) + self._lead(end) - self._lead(start)

    def old_time(self, fire: Instant) -> Instant:
        """Return the time that a fire time has in the old schedule."""
        old = self.move.old
        nearest = old.last_before(fire + 1) if self.move.is_later else old.next_after(fire - 1)
        return nearest if nearest is not None and self.time_of(nearest) == fire else fire

    def _lead(self, instant: Instant) -> int:
        """Return by how many fire times this schedule is ahead of the old one: 1, 0 or -1."""
        last, following = self.move.old.last_before(instant + 1), self.move.old.next_after(instant)
        is_ahead = following is not None and self.time_of(following) <= instant
        return is_ahead - (last is not None and self.time_of(last) > instant)

    def time_of(self, fire: Instant) -> Instant:
        """Return when a fire time of the old schedule fires."""
        return (self.move.counterpart(fire) if self.is_moved(fire) else None) or fire


@dataclass(frozen=True, slots=True)
class SplicedSchedule:
    """The fire times of `past` up to `until`, followed by those of `present`."""

    past: Schedule
    until: Instant
    present: Schedule

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        fire = self.past.next_after(instant) if instant < self.until else None
        if fire is not None and fire <= self.until:
            return fire
        return self.present.next_after(max(instant, self.until))

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        fire = self.present.last_before(instant)
        if fire is not None and fire > self.until:
            return fire
        return self.past.last_before(min(instant, self.until + 1))

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        fires: list[Instant] = []
        for schedule, low, high in self._parts(start, end):
            fires += schedule.between(low, high, limit - len(fires))
        return fires

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        return sum(schedule.count(low, high) for schedule, low, high in self._parts(start, end))

    def _parts(self, start: Instant, end: Instant) -> list[tuple[Schedule, Instant, Instant]]:
        bounds = pairwise((start, min(max(start, self.until), end), end))
        parts = zip((self.past, self.present), bounds, strict=True)
        return [(schedule, low, high) for schedule, (low, high) in parts if low < high]

"""The `Schedule` protocol, and the schedule types that are not cron expressions.

Instants are whole microseconds since the epoch, UTC. Schedules are pure: they never read a clock,
and give the same result for the same instant on every node.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from operator import itemgetter
from typing import Final, Protocol

from engine.core.ids import Instant
from engine.timing.cron import BETWEEN_MAX

Span = tuple[Instant, Instant]
"""A period with an inclusive start and an exclusive end."""
_FIRST: Final = -(1 << 62)
_LAST: Final = 1 << 62


class Schedule(Protocol):
    """The fire times of a job."""

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end, without enumerating them."""


@dataclass(frozen=True, slots=True)
class Every:
    """A schedule that fires `phase_us` after each multiple of its period since the epoch.

    Its fire times therefore do not depend on which node is the leader, or when that node started.
    """

    period_us: int
    phase_us: int = 0

    def next_after(self, instant: Instant) -> Instant:
        """Return the first fire time strictly after `instant`."""
        return instant + self.period_us - (instant - self.phase_us) % self.period_us

    def last_before(self, instant: Instant) -> Instant:
        """Return the last fire time strictly before `instant`."""
        return self.next_after(instant - 1) - self.period_us

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end."""
        fires = range(self.next_after(start), end + 1, self.period_us)
        return list(fires[:limit])

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        first, last = ((at - self.phase_us) // self.period_us for at in (start, end))
        return max(0, last - first)


@dataclass(frozen=True, slots=True)
class Once:
    """A schedule with a single fire time."""

    at: Instant

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the single fire time if it is after `instant`, else None."""
        return self.at if self.at > instant else None

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the single fire time if it is before `instant`, else None."""
        return self.at if self.at < instant else None

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the single fire time t in a list if start < t <= end, else an empty list."""
        return [self.at] if start < self.at <= end and limit > 0 else []

    def count(self, start: Instant, end: Instant) -> int:
        """Return 1 if the single fire time t has start < t <= end, else 0."""
        return int(start < self.at <= end)


@dataclass(frozen=True, slots=True)
class Never:
    """A schedule without fire times, for a job that only runs when it is triggered."""

    def next_after(self, _instant: Instant) -> Instant | None:
        return None

    def last_before(self, _instant: Instant) -> Instant | None:
        return None

    def between(self, _start: Instant, _end: Instant, _limit: int = BETWEEN_MAX) -> list[Instant]:
        return []

    def count(self, _start: Instant, _end: Instant) -> int:
        return 0


def starting_at(schedule: Schedule, start: Instant) -> BoundedSchedule:
    """Return a schedule without the fire times before `start`."""
    return BoundedSchedule(schedule, ((start, _LAST),))


def excluding_spans(schedule: Schedule, spans: tuple[Span, ...]) -> Schedule:
    """Return a schedule without the fire times in `spans`, which ascend and do not touch.

    >>> excluding_spans(Every(10), ((20, 41),)).between(0, 60)
    [10, 50, 60]
    """
    starts = [_FIRST, *(end for _, end in spans)]
    ends = [*(start for start, _ in spans), _LAST]
    return BoundedSchedule(schedule, tuple(zip(starts, ends, strict=True)))


@dataclass(frozen=True, slots=True)
class BoundedSchedule:
    """A schedule limited to the fire times in `spans`, which ascend and do not touch."""

    schedule: Schedule
    spans: tuple[Span, ...]

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        for start, end in self.spans[bisect_right(self.spans, instant + 1, key=itemgetter(1)) :]:
            fire = self.schedule.next_after(max(instant, start - 1))
            if fire is None or fire < end:
                return fire
        return None

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        started_count = bisect_right(self.spans, instant - 1, key=itemgetter(0))
        for start, end in reversed(self.spans[:started_count]):
            fire = self.schedule.last_before(min(instant, end))
            if fire is None or fire >= start:
                return fire
        return None

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        fires: list[Instant] = []
        for low, high in self._common(start, end):
            fires += self.schedule.between(low, high, limit - len(fires))
        return fires

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        return sum(self.schedule.count(low, high) for low, high in self._common(start, end))

    def _common(self, start: Instant, end: Instant) -> list[Span]:
        """Intersect the spans with start < t <= end, as pairs with the same kind of bounds."""
        pairs = [(max(start, first - 1), min(end, last - 1)) for first, last in self.spans]
        return [(low, high) for low, high in pairs if low < high]

"""Fire times that stay where they were decided, although their calendar has changed since."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from engine.core.ids import Instant
from engine.timing.cron import BETWEEN_MAX
from engine.timing.schedule import Schedule


@dataclass(frozen=True, slots=True)
class PinnedSchedule:
    """A schedule with further fire times. `pinned` maps original times to these, or to None."""

    schedule: Schedule
    pinned: dict[Instant, Instant | None]

    def next_after(self, instant: Instant) -> Instant | None:
        """Return the first fire time strictly after `instant`, or None if there is none."""
        fires = self._with_pins([self.schedule.next_after(instant)])
        return min((fire for fire in fires if fire > instant), default=None)

    def last_before(self, instant: Instant) -> Instant | None:
        """Return the last fire time strictly before `instant`, or None if there is none."""
        fires = self._with_pins([self.schedule.last_before(instant)])
        return max((fire for fire in fires if fire < instant), default=None)

    def between(self, start: Instant, end: Instant, limit: int = BETWEEN_MAX) -> list[Instant]:
        """Return the earliest `limit` fire times t with start < t <= end, ascending."""
        fires = self._with_pins(self.schedule.between(start, end, limit))
        return sorted(fire for fire in fires if start < fire <= end)[:limit]

    def count(self, start: Instant, end: Instant) -> int:
        """Return the number of fire times t with start < t <= end."""
        added = {fire for fire in self._with_pins([]) if start < fire <= end}
        if added:
            added -= set(self.schedule.between(min(added) - 1, max(added)))
        return self.schedule.count(start, end) + len(added)

    def _with_pins(self, fires: Iterable[Instant | None]) -> set[Instant]:
        return {fire for fire in (*fires, *self.pinned.values()) if fire is not None}

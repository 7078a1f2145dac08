"""Plans made in advance for a fire time that is about to arrive.

Nothing is claimed before its time. Claims are compare-and-set, so the state machine ignores a plan
that has lost a race by then. However, it trusts the planner about which fire time *follows* a
claim, so a plan is discarded if a job, calendar or pause changes after it was made.
"""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant, JobId
from engine.scheduler.planner import Plan
from engine.state.messages import Committed

AHEAD_US: Final = 750_000
"""How long before a fire time its runs are planned."""

Planned = tuple[list[JobId], Plan]


class AdvancePlans:
    """The plans made in advance for one fire time, `at`, which is None if there are no plans."""

    def __init__(self) -> None:
        self.at: Instant | None = None
        self._plans: list[Planned] = []
        self._abandoned_at: Instant | None = None
        self._started_at: Instant | None = None

    def can_plan(self, fire_us: Instant, now: Instant) -> bool:
        """Return whether a fire time may be planned now. Only one is planned ahead at a time."""
        return (
            now < fire_us <= now + AHEAD_US
            and fire_us != self._abandoned_at
            and self.at in (None, fire_us)
        )

    @property
    def is_empty(self) -> bool:
        """Whether no plans have been made in advance."""
        return not self._plans

    def add(self, fire_us: Instant, jobs: list[JobId], plan: Plan) -> None:
        """Store a plan until its fire time."""
        self.at = fire_us
        self._plans.append((jobs, plan))

    def is_due(self, now: Instant) -> bool:
        """Return whether the fire time that was planned in advance has arrived."""
        return self.at is not None and self.at <= now

    def pop(self, now: Instant) -> list[Planned]:
        """Remove and return the plans made in advance, once their fire time has arrived.

        The first plan is returned on its own, and then all the others.
        """
        if not self.is_due(now):
            return []
        if self._started_at == self.at or len(self._plans) == 1:
            return self.drop()
        self._started_at = self.at
        return [self._plans.pop(0)]

    def drop(self) -> list[Planned]:
        """Remove and return all scheduling plans that were made in advance."""
        plans, self._plans, self.at = self._plans, [], None
        return plans

    def is_changed_by(self, committed: Committed) -> bool:
        """Return whether a log entry invalidates the scheduling plans made in advance.

        If it does, their fire time is not planned in advance again.
        """
        if self.at is None or not any(kind.RESCHEDULES for kind in committed.event_types):
            return False
        self._abandoned_at = self.at
        return True

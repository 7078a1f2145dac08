"""Which fire times other regions run, as this one knows them."""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Final

from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.ids import Instant, JobId
from engine.federation.peer import Peer
from engine.federation.turns import Elsewhere, turn_of
from engine.federation.whereabouts import chooser
from engine.model.job import Job
from engine.state.view import View

BEGINS: Final = "this region has only begun to look for the others"
BEHIND_MAX: Final = 200
"""Of so many jobs other regions are told one by one that they are behind."""


class RegionTurns:
    """See the module.

    Args:
        view: where placements are known, and what the regions agreed on.
        clock: the cluster's time.
        on_change: told when this region may run jobs again.
    """

    def __init__(self, view: View, clock: Clock, on_change: Callable[[], None]):
        self._view = view
        self._clock = clock
        self._known: tuple[object, ...] = (-1, None, False)
        self.on_change = on_change
        self.peer: Peer | None = None
        """This region's part in agreeing; without it, it runs nothing that regions share."""

    def is_changed(self) -> bool:
        """Whether another answer may hold than when this was asked last."""
        view, before = self._view, self._known
        holds = self.peer is not None and self.peer.holds and not self.peer.looks
        self._known = view.resource_changes, view.register.value, holds
        return before != self._known

    def elsewhere(self, job: Job, first: Instant, now: Instant) -> Elsewhere | None:
        """Which fire times of a job from `first` on are not run here."""
        where, peer = self._view.whereabouts, self.peer
        if where.is_open(job.spec):
            return None
        if reason := where.barred(job.spec):
            return Elsewhere(now, reason)
        placing = where.placing(job.spec)
        if peer is None or peer.looks:
            is_shared = placing is not None or where.is_shared(job.spec)
            return Elsewhere(0, BEGINS, is_own=True) if is_shared else None
        if placing is None:
            return None
        return turn_of(
            job.id,
            first,
            now,
            region=peer.name,
            membership=self._view.register.value,
            holds=peer.holds,
            choose=chooser(placing, job),
            said=peer.said,
        )

    def decided(self) -> tuple[Instant, tuple[tuple[JobId, Instant], ...]]:
        """Up to when fire times are decided that are this region's, but for jobs that are behind.

        These come with their first one: their run before is not over, or they are paused.
        """
        now = self._clock.now_us()
        due = sorted((at, key) for key, at in self._view.next_fires().items() if at <= now)
        mine = ((at, key) for at, key in reversed(due) if self._is_mine(key, at, now))
        behind = tuple((key, at) for at, key in islice(mine, BEHIND_MAX))
        others = [at for at, _ in mine]
        return (others[-1] - 1 if others else now), behind

    def _is_mine(self, key: JobId, first: Instant, now: Instant) -> bool:
        job = self._view.job(key)
        try:
            there = None if job is None else self.elsewhere(job, first, now)
        except Exception as error:
            report_item_failure("job", key, error)
            return True  # its fire time is not decided, so it must be reported as behind
        return there is None or there.is_own

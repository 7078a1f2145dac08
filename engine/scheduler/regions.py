"""Determines for the scheduler which scheduled times this region must not run."""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import TYPE_CHECKING, Final

from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.ids import Instant, JobId
from engine.federation.assignments import Handoff
from engine.federation.job_locator import chooser
from engine.federation.peer import Peer
from engine.federation.turns import (
    RunElsewhere,
    unconfirmed_before,
    unconfirmed_turn,
    was_interrupted,
)
from engine.model.jobs.job import Job
from engine.model.runs.reason import Reason
from engine.state.view import View

if TYPE_CHECKING:
    from engine.scheduler.handoffs import HandoffService

WAIT: Final = RunElsewhere(0, is_own=True)
"""The decision that leaves a scheduled time due, because it may still be this region's."""
BEHIND_MAX: Final = 200
"""The most lagging jobs that one region heartbeat lists."""


class RegionRouter:
    """Decides for each due job whether it runs in this region.

    Args:
        view: the state, with the placements and what the regions agreed on.
        clock: the cluster time.
        on_change: called when this region may run jobs again.

    Attributes:
        peer: this region's side of the membership protocol. Without it, no shared job runs here.
        handoffs: follows the reports of the other regions.
    """

    def __init__(self, view: View, clock: Clock, on_change: Callable[[], None]):
        self._view = view
        self._clock = clock
        self._last_inputs: tuple[object, ...] = (-1, None, False)
        self.on_change = on_change
        self.peer: Peer | None = None
        self.handoffs: HandoffService | None = None

    def is_changed(self) -> bool:
        """Return whether jobs' assignment to regions may have changed since the last call."""
        view, before = self._view, self._last_inputs
        holds = self.peer is not None and self.peer.holds and not self.peer.is_discovering
        self._last_inputs = view.resource_changes, view.register.value, holds
        return before != self._last_inputs

    def runs_elsewhere(self, job: Job, first: Instant, now: Instant) -> RunElsewhere | None:
        """Return a job's fire times from `first` onward that do not run in this region, if any."""
        whereabouts, peer = self._view.locator, self.peer
        if whereabouts.is_open(job.spec):
            return None
        placing, handoff = whereabouts.placement(job.spec), self._view.replicated.handoff(job.id)
        if placing is None and (reason := whereabouts.residency_violation(job.spec)):
            return RunElsewhere(now, f"missed: {reason}", code=Reason.TOO_LATE)
        if peer is None or peer.is_discovering:
            return WAIT if placing or handoff or whereabouts.is_shared(job.spec) else None
        if placing is None:
            if handoff is None or handoff.handles(first):
                return None
            return self._handoff_outcome(job, handoff, first, now)
        membership, choose = self._view.register.value, chooser(placing, job)
        if not membership.hands_off:
            if whereabouts.is_withheld(job):
                reason = whereabouts.residency_violation(job.spec)
                return (
                    RunElsewhere(now, f"missed: {reason}", code=Reason.TOO_LATE) if reason else None
                )
            return unconfirmed_turn(
                job.id,
                first,
                now,
                region=peer.name,
                membership=membership,
                holds=peer.holds,
                choose=choose,
                said=peer.last_reported,
            )
        if earlier := unconfirmed_before(job.id, first, peer.name, membership, choose):
            return earlier
        if handoff is None:
            return (
                None
                if whereabouts.is_local(job) and not whereabouts.residency_violation(job.spec)
                else WAIT
            )
        if not handoff.handles(first):
            return self._handoff_outcome(job, handoff, first, now)
        return None if self._may_run(peer, job, handoff, first) else WAIT

    def _may_run(self, peer: Peer, job: Job, handoff: Handoff, first: Instant) -> bool:
        """Return whether a job that is active in this region may still run here."""
        view, regions_of = self._view, handoff.assignment.regions
        register = view.register
        if view.locator.residency_violation(job.spec) or peer.name not in regions_of(
            register.value.members
        ):
            return False
        if handoff.ballot != register.accepted and was_interrupted(
            first, peer.name, register.value, regions_of
        ):
            return False
        return peer.holds or not view.replicated.is_copied(job)

    def _handoff_outcome(
        self, job: Job, handoff: Handoff, first: Instant, now: Instant
    ) -> RunElsewhere:
        return self.handoffs.outcome(job, handoff, first, now) if self.handoffs else WAIT

    def decided_until(self) -> tuple[Instant, tuple[tuple[JobId, Instant], ...]]:
        """Return up to when this region has run or skipped its fire times, and the lagging jobs.

        Each lagging job comes with its first undecided time. It lags because its previous run is
        unfinished or it is paused.
        """
        now = self._clock.now_us()
        due = sorted(
            (fire_us, key) for key, fire_us in self._view.next_fires().items() if fire_us <= now
        )
        local = (
            (fire_us, key) for fire_us, key in reversed(due) if self._is_mine(key, fire_us, now)
        )
        behind = tuple((key, fire_us) for fire_us, key in islice(local, BEHIND_MAX))
        unlisted = [fire_us for fire_us, _ in local]
        return (unlisted[-1] - 1 if unlisted else now), behind

    def _is_mine(self, key: JobId, first: Instant, now: Instant) -> bool:
        job = self._view.job(key)
        try:
            remote = None if job is None else self.runs_elsewhere(job, first, now)
        except Exception as error:
            report_item_failure("job", key, error)
            return True  # its fire time is not decided, so it must be reported as behind
        return remote is None or remote.is_own

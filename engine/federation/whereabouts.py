"""Where jobs run, as this cluster knows it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import NamedTuple, Protocol

from engine.core.ids import JobId
from engine.federation.assignments import Handoff
from engine.federation.members import Member, Membership
from engine.federation.placing import Choice, Placements, Placing, choose, kept_out
from engine.model.job import Job, JobSpec
from engine.model.resource import PLACEMENT, REGION, Resource


class _Known(NamedTuple):
    """What people said, after so many changes of it: this cluster's own region, and others."""

    changes: int
    placements: Placements
    region: str
    country: str
    has_others: bool
    is_unconstrained: bool = True


class Copies(Protocol):
    """What the state knows about the copies of jobs in other regions."""

    def handoff(self, job: JobId) -> Handoff | None:
        """This region's record of a shared job."""
        ...

    @property
    def has_handoffs(self) -> bool:
        """Whether any job has such a record."""
        ...

    def is_local(self, job: Job, region: str) -> bool:
        """Whether a job comes from this region."""
        ...

    def is_withheld(self, job: Job) -> bool:
        """Whether a job cannot be offered to other regions."""
        ...


class Whereabouts:
    """Answers where a job may run, and where it does.

    Args:
        resources: gives those of a kind.
        changes: counts how often any of them changed.
        membership: what the regions agreed on.
        copies: what is known about the other regions' copies of jobs.
    """

    def __init__(
        self,
        resources: Callable[[str], Iterable[Resource]],
        changes: Callable[[], int],
        membership: Callable[[], Membership],
        copies: Copies,
    ):
        self._copies = copies
        self._resources = resources
        self._changes = changes
        self._membership = membership
        self._known = _Known(-1, Placements(()), "", "", has_others=False)

    def _now(self) -> _Known:
        changes = self._changes()
        if self._known.changes != changes:
            regions = sorted(self._resources(REGION), key=lambda one: one.name)
            own = next((one for one in regions if not one.body.get("connection")), None)
            placements = Placements(self._resources(PLACEMENT))
            self._known = _Known(
                changes,
                placements,
                own.name if own else "",
                own.body.get("country", "") if own else "",
                has_others=own is not None and len(regions) > 1,
                is_unconstrained=not (regions or placements or self._copies.has_handoffs),
            )
        return self._known

    @property
    def region(self) -> str:
        """What this cluster is called: the region that people reach by no connection; or empty."""
        return self._now().region

    def is_open(self, spec: JobSpec) -> bool:
        """Whether regions have no bearing on a job."""
        return spec.region_config is None and self._now().is_unconstrained

    def is_shared(self, spec: JobSpec) -> bool:
        """Whether other regions may run a job, as people have said."""
        known = self._now()
        return known.has_others and known.placements.placing_of(spec) is not None

    def placing(self, spec: JobSpec) -> Placing | None:
        """What is said of where a job may run; None where regions do not share it."""
        known = self._now()
        is_alone = len(self._membership().members) < 2 or not known.region
        return None if is_alone else known.placements.placing_of(spec)

    def choice(self, job: Job) -> Choice | None:
        """Which regions run a job; None where they do not share it."""
        placing = self.placing(job.spec)
        if placing is None:
            return None
        membership = self._membership()
        if handoff := self._copies.handoff(job.id):
            return handoff.assignment.explain(placing, membership.members)
        wanted = chooser(placing, job)(membership.members)
        stays = self.is_local(job) if membership.hands_off else self.is_withheld(job)
        if stays and not self.barred(job.spec):
            return Choice((self.region,), wanted.owner, "no other region has confirmed it")
        if membership.hands_off:
            return Choice((), wanted.owner, "this region has no report on it yet")
        return wanted

    def other_runners(self, job: Job) -> tuple[str, ...]:
        """The regions that run a job instead of this one."""
        choice = self.choice(job)
        return () if choice is None or self.region in choice.regions else choice.regions

    @property
    def hands_off(self) -> bool:
        """Whether this cluster is a region of a federation that moves jobs by handoffs."""
        return self._membership().hands_off and bool(self.region)

    def is_local(self, job: Job) -> bool:
        """Whether a job comes from this region, where it runs until it is handed off."""
        return self._copies.is_local(job, self.region)

    def is_withheld(self, job: Job) -> bool:
        """Whether a job cannot be offered to other regions."""
        return self._copies.is_withheld(job)

    def barred(self, spec: JobSpec) -> str:
        """Why nothing of a job may be sent from this cluster; empty where it may."""
        known = self._now()
        return kept_out(spec, known.placements.placing_of(spec), known.country)


def chooser(placing: Placing, job: Job) -> Callable[[Sequence[Member]], Choice]:
    """Says which of some regions run a job."""
    return partial(choose, placing, f"{job.namespace}/{job.name}")

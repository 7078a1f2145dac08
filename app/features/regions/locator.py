"""Determines in which regions each multi-region job runs, and why."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.ids import JobId
from engine.federation.region_choice import RegionChoice
from engine.model.jobs.job import Job, JobSpec
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.regions.schemas import PlacedJob

NOWHERE: Final = "-"
"""The region filter for jobs that no region may run at the moment."""


class JobLocation(NamedTuple):
    """The regions in which a multi-region job runs while it is enabled."""

    job: Job
    placement: str
    choice: RegionChoice

    def document(self) -> PlacedJob:
        """Return the regions in which the job runs, in the form that the API returns."""
        return {
            "job": f"{self.job.namespace}/{self.job.name}",
            "enabled": self.job.enabled,
            "placement": self.placement,
            "owner": self.choice.owner,
            "regions": [*self.choice.regions],
            "why": self.choice.reason,
        }


class RegionJobCounts(NamedTuple):
    """Counts of enabled multi-region jobs: in total, with no region to run in, and by region.

    `elsewhere` gives, for each region, how many of its own jobs run in each other region.
    """

    jobs: int
    nowhere: int
    runs: Counter[str]
    elsewhere: Mapping[str, Counter[str]]


_PlacementChoice = tuple[str, RegionChoice]


class _LocationCache:
    """Cache of which regions run each job, until regions, placement rules or handoffs change."""

    def __init__(self, view: View):
        self.changes = view.resource_changes
        self.regions = view.register.value
        self.handoffs = view.replicated.handoffs_entry
        self.jobs: dict[JobId, tuple[JobSpec, _PlacementChoice | None]] = {}
        self.equals: dict[_PlacementChoice, _PlacementChoice] = {}
        """Interned results, because many jobs run in the same regions for the same reason."""
        self.counted: tuple[Sequence[Job], RegionJobCounts] | None = None


class JobLocator:
    """Computes and caches in which regions jobs run, as users list many every few seconds.

    Args:
        view: the cluster state, with the placements and the agreed region membership.
    """

    def __init__(self, view: View):
        self._view = view
        self._cache = _LocationCache(view)

    def _current(self) -> _LocationCache:
        view, cache = self._view, self._cache
        is_same = (
            cache.changes == view.resource_changes
            and cache.regions is view.register.value
            and cache.handoffs == view.replicated.handoffs_entry
        )
        if not is_same:
            self._cache = cache = _LocationCache(view)
        return cache

    def locate_jobs(self, jobs: Iterable[Job]) -> Iterator[JobLocation]:
        """Yield the location of each of these jobs that regions share. Thread-safe."""
        view, cache = self._view, self._current()
        for job in jobs:
            spec, location = cache.jobs.get(job.id, (None, None))
            if spec is not job.spec:
                location = None
                placing = view.locator.placement(job.spec)
                if placing is not None and (choice := view.locator.choice(job)) is not None:
                    location = placing.name, choice
                    location = cache.equals.setdefault(location, location)
                cache.jobs[job.id] = (job.spec, location)
            if location is not None:
                yield JobLocation(job, *location)

    def counts(self, jobs: Sequence[Job]) -> RegionJobCounts:
        """Count the multi-region jobs by region, caching the result for the same list of jobs."""
        cache = self._current()
        if cache.counted is not None and cache.counted[0] is jobs:
            return cache.counted[1]
        choices = Counter(
            location.choice for location in self.locate_jobs(jobs) if location.job.enabled
        )
        runs: Counter[str] = Counter()
        elsewhere: dict[str, Counter[str]] = defaultdict(Counter)
        for choice, count in choices.items():
            per_region = dict.fromkeys(choice.regions, count)
            runs.update(per_region)
            if choice.owner not in choice.regions:
                elsewhere[choice.owner].update(per_region)
        nowhere = sum(count for choice, count in choices.items() if not choice.regions)
        result = RegionJobCounts(choices.total(), nowhere, runs, elsewhere)
        cache.counted = jobs, result
        return result

    def search(
        self,
        view: View,
        ref: str = "",
        *,
        words: str = "",
        region: str = "",
        owner: str = "",
        namespace: str = "",
    ) -> list[JobLocation]:
        """Return the regions that run one job or each matching job, sorted by job name.

        Args:
            view: the state that the caller may see.
            ref: the name or ID of a single job.
            words: search terms that must all occur in `namespace/name`.
            region: only jobs that run in this region, or NOWHERE.
            owner: only jobs that this region owns.
            namespace: only jobs in this namespace.
        """
        named = [match for match in [view.job(ref)] if match] if ref else None
        jobs = view.jobs_by_name() if named is None else named
        if namespace:
            jobs = [job for job in jobs if job.namespace == namespace]
        for term in words.casefold().split():
            jobs = [job for job in jobs if term in f"{job.namespace}/{job.name}".casefold()]
        return [
            location
            for location in self.locate_jobs(jobs)
            if region in ("", *(location.choice.regions or [NOWHERE]))
            and owner in ("", location.choice.owner)
        ]

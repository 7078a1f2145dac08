"""Where jobs run that regions share, and why there."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from engine.core.ids import JobId
from engine.federation.placing import Choice
from engine.model.job import Document, Job, JobSpec
from engine.state.view import View

NOWHERE: Final = "-"
"""In place of a region: jobs that no region may run now."""


class Placed(NamedTuple):
    """Where a job runs, while it is enabled."""

    job: Job
    placement: str
    choice: Choice

    def document(self) -> Document:
        """As people read it."""
        return {
            "job": f"{self.job.namespace}/{self.job.name}",
            "enabled": self.job.enabled,
            "placement": self.placement,
            "owner": self.choice.owner,
            "regions": [*self.choice.regions],
            "why": self.choice.reason,
        }


class Counts(NamedTuple):
    """Of enabled jobs that regions share: all, those that run nowhere, and how many run where.

    `elsewhere` has by region how many of its own jobs run in which others.
    """

    jobs: int
    nowhere: int
    runs: Counter[str]
    elsewhere: Mapping[str, Counter[str]]


_Found = tuple[str, Choice]


class _Known:
    """What was worked out while the regions and all placements were the same."""

    def __init__(self, view: View):
        self.changes = view.resource_changes
        self.regions = view.register.value
        self.handoffs = view.replicated.handoffs_entry
        self.jobs: dict[JobId, tuple[JobSpec, _Found | None]] = {}
        self.equals: dict[_Found, _Found] = {}
        """Many jobs run in the same regions for the same reason, and share one note of it."""
        self.counted: tuple[Sequence[Job], Counts] | None = None


class Atlas:
    """Works out once where a job runs, since people look at many jobs every few seconds.

    Args:
        view: where placements are known, and what the regions agreed on.
    """

    def __init__(self, view: View):
        self._view = view
        self._known = _Known(view)

    def _current(self) -> _Known:
        view, known = self._view, self._known
        is_same = (
            known.changes == view.resource_changes
            and known.regions is view.register.value
            and known.handoffs == view.replicated.handoffs_entry
        )
        if not is_same:
            self._known = known = _Known(view)
        return known

    def placed(self, jobs: Iterable[Job]) -> Iterator[Placed]:
        """Those of the jobs that regions share; in any thread."""
        view, known = self._view, self._current()
        for job in jobs:
            spec, found = known.jobs.get(job.id, (None, None))
            if spec is not job.spec:
                found = None
                placing = view.whereabouts.placing(job.spec)
                if placing is not None and (choice := view.whereabouts.choice(job)) is not None:
                    found = placing.name, choice
                    found = known.equals.setdefault(found, found)
                known.jobs[job.id] = (job.spec, found)
            if found is not None:
                yield Placed(job, *found)

    def counts(self, jobs: Sequence[Job]) -> Counts:
        """What the jobs come to; the same ones are counted once."""
        known = self._current()
        if known.counted is not None and known.counted[0] is jobs:
            return known.counted[1]
        choices = Counter(one.choice for one in self.placed(jobs) if one.job.enabled)
        runs: Counter[str] = Counter()
        elsewhere: dict[str, Counter[str]] = defaultdict(Counter)
        for choice, count in choices.items():
            some = dict.fromkeys(choice.regions, count)
            runs.update(some)
            if choice.owner not in choice.regions:
                elsewhere[choice.owner].update(some)
        nowhere = sum(count for choice, count in choices.items() if not choice.regions)
        found = Counts(choices.total(), nowhere, runs, elsewhere)
        known.counted = jobs, found
        return found

    def search(
        self, view: View, ref: str = "", *, words: str = "", region: str = "", owner: str = ""
    ) -> list[Placed]:
        """By the names of the jobs: one of them, or all that match.

        Args:
            view: what the caller may see.
            ref: names the one.
            words: all are found in `namespace/name`.
            region: runs them, or NOWHERE.
            owner: the region whose they are.
        """
        named = [found for found in [view.job(ref)] if found] if ref else None
        jobs = view.jobs_by_name() if named is None else named
        for word in words.casefold().split():
            jobs = [job for job in jobs if word in f"{job.namespace}/{job.name}".casefold()]
        return [
            one
            for one in self.placed(jobs)
            if region in ("", *(one.choice.regions or [NOWHERE]))
            and owner in ("", one.choice.owner)
        ]

"""All jobs of a node by what they are called, say, call and do; kept as they change."""

from __future__ import annotations

import time
from array import array
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import islice
from threading import Lock, Thread
from typing import Final

import numpy as np

from app.workbench.search.columns import Column
from app.workbench.search.filters import Filter
from app.workbench.search.index import Flags, TextIndex
from app.workbench.search.meanings import Meanings
from app.workbench.search.rhythm import NIGHTLY, rhythm_of, span_of
from engine.core.containment import contained
from engine.core.ids import JobId
from engine.core.supervisor import supervised_thread
from engine.guard.places import Places
from engine.model.job import Job
from engine.model.redaction import redacted_url
from engine.state.view import View
from engine.timing.parse import Timing

PORTION: Final = 10_000
"""So many jobs are read at once, which takes a third of a second."""
PAUSE_S: Final = 0.01
GONE_MAX: Final = 1_000
"""So many former versions of jobs are kept in any case, and otherwise as many as there are jobs."""
TEAMS: Final = ("team", "owner")
"""The tags that say whose a job is."""
OWN_TAGS: Final = "chronos-"
"""Begins the names of tags that programs write for themselves."""
PASSING_AWAY: Final = ("state", "since")
"""Filters for what a run may change: see `results.py`."""


class JobTable:
    """Jobs by number, a new one for each version of a job; see the module."""

    def __init__(self, meanings: Meanings) -> None:
        self.texts = TextIndex(meanings)
        self.jobs: list[Job] = []
        self.numbers: dict[JobId, int] = {}
        self._is_current = array("B")
        self._namespaces = Column[str]()
        self._tags = Column[tuple[tuple[str, str], ...]]()
        self._targets = Column[str]()
        self._timings = Column[Timing]()
        self._periods = array("q")
        self._nightly = array("B")
        self._workflows = Column[bool]()

    def put(self, job: Job) -> None:
        """Take in a job; an earlier version of it counts no more."""
        self.remove(job.id)
        spec, tags, targets = job.spec, _tags_of(job), _targets_of(job)
        said = " ".join(f"{key} {value}" for key, value in tags)
        more = f"{spec.description} {spec.namespace} {said} {spec.protocol} {targets}"
        self.numbers[job.id] = self.texts.add(spec.name, more)
        self.jobs.append(job)
        self._is_current.append(1)
        self._namespaces.add(spec.namespace)
        self._tags.add(tags)
        self._targets.add(f"{spec.protocol} {targets}")
        self._timings.add(spec.timing)
        self._workflows.add(spec.is_workflow)

    def remove(self, job_id: JobId) -> None:
        """Forget a job, if it is there."""
        number = self.numbers.pop(job_id, None)
        if number is not None:
            self._is_current[number] = 0
            self.texts.forget(number)

    def seen_in(self, places: Places) -> Flags:
        """The jobs of some namespaces."""
        return self._namespaces.where(places.__contains__) & np.array(self._is_current, np.bool_)

    def having(self, key: str, value: str) -> Flags:
        """The jobs with a value that a filter wants; of a team, those whose tags say so."""
        if key == "namespace":
            return self._namespaces.where(lambda name: name.lower() == value)
        if key == "team":
            return self._tags.where(lambda tags: any((one, value) in tags for one in TEAMS))
        if key == "tag":
            name, _, wanted = value.partition("=")
            return self._tags.where(
                lambda tags: any(one == name and wanted in ("", other) for one, other in tags)
            )
        if key == "target":
            return self._targets.where(lambda targets: value in targets)
        if key == "rhythm":
            return self._fires(value)
        if key == "kind":
            return self._workflows.where(lambda is_workflow: is_workflow or value != "workflow")
        raise AssertionError(key)

    def _fires(self, wanted: str) -> Flags:
        """The jobs that fire so; how often is found out when somebody first asks."""
        known = self._timings.values
        for timing in known[len(self._periods) :]:
            rhythm = rhythm_of(timing)
            self._periods.append(rhythm.period_s)
            self._nightly.append(rhythm.is_nightly)
        least, most = span_of(wanted)
        periods = np.array(self._periods)
        fitting = (least <= periods) & (periods <= most)
        if wanted == NIGHTLY:
            fitting &= np.array(self._nightly, np.bool_)
        return self._timings.having(fitting)

    def passing(self, filters: Iterable[Filter]) -> Flags:
        """The jobs that pass the filters which ask for what they are, not for how they do."""
        passing = np.ones(len(self.jobs), np.bool_)
        for one in filters:
            if one.key not in PASSING_AWAY and (one.key != "kind" or one.value == "workflow"):
                passing &= self.having(one.key, one.value)
        return passing


class Jobs:
    """The table of a view's jobs, brought up to date whenever it is asked for.

    Whoever asks first waits for `PORTION` of them, and a thread reads the others.

    Args:
        view: has all jobs.
        meanings: of their texts.

    Attributes:
        is_whole: whether the table has all jobs.
    """

    def __init__(self, view: View, meanings: Meanings):
        self._view = view
        self._meanings = meanings
        self._lock = Lock()
        self._seen: Sequence[Job] = ()
        self._known: dict[JobId, Job] = {}
        self._table = JobTable(meanings)
        self._former: list[JobTable] = []
        self._reading: Thread | None = None
        self.is_whole = True

    @contextmanager
    def table(self) -> Iterator[JobTable]:
        """The table, for one caller at a time."""
        with self._lock:
            self._follow()
            if not self.is_whole and (self._reading is None or not self._reading.is_alive()):
                self._reading = supervised_thread("search-index", self.read)
                self._reading.start()
            yield self._table

    def read(self) -> None:
        """Take in all jobs; others may ask meanwhile."""
        while True:
            with self._lock:
                self._follow()
                if self.is_whole:
                    return
            time.sleep(PAUSE_S)

    def _follow(self) -> None:
        """Take in what changed, as far as that is one portion."""
        jobs = self._view.jobs()
        if jobs is self._seen:
            return
        if len(self._table.jobs) > 2 * len(jobs) + GONE_MAX:
            self._former.append(self._table)
            self._table, self._known = JobTable(self._meanings), {}
        known = self._known
        fresh = [*islice((job for job in jobs if known.get(job.id) is not job), PORTION)]
        for job in fresh:
            known[job.id] = job
            with contained("job", job.id):
                self._table.put(job)
        self.is_whole = len(fresh) < PORTION
        if not self.is_whole:
            return
        if len(known) > len(jobs):
            for gone in known.keys() - {job.id for job in jobs}:
                del known[gone]
                self._table.remove(gone)
        while self._former:  # not before: what both have need not be learned again
            self._former.pop().texts.close()
        self._seen = jobs


def _tags_of(job: Job) -> tuple[tuple[str, str], ...]:
    tags = job.spec.tags
    return tuple(
        (key.lower(), value.lower()) for key, value in tags.items() if not key.startswith(OWN_TAGS)
    )


def _targets_of(job: Job) -> str:
    """What it reaches, without what a URL is asked with."""
    urls = {redacted_url(part.url).partition("?")[0] for part in job.spec.parts}
    return " ".join(sorted(urls)).lower()

"""Reads from the history which schedules jobs had, and when they were enabled."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection
from functools import cached_property
from typing import NamedTuple

import orjson

from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.document import parse_timing
from engine.model.jobs.job import Job, JobSpec


class JobChange(NamedTuple):
    """A version of a job, with its document as JSON."""

    at_us: Instant
    is_enabled: bool
    document: str


class PastSchedules:
    """The earlier schedules of some jobs. Reading them blocks, and waits until one is needed."""

    def __init__(self, history: Readable, job_ids: Collection[JobId]):
        self._history, self._job_ids = history, [*job_ids]

    @cached_property
    def changes(self) -> dict[JobId, list[JobChange]]:
        """The versions of each job, oldest first."""
        rows = fetch_all(self._history, sql("job_timings"), {"jobs": self._job_ids})
        changes = defaultdict[JobId, list[JobChange]](list)
        for job_id, *change in rows:
            changes[job_id].append(JobChange(*change))
        return changes

    def spec_at(self, job: Job, at_us: Instant) -> JobSpec:
        """Return the schedule settings that a job had at a time."""
        changes = self.changes[job.id] if at_us <= job.updated_at else []
        index = bisect_left(changes, at_us, key=lambda change: change.at_us)
        try:
            return parse_timing(orjson.loads(changes[index - 1].document)) if index else job.spec
        except InvalidDocument:  # this release no longer supports that syntax
            return job.spec

"""Counts the work of jobs by state, for each day in their own time zones."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import date, timedelta
from functools import cache
from itertools import pairwise
from typing import Final, Literal, NamedTuple, get_args

import orjson

from app.features.work.past_schedules import PastSchedules
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Job
from engine.model.runs.context import Trigger, fire_time_key
from engine.model.runs.reason import Reason
from engine.model.runs.work import open_work
from engine.state.view import View
from engine.timing.moments import parse_moment

CellState = Literal["failed", "missed", "open", "queued", "skipped", "repaired", "succeeded"]
STATES: Final[tuple[CellState, ...]] = get_args(CellState)
"""The states of work, worst first."""
Counts = tuple[int, ...]
"""A number for each of `STATES`."""
NO_WORK: Final[Counts] = (0,) * len(STATES)


class Unfinished(NamedTuple):
    """Work that has an open run, or that a repair has yet to start."""

    job_id: JobId
    fire_us: Instant
    state: CellState


def unfinished_work(view: View) -> dict[str, Unfinished]:
    """Return the open and queued work by its key."""
    queued = {
        key: Unfinished(item.job_id, item.fire_us, "queued")
        for repair in view.repairs()
        for key, item in repair.items.items()
        if repair.will_run(key)
    }
    return queued | {
        work.key: Unfinished(work.job_id, work.fire_us, "open")
        for work in map(open_work, view.open_executions())
        if work.cause is not Trigger.WORKFLOW
    }


class DayCounter:
    """Counts the work of at least one job on consecutive days. Counting blocks."""

    def __init__(self, view: View, history: Readable, jobs: Sequence[Job], days: Sequence[date]):
        self._view, self._history, self._days = view, history, len(days)
        self._jobs = {job.id: job for job in jobs}
        self._schedules = PastSchedules(history, self._jobs)
        self._midnights = {
            zone: [parse_moment(str(day), zone, 0) for day in (*days, days[-1] + timedelta(1))]
            for zone in {job.spec.timezone for job in jobs}
        }
        self._rows = {job.id: [NO_WORK] * len(days) for job in jobs}

    def count(self, unfinished: Mapping[str, Unfinished]) -> dict[JobId, list[Counts]]:
        """Return each job's counts by day. `unfinished` replaces the recorded outcomes."""
        reopened = defaultdict[JobId, list[Instant]](list)
        for key, work in unfinished.items():
            if key == fire_time_key(work.job_id, work.fire_us):
                reopened[work.job_id].append(work.fire_us)
        rows = fetch_all(self._history, sql("work_grid"), self._parameters([*unfinished]))
        parse = cache(_parse_counts)
        for job_id, days, counts, ranges, repeats in rows:
            job, row = self._jobs[job_id], self._rows[job_id]
            for day, text in zip(days, counts, strict=True):
                row[day] = parse(text)
            replaced = sorted({*repeats, *reopened[job_id]})
            for state, first_us, last_us, fires in ranges:
                for at_us, amount in self._split(job, first_us, last_us, replaced):
                    self._add(job, at_us, state, min(amount, fires))
        for job_id, fire_us, state in unfinished.values():
            if job_id in self._jobs:
                self._add(self._jobs[job_id], fire_us, state, 1)
        return self._rows

    def _parameters(self, open_keys: list[str]) -> dict[str, object]:
        zones = {
            zone: {"zone": number, "since_us": times[0]}
            for number, (zone, times) in enumerate(self._midnights.items())
        }
        lists = {  # DuckDB reads JSON much faster than Python lists
            "jobs": [{"job_id": job.id, **zones[job.spec.timezone]} for job in self._jobs.values()],
            "midnights": [
                {"zone": number, "day": day, "at_us": at_us}
                for number, times in enumerate(self._midnights.values())
                for day, at_us in enumerate(times)
            ],
            "open": open_keys,
        }
        return {
            **{name: orjson.dumps(values).decode() for name, values in lists.items()},
            # A ping may come before its fire time.
            "ended_since": min(times[0] for times in self._midnights.values()) - DAY_US,
            "days": self._days,
            "replaced": Reason.REPLACED.value,
        }

    def _split(
        self, job: Job, first_us: Instant, last_us: Instant, replaced: list[Instant]
    ) -> Iterator[tuple[Instant, int]]:
        """Yield a time on each day of a long range, with the number of fire times that remain."""
        spec = self._schedules.spec_at(job, first_us)
        is_current = spec.has_same_fire_times(job.spec)
        schedule = self._view.fires(job) if is_current else self._view.fires_of(spec, job.id)
        for midnight_us, next_us in pairwise(self._midnights[job.spec.timezone]):
            start_us, end_us = max(midnight_us, first_us), min(next_us, last_us + 1)
            if start_us < end_us:
                others = bisect_left(replaced, end_us) - bisect_left(replaced, start_us)
                yield start_us, max(0, schedule.count(start_us - 1, end_us - 1) - others)

    def _add(self, job: Job, at_us: Instant, state: CellState, amount: int) -> None:
        day = bisect_right(self._midnights[job.spec.timezone], at_us) - 1
        if 0 <= day < self._days:
            counts = [*self._rows[job.id][day]]
            counts[STATES.index(state)] += amount
            self._rows[job.id][day] = tuple(counts)


def _parse_counts(text: str) -> Counts:
    failed, missed, *others = map(int, text.split(","))
    return failed, missed, 0, 0, *others

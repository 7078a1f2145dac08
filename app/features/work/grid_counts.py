"""Counts the work of jobs by state, for each date that the work has."""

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
from engine.history.queries.work import read_work
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Job
from engine.model.runs.context import Trigger, fire_time_key
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.work import WorkRecord, open_work
from engine.state.view import View
from engine.timing.periods import Dates
from engine.timing.schedule import Span

CellState = Literal[
    "failed", "missed", "out_of_date", "open", "queued", "skipped", "repaired", "succeeded"
]
STATES: Final[tuple[CellState, ...]] = get_args(CellState)
"""The states of work, worst first."""
Counts = tuple[int, ...]
"""A number for each of `STATES`."""
NO_WORK: Final[Counts] = (0,) * len(STATES)


class Unfinished(NamedTuple):
    """Work that has an open run, that a repair has yet to start, or that is out of date."""

    job_id: JobId
    fire_us: Instant
    state: CellState
    original_us: Instant = 0


def unfinished_work(view: View) -> dict[str, Unfinished]:
    """Return the open and queued work by its key."""
    queued = {
        key: Unfinished(item.job_id, item.fire_us, "queued")
        for repair in view.repairs()
        for key, item in repair.items.items()
        if repair.will_run(key)
    }
    return queued | {
        work.key: Unfinished(work.job_id, work.fire_us, "open", work.original_us)
        for work in map(open_work, view.open_executions())
        if work.cause is not Trigger.WORKFLOW
    }


class DayCounter:
    """Counts the work of at least one job on consecutive days. Counting blocks."""

    def __init__(self, view: View, history: Readable, jobs: Sequence[Job], days: Sequence[date]):
        self._view, self._history, self._days = view, history, len(days)
        self._jobs = {job.id: job for job in jobs}
        self._schedules = PastSchedules(history, self._jobs)
        self._dates = {job.id: job.dates for job in jobs}
        later_days = [day + timedelta(days=1) for day in days]
        self._day_starts = {
            # A week or month that began before the first day is counted on that day.
            dates: [dates.first_time_with(days[0]), *map(dates.first_time_of, later_days)]
            for dates in {*self._dates.values()}
        }
        self._rows = {job.id: [NO_WORK] * len(days) for job in jobs}

    @property
    def periods(self) -> dict[JobId, Span]:
        """The range of each job's fire times whose work has one of the dates."""
        spans = {dates: (times[0], times[-1]) for dates, times in self._day_starts.items()}
        return {job_id: spans[dates] for job_id, dates in self._dates.items()}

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
        self._count_uneven_days(unfinished)
        for job_id, fire_us, state, original_us in unfinished.values():
            if job_id in self._jobs:
                self._add_work(self._jobs[job_id], fire_us, original_us, state)
        return self._rows

    def _count_uneven_days(self, unfinished: Mapping[str, Unfinished]) -> None:
        """Count the jobs whose dates the query cannot compute. They have few runs."""
        periods = {key: span for key, span in self.periods.items() if _is_uneven(self._dates[key])}
        works = read_work(self._history, periods, whole=periods)
        for work in works:
            job = self._jobs[work.job_id]
            if work.is_range:
                replaced = {
                    *(w.fire_us for w in works if w.job_id == job.id and not w.is_range),
                    *(w.fire_us for w in unfinished.values() if w.job_id == job.id),
                }
                for at_us, amount in self._split(job, work.fire_us, work.last_us, sorted(replaced)):
                    self._add(job, at_us, _state_of(work), min(amount, work.fires))
            elif work.key not in unfinished:
                self._add_work(job, work.fire_us, work.original_us, _state_of(work))

    def _parameters(self, open_keys: list[str]) -> dict[str, object]:
        zones = {
            dates: {"zone": number, "since_us": times[0]}
            for number, (dates, times) in enumerate(self._day_starts.items())
            if not _is_uneven(dates)
        }
        lists = {  # DuckDB reads JSON much faster than Python lists
            "jobs": [
                {"job_id": key, **zones[dates]}
                for key, dates in self._dates.items()
                if dates in zones
            ],
            "midnights": [
                {"zone": number, "day": day, "at_us": at_us}
                for number, times in enumerate(self._day_starts.values())
                for day, at_us in enumerate(times)
            ],
            "open": open_keys,
        }
        return {
            **{name: orjson.dumps(values).decode() for name, values in lists.items()},
            # A ping may come before its fire time.
            "ended_since": min(times[0] for times in self._day_starts.values()) - DAY_US,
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
        for midnight_us, next_us in pairwise(self._day_starts[job.dates]):
            start_us, end_us = max(midnight_us, first_us), min(next_us, last_us + 1)
            if start_us < end_us:
                others = bisect_left(replaced, end_us) - bisect_left(replaced, start_us)
                yield start_us, max(0, schedule.count(start_us - 1, end_us - 1) - others)

    def _add_work(self, job: Job, fire_us: Instant, original_us: Instant, state: CellState) -> None:
        is_moved_period = job.spec.covers and original_us
        self._add(job, original_us if is_moved_period else fire_us, state, 1)

    def _add(self, job: Job, at_us: Instant, state: CellState, amount: int) -> None:
        day = bisect_right(self._day_starts[job.dates], at_us) - 1
        if 0 <= day < self._days:
            counts = [*self._rows[job.id][day]]
            counts[STATES.index(state)] += amount
            self._rows[job.id][day] = tuple(counts)


def _is_uneven(dates: Dates) -> bool:
    """Return whether a job's dates do not follow each other at intervals of about a day."""
    return bool(dates.past_dating or (dates.covers and dates.covers.unit in ("week", "month")))


def _state_of(work: WorkRecord) -> CellState:
    if work.outcome is Outcome.SUCCEEDED:
        return "repaired" if work.is_repeated else "succeeded"
    if not work.is_outstanding:
        return "skipped"
    return "failed" if work.outcome is Outcome.FAILED else "missed"


def _parse_counts(text: str) -> Counts:
    failed, missed, *others = map(int, text.split(","))
    return failed, missed, 0, 0, 0, *others

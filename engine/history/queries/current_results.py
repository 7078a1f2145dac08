"""Finds the current result of each of a job's periods."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from datetime import date
from typing import NamedTuple

from engine.core import limits
from engine.core.clock import FOREVER_US
from engine.core.ids import ExecutionId, Instant
from engine.history.queries.results import results_of
from engine.history.queries.work import read_work
from engine.history.readable import Readable
from engine.model.jobs.job import Job
from engine.model.runs.context import Trigger
from engine.model.runs.work import WorkRecord


class Result(NamedTuple):
    """The run that stands for a period: its latest success, or else its latest run.

    `start_us` is the start of the period, or the fire time if the job has no `covers`.
    """

    execution_id: ExecutionId
    date: date
    fire_us: Instant
    start_us: Instant
    succeeded: bool


def current_results(
    history: Readable, job: Job, most: int = limits.SQL_FILE_RUNS.maximum
) -> list[Result]:
    """Return the results among a job's latest `most` pieces of work, newest first."""
    everything = {job.id: (0, FOREVER_US)}
    works = read_work(history, everything, whole=everything, with_steps=True, most=most)
    works = [work for work in works if not work.is_range]
    successes = results_of(history, job, works)
    results = []
    for same_period in _by_period(job, works):
        succeeded = [work for work in same_period if work.key in successes]
        if succeeded:
            # The fire time comes first, so that it names a result that all work shares.
            succeeded.sort(key=lambda each: not each.cause.has_fire_time)
            work = max(succeeded, key=lambda each: successes[each.key].decided_index)
        else:
            work = max(same_period, key=lambda each: (each.cause.has_fire_time, each.decided_index))
        run = successes[work.key].run if succeeded else work.run
        period = job.dates.period_of(work.fire_us, work.original_us)
        day = job.dates.date_of(work.fire_us, work.original_us)
        start_us = period.start_us if period else work.fire_us
        results.append(Result(run, day, work.fire_us, start_us, bool(succeeded)))
    return sorted(results, key=lambda result: result.start_us, reverse=True)


def _by_period(job: Job, works: Iterable[WorkRecord]) -> Iterable[list[WorkRecord]]:
    """Group the pieces of work that replace each other's results."""
    periods = defaultdict[Instant, list[WorkRecord]](list)
    days = defaultdict[date, list[WorkRecord]](list)
    for work in works:
        if period := job.dates.period_of(work.fire_us, work.original_us):
            periods[period.start_us].append(work)
        else:
            days[job.dates.date_of(work.fire_us)].append(work)
    yield from periods.values()
    # Without `covers`, a run by hand redoes its day, unless the day has several other runs.
    for same_day in days.values():
        if sum(work.cause is not Trigger.MANUAL for work in same_day) <= 1:
            yield same_day
        else:
            yield from ([work] for work in same_day)

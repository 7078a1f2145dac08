"""Reads the outcomes of finished work. Open work is only in the state."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import msgspec

from engine.core.clock import DAY_US, FOREVER_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.runs.context import RunContext
from engine.model.runs.outcome import Outcome
from engine.model.runs.work import WorkRecord
from engine.timing.schedule import Span


class LostRun(NamedTuple):
    """A run or skip whose work, or `fires` of whose fire times, no repeat has made up for."""

    id: ExecutionId
    job_id: JobId
    job_name: str
    namespace: str
    status: str
    error: str
    cause_line: str
    status_code: int
    attempts: int
    trigger: str
    work: str
    fires: int
    scheduled_us: Instant
    last_us: Instant
    completed_us: Instant
    lost_us: Instant
    """When the work last failed, not counting its reruns and redrives."""


def read_work(
    history: Readable,
    periods: Mapping[JobId, Span],
    *,
    whole: Collection[JobId] = (),
    outstanding: bool = False,
    with_steps: bool = False,
    most: int | None = None,
) -> list[WorkRecord]:
    """Return the latest `most` pieces of work in each job's period, oldest first.

    Fire times and events that succeeded at once are left out, except for the jobs in `whole`.
    A range overlaps those of its fire times that have their own record.
    """
    if not periods:
        return []
    starts, ends = zip(*periods.values(), strict=True)
    parameters = {
        "jobs": [*periods],
        "starts": starts,
        "ends": ends,
        "ended_since": min(starts) - DAY_US,  # a ping may come before its fire time
        "whole": [*whole],
        "outstanding": outstanding,
        "with_steps": with_steps,
        "most": most,
    }
    rows = fetch_all(history, sql("work_of_jobs"), parameters)
    return [msgspec.json.decode(text, type=WorkRecord) for (text,) in reversed(rows)]


def work_of(history: Readable, job_id: JobId, context: RunContext) -> WorkRecord | None:
    """Return the record of the work that a context names, or of the range that contains it."""
    period = {job_id: (context.fire_us, context.fire_us + 1)}
    found = read_work(history, period, whole=[job_id], with_steps=True)
    exact = [work for work in found if work.key == context.work]
    ranges = [work for work in found if work.is_range and context.cause.has_fire_time]
    return next(iter(exact[-1:] or ranges), None)


def last_done(
    history: Readable, jobs: Collection[JobId], since_us: Instant
) -> dict[JobId, Instant]:
    """Return the time of each job's latest work after `since_us` that has succeeded."""
    return dict(fetch_all(history, sql("work_last_done"), {"jobs": [*jobs], "since": since_us}))


def lost_runs(
    history: Readable,
    outcome: Outcome,
    ended: Span,
    most: int,
    *,
    job_id: JobId | None = None,
    namespace: str | None = None,
    ids: Sequence[ExecutionId] | None = None,
    before_repairs: bool = False,
) -> list[LostRun]:
    """Return the dead letters, or the missed fire times, that ended in a period, newest first.

    With `before_repairs`, only the schedule's own skips are read, whatever became of their work.
    """
    parameters = {
        "before_repairs": before_repairs,
        "outcome": outcome.value,
        "since": ended[0],
        "until": ended[1],
        "most": most,
        "job_id": job_id,
        "namespace": namespace,
        "ids": None if ids is None else [*ids],
    }
    rows = fetch_all(history, sql("work_lost"), parameters)
    return [LostRun(*row[: len(LostRun._fields)]) for row in rows]


def count_repaired(history: Readable, skips: Sequence[LostRun]) -> dict[ExecutionId, int]:
    """Return how many fire times of each skip have succeeded since."""
    period = min((skip.scheduled_us for skip in skips), default=0), FOREVER_US
    done = defaultdict[JobId, list[Instant]](list)
    for work in read_work(history, {skip.job_id: period for skip in skips}):
        if work.outcome is Outcome.SUCCEEDED and work.cause.has_fire_time:
            done[work.job_id].append(work.fire_us)
    return {
        skip.id: bisect_right(done[skip.job_id], skip.last_us)
        - bisect_left(done[skip.job_id], skip.scheduled_us)
        for skip in skips
    }


def partly_repaired(history: Readable, workflow: JobId, fires: list[Instant]) -> list[Instant]:
    """Return those fire times of a workflow in which a user repaired or marked a single step."""
    rows = fetch_all(history, sql("repaired_steps"), {"job": workflow, "fires": fires})
    return [fire_us for (fire_us,) in rows]


def with_effects(
    history: Readable, workflow: JobId, fires: list[Instant], steps: list[str]
) -> list[Instant]:
    """Return those fire times of a workflow in which one of `steps` may have had its effect."""
    rows = fetch_all(
        history, sql("effective_steps"), {"job": workflow, "fires": fires, "steps": steps}
    )
    return [fire_us for (fire_us,) in rows]

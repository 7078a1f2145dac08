"""Queries when runs were due and how long they took, for capacity plans and forecasts."""

from __future__ import annotations

from collections.abc import Sequence

import pyarrow as pa

from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all, fetch_table, read_job_runs
from engine.history.storage.sqlfiles import sql


def recent_runs_per_job(
    history: Readable, jobs: Sequence[JobId], since: Instant, until: Instant, most: int
) -> pa.Table:
    """Return the latest `most` runs of each job in a time window, for capacity planning."""
    parameters = {"jobs": list(jobs), "since": since, "until": until, "most": most}
    return fetch_table(history, sql("capacity_habits"), parameters)


def recent_runs_overall(
    history: Readable, jobs: Sequence[JobId], since: Instant, most: int
) -> pa.Table:
    """Return the latest `most` runs across all of the given jobs, for capacity planning."""
    return fetch_table(
        history, sql("capacity_runs"), {"jobs": list(jobs), "since": since, "most": most}
    )


def hourly_runs(history: Readable, jobs: Sequence[JobId], most: int) -> pa.Table:
    """Return a summary of each of the latest `most` hours in which each job ran, oldest first."""
    with history.cursor() as db:
        return read_job_runs(db, jobs, most, by_hour=True)


def jobs_with_unusual_days(
    history: Readable,
    jobs: Sequence[JobId],
    since: Instant,
    until: Instant,
    *,
    effect: float,
    errors: float,
    most: int,
) -> list[JobId]:
    """Return up to `most` jobs whose durations stand out on a weekday or around month ends.

    They must differ by `effect` on a log scale, and by `errors` standard errors.
    """
    window = {"jobs": list(jobs), "since": since, "until": until}
    limits = {"effect": effect, "errors": errors, "most": most}
    table = fetch_table(history, sql("capacity_calendar_jobs"), window | limits)
    return [str(job) for job in table.column("job_id").to_pylist()]


def hourly_durations(
    history: Readable, jobs: Sequence[JobId], since: Instant, until: Instant, most: int
) -> pa.Table:
    """Return the mean duration in each job's latest `most` hours with a success in a window."""
    parameters = {"jobs": list(jobs), "since": since, "until": until, "most": most}
    return fetch_table(history, sql("capacity_calendar_hours"), parameters)


def finished_attempts(
    history: Readable, jobs: Sequence[JobId], since: Instant, steps: Sequence[JobId] = ()
) -> pa.Table:
    """Return the attempts that ended since `since`: of `jobs`, and of `steps` within workflows."""
    parameters = {"jobs": list(jobs), "steps": list(steps), "since": since}
    return fetch_table(history, sql("capacity_ended"), parameters)


def runs_in_window(
    history: Readable, jobs: Sequence[JobId], since: Instant, until: Instant, most: int
) -> list[tuple[JobId, Instant, Instant | None, Instant]]:
    """Return the job, fire time, start and end of each job's first and latest runs in a window.

    Runs that were skipped because of their dependencies are included, without a start.
    """
    parameters = {"jobs": list(jobs), "since": since, "until": until, "most": most}
    return fetch_all(history, sql("batch_runs"), parameters)

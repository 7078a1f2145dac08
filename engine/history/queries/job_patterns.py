"""Queries jobs' typical start times and durations, for recommendations."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all, fetch_one, fetch_table
from engine.history.storage.sqlfiles import sql

if TYPE_CHECKING:
    import pyarrow as pa


def advice_runs(
    history: Readable, since_us: Instant, most: int, job_id: str | None, reach_us: int
) -> pa.Table:
    """Return the latest `most` runs of one job or of each, sorted by job and fire time.

    A run `is_repaired` if a successful rerun started within `reach_us` of its end.
    """
    values = {"since": since_us, "most": most, "job_id": job_id, "reach": reach_us}
    return fetch_table(history, sql("advice_runs"), values)


def count_runs(history: Readable) -> int:
    """Return the number of finished runs in the history."""
    return int(fetch_all(history, "SELECT count(*) FROM executions")[0][0])


def hourly_starts(history: Readable, since_us: Instant, until_us: Instant) -> dict[int, int]:
    """Return the number of scheduled runs due in a window, by hour since the epoch."""
    window = {"since": since_us, "until": until_us}
    return dict(fetch_all(history, sql("hourly_starts"), window))


def starts_by_minute(history: Readable, since_us: Instant) -> dict[int, int]:
    """Return the number of scheduled runs since `since_us`, by minute of the day in UTC."""
    return dict(fetch_all(history, sql("starts_by_minute"), {"since": since_us}))


class RunSpan(NamedTuple):
    """When a run was running, and its mean number of cores and its peak memory in GiB."""

    start_us: Instant
    length_us: int
    is_success: bool
    cpu: float | None
    memory: float | None


def recent_spans(
    history: Readable, jobs: list[JobId], since_us: Instant, until_us: Instant, most: int
) -> defaultdict[JobId, list[RunSpan]]:
    """Return up to `most` regular runs of each job in a period, the latest first."""
    parameters = {"jobs": jobs, "since": since_us, "until": until_us, "most": most}
    spans = defaultdict(list)
    for job_id, *row in fetch_all(history, sql("recent_spans"), parameters):
        spans[job_id].append(RunSpan(*row))
    return spans


def usual_duration_ms(history: Readable, job_id: JobId) -> float | None:
    """Return the median duration of a job's last 100 runs in ms, or None if it has none."""
    row = fetch_one(history, sql("usual_duration"), {"job_id": job_id})
    return row[0] if row else None

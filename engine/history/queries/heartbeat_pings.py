"""Reads the pings of heartbeat jobs, which run outside Chronos, from their recorded runs."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql


class PingSummary(NamedTuple):
    """Summary of the pings that a heartbeat job has sent.

    Attributes:
        pings: the number of pings that started or ended a run that is now finished.
        last_us: when the last run was reported to have ended.
        duration_ms: how long that run took, if its start was also reported.
        is_up: whether the last expected run succeeded; None before the first one.
    """

    pings: int = 0
    last_us: Instant | None = None
    duration_ms: float | None = None
    is_up: bool | None = None


class PingedRun(NamedTuple):
    """A finished run of a heartbeat job. `is_reported` is set if a ping ended it."""

    started_us: Instant | None
    ended_us: Instant
    is_success: bool
    duration_ms: float | None
    source: str
    text: str
    is_reported: bool


def ping_summaries(history: Readable, jobs: Collection[JobId]) -> dict[JobId, PingSummary]:
    """Return the ping summary of each heartbeat job, omitting jobs that have no data."""
    rows = fetch_all(history, sql("reported"), {"jobs": list(jobs)})
    return {row[0]: PingSummary(row[1], row[2], (row[3] or {}).get("ms"), row[4]) for row in rows}


def pinged_runs(history: Readable, job_id: JobId, most: int) -> list[PingedRun]:
    """Return the latest runs of a heartbeat job, newest first."""
    rows = fetch_all(history, sql("reported_runs"), {"job_id": job_id, "most": most})
    return [PingedRun(*row) for row in rows]


def status_flips(
    history: Readable, job_id: JobId, since: Instant, until: Instant
) -> list[tuple[Instant, bool]]:
    """Return the times at which a job began to fail or be missed (False) or recovered (True)."""
    values = {"job_id": job_id, "since": since, "until": until}
    return fetch_all(history, sql("turns"), values)

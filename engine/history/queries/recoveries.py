"""Queries a job's recent failures and how soon its target recovered from each."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql


class FailureRecovery(NamedTuple):
    """A failed run and the time at which its target recovered.

    `good_us` is when the target next succeeded, for this job or another. It is None if the job's
    next run also failed or has not happened yet.
    """

    id: ExecutionId
    version: int
    attempts: int
    status_code: int
    duration_ms: float
    error: str
    started_us: Instant
    ended_us: Instant
    good_us: Instant | None
    cause: str = ""
    cause_line: str = ""
    method: str = ""


def failures_of(
    history: Readable, job_id: JobId, host: str, since_us: Instant, most: int
) -> list[FailureRecovery]:
    """Return a job's latest failed runs, however they were triggered, newest first.

    Args:
        history: this node's history.
        job_id: the job whose failures to return.
        host: the URL prefix shared by all jobs that call the same target; empty for none.
        since_us: the earliest time to consider.
        most: the maximum number of failures.
    """
    parameters = {"job_id": job_id, "host": host, "since": since_us, "most": most}
    return [FailureRecovery(*row) for row in fetch_all(history, sql("recoveries"), parameters)]

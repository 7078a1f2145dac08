"""Counts, failures and latencies of each job's recent attempts."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql

STEPS: Final = 8
"""Number of latency histogram buckets for each doubling of the duration."""


class JobCalls(NamedTuple):
    """Count of a job's attempts that took about `2 ** (step / STEPS)` ms; None is unknown."""

    job_id: JobId
    step: int | None
    calls: int
    failed: int


def calls_of_jobs(history: Readable, since_us: Instant) -> list[JobCalls]:
    """Return latency histograms of the attempts that finished since `since_us`, by job."""
    rows = fetch_all(history, sql("calls_of_jobs"), {"since": since_us})
    return [JobCalls(*row) for row in rows]


def quantile_ms(steps: dict[int, int], share: float) -> float | None:
    """Return a latency quantile of a histogram in ms, within 10%, or None if it is empty.

    >>> quantile_ms({0: 98, 80: 2}, 0.5), quantile_ms({0: 98, 80: 2}, 0.99), quantile_ms({}, 0.5)
    (1.0, 1024.0, None)
    """
    remaining = share * sum(steps.values())
    for step in sorted(steps):
        remaining -= steps[step]
        if remaining <= 0:
            return float(2 ** (step / STEPS))
    return None

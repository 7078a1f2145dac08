"""Queries the history for what happened at a job's fire time, and for the job at that time."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import orjson

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all, fetch_one
from engine.history.storage.sqlfiles import sql


@dataclass(frozen=True, slots=True)
class FireTimeDecision:
    """The recorded outcome of a fire time, or of a range of fire times that includes it.

    Times are microseconds UTC.
    """

    trigger: str
    id: ExecutionId
    status: str
    reason: str
    error: str
    version: int
    attempts: int
    fires: int
    node: str
    scheduled_us: Instant
    until_us: Instant | None
    started_us: Instant | None
    completed_us: Instant
    cause_line: str = ""
    reason_code: str = ""


@dataclass(frozen=True, slots=True)
class JobChange:
    """A change to a job (created, updated, enabled, disabled or deleted) and the result."""

    change: str
    version: int
    by: str
    comment: str
    at_us: Instant
    config: dict[str, Any]


def fire_time_decisions(history: Readable, job_id: JobId, at_us: Instant) -> list[FireTimeDecision]:
    """Return the recorded outcomes (run or skipped) of a job's fire time, newest first."""
    rows = fetch_all(history, sql("fire_time"), {"job_id": job_id, "at": at_us})
    return [FireTimeDecision(*row) for row in rows]


def changes_around(history: Readable, job_id: JobId, at_us: Instant) -> list[JobChange]:
    """Return a job's changes up to a time and the next change after it, newest first."""
    rows = fetch_all(history, sql("job_changes"), {"job_id": job_id, "at": at_us})
    return [
        JobChange(change, version, by, comment, at, orjson.loads(config))
        for change, version, by, comment, at, config in rows
    ]


def was_backfilled(history: Readable, backfill_id: str) -> bool:
    """Return whether a backfill with this id was ever started."""
    row = fetch_one(history, sql("backfill_started"), {"id": backfill_id})
    return bool(row and row[0])

"""The latest failed and missed runs of each job."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable
from engine.history.sqlfiles import sql


class PastFailure(NamedTuple):
    """A run that failed, or with the status `skipped` a fire time that was missed."""

    job_id: JobId
    execution_id: ExecutionId
    status: str
    trigger: str
    scheduled_us: Instant
    recorded_us: Instant
    reason: str
    error: str
    status_code: int
    experiment: str = ""


def recent_failures(history: Readable, since_us: Instant, through: int) -> list[PastFailure] | None:
    """The failures from an instant up to the log entry `through`, oldest first.

    Returns None while the history does not have that entry.
    """
    if history.watermark < through:
        return None
    with history.cursor() as db:
        rows = db.execute(sql("recent_failures"), {"since": since_us, "through": through})
        return [PastFailure(*row) for row in rows.fetchall()]

"""Queries the latest failed and missed runs of each job."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql


class PastFailure(NamedTuple):
    """A run or fire time without success. `name` is `namespace/name`, and `tags` is JSON."""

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
    name: str = ""
    tags: str = "{}"
    cause_line: str = ""
    reason_code: str = ""


def recent_failures(
    history: Readable, since_us: Instant, through: int, after: int = 0
) -> list[PastFailure] | None:
    """Return the failures from `since_us` in the log entries (after, through], oldest first.

    Return None while the history does not have those entries.
    """
    if history.watermark < through:
        return None
    values = {"since": since_us, "after": after, "through": through}
    return [PastFailure(*row) for row in fetch_all(history, sql("recent_failures"), values)]

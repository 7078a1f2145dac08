"""Lists the reports that report jobs have written: their metadata, not their content."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from engine.core.clock import FOREVER_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql

NEWEST: Final = (FOREVER_US, "")
"""A pagination cursor that starts at the newest report."""


class WrittenReport(NamedTuple):
    """A successful run of a report job. Times are microseconds UTC.

    `response` is the JSON record that the dispatcher stored.
    """

    execution_id: ExecutionId
    job_id: JobId
    job: str
    scheduled_us: Instant
    completed_us: Instant
    response: str

    @property
    def sort_key(self) -> tuple[Instant, ExecutionId]:
        """The report's sort key, which also serves as a pagination cursor."""
        return self.completed_us, self.execution_id


def reports_written(
    history: Readable,
    jobs: Sequence[JobId],
    before: tuple[Instant, ExecutionId],
    most: int,
    offset: int = 0,
) -> tuple[int, list[WrittenReport]]:
    """Return how many reports these jobs wrote, and a page before a cursor, newest first."""
    completed_us, execution_id = before
    values = {
        "jobs": list(jobs),
        "before_us": completed_us,
        "before_id": execution_id,
        "most": most,
        "offset": offset,
    }
    rows = fetch_all(history, sql("reports_written"), values)
    return rows[0][0] if rows else 0, [WrittenReport(*row[1:]) for row in rows if row[1]]

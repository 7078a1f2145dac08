"""The jobs that were deleted and not restored."""

from __future__ import annotations

from typing import Any

from engine.core.clock import rfc3339
from engine.core.ids import JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql


def deleted_jobs(
    history: Readable,
    *,
    limit: int,
    job_id: JobId | None = None,
    namespace: str | None = None,
    text: str = "",
) -> tuple[list[dict[str, Any]], int]:
    """Return the latest deleted jobs whose names contain `text`, and the number of all of them."""
    values = {"job_id": job_id, "namespace": namespace, "text": text, "most": limit}
    rows = fetch_all(history, sql("deleted_jobs"), values)
    jobs = [
        {
            "id": row[0],
            "namespace": row[1],
            "name": row[2],
            "version": row[3],
            "enabled": row[4],
            "deleted_at": rfc3339(row[5]),
            "deleted_by": row[6],
        }
        for row in rows
    ]
    return jobs, rows[0][7] if rows else 0

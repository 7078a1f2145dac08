"""Finds the jobs that are failing now, and the latest failed run of each."""

from __future__ import annotations

from heapq import nlargest
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

from app.features.executions.output import error_line
from engine.core.clock import DAY_US, rfc3339
from engine.core.ids import Instant, JobId
from engine.history.readable import Readable
from engine.model.runs.execution import Status
from engine.state.view.jobs import is_failing

if TYPE_CHECKING:
    from app.node.services import Services

FAILING_MAX: Final = 8
_LATEST_FAILURES: Final = """
SELECT job_id, arg_max([raft_index, raft_pos], completed_at)
FROM executions
WHERE status IN ('failed', 'unknown') AND list_contains($jobs, job_id)
    AND completed_at >= make_timestamp($since)
    AND id NOT IN (SELECT execution_id FROM injections WHERE effect = 'failure' AND attempt IS NULL)
GROUP BY job_id
"""
_RUN: Final = """
SELECT id, if(error = '', reason, error), epoch_us(completed_at), response, method
FROM executions WHERE raft_index = ? AND raft_pos = ?
"""

Row = dict[str, Any]


def describe_failures(services: Services, attention: list[Row], since_us: Instant) -> Row:
    """Return the overview's `failing`, `failing_total` and `attention`. Blocks.

    Args:
        services: the services as the caller may see them.
        attention: the jobs with problems in the overview's window. Their failed runs are added.
        since_us: the start of that window.
    """
    view = services.view
    failing = [
        (last.scheduled_us, job, last)
        for job in view.jobs()
        if (last := view.last_run(job.id)) and is_failing(job, last)
    ]
    rows: list[Row] = []
    for scheduled_us, job, last in nlargest(FAILING_MAX, failing, key=itemgetter(0)):
        # If the latest run was skipped, cancelled or injected, the real failure may be of any age.
        is_latest = last.real is last and last.status in (Status.FAILED, Status.UNKNOWN)
        since_us = min(since_us, scheduled_us if is_latest else 0)
        rows.append(
            {
                "job_id": job.id,
                "job_name": job.name,
                "namespace": job.namespace,
                "status": "failing",
                "reason": "",
                "count": last.failures,
                "last_at": rfc3339(scheduled_us),
            }
        )
    jobs = {row["job_id"] for row in rows + attention if row["status"] != "late"}
    # The margin covers clock skew, and the rounding of the window's start to a bucket.
    runs = _latest_failures(services.history, jobs, max(0, since_us - DAY_US)) if jobs else {}
    unknown = {"execution_id": "", "error_line": ""}
    return {
        "failing": [row | runs.get(row["job_id"], unknown) for row in rows],
        "failing_total": len(failing),
        "attention": [
            (unknown if row["status"] == "late" else runs.get(row["job_id"], unknown)) | row
            for row in attention
        ],
    }


def _latest_failures(history: Readable, jobs: set[JobId], since_us: Instant) -> dict[JobId, Row]:
    """Return each job's latest failed run. Output is large, so only that of these runs is read."""
    runs = {}
    with history.cursor() as db:
        positions = db.execute(_LATEST_FAILURES, {"jobs": list(jobs), "since": since_us}).fetchall()
        for job, position in positions:
            for identity, reason, ended_us, output, method in db.execute(_RUN, position).fetchall():
                runs[job] = {
                    "execution_id": identity,
                    "reason": reason or "",
                    "last_at": rfc3339(ended_us),
                    "error_line": error_line(output or "", method),
                }
    return runs

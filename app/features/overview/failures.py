"""Finds the jobs that are failing now, and groups them by the cause of their latest run."""

from __future__ import annotations

from collections import defaultdict
from datetime import datetime
from heapq import nlargest
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

from engine.core.clock import DAY_US, rfc3339
from engine.core.failure_text import beyond_error
from engine.core.ids import Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import expand, sql
from engine.model.jobs.health import Health, LastRun
from engine.model.runs.execution import Status
from engine.model.runs.log_text import mask

if TYPE_CHECKING:
    from app.node.services import Services

FAILING_MAX: Final = 8
GROUPED_MAX: Final = 200
_RUNS: Final = """
SELECT job_id, [raft_index, raft_pos], id, if(error = '', reason, error), epoch_us(completed_at),
    cause, cause_line
FROM {all_runs}
WHERE raft_index IN ({indexes}) AND NOT is_success AND list_contains($jobs, job_id)
"""

Row = dict[str, Any]


def describe_failures(services: Services, window_us: int, until_us: Instant) -> Row:
    """Return the overview's `failing`, `failing_total`, `causes` and `attention`. Blocks."""
    view, now = services.view, services.clock.now_us()

    def failures_of(job_id: JobId) -> int:
        job, last = view.job(job_id), view.last_run(job_id)
        if job is None or last is None:
            return 0
        # The health of a disabled job hides its failed manual runs.
        return view.streak(job_id) if view.health(job, now) is Health.FAILING else last.failures

    attention = services.queries.attention(window_us, until_us, failures_of)
    since_us = until_us - window_us
    failing = [
        (loss.fire_us if (loss := view.loss(job.id)) else last.scheduled_us, job, last)
        for job in view.failing_jobs(now)
        if (last := view.last_run(job.id) or LastRun(now, Status.PENDING))
    ]
    rows: list[Row] = []
    for scheduled_us, job, last in nlargest(GROUPED_MAX, failing, key=itemgetter(0)):
        # If the latest run was skipped, cancelled or injected, the real failure may be of any age.
        is_latest = last.real is last and last.status in (Status.FAILED, Status.UNKNOWN)
        since_us = min(since_us, scheduled_us if is_latest or not last.failures else 0)
        rows.append(
            {
                "job_id": job.id,
                "job_name": job.name,
                "namespace": job.namespace,
                "status": "failing",
                "health": view.health(job, now).value,
                "reason": "",
                "count": view.streak(job.id),
                "last_at": rfc3339(scheduled_us),
            }
        )
    jobs = {row["job_id"] for row in rows + attention if row["status"] != "late"}
    missed = {row["job_id"] for row in rows if row["health"] == Health.MISSED}
    # The margin covers clock skew, and the rounding of the window's start to a bucket.
    since_us = max(0, since_us - DAY_US)
    runs = _latest_failures(services.history, jobs, missed, since_us) if jobs else {}
    for job_id, first_us in _first_failures(services, set(runs), missed, since_us).items():
        runs[job_id]["failing_since"] = rfc3339(first_us)
    unknown = {"execution_id": "", "error_line": "", "cause": ""}
    rows = [row | runs.get(row["job_id"], unknown) for row in rows]
    for row in rows:
        late = view.job(row["job_id"]) if row["job_id"] in missed else None
        if late and (run := view.stalled_run(late, now)):
            cause = f"waits for a free slot of {run.waits_for}"
            row.update(execution_id=run.id, error_line=cause, cause=cause)
            row["last_at"] = row["failing_since"] = rfc3339(run.due_us)
    return {
        "failing": rows[:FAILING_MAX],
        "causes": group_by_cause(rows),
        "failing_total": len(failing),
        "attention": [
            (unknown if row["status"] == "late" else runs.get(row["job_id"], unknown)) | row
            for row in attention
        ],
    }


def group_by_cause(rows: list[Row]) -> list[Row]:
    """Group failing jobs, which are ordered latest first, by their cause."""
    groups: defaultdict[tuple[str, ...], list[Row]] = defaultdict(list)
    for row in rows:
        groups[row["health"], row["cause"]].append(row)
    return [
        {
            "latest": group[0],
            "jobs": [f"{row['namespace']}/{row['job_name']}" for row in group],
            "since": min((row["last_at"] for row in group), key=datetime.fromisoformat),
            "failing_since": min(
                (row.get("failing_since") or row["last_at"] for row in group),
                key=datetime.fromisoformat,
            ),
            "runs": [row["execution_id"] for row in group if row["execution_id"]],
        }
        for group in sorted(groups.values(), key=len, reverse=True)
    ]


def _first_failures(
    services: Services, jobs: set[JobId], missed: set[JobId], since_us: Instant
) -> dict[JobId, Instant]:
    """Return when each job first failed after its last success, or for `missed`, missed a run.

    Runs before `since_us` are read only for the jobs whose failures may have begun earlier.
    """
    first: dict[JobId, Instant] = {}
    for start_us in sorted({since_us, max(0, since_us - 31 * DAY_US), 0}, reverse=True):
        if not jobs:
            break
        values = {"jobs": list(jobs), "missed": list(missed), "since": start_us}
        rows = fetch_all(services.history, sql("failing_since"), values)
        jobs = set()
        for job_id, has_succeeded, first_us, count in rows:
            first[job_id] = first_us
            if not has_succeeded and count < services.view.streak(job_id):
                jobs.add(job_id)
    return first


def _latest_failures(
    history: Readable, jobs: set[JobId], missed: set[JobId], since_us: Instant
) -> dict[JobId, Row]:
    """Return each job's latest failed run, or the latest missed one for the jobs in `missed`."""
    values = {"jobs": list(jobs), "missed": list(missed), "since": since_us}
    with history.cursor() as db:
        positions = dict(db.execute(sql("latest_failures"), values).fetchall())
        indexes = ", ".join({str(index) for index, _ in positions.values()}) or "NULL"
        rows = db.execute(
            expand(_RUNS.replace("{indexes}", indexes)), {"jobs": list(positions)}
        ).fetchall()
    return {
        job: {
            "execution_id": identity,
            "reason": reason or "",
            "last_at": rfc3339(ended_us),
            "error_line": beyond_error(reason or "", line or ""),
            "cause": cause or mask(reason or ""),  # a missed run has only a reason
        }
        for job, position, identity, reason, ended_us, cause, line in rows
        if position == positions[job]
    }

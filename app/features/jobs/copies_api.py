"""REST route for the copies that a backup job has reported in its outputs."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import NamedTuple

import orjson
from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import ResponseModel, errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from engine.core.clock import SECOND_US, rfc3339
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


class BackupCopy(ResponseModel):
    """A copy that a run of a backup job reported."""

    execution_id: str
    """The run that made the copy, or else the last one that found it."""
    reported_at: str
    created_at: str
    machine: str
    location: str
    """The output `backup_copy`: a path or a snapshot."""
    restore_command: str
    """The output `backup_restore`."""
    admin_restore_command: str
    """The output `backup_restore_admin`: for an administrator, who can restore more."""
    size: dict[str, float]
    """Those of the metrics `bytes`, `files` and `rows` that were reported."""


class BackupCopies(ResponseModel):
    """A job's last verified copy that exists, and its last unverified copy if that is newer."""

    verified: BackupCopy | None
    unverified: BackupCopy | None


@router.get("/jobs/{ref:jobref}/copies", responses=errors(404))
async def read_copies(request: Request, ref: str) -> Reply[BackupCopies]:
    """Show a backup job's last verified copy, and the command that restores it.

    Both fields are null unless the job or one of its steps reports the output `backup_verified`.
    The output `backup_last_copy` names the last verified copy that still exists, or is `none`.
    """
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, await run_in_threadpool(_copies, services.history, job.id))


class _Report(NamedTuple):
    run: str
    attempt: int
    outputs: dict[str, str]
    at_us: int


def _copies(history: Readable, job_id: str) -> BackupCopies:
    rows = fetch_all(history, sql("backup_copies"), {"job_id": job_id})
    reports = {
        subject: _Report(run, attempt, orjson.loads(text), at_us)
        for subject, run, attempt, text, at_us in rows
    }
    newest_first = [*reports]

    def newer_than_verified(subject: str) -> _Report | None:
        is_outdated = (
            subject in reports and "verified" in newest_first[: newest_first.index(subject)]
        )
        return None if is_outdated else reports.get(subject)

    verified = _made_copy(history, reports.get("verified"))
    # Templates before version 3 report only the copy that a run makes.
    if existing := newer_than_verified("existing"):
        verified = _existing_copy(history, existing, verified)
    unverified = _made_copy(history, newer_than_verified("unverified"))
    return {"verified": verified, "unverified": unverified}


def _made_copy(history: Readable, report: _Report | None) -> BackupCopy | None:
    return _copy(history, report, "backup") if report else None


def _existing_copy(
    history: Readable, report: _Report, made: BackupCopy | None
) -> BackupCopy | None:
    """Return the copy that a run found. Only the run that made it knows its size."""
    found = _copy(history, report, "backup_last")
    if found["location"] == "none":
        return None
    if made and made["location"] == found["location"]:
        return made
    found["size"] = {}
    return found


def _copy(history: Readable, report: _Report, prefix: str) -> BackupCopy:
    """Return the copy that is described by the outputs whose names start with `prefix`."""
    outputs, attempt = report.outputs, {"run": report.run, "attempt": report.attempt}
    [(machine, size)] = fetch_all(history, sql("backup_details"), attempt)
    return {
        "execution_id": report.run,
        "reported_at": rfc3339(report.at_us),
        "created_at": rfc3339(_instant(outputs.get(f"{prefix}_created_at", "")) or report.at_us),
        "machine": machine,
        "location": outputs.get(f"{prefix}_copy", ""),
        "restore_command": outputs.get(f"{prefix}_restore", ""),
        "admin_restore_command": outputs.get(f"{prefix}_restore_admin", ""),
        "size": dict(size),
    }


def _instant(text: str) -> int:
    """Parse an ISO 8601 time, in UTC unless it has an offset. Return 0 if it is not one."""
    try:
        time = datetime.fromisoformat(text)
        return int(time.replace(tzinfo=time.tzinfo or UTC).astimezone(UTC).timestamp()) * SECOND_US
    except ValueError, OverflowError:
        return 0

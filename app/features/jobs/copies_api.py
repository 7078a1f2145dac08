"""REST route for the copies that a backup job has reported in its outputs."""

from __future__ import annotations

import orjson
from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import ResponseModel, errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from engine.core.clock import rfc3339
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


class BackupCopy(ResponseModel):
    """A copy that a run of a backup job reported."""

    execution_id: str
    reported_at: str
    machine: str
    location: str
    """The output `backup_copy`: a path or a snapshot."""
    restore_command: str
    """The output `backup_restore`."""
    size: dict[str, float]
    """Those of the metrics `bytes`, `files` and `rows` that were reported."""


class BackupCopies(ResponseModel):
    """A job's last verified copy, and its last unverified copy if that is newer."""

    verified: BackupCopy | None
    unverified: BackupCopy | None


@router.get("/jobs/{ref:jobref}/copies", responses=errors(404))
async def read_copies(request: Request, ref: str) -> Reply[BackupCopies]:
    """Show a backup job's last verified copy, and the command that restores it.

    Both fields are null unless the job or one of its steps reports the output `backup_verified`.
    """
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, await run_in_threadpool(_copies, services.history, job.id))


def _copies(history: Readable, job_id: str) -> BackupCopies:
    unverified = None
    rows = fetch_all(history, sql("backup_copies"), {"job_id": job_id})
    for is_verified, run, attempt, text, at_us in rows:
        outputs = orjson.loads(text)
        [(machine, size)] = fetch_all(
            history, sql("backup_details"), {"run": run, "attempt": attempt}
        )
        copy: BackupCopy = {
            "execution_id": run,
            "reported_at": rfc3339(at_us),
            "machine": machine,
            "location": outputs.get("backup_copy", ""),
            "restore_command": outputs.get("backup_restore", ""),
            "size": dict(size),
        }
        if is_verified:
            return {"verified": copy, "unverified": unverified}
        unverified = copy
    return {"verified": None, "unverified": unverified}

"""REST routes for a job's version history and for rolling back to an earlier version."""

from __future__ import annotations

from typing import Annotated, cast

from fastapi import Depends, Path
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job, find_job_id
from app.api.problems import Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.executions import queries
from app.features.jobs.documents import job_model
from app.features.jobs.versions_schemas import JobVersion, JobVersions, RolledBack
from app.writes.versions import kept_credentials

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="job:read",
    tags=["versions"],
    dependencies=[Depends(confirm_read)],
)

Number = Annotated[int, Path(ge=1, le=2**31 - 1)]


@router.get("/{ref:jobref}/versions", responses=errors(404))
async def list_versions(request: Request, ref: str) -> Reply[JobVersions]:
    """List the versions of a job, newest first."""
    services = services_of(request)
    job_id = await find_job_id(services, ref)
    await catch_up(request)
    versions = await run_in_threadpool(services.queries.versions, job_id)
    if not versions:
        find_job(services, ref)
    return fetched(request, {"versions": cast(list[JobVersion], versions), "total": len(versions)})


@router.get("/{ref:jobref}/versions/{number}", responses=errors(400, 404))
async def read_version(request: Request, ref: str, number: Number) -> Reply[JobVersion]:
    """Show one version of a job."""
    services = services_of(request)
    job_id = await find_job_id(services, ref)
    await catch_up(request)
    version = await run_in_threadpool(services.queries.version, job_id, number)
    if version is None:
        find_job(services, ref)
        raise not_found(
            "version", str(number), f"list the versions with: chronosctl history job {ref}"
        )
    return fetched(request, cast(JobVersion, version))


@router.post(
    "/{ref:jobref}/rollback/{number}",
    responses=errors(400, 404, 409, 503),
)
@needs("job:update")
async def roll_back(request: Request, ref: str, number: Number, key: Key) -> Reply[RolledBack]:
    """Restore an earlier version of a job as its newest version.

    Credentials keep their current values, and `kept` lists their fields.
    """
    services = services_of(request)
    job = find_job(services, ref)
    await catch_up(request)
    recorded = await run_in_threadpool(services.queries.version, job.id, number)
    if recorded is None:
        raise not_found(
            "version", str(number), f"list the versions with: chronosctl history job {ref}"
        )
    changed, before = await services.gate.versions.rollback(
        job.id, number, actor=actor_of(request), request_id=key
    )
    return answer(
        {
            "job": job_model(services, changed),
            "rolled_back_from": before,
            "new_version": changed.version,
            "kept": kept_credentials(recorded["config"], changed.spec),
        }
    )


async def catch_up(request: Request) -> None:
    """Wait for the history to catch up with this node, so that callers see their own writes."""
    await queries.catch_up(services_of(request))

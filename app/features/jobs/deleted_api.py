"""Routes that list deleted jobs and restore them."""

from __future__ import annotations

from typing import Annotated, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, Limit, actor_of, confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job_id
from app.api.problems import Refusal, Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.executions.queries import catch_up
from app.features.jobs.documents import job_model
from app.features.jobs.schemas import Job
from app.features.jobs.versions_schemas import DeletedJob, DeletedJobs
from engine.history.queries.deleted_jobs import deleted_jobs

router = ApiRouter(
    prefix="/api/v1", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


@router.get("/deleted-jobs", responses=errors(400))
async def list_deleted_jobs(
    request: Request,
    namespace: str | None = None,
    q: Annotated[str, Query(description="Only jobs with this text in their name.")] = "",
    limit: Limit = 100,
) -> Reply[DeletedJobs]:
    """List the jobs that were deleted and not restored, the latest deletion first."""
    services = services_of(request)
    await catch_up(services)
    jobs, total = await run_in_threadpool(
        deleted_jobs, services.history, namespace=namespace, text=q, limit=limit
    )
    return fetched(request, {"jobs": cast(list[DeletedJob], jobs), "total": total})


@router.post("/jobs/{ref:jobref}/restore", responses=errors(400, 404, 409, 503))
@needs("job:create")
async def restore_job(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Restore a deleted job with its ID, runs and versions.

    For 30 days, it returns with its pauses and credentials, and runs from its next fire time if it
    was enabled. Later, it returns disabled. A heartbeat gets a new ping URL.
    """
    services = services_of(request)
    job_id = await find_job_id(services, ref)
    if job := services.view.job(job_id):
        earlier = services.gate.proposer.earlier_result(key)
        if earlier is None or list(earlier.value) != [job_id]:
            raise Refusal("CONFLICT", f"job {job.name} exists, so there is nothing to restore")
        return answer(job_model(services, job))
    await catch_up(services)
    found, _ = await run_in_threadpool(deleted_jobs, services.history, job_id=job_id, limit=1)
    if not found:
        raise not_found("deleted job", ref, "use an ID listed by GET /api/v1/deleted-jobs")
    restored = await services.gate.versions.restore(
        job_id,
        found[0]["version"],
        enabled=found[0]["enabled"],
        actor=actor_of(request),
        request_id=key,
    )
    return answer(job_model(services, restored))

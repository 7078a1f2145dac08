"""The route that lists a job's results, period by period."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter, check
from app.features.executions.queries import catch_up
from app.features.files.schemas import JobResult, JobResults
from engine.core.clock import rfc3339
from engine.history.queries.current_results import current_results
from engine.history.queries.run_files import runs_with_files

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="execution:read",
    tags=["jobs"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/{ref:jobref}/results", responses=errors(400, 404))
async def list_job_results(
    request: Request,
    ref: str,
    limit: Annotated[
        int, Query(ge=1, le=10_000, description="How many of the latest runs to look at.")
    ] = 400,
) -> Reply[JobResults]:
    """List the runs whose files stand for a job's periods, newest first."""
    services = services_of(request)
    job = find_job(services, ref)
    check(request, "execution:read", job.namespace)
    await catch_up(services)

    def find() -> list[JobResult]:
        results = current_results(services.history, job, limit)
        with_files = runs_with_files(services.history, [each.execution_id for each in results])
        return [
            {
                "execution_id": result.execution_id,
                "date": str(result.date),
                "fire_time": rfc3339(result.fire_us),
                "succeeded": result.succeeded,
            }
            for result in results
            if result.execution_id in with_files
        ]

    return answer({"results": await run_in_threadpool(find)})

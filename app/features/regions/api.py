"""REST routes that show the status of regions and the region in which each job runs."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job_id
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.regions.schemas import PlacedJobs, RegionStates
from app.features.regions.status import status_of
from app.features.regions.wiring import coordinator

LIMIT_MAX: Final = 1_000

router = ApiRouter(
    prefix="/api/v1/regions",
    needs="job:read",
    tags=["regions"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/-/status", responses=errors(503))
async def region_states(request: Request) -> Reply[RegionStates]:
    """Show the status of each region and the number of jobs that it runs."""
    services, regions = services_of(request), node_of(request).get(coordinator)
    peer_states = await regions.membership_status()
    status = await run_in_threadpool(
        status_of, services.view, regions.locator, peer_states, services.clock
    )
    return fetched(request, status)


@router.get("/-/jobs", responses=errors(404))
async def placed_jobs(
    request: Request,
    job: Annotated[str, Query(description="Only this job, by ID or namespace/name.")] = "",
    q: Annotated[str, Query(description="Only jobs whose namespace/name contains this text.")] = "",
    region: Annotated[
        str,
        Query(
            description=(
                "Only jobs that run in this region. Use `-` for jobs that run in no region."
            )
        ),
    ] = "",
    owner: Annotated[
        str, Query(description="Only jobs owned by this region, wherever they currently run.")
    ] = "",
    namespace: Annotated[str, Query(description="Only jobs in this namespace.")] = "",
    limit: Annotated[int, Query(ge=1, le=LIMIT_MAX)] = 100,
    offset: Annotated[int, Query(ge=0)] = 0,
) -> Reply[PlacedJobs]:
    """List the region in which each job runs, and the reason for that placement."""
    services, atlas = services_of(request), node_of(request).get(coordinator).locator
    only = await find_job_id(services, job, namespace) if job else ""
    placements = await run_in_threadpool(
        atlas.search, services.view, only, words=q, region=region, owner=owner, namespace=namespace
    )
    jobs = [placement.document() for placement in placements[offset : offset + limit]]
    return fetched(request, {"jobs": jobs, "total": len(placements)})

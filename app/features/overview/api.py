"""The cluster overview: recently finished runs, open runs and upcoming runs."""

from __future__ import annotations

from typing import Annotated, Final, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.current_runs import count_open, upcoming_runs
from app.api.deps import confirm_read, instant, services_of, window_us
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.overview.failures import describe_failures
from app.features.overview.schemas import LatestResult, Overview
from app.node.services import Services
from engine.history.readable import fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.workflows.workflow import workflow_id

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["overview"],
    dependencies=[Depends(confirm_read)],
)

UP_NEXT_MAX: Final = 8
PICTURE_BYTES_MAX: Final = 1_000_000


@router.get("/overview", responses=errors(400))
async def overview(
    request: Request,
    window: str = "1h",
    timeline: Annotated[
        bool,
        Query(
            description=(
                "Include the latest runs of the busiest jobs. If false, that list is empty."
            )
        ),
    ] = True,
    namespace: Annotated[
        str | None, Query(description="Only the jobs and runs of this namespace.")
    ] = None,
    until: Annotated[
        str | None, Query(description="The end of the window (RFC 3339). Default: now.")
    ] = None,
) -> Reply[Overview]:
    """Summarize the cluster's runs in a window that is from 1m to 366d long."""
    services = services_of(request, namespace)
    view = services.view
    span = window_us(window, high="366d")
    end = instant(until, "until") if until else services.clock.now_us()
    past = await run_in_threadpool(services.queries.overview, span, end, bars=timeline)
    failures = await run_in_threadpool(describe_failures, services, span, end)
    running, pending = count_open(view)
    total, enabled = await run_in_threadpool(view.count_jobs)
    data = {
        **past,
        **failures,
        "window": window,
        "running": running,
        "pending": pending,
        "up_next": await run_in_threadpool(upcoming_runs, view, UP_NEXT_MAX),
        "jobs_total": total,
        "jobs_enabled": enabled,
        "latest_result": await run_in_threadpool(_latest_result, services),
    }
    return fetched(request, cast(Overview, data))


def _latest_result(services: Services) -> LatestResult | None:
    rows = fetch_all(services.history, sql("latest_picture"), {"size_max": PICTURE_BYTES_MAX})
    for execution_id, job_id, name in rows:
        if job := services.view.job(workflow_id(job_id)):
            ref = f"{job.namespace}/{job.name}"
            return {"execution_id": execution_id, "job_id": job.id, "job": ref, "name": name}
    return None

"""The calendar heatmap: run counts, failures and durations by day and by hour of the week."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, cast
from zoneinfo import ZoneInfo

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import check_zone, confirm_read, instant, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job_id
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.overview.schemas import Calendar
from engine.core.clock import to_datetime
from engine.history.queries.calendar import CalendarScope

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["views"], dependencies=[Depends(confirm_read)]
)


@router.get("/calendar", responses=errors(400, 404))
async def read_year(
    request: Request,
    year: Annotated[
        int | None,
        Query(ge=1971, le=2399, description="The year to show. Defaults to the current year."),
    ] = None,
    zone: Annotated[str, Query(description="IANA time zone that defines days and hours.")] = "UTC",
    job_id: Annotated[
        str | None, Query(description="Only runs of this job, given by ID or namespace/name.")
    ] = None,
    namespace: str | None = None,
    since: Annotated[
        str | None, Query(description="Start at this midnight (RFC 3339) instead of 1 January.")
    ] = None,
    until: Annotated[
        str | None, Query(description="End at this midnight (RFC 3339) instead of with the year.")
    ] = None,
) -> Reply[Calendar]:
    """Count a year's runs by day and by hour of the week, in a given time zone."""
    services = services_of(request)
    check_zone(zone)
    now: datetime = to_datetime(services.clock.now_us()).astimezone(ZoneInfo(zone))
    selection = CalendarScope(
        year=year or now.year,
        since=instant(since, "since") if since else None,
        until=instant(until, "until") if until else None,
        zone=zone,
        job_id=await find_job_id(services, job_id, namespace) if job_id else job_id,
        namespace=namespace,
    )
    counts = await run_in_threadpool(services.queries.calendar, selection)
    return fetched(request, cast(Calendar, {"year": selection.year, "zone": zone, **counts}))

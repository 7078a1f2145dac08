"""REST route that previews a schedule before it is saved."""

from __future__ import annotations

from typing import Annotated, cast

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import services_of
from app.api.envelope import errors
from app.api.fire_times import timing_document
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter
from app.features.jobs.documents import edit_effect
from app.features.jobs.schemas import Preview
from engine.model.jobs.document import parse_timing
from engine.model.jobs.job import unsaved_job
from engine.model.validation.hints import one_of

router = ApiRouter(prefix="/api/v1/schedules", needs="", tags=["schedules"])


@router.get("/preview", responses=errors(400, 404))
async def preview_schedule(
    request: Request,
    schedule: str,
    timezone: str = "UTC",
    dialect: str = "debian",
    dst: str = "debian",
    starts_at: str = "",
    ends_at: str = "",
    calendar: str = "",
    on_closed: str = "skip",
    window: str = "0s",
    window_start: str = "drawn",
    job: Annotated[
        str, Query(description="The job that the schedule is meant for, by ID or name.")
    ] = "",
    count: Annotated[int, Query(ge=1, le=1000)] = 10,
) -> Reply[Preview]:
    """Describe a schedule in words and list its upcoming fire times.

    The response also shows how the next daylight saving time change affects the schedule. With
    `job`, pseudo-random offsets are computed for that job, and `effect` shows what the edit would
    change in the next 24 hours.
    """
    services = services_of(request)
    now = services.clock.now_us()
    stored = find_job(services, job) if job else None
    spec = parse_timing(
        {
            "schedule": schedule,
            "timezone": timezone,
            "dialect": dialect,
            "dst": dst,
            "starts_at": starts_at,
            "ends_at": ends_at,
            "calendar": calendar,
            "on_closed": on_closed,
            "window": window,
            "window_start": window_start,
        },
        stored.id if stored else "",
    )
    draft_job = unsaved_job(spec, at=now, job_id=stored.id if stored else "")
    if calendar and services.view.calendar(calendar) is None:
        names = [existing.name for existing in services.view.calendars()]
        raise invalid("calendar", f"there is no calendar {calendar}", one_of(calendar, names))
    fires = services.view.fires(draft_job)
    preview = cast(Preview, await run_in_threadpool(timing_document, draft_job, fires, now, count))
    if stored:
        preview["effect"] = edit_effect(services.view, stored, fires, now)
    return fetched(request, preview)

"""Routes for business calendars, which define when the jobs that use them must not run.

Not to be confused with the `/calendar` route, which is a heatmap of past runs.
"""

from __future__ import annotations

from typing import cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import IfVersion, Key, actor_of, confirm_read, services_of
from app.api.envelope import Envelope, documents, errors, json_body, patch_body
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Refusal, Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.calendars.schemas import BusinessCalendar, BusinessCalendars, Countries, Country
from app.features.calendars.writes import CalendarWrites
from app.node.services import Services
from engine.core.clock import to_datetime
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.calendar import YEARS_AHEAD, YEARS_BEHIND, Calendar, is_expiring, iso_date
from engine.model.calendar_document import CalendarRequest, calendar_document, parse_calendar
from engine.model.jobs.job import Document

router = ApiRouter(
    prefix="/api/v1/calendars",
    needs="job:read",
    tags=["calendars"],
    dependencies=[Depends(confirm_read)],
)


@router.get("")
async def list_calendars(request: Request) -> Reply[BusinessCalendars]:
    """List business calendars by name, without their closed periods."""
    services = services_of(request)
    calendars = [
        await _calendar_response(services, calendar, whole=False)
        for calendar in services.view.calendars()
    ]
    return fetched(request, {"calendars": calendars, "total": len(calendars)})


@router.get("/countries")
async def list_countries(request: Request) -> Reply[Countries]:
    """List the countries whose public holidays are available, with their subdivision codes."""
    # Import the holidays package on first use, not at node startup.
    from app.features.calendars.closures import countries

    available = await run_in_threadpool(countries)
    rows: list[Country] = [
        {"code": country.code, "name": country.name, "subdivisions": list(country.subdivisions)}
        for country in available
    ]
    return fetched(request, {"countries": rows})


@router.post(
    "",
    status_code=201,
    responses=documents(
        201, Envelope[BusinessCalendar], 400, 409, 503, dry_run=Envelope[BusinessCalendar]
    ),
    openapi_extra=json_body(CalendarRequest),
)
@needs("calendar:update")
async def create_calendar(
    request: Request, key: Key, dry_run: bool = False
) -> Reply[BusinessCalendar]:
    """Create a business calendar. With `dry_run`, only show its closed periods (200).

    The dry run of an existing calendar also warns about the jobs that saving it would affect.
    """
    calendar = await _parse_and_resolve(request, await read_object(request))
    if dry_run:
        writes = services_of(request).gate.writer(CalendarWrites)
        await run_in_threadpool(writes.plan, calendar, actor_of(request))
        return answer(await _calendar_response(services_of(request), calendar))
    saved = await _save(request, calendar, 0, key)
    return answer(saved, 201, {"Location": f"/api/v1/calendars/{calendar.name}"})


@router.get("/{name}", responses=errors(404))
async def read_calendar(request: Request, name: str) -> Reply[BusinessCalendar]:
    """Show a business calendar, its closed periods and the jobs that use it."""
    services = services_of(request)
    calendar = _find(services, name)
    return fetched(request, await _calendar_response(services, calendar), version=calendar.version)


@router.put(
    "/{name}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(CalendarRequest),
)
@needs("calendar:update")
async def update_calendar(
    request: Request, name: str, key: Key, if_version: IfVersion
) -> Reply[BusinessCalendar]:
    """Replace a business calendar. The jobs that use it follow the new version from now on."""
    _find(services_of(request), name)
    return await _replace(request, name, await read_object(request), if_version, key)


@router.patch(
    "/{name}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=patch_body(CalendarRequest),
)
@needs("calendar:update")
async def patch_calendar(
    request: Request, name: str, key: Key, if_version: IfVersion
) -> Reply[BusinessCalendar]:
    """Update some fields of a business calendar with a merge patch (RFC 7396)."""
    patch = await read_object(request)

    async def edit(attempt: str) -> Reply[BusinessCalendar]:
        stored = _find(services_of(request), name)
        patched = merged(calendar_document(stored), patch)
        return await _replace(request, name, patched, if_version or stored.version, attempt)

    return await retry_on_version_conflict(edit, key, if_version)


async def _replace(
    request: Request, name: str, document: Document, version: int | None, key: str
) -> Reply[BusinessCalendar]:
    calendar = await _parse_and_resolve(request, document)
    if calendar.name != name:
        reason = f"is {calendar.name}, but the path says {name}"
        problem = Problem("name", reason, "use the same name; a calendar cannot be renamed")
        raise Refusal("VALIDATION_ERROR", f"name {reason}", [problem])
    return answer(await _save(request, calendar, version, key))


@router.delete("/{name}", responses=errors(404, 409, 503))
@needs("calendar:delete")
async def delete_calendar(request: Request, name: str, key: Key) -> Reply[BusinessCalendar]:
    """Delete a business calendar that no job uses."""
    services = services_of(request)
    deleted = await _calendar_response(services, _find(services, name))
    await services.gate.writer(CalendarWrites).delete(name, actor=actor_of(request), request_id=key)
    return answer(deleted)


async def _parse_and_resolve(request: Request, document: Document) -> Calendar:
    from app.features.calendars.closures import resolve

    calendar = parse_calendar(document)
    services = services_of(request)
    year, zone = to_datetime(services.clock.now_us()).year, services.gate.jobs.defaults.timezone
    return await run_in_threadpool(resolve, calendar, year - YEARS_BEHIND, year + YEARS_AHEAD, zone)


async def _save(
    request: Request, calendar: Calendar, version: int | None, key: str
) -> BusinessCalendar:
    services = services_of(request)
    await services.gate.writer(CalendarWrites).save(
        calendar, if_version=version, actor=actor_of(request), request_id=key
    )
    return await _calendar_response(services, _find(services, calendar.name))


def _find(services: Services, name: str) -> Calendar:
    calendar = services.view.calendar(name)
    if calendar is None:
        raise not_found("calendar", name, "use a name listed by GET /api/v1/calendars")
    return calendar


async def _calendar_response(
    services: Services, calendar: Calendar, *, whole: bool = True
) -> BusinessCalendar:
    document = calendar_document(calendar)
    now = services.clock.now_us()
    document["warnings"] = [*filter(None, [calendar.expiry_warning(now)])]
    if whole and calendar.ics.strip():
        zone = services.gate.jobs.defaults.timezone
        await run_in_threadpool(_add_event_report, document, calendar, now, zone)
    if not whole:
        document = {name: value for name, value in document.items() if name not in _DETAIL_FIELDS}
    document["jobs"] = [
        f"{job.namespace}/{job.name}"
        for job in services.view.jobs()
        if job.spec.calendar == calendar.name
    ]
    return cast(BusinessCalendar, document)


def _add_event_report(document: Document, calendar: Calendar, now: Instant, zone: str) -> None:
    """Add what the calendar's iCalendar text contains to its response, with warnings."""
    from app.features.calendars.closures import read_events

    warnings = document["warnings"]
    try:
        events = read_events(calendar.ics, calendar.first_year, calendar.through_year, zone)
    except InvalidDocument as error:  # another version of Chronos accepted the text
        warnings.append(f"the calendar cannot be saved again as it is: {error.problems[0]}")
        return
    last = None if events.last_day is None else iso_date(events.last_day)
    document["events"] = {"total": events.total, "ignored": dict(events.ignored), "last": last}
    # A country or a recurring event hides the end of the other events from the expiry warning.
    if not warnings and events.single_days and is_expiring(day := max(events.single_days), now):
        warnings.append(f"the all-day events that do not recur end on {iso_date(day)}")
    if events.ignored or not events.total:
        reasons = ", ".join(f"{count} {reason}" for reason, count in events.ignored.items())
        used = f"{events.total - events.ignored.total()} of {counted(events.total, 'event')}"
        warnings.append(f"the calendar uses {used}" + (reasons and f"; ignored: {reasons}"))


_DETAIL_FIELDS = ("ics", "closed", "spans")

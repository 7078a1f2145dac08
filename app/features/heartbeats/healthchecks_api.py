"""The Healthchecks management API (versions 1 to 3), implemented over heartbeat jobs.

Existing clients and scripts only need a different host, so names, types and statuses follow the
Healthchecks documentation and not Chronos's conventions. A middleware handles the remaining
conventions. These routes are left out of the OpenAPI document, which describes Chronos's own API.
"""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from typing import Annotated, Any, Final
from uuid import NAMESPACE_URL, UUID, uuid5

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from app.api.body import body_of, read_object
from app.api.deps import Key, actor_of, services_of
from app.api.merge import MAX_EDIT_ATTEMPTS, retry_on_version_conflict
from app.api.middleware.healthchecks import API_VERSION
from app.api.problems import Refusal, encode, not_found
from app.api.routing import GuardedRouter, needs
from app.features.heartbeats.healthchecks import (
    NAMESPACE,
    ApiRoot,
    Asked,
    Ping,
    check_document,
    format_whole_seconds,
    job_of,
    kind_of,
    matches_unique,
    ping_document,
    pings_of,
    read_check,
    slug_of,
    tag_words,
    unique_key_of,
)
from app.features.heartbeats.writes import PingWrites
from app.node.services import Services
from app.writes.refused import Refused
from engine.core.clock import SECOND_US
from engine.core.ids import sub_request_id
from engine.history.queries.heartbeat_pings import (
    PingSummary,
    ping_summaries,
    pinged_runs,
    status_flips,
)
from engine.model.jobs.job import Document, Job
from engine.state.view import View

router = GuardedRouter(prefix="/api/v3", needs="execution:read", include_in_schema=False)

PINGS_MAX: Final = 1_000
HISTORY_WAIT_S: Final = 1.0
"""How long a response waits for the history to include a ping that was just received."""
FOREVER_S: Final = 1 << 40

Time = Annotated[int | None, Query(ge=0, le=FOREVER_S)]


@router.get("/checks")
@needs("job:read")
async def list_checks(
    request: Request, tag: Annotated[list[str] | None, Query()] = None, slug: str | None = None
) -> Response:
    """List checks, optionally only those with all the given tags and the given slug."""
    services, required_tags = services_of(request), set(tag or ())

    def found() -> list[Document]:
        jobs = [
            job
            for job in _heartbeat_jobs(services.view)
            if slug in (None, "", job.name) and required_tags.issubset(tag_words(job))
        ]
        return _check_documents(services, jobs, _api_root(request))

    return _json_response({"checks": await run_in_threadpool(found)})


@router.post("/checks")
@needs("job:create")
async def create_check(request: Request, key: Key) -> Response:
    """Create a check, or update the one that matches in all fields listed in `unique`."""
    services, check = services_of(request), await _read_check(request)
    if check.unique and check.model_fields_set.issuperset(check.unique):
        await services.gate.proposer.barrier()  # catch up, in case another node just created it
        jobs = await run_in_threadpool(_heartbeat_jobs, services.view)
        same = [job for job in jobs if matches_unique(check, job)]
        if same:
            oldest = min(same, key=lambda job: job.created_at)
            return await _check_response(request, await _update(request, oldest.id, check, key))
    job = await _create(request, check, key)
    document = check_document(
        job,
        services.view,
        services.access,
        services.clock.now_us(),
        PingSummary(),
        _api_root(request),
    )
    return _json_response(document, 201)


@router.get("/checks/{code}")
@needs("job:read")
async def show_check(request: Request, code: str) -> Response:
    """Return a check by its UUID or `unique_key`."""
    return await _check_response(request, await _find_for_reading(request, code))


@router.post("/checks/{code:uuid}")
@needs("job:update")
async def update_check(request: Request, code: UUID, key: Key) -> Response:
    """Update the given fields of a check, leaving the others unchanged."""
    job = await _find(request, code)
    return await _check_response(
        request, await _update(request, job.id, await _read_check(request), key)
    )


@router.delete("/checks/{code:uuid}")
@needs("job:delete")
async def delete_check(request: Request, code: UUID, key: Key) -> Response:
    """Delete a check and return its last state."""
    services, job = services_of(request), await _find(request, code)
    (document,) = await run_in_threadpool(_check_documents, services, [job], _api_root(request))
    await services.gate.jobs.delete(job.id, actor=actor_of(request), request_id=key)
    return _json_response(document)


@router.post("/checks/{code:uuid}/pause")
@needs("job:disable")
async def pause_check(request: Request, code: UUID, key: Key) -> Response:
    """Pause a check, so that no pings are expected until it is resumed."""
    return await _set_enabled(request, await _find(request, code), key, enabled=False)


@router.post("/checks/{code:uuid}/resume")
@needs("job:enable")
async def resume_check(request: Request, code: UUID, key: Key) -> Response:
    """Resume a paused check, so that pings are expected again."""
    services, job = services_of(request), await _find(request, code)
    if job.enabled:
        is_held = services.view.pause_at(job, services.clock.now_us())
        reason = (
            "covered by a Chronos pause, which cannot be ended through this API"
            if is_held
            else "not paused"
        )
        raise Refusal("CONFLICT", f"the check is {reason}")
    return await _set_enabled(request, job, key, enabled=True)


@router.get("/checks/{code:uuid}/pings")
async def list_pings(request: Request, code: UUID) -> Response:
    """List a check's latest pings, newest first."""
    job = await _find(request, code)
    url = _api_root(request).check_url(code)
    pings = await run_in_threadpool(_pings, services_of(request), job)
    return _json_response({"pings": [ping_document(ping, number, url) for number, ping in pings]})


@router.get("/checks/{code:uuid}/pings/{number:int}/body")
async def read_ping(request: Request, code: UUID, number: int) -> Response:
    """Return the body that was sent with a ping."""
    job = await _find(request, code)
    pings = await run_in_threadpool(_pings, services_of(request), job)
    text = next((ping.text for n, ping in pings if n == number), "")
    if not text:
        raise not_found("body of ping", str(number), "choose a ping whose body_url is not null")
    return PlainTextResponse(text)


@router.get("/checks/{code}/flips")
async def list_flips(
    request: Request, code: str, seconds: Time = None, start: Time = None, end: Time = None
) -> Response:
    """List the times at which a check went down or came up, newest first."""
    services, job = services_of(request), await _find_for_reading(request, code)
    since = (start or 0) * SECOND_US
    if seconds is not None:
        since = max(since, services.clock.now_us() - seconds * SECOND_US)
    until = (FOREVER_S if end is None else end) * SECOND_US

    def found() -> list[Document]:
        _catch_up(services)
        flips = status_flips(services.history, job.id, since, until)
        return [
            {"timestamp": format_whole_seconds(instant), "up": int(is_up)}
            for instant, is_up in flips
        ]

    return _json_response({"flips": await run_in_threadpool(found)})


@router.get("/channels")
@needs("channel:read")
async def list_channels(request: Request) -> Response:
    """List notification channels. Alert rules decide which of them are notified."""
    channels = [
        {
            "id": str(uuid5(NAMESPACE_URL, channel.key)),
            "name": channel.name,
            "kind": kind_of(channel),
        }
        for channel in services_of(request).view.resources("channel")
        if channel.namespace == NAMESPACE
    ]
    return _json_response({"channels": channels})


@router.get("/status")
@needs("")
async def status(request: Request) -> Response:
    """Report whether this node can serve requests. No API key is needed."""
    problem = services_of(request).node.health_problem()
    if problem is not None:
        raise Refusal(problem.code, problem.reason)
    return PlainTextResponse("OK")


# ---- helpers ------------------------------------------------------------------------------------


def _json_response(document: Document, status: int = 200) -> Response:
    return Response(encode(document), status, media_type="application/json")


def _api_root(request: Request) -> ApiRoot:
    return ApiRoot(str(request.base_url).rstrip("/"), request.scope[API_VERSION])


def _heartbeat_jobs(view: View) -> list[Job]:
    return [job for job in view.jobs() if job.namespace == NAMESPACE and job.spec.runs_elsewhere]


async def _read_check(request: Request) -> Asked:
    """Parse a check from the request body. An empty body means all defaults."""
    return read_check(await read_object(request) if (await body_of(request)).strip() else {})


async def _find(request: Request, code: UUID) -> Job:
    services = services_of(request)
    job = await services.gate.writer(PingWrites).find(str(code))
    # Knowing the UUID only permits pinging, so the job must also be visible to the caller.
    if job is None or job.namespace != NAMESPACE or services.view.job(job.id) is None:
        raise not_found("check", str(code), f"use the UUID of a check in the namespace {NAMESPACE}")
    return job


async def _find_for_reading(request: Request, code: str) -> Job:
    """Return the job with this UUID or `unique_key`."""
    with contextlib.suppress(ValueError):
        return await _find(request, UUID(code))
    for job in await run_in_threadpool(_heartbeat_jobs, services_of(request).view):
        if unique_key_of(job) == code:
            return job
    raise not_found(
        "check", code, f"use the UUID or unique_key of a check in the namespace {NAMESPACE}"
    )


async def _create(request: Request, check: Asked, key: str) -> Job:
    """Create the job for a check, generating an unused name if the client sent no slug."""
    services = services_of(request)
    slug = check.slug or slug_of(check.name)
    name, number = slug, 1
    for attempt in range(MAX_EDIT_ATTEMPTS):
        while not check.slug and services.view.job(f"{NAMESPACE}/{name}"):
            number += 1
            name = f"{slug}-{number}"
        try:
            (job,) = await services.gate.jobs.create(
                [job_of(check, None, name)],
                actor=actor_of(request),
                request_id=sub_request_id(key, attempt) if attempt else key,
            )
        except Refused as error:  # another request just took the name
            if check.slug or error.code != "CONFLICT":
                raise
        else:
            return job
    raise Refusal(
        "CONFLICT", f"concurrent requests are also using the name {slug}; send an explicit slug"
    )


async def _update(request: Request, job_id: str, check: Asked, key: str) -> Job:
    services = services_of(request)

    async def edit(name: str) -> Job:
        job = services.view.job(job_id)
        if job is None:
            raise not_found("check", job_id, "the check was just deleted")
        return await services.gate.jobs.update(
            job.id,
            job_of(check, job, check.slug or job.name),
            actor=actor_of(request),
            request_id=name,
            if_version=job.version,
        )

    return await retry_on_version_conflict(edit, key, None)


async def _set_enabled(request: Request, job: Job, key: str, *, enabled: bool) -> Response:
    changed = await services_of(request).gate.jobs.set_enabled(
        job.id, enabled, actor=actor_of(request), request_id=key
    )
    return await _check_response(request, changed)


async def _check_response(request: Request, job: Job) -> Response:
    (document,) = await run_in_threadpool(
        _check_documents, services_of(request), [job], _api_root(request)
    )
    return _json_response(document)


def _catch_up(services: Services) -> None:
    """Wait briefly for the history, so that a client sees the ping that it just sent."""
    services.history.wait_for(services.view.applied_index, HISTORY_WAIT_S)


def _check_documents(services: Services, jobs: Sequence[Job], root: ApiRoot) -> list[Any]:
    """Represent jobs as checks, using a single history query."""
    _catch_up(services)
    summaries = ping_summaries(services.history, [job.id for job in jobs]) if jobs else {}
    now, nothing = services.clock.now_us(), PingSummary()
    return [
        check_document(
            job, services.view, services.access, now, summaries.get(job.id, nothing), root
        )
        for job in jobs
    ]


def _pings(services: Services, job: Job) -> list[tuple[int, Ping]]:
    """Return a job's latest pings with their numbers, newest first."""
    _catch_up(services)
    begun = services.view.open_executions(job.id)
    runs = pinged_runs(services.history, job.id, PINGS_MAX)
    summary = ping_summaries(services.history, [job.id]).get(job.id, PingSummary())
    total = summary.pings + sum(bool(execution.started_us) for execution in begun)
    return [(total - index, ping) for index, ping in enumerate(pings_of(runs, begun)[:PINGS_MAX])]

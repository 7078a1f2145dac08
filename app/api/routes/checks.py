"""The management API of Healthchecks, version 3, over jobs that run elsewhere.

Its clients and scripts change the host only, so names, types and statuses are those of its own
documentation, and none of ours. `app/api/middleware/familiar.py` does the rest. It is left out of
the OpenAPI document, which describes our API.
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
from app.api.checks import (
    NAMESPACE,
    Asked,
    Ping,
    check_document,
    is_meant,
    job_of,
    kind_of,
    ping_document,
    pings_of,
    read_check,
    second,
    slug_of,
    unique_key_of,
    words_of,
)
from app.api.deps import Key, actor_of, services_of
from app.api.merge import TRIES, until_it_holds
from app.api.problems import Refusal, encode, not_found
from app.api.routing import GuardedRouter, needs
from app.gate.refused import Refused
from app.services import Services
from engine.core.clock import SECOND_US
from engine.core.ids import part_of
from engine.history.reported import Reported, reported, reported_runs, turns
from engine.model.job import Document, Job
from engine.state.view import View

router = GuardedRouter(prefix="/api/v3", needs="execution:read", include_in_schema=False)

PINGS_MAX: Final = 1_000
FRESH_S: Final = 1.0
"""So long an answer waits for what was reported just now."""
FOREVER_S: Final = 1 << 40

Time = Annotated[int | None, Query(ge=0, le=FOREVER_S)]


@router.get("/checks")
@needs("job:read")
async def list_checks(
    request: Request, tag: Annotated[list[str] | None, Query()] = None, slug: str | None = None
) -> Response:
    """All checks, or those with all the tags and the slug that are asked for."""
    services, wanted = services_of(request), set(tag or ())

    def found() -> list[Document]:
        jobs = [
            job
            for job in _jobs(services.view)
            if slug in (None, job.name) and wanted.issubset(words_of(job))
        ]
        return _shown(services, jobs, _base(request))

    return _answer({"checks": await run_in_threadpool(found)})


@router.post("/checks")
@needs("job:create")
async def create_check(request: Request, key: Key) -> Response:
    """Make a check, or change the one that has all that `unique` names."""
    services, asked = services_of(request), await _asked(request)
    if asked.unique and asked.model_fields_set.issuperset(asked.unique):
        await services.gate.proposer.barrier()  # another node may know it already
        jobs = await run_in_threadpool(_jobs, services.view)
        same = [job for job in jobs if is_meant(asked, job)]
        if same:
            oldest = min(same, key=lambda job: job.created_at)
            return await _told(request, await _update(request, oldest.id, asked, key))
    job = await _create(request, asked, key)
    document = check_document(
        job, services.view, services.access, services.clock.now_us(), Reported(), _base(request)
    )
    return _answer(document, 201)


@router.get("/checks/{code}")
@needs("job:read")
async def show_check(request: Request, code: str) -> Response:
    """One check, by its UUID or `unique_key`."""
    return await _told(request, await _find_for_reading(request, code))


@router.post("/checks/{code:uuid}")
@needs("job:update")
async def update_check(request: Request, code: UUID, key: Key) -> Response:
    """Change what is said of a check, and keep the rest."""
    job = await _find(request, code)
    return await _told(request, await _update(request, job.id, await _asked(request), key))


@router.delete("/checks/{code:uuid}")
@needs("job:delete")
async def delete_check(request: Request, code: UUID, key: Key) -> Response:
    """Delete a check, and tell what it was."""
    services, job = services_of(request), await _find(request, code)
    (document,) = await run_in_threadpool(_shown, services, [job], _base(request))
    await services.gate.jobs.delete(job.id, actor=actor_of(request), request_id=key)
    return _answer(document)


@router.post("/checks/{code:uuid}/pause")
@needs("job:disable")
async def pause_check(request: Request, code: UUID, key: Key) -> Response:
    """Expect nothing of a check until it is resumed."""
    return await _switch(request, await _find(request, code), key, enabled=False)


@router.post("/checks/{code:uuid}/resume")
@needs("job:enable")
async def resume_check(request: Request, code: UUID, key: Key) -> Response:
    """Expect pings again."""
    services, job = services_of(request), await _find(request, code)
    if job.enabled:
        is_held = services.view.pause_at(job, services.clock.now_us())
        reason = "held by a pause, which is ended elsewhere" if is_held else "not paused"
        raise Refusal("CONFLICT", f"the check is {reason}")
    return await _switch(request, job, key, enabled=True)


@router.get("/checks/{code:uuid}/pings")
async def list_pings(request: Request, code: UUID) -> Response:
    """The latest pings of a check, newest first."""
    job = await _find(request, code)
    url = f"{_base(request)}/api/v3/checks/{code}"
    pings = await run_in_threadpool(_pings, services_of(request), job)
    return _answer({"pings": [ping_document(ping, number, url) for number, ping in pings]})


@router.get("/checks/{code:uuid}/pings/{number:int}/body")
async def read_ping(request: Request, code: UUID, number: int) -> Response:
    """What was sent along with a ping."""
    job = await _find(request, code)
    pings = await run_in_threadpool(_pings, services_of(request), job)
    text = next((ping.text for n, ping in pings if n == number), "")
    if not text:
        raise not_found("body of ping", str(number), "one whose body_url is not null")
    return PlainTextResponse(text)


@router.get("/checks/{code}/flips")
async def list_flips(
    request: Request, code: str, seconds: Time = None, start: Time = None, end: Time = None
) -> Response:
    """When a check went down and came up again, newest first."""
    services, job = services_of(request), await _find_for_reading(request, code)
    since = (start or 0) * SECOND_US
    if seconds is not None:
        since = max(since, services.clock.now_us() - seconds * SECOND_US)
    until = (FOREVER_S if end is None else end) * SECOND_US

    def found() -> list[Document]:
        _catch_up(services)
        flips = turns(services.history, job.id, since, until)
        return [{"timestamp": second(at), "up": int(is_up)} for at, is_up in flips]

    return _answer({"flips": await run_in_threadpool(found)})


@router.get("/channels")
@needs("channel:read")
async def list_channels(request: Request) -> Response:
    """The channels there are; rules say which of them hears of what."""
    channels = [
        {"id": str(uuid5(NAMESPACE_URL, one.key)), "name": one.name, "kind": kind_of(one)}
        for one in services_of(request).view.resources("channel")
        if one.namespace == NAMESPACE
    ]
    return _answer({"channels": channels})


@router.get("/status")
@needs("")
async def status(request: Request) -> Response:
    """Whether this node can serve; no key is needed."""
    ailment = services_of(request).node.ailment()
    if ailment is not None:
        raise Refusal(ailment.code, ailment.reason)
    return PlainTextResponse("OK")


# ---- what they share ----------------------------------------------------------------------------


def _answer(document: Document, status: int = 200) -> Response:
    return Response(encode(document), status, media_type="application/json")


def _base(request: Request) -> str:
    return str(request.base_url).rstrip("/")


def _jobs(view: View) -> list[Job]:
    return [job for job in view.jobs() if job.namespace == NAMESPACE and job.spec.runs_elsewhere]


async def _asked(request: Request) -> Asked:
    """What the body says; without one all is left to the defaults."""
    return read_check(await read_object(request) if (await body_of(request)).strip() else {})


async def _find(request: Request, code: UUID) -> Job:
    services = services_of(request)
    gate = services.gate
    job = gate.pings.find(str(code))
    if job is None:
        await gate.proposer.barrier()  # another node may know it already
        job = gate.pings.find(str(code))
    # Who knows the address may ping, and no more.
    if job is None or job.namespace != NAMESPACE or services.view.job(job.id) is None:
        raise not_found("check", str(code), f"the UUID of one in the namespace {NAMESPACE}")
    return job


async def _find_for_reading(request: Request, code: str) -> Job:
    """Return the job with this UUID or `unique_key`."""
    with contextlib.suppress(ValueError):
        return await _find(request, UUID(code))
    for job in await run_in_threadpool(_jobs, services_of(request).view):
        if unique_key_of(job) == code:
            return job
    raise not_found("check", code, f"the UUID or unique_key of one in the namespace {NAMESPACE}")


async def _create(request: Request, asked: Asked, key: str) -> Job:
    """A new job, under a name that is free where the client chose none."""
    services = services_of(request)
    slug = asked.slug or slug_of(asked.name)
    name, number = slug, 1
    for attempt in range(TRIES):
        while not asked.slug and services.view.job(f"{NAMESPACE}/{name}"):
            number += 1
            name = f"{slug}-{number}"
        try:
            (job,) = await services.gate.jobs.create(
                [job_of(asked, None, name)],
                actor=actor_of(request),
                request_id=part_of(key, attempt) if attempt else key,
            )
        except Refused as error:  # somebody else took the name just now
            if asked.slug or error.code != "CONFLICT":
                raise
        else:
            return job
    raise Refusal("CONFLICT", f"others take the name {slug}, too; send a slug")


async def _update(request: Request, job_id: str, asked: Asked, key: str) -> Job:
    services = services_of(request)

    async def edit(name: str) -> Job:
        job = services.view.job(job_id)
        if job is None:
            raise not_found("check", job_id, "it was deleted just now")
        return await services.gate.jobs.update(
            job.id,
            job_of(asked, job, asked.slug or job.name),
            actor=actor_of(request),
            request_id=name,
            if_version=job.version,
        )

    return await until_it_holds(edit, key, None)


async def _switch(request: Request, job: Job, key: str, *, enabled: bool) -> Response:
    changed = await services_of(request).gate.jobs.set_enabled(
        job.id, enabled, actor=actor_of(request), request_id=key
    )
    return await _told(request, changed)


async def _told(request: Request, job: Job) -> Response:
    (document,) = await run_in_threadpool(_shown, services_of(request), [job], _base(request))
    return _answer(document)


def _catch_up(services: Services) -> None:
    """Who pings and asks wants to see the ping."""
    services.history.wait_for(services.view.applied_index, FRESH_S)


def _shown(services: Services, jobs: Sequence[Job], base: str) -> list[Any]:
    """Jobs as checks, by one question to the history."""
    _catch_up(services)
    known = reported(services.history, [job.id for job in jobs]) if jobs else {}
    now, nothing = services.clock.now_us(), Reported()
    return [
        check_document(job, services.view, services.access, now, known.get(job.id, nothing), base)
        for job in jobs
    ]


def _pings(services: Services, job: Job) -> list[tuple[int, Ping]]:
    """The latest pings with their numbers, newest first."""
    _catch_up(services)
    begun = services.view.open_executions(job.id)
    runs = reported_runs(services.history, job.id, PINGS_MAX)
    known = reported(services.history, [job.id]).get(job.id, Reported())
    total = known.pings + sum(bool(one.started_us) for one in begun)
    return [(total - place, ping) for place, ping in enumerate(pings_of(runs, begun)[:PINGS_MAX])]

"""Pings that identify a heartbeat job by name, and can create it.

A job's UUID is a secret, but its name is not. Unlike the UUID ping URLs, this route therefore needs
an API key. Sending a ping requires `job:trigger`, which also reveals the UUID.
"""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Query
from starlette.requests import Request

from app.api.deps import actor_of, services_of
from app.api.envelope import Envelope, documents
from app.api.problems import Refusal, Reply, answer, invalid, not_found
from app.api.routing import ApiRouter, check
from app.auth.scoped.capabilities import may_ping
from app.features.heartbeats.pings_api import (
    RUN_MAX,
    Metrics,
    Warnings,
    parse_ping_signal,
    ping_report,
    take_ping,
)
from app.features.heartbeats.schemas import HeartbeatPinged
from app.writes.refused import Refused, forbidden
from engine.core.ids import new_request_id
from engine.guard.need import Need
from engine.model.jobs.job import HEARTBEAT, Document, Job

router = ApiRouter(prefix="/api/v1/heartbeats", tags=["heartbeats"], needs="job:trigger")

_BYTES: Final = {"schema": {"type": "string", "format": "binary"}}
_OUTPUT: Final = {"requestBody": {"content": {"application/octet-stream": _BYTES}}}
_CREATE_ONLY_DESCRIPTION: Final = "Applies only if the ping creates the job."


@router.post(
    "/{namespace}/{name}/ping",
    responses=documents(200, Envelope[HeartbeatPinged], 404, 409, 503)
    | documents(201, Envelope[HeartbeatPinged]),
    openapi_extra=_OUTPUT,
)
async def ping_heartbeat(
    request: Request,
    namespace: str,
    name: str,
    *,
    signal: Annotated[
        str,
        Query(
            description=(
                "What the ping reports: `success`, `start`, `fail`, `log` or an exit status."
            )
        ),
    ] = "success",
    rid: Annotated[
        str,
        Query(
            max_length=RUN_MAX,
            description="Run ID that distinguishes the pings of overlapping runs.",
        ),
    ] = "",
    create: Annotated[
        bool,
        Query(description="Create the job if it does not exist. Requires `job:create`."),
    ] = False,
    schedule: Annotated[str, Query(description=_CREATE_ONLY_DESCRIPTION)] = "@every 24h",
    timezone: Annotated[str, Query(description=_CREATE_ONLY_DESCRIPTION)] = "",
    grace: Annotated[str, Query(description=_CREATE_ONLY_DESCRIPTION)] = "1h",
    longest: Annotated[str, Query(description=_CREATE_ONLY_DESCRIPTION)] = "1h",
    metric: Metrics = None,
    warning: Warnings = None,
) -> Reply[HeartbeatPinged]:
    """Ping a heartbeat job by name. With `create`, create the job if it does not exist."""
    meaning = parse_ping_signal(signal.lower())
    if meaning is None:
        raise invalid(
            "signal",
            "is not a known ping signal",
            "use success, start, fail, log, or an exit status from 0 to 255",
        )
    check(request, "job:trigger", namespace)
    ref = f"{namespace}/{name}"
    job, created = await _find(request, ref), False
    if job is None and create:
        document = {
            "name": name,
            "namespace": namespace,
            "schedule": schedule,
            **({"timezone": timezone} if timezone else {}),
            "dispatch": {"type": HEARTBEAT, HEARTBEAT: {"grace": grace, "longest": longest}},
            "enabled": True,
        }
        job, created = await _create(request, ref, document)
    if job is None:
        raise not_found("job", ref, "add create=true to create it with this ping")
    if not job.spec.runs_elsewhere:
        raise Refusal("CONFLICT", f"{ref} is not a heartbeat job; choose another name")
    if not may_ping(services_of(request).access, job):  # the role is limited to other tags
        raise forbidden(actor_of(request), Need("job:trigger", namespace, job.spec.tags))
    await take_ping(
        request, job, meaning, rid, actor_of(request), report=ping_report(metric, warning)
    )
    services_of(request).attempts.note_call("ping", actor_of(request), namespace)
    return answer({"job_id": job.id, "created": created}, 201 if created else 200)


async def _find(request: Request, ref: str) -> Job | None:
    services = services_of(request)
    if services.view.job(ref) is None:
        await services.gate.proposer.barrier()  # catch up, in case another node just created it
    return services.view.job(ref)


async def _create(request: Request, ref: str, document: Document) -> tuple[Job, bool]:
    """Return the job, and whether this request created it rather than a concurrent one."""
    jobs = services_of(request).gate.jobs
    try:
        (job,) = await jobs.create([document], actor=actor_of(request), request_id=new_request_id())
    except Refused:
        if (existing := await _find(request, ref)) is None:
            raise
        return existing, False
    return job, True

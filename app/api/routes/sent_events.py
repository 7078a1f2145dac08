"""Events that start jobs: where they are sent, and what became of the latest."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, Any, Final

import orjson
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import body_of, content_type, read_json
from app.api.deps import Key, Limit, actor_of, confirm_read, node_services, services_of
from app.api.problems import Refusal, answer, fetched, invalid
from app.api.resources import find_resource
from app.api.routes.versions import catch_up
from app.api.routing import ApiRouter
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.sent_events import ReceivedEvents, SentEvent, TriggerEvents, TriggerSources
from app.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.history.events import SeenEvent, latest_events
from engine.model.event import (
    AT_ONCE_MAX,
    BATCH,
    OWN,
    PREFIX,
    STRUCTURED,
    Event,
    binary_event,
    event_of,
)
from engine.model.job import Document
from engine.model.kinds import KINDS
from engine.model.trace_context import TRACEPARENT, valid_traceparent

router = ApiRouter(prefix="/api/v1/events", needs="event:create", tags=["events"])
of_triggers = ApiRouter(
    prefix="/api/v1/triggers/{ref:jobref}/-",
    needs="trigger:read",
    tags=["triggers"],
    dependencies=[Depends(confirm_read)],
)

all_triggers = ApiRouter(
    prefix="/api/v1/triggers/-",
    needs="trigger:read",
    tags=["triggers"],
    dependencies=[Depends(confirm_read)],
)

_ONE: Final = takes(SentEvent)["requestBody"]["content"]["application/json"]
_SEVERAL: Final = {"schema": {"type": "array", "items": _ONE["schema"], "maxItems": AT_ONCE_MAX}}
_TAKES: Final[dict[str, Any]] = {
    "requestBody": {
        "required": True,
        "content": {STRUCTURED: _ONE, BATCH: _SEVERAL, "application/json": {"schema": {}}},
    }
}


@router.post(
    "",
    status_code=202,
    responses=documents(
        202, Envelope[ReceivedEvents], 400, 409, 413, 429, 503, dry_run=Envelope[ReceivedEvents]
    ),
    openapi_extra=_TAKES,
)
async def send_events(
    request: Request,
    key: Key,
    namespace: Annotated[str | None, Query(description="Only the triggers there.")] = None,
    source: Annotated[str, Query(description="Of events that say none.")] = "",
    type_: Annotated[str, Query(alias="type", description="Likewise.")] = "",
    dry_run: Annotated[bool, Query(description="Say what would come of it.")] = False,
) -> Response:
    """Send events, which start the jobs of the triggers that they pass.

    CloudEvents in binary, structured or batched form; or any JSON, which is the event's `data`
    unless it has `type` and `data` itself. Each starts a thing once, however often it is sent.
    """
    services = services_of(request)
    now = rfc3339(services.clock.now_us())
    written = await _written(request)
    events, problems = [], []
    gate, actor = node_services(request).gate, actor_of(request)
    for number, one in enumerate(written):
        identity = str(key) if len(written) == 1 else f"{key}-{number}"
        place = f"[{number}]." if len(written) > 1 else ""
        try:
            events.append(event_of(one, identity=identity, now=now, source=source, type_=type_))
        except InvalidDocument as error:
            problems += [replace(fault, field=place + fault.field) for fault in error.problems]
        else:
            if fault := gate.schemas.fault(events[-1]):
                problems.append(Problem(f"{place}data", fault))
    if any(event["type"].startswith(OWN) for event in events):
        problems.append(Problem("type", f"begins with {OWN}, as only the cluster's own do"))
    if problems:
        raise InvalidDocument(problems)
    if caller := valid_traceparent(request.headers.get(TRACEPARENT)):
        for event in events:
            event.setdefault(TRACEPARENT, caller)
    if not dry_run:
        await gate.subscriptions.publish(events, actor=actor, namespace=namespace)
    fates = await gate.events.take(events, actor=actor, namespace=namespace, dry_run=dry_run)
    shown = [
        {"id": event["id"], "source": event["source"], "results": [one._asdict() for one in own]}
        for event, own in zip(events, fates, strict=True)
    ]
    return answer({"events": shown}, 200 if dry_run else 202)


async def _written(request: Request) -> list[Event]:
    """The events of a request, as their sender wrote them."""
    kind = content_type(request)
    if f"{PREFIX}specversion" in request.headers:
        return [binary_event(request.headers, kind, await body_of(request))]
    value = await (_made(request) if kind == BATCH else read_json(request))
    if kind == BATCH or isinstance(value, list):
        if not isinstance(value, list) or not all(isinstance(one, dict) for one in value):
            raise invalid("body", "is no list of events", 'send [{"id": "1", "data": {}}]')
        if len(value) > AT_ONCE_MAX:
            message = f"{len(value):,} events are too many at once: at most {AT_ONCE_MAX:,}"
            raise Refusal("TOO_LARGE", message)
        return value
    is_event = isinstance(value, dict) and (kind == STRUCTURED or {"type", "data"} <= value.keys())
    return [value if is_event else {"data": value}]


async def _made(request: Request) -> Any:
    """The JSON that a program made, read at once."""
    try:
        return orjson.loads(await body_of(request))
    except orjson.JSONDecodeError:
        return await read_json(request)  # which says what is wrong


@all_triggers.get("/sources", responses=documents(200, Envelope[TriggerSources], 503))
async def list_trigger_sources(request: Request) -> Response:
    """Say how the servers do that triggers read, and to which triggers nothing comes any more."""
    view = services_of(request).view
    known = await node_services(request).node.trigger_sources()
    found = [one for one in known if view.resource(f"trigger/{one['trigger']}")]
    return fetched(request, {"sources": found, "total": len(found)})


@of_triggers.get("/events", responses=documents(200, Envelope[TriggerEvents], 404))
async def list_trigger_events(request: Request, ref: str, limit: Limit = 20) -> Response:
    """List the latest events that a trigger took, or looked at and left: one a second of these."""
    services = services_of(request)
    trigger = find_resource(services, KINDS["trigger"], ref)
    await catch_up(request)
    found = await run_in_threadpool(
        latest_events, services.history, trigger.namespace, trigger.name, limit
    )
    shown = [_shown(services, one) for one in found]
    return fetched(request, {"events": shown, "total": len(shown)})


def _shown(services: Services, one: SeenEvent) -> Document:
    return {
        "at": rfc3339(one.at_us),
        "id": one.event_id,
        "source": one.source,
        "type": one.type,
        "key": one.key,
        "execution_id": one.execution_id,
        "state": _state_of(services, one),
        "reason": one.reason,
        "event": orjson.loads(one.event),
    }


def _state_of(services: Services, one: SeenEvent) -> str:
    if not one.execution_id:
        return "left"
    if execution := services.view.execution(one.execution_id):
        return execution.status.value
    return one.status or ("waiting" if services.view.event_batch(one.execution_id) else "dropped")

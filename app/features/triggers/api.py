"""REST routes for sending events that trigger jobs, and for viewing recent events."""

from __future__ import annotations

from typing import Annotated, Any, Final

import orjson
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import accepts
from app.api.deps import Key, Limit, actor_of, confirm_read, node_of, node_services, services_of
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.problems import Reply, answer, fetched
from app.api.resources import find_resource
from app.api.routing import ApiRouter, check
from app.features.jobs.versions_api import catch_up
from app.features.subscriptions.writes import SubscriptionWrites
from app.features.triggers.metrics import source_states
from app.features.triggers.request_events import request_events
from app.features.triggers.results import event_results
from app.features.triggers.schemas import (
    EventLog,
    LoggedEvent,
    ReceivedEvents,
    SentEvent,
    TriggerEvent,
    TriggerEvents,
    TriggerSources,
)
from app.features.triggers.writes import EventWrites
from app.node.services import Services
from engine.core import limits
from engine.core.clock import rfc3339
from engine.history.queries.events import TriggerEventRecord, event_log, latest_events
from engine.model.events.event import BATCH, STRUCTURED
from engine.model.kinds import KINDS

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

_ONE: Final = json_body(SentEvent)["requestBody"]["content"]["application/json"]
_SEVERAL: Final = {
    "schema": {"type": "array", "items": _ONE["schema"], "maxItems": limits.EVENTS.maximum}
}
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
@accepts(limits.BULK_BODY)
async def send_events(
    request: Request,
    key: Key,
    namespace: Annotated[
        str | None, Query(description="Deliver the events only to triggers in this namespace.")
    ] = None,
    source: Annotated[
        str, Query(description="Default `source` for events that do not specify one.")
    ] = "",
    type_: Annotated[
        str, Query(alias="type", description="Default `type` for events that do not specify one.")
    ] = "",
    dry_run: Annotated[
        bool, Query(description="Show what the events would trigger, without starting anything.")
    ] = False,
) -> Reply[ReceivedEvents]:
    """Send events, which start the jobs of all matching triggers.

    The body can be CloudEvents in binary, structured or batched mode. Any other JSON becomes the
    `data` of an event, unless it has `type` and `data` fields of its own. Sending the same event
    again does not start its jobs again.
    """
    events = await request_events(request, request.headers, key, source, type_)
    gate, actor = node_services(request).gate, actor_of(request)
    if not dry_run:
        await gate.writer(SubscriptionWrites).publish(events, actor=actor, namespace=namespace)
    fates = await gate.writer(EventWrites).take(
        events, actor=actor, namespace=namespace, dry_run=dry_run, can_redirect=True
    )
    if not dry_run:
        for reached in {fate.trigger.partition("/")[0] for outcomes in fates for fate in outcomes}:
            node_services(request).attempts.note_call("send_events", actor, reached)
    results = [
        event_results(event, outcomes) for event, outcomes in zip(events, fates, strict=True)
    ]
    return answer({"events": results}, 200 if dry_run else 202)


@router.options("", include_in_schema=False)
async def validate_event_sender(
    request: Request,
    namespace: str | None = None,
    source: str = "",
    type_: Annotated[str, Query(alias="type")] = "",
) -> Response:
    """Respond to the CloudEvents webhook handshake, for a caller that may send events.

    The request has the same URL as later deliveries, so the same parameters are accepted.
    """
    headers = {"Allow": "OPTIONS, POST"}
    origin = request.headers.get("webhook-request-origin")
    if not origin:
        return Response(status_code=204, headers=headers)
    check(request, "event:create", namespace or "")
    # A sender that exceeds the API's rate limits gets 429 with Retry-After, and must slow down.
    return Response(
        headers=headers | {"WebHook-Allowed-Origin": origin, "WebHook-Allowed-Rate": "*"}
    )


@all_triggers.get("/sources", responses=errors(503))
async def list_trigger_sources(request: Request) -> Reply[TriggerSources]:
    """Show the status of the servers that triggers read, and which triggers have gone silent."""
    view = services_of(request).view
    node = node_of(request)
    all_sources = await node.leader_state(
        "/internal/sources", node.get(source_states).status_documents
    )
    sources = [source for source in all_sources if view.resource(f"trigger/{source['trigger']}")]
    return fetched(request, {"sources": sources, "total": len(sources)})


@all_triggers.get("/events", responses=errors(400))
async def list_event_log(
    request: Request,
    namespace: Annotated[
        str | None, Query(description="Only the events of triggers in this namespace.")
    ] = None,
    limit: Limit = 100,
) -> Reply[EventLog]:
    """List the latest events of all triggers that the caller may read.

    An event is listed once for each trigger that accepted or ignored it.
    """
    services = services_of(request)
    triggers = [
        f"{trigger.namespace}/{trigger.name}"
        for trigger in services.view.resources("trigger")
        if not namespace or trigger.namespace == namespace
    ]
    await catch_up(request)
    events = await run_in_threadpool(event_log, services.history, triggers, limit)
    listed: list[LoggedEvent] = [
        {**_event_document(services, event), "trigger": trigger} for trigger, event in events
    ]
    return fetched(request, {"events": listed, "total": len(listed)})


@of_triggers.get("/events", responses=errors(404))
async def list_trigger_events(
    request: Request, ref: str, limit: Limit = 20
) -> Reply[TriggerEvents]:
    """List the latest events that a trigger accepted or ignored.

    At most one ignored event per second is recorded.
    """
    services = services_of(request)
    trigger = find_resource(services, KINDS["trigger"], ref)
    await catch_up(request)
    events = await run_in_threadpool(
        latest_events, services.history, trigger.namespace, trigger.name, limit
    )
    listed = [_event_document(services, event) for event in events]
    return fetched(request, {"events": listed, "total": len(listed)})


def _event_document(services: Services, event: TriggerEventRecord) -> TriggerEvent:
    return {
        "at": rfc3339(event.at_us),
        "id": event.event_id,
        "source": event.source,
        "type": event.type,
        "key": event.key,
        "execution_id": event.execution_id,
        "state": _state_of(services, event),
        "reason": event.reason,
        "event": orjson.loads(event.event),
    }


def _state_of(services: Services, event: TriggerEventRecord) -> str:
    if not event.execution_id:
        return "left"
    if execution := services.view.execution(event.execution_id):
        return execution.status.value
    return event.status or (
        "waiting" if services.view.event_batch(event.execution_id) else "dropped"
    )

"""Incoming webhook URLs of triggers, authenticated by signature instead of API key."""

from __future__ import annotations

import asyncio
from typing import Annotated, Any, Final

from fastapi import APIRouter, Query
from starlette.requests import Request
from starlette.responses import PlainTextResponse

from app.api.body import accepts, body_of
from app.api.deps import node_services
from app.api.envelope import Envelope, documents
from app.api.problems import Refusal, Reply, answer, not_found
from app.api.routing import TypedRoute
from app.features.triggers.request_events import request_events
from app.features.triggers.results import event_results
from app.features.triggers.schemas import ReceivedEvents
from app.features.triggers.writes import EventWrites
from app.writes.refused import suspended
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.ids import new_request_id
from engine.model.events.event import event_of
from engine.model.events.hooks import SENDERS, challenge_of, hook_readings
from engine.model.events.signatures import Hook
from engine.model.resource import key_of

router = APIRouter(route_class=TypedRoute, tags=["events"])
_REQUEST_BODY_SCHEMA: Final[dict[str, Any]] = {
    "requestBody": {"required": True, "content": {"application/json": {"schema": {}}}}
}


@router.post(
    "/hooks/{namespace}/{name}",
    status_code=202,
    responses=documents(202, Envelope[ReceivedEvents], 400, 401, 404, 409, 413, 429, 503),
    openapi_extra=_REQUEST_BODY_SCHEMA,
)
@accepts(limits.WEBHOOK_BODY)
async def take_hook(
    request: Request,
    namespace: str,
    name: str,
    cloudevents: Annotated[
        bool, Query(description="Read CloudEvents in every mode as `POST /api/v1/events` does.")
    ] = False,
) -> Reply[ReceivedEvents] | PlainTextResponse:
    """Receive a webhook from GitHub, GitLab, Stripe or another sender for a trigger.

    The trigger's `webhook` field names the sender, and its secret verifies the signature.
    """
    services = node_services(request)
    key = key_of("trigger", namespace, name)
    if services.view.resource(key) is None:
        await services.gate.proposer.barrier()  # catch up, in case another node just created it
    trigger = services.view.resource(key)
    sender = trigger.body.get("webhook") if trigger else None
    if trigger is None or not sender:
        raise not_found(
            "trigger", f"{namespace}/{name}", "use the name of a trigger that has a webhook"
        )
    hook = Hook(request.headers, await body_of(request))
    secret = services.keyring.open(trigger.sealed["secret"], f"{key}.secret")
    now = services.clock.now_us()
    if not SENDERS[sender].is_signed(secret, hook, now):
        reason = (
            f"the request has no valid {sender} signature for this trigger's secret, or is too old"
        )
        raise Refusal("UNAUTHENTICATED", reason)
    if suspension := services.view.suspension(key):
        raise suspended(name, suspension)  # so that the sender can redeliver it
    if sender == "slack" and (challenge := challenge_of(hook)):
        return PlainTextResponse(challenge)
    writer = services.gate.writer(EventWrites)
    if cloudevents:
        headers = hook.headers if sender == "token" else {}  # no signature covers the ce- headers
        identity = headers.get("idempotency-key") or new_request_id()
        events = await request_events(request, headers, identity)
    else:
        readings = hook_readings(sender, hook)
        if len(readings) > 1:
            readings = [await asyncio.to_thread(writer.selected_reading, trigger, readings)]
        events = [
            event_of(fields, identity=new_request_id(), now=rfc3339(now)) for fields in readings
        ]
    fates = await writer.take(events, actor="", only=key, can_redirect=True)
    return answer({"events": [*map(event_results, events, fates, strict=True)]}, 202)

"""REST routes for the delivery status of event subscriptions, and for redelivery."""

from __future__ import annotations

import orjson
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, Limit, actor_of, instant, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.resources import find_resource
from app.api.routing import needs
from app.api.status import StatusRouter, each
from app.features.jobs.versions_api import catch_up
from app.features.subscriptions.schemas import (
    GivenUp,
    Resend,
    SubscriptionState,
    SubscriptionStates,
    SubscriptionStatus,
)
from app.features.subscriptions.writes import SubscriptionWrites
from app.node.services import Services
from engine.core.clock import SECOND_US, rfc3339
from engine.history.queries.journal import UndeliveredEvent, entry_before, latest_undelivered
from engine.model.kinds import KINDS
from engine.model.resource import Resource

router = StatusRouter("subscription", needs="subscription:read")


@router.get("/{ref:jobref}/-/status", responses=errors(404))
async def subscription_status(
    request: Request, ref: str, limit: Limit = 20
) -> Reply[SubscriptionStatus]:
    """Show a subscription's delivery status and the events that could not be delivered."""
    services = services_of(request)
    subscription = find_resource(services, KINDS["subscription"], ref)
    await catch_up(request)
    lost = await run_in_threadpool(
        latest_undelivered,
        services.history,
        subscription.namespace,
        subscription.name,
        progress.again if (progress := services.view.delivery_position(subscription.key)) else 0,
        limit,
    )
    return fetched(
        request,
        {
            **_status_document(services, subscription),
            "undelivered": [*map(_undelivered_document, lost)],
        },
    )


def _status_document(services: Services, subscription: Resource) -> SubscriptionState:
    progress = services.view.delivery_position(subscription.key)
    since_us = progress.waits_since_us if progress else 0
    lag_us = max(0, services.clock.now_us() - since_us) if since_us else 0
    error = services.view.suspension(subscription.key) or (progress.fault if progress else "")
    is_resending = progress is not None and any(
        cursor.is_resending for cursor in progress.ranges.values()
    )
    if not subscription.body.get("enabled", True):
        state = "off"
    elif error:
        state = "failing"
    else:
        state = "behind" if since_us or is_resending else "delivered"
    oldest_us = since_us or (subscription.updated_us if state == "off" else 0)
    if oldest_us and oldest_us < (
        kept_us := services.context.history.retention.kept_since(services.clock.now_us())
    ):
        loss = f"history retention may have deleted waiting events from before {rfc3339(kept_us)}"
        error = f"{error}; {loss}" if error else loss
    if progress and (missing := progress.missing_field(subscription.body.get("filter", ""))):
        remedy = "correct the name and resend with --since, or test it with has()"
        error = error or f"events were left out, because they lack a field: {missing}; {remedy}"
    return {
        "subscription": f"{subscription.namespace}/{subscription.name}",
        "state": state,
        "waits_since": rfc3339(since_us or None),
        "lag_s": lag_us / SECOND_US,
        "error": error,
        "redelivering": is_resending,
    }


router.add_status_list(SubscriptionStates, each(_status_document))


def _undelivered_document(undelivered: UndeliveredEvent) -> GivenUp:
    return {
        "at": rfc3339(undelivered.at_us),
        "id": undelivered.event_id,
        "source": undelivered.source,
        "type": undelivered.type,
        "attempts": undelivered.attempts,
        "status_code": undelivered.status_code,
        "error": undelivered.error,
        "event": orjson.loads(undelivered.event),
    }


@router.post(
    "/{ref:jobref}/-/resend",
    status_code=202,
    responses=errors(400, 404),
    openapi_extra=json_body(Resend),
)
@needs("subscription:update")
async def resend_events(request: Request, ref: str, key: Key) -> Reply[SubscriptionStatus]:
    """Redeliver a subscription's events: all since a given time, or only the failed ones."""
    services = services_of(request)
    subscription = find_resource(services, KINDS["subscription"], ref)
    body = await read_object(request)
    since, after = str(body.get("since") or ""), None
    new_keys = body.get("new_keys", False)
    if not isinstance(new_keys, bool):
        raise invalid("new_keys", "is not a boolean", "send true or false")
    if new_keys and not since:
        raise invalid("new_keys", "needs since", "give the time from which to resend the events")
    if since:
        since_us = instant(since, "since")
        await catch_up(request)
        after = await run_in_threadpool(entry_before, services.history, since_us)
    await (
        node_services(request)
        .gate.writer(SubscriptionWrites)
        .resend(
            subscription.key, after, has_new_keys=new_keys, actor=actor_of(request), request_id=key
        )
    )
    return answer({**_status_document(services, subscription), "undelivered": []}, 202)

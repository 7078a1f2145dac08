"""Routes that list, acknowledge, snooze and resolve incidents, and test notification channels."""

from __future__ import annotations

from typing import Annotated, Final, Literal

import structlog
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, Limit, actor_of, confirm_read, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job_id
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.quota import count_test_request
from app.api.routing import ApiRouter, check, needs
from app.features.notifications.alerts import job_in
from app.features.notifications.prior_changes import changes_before
from app.features.notifications.rendering import incident_document
from app.features.notifications.schemas import Incident as IncidentShape
from app.features.notifications.schemas import Incidents, Sent, SentMessage, UnsavedChannel
from app.features.notifications.sender import Sender
from app.features.notifications.sending import Undelivered
from app.features.notifications.unsaved_channel import UnsavedChannelSender
from app.features.notifications.wiring import sender
from app.features.notifications.writes import IncidentWrites
from app.node.services import Services
from engine.core.clock import DAY_US, rfc3339
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.model.credentials.redaction import HIDDEN
from engine.model.incident import AlertKind, Incident, Message
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.messages.incidents import RecordChannelTest
from engine.state.view import View

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["notifications"],
    dependencies=[Depends(confirm_read)],
)

JOBS_SHOWN: Final = 100
SNOOZE_MAX_US: Final = 30 * DAY_US
log = structlog.get_logger(__name__)


@router.get("/incidents", responses=errors(400, 404))
async def list_incidents(
    request: Request,
    state: Annotated[
        str | None,
        Query(
            description=(
                "Only incidents in these states, separated by commas: open, acknowledged or "
                "resolved."
            )
        ),
    ] = None,
    job_id: Annotated[
        str | None,
        Query(description="Only incidents that involve this job, given by ID or namespace/name."),
    ] = None,
    namespace: Annotated[
        str | None,
        Query(description="Only incidents that involve a job in this namespace, or no job at all."),
    ] = None,
    limit: Limit = 100,
) -> Reply[Incidents]:
    """List incidents, newest first."""
    services = services_of(request)
    view = services.view
    states = set(state.split(",")) if state else None
    only = await find_job_id(services, job_id, namespace) if job_id else None
    matching = [
        incident
        for incident in reversed(view.incidents())
        if incident.kind is not AlertKind.SUCCEEDED
        and (states is None or incident.state in states)
        and (only is None or only in incident.jobs)
        and (not namespace or _concerns(view, incident, namespace))
    ]
    page = [_incident_response(services, incident) for incident in matching[:limit]]
    return fetched(request, {"incidents": page, "total": len(matching)})


@router.get("/incidents/{incident_id}", responses=errors(404))
async def read_incident(request: Request, incident_id: str) -> Reply[IncidentShape]:
    """Show an incident, the changes just before it, and the notifications sent for it."""
    services, document = services_of(request), _incident_by_id(request, incident_id)
    if incident := services.view.incident(incident_id):
        document["changes"] = await run_in_threadpool(
            changes_before, services.view, services.history, incident
        )
    return fetched(request, document)


@router.post("/incidents/{incident_id}/snooze", responses=errors(400, 404, 409, 503))
@needs("incident:update")
async def snooze_incident(
    request: Request,
    incident_id: str,
    key: Key,
    duration: Annotated[
        str, Query(description="How long, such as 2h, and at most 30d. 0s ends a snooze.")
    ] = "2h",
) -> Reply[IncidentShape]:
    """Hold back an incident's updates, reminders and escalations for a while."""
    if (duration_us := parse_duration(duration)) > SNOOZE_MAX_US:
        raise invalid("duration", "is longer than 30d", "acknowledge the incident instead")
    writes = services_of(request).gate.writer(IncidentWrites)
    await writes.snooze(incident_id, duration_us, actor=actor_of(request), request_id=key)
    return answer(_incident_by_id(request, incident_id))


@router.post(
    "/incidents/{incident_id}/{action}",
    responses=errors(400, 404, 409, 503),
)
@needs("incident:update")
async def answer_incident(
    request: Request,
    incident_id: str,
    action: Literal["acknowledge", "resolve"],
    key: Key,
    note: Annotated[
        str, Query(max_length=1000, description="A note to store with the incident.")
    ] = "",
) -> Reply[IncidentShape]:
    """Acknowledge an incident, so that nobody else is paged, or resolve it."""
    await (
        services_of(request)
        .gate.writer(IncidentWrites)
        .acknowledge_or_resolve(
            incident_id, note, is_over=action == "resolve", actor=actor_of(request), request_id=key
        )
    )
    return answer(_incident_by_id(request, incident_id))


@router.post("/channels/{ref:jobref}/-/test", responses=errors(404, 409, 503))
@needs("channel:update")
async def test_channel(request: Request, ref: str) -> Reply[Sent]:
    """Send a test message to a notification channel, and report whether it was delivered."""
    services = services_of(request)
    key = KINDS["channel"].key(ref)
    if (channel := services.view.resource(key)) is None:
        raise not_found("channel", ref, "use a name listed by GET /api/v1/channels")
    check(request, "channel:update", channel.namespace)
    error = await _send_test(request, services.context.get(sender), channel.namespace, ref)
    await _record_test(node_services(request), channel, is_delivered=error is None)
    return _test_response(ref, error)


@router.post(
    "/channels/-/test", responses=errors(400, 409, 503), openapi_extra=json_body(UnsavedChannel)
)
@needs("channel:update")
async def test_unsaved_channel(request: Request) -> Reply[Sent]:
    """Send a test message to a notification channel without saving the channel.

    The caller needs the permissions both to save the channel and to test it.
    """
    kind, document = KINDS["channel"], (await read_object(request)).get("channel")
    if not isinstance(document, dict):
        raise invalid("channel", "must be an object", "send the channel's document")
    channel, services = kind.read(document), node_services(request)
    check(request, "channel:update", channel.namespace)
    if (address := channel.secrets["address"]) == HIDDEN:
        raise invalid("address", "is redacted", "send the address, or test the saved channel")
    await services.gate.resources.apply(
        [(kind, document)], actor=actor_of(request), request_id=new_request_id(), dry_run=True
    )
    unsaved = UnsavedChannelSender(services.context, channel.namespace, address)
    ref = f"{channel.namespace}/{channel.name}"
    return _test_response(ref, await _send_test(request, unsaved, channel.namespace, ref))


async def _send_test(request: Request, via: Sender, namespace: str, ref: str) -> Undelivered | None:
    """Send a test message, and return the error if it was not delivered."""
    await count_test_request(request, namespace)
    key, now = KINDS["channel"].key(ref), services_of(request).clock.now_us()
    try:
        await run_in_threadpool(via.test, key, actor_of(request), now)
    except Undelivered as error:
        return error
    return None


async def _record_test(services: Services, channel: Resource, *, is_delivered: bool) -> None:
    """Store a test's result for compliance reports. Tests also work while that is impossible."""
    command = RecordChannelTest(
        channel=channel.key, version=channel.version, is_delivered=is_delivered
    )
    if services.node.leader():
        try:
            await services.gate.proposer.propose(command, services.config.cluster.node_id, "")
        except ChronosError as error:
            log.warning("channel test not recorded", channel=channel.key, error=str(error))


def _test_response(ref: str, error: Undelivered | None) -> Reply[Sent]:
    if error is not None:
        raise Refusal("CONFLICT", f"the test message could not be delivered to {ref}: {error}")
    return answer({"channel": ref, "delivered": True})


def _concerns(view: View, incident: Incident, namespace: str) -> bool:
    """Return whether an incident involves a job in a namespace, or the cluster as a whole."""
    jobs = (job_in(view, incident, key) for key in incident.jobs)
    return not incident.jobs or any(job and job.namespace == namespace for job in jobs)


def _incident_by_id(request: Request, identity: str) -> IncidentShape:
    services = services_of(request)
    if (incident := services.view.incident(identity)) is not None:
        return _incident_response(services, incident)
    raise not_found("incident", identity, "use an id listed by GET /api/v1/incidents")


def _incident_response(services: Services, incident: Incident) -> IncidentShape:
    jobs = {key: job_in(services.view, incident, key) for key in incident.jobs[:JOBS_SHOWN]}
    names = {key: f"{job.namespace}/{job.name}" if job else key for key, job in jobs.items()}
    snoozed_until_us = incident.is_snoozed(services.clock.now_us()) and incident.snoozed_until_us
    return {
        **incident_document(incident, [*names.values()]),
        "namespace": incident.namespace,
        "changes": None,
        "alarm_key": incident.key if incident.kind is AlertKind.ALARM else None,
        "is_repairable": incident.is_repairable,
        "recovered": [name for key, name in names.items() if incident.recovered_us(key)],
        "blocked": [name for key, name in names.items() if incident.is_blocked(key)],
        "first_at": rfc3339(incident.first_us or incident.opened_us),
        "previous_at": rfc3339(incident.previous_us or None),
        "snoozed_until": rfc3339(snoozed_until_us or None),
        "messages": [_message_document(message) for message in incident.messages],
    }


def _message_document(message: Message) -> SentMessage:
    state: Literal["delivered", "undelivered"] = (
        "delivered" if message.delivered_us else "undelivered"
    )
    return {
        "id": message.id,
        "channel": message.channel.partition("/")[2],
        "event": message.news.value,
        "state": state if message.due_us is None else "waiting",
        "made_at": rfc3339(message.made_us),
        "delivered_at": rfc3339(message.delivered_us or None),
        "attempts": message.attempts,
        "error": message.error,
    }

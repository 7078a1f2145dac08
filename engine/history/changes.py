"""What changed of a resource or an incident, as the values of its rows, from what an event says."""

from __future__ import annotations

from typing import Any, TypeAlias

from engine.core.ids import Instant
from engine.model.incident import Incident, Message
from engine.model.resource import as_written
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.resources import ResourceDeleted, ResourceSaved

Values: TypeAlias = tuple[Any, ...]
"""In the order of the table's columns, from the fourth on."""


def resource_change(event: ResourceSaved | ResourceDeleted, actor: str) -> Values:
    """One version of a resource, or its end. No kind is asked: this node may not know it."""
    one = event.resource
    change, fields = "deleted", tuple[str, ...]()
    if isinstance(event, ResourceSaved):
        change, fields = "created" if one.version == 1 else "updated", event.fields
    who = actor or one.updated_by
    place = one.kind, one.namespace, one.name
    return (*place, one.version, change, who, event.comment, fields, as_written(one))


def incident_changes(event: IncidentChanged, at: Instant) -> list[Values]:
    """What people ask of an incident later; that it lasts, or concerns more jobs, is none."""
    now, before = event.incident, event.before
    is_back = before is not None and now.openings > before.openings
    known = before if before is not None and not is_back else None
    found = []
    if known is None:
        found.append(_values(event, "reopened" if is_back else "opened", at))
    ended = {one.id for one in before.messages if one.due_us is None} if before else set()
    for message in now.messages:
        if message.due_us is None and message.id not in ended:
            change = "delivered" if message.delivered_us else "undelivered"
            found.append(_values(event, change, message.delivered_us or at, message))
    if now.resolved_us and not (known and known.resolved_us):
        found.append(_values(event, "resolved", now.resolved_us))
    elif now.acknowledged_us and not (known and known.acknowledged_us):
        found.append(_values(event, "acknowledged", now.acknowledged_us))
    return found


def _values(
    event: IncidentChanged, change: str, at: Instant, message: Message | None = None
) -> Values:
    one = event.incident
    is_answer = change in ("acknowledged", "resolved") and event.by
    return (
        one.id,
        one.kind.value,
        change,
        at,
        one.title,
        one.cause,
        _namespace(one, event.jobs),
        event.jobs,
        one.jobs_total,
        one.execution_id,
        message.channel.partition("/")[2] if message else "",
        message.news.value if message else "",
        message.attempts if message else None,
        message.error if message else "",
        event.by if is_answer else "",
        one.note if is_answer else "",
    )


def _namespace(incident: Incident, jobs: tuple[str, ...]) -> str:
    """That of its jobs, so that whoever reads it may read all that it tells; else none."""
    places = {name.partition("/")[0] for name in jobs}
    if incident.namespace and places <= {incident.namespace}:  # also for steps and deleted jobs
        return incident.namespace
    return places.pop() if len(places) == 1 and len(jobs) == incident.jobs_total else ""

"""Converts resource and incident events to the values of their history rows."""

from __future__ import annotations

from typing import Any

from engine.core.ids import Instant
from engine.model.incident import AlertKind, Incident, Message
from engine.model.resource import as_written
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.resources import ResourceDeleted, ResourceSaved

type Values = tuple[Any, ...]
"""Row values in the order of the table's columns, starting with the fourth column."""


def resource_change(event: ResourceSaved | ResourceDeleted, actor: str) -> Values:
    """Return the row values for a saved or deleted version of a resource.

    The resource's kind is not consulted, because this node may not know it.
    """
    resource = event.resource
    change, fields, former_job_name = "deleted", tuple[str, ...](), None
    if isinstance(event, ResourceSaved):
        change, fields = "created" if resource.version == 1 else "updated", event.fields
        former_job_name = event.former_job_name or None
    author = actor or resource.updated_by
    identity = resource.kind, resource.namespace, resource.name
    return (
        *identity,
        resource.version,
        change,
        author,
        event.comment,
        fields,
        as_written(resource),
        former_job_name,
    )


def incident_changes(event: IncidentChanged, at: Instant) -> list[Values]:
    """Return rows for an incident's status changes and notification deliveries.

    An incident that merely continues or spreads to more jobs produces no row.
    """
    now, before = event.incident, event.before
    is_back = before is not None and now.openings > before.openings
    previous = before if before is not None and not is_back else None
    if now.kind is AlertKind.SUCCEEDED:  # only its deliveries are recorded
        previous = now
    rows = []
    if previous is None:
        rows.append(_values(event, "reopened" if is_back else "opened", at))
    ended = (
        {message.id for message in before.messages if message.due_us is None} if before else set()
    )
    for message in now.messages:
        if message.due_us is None and message.id not in ended:
            change = "delivered" if message.delivered_us else "undelivered"
            rows.append(_values(event, change, message.delivered_us or at, message))
    if now.resolved_us and not (previous and previous.resolved_us):
        rows.append(_values(event, "resolved", now.resolved_us))
    elif now.acknowledged_us and not (previous and previous.acknowledged_us):
        rows.append(_values(event, "acknowledged", now.acknowledged_us))
    elif before and now.snoozed_until_us and now.snoozed_until_us != before.snoozed_until_us:
        rows.append(_values(event, "snoozed", at))
    return rows


def _values(
    event: IncidentChanged, change: str, at: Instant, message: Message | None = None
) -> Values:
    incident = event.incident
    is_answer = change in ("acknowledged", "snoozed", "resolved") and event.by
    return (
        incident.id,
        incident.kind.value,
        change,
        at,
        incident.title,
        incident.cause,
        _namespace(incident, event.jobs),
        event.jobs,
        incident.jobs_total,
        incident.execution_id,
        message.channel.partition("/")[2] if message else "",
        message.news.value if message else "",
        message.attempts if message else None,
        message.error if message else "",
        event.by if is_answer else "",
        incident.note if is_answer else "",
    )


def _namespace(incident: Incident, jobs: tuple[str, ...]) -> str:
    """Return the namespace of an incident's jobs, or "" unless they all share one.

    A caller who may read the row may then read everything that it reveals.
    """
    namespaces = {name.partition("/")[0] for name in jobs}
    if incident.namespace and namespaces <= {incident.namespace}:  # also for steps and deleted jobs
        return incident.namespace
    return namespaces.pop() if len(namespaces) == 1 and len(jobs) == incident.jobs_total else ""

"""State machine rules for incidents: leader updates, user acknowledgements and expiry."""

from __future__ import annotations

from collections import Counter
from typing import Final

from msgspec import UNSET, structs

from engine.core.ids import Instant
from engine.model.incident import LAST_TEST, AlertKind, Incident
from engine.model.workflows.workflow import workflow_id
from engine.state.messages import Accepted, Rejected
from engine.state.messages.incidents import (
    AlertsRecorded,
    AnswerIncident,
    ChannelTested,
    IncidentChanged,
    IncidentsForgotten,
    RecordChannelTest,
    RecordIncidents,
    SnoozeIncident,
)
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State, full_name

INCIDENT_RETENTION_US: Final = 30 * 86_400_000_000
INCIDENTS_MAX: Final = 2_000


@decides(RecordIncidents)
def record(state: State, command: RecordIncidents, context: Context) -> Decision:
    """Record the leader's incident updates, preserving users' acknowledgements and notes."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    changed = 0
    for reported in command.incidents:
        stored = state.incidents.get(reported.id)
        # The leader computed this update before the incident's latest change was applied.
        if stored and context.rules.ignores_outdated_incidents and _is_outdated(reported, stored):
            continue
        incident = _merged(stored, reported) if stored else reported
        if incident != stored:
            changed += 1
            yield _change(state, context, incident, stored)
    if old := _expired_ids(state, state.expiry_cutoff(INCIDENT_RETENTION_US)):
        yield IncidentsForgotten(ids=old)
    # The next leader resumes alerting from this position in the log.
    if command.alerted_index and context.rules.records_alerted_index:
        yield AlertsRecorded(index=command.alerted_index)
    return Accepted(value=changed)


def _is_outdated(reported: Incident, stored: Incident) -> bool:
    """Return whether a later update superseded this incident update.

    This relies on jobs never being removed from an incident while it stays open.
    """
    return (reported.openings, len(reported.jobs)) < (stored.openings, len(stored.jobs))


def _merged(stored: Incident, reported: Incident) -> Incident:
    reported = structs.replace(reported, snoozed_until_us=stored.snoozed_until_us)
    if reported.openings > stored.openings:
        return reported
    return structs.replace(
        reported,
        acknowledged_us=stored.acknowledged_us,
        resolved_us=stored.resolved_us or reported.resolved_us,
        by=stored.by,
        note=stored.note,
    )


def _expired_ids(state: State, before: Instant) -> tuple[str, ...]:
    """Return the incidents resolved before `before`, plus the oldest beyond the limit.

    The limit is shared, so those of the namespace with the most resolved incidents go first.
    """
    resolved = sorted(
        (incident for incident in state.incidents.values() if not incident.is_open),
        key=lambda incident: (not _is_sent_success(incident), incident.resolved_us, incident.id),
    )
    surplus = len(state.incidents) - INCIDENTS_MAX
    if surplus > 0 and state.rules.limits_each_namespace:
        remaining = Counter(incident.namespace for incident in resolved)
        ranks = {}
        for incident in resolved:
            ranks[incident.id] = not _is_sent_success(incident), -remaining[incident.namespace]
            remaining[incident.namespace] -= 1
        resolved.sort(key=lambda incident: ranks[incident.id])
    return tuple(
        incident.id
        for position, incident in enumerate(resolved)
        if position < surplus or incident.resolved_us < before
    )


def _is_sent_success(incident: Incident) -> bool:
    """Return whether a record only held the messages about a success. Such records expire first."""
    is_success = incident.kind is AlertKind.SUCCEEDED
    return is_success and all(message.due_us is None for message in incident.messages)


@decides(AnswerIncident)
def answer(state: State, command: AnswerIncident, context: Context) -> Decision:
    """Acknowledge or resolve an incident. A repeated acknowledgement changes nothing."""
    incident = state.incidents.get(command.id)
    if incident is None:
        return _not_found(command.id)
    if incident.is_open and (command.is_over or not incident.acknowledged_us):
        changed = structs.replace(
            incident,
            acknowledged_us=incident.acknowledged_us or context.at,
            resolved_us=context.at if command.is_over else 0,
            by=context.actor,
            note=command.note or incident.note,
        )
        yield _change(state, context, changed, incident, context.actor)
    return Accepted(value=incident.id)


@decides(SnoozeIncident)
def snooze(state: State, command: SnoozeIncident, context: Context) -> Decision:
    """Snooze an open incident, or end its snooze."""
    incident = state.incidents.get(command.id)
    if incident is None:
        return _not_found(command.id)
    if not incident.is_open:
        message, hint = f"incident {incident.id} is resolved", "it sends no further messages"
        return Rejected(code="CONFLICT", message=message, field="incident", hint=hint)
    until_us = context.at + command.duration_us if command.duration_us > 0 else UNSET
    changed = structs.replace(incident, snoozed_until_us=until_us)
    yield _change(state, context, changed, incident, context.actor)
    return Accepted(value=incident.id)


def _not_found(identity: str) -> Rejected:
    message = f"there is no incident {identity}"
    hint = "it may have expired: incidents are removed 30 days after they are resolved"
    return Rejected(code="NOT_FOUND", message=message, field="incident", hint=hint)


@decides(RecordChannelTest)
def record_channel_test(state: State, command: RecordChannelTest, context: Context) -> Decision:
    """Record a test of the channel's current version."""
    channel = state.resources.get(command.channel)
    if channel is not None and channel.version == command.version:
        yield ChannelTested(channel=channel.key, at=context.at, is_delivered=command.is_delivered)
    return Accepted()


def _change(
    state: State, context: Context, incident: Incident, before: Incident | None, by: str = ""
) -> IncidentChanged:
    # A step is listed as its workflow, so that a legal hold on the workflow covers the incident.
    lists_workflows = context.rules.records_workflow_of_steps
    keys = dict.fromkeys(map(workflow_id, incident.jobs) if lists_workflows else incident.jobs)
    jobs = tuple(
        full_name(job.namespace, job.name)
        for key in keys
        if (job := state.jobs.get(key)) is not None
    )
    return IncidentChanged(incident=incident, before=before, jobs=jobs, by=by)


@evolves(IncidentChanged)
def changed(state: State, event: IncidentChanged) -> None:
    """Store a new or updated incident."""
    state.incidents[event.incident.id] = event.incident


@evolves(ChannelTested)
def channel_tested(state: State, event: ChannelTested) -> None:
    """Store the result with the channel, so that it follows a rename. This is not an edit."""
    channel = state.resources[event.channel]
    result = {"at": event.at, "is_delivered": event.is_delivered}
    state.resources[event.channel] = structs.replace(channel, own=channel.own | {LAST_TEST: result})


@evolves(IncidentsForgotten)
def forgotten(state: State, event: IncidentsForgotten) -> None:
    """Remove long-resolved incidents from the state."""
    for identity in event.ids:
        del state.incidents[identity]


@evolves(AlertsRecorded)
def alerts_recorded(state: State, event: AlertsRecorded) -> None:
    """Store the log index at which a new leader continues to raise alerts."""
    state.alerted_index = event.index

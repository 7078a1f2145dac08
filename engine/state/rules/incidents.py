"""Incidents: recorded by the leader's notifier, answered by people, forgotten when they are old."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.ids import Instant
from engine.model.incident import Incident
from engine.model.workflow import workflow_id
from engine.state.messages import Accepted, Rejected
from engine.state.messages.incidents import (
    AnswerIncident,
    IncidentChanged,
    IncidentsForgotten,
    RecordIncidents,
)
from engine.state.rules.cluster import fenced
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State, full_name

KEPT_US: Final = 30 * 86_400_000_000
INCIDENTS_MAX: Final = 2_000


@decides(RecordIncidents)
def record(state: State, command: RecordIncidents, context: Context) -> Decision:
    """Take in what the leader sees; what a person said of it stays as it was said."""
    if refusal := fenced(state, command.epoch):
        return refusal
    changed = 0
    for reported in command.incidents:
        known = state.incidents.get(reported.id)
        if known and context.level >= 4 and _is_outdated(reported, known):
            continue
        incident = _merged(known, reported) if known else reported
        if incident != known:
            changed += 1
            yield _change(state, context, incident, known)
    if old := _old(state, state.long_ago(KEPT_US)):
        yield IncidentsForgotten(ids=old)
    return Accepted(value=changed)


def _is_outdated(reported: Incident, known: Incident) -> bool:
    """Whether a proposal was overtaken by a later one. Jobs never leave an opening."""
    return (reported.openings, len(reported.jobs)) < (known.openings, len(known.jobs))


def _merged(known: Incident, reported: Incident) -> Incident:
    if reported.openings > known.openings:
        return reported
    return structs.replace(
        reported,
        acknowledged_us=known.acknowledged_us,
        resolved_us=known.resolved_us or reported.resolved_us,
        by=known.by,
        note=known.note,
    )


def _old(state: State, before: Instant) -> tuple[str, ...]:
    """What ended before that moment, and the first to end where there are too many."""
    over = sorted((one.resolved_us, one.id) for one in state.incidents.values() if not one.is_open)
    surplus = len(state.incidents) - INCIDENTS_MAX
    return tuple(
        identity
        for place, (ended, identity) in enumerate(over)
        if place < surplus or ended < before
    )


@decides(AnswerIncident)
def answer(state: State, command: AnswerIncident, context: Context) -> Decision:
    """A person answers; who answered first stays the one who did."""
    incident = state.incidents.get(command.id)
    if incident is None:
        message = f"there is no incident {command.id}"
        hint = "it may be forgotten: thirty days after its end"
        return Rejected(code="NOT_FOUND", message=message, field="incident", hint=hint)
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


def _change(
    state: State, context: Context, incident: Incident, before: Incident | None, by: str = ""
) -> IncidentChanged:
    # A step is listed as its workflow, so that a legal hold on the workflow covers the incident.
    keys = dict.fromkeys(map(workflow_id, incident.jobs) if context.level >= 4 else incident.jobs)
    jobs = tuple(
        full_name(job.namespace, job.name)
        for key in keys
        if (job := state.jobs.get(key)) is not None
    )
    return IncidentChanged(incident=incident, before=before, jobs=jobs, by=by)


@evolves(IncidentChanged)
def changed(state: State, event: IncidentChanged) -> None:
    """The incident as it is now."""
    state.incidents[event.incident.id] = event.incident


@evolves(IncidentsForgotten)
def forgotten(state: State, event: IncidentsForgotten) -> None:
    """What is long over leaves the state."""
    for identity in event.ids:
        del state.incidents[identity]

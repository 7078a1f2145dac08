"""Completes the incidents that were opened below level 7."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.model.incident import AffectedJob, AlertKind, Incident, NotificationReason
from engine.state.migrations.incident_keys import identity_from_key
from engine.state.state import State

_KINDS_WITH_JOBS: Final = (AlertKind.FAILED, AlertKind.MISSED)


def convert_incidents(state: State) -> None:
    """Give each incident its identity, and each open one the jobs that it affects."""
    for key, incident in state.incidents.items():
        if not incident.recorded_identity:
            identity = identity_from_key(incident.key, incident.affected or incident.jobs)
            state.incidents[key] = structs.replace(
                incident, recorded_identity=identity, affected=_affected(state, incident)
            )


def _affected(state: State, incident: Incident) -> dict[str, AffectedJob]:
    """Return an incident's affected jobs, which are estimated if release 0.1.0 opened it."""
    if incident.affected or not incident.is_open or incident.kind not in _KINDS_WITH_JOBS:
        return incident.affected
    notified = tuple(
        message.channel
        for message in incident.messages
        if message.id == incident.message(message.channel, NotificationReason.OPENED, 0).id
    )
    return {
        job_id: AffectedJob(
            fire_us=incident.last_us,
            joined_us=incident.opened_us,
            runs_disabled=bool(job and not job.enabled and job.updated_at <= incident.last_us),
            notified=notified,
        )
        for job_id, job in zip(incident.jobs, map(state.jobs.get, incident.jobs), strict=True)
    }

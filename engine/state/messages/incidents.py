"""Commands and events of incidents: problems, notifications and acknowledgements."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.incident import Incident
from engine.model.jobs.job import Document
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event


class RecordIncidents(Command, frozen=True, kw_only=True):
    """Record incidents and their notifications, as seen by the leader of `epoch`.

    They cover the alerts of all log entries up to `alerted_index`.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    incidents: tuple[Incident, ...]
    alerted_index: int | UnsetType = UNSET


class AnswerIncident(Command, frozen=True, kw_only=True):
    """Acknowledge an incident, or resolve it if `is_over` is set."""

    ABOUT = "id"
    LEVEL = 3

    id: str
    is_over: bool = False
    note: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require the permission to update the incident."""
        return _update_needs(known, self.id)


class SnoozeIncident(Command, frozen=True, kw_only=True):
    """Hold back an incident's updates, reminders and escalations. A duration of 0 ends that."""

    ABOUT = "id"
    LEVEL = 6

    id: str
    duration_us: int

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require the permission to update the incident."""
        return _update_needs(known, self.id)


def _update_needs(known: StateLookup, identity: str) -> Iterable[Need]:
    """Require `incident:update` for each job that is still in the incident's namespace."""
    if (incident := known.incident(identity)) is None:
        return
    existing = filter(None, map(known.job, incident.jobs))
    jobs = [job for job in existing if incident.namespace in ("", job.namespace)]
    if not jobs:
        found = "such incident" if incident.namespace else ""
        yield Need("incident:update", incident.namespace, found=found)
    for job in jobs:
        for need in needs_on_job("incident:update", job):
            yield need._replace(found="such incident")


class RecordChannelTest(Command, frozen=True, kw_only=True):
    """Record the result of a channel's test message, unless the channel was edited meanwhile."""

    LEVEL = 5
    IS_AUTOMATIC = True

    channel: str
    version: int
    is_delivered: bool


class ChannelTested(Event, frozen=True, kw_only=True):
    """A test message was sent to the channel with this key."""

    channel: str
    at: Instant
    is_delivered: bool


class IncidentChanged(Event, frozen=True, kw_only=True):
    """An incident was opened or changed. `by` is the user who changed it.

    `jobs` names the incident's jobs that still exist, as `namespace/name`. A step is named by its
    workflow.
    """

    KINDS = ("incident",)

    incident: Incident
    before: Incident | None = None
    jobs: tuple[str, ...] = ()
    by: str = ""

    def to_document(self, reading: EventContext) -> Document:
        incident = self.incident
        return reading.with_actor("incident", f"{incident.state}: {incident.title}")


class IncidentsForgotten(Event, frozen=True, kw_only=True):
    """Incidents that were resolved long ago were removed from the state."""

    ids: tuple[str, ...]


class AlertsRecorded(Event, frozen=True, kw_only=True):
    """The alerts of all log entries up to `index` were recorded. A new leader continues there."""

    index: int

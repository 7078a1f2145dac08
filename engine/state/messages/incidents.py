"""Incidents: what is wrong, who was told of it, and who answered."""

from __future__ import annotations

from collections.abc import Iterable

from engine.guard.need import Known, Need, on_job
from engine.model.incident import Incident
from engine.model.job import Document
from engine.state.messages import Command, Event
from engine.state.reading import Reading


class RecordIncidents(Command, frozen=True, kw_only=True):
    """Incidents as the leader of `epoch` sees them, with the messages that it makes and sends."""

    LEVEL = 3
    FEATURE = "notifications"
    IS_AUTOMATIC = True

    epoch: int
    incidents: tuple[Incident, ...]


class AnswerIncident(Command, frozen=True, kw_only=True):
    """A person has seen an incident, or says that it is over."""

    ABOUT = "id"
    LEVEL = 3
    FEATURE = "notifications"

    id: str
    is_over: bool = False
    note: str = ""

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: where each of its jobs is."""
        incident = known.incident(self.id)
        if incident is not None and not incident.jobs:
            yield Need("incident:update")
        for job in incident.jobs if incident else ():
            yield from on_job("incident:update", known.job(job))


class IncidentChanged(Event, frozen=True, kw_only=True):
    """An incident is new, or something of it changed; `by` is the person who did it.

    `jobs` names those of its jobs that there are, as `namespace/name`; for a step, its workflow.
    """

    KINDS = ("incident",)

    incident: Incident
    before: Incident | None = None
    jobs: tuple[str, ...] = ()
    by: str = ""

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        one = self.incident
        return reading.by_person("incident", f"{one.state}: {one.title}")


class IncidentsForgotten(Event, frozen=True, kw_only=True):
    """These incidents are long over and have left the state."""

    ids: tuple[str, ...]

"""Commands and events of calendars, which list the days on which jobs do not run."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import Instant, JobId
from engine.guard.need import Need, StateLookup
from engine.model.calendar import Calendar
from engine.model.jobs.canary import Handover
from engine.model.jobs.job import Document, Job
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event
from engine.state.messages.executions import Skip


class SaveCalendar(Command, frozen=True, kw_only=True):
    """Create or update a calendar. `if_version` works as in `SaveQuery`.

    `moved` lists each job that uses the calendar, with its id, its generation and its next fire
    time under the new calendar. `superseded` and `handovers` apply as in `UpdateJob`.
    """

    ABOUT = "calendar.name"
    LEVEL = 1
    IS_TIMED = True
    MOVES_JOBS = True
    NEEDS = "calendar:update"

    calendar: Calendar
    if_version: int | None = None
    moved: tuple[tuple[JobId, int, Instant | None], ...] = ()
    superseded: tuple[Skip, ...] = ()
    is_exact: bool = False
    handovers: tuple[tuple[JobId, Handover], ...] = ()

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Admit an administrator of the calendar's old and new namespace, and of its jobs'."""
        jobs = (known.job(job_id) for job_id, _, _ in self.moved)
        affected = (self.calendar, known.calendar(self.calendar.name), *jobs)
        return [
            Need(self.NEEDS, delegated_to=name)
            for name in sorted({item.namespace or "" for item in affected if item})
        ]


class DeleteCalendar(Command, frozen=True, kw_only=True):
    """Delete a calendar that no job uses."""

    ABOUT = "name"
    LEVEL = 1
    NEEDS = "calendar:delete"

    name: str

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        stored = known.calendar(self.name)
        return [Need(self.NEEDS, delegated_to=(stored.namespace or "") if stored else "")]


class CalendarSaved(Event, frozen=True, kw_only=True):
    """A calendar was created or updated. `moved` has its jobs and their next fire times."""

    KINDS = ("calendar",)
    LISTS_JOBS = True
    RESCHEDULES = True

    calendar: Calendar
    moved: tuple[tuple[Job, Instant | None], ...]

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.calendar.name} saved, version {self.calendar.version}"
        description += f"; {len(self.moved)} jobs observe it" if self.moved else ""
        return reading.with_actor("calendar", description)


class CalendarDeleted(Event, frozen=True, kw_only=True):
    """A calendar was deleted."""

    KINDS = ("calendar",)
    RESCHEDULES = True

    name: str

    def to_document(self, reading: EventContext) -> Document:
        return reading.with_actor("calendar", f"{self.name} deleted")

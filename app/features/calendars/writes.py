"""Saves and deletes business calendars, updating the fire times of the jobs that use them."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.model.calendar import Calendar
from engine.state.messages.calendars import DeleteCalendar, SaveCalendar


class CalendarWrites:
    """Write operations on business calendars."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._fires = gate.fires
        self._level = gate.level

    async def save(
        self, calendar: Calendar, *, if_version: int | None, actor: str, request_id: str
    ) -> None:
        """Save a calendar with its computed closed days. Its jobs follow it from now on.

        Raises:
            Refused: the stored version is not the expected one, or there are too many calendars.
        """

        def save() -> SaveCalendar:
            observers = [job for job in self._view.jobs() if job.spec.calendar == calendar.name]
            reason = f"calendar {calendar.name} by {actor}"
            due = (self._fires.due(job, reason) for job in observers)
            return SaveCalendar(
                calendar=calendar,
                if_version=if_version,
                moved=self._fires.recompute_for_calendar(observers, calendar),
                superseded=tuple(skip for skip in due if skip is not None),
                is_exact=self._level.rules.edits_decide_due_fires,
            )

        await self._proposer.decide(save, actor, request_id)

    async def delete(self, name: str, *, actor: str, request_id: str) -> None:
        """Delete a business calendar.

        Raises:
            Refused: the calendar does not exist, or jobs observe it.
        """
        await self._proposer.propose(DeleteCalendar(name=name), actor, request_id)

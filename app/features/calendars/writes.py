"""Saves and deletes business calendars, updating the fire times of the jobs that use them."""

from __future__ import annotations

from dataclasses import replace

from msgspec import UNSET

from app.writes.gate import Gate
from app.writes.references import is_visible
from engine.guard.caller import access_of
from engine.model.calendar import Calendar
from engine.state.messages.calendars import DeleteCalendar, SaveCalendar


class CalendarWrites:
    """Write operations on business calendars."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._fires = gate.fires
        self._now_us = gate.store.now_us

    async def save(
        self, calendar: Calendar, *, if_version: int | None, actor: str, request_id: str
    ) -> None:
        """Save a calendar with its computed closed days. Its jobs follow it from now on.

        Raises:
            Refused: the stored version is not the expected one, or there are too many calendars.
        """
        await self._proposer.decide(
            lambda: self.plan(self.with_namespace(calendar, actor), actor, if_version),
            actor,
            request_id,
        )

    def with_namespace(self, calendar: Calendar, actor: str) -> Calendar:
        """Fill in an omitted namespace: the stored one, or the only one that the caller manages."""
        namespace, stored = calendar.namespace, self._view.calendar(calendar.name)
        if namespace is UNSET:
            namespace = (
                stored.namespace
                if stored
                else access_of(actor).namespaces_with("calendar:update").only
            )
        return replace(calendar, namespace=namespace or UNSET)

    def plan(self, calendar: Calendar, actor: str, if_version: int | None = None) -> SaveCalendar:
        """Return the command that saves a calendar, and warn about the jobs that it affects."""
        closures, moved, handovers, superseded = calendar.closures, [], [], []
        for job in self._view.jobs():
            if job.spec.calendar != calendar.name:
                continue
            if handover := self._fires.calendar_handover(job, job.spec, closures):
                handovers.append((job, handover))
                next_us = handover.next_us
            else:
                next_us = self._view.fires_of(job.spec, job.id, closures).next_after(self._now_us())
                superseded.append(self._fires.due(job, f"calendar {calendar.name} by {actor}"))
            moved.append((job.id, job.generation, next_us if job.enabled else None))
        self._fires.warn_about_handovers(pair for pair in handovers if is_visible(actor, pair[0]))
        return SaveCalendar(
            calendar=calendar,
            if_version=if_version,
            moved=tuple(moved),
            superseded=tuple(filter(None, superseded)),
            is_exact=True,
            handovers=tuple((job.id, handover) for job, handover in handovers),
        )

    async def delete(self, name: str, *, actor: str, request_id: str) -> None:
        """Delete a business calendar.

        Raises:
            Refused: the calendar does not exist, or jobs observe it.
        """
        await self._proposer.propose(DeleteCalendar(name=name), actor, request_id)

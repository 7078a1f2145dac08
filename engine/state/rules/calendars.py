"""State machine rules for calendars: versioned edits that also reschedule their jobs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from msgspec import structs

from engine.core import limits
from engine.model.jobs.canary import Handover
from engine.model.jobs.job import Job
from engine.model.runs.reason import Reason
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.calendars import (
    CalendarDeleted,
    CalendarSaved,
    DeleteCalendar,
    SaveCalendar,
)
from engine.state.messages.executions import Skip
from engine.state.rules.endings import (
    backfill_cancellation,
    reject_past_next_fire,
    reject_stale_move,
    reject_undecided_fire,
    running_backfills,
    skipped_fires,
    supersede,
)
from engine.state.rules.regions import restart_handoff
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State
from engine.state.waiting_runs import recheck_all_dependents


@decides(SaveCalendar)
def save(state: State, command: SaveCalendar, context: Context) -> Decision:
    """Create or update a calendar, and move its jobs to the fire times in `moved`.

    Refused unless `moved` lists exactly the jobs that use the calendar, at their current
    generations; the proposer then reads the state again. This ensures that no job keeps following
    an outdated calendar.
    """
    calendar = command.calendar
    stored = state.calendars.get(calendar.name)
    if stored and stored.is_demo:
        calendar = replace(calendar, is_demo=True)
    version = stored.version if stored else 0
    if command.if_version is not None and command.if_version != version:
        message = f"calendar {calendar.name} is at version {version}, not {command.if_version}"
        if not stored:
            message = f"there is no calendar {calendar.name} any more"
        if command.if_version == 0:
            message = f"there is a calendar {calendar.name} already"
        hint = "reload the calendar and repeat the edit"
        return Rejected(code="CONFLICT", message=message, field="version", hint=hint)
    if stored and context.rules.ignores_unchanged_saves:
        metadata = {name: getattr(stored, name) for name in ("version", "updated_at", "updated_by")}
        if replace(calendar, **metadata) == stored:  # unchanged: leave jobs and backfills alone
            return Accepted(value=version)
    if stored is None and len(state.calendars) >= limits.CALENDARS.maximum:
        message = f"there are {limits.CALENDARS.maximum} calendars, which is the most"
        return Rejected(code="CONFLICT", message=message, field="name", hint="delete one")
    observers = {job.id: job for job in state.jobs.values() if job.spec.calendar == calendar.name}
    stated = {job_id: generation for job_id, generation, _ in command.moved}
    if stated != {job.id: job.generation for job in observers.values()}:
        message = "the jobs that observe it changed meanwhile"
        return Rejected(code="CONFLICT", message=message, field="moved", hint="try again")
    if refusal := _reject_stale_fire_times(state, command, context):
        return refusal
    saved = replace(calendar, version=version + 1, updated_at=context.at, updated_by=context.actor)
    for job_id, handover in command.handovers:
        observers[job_id] = structs.replace(observers[job_id], pinned=handover.pinned or ())
    moved = tuple(
        (structs.replace(observers[job_id], generation=generation + 1), next_us)
        for job_id, generation, next_us in command.moved
    )
    for skip in command.superseded:
        yield from supersede(state, skip)
    yield CalendarSaved(calendar=saved, moved=moved)
    for job_id, handover in command.handovers:
        yield from record_missed(state, state.jobs[job_id], handover)
    for job_id in observers:
        for backfill in running_backfills(state, job_id):
            yield backfill_cancellation(
                backfill, f"calendar {calendar.name} was edited", context.at
            )
    return Accepted(value=saved.version)


def _reject_stale_fire_times(
    state: State, command: SaveCalendar, context: Context
) -> Rejected | None:
    skips, handovers = {skip.job_id: skip for skip in command.superseded}, dict(command.handovers)
    for job_id, _, next_us in command.moved if command.is_exact else ():
        job = state.jobs[job_id]
        if job_id in handovers:
            refusal = reject_stale_move(state, job, handovers[job_id])
        else:
            refusal = reject_undecided_fire(state, job, skips.get(job_id), context.at)
            refusal = refusal or reject_past_next_fire(next_us, context.at)
        if refusal:
            return refusal
    return None


def record_missed(
    state: State, job: Job, handover: Handover | None, changed: str = "calendar"
) -> Iterator[Event]:
    """Record the fire times that a change of calendar or schedule has moved into the past."""
    reason = f"missed: a change of {changed} moved the run to a time that had passed"
    for fire_us, original_us in handover.missed if handover else ():
        skip = Skip(job.id, job.generation, fire_us, fire_us, 1, state.next_us.get(job.id), reason)
        times = ((fire_us, original_us),)
        yield skipped_fires(job, skip._replace(code=Reason.TOO_LATE, fire_times=times))


@evolves(CalendarSaved)
def saved(state: State, event: CalendarSaved) -> None:
    """Store a calendar, and the new generation and next fire time of each job that uses it."""
    state.calendars[event.calendar.name] = event.calendar
    for job, next_us in event.moved:
        restart_handoff(state, job.id, next_us, is_retimed=True)
        state.jobs[job.id] = job
        state.ran.pop(job.id, None)
        if next_us is None or not job.enabled:
            state.next_us.pop(job.id, None)
        else:
            state.next_us[job.id] = next_us
    recheck_all_dependents(state)


@decides(DeleteCalendar)
def delete(state: State, command: DeleteCalendar, context: Context) -> Decision:
    """Delete a calendar, unless a job uses it."""
    if command.name not in state.calendars:
        message = f"there is no calendar {command.name[:80]!r}"
        return Rejected(code="NOT_FOUND", message=message, field="calendar")
    observers = [job.name for job in state.jobs.values() if job.spec.calendar == command.name]
    if observers:
        more = f" and {len(observers) - 1} more" if len(observers) > 1 else ""
        message = f"{observers[0]}{more} observes it"
        hint = "change these jobs to use another calendar, or none"
        return Rejected(code="CONFLICT", message=message, field="calendar", hint=hint)
    yield CalendarDeleted(name=command.name)
    return Accepted(value=command.name)


@evolves(CalendarDeleted)
def deleted(state: State, event: CalendarDeleted) -> None:
    """Remove a calendar from the state."""
    del state.calendars[event.name]

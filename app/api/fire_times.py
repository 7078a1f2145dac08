"""API representations of a job's schedule: a description, fire times and clock changes."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Final
from zoneinfo import ZoneInfo

from app.api.fire_time_explanations import FireTimeExplanation
from engine.core.clock import rfc3339, to_datetime
from engine.core.durations import format_duration
from engine.core.ids import Instant
from engine.guard.policy.runs import describe_hold
from engine.model.jobs.job import Document, Job, WindowStart
from engine.state.view import View
from engine.timing.clock_changes import ClockChange, next_change
from engine.timing.closures import ClosedRule
from engine.timing.effect import Effect
from engine.timing.explain import explain
from engine.timing.schedule import Schedule

SHOWN_MAX: Final = 20
FIRES_PREVIEWED: Final = 5
"""Number of upcoming fire times shown for a dry run of a job."""


def timing_document(
    job: Job, fires: Schedule, now_us: Instant, count: int, view: View | None = None
) -> Document:
    """Describe a job's schedule after `now_us`, with its next `count` fire times.

    If `view` is given, each fire time also says what would block the job at that time.
    """
    spec = job.spec
    change = next_change(fires, now_us)
    return {
        "schedule": spec.schedule,
        "timezone": spec.timezone,
        "dialect": spec.dialect.value,
        "dst": spec.dst.value,
        "calendar": spec.calendar,
        "on_closed": spec.on_closed.value,
        "words": explain(
            spec.timing, job.id, with_offset=not spec.runs_elsewhere, at_boot=spec.has_machine
        )
        + _describe_calendar_rule(job)
        + _describe_window(job),
        "next": next_fires(job, fires, now_us, count, view),
        "clock_change": change_document(change, spec.timezone) if change else None,
    }


def next_fires(
    job: Job, fires: Schedule, after_us: Instant, count: int, view: View | None
) -> list[Document]:
    """Return a job's next fire times after an instant, in UTC and in the job's time zone.

    `start` is the planned start, which differs if it is drawn from the job's start window. Fewer
    than `count` are returned if the schedule ends.
    """
    zone = ZoneInfo(job.spec.timezone)
    return [
        {
            "utc": rfc3339(fire),
            "local": to_datetime(fire).astimezone(zone).isoformat(),
            "start": rfc3339(job.planned_start(fire)) if job.id else None,
            "held": _blocked_reason(view, job, fire) if view else "",
        }
        for fire in islice(_fires_after(fires, after_us), count)
    ]


def past_fires(job: Job, fires: Schedule, now_us: Instant, count: int) -> list[str | None]:
    """Return a job's past fire times under its current schedule, newest first.

    Times before the job was created are left out.
    """
    times: list[str | None] = []
    fire = fires.last_before(now_us + 1)
    while fire is not None and fire >= job.created_at and len(times) < count:
        times.append(rfc3339(fire))
        fire = fires.last_before(fire)
    return times


def change_document(change: ClockChange, timezone: str) -> Document:
    """Describe a daylight saving change and its effect on a job."""
    zone = ZoneInfo(timezone)
    return {
        "at": rfc3339(change.at_us),
        "local": to_datetime(change.at_us).astimezone(zone).isoformat(),
        "offset_before": change.before_s,
        "offset_after": change.after_s,
        "times": change.times,
        "examples": [
            f"{seconds // 3600:02}:{seconds // 60 % 60:02}" for seconds in change.examples
        ],
        "effect": change.effect.value,
        "words": change.summary,
    }


def effect_document(effect: Effect) -> Document:
    """Describe the fire times that an edit adds and removes, listing the first 20 of each."""
    return {
        "span": format_duration(effect.span_us),
        "removed": len(effect.removed),
        "added": len(effect.added),
        "removed_times": [rfc3339(fire) for fire in effect.removed[:SHOWN_MAX]],
        "added_times": [rfc3339(fire) for fire in effect.added[:SHOWN_MAX]],
        "words": effect.summary,
    }


def why_document(explanation: FireTimeExplanation) -> Document:
    """Return the API representation of why a job did or did not run at a given time."""
    return {
        "at": rfc3339(explanation.at_us),
        **({"date": str(explanation.day)} if explanation.day else {}),
        **({"reason_code": explanation.reason.public_code} if explanation.reason else {}),
        "verdict": explanation.verdict.value,
        "outcome": explanation.outcome,
        "summary": explanation.summary,
        "execution_id": explanation.execution_id,
        "facts": [
            {"at": rfc3339(fact.at_us), "summary": fact.summary} for fact in explanation.facts
        ],
        "before": rfc3339(explanation.before_us),
        "after": rfc3339(explanation.after_us),
    }


def _blocked_reason(view: View, job: Job, fire: Instant) -> str:
    blocker = view.held_at(job, fire)
    return describe_hold(blocker) if blocker else ""


def _fires_after(schedule: Schedule, after_us: Instant) -> Iterator[Instant]:
    fire = schedule.next_after(after_us)
    while fire is not None:
        yield fire
        fire = schedule.next_after(fire)


def _describe_calendar_rule(job: Job) -> str:
    name = job.spec.calendar
    return (
        {
            ClosedRule.SKIP: f", but not when {name} is closed",
            ClosedRule.NEXT: f", on the next open day when {name} is closed",
            ClosedRule.PREVIOUS: f", on the last open day before when {name} is closed",
        }[job.spec.on_closed]
        if name
        else ""
    )


def _describe_window(job: Job) -> str:
    spec = job.spec
    if not spec.window_us or spec.window_start is WindowStart.FIXED:
        return ""
    return f", starting within {format_duration(spec.window_us)} after it"

"""The fire times of a job that has a trial, or whose schedule was moved. Few jobs do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.job import JobSpec
from engine.model.jobs.moves import ScheduleSpan
from engine.timing.closures import Closures
from engine.timing.moves import AlternatingSchedule, Move, SplicedSchedule, day_start, switch_time
from engine.timing.schedule import Never, Schedule
from engine.timing.zones import find_zone

PAST_MAX: Final = 4
"""How many of its past schedules a job remembers."""


def move_of(
    spec: JobSpec, key: str, closures: Closures | None, old: str, new: str, *, is_later: bool
) -> Move:
    """Return the move between two schedules, under a spec's other settings."""
    before, after = (_fires(spec, key, closures, text) for text in (old, new))
    return Move(before, after, find_zone(spec.timezone), is_later)


def spliced_fires(
    spec: JobSpec, key: str, closures: Closures | None, spans: Sequence[ScheduleSpan]
) -> Schedule:
    """Return the fire times of consecutive spans. The last one never ends."""
    span, *later = spans
    schedule = _fires(spec, key, closures, span.schedule)
    if trial := span.trial:
        move = move_of(spec, key, closures, span.schedule, span.tried, is_later=trial.is_later)
        schedule = AlternatingSchedule(move, trial.selects)
    if not later:
        return schedule
    return SplicedSchedule(schedule, span.until_us, spliced_fires(spec, key, closures, later))


def ended_spans(
    spec: JobSpec,
    key: str,
    closures: Closures | None,
    spans: Sequence[ScheduleSpan],
    decided_us: Instant,
) -> tuple[ScheduleSpan, ...]:
    """Return a job's spans as its past, once the schedule of `spec` takes over from them."""
    zone = find_zone(spec.timezone)
    if closures is None:
        old, new = spliced_fires(spec, key, None, spans), spec.fires(key, None)
        until_us = switch_time(old, new, zone, decided_us)
    else:
        # A calendar may postpone only one of a period's two times, but not past an open midnight.
        until_us = day_start(zone, decided_us, 1) - 1
        for start_us, end_us in closures.spans:
            if start_us <= until_us + 1 <= end_us:
                until_us = day_start(zone, end_us, 1) - 1
    ends = [*(min(span.until_us, until_us) for span in spans[:-1]), until_us]
    ended = (structs.replace(span, until_us=end) for span, end in zip(spans, ends, strict=True))
    return tuple(ended)[-PAST_MAX:]


def _fires(spec: JobSpec, key: str, closures: Closures | None, schedule: str) -> Schedule:
    try:
        return structs.replace(spec, schedule=schedule).fires(key, closures)
    except InvalidDocument:
        return Never()  # the job's start and end leave a former schedule no fire time

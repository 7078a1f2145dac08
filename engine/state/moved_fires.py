"""The fire times of a job that has a trial, or whose schedule was moved. Few jobs do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import structs

from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.canary import ScheduleSpan
from engine.model.jobs.job import JobSpec
from engine.timing.closures import ClosedRule, Closures
from engine.timing.local_days import day_at
from engine.timing.moves import AlternatingSchedule, Move, SplicedSchedule, day_start, switch_time
from engine.timing.schedule import Never, Schedule
from engine.timing.zones import Zone, find_zone

PAST_MAX: Final = 4
"""How many of its past schedules a job remembers, unless more applied within the last day."""
_SEARCHED_DAYS: Final = 32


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
    if closures is None or spec.on_closed is ClosedRule.SKIP:
        old, new = spliced_fires(spec, key, None, spans), spec.fires(key, None)
        until_us = switch_time(old, new, zone, decided_us)
    else:
        until_us = _open_midnight(closures, zone, decided_us) - 1
    ends = [*(min(span.until_us, until_us) for span in spans[:-1]), until_us]
    ended = [structs.replace(span, until_us=end) for span, end in zip(spans, ends, strict=True)]
    current = sum(span.until_us > decided_us - DAY_US for span in ended)
    return tuple(ended[-max(PAST_MAX, current) :])


def _open_midnight(closures: Closures, zone: Zone, after_us: Instant) -> Instant:
    """Return the next midnight that no closure touches, or else the next one.

    A calendar may postpone only one of a period's two times, but never past such a midnight.
    """
    midnights = [day_start(zone, after_us, days) for days in range(1, _SEARCHED_DAYS)]
    for at in midnights:
        days = day_at(zone, at - 1), day_at(zone, at)
        is_frozen = any(start <= at <= end for start, end in closures.spans)
        if not (is_frozen or any(map(closures.closes, days))):
            return at
    return midnights[0]


def _fires(spec: JobSpec, key: str, closures: Closures | None, schedule: str) -> Schedule:
    try:
        return structs.replace(spec, schedule=schedule).fires(key, closures)
    except InvalidDocument:
        if schedule == spec.schedule:
            raise
        return Never()  # the job's start and end leave a former schedule no fire time

"""The fire times of a job that has a trial or pins, or whose schedule was moved. Few jobs do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import structs

from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.canary import Pins, ScheduleSpan
from engine.model.jobs.job import JobSpec
from engine.timing.closures import CalendarSchedule, ClosedRule, Closures
from engine.timing.local_days import day_at
from engine.timing.moves import AlternatingSchedule, Move, SplicedSchedule, day_start, switch_time
from engine.timing.originals import fire_times_by_original
from engine.timing.pins import PinnedSchedule
from engine.timing.schedule import Never, Schedule, excluding_spans
from engine.timing.zones import Zone, find_zone

PAST_MAX: Final = 4
"""How many of its past schedules a job remembers, unless more applied within the last month."""
_SEARCHED_DAYS: Final = 32


def move_of(
    spec: JobSpec, key: str, closures: Closures | None, old: str, new: str, *, is_later: bool
) -> Move:
    """Return the move between two schedules, under a spec's other settings."""
    before, after = (_fires(spec, key, closures, text) for text in (old, new))
    return Move(before, after, find_zone(spec.timezone), is_later)


def spliced_fires(
    spec: JobSpec,
    key: str,
    closures: Closures | None,
    spans: Sequence[ScheduleSpan],
    pinned: Pins = (),
) -> Schedule:
    """Return the fire times of consecutive spans. The last one never ends."""
    zone = find_zone(spec.timezone)
    parts = [_fires(spec, key, None, span.schedule) for span in spans]
    if closures is not None and spec.on_closed is not ClosedRule.SKIP:
        # The calendar can move an original time into another span.
        parts = [_original_times(spec, key, spans)] * len(spans)
    gaps = tuple((original, original + 1) for original, _ in pinned)
    for index, span in enumerate(spans):
        part = excluding_spans(parts[index], gaps) if gaps else parts[index]
        if closures is not None:
            part = CalendarSchedule(part, closures, spec.on_closed, zone)
        if trial := span.trial:
            move = Move(part, _fires(spec, key, closures, span.tried), zone, trial.is_later)
            part = AlternatingSchedule(move, trial.selects)
        parts[index] = part
    schedule = parts.pop()
    for span in reversed(spans[:-1]):
        schedule = SplicedSchedule(parts.pop(), span.until_us, schedule)
    return PinnedSchedule(schedule, dict(pinned)) if pinned else schedule


def _original_times(spec: JobSpec, key: str, spans: Sequence[ScheduleSpan]) -> Schedule:
    """Return the times of consecutive spans, before a calendar or a trial moves them."""
    span, *later = spans
    schedule = _fires(spec, key, None, span.schedule)
    if not later:
        return schedule
    if span.trial and (last := schedule.last_before(span.until_us + 1)):
        tried = fire_times_by_original(spliced_fires(spec, key, None, [span]), last - 1, last)[last]
        if tried and tried > span.until_us:  # the next span has taken this run over
            schedule = excluding_spans(schedule, ((last, last + 1),))
    return SplicedSchedule(schedule, span.until_us, _original_times(spec, key, later))


def ended_spans(
    spec: JobSpec,
    key: str,
    closures: Closures | None,
    spans: Sequence[ScheduleSpan],
    decided_us: Instant,
    pinned: Pins,
) -> tuple[ScheduleSpan, ...]:
    """Return a job's spans as its past, once the schedule of `spec` takes over from them.

    | The job | The old schedule applies until |
    | --- | --- |
    | has no calendar, or skips closed days | a time at which no run is repeated or lost |
    | postpones the runs of closed days | the next midnight that no closure touches |
    """
    zone = find_zone(spec.timezone)
    # A pinned fire time is decided too, even if it is still ahead.
    settled_us = max([decided_us, *(original for original, _ in pinned)])
    if closures is None or spec.on_closed is ClosedRule.SKIP:
        old, new = spliced_fires(spec, key, None, spans), spec.fires(key, None)
        until_us = switch_time(old, new, zone, settled_us)
    else:
        until_us = _open_midnight(closures, zone, settled_us) - 1
    ends = [*(min(span.until_us, until_us) for span in spans[:-1]), until_us]
    ended = [structs.replace(span, until_us=end) for span, end in zip(spans, ends, strict=True)]
    # Older spans are dropped, except those that a postponed run may still come from.
    current = sum(span.until_us > decided_us - _SEARCHED_DAYS * DAY_US for span in ended)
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

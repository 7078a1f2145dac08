"""Maps between fire times and their original times, before a calendar or a trial moved them."""

from __future__ import annotations

from engine.core.ids import Instant
from engine.timing.closures import CalendarSchedule
from engine.timing.moves import AlternatingSchedule, SplicedSchedule
from engine.timing.pins import PinnedSchedule
from engine.timing.schedule import BoundedSchedule, Schedule


def original_time(schedule: Schedule, fire: Instant) -> Instant:
    """Return the original time of a fire time. Any other instant is returned as it is."""
    match schedule:
        case CalendarSchedule():
            return schedule.original_time(fire)
        case AlternatingSchedule():
            return original_time(schedule.move.old, schedule.old_time(fire))
        case SplicedSchedule(past, until, present):
            return original_time(past if fire <= until else present, fire)
        case PinnedSchedule(_, pinned) if fire in pinned.values():
            originals = (original for original, at in pinned.items() if at == fire)
            return min(originals, key=lambda original: abs(original - fire))
        case BoundedSchedule() | PinnedSchedule():
            return original_time(schedule.schedule, fire)
    return fire


def fire_times_by_original(
    schedule: Schedule, start: Instant, end: Instant
) -> dict[Instant, Instant | None]:
    """Map the original times of a period, and later pins, to their fire times; None if skipped."""
    match schedule:
        case CalendarSchedule(inner):
            return {original: schedule.time_of(original) for original in inner.between(start, end)}
        case AlternatingSchedule(move):
            fires = fire_times_by_original(move.old, start, end)
            return {original: at and schedule.time_of(at) for original, at in fires.items()}
        case SplicedSchedule(past, until, present):
            return {
                original: at
                for part, is_past in ((past, True), (present, False))
                for original, at in fire_times_by_original(part, start, end).items()
                if ((at or original) <= until) == is_past
            }
        case PinnedSchedule(inner, pinned):
            pins = {
                original: at for original, at in pinned.items() if max(original, at or 0) > start
            }
            return fire_times_by_original(inner, start, end) | pins
    return {fire: fire for fire in schedule.between(start, end)}

"""Maps between fire times and their original times, before a calendar or a trial moved them."""

from __future__ import annotations

from engine.core.ids import Instant
from engine.timing.closures import CalendarSchedule
from engine.timing.moves import AlternatingSchedule, SplicedSchedule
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
        case BoundedSchedule():
            return original_time(schedule.schedule, fire)
    return fire

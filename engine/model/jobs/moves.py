"""What a job remembers of trials and moves, so that its past fire times stay what they were."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant
from engine.core.value import Value

_GOLDEN_RATIO_STEP: Final = 0x9E3779B97F4A7C15
_WHOLE: Final = 1 << 64


def is_in_share(number: int, percent: int) -> bool:
    """Return whether a sequence number is among an evenly spread percentage of all numbers."""
    return number * _GOLDEN_RATIO_STEP % _WHOLE * 100 < percent * _WHOLE


class TimeTrial(Value, frozen=True, kw_only=True):
    """Makes a canary a trial: its versions differ in their schedule, and each has half the runs.

    Attributes:
        is_later: whether the new schedule's fire times are later than the old ones.
        period_us: the shortest time between two fire times, by which they are numbered.
        since_us: the old schedule's fire times up to this time do not move.
    """

    is_later: bool
    period_us: int
    since_us: Instant = 0

    def selects(self, fire_us: Instant) -> bool:
        """Return whether a fire time of the old schedule moves to its new time."""
        return fire_us > self.since_us and is_in_share(fire_us // self.period_us, 50)


class ScheduleSpan(Value, frozen=True, kw_only=True):
    """A job's schedule up to `until_us`. During a `trial`, it alternated with `tried`."""

    schedule: str
    until_us: Instant = 0
    tried: str = ""
    trial: TimeTrial | None = None


class Handover(Value, frozen=True, kw_only=True):
    """How a move replaces a job's pending fire time, and the past that the job then remembers.

    A command with a handover is refused if another fire time is pending.
    """

    pending_us: Instant | None
    next_us: Instant | None
    past: tuple[ScheduleSpan, ...]

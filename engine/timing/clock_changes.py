"""Finds a time zone's next daylight saving change and its effect on a job's fire times."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Final

from engine.core.clock import SECOND_US, to_datetime
from engine.core.durations import format_duration
from engine.core.ids import Instant
from engine.timing.closures import CalendarSchedule
from engine.timing.cron import Cron, DstPolicy
from engine.timing.schedule import BoundedSchedule, Schedule
from engine.timing.union import CronUnion
from engine.timing.zones import is_clock_correction

_EXAMPLES: Final = 3
_AHEAD_SECONDS: Final = 2 * 366 * 86_400  # a zone that changes at all does so each year


class ChangeEffect(StrEnum):
    """What a clock change does to a job's wall-clock times that it skips or repeats."""

    NONE = "none"
    NOT_RUN = "not_run"
    AT_THE_END = "at_the_end"
    LATER = "later"
    ONCE = "once"
    TWICE = "twice"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockChange:
    """A change of a time zone's UTC offset, and its effect on a job.

    Attributes:
        at_us: when the change happens, in microseconds UTC.
        before_s: the offset before the change, in seconds east of UTC.
        after_s: the offset after the change, in seconds east of UTC.
        times: how many of the job's wall-clock times are skipped or repeated.
        examples: the first of these times, in seconds since local midnight.
        effect: what happens to these times.
    """

    at_us: Instant
    before_s: int
    after_s: int
    times: int
    examples: tuple[int, ...]
    effect: ChangeEffect

    @property
    def summary(self) -> str:
        """Two sentences that describe the clock change and its effect on the job."""
        old, new = (
            to_datetime(self.at_us + offset * SECOND_US) for offset in (self.before_s, self.after_s)
        )
        way = "forward" if self.after_s > self.before_s else "back"
        day = "" if old.date() == new.date() else f" of {new:%Y-%m-%d}"
        change = f"On {old:%Y-%m-%d} at {old:%H:%M} the clocks go {way} to {new:%H:%M}{day}."
        return f"{change} {self._consequence(new)}"

    def _consequence(self, new: datetime) -> str:
        if self.effect is ChangeEffect.NONE:
            return "This job's fire times are not affected."
        examples = ", ".join(
            f"{second // 3600:02}:{second // 60 % 60:02}" for second in self.examples
        )
        examples += ", ..." if self.times > len(self.examples) else ""
        is_single = self.times == 1
        times = f"{self.times} time{'' if is_single else 's'} of this job ({examples})"
        back = f"{times} {'comes' if is_single else 'come'} twice"
        missing = f"{times} {'does' if is_single else 'do'} not exist that day"
        later = format_duration(abs(self.after_s - self.before_s) * SECOND_US)
        return {
            ChangeEffect.NOT_RUN: f"{missing}, and {'is' if is_single else 'are'} left out.",
            ChangeEffect.AT_THE_END: f"{missing}; it runs once, at {new:%H:%M}.",
            ChangeEffect.LATER: f"{missing}, and {'runs' if is_single else 'run'} {later} later.",
            ChangeEffect.ONCE: f"{back}, and {'runs' if is_single else 'run'} the first time only.",
            ChangeEffect.TWICE: f"{back}, and {'runs' if is_single else 'run'} both times.",
        }[self.effect]


def next_change(schedule: Schedule, after_us: Instant) -> ClockChange | None:
    """Return the first clock change after an instant, provided the schedule still fires then.

    Return None if the schedule has no time zone, or the zone's offset never changes again.
    """
    inner = schedule
    while isinstance(inner, BoundedSchedule | CalendarSchedule):
        inner = inner.schedule
    if not isinstance(inner, Cron | CronUnion) or schedule.next_after(after_us) is None:
        return None
    parts = inner.parts if isinstance(inner, CronUnion) else (inner,)
    now = after_us // SECOND_US
    table = parts[0].zone.grow(now + _AHEAD_SECONDS)
    segment = bisect_right(table.starts, now)
    if segment >= len(table.offsets):
        return None
    change_s, before, after = table.starts[segment], *table.offsets[segment - 1 : segment + 1]
    low, high = sorted((change_s + before, change_s + after))
    has_begun = schedule.last_before((change_s + 86_400) * SECOND_US) is not None
    affected = [part for part in parts if has_begun and part.count_walls(low, high)]
    # Where expressions are affected differently, the first one's effect is described.
    effect = _effect(affected[0], after - before) if affected else ChangeEffect.NONE
    alike = (part for part in affected if _effect(part, after - before) is effect)
    walls = sorted({wall for part in alike for wall in part.wall_times(low, high, high - low)})
    if schedule.next_after((change_s - 86_400) * SECOND_US) is None:
        return None
    return ClockChange(
        at_us=change_s * SECOND_US,
        before_s=before,
        after_s=after,
        times=len(walls),
        examples=tuple(wall % 86_400 for wall in walls[:_EXAMPLES]),
        effect=effect,
    )


def _effect(cron: Cron, change_s: int) -> ChangeEffect:
    is_forward = change_s > 0
    if cron.dst is DstPolicy.DEBIAN:
        is_corrected = cron.is_fixed and not is_clock_correction(change_s)
        if is_forward:
            return ChangeEffect.AT_THE_END if is_corrected else ChangeEffect.NOT_RUN
        return ChangeEffect.ONCE if is_corrected else ChangeEffect.TWICE
    if is_forward:
        return ChangeEffect.LATER if cron.dst is DstPolicy.SHIFT else ChangeEffect.NOT_RUN
    return ChangeEffect.TWICE if cron.dst is DstPolicy.BOTH else ChangeEffect.ONCE

"""Suggests moving a job away from hours in which it performs significantly worse."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.advice.slots import LEAST, Slot, hours_of_day, turnaround_ms
from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_larger, chance_of_more
from engine.timing.parse import Timing
from engine.timing.shift import hours_of, with_hours

CHANCE_MAX: Final = 0.001 / 48
"""P-value threshold. Two tests for each of 24 hours give at most one false alarm per 1,000 jobs."""
MIN_SLOWDOWN: Final = 1.25
"""Minimum slowdown factor for an hour to justify a schedule change."""
MIN_FAILURE_RATE_INCREASE: Final = 0.05
"""Minimum increase in the failure rate for an hour to justify a schedule change."""
DENSE_SCHEDULE_HOURS: Final = 12
"""A job that runs in at least this many hours of the day may skip a bad hour."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """How the runs in one hour of the day compare with runs in other hours.

    Attributes:
        slower: the ratio of the median turnaround times, or NaN if it is unknown.
        failing: the hour's failure rate minus that of the other hours.
        is_worse: whether the hour is slower or fails more, both significantly and by enough to
            matter.
    """

    slower: float
    failing: float
    is_worse: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class ScheduleAdvice:
    """A recommended schedule, or the reason why no change is recommended.

    Attributes:
        schedule: the recommended schedule, or None to keep the current one.
        moved: maps each hour to avoid to its replacement.
        dropped: the hours to skip, for a job that runs in most hours of the day.
        reason: a human-readable explanation.
    """

    schedule: str | None = None
    moved: dict[int, int] = field(default_factory=dict)
    dropped: tuple[int, ...] = ()
    reason: str = ""


def compare(
    runs: Runs, chosen: NDArray[np.bool_], others: NDArray[np.bool_], chance_max: float = CHANCE_MAX
) -> Comparison:
    """Compare the turnaround time and failure rate of two groups of runs."""
    took = turnaround_ms(runs)
    chosen_times, other_times = (took[mask & np.isfinite(took)] for mask in (chosen, others))
    counts = [int(mask.sum()) for mask in (chosen, others)]
    failures = [int(runs.failed[mask].sum()) for mask in (chosen, others)]
    has_both = len(chosen_times) > 0 and len(other_times) > 0
    base = float(np.median(other_times)) if has_both else 0.0
    slower = float(np.median(chosen_times)) / base if base > 0 else float("nan")
    failing = failures[0] / max(1, counts[0]) - failures[1] / max(1, counts[1])
    is_slow = slower >= MIN_SLOWDOWN and chance_of_larger(chosen_times, other_times) <= chance_max
    is_failing = (
        failing >= MIN_FAILURE_RATE_INCREASE
        and chance_of_more(failures[0], counts[0], failures[1], counts[1]) <= chance_max
    )
    return Comparison(slower=slower, failing=failing, is_worse=bool(is_slow or is_failing))


def suggest_schedule(runs: Runs, slots: Sequence[Slot], timing: Timing) -> ScheduleAdvice:
    """Suggest a schedule that avoids the hours in which a job performs worse.

    A bad hour moves to the best unused hour for which the job has history. A job that runs in
    twelve or more hours skips the bad hour instead. Hours without history are never suggested.
    """
    today = hours_of(timing)
    if today is None:
        return ScheduleAdvice(reason="the schedule does not specify hours that could be changed")
    hours = hours_of_day(runs)
    scored_hours = {slot.hour for slot in slots}
    bad = [hour for hour in today if hour in scored_hours and _is_bad(runs, hours, hour)]
    if not bad:
        reason = (
            f"no hour in the current schedule has at least {LEAST} runs"
            if not scored_hours.intersection(today)
            else "no hour is significantly worse than the others"
        )
        return ScheduleAdvice(reason=reason)
    if len(today) >= DENSE_SCHEDULE_HOURS:
        return _drop_hours(timing, today, bad[: len(today) // 4])
    free = [slot.hour for slot in slots if slot.hour not in today]
    moved: dict[int, int] = {}
    for hour in bad:
        better = [to for to in free if compare(runs, hours == hour, hours == to).is_worse]
        if better:
            moved[hour] = better[0]
            free.remove(better[0])
    if not moved:
        names = _format_hours(bad)
        reason = f"{names} is worse than the others, but no free hour is known to be better"
        return ScheduleAdvice(reason=reason)
    after = sorted(moved.get(hour, hour) for hour in today)
    reason = ", ".join(
        f"{_format_hours([old])} moves to {_format_hours([new])}" for old, new in moved.items()
    )
    return ScheduleAdvice(schedule=with_hours(timing, after).text, moved=moved, reason=reason)


def _is_bad(runs: Runs, hours: NDArray[np.int64], hour: int) -> bool:
    return compare(runs, hours == hour, hours != hour).is_worse


def _drop_hours(timing: Timing, today: list[int], bad: list[int]) -> ScheduleAdvice:
    remaining = [hour for hour in today if hour not in bad]
    reason = (
        f"{_format_hours(bad)} is left out; "
        f"the job would run at {len(remaining)} hours, not {len(today)}"
    )
    return ScheduleAdvice(
        schedule=with_hours(timing, remaining).text, dropped=tuple(bad), reason=reason
    )


def _format_hours(hours: Sequence[int]) -> str:
    return ", ".join(f"{hour:02}:00" for hour in hours)

"""Describes statistically significant differences between a job's hours and weekdays."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from analytics.advice.comparison import Comparison, compare
from analytics.advice.slots import LEAST, Slot, hours_of_day
from analytics.models.formatting import format_local_day
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week
from analytics.stats.onset import onset
from engine.core.clock import DAY_US

NO_HOUR_STANDS_OUT = "No hour is significantly better or worse than the others."
_MAX_SHOWN = 3
_RECENT_DAYS = 42
"""Days that count as recent. Older differences between hours are reported in the past tense."""
_MIN_LOG_SLOWDOWN = 0.1
"""Below this log ratio of durations, a change is dated by failures instead of by time."""
_WORKING_HOURS = 5 * 24


def hour_insights(runs: Runs, slots: Sequence[Slot]) -> list[str]:
    """Describe the hours of the day that differ from the rest, best first, or say none do.

    A current difference is reported with the day it began, and a past difference with the day it
    ended.
    """
    if len(slots) == 1:
        return [f"Only {slots[0].hour:02}:00 has enough runs, so hours cannot be compared."]
    hours = hours_of_day(runs)
    late = runs.at_us > runs.at_us.max(initial=0) - _RECENT_DAYS * DAY_US
    good, bad, over = [], [], []
    for slot in slots:
        in_hour = hours == slot.hour
        parts = in_hour & late, in_hour & ~late, ~in_hour & late
        has_both = min(part.sum() for part in parts) >= LEAST
        of_late = late if has_both else np.ones(len(runs), dtype=np.bool_)
        if compare(runs, ~in_hour & of_late, in_hour & of_late).is_worse:
            good.append(_describe_hour("is better", slot, runs, in_hour, of_late))
        elif compare(runs, in_hour & of_late, ~in_hour & of_late).is_worse:
            bad.append(_describe_hour("is worse", slot, runs, in_hour, of_late))
        elif has_both and compare(runs, in_hour & ~late, ~in_hour & ~late).is_worse:
            over.append(_describe_hour("was worse", slot, runs, in_hour, ~late))
    insights = good[:_MAX_SHOWN] + bad[::-1][:_MAX_SHOWN] + over[::-1][:_MAX_SHOWN]
    return insights or [NO_HOUR_STANDS_OUT]


def weekend_insights(runs: Runs) -> list[str]:
    """Describe how weekend runs differ from weekday runs, comparing the same hours."""
    week_hours = hours_of_week(runs.at_us, runs.timezone)
    is_weekend = week_hours >= _WORKING_HOURS
    shared = np.intersect1d(week_hours[is_weekend] % 24, week_hours[~is_weekend] % 24)
    is_shared = np.isin(week_hours % 24, shared)
    weekend, working = is_weekend & is_shared, ~is_weekend & is_shared
    if min(weekend.sum(), working.sum()) < LEAST:
        return []
    beside = compare(runs, weekend, working)
    if not (beside.is_worse or compare(runs, working, weekend).is_worse):
        return []
    differences = _describe_differences(beside, "on working days")
    return [f"On Saturdays and Sundays {differences} ({int(weekend.sum())} runs)."]


def _describe_hour(
    kind: str, slot: Slot, runs: Runs, in_hour: NDArray[np.bool_], in_period: NDArray[np.bool_]
) -> str:
    differences = _describe_differences(
        compare(runs, in_hour & in_period, ~in_hour & in_period), "at other hours"
    )
    day = _describe_onset(runs, in_hour, in_period, is_over=kind == "was worse")
    count = int((in_hour & in_period).sum())
    return f"{slot.hour:02}:00 {kind} than the other hours {day}: {differences} ({count} runs)."


def _describe_onset(
    runs: Runs, in_hour: NDArray[np.bool_], in_period: NDArray[np.bool_], *, is_over: bool
) -> str:
    """Return "since <day>" or "until <day>" for when an hour of the day stands out."""
    took = np.log1p(np.where(runs.failed, np.nan, runs.duration_ms))
    slower = compare(runs, in_hour & in_period, ~in_hour & in_period).slower
    by_time = np.isfinite(slower) and abs(np.log(max(slower, 1e-9))) > _MIN_LOG_SLOWDOWN
    values = took if by_time else runs.failed.astype(np.float64)
    rows = np.flatnonzero(in_hour & np.isfinite(values))
    usual = float(np.nanmedian(took[~in_hour]) if by_time else runs.failed[~in_hour].mean())
    if is_over:
        rows = rows[::-1]
    days = np.abs(runs.at_us[rows] - runs.at_us[rows[0]]) / DAY_US
    onset_row = rows[onset(days, values[rows], usual)]
    preposition = "until" if is_over else "since"
    day = format_local_day(int(runs.at_us[onset_row]), runs.timezone, int(runs.at_us.max()))
    return f"{preposition} {day}"


def _describe_differences(beside: Comparison, than: str) -> str:
    parts = []
    if np.isfinite(beside.slower) and abs(beside.slower - 1) >= 0.1:
        parts.append(f"a run takes {beside.slower:.2g} times as long as {than}")
    if abs(beside.failing) >= 0.01:
        direction = "more" if beside.failing > 0 else "fewer"
        parts.append(f"{abs(beside.failing):.0%} {direction} of its runs fail")
    return " and ".join(parts) or "its runs differ"

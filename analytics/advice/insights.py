"""Describes statistically significant differences between a job's hours and weekdays."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from analytics.advice.backtest import latest
from analytics.advice.comparison import Comparison, compare
from analytics.advice.slots import LEAST, Slot, hours_of_day
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week

NO_HOUR_STANDS_OUT = "No hour is significantly better or worse than the others."
_MAX_SHOWN = 3
_WORKING_HOURS = 5 * 24


def hour_insights(runs: Runs, slots: Sequence[Slot]) -> list[str]:
    """Describe the hours of the day that still differ from the rest, best first."""
    if len(slots) == 1:
        return [f"Only {slots[0].hour:02}:00 has enough runs, so hours cannot be compared."]
    hours = hours_of_day(runs)
    good, bad = list[str](), list[str]()
    for slot in slots:
        in_hour = hours == slot.hour
        for found, kind, worse in ((good, "better", ~in_hour), (bad, "worse", in_hour)):
            if (
                compare(runs, worse, ~worse).is_worse
                and compare(runs, latest(worse), latest(~worse)).looks_worse
            ):
                found.append(
                    f"{slot.hour:02}:00 is {kind} than the other hours ({slot.runs} runs)."
                )
    return good[:_MAX_SHOWN] + bad[::-1][:_MAX_SHOWN] or [NO_HOUR_STANDS_OUT]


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


def _describe_differences(beside: Comparison, than: str) -> str:
    parts = []
    if np.isfinite(beside.slower) and abs(beside.slower - 1) >= 0.1:
        parts.append(f"a run takes {beside.slower:.2g} times as long as {than}")
    if abs(beside.failing) >= 0.01:
        direction = "more" if beside.failing > 0 else "fewer"
        parts.append(f"{abs(beside.failing):.0%} {direction} of its runs fail")
    return " and ".join(parts) or "its runs differ"

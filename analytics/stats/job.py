"""Statistics for one job: its all-time totals, recent failure rate and duration trend."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from typing import Final

import numpy as np

from analytics.charts.units import format_cell
from analytics.models.runs import Runs
from analytics.stats.moments import Moments
from analytics.stats.trend import Trend, trend
from analytics.stats.windows import rolling_rate
from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.history.storage.profile import HourOfWeek, SampleMoments

ROLLING_RUNS: Final = 20
"""Window of the rolling failure rate, in runs. The failure spike detector uses the same."""


@dataclass(frozen=True, slots=True, kw_only=True)
class JobStatistics:
    """Statistics of a job's scheduled runs.

    Attributes:
        runs: the all-time number of runs that ended as success, failed or unknown.
        failed: how many of those did not succeed.
        duration: the moments of the durations of the runs that started, in milliseconds.
        lateness: the moments of their start delays, in milliseconds.
        rates: (fire time in microseconds UTC, failure rate of the 20 runs up to it) for the most
            recent runs, oldest first.
        drift: the trend in the durations of recent successful runs, in milliseconds per day. None
            if there are too few.
    """

    runs: int
    failed: int
    duration: Moments
    lateness: Moments
    rates: list[tuple[Instant, float]]
    drift: Trend | None


def job_statistics(week: Sequence[HourOfWeek], latest: Runs) -> JobStatistics:
    """Compute a job's statistics from its hour-of-week totals and its most recent runs."""
    good = latest.succeeded
    days = (latest.at_us[good] - latest.at_us[0]) / DAY_US if len(latest) else np.array([])
    rates = rolling_rate(latest.failed, ROLLING_RUNS)
    has_rate = ~np.isnan(rates)
    return JobStatistics(
        runs=sum(hour.runs for hour in week),
        failed=sum(hour.failed for hour in week),
        duration=_merge_moments([hour.duration for hour in week]),
        lateness=_merge_moments([hour.lateness for hour in week]),
        rates=list(zip(latest.at_us[has_rate].tolist(), rates[has_rate].tolist(), strict=True)),
        drift=trend(days, latest.duration_ms[good]),
    )


def describe_drift(drift: Trend | None) -> str:
    """Describe a trend in run durations in one sentence."""
    if drift is None:
        return "Too few successful runs to detect a trend."
    if not drift.is_significant:
        return "No trend: durations are neither growing nor shrinking."
    verb = "grow" if drift.slope > 0 else "shrink"
    low, high = (format_cell(abs(end), "ms") for end in sorted((drift.low, drift.high), key=abs))
    amount = format_cell(abs(drift.slope), "ms")
    return f"Durations {verb} by {amount} per day (95% confidence interval: {low} to {high})."


def moments_of(sums: SampleMoments) -> Moments:
    """Convert the aggregates stored in the history to `Moments`."""
    return Moments(sums.count, sums.mean or 0.0, sums.m2 or 0.0)


def _merge_moments(parts: Sequence[SampleMoments]) -> Moments:
    return reduce(Moments.merge, map(moments_of, parts), Moments())

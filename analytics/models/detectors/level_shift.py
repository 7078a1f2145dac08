"""Detects a sudden, persistent increase or decrease in run duration."""

from __future__ import annotations

from typing import ClassVar

import numpy as np

from analytics.models.detector import (
    DEFAULT_LOOKBACK_RUNS,
    DetectorResult,
    Signal,
    detectors,
    from_log_scale,
    result_with_band,
)
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week
from analytics.stats.seasonality import seasonal_effects
from analytics.stats.windows import rolling_deviation, rolling_median

AFTER = 8
BEFORE = 100
DEVIATIONS = 3.0
SPREAD_MIN = 0.05


@detectors.register("level_shift")
class LevelShift:
    """Compares the median duration of the last eight runs with the 100 runs before them.

    One outlier does not move a median of eight, but five do. Hourly and weekday effects are removed
    first, so that a weekend does not count as a shift.
    """

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Level shift"
    explanation: ClassVar[str] = (
        "The median duration of the last eight runs is three robust deviations from that "
        "of the previous 100."
    )
    least: ClassVar[int] = 30
    runs: ClassVar[int] = DEFAULT_LOOKBACK_RUNS

    def judge(self, runs: Runs) -> DetectorResult:
        """Score the median of the last eight durations, minus hourly effects, in milliseconds."""
        values = np.log1p(runs.duration_ms)
        week = hours_of_week(runs.at_us, runs.timezone)
        values = values - seasonal_effects(values, week)
        latest = np.append(rolling_median(values, AFTER, AFTER)[1:], np.nan)
        if len(values) >= AFTER:
            latest[-1] = np.median(values[-AFTER:])
        centre = rolling_median(values, BEFORE, self.least)
        spread = rolling_deviation(values, centre, BEFORE, self.least)
        expected, half = np.full(len(runs), np.nan), np.full(len(runs), np.nan)
        if len(runs) > AFTER:
            # Compare with the runs before the last eight, not just before the last one.
            expected[AFTER - 1 :] = centre[: len(runs) - AFTER + 1]
            half[AFTER - 1 :] = spread[: len(runs) - AFTER + 1]
        judged = result_with_band(latest, expected, DEVIATIONS * np.maximum(half, SPREAD_MIN), "ms")
        return from_log_scale(judged, np.expm1(latest))

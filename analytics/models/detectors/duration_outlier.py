"""Detects runs that take far more or less time than the job currently does."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import ClassVar, Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.calendar_pattern import is_month_end
from analytics.models.detector import DetectorResult, Signal, detectors
from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, usual_gap_us
from analytics.models.runs import Runs
from analytics.stats.hours import local_times
from analytics.stats.windows import rolling_deviation, rolling_median
from engine.core.clock import DAY_US, HOUR_US

Floats = NDArray[np.float64]
Ints = NDArray[np.int64]

LEVEL_RUNS: Final = 15
FREQUENT_LEVEL_RUNS: Final = 61
"""The current level is the median of this many runs, so it follows a shift after half of them."""
FREQUENT_RUNS_MIN: Final = 20
SPREAD_RUNS: Final = 100
DEVIATIONS: Final = 4.5
MODEST_RATIO: Final = 2.0
LARGE_RATIO: Final = 4.0
"""The expected range reaches at least `MODEST_RATIO` and at most `LARGE_RATIO` from the level."""
FREQUENT_LARGE_RATIO: Final = 10.0
ERRATIC_DEVIATIONS: Final = 5.5
"""Chance produces larger ratios in a frequent, erratic job. Its limit grows up to these two."""
DIFFERENCE_MS_MIN: Final = 500
"""A smaller difference is network jitter, whatever its ratio."""
PATTERN_RATIO: Final = 1.5
PERIODS: Final = ((HOUR_US, 5), (DAY_US, 7), (7 * DAY_US, 3))
"""The periods of calendar patterns, and how many earlier ones are compared."""
MONTHS: Final = 3
TOLERANCE_US: Final = 90 * 60_000_000
"""How far a run may be from a calendar position. For short periods, it is a twelfth of them."""


@detectors.register("duration_outlier")
class DurationOutlier:
    """Compares a duration with the job's current level and calendar pattern, on a log scale."""

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Duration outlier"
    explanation: ClassVar[str] = (
        "The run took at least twice or at most half as long as recent runs, which is beyond "
        "their usual variation and does not repeat a calendar pattern."
    )
    least: ClassVar[int] = SHORT_HISTORY_RUNS + 1
    runs: ClassVar[int] = 3_500  # more than two days of a job that runs every minute

    def judge(self, runs: Runs) -> DetectorResult:
        """Compute an anomaly score for each run's duration, in milliseconds."""
        values = np.log1p(np.maximum(0.0, runs.duration_ms))
        level, half = _level_and_width(runs, values)
        fastest, slowest = _usual_durations(runs, values, level)
        low = np.log1p(np.maximum(0.0, np.expm1(fastest) - DIFFERENCE_MS_MIN))
        high = np.log1p(np.expm1(slowest) + DIFFERENCE_MS_MIN)
        low, high = np.minimum(low, fastest - half), np.maximum(high, slowest + half)
        expected = np.clip(values, fastest, slowest)
        score = np.maximum((values - slowest) / (high - slowest), 0.0)
        # Nothing is too fast for a job that takes less than `DIFFERENCE_MS_MIN`.
        score += np.maximum((fastest - values) / (fastest - low), 0.0) * (low > 0)
        return DetectorResult(
            unit="ms",
            value=runs.duration_ms,
            expected=np.expm1(expected),
            low=np.maximum(0.0, np.expm1(low)),
            high=np.expm1(high),
            score=score,
        )


def _level_and_width(runs: Runs, values: Floats) -> tuple[Floats, Floats]:
    """Return the level before each run, and how far from it a run is still normal."""
    window, least = LEVEL_RUNS, SHORT_HISTORY_RUNS
    if not is_infrequent(runs):
        window, least = FREQUENT_LEVEL_RUNS, FREQUENT_RUNS_MIN
    level = rolling_median(values, window, 1)
    spread = rolling_deviation(values, level, SPREAD_RUNS, least - 1)
    # A short history tends to understate the spread, and frequent runs have more chances to stray.
    uncertainty = 1 + SHORT_HISTORY_RUNS / np.arange(1, len(runs) + 1)
    runs_per_day = max(1.0, DAY_US / max(1.0, usual_gap_us(runs)))
    deviations = DEVIATIONS + math.log10(runs_per_day)
    width = deviations * spread * uncertainty
    ratio_max = min(FREQUENT_LARGE_RATIO, LARGE_RATIO * runs_per_day ** (1 / 6))
    width_max = np.clip(ERRATIC_DEVIATIONS * spread, math.log(LARGE_RATIO), math.log(ratio_max))
    return level, np.clip(width, math.log(MODEST_RATIO), width_max)


def _usual_durations(runs: Runs, values: Floats, level: Floats) -> tuple[Floats, Floats]:
    """Return the shortest and longest log duration that is usual at each run's calendar position.

    Both are the level, unless enough earlier runs at that position clearly differ from it.
    """
    fastest = slowest = level
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    is_ordinary = np.abs(values - level) <= math.log(PATTERN_RATIO)
    for positions_us, tolerance_us, needed in _calendar_positions(runs, local_us):
        nearest = np.searchsorted((local_us[1:] + local_us[:-1]) // 2, positions_us)
        has_run = np.abs(local_us[nearest] - positions_us) <= tolerance_us
        # Months ago the level may have been different, so such a run must have stood out then.
        has_run &= ~is_ordinary[nearest] | (local_us - positions_us < 28 * DAY_US)
        if is_infrequent(runs):  # a run in a long incident is like those around it: no pattern
            around = level[np.minimum(nearest + LEVEL_RUNS // 2 + 1, np.arange(len(runs)))]
            has_run &= np.abs(values[nearest] - around) > math.log(PATTERN_RATIO)
        earlier = np.sort(np.where(has_run & ~np.isnan(values[nearest]), values[nearest], level), 0)
        lower, upper = earlier[needed - 1], earlier[-needed]
        fastest = np.where(
            lower < level - math.log(PATTERN_RATIO), np.fmin(fastest, lower), fastest
        )
        slowest = np.where(
            upper > level + math.log(PATTERN_RATIO), np.fmax(slowest, upper), slowest
        )
    return fastest, slowest


def _calendar_positions(runs: Runs, local_us: Ints) -> Iterator[tuple[Ints, int, int]]:
    """Yield each pattern's earlier local times, its tolerance, and how many times must agree.

    The times have one column per run.
    """
    for period_us, count in PERIODS:
        if 2 * usual_gap_us(runs) <= period_us:
            periods = np.arange(1, count + 1)[:, None]
            yield local_us - periods * period_us, min(TOLERANCE_US, period_us // 12), 2
    months = local_us.astype("datetime64[us]").astype("datetime64[M]")
    starts_us = (months - np.arange(MONTHS + 1)[:, None]).astype("datetime64[us]").astype(np.int64)
    same_days_us = starts_us[1:] + (local_us - starts_us[0])
    # All months must agree, because two of them often have that day on a slow weekend.
    yield np.where(same_days_us < starts_us[:-1], same_days_us, -DAY_US), TOLERANCE_US, MONTHS
    month_ends_us = starts_us[:-1] - DAY_US + local_us % DAY_US
    yield np.where(is_month_end(runs.at_us, runs.timezone), month_ends_us, -DAY_US), TOLERANCE_US, 2

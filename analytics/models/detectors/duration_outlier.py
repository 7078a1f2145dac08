"""Detects runs whose duration or metric is far from what the job currently has."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import ClassVar, Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from analytics.charts.units import metric_unit
from analytics.models.calendar_pattern import is_month_end
from analytics.models.detector import RANGE_FACTORS, DetectorResult, Signal, detectors
from analytics.models.detectors.failure_spike import streak_lengths
from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, usual_gap_us
from analytics.models.metric_habits import chance_zeros, is_counter, zero_habits
from analytics.models.runs import Runs
from analytics.models.scale import Scale, is_reported, scale_of
from analytics.stats.arrays import Floats, Ints
from analytics.stats.hours import local_times
from analytics.stats.windows import rolling_deviation, rolling_median
from engine.core.clock import DAY_US, HOUR_US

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
METRIC_LEVEL_RUNS: Final = 7
METRIC_DEVIATIONS: Final = 3.0
EFFECT_PERIODS: Final = 8
HOLIDAY_RATIO: Final = 1.2
STREAK_RUNS: Final = 3
STREAK_RATIO: Final = 1.45
STREAK_DEVIATIONS: Final = 1.5
"""A metric that is this far below its usual value in `STREAK_RUNS` runs in a row is unusual."""
EXTREME_WINDOWS_MIN: Final = 3
EXTREME_WINDOWS: Final = 26
EXTREME_QUANTILE: Final = 0.6
FALL_MARGIN: Final = 2.5
RISE_MARGIN: Final = 4.0
"""A metric's range reaches this many times as far as the extreme of a typical week."""
ZERO_SCORE: Final = 10.0
PATTERN_RATIO: Final = 1.5
PERIODS: Final = ((HOUR_US, 5), (DAY_US, 7), (7 * DAY_US, 3), (14 * DAY_US, 2))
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
        """Compute an anomaly score for each run's duration in milliseconds, or for its metric."""
        scale, is_metric = scale_of(runs), is_reported(runs.metric)
        values = scale.to_log(runs.duration_ms if is_metric else np.maximum(0.0, runs.duration_ms))
        usual = (_metric_range if is_metric and len(runs) else _duration_range)(runs, values, scale)
        factor = RANGE_FACTORS.get(runs.sensitivity, 1.0) if runs.metric else 1.0
        least, most = usual.least, usual.most
        low = scale.to_log(scale.from_log(least) - scale.difference_min)
        high = scale.to_log(scale.from_log(most) + scale.difference_min)
        low = np.minimum(low, least - factor * usual.below)
        high = np.maximum(high, most + factor * usual.above)
        if not scale.is_signed:
            low = np.maximum(0.0, low)
        with np.errstate(invalid="ignore", divide="ignore"):
            fall = np.where(values < least, (least - values) / (least - low), 0.0)
        # Nothing is too fast for a job that takes less than `difference_min`.
        score = np.maximum((values - most) / (high - most), 0.0) + np.where(low == 0, 0.0, fall)
        if usual.never_zero is not None:
            low = np.where(usual.never_zero, np.maximum(low, np.minimum(least, math.log(2))), low)
            score = np.where(usual.never_zero & (values == 0), np.maximum(score, ZERO_SCORE), score)
        return DetectorResult(
            unit=metric_unit(runs.metric),
            value=runs.duration_ms,
            expected=scale.from_log(np.clip(values, least, most)),
            low=scale.from_log(low),
            high=scale.from_log(high),
            score=score,
        )


class _Range(NamedTuple):
    """The usual range of each run, on a log scale.

    Attributes:
        least, most: the usual values at the run's calendar position.
        below, above: how far beyond them a value is still normal.
        never_zero: the runs at which a zero is an anomaly, however wide the range is.
    """

    least: Floats
    most: Floats
    below: Floats
    above: Floats
    never_zero: NDArray[np.bool_] | None = None


def _duration_range(runs: Runs, values: Floats, scale: Scale) -> _Range:
    """Return the usual range of durations, CPU time or memory."""
    level, half = _level_and_width(runs, values)
    below = np.maximum(half, math.log(scale.outlier_fall))
    return _Range(*_usual_values(runs, values, level), below, half)


def _metric_range(runs: Runs, values: Floats, scale: Scale) -> _Range:
    """Return the usual range of a reported metric.

    Counts follow the week more closely than durations do, and a halving matters. Their pattern is
    therefore removed, instead of widening the range.
    """
    indexes, is_zero = np.arange(len(runs)), values == 0
    is_often_zero, is_weekly_zero = zero_habits(runs)
    is_unscored = is_weekly_zero | chance_zeros(runs.duration_ms) | is_counter(runs.duration_ms)
    if not scale.is_signed:
        is_unscored |= is_often_zero
        # Zeros never become the level, so an outage stays an anomaly for as long as it lasts.
        values = values[np.maximum.accumulate(np.where(is_zero, np.argmin(is_zero), indexes))]
    window, least = METRIC_LEVEL_RUNS, SHORT_HISTORY_RUNS
    if not is_infrequent(runs):
        window, least = FREQUENT_LEVEL_RUNS, FREQUENT_RUNS_MIN
    effects = _periodic_effects(runs, values)
    level = rolling_median(values - effects, window, 1)
    spread = rolling_deviation(values - effects, level, SPREAD_RUNS, least - 1)
    lowest, highest = (
        np.where(is_unscored | np.isnan(spread), np.nan, edge + effects)
        for edge in _usual_values(runs, values - effects, level)
    )
    runs_per_day = max(1.0, DAY_US / max(1.0, usual_gap_us(runs)))
    width = spread * (1 + SHORT_HISTORY_RUNS / (indexes + 1))
    width *= METRIC_DEVIATIONS + 2 * math.log10(runs_per_day)
    falls = lowest - values
    below = np.fmax(np.maximum(width, math.log(scale.outlier_fall)), _usual_extreme(falls, window))
    if is_infrequent(runs):
        # A holiday looks like the quietest day of the week. Only a streak of them is unusual.
        quietest = sliding_window_view(np.pad(effects, (6, 0)), 7).min(axis=1)
        below = np.maximum(below, effects - quietest + math.log(HOLIDAY_RATIO))
        narrow = np.maximum(STREAK_DEVIATIONS * spread, math.log(STREAK_RATIO))
        lasting = sliding_window_view(np.pad(falls, (STREAK_RUNS - 1, 0)), STREAK_RUNS).min(axis=1)
        narrow = np.fmax(narrow, _usual_extreme(lasting, window))
        streaks = streak_lengths(values < lowest - narrow)
        below = np.where(np.append(0, streaks[:-1]) >= STREAK_RUNS - 1, narrow, below)
    above = np.maximum(width, math.log(scale.outlier_rise))
    above = np.fmax(above, _usual_extreme(values - highest, window, RISE_MARGIN))
    return _Range(lowest, highest, below, above, None if scale.is_signed else ~np.isnan(lowest))


def _usual_extreme(distances: Floats, window: int, margin: float = FALL_MARGIN) -> Floats:
    """Return a distance beyond those that a metric reaches again and again.

    Rainy days and bursts of visitors are far more frequent than the spread suggests. One incident
    lies in too few of the earlier windows to hide the next.
    """
    import pandas as pd  # takes a second to import, so keep it out of node startup

    peaks = pd.Series(distances).rolling(window, min_periods=1).max()
    usual = peaks.rolling(
        EXTREME_WINDOWS * window, min_periods=EXTREME_WINDOWS_MIN * window
    ).quantile(EXTREME_QUANTILE)
    return np.asarray(margin * usual.shift(1).to_numpy())


def _periodic_effects(runs: Runs, values: Floats) -> Floats:
    """Return how far earlier runs at each run's time of day and weekday were from their level."""
    effects, gap_us = np.zeros(len(runs)), max(1.0, usual_gap_us(runs))
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    rest, columns = values, np.arange(len(runs))
    for period_us in (DAY_US, 7 * DAY_US):
        if 2 * gap_us > period_us or np.ptp(local_us) < period_us:
            continue
        window = max(LEVEL_RUNS, int(period_us / gap_us))
        level = rolling_median(rest, window, 1)
        positions_us = local_us - np.arange(1, EFFECT_PERIODS + 1)[:, None] * period_us
        nearest, has_run = _nearest_runs(local_us, positions_us, TOLERANCE_US)
        around = level[np.minimum(np.maximum(nearest + window // 2 + 1, window), columns)]
        earlier = np.sort(np.where(has_run, rest[nearest] - around, np.nan), axis=0)  # NaN is last
        count = np.isfinite(earlier).sum(axis=0)
        effect = (earlier[(count - 1) // 2, columns] + earlier[count // 2, columns]) / 2
        rest, effects = rest - effect, effects + np.nan_to_num(effect)
    return effects


def _nearest_runs(
    local_us: Ints, positions_us: Ints, tolerance_us: int
) -> tuple[Ints, NDArray[np.bool_]]:
    """Return the index of the run that is nearest to each time, and whether it is near enough."""
    nearest = np.searchsorted((local_us[1:] + local_us[:-1]) // 2, positions_us)
    return nearest, np.abs(local_us[nearest] - positions_us) <= tolerance_us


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


def _usual_values(runs: Runs, values: Floats, level: Floats) -> tuple[Floats, Floats]:
    """Return the lowest and highest log value that is usual at each run's calendar position.

    Both are the level, unless enough earlier runs at that position clearly differ from it.
    """
    fastest = slowest = level
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    is_ordinary = np.abs(values - level) <= math.log(PATTERN_RATIO)
    for positions_us, tolerance_us, needed in _calendar_positions(runs, local_us):
        nearest, has_run = _nearest_runs(local_us, positions_us, tolerance_us)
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

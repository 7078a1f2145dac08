"""Estimates what is usual for each run of a series: a level, a calendar pattern and a spread.

All values are on a log scale, and each estimate uses only earlier runs. NaN marks a run that says
nothing about what is usual, such as a load without rows.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.models.calendar_pattern import is_month_end
from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, usual_gap_us
from analytics.models.runs import Runs
from analytics.models.scale import Scale
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.hours import local_times
from analytics.stats.windows import MAD_TO_DEVIATION, rolling_quantile
from engine.core.clock import DAY_US, HOUR_US

METRIC_LEVEL_RUNS: Final = 9
LEVEL_RUNS: Final = 15
FREQUENT_LEVEL_RUNS: Final = 61
"""The current level is the median of this many runs, so it follows a shift after half of them."""
FREQUENT_RUNS_MIN: Final = 20
SPREAD_RUNS: Final = 100
EFFECT_PERIODS: Final = 12
QUIET_RATIO: Final = 1.15
"""A weekday or an hour is quiet if its values are usually this far below the level."""
QUIET_RUNS_MIN: Final = 4
PEAK_RATIO: Final = 1.5
PEAK_SPREADS: Final = 3.0
"""A run is a peak at that ratio to the level, or for a steady metric at this many deviations."""
PERIODS: Final = ((HOUR_US, 5), (DAY_US, 7), (7 * DAY_US, 3), (14 * DAY_US, 2))
"""The periods of recurring peaks, and how many earlier ones are compared."""
MONTHS: Final = 3
TOLERANCE_US: Final = 90 * 60_000_000
"""How far a run may be from a calendar position. For short periods, it is a twelfth of them."""


class Usual(NamedTuple):
    """The usual values of each run. A run with too little history has NaN.

    Attributes:
        level: the median of the `window` runs before it, without their daily and weekly pattern.
        effect: the distance from the level that this pattern gives the run.
        least, most: the usual distances from the level. They include recurring peaks.
        spread: the robust standard deviation of the earlier runs around their level and effect.
        is_constant: whether nearly all recent runs had exactly their usual value.
    """

    level: Floats
    effect: Floats
    least: Floats
    most: Floats
    spread: Floats
    is_constant: Bools
    window: int


def find_usual(runs: Runs, values: Floats, scale: Scale) -> Usual:
    """Estimate what is usual for each of the runs, whose log values are given."""
    window, runs_min = FREQUENT_LEVEL_RUNS, FREQUENT_RUNS_MIN
    if is_infrequent(runs):
        window, runs_min = LEVEL_RUNS if scale.is_cost else METRIC_LEVEL_RUNS, SHORT_HISTORY_RUNS
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    if is_infrequent(runs) and not scale.is_cost:
        has_history = np.arange(len(runs)) >= 2 * SHORT_HISTORY_RUNS
        values = np.where(is_year_end(local_us) & has_history, np.nan, values)
    # A quick run at a job's slowest hour is no news, so peaks describe a cost's whole pattern.
    effect, doubt = np.zeros((2, len(runs)))
    if not scale.is_cost:
        effect, doubt = _periodic_effects(runs, local_us, values)
    plain = values - effect
    level = rolling_quantile(plain, window, 1)
    spread = _spread(np.abs(plain - level), effect, runs_min - 1)
    peak_min = np.maximum(PEAK_SPREADS * spread, math.log(scale.outlier_rise))
    peak_min = np.fmin(peak_min, math.log(PEAK_RATIO))
    least, most = _recurring_peaks(runs, local_us, plain, level, peak_min, scale)
    least, most = least - level + np.minimum(0, doubt), most - level + np.maximum(0, doubt)
    is_constant = rolling_quantile(np.abs(plain - level), 2 * window, runs_min - 1, 0.9) == 0
    return Usual(level, effect, effect + least, effect + most, spread, is_constant, window)


def is_year_end(local_us: Ints) -> Bools:
    """Return the times from 24 December to 2 January, which in most businesses are not usual."""
    days = local_us.astype("datetime64[us]").astype("datetime64[D]")
    later, earlier = days + np.timedelta64(8, "D"), days - np.timedelta64(2, "D")
    return np.asarray(later.astype("datetime64[Y]") != earlier.astype("datetime64[Y]"))


def _spread(distances: Floats, effect: Floats, runs_min: int) -> Floats:
    """Return the robust standard deviation before each run. Weekends and nights may vary more."""
    median = rolling_quantile(distances, SPREAD_RUNS, runs_min)
    is_quiet = effect <= -math.log(QUIET_RATIO)
    own = rolling_quantile(np.where(is_quiet, distances, np.nan), SPREAD_RUNS // 3, QUIET_RUNS_MIN)
    return MAD_TO_DEVIATION * np.where(is_quiet & (own > median), own, median)


def nearest_runs(
    local_us: Ints, positions_us: Ints, tolerance_us: int = TOLERANCE_US
) -> tuple[Ints, NDArray[np.bool_]]:
    """Return the index of the run that is nearest to each time, and whether it is near enough."""
    nearest = np.searchsorted((local_us[1:] + local_us[:-1]) // 2, positions_us)
    return nearest, np.abs(local_us[nearest] - positions_us) <= tolerance_us


def _periodic_effects(runs: Runs, local_us: Ints, values: Floats) -> tuple[Floats, Floats]:
    """Return how far earlier runs at each run's time of day and weekday were from their level.

    One or two earlier runs may have been exceptions, such as a first, full load. The second result
    is then the other distance that is plausible, counted from the first.
    """
    (effects, doubts), gap_us = np.zeros((2, len(runs))), max(1.0, usual_gap_us(runs))
    rest, columns = values, np.arange(len(runs))
    for period_us in (DAY_US, 7 * DAY_US):
        if 2 * gap_us > period_us or np.ptp(local_us) < period_us:
            continue
        window = max(LEVEL_RUNS, int(period_us / gap_us))
        level = rolling_quantile(rest, window, 1)
        positions_us = local_us - np.arange(1, EFFECT_PERIODS + 1)[:, None] * period_us
        nearest, has_run = nearest_runs(local_us, positions_us)
        around = level[np.minimum(np.maximum(nearest + window // 2 + 1, window), columns)]
        earlier = np.sort(np.where(has_run, rest[nearest] - around, np.nan), axis=0)  # NaN is last
        count = np.isfinite(earlier).sum(axis=0)
        effect = (earlier[(count - 1) // 2, columns] + earlier[count // 2, columns]) / 2
        first, second = earlier[0], np.where(count > 1, earlier[1], 0)
        is_nearer = (np.abs(first) < np.abs(second)) | (count == 1)
        effect = np.where(count > 2, effect, np.where(is_nearer, first, second))
        doubts += np.nan_to_num(np.where(count > 2, 0, first + second - 2 * effect))
        rest, effects = rest - effect, effects + np.nan_to_num(effect)
    return effects, doubts


def _recurring_peaks(
    runs: Runs, local_us: Ints, values: Floats, level: Floats, peak_min: Floats, scale: Scale
) -> tuple[Floats, Floats]:
    """Return the lowest and highest value that is usual at each run's calendar position.

    Both are the level, unless enough earlier runs at that position differ from it by `peak_min`.
    """
    least = most = level
    is_ordinary = np.abs(values - level) <= peak_min
    for positions_us, tolerance_us, needed in _calendar_positions(runs, local_us, scale):
        nearest, has_run = nearest_runs(local_us, positions_us, tolerance_us)
        # Months ago the level may have been different, so such a run must have stood out then.
        has_run &= ~is_ordinary[nearest] | (local_us - positions_us < 28 * DAY_US)
        if is_infrequent(runs):  # a run in a long incident is like those around it: no pattern
            around = level[np.minimum(nearest + LEVEL_RUNS // 2 + 1, np.arange(len(runs)))]
            has_run &= np.abs(values[nearest] - around) > peak_min
        earlier = np.sort(np.where(has_run & ~np.isnan(values[nearest]), values[nearest], level), 0)
        lower, upper = earlier[needed - 1], earlier[-needed]
        least = np.where(lower < level - peak_min, np.fmin(least, lower), least)
        most = np.where(upper > level + peak_min, np.fmax(most, upper), most)
    return least, most


def _calendar_positions(
    runs: Runs, local_us: Ints, scale: Scale
) -> Iterator[tuple[Ints, int, int]]:
    """Yield each pattern's earlier local times, its tolerance, and how many times must agree.

    The times have one column per run.
    """
    for period_us, count in PERIODS:
        if 2 * usual_gap_us(runs) <= period_us:
            periods = np.arange(1, count + 1)[:, None]
            yield local_us - periods * period_us, min(TOLERANCE_US, period_us // 12), 2
    months = local_us.astype("datetime64[us]").astype("datetime64[M]")
    months_back = np.arange(MONTHS + 1).astype("timedelta64[M]")
    starts_us = (months - months_back[:, None]).astype("datetime64[us]").astype(np.int64)
    same_days_us = starts_us[1:] + (local_us - starts_us[0])
    # All months must agree, because two of them often have that day on a slow weekend.
    yield np.where(same_days_us < starts_us[:-1], same_days_us, -DAY_US), TOLERANCE_US, MONTHS
    month_ends_us = starts_us[:-1] - DAY_US + local_us % DAY_US
    month_ends_us = np.where(is_month_end(runs.at_us, runs.timezone), month_ends_us, -DAY_US)
    yield month_ends_us, TOLERANCE_US, 2
    if not scale.is_cost:  # so many businesses close their month that one example is enough
        yield month_ends_us, TOLERANCE_US, 1
        yield np.where(local_us - starts_us[0] < DAY_US, same_days_us, -DAY_US), TOLERANCE_US, 1

"""Recognizes the metrics for which a zero or a rise is normal. It looks only at earlier runs."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.runs import Runs
from analytics.stats.hours import local_times
from engine.core.clock import DAY_US, HOUR_US

Mask = NDArray[np.bool_]

WINDOW: Final = 100
OFTEN: Final = 0.03
"""A metric is often zero if it dropped to zero in this share of the earlier runs."""
FIRST_RUNS: Final = 10
"""After this many runs, a single drop is not often."""
LONG_STREAK_RUNS: Final = 7
LONG_STREAK_RATIO: Final = 3
"""A streak of zeros is long beyond that many runs, and this multiple of the longest earlier one."""
MISSING_EVENTS_MIN: Final = 10
"""Zeros of a count are no chance once so many events were expected. `changed-metrics` agrees."""
STEADY_DEVIATIONS: Final = 4
"""A count that stays this many standard deviations above zero, such as one file, is not random."""
_LARGE_COUNT: Final = 1e4
COUNTER_RISES_MIN: Final = 3


def zero_habits(runs: Runs) -> tuple[Mask, Mask]:
    """Return the runs at which a metric counts as often zero, and its zeros of every week.

    A streak of zeros is judged by the runs before it, so an outage never becomes a habit.
    """
    is_zero, indexes = runs.duration_ms == 0, np.arange(len(runs))
    if not is_zero.any():
        return is_zero, is_zero
    streak_start = np.minimum(indexes, np.maximum.accumulate(np.where(is_zero, 0, indexes + 1)))
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    is_weekly = is_zero.copy()
    for weeks in (1, 2):
        then_us = local_us - weeks * 7 * DAY_US
        then = np.searchsorted((local_us[1:] + local_us[:-1]) // 2, then_us)
        was_zero = is_zero[then] & (then < streak_start)
        was_zero &= np.abs(local_us[then] - then_us) <= HOUR_US
        is_weekly &= was_zero | ((weeks > 1) & (then_us < local_us[0] - HOUR_US))
    is_drop = is_zero & ~is_weekly & (streak_start == indexes)
    seen = np.minimum(indexes, WINDOW)
    is_often = _sum_before(is_drop) >= np.maximum(OFTEN * seen, np.where(seen > FIRST_RUNS, 2, 1))
    is_mostly = 2 * _sum_before(is_zero) >= seen
    streaks = indexes + 1 - streak_start
    longest = np.append(0, np.maximum.accumulate(streaks * is_zero))[streak_start]
    is_long = streaks > np.maximum(LONG_STREAK_RUNS, LONG_STREAK_RATIO * longest)
    return is_mostly[streak_start] | (is_often[streak_start] & ~is_long), is_weekly


def chance_zeros(values: NDArray[np.float64]) -> Mask:
    """Return the zeros that chance explains, because the metric is a small count that varies.

    >>> chance_zeros(np.array([3.0, 1, 5, 2, 4, 0, 0, 0, 0]))[5:].tolist()
    [True, True, True, False]
    """
    is_zero, indexes = values == 0, np.arange(len(values))
    streak_start = np.minimum(indexes, np.maximum.accumulate(np.where(is_zero, 0, indexes + 1)))
    seen, bounded = np.clip(indexes, 1, WINDOW), np.clip(values, 0, _LARGE_COUNT)
    mean = _sum_before(bounded) / seen
    variance = _sum_before(bounded**2) / seen - mean**2
    is_count = _sum_before((values != np.round(values)) | (values < 0)) == 0
    varies = is_count & (mean**2 < STEADY_DEVIATIONS**2 * variance)
    expected_events = mean[streak_start] * (indexes + 1 - streak_start)
    return np.asarray(is_zero & varies[streak_start] & (expected_events < MISSING_EVENTS_MIN))


def is_counter(values: NDArray[np.float64]) -> Mask:
    """Return the runs up to which a metric has grown several times and never fallen."""
    steps = np.diff(values, prepend=values[:1])
    has_fallen = (_sum_before(steps < 0) > 0) | (steps < 0)
    return np.asarray(~has_fallen & (_sum_before(steps > 0) >= COUNTER_RISES_MIN))


def _sum_before(values: Mask | NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the sum of the `WINDOW` values before each one."""
    sums, indexes = np.append(0, np.cumsum(values)), np.arange(len(values))
    return np.asarray(sums[indexes] - sums[np.maximum(0, indexes - WINDOW)])

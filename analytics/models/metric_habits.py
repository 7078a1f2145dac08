"""Decides when a metric's zeros and repeated values are unusual. It looks only at earlier runs."""

from __future__ import annotations

from typing import Final

import numpy as np

from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, runs_per_day
from analytics.models.runs import Runs
from analytics.models.usual import nearest_runs
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.hours import local_times
from analytics.stats.windows import streak_lengths
from engine.core.clock import DAY_US, HOUR_US, WEEK_US

WINDOW: Final = 100
OFTEN: Final = 0.03
"""A metric is often zero if it dropped to zero in this share of the earlier runs."""
FIRST_RUNS: Final = 10
"""After this many runs, a single drop is not often."""
LONG_STREAK_RUNS: Final = 7
LONG_STREAK_RATIO: Final = 3
"""A streak of zeros is long beyond that many runs, and this multiple of the longest earlier one."""
MISSING_EVENTS_MIN: Final = 10
"""Zeros of a count are no chance once so many events were expected."""
STEADY_DEVIATIONS: Final = 4
"""A count that stays this many standard deviations above zero, such as one file, is not random."""
_LARGE_COUNT: Final = 1e4
SMALL_COUNT_MAX: Final = 20
SMALL_COUNT_CHANCE: Final = 0.3
"""A count that small repeats with at least this chance, even if a short history hides that."""
REPEAT_CHANCE_MAX: Final = 3e-3
"""A metric has stopped moving if it repeats a value for longer than it would about once a year."""


def unusual_zeros(runs: Runs) -> Bools:
    """Return the zeros that are neither a habit of the metric nor chance."""
    is_zero: Bools = runs.duration_ms == 0
    if not is_zero.any():
        return is_zero
    is_weekly = _recurs(runs, is_zero, WEEK_US)
    return is_zero & ~is_weekly & ~is_often_zero(runs) & ~_chance_zeros(runs.duration_ms)


def is_mostly_zero(values: Floats) -> Bools:
    """Return the runs before which a metric was zero at least half of the time."""
    return 2 * _sum_before(values == 0) >= np.minimum(np.arange(len(values)), WINDOW)


def is_often_zero(runs: Runs) -> Bools:
    """Return the runs at which a metric counts as often zero, apart from its zeros of every week.

    A streak of zeros is judged by the runs before it, so an outage never becomes a habit.
    """
    is_zero, indexes = runs.duration_ms == 0, np.arange(len(runs))
    starts, lengths = _streak_starts(is_zero), streak_lengths(is_zero)
    is_drop = (lengths == 1) & ~_recurs(runs, is_zero, WEEK_US)
    seen = np.minimum(indexes, WINDOW)
    is_often = _sum_before(is_drop) >= np.maximum(OFTEN * seen, np.where(seen > FIRST_RUNS, 2, 1))
    longest = np.append(0, np.maximum.accumulate(lengths))[starts]
    is_long = lengths > np.maximum(LONG_STREAK_RUNS, LONG_STREAK_RATIO * longest)
    return np.asarray(is_mostly_zero(runs.duration_ms)[starts] | (is_often[starts] & ~is_long))


def repeats(values: Floats) -> Bools:
    """Return the runs that have the value of the run before them, unless that is zero."""
    return np.asarray((values == np.append(np.nan, values[:-1])) & (values != 0))


def unusual_repeats(runs: Runs) -> Bools:
    """Return the runs by which a metric has repeated one value for improbably long."""
    is_repeat = repeats(runs.duration_ms)
    if not is_repeat.any():
        return is_repeat
    is_habit = _recurs(runs, is_repeat, WEEK_US)
    if not is_infrequent(runs):  # a source that does nothing at night
        is_habit |= _recurs(runs, is_repeat, DAY_US)
    starts, lengths = _streak_starts(is_repeat), streak_lengths(is_repeat)
    has_moved = ~is_repeat & (runs.duration_ms != 0)
    repeated, moved = _sum_before(is_repeat & ~is_habit)[starts], _sum_before(has_moved)[starts]
    chance = (repeated + 0.5) / (repeated + moved + 1)
    is_small_count = np.isin(runs.duration_ms, range(SMALL_COUNT_MAX))
    chance = np.where(is_small_count, np.maximum(chance, SMALL_COUNT_CHANCE), chance)
    is_improbable = chance**lengths <= REPEAT_CHANCE_MAX / runs_per_day(runs)
    return np.asarray(is_repeat & ~is_habit & is_improbable & (moved >= SHORT_HISTORY_RUNS))


def _recurs(runs: Runs, flags: Bools, period_us: int) -> Bools:
    """Return the flags that were also set one and two periods earlier, before their own streak."""
    starts, recurs = _streak_starts(flags), flags.copy()
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    for periods in (1, 2):
        then_us = local_us - periods * period_us
        then, has_run = nearest_runs(local_us, then_us, HOUR_US)
        is_before_history = (periods > 1) & (then_us < local_us[:1] - HOUR_US)
        recurs &= (has_run & flags[then] & (then < starts)) | is_before_history
    return recurs


def _chance_zeros(values: Floats) -> Bools:
    """Return the zeros that chance explains, because the metric is a small count that varies.

    >>> _chance_zeros(np.array([3.0, 1, 5, 2, 4, 0, 0, 0, 0]))[5:].tolist()
    [True, True, True, False]
    """
    is_zero, starts = values == 0, _streak_starts(values == 0)
    seen, bounded = np.clip(np.arange(len(values)), 1, WINDOW), np.clip(values, 0, _LARGE_COUNT)
    mean = _sum_before(bounded) / seen
    variance = _sum_before(bounded**2) / seen - mean**2
    is_count = _sum_before((values != np.round(values)) | (values < 0)) == 0
    varies = is_count & (mean**2 < STEADY_DEVIATIONS**2 * variance)
    expected_events = mean[starts] * streak_lengths(is_zero)
    return np.asarray(is_zero & varies[starts] & (expected_events < MISSING_EVENTS_MIN))


def _streak_starts(flags: Bools) -> Ints:
    """Return the index at which each flag's streak began, or its own if it is not set."""
    return np.arange(len(flags)) - np.maximum(0, streak_lengths(flags) - 1)


def _sum_before(values: Bools | Floats) -> Floats:
    """Return the sum of the `WINDOW` values before each one."""
    sums, indexes = np.append(0, np.cumsum(values)), np.arange(len(values))
    return np.asarray(sums[indexes] - sums[np.maximum(0, indexes - WINDOW)])

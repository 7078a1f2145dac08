"""Decides from earlier runs when a metric's zeros, repeats and restarts are unusual."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, runs_per_day
from analytics.models.holidays import is_christmas
from analytics.models.runs import Runs
from analytics.models.usual import nearest_runs
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.hours import local_times
from analytics.stats.windows import rolling_quantile, streak_lengths
from engine.core.clock import DAY_US, HOUR_US, WEEK_US

WINDOW: Final = 100
PERIODS: Final = 6
HABIT_SHARE: Final = 0.5
"""A zero or a repeat is a habit if this share of the earlier weeks had one at that time."""
OFTEN: Final = 0.08
"""A metric is often zero if it dropped to zero in this share of the earlier runs."""
FIRST_RUNS: Final = 10
"""After this many runs, a single drop is not often."""
LONG_STREAK_RUNS: Final = 7
LONG_STREAK_RATIO: Final = 3
"""A streak of zeros is long beyond that many runs, and this multiple of the longest earlier one."""
CLEAN_RUNS_MIN: Final = 28
CLEAN_US_MIN: Final = 27 * DAY_US
HOLD_US: Final = 90 * DAY_US
"""After this long, a metric's new level or pattern is the usual one."""
MISSING_EVENTS_MIN: Final = 10
"""Zeros of a count are no chance once so many events were expected."""
SPARSE_SHARE: Final = 0.75
SPARSE_RUNS_MIN: Final = 14
SPARSE_QUANTILE: Final = 0.65
SPARSE_RATIO: Final = 3.0
"""A metric that is mostly zero may reach this multiple of the values that it has in many weeks."""
ROUNDING_ERROR_MAX: Final = 1e-9
TOTAL_RUNS_MIN: Final = 40
"""A metric that has risen for longer than a month is a total, such as the rows of a table."""
COUNTER_RUNS_MIN: Final = 6
RESTART_DAYS: Final = 4
RESTART_STEPS: Final = 4
"""A total restarts if it falls to a few of its steps, on one of the first days of a month."""
SMALL_COUNT_MAX: Final = 20
SMALL_COUNT_CHANCE: Final = 0.3
"""A count that small repeats with at least this chance, even if a short history hides that."""
REPEAT_CHANCE_MAX: Final = 3e-3
"""A metric has stopped moving if it repeats a value for longer than it would about once a year."""


def unusual_zeros(runs: Runs, events: Floats) -> Bools:
    """Return the zeros that are neither a habit of the metric nor chance.

    A streak of zeros is judged by the runs before it, so an outage never becomes a habit. `events`
    has each run's expected count of random events, and is infinite for other metrics.
    """
    is_zero = runs.duration_ms == 0
    starts, lengths = _streak_starts(is_zero), streak_lengths(is_zero)
    shares = _share_at_this_time(runs, is_zero, starts)
    is_habit = is_zero & (shares >= HABIT_SHARE)
    is_chance = is_zero & (events * np.maximum(1, lengths) < MISSING_EVENTS_MIN)
    is_closed = is_christmas(local_times(runs.at_us, runs.timezone)) & is_infrequent(runs)
    is_always = is_zero & (shares == 1)
    is_closed &= _sum_before(is_always) > 0  # as on its weekends
    # Weekends, and an hourly job's quiet nights, say nothing about a zero at another time.
    is_drop = (lengths == 1) & ~is_always & (is_infrequent(runs) | ~(is_habit | is_chance))
    seen = np.minimum(np.arange(len(runs)), WINDOW)
    is_often = _sum_before(is_drop) >= np.maximum(OFTEN * seen, np.where(seen > FIRST_RUNS, 2, 1))
    longest = np.append(0, np.maximum.accumulate(lengths))[starts]
    is_long = lengths > np.maximum(LONG_STREAK_RUNS, LONG_STREAK_RATIO * longest)
    is_known = (is_habit | (is_often[starts] & ~is_long)) & ~_has_begun_lately(runs, is_zero)
    return np.asarray(is_zero & ~(is_known | is_chance | is_closed))


def _has_begun_lately(runs: Runs, is_zero: Bools) -> Bools:
    """Return the runs that soon follow weeks without a zero. Their zeros are no habit yet."""
    clean = streak_lengths(~is_zero)
    clean_us = runs.at_us - runs.at_us[np.arange(len(runs)) - np.maximum(0, clean - 1)]
    was_clean = (clean >= CLEAN_RUNS_MIN) & (clean_us >= CLEAN_US_MIN)
    return np.asarray(
        runs.at_us - np.maximum.accumulate(np.where(was_clean, runs.at_us, -HOLD_US)) < HOLD_US
    )


def sparse_limits(runs: Runs, is_outage: Bools, difference_min: float) -> Floats:
    """Return the largest normal value of each run at which a metric is mostly zero, or else NaN.

    A streak of other values is judged by the runs before it, until a user accepts it or it has
    lasted for `HOLD_US`. Its first run must reach `difference_min`.
    """
    values = runs.duration_ms
    earlier = np.append(0, streak_lengths(values != 0)[:-1])
    starts = np.arange(len(values)) - earlier
    is_sparse = _share_at_this_time(runs, values == 0, starts) >= SPARSE_SHARE
    # The end of an outage is no anomaly.
    outages = np.cumsum(is_outage)
    before = np.maximum(0, starts - 1)
    is_sparse &= outages == np.append(0, outages)[_streak_starts(values == 0)[before]]
    is_sparse &= runs.at_us - runs.at_us[starts] <= HOLD_US
    for accepted_us in runs.accepted_us:
        is_sparse &= (accepted_us < runs.at_us[starts]) | (accepted_us >= runs.at_us)
    peaks = sliding_window_view(np.pad(values, (6, 0)), 7).max(axis=1)
    with np.errstate(over="ignore"):  # a job may report the largest number there is
        usual = SPARSE_RATIO * rolling_quantile(peaks, WINDOW, SPARSE_RUNS_MIN, SPARSE_QUANTILE)
    least = np.maximum(ROUNDING_ERROR_MAX, np.where(earlier > 0, 0, difference_min))
    usual = np.maximum(usual[starts], SPARSE_RATIO * _monthly_values(runs))
    return np.asarray(np.where(is_sparse, np.maximum(usual, least), np.nan))


def _monthly_values(runs: Runs) -> Floats:
    """Return the value that a metric reached on each run's day of both previous months, or 0."""
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    months = local_us.astype("datetime64[us]").astype("datetime64[M]")
    months_back = np.arange(-1, 3).astype("timedelta64[M]")
    starts_us = (months - months_back[:, None]).astype("datetime64[us]").astype(np.int64)
    is_last_day = starts_us[0] - local_us <= DAY_US
    same_days_us = starts_us[2:] + local_us - starts_us[1]
    last_days_us = starts_us[1:3] + local_us - starts_us[0]
    then, has_run = nearest_runs(local_us, np.where(is_last_day, last_days_us, same_days_us))
    values = np.minimum(runs.duration_ms, np.finfo(float).max / SPARSE_RATIO)
    return np.asarray(np.where(has_run, values[then], 0).min(axis=0))


def only_grows(values: Floats) -> Bools:
    """Return the runs that follow a long rise without a fall, directly or after one other run."""
    steps = np.diff(values, prepend=values[:1])
    has_risen = (streak_lengths(steps >= 0) >= TOTAL_RUNS_MIN) & (
        _sum_before(steps > 0) >= TOTAL_RUNS_MIN
    )
    padded = np.pad(has_risen, (2, 0))
    return np.asarray(padded[1:-1] | padded[:-2])


def has_restarted(runs: Runs) -> Bools:
    """Return the runs since a total, such as the month's revenue so far, first started again.

    Such a total has no level from which it could stray.
    """
    values, steps = runs.duration_ms, np.diff(runs.duration_ms, prepend=runs.duration_ms[:1])
    rises = np.append(0, streak_lengths(steps >= 0)[:-1])
    rise_us = runs.at_us - runs.at_us[np.arange(len(runs)) - rises]
    follows_rise = (rises > COUNTER_RUNS_MIN) & (rise_us >= WEEK_US)
    days = local_times(runs.at_us, runs.timezone).astype("datetime64[us]").astype("datetime64[D]")
    is_early = (days - days.astype("datetime64[M]")).astype(int) < RESTART_DAYS
    is_candidate = follows_rise & is_early & (steps < 0) & (values > 0)
    for index in np.flatnonzero(is_candidate):
        if values[index] <= RESTART_STEPS * steps[max(0, index - WINDOW) : index].max():
            return np.arange(len(runs)) >= index
    return np.zeros(len(runs), np.bool_)


def repeats(values: Floats) -> Bools:
    """Return the runs that have the value of the run before them, unless that is zero."""
    return np.asarray((values == np.append(np.nan, values[:-1])) & (values != 0))


def unusual_repeats(runs: Runs) -> Bools:
    """Return the runs by which a metric has repeated one value for improbably long."""
    is_repeat = repeats(runs.duration_ms)
    if not is_repeat.any():
        return is_repeat
    starts, lengths = _streak_starts(is_repeat), streak_lengths(is_repeat)
    is_habit = is_repeat & (_share_at_this_time(runs, is_repeat, starts) >= HABIT_SHARE)
    has_moved = ~is_repeat & (runs.duration_ms != 0)
    repeated, moved = _sum_before(is_repeat & ~is_habit)[starts], _sum_before(has_moved)[starts]
    chance = (repeated + 0.5) / (repeated + moved + 1)
    is_small_count = np.isin(runs.duration_ms, range(SMALL_COUNT_MAX))
    chance = np.where(is_small_count, np.maximum(chance, SMALL_COUNT_CHANCE), chance)
    is_improbable = chance**lengths <= REPEAT_CHANCE_MAX / runs_per_day(runs)
    is_improbable &= chance <= SMALL_COUNT_CHANCE  # otherwise, it changes only now and then
    return np.asarray(is_repeat & ~is_habit & is_improbable & (moved >= SHORT_HISTORY_RUNS))


def _share_at_this_time(runs: Runs, flags: Bools, starts: Ints) -> Floats:
    """Return how often a flag was set at each run's time of the week, before the run at `starts`.

    Without such runs, it is the share at that time of the day, or else of all earlier runs.
    """
    local_us = np.maximum.accumulate(local_times(runs.at_us, runs.timezone))
    shares = (_sum_before(flags) / np.clip(np.arange(len(runs)), 1, WINDOW))[starts]
    for period_us in (WEEK_US,) if is_infrequent(runs) else (DAY_US, WEEK_US):
        periods = (local_us - local_us[starts]) // period_us + np.arange(1, PERIODS + 1)[:, None]
        then, has_run = nearest_runs(local_us, local_us - periods * period_us, HOUR_US)
        has_run &= then < starts
        counts = has_run.sum(axis=0)
        shares = np.where(
            counts, (flags[then] & has_run).sum(axis=0) / np.maximum(1, counts), shares
        )
    return np.asarray(shares)


def _streak_starts(flags: Bools) -> Ints:
    """Return the index at which each flag's streak began, or its own if it is not set."""
    return np.arange(len(flags)) - np.maximum(0, streak_lengths(flags) - 1)


def _sum_before(values: Bools | Floats) -> Floats:
    """Return the sum of the `WINDOW` values before each one."""
    sums, indexes = np.append(0, np.cumsum(values)), np.arange(len(values))
    return np.asarray(sums[indexes] - sums[np.maximum(0, indexes - WINDOW)])

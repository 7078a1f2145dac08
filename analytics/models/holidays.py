"""Finds the runs at which a metric may be as quiet as on a weekend, from its own pattern."""

from __future__ import annotations

import math
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from analytics.models.frequency import is_infrequent
from analytics.models.runs import Runs
from analytics.models.usual import QUIET_RATIO, Usual, is_year_end
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.hours import local_times
from engine.core.clock import DAY_US, WEEK_US

WEEKS: Final = 2
_SATURDAY: Final = 2
"""The number of days from Thursday, 1 January 1970."""


def holiday_falls(runs: Runs, usual: Usual) -> Floats:
    """Return the fall at which each run would look like the quietest day of its week.

    It is NaN for a metric without such a day, which has no holidays either.
    """
    week = sliding_window_view(np.pad(usual.effect, (7, 0)), 7)[1:]
    quietest = week.min(axis=1)
    has_weekend = np.median(week, axis=1) - quietest >= math.log(QUIET_RATIO)
    return np.where(has_weekend & is_infrequent(runs), usual.least - quietest, np.nan)


def excused_falls(runs: Runs, holiday: Floats) -> Floats:
    """Return the fall that each run may have however long it lasts, or NaN. It can be infinite."""
    local_us = local_times(runs.at_us, runs.timezone)
    falls = np.where(is_year_end(local_us), holiday, np.nan)
    is_closed = ~np.isnan(holiday) | _skips_weekends(runs, local_us)
    falls[is_christmas(local_us) & is_closed] = np.inf
    if not is_infrequent(runs):  # its first weekend shows what a weekend looks like
        falls[_is_weekend(local_us) & (runs.at_us - runs.at_us[0] < WEEK_US)] = np.inf
    return falls


def is_christmas(local_us: Ints) -> Bools:
    """Return Christmas and New Year's Day, with their eves and the days after.

    A nightly job reports on a day only the day after.
    """
    is_first, is_last = ~is_year_end(local_us - 3 * DAY_US), ~is_year_end(local_us + 3 * DAY_US)
    return is_year_end(local_us) & (is_first | is_last)


def _skips_weekends(runs: Runs, local_us: Ints) -> bool:
    """Return whether a daily job has no runs, or only zeros, on one or two days of the week."""
    weekdays = np.unique(local_us[runs.duration_ms != 0] // DAY_US % 7)
    return len(weekdays) in (5, 6) and len(runs) >= WEEKS * 7 and is_infrequent(runs)


def _is_weekend(local_us: Ints) -> Bools:
    return np.asarray((local_us // DAY_US - _SATURDAY) % 7 < 2)

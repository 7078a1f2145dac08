"""Decides how far a measure may stray from what is usual for it, by its own variation."""

from __future__ import annotations

import math
from typing import Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from analytics.models.detector import RANGE_FACTORS
from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, runs_per_day
from analytics.models.holidays import excused_falls, holiday_falls
from analytics.models.metric_habits import only_grows
from analytics.models.runs import Runs
from analytics.models.scale import COUNTS, Scale
from analytics.models.usual import Usual
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.windows import rolling_quantile, streak_lengths

DEVIATIONS: Final = 4.5
"""How many standard deviations one run may stray."""
STREAK_DEVIATIONS: Final = 2.4
FREQUENT_STREAK_RUNS: Final = 6
"""The same for two runs in a row, or for this many of a job that runs more than twice a day."""
STREAK_SLACK: Final = 0.25
"""The mean of the two runs counts, if neither falls short of it by more than this share."""
SEEN_RUNS: Final = 28
SEEN_QUANTILE: Final = 0.95
SEEN_MARGIN: Final = 0.3
"""It must also be beyond nearly all of these recent runs, by this share of its distance."""
CERTAIN_DEVIATIONS: Final = 8.0
"""A metric that strays this far needs only the smaller ratio of its scale."""
SMALLEST_WIDTH: Final = 0.002
CHANCE_DEVIATIONS: Final = 3.0
"""A count of random events varies by its square root, and may stray by this many of those."""
ZEROS_SHARE: Final = 0.15
CONSTANT_DIFFERENCE: Final = 1.5
"""A count that is always the same, and not zero that often, may differ by one in one run."""
SINGLE_MARGIN: Final = 4.0
STREAK_MARGIN: Final = 2.5
"""A metric may stray this many times as far as it does in a typical week."""
EXTREME_WINDOWS_MIN: Final = 3
EXTREME_WINDOWS: Final = 26
EXTREME_QUANTILE: Final = 0.6
COST_RATIO_MAX: Final = 4.0
FREQUENT_COST_RATIO_MAX: Final = 10.0
ERRATIC_DEVIATIONS: Final = 5.5
"""A cost at that ratio is always unusual. For a frequent, erratic job it grows up to these two."""
HOLIDAY_RATIO: Final = 1.35
HOLIDAY_SHARE: Final = 0.5
"""A holiday is within that ratio of a weekend, and a second within this share of a streak's."""
EXCUSED_RATIO_MAX: Final = 1e6


class Tolerance(NamedTuple):
    """How far the runs may stray from their usual values, above them (1) or below them (-1).

    Attributes:
        offset: the usual value on this side, as a distance from the level.
        single, streak: the distance from it that is allowed for one run, and for several in a row.
        length: the number of runs that make such a streak.
        holiday: the further distance at which a run looks like a holiday, or NaN.
    """

    sign: int
    offset: Floats
    single: Floats
    streak: Floats
    length: int
    holiday: Floats

    def distances(self, values: Floats, level: Floats | float) -> Floats:
        return self.sign * (values - level - self.offset)

    def widths(self, values: Floats, level: Floats, is_changed: Bools) -> tuple[Floats, Ints]:
        """Return the distance that each run may have, and the length of its streak.

        `is_changed` marks the runs of earlier changes, which show nothing about what is normal.
        """
        distances = self.distances(values, level)
        lengths = streak_lengths(distances > (1 - STREAK_SLACK) * self.streak)
        if not lengths.any():
            return self.single, lengths
        earlier = np.append(0, lengths[:-1])
        # A level that wanders, as with the weather, does not make last week's values unusual.
        normal = np.where(is_changed, np.nan, self.distances(values, 0.0))
        seen = rolling_quantile(normal, SEEN_RUNS, SHORT_HISTORY_RUNS, SEEN_QUANTILE)
        beyond_seen = seen[np.arange(len(values)) - earlier] - self.sign * level
        beyond_seen[self.single == SMALLEST_WIDTH] = np.nan  # a total has passed all lower values
        streak = np.fmax(self.streak, beyond_seen + SEEN_MARGIN * self.streak)
        single = np.maximum(self.single, streak)
        before = np.minimum(np.append(0, distances[:-1]), (1 + STREAK_SLACK) * streak)
        is_streak = earlier >= self.length - 1
        allowed = np.where(is_streak, np.minimum(single, 2 * streak - before), single)
        # The second day of a long weekend must look more like a weekend than a single holiday does.
        likeness = np.maximum(self.streak, math.log(HOLIDAY_RATIO))
        likeness = np.where(earlier == 0, likeness, HOLIDAY_SHARE * self.streak)
        is_holiday = (earlier < 2) & (np.abs(distances - self.holiday) <= likeness)
        return np.where(is_holiday, np.fmax(allowed, self.holiday + likeness), allowed), lengths


def tolerance(sign: int, runs: Runs, values: Floats, usual: Usual, scale: Scale) -> Tolerance:
    """Return how far the runs may stray on one side."""
    offset, counts = usual.most if sign > 0 else usual.least, np.arange(1, len(runs) + 1)
    edge = usual.level + offset
    amount = scale.from_log(edge)
    more = math.log10(runs_per_day(runs))  # frequent runs have more chances to stray
    length = 2 if is_infrequent(runs) else FREQUENT_STREAK_RUNS
    single = width_of(DEVIATIONS + more, usual.spread, counts)
    streak, holiday = np.full(len(runs), np.inf), np.full(len(runs), np.nan)
    if scale.is_cost:
        single = np.minimum(single, _cost_width_max(runs, usual.spread))
    else:
        distances = sign * (values - edge)
        single = np.maximum(single, SINGLE_MARGIN * _weekly_extreme(distances, usual.window))
        lasting = sliding_window_view(np.pad(distances, (length - 1, 0)), length).min(axis=1)
        streak = width_of(STREAK_DEVIATIONS + more / 2, usual.spread, counts)
        streak = np.maximum(streak, STREAK_MARGIN * _weekly_extreme(lasting, usual.window))
    least = _least_width(sign, amount, usual, scale)
    single, streak = (
        np.maximum(
            RANGE_FACTORS.get(runs.sensitivity, 1.0) * np.maximum(width, least),
            sign * (scale.to_log(amount + sign * difference) - edge),
        )
        for width, difference in zip(
            (single, streak), _least_differences(sign, runs, amount, usual, scale), strict=True
        )
    )
    if sign < 0 and not scale.is_cost:
        # The level of a total is several runs behind it, so only a real loss falls below that.
        is_total = only_grows(runs.duration_ms)
        single, streak = (np.where(is_total, SMALLEST_WIDTH, width) for width in (single, streak))
        holiday = holiday_falls(runs, usual)
        excused = np.minimum(excused_falls(runs, holiday), math.log(EXCUSED_RATIO_MAX)) + streak
        single, streak = np.fmax(single, excused), np.fmax(streak, excused)
    return Tolerance(sign, offset, single, streak, length, holiday)


def _least_width(sign: int, amount: Floats, usual: Usual, scale: Scale) -> Floats:
    """Return the smallest distance that matters. It is smaller for a metric that hardly varies."""
    ordinary = math.log(scale.outlier_rise if sign > 0 else scale.outlier_fall)
    if scale.is_cost:
        return np.full(len(amount), ordinary)
    smallest = np.full(len(amount), math.log(scale.certain_ratio))
    if sign < 0 and scale is COUNTS:  # a few of the usual shops or columns are missing
        smallest[usual.is_constant] = SMALLEST_WIDTH
    elif sign < 0:  # near a perfect score, what matters is how much the errors grow
        is_score = (amount > 0) & (amount < 1 + SMALLEST_WIDTH)
        smallest = np.where(is_score, np.clip((1 - amount) / 2, SMALLEST_WIDTH, smallest), smallest)
    certain = width_of(CERTAIN_DEVIATIONS, usual.spread, np.arange(1, len(amount) + 1))
    return np.clip(certain, smallest, ordinary)


def _least_differences(
    sign: int, runs: Runs, amount: Floats, usual: Usual, scale: Scale
) -> tuple[Floats, Floats]:
    """Return the smallest differences that matter, in one run and in a streak."""
    difference = np.full(len(runs), scale.difference_min)
    if scale is not COUNTS:
        return difference, difference
    chance = difference + CHANCE_DEVIATIONS * np.sqrt(np.abs(amount))
    has_zeros = rolling_quantile(runs.duration_ms, SEEN_RUNS, 1, ZEROS_SHARE) == 0
    is_constant = usual.is_constant & ~has_zeros
    # One more is the next version or a new shop, while one fewer is a loss if it lasts.
    lasting = CONSTANT_DIFFERENCE if sign > 0 else CONSTANT_DIFFERENCE / 2
    return np.where(is_constant, CONSTANT_DIFFERENCE, chance), np.where(
        is_constant, lasting, chance / 2
    )


def width_of(deviations: float, spread: Floats | float, count: Ints | int) -> Floats:
    """Return a number of deviations. A short history tends to understate them."""
    return np.asarray(deviations * spread * (1 + SHORT_HISTORY_RUNS / count))


def _cost_width_max(runs: Runs, spread: Floats) -> Floats:
    ratio_max = min(FREQUENT_COST_RATIO_MAX, COST_RATIO_MAX * runs_per_day(runs) ** (1 / 6))
    return np.clip(ERRATIC_DEVIATIONS * spread, math.log(COST_RATIO_MAX), math.log(ratio_max))


def _weekly_extreme(distances: Floats, window: int) -> Floats:
    """Return the distance that a metric reaches again and again, or 0 while that is unknown.

    Rainy days and bursts of visitors are far more frequent than the spread suggests. One incident
    lies in too few of the earlier windows to hide the next.
    """
    padded = np.pad(np.nan_to_num(distances), (window, 0))
    peaks = sliding_window_view(padded, window)[1:].max(axis=1)
    size, least = EXTREME_WINDOWS * window, EXTREME_WINDOWS_MIN * window
    return np.nan_to_num(rolling_quantile(peaks, size, least, EXTREME_QUANTILE))

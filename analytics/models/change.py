"""The test of whether a measure has changed, for durations, CPU time, memory and metrics.

A run is compared with what is usual for it, on a log scale. How far it may stray follows from the
measure's own variation. For a reported metric, two runs in a row need less than one run, and the
earlier level then stays the reference until the values return to it.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from analytics.charts.units import metric_unit
from analytics.models.detector import RANGE_FACTORS, DetectorResult, result_with_band
from analytics.models.frequency import SHORT_HISTORY_RUNS, is_infrequent, runs_per_day
from analytics.models.goals import goal_of, watches_falls, watches_rises
from analytics.models.metric_habits import WINDOW, is_mostly_zero, unusual_zeros
from analytics.models.runs import Runs
from analytics.models.scale import COUNTS, Scale, scale_of
from analytics.models.usual import QUIET_RATIO, Usual, find_usual, is_year_end
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.hours import local_times
from analytics.stats.windows import MAD_TO_DEVIATION, rolling_quantile, streak_lengths
from engine.core.clock import DAY_US
from engine.model.finding import CERTAIN_SCORE
from engine.model.jobs.job import MetricGoal

DEVIATIONS: Final = 4.5
"""How many standard deviations one run may stray."""
STREAK_DEVIATIONS: Final = 2.4
"""The same for two runs in a row."""
STREAK_SLACK: Final = 0.25
"""The mean of the two runs counts, if neither falls short of it by more than this share."""
CHANCE_DEVIATIONS: Final = 3.0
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
HOLIDAY_SHARE: Final = 0.5
"""A holiday is within this share of a streak's distance from the quietest day of the week."""
CHRISTMAS_RATIO: Final = 3.0
SPARSE_RUNS_MIN: Final = 14
SPARSE_QUANTILE: Final = 0.85
SPARSE_RATIO: Final = 3.0
"""A metric that is mostly zero may reach this multiple of the values that it has now and then."""
HOLD_US: Final = 90 * DAY_US
"""After this long, a metric's new level is the usual one."""


class _Side(NamedTuple):
    """How far the runs may stray from their usual values, above them (1) or below them (-1).

    Attributes:
        offset: the usual value on this side, as a distance from the level.
        single, streak: the distance from it that is allowed for one run, and for several in a row.
        holiday: the further distance at which a run looks like a holiday, or NaN.
    """

    sign: int
    offset: Floats
    single: Floats
    streak: Floats
    holiday: Floats

    def distances(self, values: Floats, level: Floats | float) -> Floats:
        return self.sign * (values - level - self.offset)

    def widths(self, values: Floats, level: Floats) -> tuple[Floats, Ints]:
        """Return the distance that each run may have, and the length of its streak."""
        distances = self.distances(values, level)
        lengths = streak_lengths(distances > (1 - STREAK_SLACK) * self.streak)
        earlier = np.append(0, lengths[:-1])
        is_like_holiday = np.abs(distances - self.holiday) <= HOLIDAY_SHARE * self.streak
        is_long_weekend = (earlier == 1) & is_like_holiday
        is_streak = (earlier > 0) & ~is_long_weekend
        before = np.minimum(np.append(0, distances[:-1]), (1 + STREAK_SLACK) * self.streak)
        with np.errstate(invalid="ignore"):  # a cost has no limit for streaks
            rest = 2 * self.streak - before
        return np.where(is_streak, np.minimum(self.single, rest), self.single), lengths


def judge_values(runs: Runs) -> DetectorResult:
    """Score each run's duration in milliseconds, or its metric."""
    scale, goal, measured = scale_of(runs), goal_of(runs), runs.duration_ms
    if not len(runs):
        return result_with_band(measured, measured, measured, metric_unit(runs.metric))
    values = scale.to_log(np.maximum(0.0, measured) if scale.is_cost else measured)
    has_special_zeros = not (scale.is_cost or scale.is_signed)
    if has_special_zeros:
        # Zeros never become the level, so an outage stays an anomaly for as long as it lasts.
        values = np.where(measured == 0, np.nan, values)
    usual = find_usual(runs, values, scale)
    sides = [_side(sign, runs, values, usual, scale) for sign in (-1, 1)]
    is_watched = watches_falls(goal), watches_rises(goal)
    level, (below, above), onsets = _follow_changes(runs, values, usual, sides, is_watched)
    least, most = (level + side.offset for side in sides)
    low, high = least - below, most + above
    with np.errstate(invalid="ignore", divide="ignore"):
        fall, rise = (least - values) / below, (values - most) / above
    if not scale.is_signed:
        # Nothing is too fast for a job that takes less than `difference_min`.
        fall, low = np.where(low <= 0, 0 * fall, fall), np.maximum(0.0, low)
    result = DetectorResult(
        unit=metric_unit(runs.metric),
        value=measured,
        expected=scale.from_log(np.clip(np.nan_to_num(values), least, most)),
        low=scale.from_log(low),
        high=scale.from_log(high),
        score=np.maximum(0.0, np.maximum(fall * is_watched[0], rise * is_watched[1])),
        onsets=onsets,
    )
    if has_special_zeros:
        _judge_zeros(result, runs, scale, goal)
    _judge_bounds(result, goal)
    return result


def is_unusual(value: float, earlier: Sequence[float]) -> bool:
    """Apply the test to a value and a few earlier ones, whose range stands for their pattern.

    >>> is_unusual(0.66, [0.91, 0.9, 0.92, 0.91, 0.9]), is_unusual(700, [1000, 1100])
    (True, False)
    >>> is_unusual(0, [1000, 300, 900, 1100, 250]), is_unusual(2, [0, 0, 0])
    (True, True)
    """
    nearest = min(max(value, min(earlier)), max(earlier))
    if value == nearest:
        return False
    if value * nearest <= 0:  # it has become zero, has left it, or has changed its sign
        return abs(value - nearest) > (max(earlier) - min(earlier)) / DEVIATIONS
    logs = np.log([abs(each) for each in earlier if each * value > 0])
    spread = MAD_TO_DEVIATION * float(np.median(np.abs(logs - np.median(logs))))
    # A handful of values cannot show how much a measure varies, so the least ratio starts at four.
    ratio_min = COUNTS.outlier_rise + (COST_RATIO_MAX - COUNTS.outlier_rise) / len(logs) ** 2
    width = float(_width(DEVIATIONS, spread, len(logs)))
    width = min(max(width, math.log(ratio_min)), math.log(COST_RATIO_MAX))
    return abs(math.log(value / nearest)) > width


def _width(deviations: float, spread: Floats | float, count: Ints | int) -> Floats:
    """Return a number of deviations. A short history tends to understate them."""
    return np.asarray(deviations * spread * (1 + SHORT_HISTORY_RUNS / count))


def _side(sign: int, runs: Runs, values: Floats, usual: Usual, scale: Scale) -> _Side:
    """Return how far the runs may stray on one side."""
    offset, counts = usual.most if sign > 0 else usual.least, np.arange(1, len(runs) + 1)
    ratio_min = scale.outlier_rise if sign > 0 else scale.outlier_fall
    more = math.log10(runs_per_day(runs))  # frequent runs have more chances to stray
    single = _width(DEVIATIONS + more, usual.spread, counts)
    streak, holiday = np.full(len(runs), np.inf), np.full(len(runs), np.nan)
    if scale.is_cost:
        single = np.minimum(single, _cost_width_max(runs, usual.spread))
    else:
        distances = sign * (values - usual.level - offset)
        single = np.maximum(single, SINGLE_MARGIN * _weekly_extreme(distances, usual.window))
        paired = np.minimum(distances, np.append(np.nan, distances[:-1]))
        streak = _width(STREAK_DEVIATIONS + 2 * more, usual.spread, counts)
        streak = np.maximum(streak, STREAK_MARGIN * _weekly_extreme(paired, usual.window))
        streak = np.maximum(streak, math.log(ratio_min))
    single = np.maximum(single, math.log(ratio_min))
    if sign < 0 and is_infrequent(runs) and not scale.is_cost:
        holiday = _holiday_falls(usual)
        single = np.fmax(single, holiday + streak)
        year_end = holiday + streak + _year_end_falls(runs)
        single, streak = np.fmax(single, year_end), np.fmax(streak, year_end)
    factor = RANGE_FACTORS.get(runs.sensitivity, 1.0)
    edge = usual.level + offset
    amount = scale.from_log(edge)
    difference = scale.difference_min + np.zeros(len(runs))
    if scale is COUNTS:  # a count of random events varies by its square root
        difference = np.maximum(difference, CHANCE_DEVIATIONS * np.sqrt(np.abs(amount)))
    tiny = sign * (scale.to_log(amount + sign * difference) - edge)
    single, streak = np.maximum(factor * single, tiny), np.maximum(factor * streak, tiny / 3)
    return _Side(sign, offset, single, streak, holiday)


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


def _holiday_falls(usual: Usual) -> Floats:
    """Return the fall at which each run would look like the quietest day of its week.

    It is NaN for a metric without such a day, which has no holidays either.
    """
    week = sliding_window_view(np.pad(usual.effect, (7, 0)), 7)[1:]
    quietest = week.min(axis=1)
    has_weekend = np.median(week, axis=1) - quietest >= math.log(QUIET_RATIO)
    return np.where(has_weekend, usual.least - quietest, np.nan)


def _year_end_falls(runs: Runs) -> Floats:
    """Return how much quieter than a holiday each run at year's end may be, and NaN for others."""
    local_us = local_times(runs.at_us, runs.timezone)
    # These are Christmas and New Year's Day, and the days after, when a nightly job reports them.
    is_quietest = ~is_year_end(local_us - 3 * DAY_US) | ~is_year_end(local_us + 2 * DAY_US)
    return np.where(is_year_end(local_us), is_quietest * math.log(CHRISTMAS_RATIO), np.nan)


def _follow_changes(
    runs: Runs, values: Floats, usual: Usual, sides: Sequence[_Side], is_watched: Sequence[bool]
) -> tuple[Floats, list[Floats], Ints]:
    """Return each run's reference level, its widths on both sides, and where its change began."""
    level, onsets, start = usual.level.copy(), np.arange(len(runs)), 0
    widths = [np.zeros(len(runs)) for _ in sides]
    while True:
        changes = []
        for side, width, watched in zip(sides, widths, is_watched, strict=True):
            allowed, lengths = side.widths(values, level)
            width[start:] = allowed[start:]
            is_confirmed = (side.distances(values, level) >= allowed) & (lengths > 1)
            if watched and is_confirmed[start:].any():
                first = start + int(np.argmax(is_confirmed[start:]))
                changes.append((first, side.sign, first + 1 - int(lengths[first]), is_confirmed))
        if not changes:
            return level, widths, onsets
        first, sign, onset, is_confirmed = min(changes, key=lambda change: change[:2])
        side, width, earlier = sides[sign > 0], widths[sign > 0], float(level[onset])
        distances = side.distances(values, earlier)
        edge = min(side.streak[onset], float(distances[onset : first + 1].mean()) / 2)
        start, has_recovered = _end_of_change(runs, distances <= edge, first, usual.window)
        # The median needs time to forget the unusual values, unless they have become the level.
        level[first + 1 : start + has_recovered * usual.window] = earlier
        width[first + 1 : start], onsets[first:start] = edge, onset
        # A further change in the same direction is news, even while the first one lasts.
        is_further = is_confirmed & (streak_lengths(is_confirmed) == 1)
        for further in (
            first + usual.window + np.flatnonzero(is_further[first + usual.window : start])
        ):
            onsets[further:start] = further - 1


def _end_of_change(runs: Runs, is_normal: Bools, first: int, window: int) -> tuple[int, bool]:
    """Return the index of the first run after a change, and whether the values have recovered."""
    first_us = int(runs.at_us[first])
    until_us = min([first_us + HOLD_US, *(us for us in runs.accepted_us if us >= first_us)])
    end = int(np.searchsorted(runs.at_us, until_us, side="right"))
    recovered = np.flatnonzero(streak_lengths(is_normal[first + 1 : end]) >= window // 4)
    return (first + 2 + int(recovered[0]), True) if len(recovered) else (end, False)


def _judge_zeros(result: DetectorResult, runs: Runs, scale: Scale, goal: MetricGoal) -> None:
    """Add to a result the unusual zeros, and the values of a metric that is mostly zero."""
    values, is_sparse = runs.duration_ms, is_mostly_zero(runs.duration_ms)
    is_outage = unusual_zeros(runs) & ~np.isnan(result.low) & watches_falls(goal)
    result.score[is_outage] = CERTAIN_SCORE
    result.score[(values == 0) & ~watches_falls(goal)] = 0
    result.low[is_outage] = np.maximum(result.low, np.minimum(result.expected, scale.step))[
        is_outage
    ]
    if not is_sparse.any():
        return
    peaks = sliding_window_view(np.pad(values, (6, 0)), 7).max(axis=1)
    with np.errstate(over="ignore"):  # a job may report the largest number there is
        allowed = SPARSE_RATIO * rolling_quantile(peaks, WINDOW, SPARSE_RUNS_MIN, SPARSE_QUANTILE)
    # An unusual streak is judged by the runs before it, so it never becomes a habit.
    earlier = np.append(0, streak_lengths(values != 0)[:-1])
    starts = np.arange(len(values)) - earlier
    allowed = np.maximum(allowed[starts], np.where(earlier > 0, 0, scale.difference_min))
    is_sparse &= ~is_outage & ~np.append(False, is_outage[:-1])  # a recovery is no anomaly
    is_sparse = is_sparse[starts] & ~np.isnan(allowed)
    is_sparse &= runs.at_us - runs.at_us[starts] <= HOLD_US
    for accepted_us in runs.accepted_us:
        is_sparse &= (accepted_us < runs.at_us[starts]) | (accepted_us >= runs.at_us)
    result.score[is_sparse] = CERTAIN_SCORE * (values > allowed)[is_sparse] * watches_rises(goal)
    result.expected[is_sparse], result.low[is_sparse] = 0, 0
    result.high[is_sparse] = allowed[is_sparse]


def _judge_bounds(result: DetectorResult, goal: MetricGoal) -> None:
    """Add the owner's bounds to a result. They apply from the first run."""
    if not goal.has_bound:
        return
    is_good = np.ones(len(result.value), dtype=np.bool_)
    if goal.at_least is not None:
        is_good &= result.value >= goal.at_least
        result.low[:], result.high[:] = goal.at_least, np.maximum(result.high, goal.at_least)
    if goal.at_most is not None:
        is_good &= result.value <= goal.at_most
        result.low[:], result.high[:] = np.minimum(result.low, goal.at_most), goal.at_most
    result.score[:] = np.where(is_good, np.nan_to_num(result.score), CERTAIN_SCORE)

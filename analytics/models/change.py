"""The test of whether a measure has changed, for durations, CPU time, memory and metrics.

A run is compared with what is usual for it, on a log scale. How far it may stray follows from the
measure's own variation. For a reported metric, two runs in a row need less than one run, and the
earlier level then stays the reference until the values return to it.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

import numpy as np

from analytics.charts.units import metric_unit
from analytics.models.detector import DetectorResult, result_with_band
from analytics.models.goals import goal_of, watches_falls, watches_rises, watches_zeros
from analytics.models.metric_habits import HOLD_US, has_restarted, sparse_limits, unusual_zeros
from analytics.models.runs import Runs
from analytics.models.scale import COUNTS, Scale, scale_of
from analytics.models.tolerance import COST_RATIO_MAX, DEVIATIONS, Tolerance, tolerance, width_of
from analytics.models.usual import QUIET_RATIO, Usual, find_usual
from analytics.stats.arrays import Bools, Floats, Ints
from analytics.stats.windows import MAD_TO_DEVIATION, streak_lengths
from engine.core.clock import DAY_US
from engine.model.finding import CERTAIN_SCORE
from engine.model.jobs.job import MetricGoal

FURTHER_RATIO_MIN: Final = 1.5
"""A sudden step by this ratio is news, even while an earlier change lasts."""
RETURN_US: Final = 14 * DAY_US
SETTLED_RUNS: Final = 3
"""Resolving an anomaly accepts its level only once that has lasted for this many runs."""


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
    sides = [tolerance(sign, runs, values, usual, scale) for sign in (-1, 1)]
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
        result.score[has_restarted(runs)] = np.nan
        _judge_zeros(result, runs, usual, scale, goal)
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
    width = float(width_of(DEVIATIONS, spread, len(logs)))
    width = min(max(width, math.log(ratio_min)), math.log(COST_RATIO_MAX))
    return abs(math.log(value / nearest)) > width


def _follow_changes(
    runs: Runs, values: Floats, usual: Usual, sides: Sequence[Tolerance], is_watched: Sequence[bool]
) -> tuple[Floats, list[Floats], Ints]:
    """Return each run's reference level, its widths on both sides, and where its change began.

    A width is NaN for a run that says nothing about whether a change has ended.
    """
    level, onsets, start = usual.level.copy(), np.arange(len(runs)), 0
    widths, is_changed = [np.zeros(len(runs)) for _ in sides], np.zeros(len(runs), np.bool_)
    is_quiet = usual.effect <= -math.log(QUIET_RATIO)
    while True:
        changes = []
        for side, width, watched in zip(sides, widths, is_watched, strict=True):
            allowed, lengths = side.widths(values, level, is_changed)
            width[start:] = allowed[start:]
            is_confirmed = (side.distances(values, level) >= allowed) & (lengths > 1)
            if watched and is_confirmed[start:].any():
                first = start + int(np.argmax(is_confirmed[start:]))
                changes.append((first, side.sign, first + 1 - int(lengths[first])))
        if not changes:
            return level, widths, onsets
        first, sign, onset = min(changes)
        side, width, earlier = sides[sign > 0], widths[sign > 0], float(level[onset])
        distances = side.distances(values, earlier)
        edge = min(side.streak[onset], float(distances[onset : first + 1].mean()) / 2)
        # A weekend that is as quiet as ever does not show that the weekdays have recovered.
        is_normal = distances <= edge
        is_skipped = is_normal & is_quiet & ~is_quiet[onset : first + 1].all()
        start, has_recovered = _end_of_change(
            runs, is_normal, is_skipped, onset, first, usual.window
        )
        width[first + 1 : start], onsets[first:start] = edge, onset
        width[first:start][is_skipped[first:start]] = np.nan
        # The median needs time to forget the unusual values, unless they have become the level.
        level[first + 1 : start + has_recovered * usual.window] = earlier
        is_changed[onset:start] = has_recovered
        if not has_recovered:
            # A user may have resolved it after fixing its cause, so the earlier level may return.
            is_soon = runs.at_us[start:] <= runs.at_us[start - 1] + RETURN_US
            for back in start + np.flatnonzero(is_soon & (distances[start:] <= edge))[:1]:
                level[back : back + usual.window], is_changed[onset:back] = earlier, True
        for further in first + _further_changes(distances[first:start], side.single[onset]):
            onsets[further:start] = further


def _further_changes(distances: Floats, width: float) -> Ints:
    """Return the indexes at which a lasting change grows by more than one run may stray."""
    worst = np.fmax.accumulate(distances)
    return 1 + np.flatnonzero(np.diff(worst) > max(width, math.log(FURTHER_RATIO_MIN)))


def _end_of_change(
    runs: Runs, is_normal: Bools, is_skipped: Bools, onset: int, first: int, window: int
) -> tuple[int, bool]:
    """Return the index of the first run after a change, and whether the values have recovered."""
    first_us = int(runs.at_us[first])
    settled_us = max(first_us, int(runs.at_us[: onset + SETTLED_RUNS][-1]))
    until_us = min([first_us + HOLD_US, *(us for us in runs.accepted_us if us >= settled_us)])
    end = int(np.searchsorted(runs.at_us, until_us, side="right"))
    later = first + 1 + np.flatnonzero(~is_skipped[first + 1 : end])
    recovered = later[streak_lengths(is_normal[later]) >= window // 4]
    return (int(recovered[0]) + 1, True) if len(recovered) else (end, False)


def _judge_zeros(
    result: DetectorResult, runs: Runs, usual: Usual, scale: Scale, goal: MetricGoal
) -> None:
    """Add to a result the unusual zeros, and the values of a metric that is mostly zero."""
    values = runs.duration_ms
    if values.all():
        return
    is_random = ~usual.is_constant & (scale is COUNTS)
    events = np.where(is_random, scale.from_log(usual.level + usual.effect), np.inf)
    is_outage = unusual_zeros(runs, events) & ~np.isnan(result.low) & watches_zeros(goal)
    least = np.maximum(result.low, np.minimum(result.expected, scale.step))
    result.score[is_outage], result.low[is_outage] = CERTAIN_SCORE, least[is_outage]
    result.score[(values == 0) & (not watches_zeros(goal))] = 0
    allowed = sparse_limits(runs, is_outage, scale.difference_min)
    is_sparse = ~np.isnan(allowed)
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
        result.low[:], result.high[:] = goal.at_least, np.fmax(result.high, goal.at_least)
    if goal.at_most is not None:
        is_good &= result.value <= goal.at_most
        result.low[:], result.high[:] = np.fmin(result.low, goal.at_most), goal.at_most
    result.score[:] = np.where(is_good, np.nan_to_num(result.score), CERTAIN_SCORE)

"""Reports large level shifts and steady growth of a job's durations or of a metric."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import ClassVar, Final

import numpy as np
from numpy.typing import NDArray

from analytics.charts.units import metric_unit
from analytics.models.baseline import HOURS_MAX, Baseline, find_baseline
from analytics.models.detector import DetectorResult, Signal, SustainedAnomaly, detectors
from analytics.models.formatting import format_change, format_local_day
from analytics.models.frequency import is_infrequent
from analytics.models.goals import goal_of, watches_falls, watches_rises
from analytics.models.metric_habits import has_restarted
from analytics.models.runs import Runs
from analytics.models.scale import Scale, scale_of
from analytics.models.usual import is_year_end
from analytics.stats.arrays import Floats, Ints
from analytics.stats.change_points import (
    AFTER_MIN,
    BEFORE_MIN,
    EARLY_VALUES,
    VALUES_MIN,
    running_median,
)
from analytics.stats.hours import hours_of_week, local_times
from analytics.stats.level import BEFORE_MAX, trimmed_mean
from analytics.stats.onset import onset
from analytics.stats.seasonality import seasonal_effects
from analytics.stats.windows import MAD_TO_DEVIATION, rolling_median
from engine.core.clock import DAY_US, WEEK_US
from engine.model.jobs.job import Better

RECOVERED: Final = 0.5
"""An anomaly ends once the level is within this fraction of the expected range from normal."""
GRADUAL_MIN: Final = 5
"""A change is gradual if a slope that begins this many values before its shift fits better."""
EARLIER_STEPS_MIN: Final = 1 / 3
"""Smaller shifts before a large one belong to its change if they make up this fraction of it."""
ZERO_SHARE_MAX: Final = 1 / 3
GRADUAL_DEVIATIONS: Final = 10.0
GRADUAL_RATIO_MAX: Final = 2.0
"""A metric's level may drift by that many deviations of a single run, up to this ratio."""
GROWTH_RATIO: Final = 100.0
GROWTH_STAGES: Final = 3
STAGE_VALUES_MIN: Final = 8
GROWTH_US_MIN: Final = 21 * DAY_US
GROWTH_ERRORS: Final = 2.0
"""In steady growth, each stage is this many standard errors above the stage before it."""


@detectors.register("lasting_change")
class LastingChange:
    """Compares each level of a job's baseline with the normal level before it.

    The normal level is frozen while a change lasts, so the anomaly only ends when durations return
    to it. A shift is confirmed some runs after it began, and those runs are then flagged too.
    """

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Lasting change"
    explanation: ClassVar[str] = (
        "Runs take at least 25% longer than before, or less than half as long, and have "
        "not returned to normal."
    )
    least: ClassVar[int] = VALUES_MIN
    runs: ClassVar[int] = HOURS_MAX

    def judge(self, runs: Runs) -> DetectorResult:
        """Score the level of recent durations (`value`) against the normal range."""
        scale = scale_of(runs)
        if runs.metric:
            # Zeros are left to the outlier detector, which reports them at once. So is Christmas.
            is_level = runs.duration_ms > 0
            if not scale.is_cost:
                is_level &= ~is_year_end(local_times(runs.at_us, runs.timezone))
            if not is_level.all():
                result = self.judge(runs.only(is_level))
                result = result if _can_shift(runs, scale) else replace(result, lasting=())
                return result.spread(np.flatnonzero(is_level), len(runs))
            runs = replace(runs, duration_ms=runs.duration_ms / scale.step)
        value, normal = _trailing_medians(runs)
        baseline = find_baseline(runs)
        if not scale.is_cost:
            scale = _with_own_ratios(scale, baseline, runs)
        score = _score(value - normal, scale)
        width = np.ones(len(runs))
        anomalies = []
        changes = list(_changes(baseline, scale))
        if all(change.end < len(baseline.at_us) for change in changes):
            changes += _drift(baseline, changes[-1].end if changes else 0, scale)
        for change in changes:
            if not (
                _matters(change, runs, scale) and _shows_in_weeks(change, baseline, runs, scale)
            ):
                continue
            anomaly = _describe(change, baseline, runs, scale)
            anomalies.append(anomaly)
            during = slice(anomaly.first, anomaly.last + 1)
            hours = np.searchsorted(baseline.at_us, runs.at_us[during], side="right") - 1
            value[during] = change.levels[np.minimum(hours, change.end - 1)]
            normal[during], width[during] = change.normal, RECOVERED
            score[during] = _score(value[during] - change.normal, scale) / RECOVERED
        return DetectorResult(
            unit=metric_unit(runs.metric),
            value=scale.from_log(value),
            expected=scale.from_log(normal),
            low=scale.from_log(np.maximum(0.0, normal - width * np.log(scale.level_fall))),
            high=scale.from_log(normal + width * np.log(scale.level_rise)),
            score=np.where(np.isnan(runs.duration_ms), np.nan, score),
            lasting=tuple(anomalies),
        )


@dataclass(frozen=True, slots=True)
class _Change:
    """A slowdown or speedup, in indexes of the baseline's values and on their log scale.

    Attributes:
        onset: where it began. This is before `begin` if it was gradual.
        begin, end: the values that are too far from normal, without `end`.
        normal: the level before it.
        levels: the level at each of the baseline's values.
    """

    onset: int
    begin: int
    end: int
    normal: float
    levels: Floats


def _can_shift(runs: Runs, scale: Scale) -> bool:
    """Return whether a metric with zeros or negative values has a level at all."""
    return not scale.is_signed and bool(np.mean(runs.duration_ms == 0) < ZERO_SHARE_MAX)


def _with_own_ratios(scale: Scale, baseline: Baseline, runs: Runs) -> Scale:
    """Return a metric's scale with the ratios of a gradual change that its own variation gives."""
    steps = np.abs(np.diff(baseline.values))
    noise = MAD_TO_DEVIATION * float(np.median(steps)) / np.sqrt(2) if len(steps) else 0.0
    ratio = float(np.exp(min(GRADUAL_DEVIATIONS * noise, np.log(GRADUAL_RATIO_MAX))))
    ratio = max(scale.level_fall, ratio)
    # Most counts grow with the business, so growth needs no attention unless less is better.
    rise = ratio if goal_of(runs).better is Better.LOWER else GROWTH_RATIO
    return replace(scale, level_fall=ratio, level_rise=rise)


def _matters(change: _Change, runs: Runs, scale: Scale) -> bool:
    """Return whether a change is no good news, and for a metric, more than a tiny amount."""
    before, after = scale.from_log(np.array([change.normal, change.levels[change.end - 1]]))
    if not scale.is_cost and has_restarted(runs)[-1]:
        return False
    is_watched = watches_rises(goal_of(runs)) if after > before else watches_falls(goal_of(runs))
    return is_watched and (not runs.metric or bool(abs(after - before) >= scale.difference_min))


def _shows_in_weeks(change: _Change, baseline: Baseline, runs: Runs, scale: Scale) -> bool:
    """Return whether whole weeks of a frequent metric differ too.

    The pattern of a metric with very quiet nights cannot be removed exactly.
    """
    if scale.is_cost or is_infrequent(runs):
        return True
    first, last = np.searchsorted(runs.at_us, baseline.at_us[[change.onset, change.end - 1]])
    week = 1 + first - np.searchsorted(runs.at_us, runs.at_us[first] - WEEK_US)
    before, after = (runs.duration_ms[end + 1 - week : end + 1].mean() for end in (first, last))
    return bool(_score(np.log(after / before), scale) >= RECOVERED)


def _trailing_medians(runs: Runs) -> tuple[Floats, Floats]:
    """Return, for each run, the median log duration of the last few runs and of the last 400."""
    values = np.log1p(runs.duration_ms)
    values = values - seasonal_effects(values, hours_of_week(runs.at_us, runs.timezone))
    recent, normal = (
        np.array(rolling_median(values, size, BEFORE_MIN)) for size in (EARLY_VALUES, BEFORE_MAX)
    )
    return recent, normal


def _score(apart: Floats | float, scale: Scale) -> Floats:
    """Return distances from the normal level, where 1 is the edge of the expected range."""
    return np.asarray(
        np.maximum(apart / np.log(scale.level_rise), -apart / np.log(scale.level_fall))
    )


def _edges(baseline: Baseline) -> list[int]:
    starts = np.searchsorted(baseline.at_us, [level.since_us for level in baseline.levels])
    return [*starts.tolist(), len(baseline.at_us)]


def _levels(baseline: Baseline) -> Floats:
    """Return the level of each of the baseline's values, on a log scale."""
    levels = np.log1p([level.duration_ms for level in baseline.levels])
    return np.repeat(levels, np.diff(_edges(baseline)))


def _changes(baseline: Baseline, scale: Scale) -> Iterator[_Change]:
    """Yield the stretches in which the level is far from the normal level before them."""
    if baseline.shifted_us is None:
        return
    levels = _levels(baseline)
    is_normal = np.ones(len(levels), dtype=np.bool_)
    edges = _edges(baseline)
    for number, (begin, first_end) in enumerate(pairwise(edges)):
        # The first stretch has nothing before it, and one inside an earlier change is not a new
        # one.
        if not begin or not is_normal[begin]:
            continue
        normal = float(np.median(levels[:begin][is_normal[:begin]][-BEFORE_MAX:]))
        first_step = _first_step(levels, is_normal, edges[1 : number + 1])
        before, between, after = levels[[first_step - 1, begin - 1, begin]]
        # A change that came in several steps is measured from the level before the first of them.
        is_staged = abs(between - before) >= EARLIER_STEPS_MIN * abs(after - before)
        if first_step < begin and (is_staged or _score(levels - normal, scale)[begin] < 1):
            normal = float(before)
        else:
            first_step = begin
        apart = levels - normal
        if _score(apart, scale)[begin] < 1:
            continue
        # The change lasts while the level stays far from normal, and on the same side of it.
        is_off = (_score(apart, scale) >= RECOVERED) & (apart * apart[begin] > 0)
        end = next((start for start in edges[number:-1] if not is_off[start]), len(levels))
        earlier = np.flatnonzero(is_normal[:first_step])[-BEFORE_MAX:]
        rows = np.append(earlier, np.arange(first_step, min(first_end, begin + BEFORE_MAX)))
        start = onset(baseline.at_us[rows] / DAY_US, baseline.values[rows], normal)
        # A drift is dated from where it began, instead of from the step that revealed it.
        is_gradual = BEFORE_MIN <= start <= len(earlier) - GRADUAL_MIN
        yield _Change(int(rows[start]) if is_gradual else first_step, begin, end, normal, levels)
        is_normal[begin:end] = False


def _drift(baseline: Baseline, since: int, scale: Scale) -> list[_Change]:
    """Return the steady growth that lasts until the latest value, or a metric's steady decline."""
    growth = _growth(baseline.at_us, baseline.values, since, scale.level_rise)
    if growth or scale.is_cost:
        return growth
    declines = _growth(baseline.at_us, -baseline.values, since, scale.level_fall)
    return [replace(fall, normal=-fall.normal, levels=-fall.levels) for fall in declines]


def _growth(at_us: Ints, values: Floats, since: int, ratio_min: float) -> list[_Change]:
    """Return the steady growth that lasts until the latest value, if any began after `since`.

    A slope has no level shifts, because each stretch of it varies as much as it differs from the
    next. The latest values are therefore split into stages, of which each must exceed the last.
    """
    rise = float(np.log(ratio_min))
    size = (len(values) - since) // GROWTH_STAGES
    while size >= STAGE_VALUES_MIN:
        start = len(values) - GROWTH_STAGES * size
        stages = [trimmed_mean(stage) for stage in np.split(values[start:], GROWTH_STAGES)]
        # Differences between neighbors show the noise without the slope.
        error = MAD_TO_DEVIATION * np.median(np.abs(np.diff(values[start:]))) / np.sqrt(size)
        step_min = max(rise / GROWTH_STAGES, GROWTH_ERRORS * float(error))
        levels = running_median(values, STAGE_VALUES_MIN + 1)
        levels[-STAGE_VALUES_MIN // 2 :] = trimmed_mean(values[-STAGE_VALUES_MIN:])
        is_slow = levels >= stages[0] + rise
        is_long = at_us[-1] - at_us[start] >= GROWTH_US_MIN
        if is_long and is_slow[-1] and min(np.diff(stages)) >= step_min:
            begin = start + size + int(np.argmax(is_slow[start + size :]))
            first = start + onset(at_us[start:] / DAY_US, values[start:], stages[0])
            return [_Change(min(first, begin), begin, len(values), stages[0], levels)]
        size = 2 * size // 3
    return []


def _first_step(levels: Floats, is_normal: NDArray[np.bool_], shifts: Sequence[int]) -> int:
    """Return the first of the recent shifts in one direction that lead up to the last of `shifts`.

    A gradual change appears as several small shifts, which count together.
    """
    first = last = shifts[-1]
    for shift in reversed(shifts[:-1]):
        is_same_direction = (levels[shift] > levels[shift - 1]) == (levels[last] > levels[last - 1])
        if not is_same_direction or last - shift > BEFORE_MAX or not is_normal[shift - 1]:
            break
        first = shift
    return first


def _describe(change: _Change, baseline: Baseline, runs: Runs, scale: Scale) -> SustainedAnomaly:
    """Describe a change and its latest further shift, and locate it among the runs."""
    at_us, seen_us = baseline.at_us, int(runs.at_us[-1])
    since_us, is_over = int(at_us[change.onset]), change.end < len(at_us)

    def describe_step(before: float, after: float) -> str:
        old, new = scale.from_log(np.array([before, after]))
        return format_change(old, new, metric_unit(runs.metric))

    summary = describe_step(change.normal, change.levels[change.end - 1])
    summary += f", since {format_local_day(since_us, runs.timezone, seen_us)}"
    last = len(runs) - 1
    if is_over:
        summary += f" until {format_local_day(int(at_us[change.end]), runs.timezone, seen_us)}"
        # It ends with the run that confirms the recovery, which for a weekly job is weeks later.
        last = int(np.searchsorted(runs.at_us, at_us[change.end + AFTER_MIN - 1]))
    levels = change.levels[change.begin : change.end]
    if len(steps := np.flatnonzero(_score(np.diff(levels), scale) >= 1) + 1):
        day = format_local_day(int(at_us[change.begin + steps[-1]]), runs.timezone, seen_us)
        summary += f"; {describe_step(levels[steps[-1] - 1], levels[steps[-1]])} on {day}"
    return SustainedAnomaly(
        first=int(np.searchsorted(runs.at_us, at_us[change.begin])),
        last=last,
        since_us=since_us,
        is_over=is_over,
        summary=summary,
    )

"""A job's baseline: the level shifts in its durations, and the level at which it runs now.

Anomalies, risks, troubleshooting and the duration model all call `find_baseline`, so that they
agree on whether and when a job changed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.calendar_pattern import find_calendar_pattern, is_month_end
from analytics.models.formatting import format_duration_change, format_local_day
from analytics.models.runs import Runs
from analytics.stats.arrays import Floats
from analytics.stats.change_points import VALUES_MIN, change_points, running_median
from analytics.stats.hours import hours_of_week
from analytics.stats.level import trimmed_mean
from analytics.stats.seasonality import WeeklySeasonality
from engine.core.clock import HOUR_US, WEEK_US
from engine.core.ids import Instant

HOURS_MAX: Final = 1_500
"""Number of recent hours with a successful run that are searched for level shifts."""


@dataclass(frozen=True, slots=True)
class Level:
    """A stretch of a job's history, from the fire time `since_us` on, and its typical duration."""

    since_us: Instant
    duration_ms: float


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Baseline:
    """The levels at which a job has run.

    Attributes:
        levels: oldest first. There is one if the job never changed, and none if it never succeeded.
        at_us: the first fire time of each hour that was examined.
        values: log(1 + milliseconds) for each of those hours, without the daily and weekly pattern.
        timezone: the job's IANA time zone.
    """

    levels: tuple[Level, ...]
    at_us: NDArray[np.int64]
    values: Floats
    timezone: str

    @property
    def shifted_us(self) -> Instant | None:
        """The fire time of the first run after the latest level shift, or None without a shift."""
        return self.levels[-1].since_us if len(self.levels) > 1 else None

    def current_runs(self, runs: Runs) -> Runs:
        """Return the runs since the latest level shift."""
        return runs if self.shifted_us is None else runs.only(runs.at_us >= self.shifted_us)

    def factors(self, at_us: NDArray[np.int64]) -> Floats:
        """Return the factors that bring the durations of runs at these times to today's level."""
        if self.shifted_us is None:
            return np.ones(len(at_us))
        durations = np.array([1 + level.duration_ms for level in self.levels])
        starts = [level.since_us for level in self.levels[1:]]
        return np.asarray(durations[-1] / durations[np.searchsorted(starts, at_us, side="right")])

    def at_current_level(self, runs: Runs) -> Runs:
        """Return the runs with those before the latest level shift scaled to the current level.

        Models that need a long history can then still learn its pattern and its variation. Failed
        runs are not scaled, because their durations do not follow the level.
        """
        factors = np.where(runs.failed, 1.0, self.factors(runs.at_us))
        return replace(runs, duration_ms=runs.duration_ms * factors)

    def describe_shift(self) -> str:
        """Describe the latest level shift, or return an empty string if there was none."""
        if self.shifted_us is None:
            return ""
        change = format_duration_change(*(level.duration_ms for level in self.levels[-2:]))
        day = format_local_day(self.shifted_us, self.timezone, int(self.at_us[-1]))
        return f"durations changed from {change} on {day}"


def find_baseline(runs: Runs) -> Baseline:
    """Find the level shifts in the durations of a job's successful runs.

    The runs of each hour count as one value, so single runs and hourly means give the same result.
    """
    at_us, values = hourly_means(runs)
    cuts: list[int] = []
    if len(values) >= VALUES_MIN:
        values = values - _weekly_pattern(at_us, values, runs.timezone)
        cuts = change_points(at_us, values)
        # The runs of a frequent job on a slow month end are enough to look like a new level.
        if cuts and is_month_end(at_us[cuts[-1:]], runs.timezone)[0]:
            values = values - _month_end_pattern(at_us, values, cuts[-1], runs.timezone)
            cuts = change_points(at_us, values)
    levels = tuple(
        Level(int(at_us[begin]), max(0.0, float(np.expm1(trimmed_mean(values[begin:end])))))
        for begin, end in pairwise([0, *cuts, len(values)])
        if begin < end
    )
    return Baseline(levels=levels, at_us=at_us, values=values, timezone=runs.timezone)


def hourly_means(runs: Runs) -> tuple[NDArray[np.int64], Floats]:
    """Return the first fire time and the mean log duration of each hour's successful runs."""
    succeeded = runs.succeeded
    at_us, values = runs.at_us[succeeded], np.log1p(np.maximum(0.0, runs.duration_ms[succeeded]))
    if not len(at_us):
        return at_us, values
    starts = np.flatnonzero(np.append(True, np.diff(at_us // HOUR_US) != 0))
    means = np.add.reduceat(values, starts) / np.diff(np.append(starts, len(values)))
    return at_us[starts][-HOURS_MAX:], means[-HOURS_MAX:]


def _weekly_pattern(at_us: NDArray[np.int64], values: Floats, timezone: str) -> Floats:
    """Return the effect of each value's hour and weekday, relative to the week around it."""
    per_week = int(len(values) * WEEK_US / max(WEEK_US, int(at_us[-1] - at_us[0])))
    if per_week < 2:
        return np.zeros(len(values))
    week = hours_of_week(at_us, timezone)
    trend = running_median(values, max(per_week, 5) | 1)
    return WeeklySeasonality.estimate(values - trend, week).effect_at(week)


def _month_end_pattern(at_us: NDArray[np.int64], values: Floats, end: int, timezone: str) -> Floats:
    """Return the effect of month ends on each value, as the values before `end` show it."""
    pattern, _ = find_calendar_pattern(at_us[:end], values[:end], timezone)
    return np.log(pattern.only_month_end().factors(at_us))

"""How long a job's run takes at a given time: its current level times its calendar pattern.

Duration forecasts, batch forecasts, capacity plans and budgets all call `fit_duration_model`. They
convert past durations to ordinary ones, summarize those in their own way, and multiply the result
by the pattern's factor for a fire time.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from analytics.models.baseline import Baseline, find_baseline, hourly_means
from analytics.models.calendar_pattern import CalendarPattern, find_calendar_pattern
from analytics.models.runs import Runs
from analytics.stats.arrays import Floats, Ints
from engine.core.clock import DAY_US, HOUR_US

RECENT_SHIFT_US: Final = 28 * DAY_US
"""Forecasts mention a level shift for this long."""
LEVEL_HOURS: Final = 100
"""Number of latest hours with runs whose median is the ordinary duration."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class DurationModel:
    """A job's level shifts and calendar pattern.

    Attributes:
        baseline: the levels at which the job has run.
        pattern: the factors that apply to upcoming runs.
        past_factors: the factor that applied at the time, for each hour in `baseline.at_us`.
        ordinary_ms: the typical duration of a run with the factor 1, at the current level.
    """

    baseline: Baseline
    pattern: CalendarPattern
    past_factors: Floats
    ordinary_ms: float

    def factors_at_the_time(self, at_us: Ints) -> Floats:
        """Return the usual duration of past runs in their time, relative to `ordinary_ms`."""
        factors = self.pattern.factors(at_us)
        hours, wanted = self.baseline.at_us // HOUR_US, at_us // HOUR_US
        if len(hours):
            index = np.minimum(np.searchsorted(hours, wanted), len(hours) - 1)
            factors = np.where(hours[index] == wanted, self.past_factors[index], factors)
        return factors / self.baseline.factors(at_us)

    def as_ordinary(self, runs: Runs) -> Runs:
        """Return past runs with the durations that they would have now, with the factor 1.

        Failed runs are not scaled, because their durations follow neither level nor pattern.
        """
        factors = np.where(runs.failed, 1.0, self.factors_at_the_time(runs.at_us))
        return replace(runs, duration_ms=runs.duration_ms / factors)


def fit_duration_model(runs: Runs) -> DurationModel:
    """Fit the model to a job's runs, or to their hourly means, which give the same result."""
    baseline = find_baseline(runs)
    at_us, values = hourly_means(runs)
    scaling = np.log(baseline.factors(at_us))
    shift = None
    if baseline.shifted_us is not None:
        first = int(np.searchsorted(at_us, baseline.shifted_us))
        shift = (first, float(scaling[first - 1]))
    pattern, past_factors = find_calendar_pattern(at_us, values + scaling, runs.timezone, shift)
    ordinary = (values + scaling - np.log(past_factors))[-LEVEL_HOURS:]
    return DurationModel(
        baseline=baseline,
        pattern=pattern,
        past_factors=past_factors,
        ordinary_ms=max(0.0, float(np.expm1(np.median(ordinary)))) if len(ordinary) else 0.0,
    )

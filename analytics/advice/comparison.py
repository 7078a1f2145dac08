"""Compares two groups of a job's runs, by the duration of successful runs and by failures."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_larger, chance_of_more

MIN_SLOWDOWN: Final = 1.25
MIN_FAILURE_RATE_INCREASE: Final = 0.05
MIN_RUNS: Final = 5
"""Minimum number of runs in each group."""
MIN_FAILURES: Final = 3
_CHANCE_MAX: Final = 0.001 / 48
"""P-value threshold. Two tests for each of 24 hours give at most one false alarm per 1,000 jobs."""
_CORRELATED_RUNS: Final = 3
"""Over how many consecutive runs a regression allows errors to be correlated."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """How one group of runs compares with another.

    Attributes:
        slower: the ratio of the median durations of successful runs, or NaN if it is unknown.
        failing: the group's failure rate minus that of the other.
        slow_chance, failing_chance: the p-values, or 1 if the difference is too small to matter.
    """

    slower: float
    failing: float
    slow_chance: float = 1.0
    failing_chance: float = 1.0

    @property
    def chance(self) -> float:
        """The p-value of the group being worse in either way."""
        return min(1.0, 2 * min(self.slow_chance, self.failing_chance))

    @property
    def is_worse(self) -> bool:
        """Whether the group is worse beyond doubt, even as one of 24 hours."""
        return self.chance <= 2 * _CHANCE_MAX

    @property
    def looks_worse(self) -> bool:
        """Whether the difference is large enough to matter, however certain it is."""
        return self.slower >= MIN_SLOWDOWN or self.failing >= MIN_FAILURE_RATE_INCREASE


def compare(runs: Runs, chosen: NDArray[np.bool_], others: NDArray[np.bool_]) -> Comparison:
    """Compare two groups of runs, with a rank-sum test and Fisher's exact test."""
    succeeded = runs.succeeded
    took, other_took = (runs.duration_ms[mask & succeeded] for mask in (chosen, others))
    count, other_count = (int(np.count_nonzero(mask)) for mask in (chosen, others))
    failed, other_failed = (int((runs.failed & mask).sum()) for mask in (chosen, others))
    base = _median(other_took) if len(took) and len(other_took) else 0.0
    slower = _median(took) / base if base > 0 else math.nan
    failing = failed / max(1, count) - other_failed / max(1, other_count)
    is_slow = slower >= MIN_SLOWDOWN and min(len(took), len(other_took)) >= MIN_RUNS
    is_failing = failing >= MIN_FAILURE_RATE_INCREASE and failed >= MIN_FAILURES
    counts = failed, count, other_failed, other_count
    return Comparison(
        slower=slower,
        failing=failing,
        slow_chance=chance_of_larger(took, other_took) if is_slow else 1.0,
        failing_chance=chance_of_more(*counts) if is_failing and count >= MIN_RUNS else 1.0,
    )


def _median(values: NDArray[np.float64]) -> float:
    """Return the median. On a few runs, `np.median` takes ten times as long."""
    ordered = np.sort(values)
    return float(ordered[len(ordered) // 2] + ordered[(len(ordered) - 1) // 2]) / 2


def adjust(
    comparison: Comparison,
    runs: Runs,
    chosen: NDArray[np.bool_],
    factors: Sequence[NDArray[np.int64]],
) -> Comparison:
    """Estimate the difference between some runs and the rest again, allowing for other factors.

    Each factor gives every run a category, such as its weekday. A difference must pass both the
    comparison's own test and the regression's.
    """
    if comparison.slow_chance < 1:
        good = runs.succeeded
        log_ms = np.log1p(runs.duration_ms[good])
        effect, chance = _regress(log_ms, chosen[good], [factor[good] for factor in factors])
        slower = math.exp(effect)
        chance = max(chance, comparison.slow_chance) if slower >= MIN_SLOWDOWN else 1.0
        comparison = replace(comparison, slower=slower, slow_chance=chance)
    if comparison.failing_chance < 1:
        effect, chance = _regress(runs.failed.astype(float), chosen, factors)
        chance = max(chance, comparison.failing_chance)
        comparison = replace(comparison, failing=effect, failing_chance=chance)
    return comparison


def _regress(
    values: NDArray[np.float64], chosen: NDArray[np.bool_], factors: Sequence[NDArray[np.int64]]
) -> tuple[float, float]:
    """Return the effect of being chosen and its one-sided p-value; (0, 1) if factors explain it."""
    from statsmodels.regression.linear_model import OLS  # takes seconds to import

    categories = np.hstack([factor[:, None] == np.unique(factor) for factor in factors])
    columns = np.column_stack([values, chosen])
    values, exposure = (columns - categories @ np.linalg.lstsq(1.0 * categories, columns)[0]).T
    if exposure @ exposure < 2:
        return 0.0, 1.0
    fit = OLS(values, exposure).fit(cov_type="HAC", cov_kwds={"maxlags": _CORRELATED_RUNS})
    effect = float(fit.params[0])
    return effect, float(fit.pvalues[0]) / 2 if effect > 0 else 1.0

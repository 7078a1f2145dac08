"""Compares two groups of a job's runs, by the duration of successful runs and by failures."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Literal, NamedTuple

import numpy as np
import scipy  # its submodules are loaded on first use
from numpy.typing import NDArray

from analytics.models.runs import Runs
from analytics.stats.compare import chance_of_larger, chance_of_more

MIN_SLOWDOWN: Final = 1.25
MIN_FAILURE_RATE_INCREASE: Final = 0.05
MIN_RUNS: Final = 5
"""Minimum number of runs in each group."""
MIN_FAILURES: Final = 3
CHANCE_MAX: Final = 0.001 / 48
"""P-value threshold. Two tests for each of 24 hours give at most one false alarm per 1,000 jobs."""
_MIN_CONTRAST: Final = 2
"""How many runs' worth of difference between the groups the other factors must leave."""


class Effect(NamedTuple):
    """How much worse some runs are than comparable ones, with a 95% range and a p-value.

    For `duration`, the values are ratios, and an episode is a series of consecutive affected runs.
    For `failures`, they are differences of rates, and an episode is an outage.
    """

    measure: Literal["duration", "failures"]
    value: float
    low: float
    high: float
    episodes: int
    chance: float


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
        return self.chance <= 2 * CHANCE_MAX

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


def onsets(mask: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the first run of each series of consecutive runs in a mask."""
    return np.diff(mask.astype(int), prepend=0) > 0


def estimate(
    runs: Runs, chosen: NDArray[np.bool_], factors: Sequence[NDArray[np.int64]]
) -> list[Effect] | None:
    """Return how some runs are worse than the rest, or None if the factors hide the difference.

    Each factor gives every run a category, such as its weekday. An effect must pass both the plain
    comparison and a regression that allows for the factors.
    """
    plain, good, effects = compare(runs, chosen, ~chosen), runs.succeeded, []
    categories = 1.0 * np.hstack([factor[:, None] == np.unique(factor) for factor in factors])
    if (failing := _regress(runs.failed.astype(float), chosen, categories)) is None:
        return None
    slower = plain.slow_chance < 1 and _regress(
        np.log1p(runs.duration_ms[good]), chosen[good], categories[good]
    )
    if slower and slower[0] >= math.log(MIN_SLOWDOWN):
        value, low, high = map(math.exp, slower[:3])
        chance = max(slower[3], plain.slow_chance)
        effects.append(Effect("duration", value, low, high, int(onsets(chosen).sum()), chance))
    if plain.failing_chance < 1 and failing[0] >= MIN_FAILURE_RATE_INCREASE:
        outages = int((onsets(runs.failed) & chosen).sum())
        value, low, high = (min(1.0, rate) for rate in failing[:3])
        chance = max(failing[3], plain.failing_chance)
        effects.append(Effect("failures", value, low, high, outages, chance))
    return effects


def chance_of_outages(runs: Runs, chosen: NDArray[np.bool_]) -> float:
    """Return the p-value of outages beginning more often in some runs than in the rest."""
    began = onsets(runs.failed)
    could_begin = began | ~runs.failed
    return chance_of_more(
        *(int((side & mask).sum()) for side in (chosen, ~chosen) for mask in (began, could_begin))
    )


def _regress(
    values: NDArray[np.float64], chosen: NDArray[np.bool_], categories: NDArray[np.float64]
) -> tuple[float, float, float, float] | None:
    """Return the effect of being chosen, its range and its one-sided p-value.

    The standard error is the larger of the ordinary one and the one clustered by episode.
    """
    columns = np.column_stack([values, chosen])
    fit, _, rank, _ = np.linalg.lstsq(categories, columns)
    values, exposure = (columns - categories @ fit).T
    contrast, freedom = exposure @ exposure, max(1, len(values) - int(rank) - 1)
    if contrast < _MIN_CONTRAST:
        return None
    effect = float(values @ exposure / contrast)
    errors = values - effect * exposure
    sums = np.bincount(np.cumsum(onsets(chosen) | onsets(~chosen)), errors * exposure)
    error = math.sqrt(max(errors @ errors / freedom / contrast, sums @ sums / contrast**2, 1e-18))
    reach = error * float(scipy.special.stdtrit(freedom, 0.975))
    chance = float(scipy.special.stdtr(freedom, -effect / error))
    return effect, effect - reach, effect + reach, chance

"""Nonparametric tests of whether two groups of runs differ."""

from __future__ import annotations

import math
from typing import Final

import numpy as np
import scipy  # its submodules are loaded on first use
from numpy.typing import NDArray

_Z_95: Final = 1.959964


def wilson(successes: float, trials: float) -> tuple[float, float]:
    """Return the 95% Wilson (1927) interval of a proportion, or (0, 1) without trials.

    >>> [round(bound, 3) for bound in wilson(10, 10)]
    [0.722, 1.0]
    """
    if trials == 0:
        return 0.0, 1.0
    share, square = successes / trials, _Z_95**2
    middle = (share + square / (2 * trials)) / (1 + square / trials)
    half = (
        _Z_95
        * math.sqrt(share * (1 - share) / trials + square / (4 * trials**2))
        / (1 + square / trials)
    )
    return max(0.0, middle - half), min(1.0, middle + half)


def chance_of_larger(values: NDArray[np.float64], others: NDArray[np.float64]) -> float:
    """Return the p-value for `values` being larger than `others`.

    This is the one-sided rank-sum test (Mann and Whitney, 1947). The result is 1 if either is
    empty.

    >>> chance_of_larger(np.arange(20.0) + 100, np.arange(20.0)) < 1e-6
    True
    """
    if not len(values) or not len(others):
        return 1.0
    p = float(scipy.stats.mannwhitneyu(values, others, alternative="greater").pvalue)
    return p if math.isfinite(p) else 1.0


def chance_of_more(failed: int, runs: int, other_failed: int, other_runs: int) -> float:
    """Return the p-value for one group failing more often than another (Fisher's exact test).

    >>> chance_of_more(9, 30, 10, 2000) < 1e-6, chance_of_more(0, 30, 10, 2000)
    (True, 1.0)
    """
    if failed == 0 or runs == 0 or other_runs == 0:
        return 1.0
    everyone, all_failed = runs + other_runs, failed + other_failed
    return float(scipy.stats.hypergeom.sf(failed - 1, everyone, all_failed, runs))

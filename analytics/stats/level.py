"""Estimates the level of a series, and the error of the difference between two levels."""

from __future__ import annotations

from typing import Final

import numpy as np

from analytics.stats.arrays import Floats

BEFORE_MAX: Final = 400
LEVEL_STANDARD_ERRORS: Final = 4.0
"""Number of standard errors by which two levels must differ."""
TRIMMED: Final = 0.2
TRIMMED_ERROR: Final = 1.07
"""Standard error of the trimmed mean relative to that of the plain mean, for normal data."""
SPREAD_MIN: Final = 0.01
BLOCKS: Final = (4, 12)
BLOCKS_MIN: Final = 5


def trimmed_mean(values: Floats) -> float:
    """Return the 20% trimmed mean, which resists outliers and is more precise than a median.

    >>> trimmed_mean(np.array([1.0, 2.0, 3.0, 4.0, 1000.0]))
    3.0
    """
    cut = int(TRIMMED * len(values))
    return float(np.sort(values)[cut : len(values) - cut].mean())


def error_of_levels(apart: Floats, size: int) -> float:
    """Return the standard error of the difference between an earlier and a later level.

    If blocks of consecutive values vary more than independent values would, the values carry less
    information than their number suggests, and the error is widened.

    Args:
        apart: the earlier values minus their level.
        size: the number of later values that are compared with them.
    """
    spread = max(SPREAD_MIN, 1.4826 * float(np.median(np.abs(apart))))
    cut = np.clip(apart, -3 * spread, 3 * spread)
    alike = 1.0
    for block in BLOCKS:
        count = len(cut) // block
        if count >= BLOCKS_MIN:
            means = cut[len(cut) - count * block :].reshape(count, block).mean(axis=1)
            alike = max(alike, block * float(means.var()) / max(float(cut.var()), 1e-12))
    return float(TRIMMED_ERROR * spread * np.sqrt(alike * (1 / size + 1 / len(apart))))

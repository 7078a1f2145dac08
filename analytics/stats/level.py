"""Detects whether and when a series shifted to a new level."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]

SIZES: Final = (8, 16, 32, 64, 128)
"""Sizes of the recent window that is compared with earlier values. A large shift shows in eight."""
BEFORE_MIN: Final = 20
BEFORE_MAX: Final = 400
LEVEL_STANDARD_ERRORS: Final = 4.0
"""Number of standard errors by which two levels must differ."""
TRIMMED: Final = 0.2
TRIMMED_ERROR: Final = 1.07
"""Standard error of the trimmed mean relative to that of the plain mean, for normal data."""
MIN_LEVEL_DIFFERENCE: Final = 0.05
"""Smallest log-scale difference, about 5%, that counts as a new level if it is significant."""
SPREAD_MIN: Final = 0.01
BLOCKS: Final = (4, 12)
BLOCKS_MIN: Final = 5
EDGE: Final = 5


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


def level_since(values: Floats) -> int:
    """Return the index at which a series reached its current level.

    >>> chance = np.random.default_rng(1)
    >>> level_since(np.where(np.arange(200) < 150, 0.0, 1.0) + 0.1 * chance.standard_normal(200))
    150

    Args:
        values: the series on a log scale, without missing values.
    """
    start = 0
    while (cut := _last_change(values[start:])) > 0:
        start += cut
    return start


def _last_change(values: Floats) -> int:
    for size in SIZES:
        before = values[:-size][-BEFORE_MAX:]
        if len(before) < BEFORE_MIN:
            return 0
        usual = trimmed_mean(before)
        apart = abs(trimmed_mean(values[-size:]) - usual)
        if apart < MIN_LEVEL_DIFFERENCE or apart < LEVEL_STANDARD_ERRORS * error_of_levels(
            before - usual, size
        ):
            continue
        # Choose the split that minimizes the squared error.
        splits = np.arange(EDGE, len(values) - EDGE)
        sums = np.cumsum(values)[splits - 1]
        tail_sums = values.sum() - sums
        return int(splits[np.argmax(sums**2 / splits + tail_sums**2 / (len(values) - splits))])
    return 0

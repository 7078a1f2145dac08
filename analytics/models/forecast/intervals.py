"""Derives a forecast's prediction intervals from the errors of its backtest."""

from __future__ import annotations

import math
from itertools import pairwise
from typing import Final

import numpy as np

from analytics.stats.arrays import Floats

INTERVAL_COVERAGE: Final = 0.9
"""Fraction of actual values that a prediction interval should contain."""
BLOCK_RESIDUALS: Final = 24
BLOCKS_MAX: Final = 4


def interval_offsets(residuals: Floats, steps: int, *, is_bursty: bool) -> Floats:
    """Return two rows: what to add to each forecast value for its lower and its upper bound.

    The backtest's lead times are grouped into blocks that have enough residuals for a quantile.
    Beyond them, the width grows with the square root of the lead time, like the error of a random
    walk.

    Args:
        residuals: actual minus forecast values, by origin (oldest first) and lead time, or NaN.
        steps: the number of forecast values.
        is_bursty: whether large errors tend to be followed by more, as those of durations are.
            Quantiles over all origins react too slowly to that, so the interval is widened to
            include those of the latest origin.
    """
    ahead = residuals.shape[1]
    blocks = int(np.clip(residuals.size // BLOCK_RESIDUALS, 1, min(BLOCKS_MAX, ahead)))
    leads = np.arange(steps)
    offsets = np.zeros((2, steps))
    for begin, end in pairwise(np.linspace(0, ahead, blocks + 1).astype(int)):
        in_block = (leads >= begin) & ((leads < end) | (end == ahead))
        offsets[0, in_block], offsets[1, in_block] = _conformal_bounds(residuals[:, begin:end])
    offsets *= np.sqrt(np.maximum(1.0, (leads + 1) / ahead))
    if is_bursty:
        below, above = _conformal_bounds(residuals[-1:])
        offsets = np.stack([np.minimum(offsets[0], below), np.maximum(offsets[1], above)])
    return offsets


def _conformal_bounds(residuals: Floats) -> tuple[float, float]:
    """Return both conformal quantiles (Vovk et al., 2005): rank (n + 1) q, rounded outward."""
    ordered = np.sort(residuals[np.isfinite(residuals)])
    if not len(ordered):
        return 0.0, 0.0
    rank = math.ceil((len(ordered) + 1) * (1 + INTERVAL_COVERAGE) / 2)
    outside = max(0, len(ordered) - rank)
    return min(0.0, float(ordered[outside])), max(0.0, float(ordered[-1 - outside]))

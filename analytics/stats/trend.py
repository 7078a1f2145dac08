"""Fits a robust linear trend to noisy values and tests its significance.

This reimplements scipy.stats' `theilslopes` and `kendalltau`, and a test checks that the results
match. Importing them costs a node two seconds of CPU, while the computation takes milliseconds.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

Z_95: Final = 1.959963984540054
"""Number of standard deviations that contain 95% of a normal distribution."""
POINTS_MIN = 8
POINTS_MAX = 600
"""Theil-Sen compares every pair of points, so larger samples are thinned evenly to this size."""


@dataclass(frozen=True, slots=True)
class Trend:
    """A linear trend: its slope per unit of x, the slope's 95% interval and a p-value.

    `p_value` comes from the two-sided Kendall's tau test.
    """

    slope: float
    intercept: float
    low: float
    high: float
    p_value: float

    @property
    def is_significant(self) -> bool:
        """Whether the slope's interval excludes 0 and the p-value is below 0.01."""
        return self.p_value < 0.01 and (self.low > 0 or self.high < 0)


def trend(x: NDArray[np.float64], y: NDArray[np.float64]) -> Trend | None:
    """Fit a robust line through (x, y), or return None for fewer than eight points.

    This uses the Theil-Sen slope (Sen, JASA 63, 1968) with Kendall's test (Mann, Econometrica 13,
    1945). Up to 29% of the points can be outliers without affecting it.
    """
    if len(x) < POINTS_MIN:
        return None
    if len(x) > POINTS_MAX:
        sample = np.linspace(0, len(x) - 1, POINTS_MAX).astype(int)
        x, y = x[sample], y[sample]
    above = x[:, None] > x
    slopes = np.sort((y[:, None] - y)[above] / (x[:, None] - x)[above])
    if not len(slopes):
        return None
    in_order = np.sign(y[:, None] - y)[above].sum()
    ties_x, ties_y = _ties(x), _ties(y)
    slope = float(np.median(slopes))
    low, high = _slope_interval(slopes, len(x), ties_x[2] + ties_y[2])
    return Trend(
        slope=slope,
        intercept=float(np.median(y) - slope * np.median(x)),
        low=low,
        high=high,
        p_value=_kendall_p_value(float(in_order), len(x), ties_x, ties_y),
    )


def _ties(values: NDArray[np.float64]) -> tuple[float, float, float]:
    """Return the tie corrections for Kendall's test: pairs, triples and the variance term."""
    _, counts = np.unique(values, return_counts=True)
    size = counts[counts > 1].astype(np.float64)
    pairs = size * (size - 1)
    return (
        float(pairs.sum() / 2),
        float((pairs * (size - 2)).sum()),
        float((pairs * (2 * size + 5)).sum()),
    )


def _slope_interval(slopes: NDArray[np.float64], points: int, ties: float) -> tuple[float, float]:
    """Return the 95% confidence interval of the Theil-Sen slope."""
    count = len(slopes)
    reach = Z_95 * math.sqrt((points * (points - 1) * (2 * points + 5) - ties) / 18)
    low = max(round((count - reach) / 2) - 1, 0)
    return float(slopes[low]), float(slopes[min(round((count + reach) / 2), count - 1)])


def _kendall_p_value(
    in_order: float,
    points: int,
    ties_x: tuple[float, float, float],
    ties_y: tuple[float, float, float],
) -> float:
    """Return the p-value of Kendall's test, or 1 if all values are equal."""
    pairs = points * (points - 1)
    variance = (
        (pairs * (2 * points + 5) - ties_x[2] - ties_y[2]) / 18
        + 2 * ties_x[0] * ties_y[0] / pairs
        + ties_x[1] * ties_y[1] / (9 * pairs * (points - 2))
    )
    return math.erfc(abs(in_order) / math.sqrt(2 * variance)) if variance > 0 else 1.0

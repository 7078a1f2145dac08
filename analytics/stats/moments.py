"""Mean and variance that can be updated and merged without storing the values.

This uses Welford's algorithm (B. P. Welford, Technometrics 4, 1962). Unlike a sum of squares, it
does not lose precision when the mean is large compared with the deviation.
"""

from __future__ import annotations

import math
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Moments:
    """The count, mean and sum of squared deviations of a set of values, in their own unit."""

    count: int = 0
    mean: float = 0.0
    m2: float = 0.0

    def merge(self, other: Moments) -> Moments:
        """Return the moments of two sets of values combined.

        See Chan, Golub and LeVeque, The American Statistician 37, 1983.

        >>> Moments(2, 1.5, 0.5).merge(Moments(2, 3.5, 0.5))
        Moments(count=4, mean=2.5, m2=5.0)
        """
        count = self.count + other.count
        if not count:
            return self
        delta = other.mean - self.mean
        mean = self.mean + delta * other.count / count
        return Moments(
            count, mean, self.m2 + other.m2 + delta**2 * self.count * other.count / count
        )

    @property
    def variance(self) -> float:
        """Sample variance, or 0 for fewer than two values."""
        return self.m2 / (self.count - 1) if self.count > 1 else 0.0

    @property
    def deviation(self) -> float:
        """Sample standard deviation, or 0 for fewer than two values."""
        return math.sqrt(self.variance)

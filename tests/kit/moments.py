"""Computes moments from single values, which the product leaves to the history's queries."""

from collections.abc import Iterable
from functools import reduce

from analytics.stats.moments import Moments


def moments_from_values(values: Iterable[float]) -> Moments:
    return reduce(Moments.merge, (Moments(1, value) for value in values), Moments())

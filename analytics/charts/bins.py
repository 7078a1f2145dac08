"""Chooses round intervals for a time axis, and round bins for a histogram."""

from __future__ import annotations

from itertools import pairwise
from math import ceil, floor, log10
from typing import Final

from analytics.charts.units import axis_unit, round_step

BINS_MAX: Final = 50
SKEW_MAX: Final = 20
"""If the largest value exceeds a typical one by this factor, a histogram's bins grow in width."""
WEEK_S: Final = 604_800
_STEPS_S: Final = (1, 10, 60, 300, 900, 3_600, 3 * 3_600, 6 * 3_600, 86_400, WEEK_S)


def time_step(span_s: float, count_max: int) -> int:
    """Return the shortest round interval, in seconds, of which a span has at most `count_max`."""
    least = span_s / count_max
    return next((step for step in _STEPS_S if step >= least), WEEK_S * ceil(least / WEEK_S))


def histogram_edges(low: float, typical: float, high: float, unit: str, count: int) -> list[float]:
    """Return the limits of round bins for `count` values. A bin includes only its lower limit.

    >>> histogram_edges(3, 5, 12, "exact", 4)
    [3.0, 4.0, 5.0, 6.0, 7.0, 8.0, 9.0, 10.0, 11.0, 12.0, 13.0]
    >>> histogram_edges(1, 2, 70, "exact", 4)
    [1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0]
    """
    if low >= 0 and high > SKEW_MAX * typical > 0:
        first = max(low, typical / 1e3, high / 1e12)
        edges = [10.0 ** floor(log10(first))]
        while edges[-1] <= high:
            size, _ = axis_unit(1.5 * edges[-1], unit)
            edges.append(size * round_step(1.5 * edges[-1] / size))
        return edges if edges[0] <= low else [0.0, *edges]
    largest = max(abs(low), abs(high))
    size, _ = axis_unit(largest, unit)
    bins = min(BINS_MAX, max(12, 3 * count**0.5))
    width = size * round_step(
        max((high - low) / bins, largest / 1e9) / size if high > low else largest / size / 10 or 1
    )
    width = max(width, 1) if unit == "count" else width
    indexes = range(floor(low / width) - 1, floor(high / width) + 3)
    edges = [float(f"{index * width:.14g}") for index in indexes]
    used = [pair for pair in pairwise(edges) if low < pair[1] and pair[0] <= high]
    return [used[0][0], *(end for _, end in used)]


def bin_label(low: float, high: float, unit: str) -> str:
    """Name a bin of a histogram.

    >>> bin_label(150_000, 180_000, "ms"), bin_label(50_000, 120_000, "ms")
    ('2.5 to 3 min', '50 to 120 s')
    """
    if unit in ("ms", "bytes"):
        size, name = axis_unit(abs(low or high), unit)
        return f"{low / size:,.11g} to {high / size:,.11g} {name}"
    if unit == "count" and high - low == 1:
        return f"{low:,.0f}"
    sign = "$" if unit == "money" else ""
    return f"{sign}{low:,.12g} to {sign}{high:,.12g}"

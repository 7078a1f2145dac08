"""Splits a series of log durations into stretches that each have their own level.

Binary segmentation proposes many change points. They are then removed, weakest first, until each
remaining one separates two lasting levels that differ both materially and significantly.
"""

from __future__ import annotations

from functools import cache
from itertools import pairwise
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from analytics.stats.arrays import Floats
from analytics.stats.level import (
    BEFORE_MAX,
    LEVEL_STANDARD_ERRORS,
    SPREAD_MIN,
    error_of_levels,
    trimmed_mean,
)
from engine.core.clock import DAY_US, HOUR_US

SHIFT_MIN: Final = float(np.log(1.1))
"""The smallest difference between two levels."""
BEFORE_MIN: Final = 5
AFTER_MIN: Final = 3
VALUES_MIN: Final = BEFORE_MIN + AFTER_MIN
LASTING_US: Final = 3 * DAY_US - 2 * HOUR_US
"""How long a level must last: longer than a weekend, or four runs of a nightly job."""
EARLY_VALUES: Final = 8
EARLY_SHIFT_MIN: Final = float(np.log(1.25))
PATTERN_KNOWN_US: Final = 14 * DAY_US
"""With this much history the weekly pattern is known, and `EARLY_VALUES` show the latest level."""
PROPOSAL_ERRORS: Final = 3.0
"""Number of standard errors at which a change point is proposed."""
SMOOTHING: Final = 5


def change_points(at_us: NDArray[np.int64], values: Floats) -> list[int]:
    """Return the indexes at which a series moves to a new level, in ascending order.

    >>> nights = DAY_US * np.arange(30)
    >>> change_points(nights, np.where(np.arange(30) < 20, 0.0, 1.0))
    [20]

    Args:
        at_us: the time of each value, in ascending order.
        values: the series on a log scale, without its daily and weekly pattern.
    """
    if len(values) < VALUES_MIN:
        return []

    @cache
    def level(begin: int, end: int) -> float:
        return trimmed_mean(values[begin:end])

    @cache
    def strength(begin: int, cut: int, end: int) -> float:
        return _strength(values[max(begin, cut - BEFORE_MAX) : cut], values[cut:end])

    def lasts(begin: int, end: int) -> bool:
        has_enough = end - begin >= (AFTER_MIN if begin else BEFORE_MIN)
        if has_enough and at_us[end - 1] - at_us[begin] >= LASTING_US:
            return True
        return end == len(values) and _is_clear_early(at_us, values, begin)

    edges = [0, *_propose(values), len(values)]
    while len(edges) > 2:
        strengths = [strength(*edges[index : index + 3]) for index in range(len(edges) - 2)]
        if min(strengths) < 1:
            del edges[1 + strengths.index(min(strengths))]
            continue
        brief = (index for index, stretch in enumerate(pairwise(edges)) if not lasts(*stretch))
        if (index := next(brief, None)) is None:
            break
        # A brief stretch is an incident. It joins the stretch before it, unless it begins the next.
        joins_next = index == 0
        if 0 < index < len(edges) - 2:
            before, own, after = (level(*edges[at : at + 2]) for at in range(index - 1, index + 2))
            joins_next = 2 * abs(own - after) < abs(own - before)
        del edges[index + joins_next]
    return edges[1:-1]


def running_median(values: Floats, size: int) -> Floats:
    """Return the median of the `size` values around each value. `size` must be odd.

    Unlike a running mean, this removes outliers and keeps steps sharp.
    """
    windows = sliding_window_view(np.pad(values, size // 2, mode="reflect"), size)
    return np.partition(windows, size // 2, axis=1)[:, size // 2]


def _is_clear_early(at_us: NDArray[np.int64], values: Floats, begin: int) -> bool:
    """Return whether the values from `begin` on are a new level, although it has not lasted yet.

    They must differ clearly from the same hours a week earlier, because removing the weekly pattern
    leaves a part of it.
    """
    if len(values) - begin < EARLY_VALUES or at_us[begin] - at_us[0] < PATTERN_KNOWN_US:
        return False
    first, last = np.searchsorted(at_us, at_us[[begin, -1]] - 7 * DAY_US)
    apart = trimmed_mean(values[begin:]) - trimmed_mean(values[first : last + 1])
    return abs(apart) >= EARLY_SHIFT_MIN


def _propose(values: Floats) -> list[int]:
    """Return candidate change points, by splitting where the squared error falls most."""
    noise = max(SPREAD_MIN, float(np.median(np.abs(np.diff(values)))))
    smooth = running_median(values, SMOOTHING)
    sums = np.concatenate(([0.0], np.cumsum(np.clip(values, smooth - noise, smooth + noise))))
    cuts, pending = [], [(0, len(values))]
    while pending:
        begin, end = pending.pop()
        if end - begin < 2 * AFTER_MIN:
            continue
        splits = np.arange(begin + AFTER_MIN, end - AFTER_MIN + 1)
        left, right = splits - begin, end - splits
        apart = np.abs((sums[end] - sums[splits]) / right - (sums[splits] - sums[begin]) / left)
        errors = apart / (noise * np.sqrt(1 / left + 1 / right))
        best = int(np.argmax(errors))
        if errors[best] >= PROPOSAL_ERRORS:
            cuts.append(int(splits[best]))
            pending += [(begin, cuts[-1]), (cuts[-1], end)]
    return sorted(cuts)


def _strength(before: Floats, after: Floats) -> float:
    """Return how far apart two levels are, where 1 is just enough for a change point."""
    old, new = trimmed_mean(before), trimmed_mean(after)
    if abs(new - old) < SHIFT_MIN:
        return abs(new - old) / SHIFT_MIN / 2
    # The longer side shows the noise best. A handful of values tends to understate it.
    longer, shorter = sorted((before - old, after - new), key=len, reverse=True)
    error = error_of_levels(longer, len(shorter)) * (1 + BEFORE_MIN / len(longer))
    spread_error = float(np.median(np.abs(shorter))) / len(shorter) ** 0.5
    return float(abs(new - old) / (LEVEL_STANDARD_ERRORS * max(error, spread_error)))

"""Estimates how groups of days, such as Mondays, differ from the rest, and when that changed."""

from __future__ import annotations

from itertools import pairwise
from statistics import median
from typing import Final, NamedTuple

import numpy as np

from analytics.stats.arrays import Floats, Ints
from analytics.stats.change_points import SHIFT_MIN
from analytics.stats.seasonality import group_medians

STANDARD_ERRORS: Final = 4.0
RECURRING_SHARE: Final = 0.75
"""Fraction of a group's days that must show at least half of its effect."""
SIMILAR_DEVIATIONS: Final = 3.0
"""Values that are within this many standard deviations of an effect belong to it."""
SEARCHES_MAX: Final = 12
"""Limit on the searches for a change in one group, which bounds the time for erratic values."""
SHIFT_ERROR: Final = 1.25
"""Factor by which the estimated size of a level shift may be too small."""
_STEP_TO_DEVIATION: Final = 1.05
"""Standard deviation of normal values, relative to the median step between two of them."""
_MEDIAN_ERROR: Final = 1.25
"""Standard error of a median, relative to that of a mean."""


class Evidence(NamedTuple):
    """How many of a group's days determine its effect.

    Attributes:
        days_min: the number of days that establish an effect, or a change in it.
        days_max: the number of latest days whose median is the effect.
        may_change: whether to search for changes.
    """

    days_min: int
    days_max: int
    may_change: bool = True


class LevelShift(NamedTuple):
    """The first day of a level shift, and the amount that was added to the values before it."""

    day: int
    size: float


class Effect(NamedTuple):
    """A group's effect on a log scale, from a day until the group's next effect."""

    since_day: int
    size: float


def find_group_effects(
    values: Floats, groups: Ints, days: Ints, evidence: Evidence, shift: LevelShift | None = None
) -> dict[int, list[Effect]]:
    """Return the successive effects, oldest first, of each group that has had a clear one.

    Args:
        values: a series on a log scale, in which an ordinary value is about 0.
        groups: the group of each value.
        days: the day of each value, as a number that is not negative.
        evidence: how many days are needed.
        shift: the latest level shift, to which the earlier values have been scaled.
    """
    size = int(days.max()) + 1
    cells, daily, *_ = group_medians(values, groups * size + days)
    groups, days = np.divmod(cells, size)
    # Steps between consecutive days show the noise even if an effect has changed.
    steps = np.abs(np.diff(daily))[np.diff(groups) == 0]
    noise = _STEP_TO_DEVIATION * float(np.median(steps)) if len(steps) else 0.0
    unusual = np.bincount(groups, np.abs(daily) >= _smallest_effect(noise, evidence.days_max))
    found = {}
    for group in np.flatnonzero(unusual >= evidence.days_min).tolist():
        own = slice(*np.searchsorted(groups, (group, group + 1)))
        effects = _effects(daily[own].tolist(), days[own].tolist(), noise, evidence, shift)
        if any(effect.size for effect in effects):
            found[group] = effects
    return found


def _effects(
    values: list[float], days: list[int], noise: float, evidence: Evidence, shift: LevelShift | None
) -> list[Effect]:
    """Return the successive effects of one group, given its value on each day."""
    begins = _stretch_begins(values, noise, evidence) if evidence.may_change else [0]
    effects = []
    for begin, end in pairwise([*begins, len(values)]):
        size = _clear_effect(values[begin:end], noise, evidence)
        # Unusual days just before a change are part of it, such as those that were scaled because
        # a level shift was dated a day late. Each has its own effect, so that it is no outlier.
        settled = end
        while (
            end < len(values)
            and settled > max(begin + 1, end - evidence.days_min)
            and abs(values[settled - 1] - size) > _tolerance(noise)
        ):
            settled -= 1
        effects += [
            Effect(days[begin], size),
            *map(Effect, days[settled:end], values[settled:end], strict=True),
        ]
    if shift is None or not evidence.may_change:
        return effects
    # Scaling assumed that the group changed by the same factor as the rest. If it changed less, as
    # when a fixed time is added to every run, its first days after the shift are enough to show it.
    after = [value for value, day in zip(values, days, strict=True) if day >= shift.day]
    if (1 if effects[-1].size else 2) <= len(after) < evidence.days_min:
        missing = effects[-1].size - median(after)
        if abs(missing) >= _tolerance(noise) and 0 < missing / shift.size <= SHIFT_ERROR:
            effects.append(Effect(shift.day, median(after)))
    return effects


def _stretch_begins(values: list[float], noise: float, evidence: Evidence) -> list[int]:
    """Split values into stretches of similar ones, and return the first index of each.

    The search goes backwards. Values that are too few for a stretch join the one before them.
    """
    begins, end, count = [], len(values), evidence.days_min
    for _ in range(SEARCHES_MAX):
        if end <= count:
            break
        latest = median(values[end - count : end])
        earlier = median(values[max(0, end - count - evidence.days_max) : end - count])
        tolerance = max(_tolerance(noise), abs(latest - earlier) / 2)
        # The stretch begins where similar values lead the others by the most.
        lead, best, begin = 0, 0, end
        for index in reversed(range(end)):
            lead += 1 if abs(values[index] - latest) <= tolerance else -1
            if lead >= best:
                best, begin = lead, index
            elif lead <= best - count:
                break
        if best < count:
            end -= 1
        else:
            begins.append(end := begin)
    return sorted({0, *begins})


def _clear_effect(values: list[float], noise: float, evidence: Evidence) -> float:
    """Return the median of the latest values, or 0 if chance could explain it."""
    values = values[-evidence.days_max :]
    effect = median(values)
    recurring = sum(value * effect >= effect**2 / 2 for value in values)
    is_recurring = recurring >= max(evidence.days_min, RECURRING_SHARE * len(values))
    return effect if is_recurring and abs(effect) >= _smallest_effect(noise, len(values)) else 0.0


def _smallest_effect(noise: float, days: int) -> float:
    return max(SHIFT_MIN, STANDARD_ERRORS * _MEDIAN_ERROR * noise / float(days**0.5))


def _tolerance(noise: float) -> float:
    return max(SHIFT_MIN, SIMILAR_DEVIATIONS * noise)

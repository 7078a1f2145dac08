"""Statements that are true or false for each run of a sample, such as "host is web-2"."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from analytics.stats.arrays import Bools, Floats

TIMES_MIN: Final = 8
"""A time is given in the largest unit of which the runs have this many different ones."""
MONTH_SPAN_MAX: Final = 10
MONTH_END_MAX: Final = 5
"""The most days of a range within the month, and at its end."""

Relation = Literal[
    "is",
    "is not",
    "is at least",
    "is at most",
    "is or follows",
    "since",
    "before",
    "between",
    "is among the last",
]
Times = NDArray[np.datetime64]


class Statement(NamedTuple):
    """A statement about a property, and the runs for which it is true.

    Attributes:
        fitted: how many of its values are limits that were chosen to fit the selection.
        trials: the number of statements that it stands for, if it is the best of many.
    """

    relation: Relation
    values: tuple[str | float | datetime, ...]
    runs: Bools
    fitted: int = 0
    trials: int = 1


def about_texts(texts: Sequence[str | None]) -> Iterator[Statement]:
    """Yield that a property has each text that several runs have, or another. None is unknown."""
    counts = Counter(texts)
    codes = {text: code for code, text in enumerate(counts)}
    coded = np.array([codes[text] for text in texts])
    is_known = coded != codes.get(None, -1)
    for text, code in codes.items():
        if text is not None and 1 < counts[text] < len(texts):
            yield Statement("is", (text,), coded == code)
            yield Statement("is not", (text,), is_known & (coded != code), fitted=1)


def about_cycle(
    texts: Sequence[str], cycle: Sequence[str], weights: Floats, length_min: int
) -> Iterator[Statement]:
    """Yield the range of hours or weekdays that best fits the runs' weights, unless it is short.

    A range may pass the end of the cycle, as a night does.
    """
    count, indexes = len(cycle), {text: index for index, text in enumerate(cycle)}
    slots = np.array([indexes[text] for text in texts])
    totals = np.tile(np.bincount(slots, weights, count), 2)
    ranges = [(first, length) for length in range(1, count) for first in range(count)]
    # Of ranges that fit equally well, the shortest comes first.
    fits = [round(float(totals[first : first + length].sum()), 9) for first, length in ranges]
    first, length = ranges[fits.index(max(fits))]
    runs = (slots - first) % count < length
    if len(np.unique(slots[runs])) >= length_min:
        limits = cycle[first], cycle[(first + length - 1) % count]
        yield Statement("between", limits, runs, fitted=1, trials=len(ranges))


def about_numbers(numbers: Sequence[float | None], selected: int) -> Iterator[Statement]:
    """Yield thresholds at the deciles, and at the ranks that would fit a selection exactly."""
    values = np.array(numbers, dtype=float)
    ordered = np.sort(values[~np.isnan(values)])
    ranks = {selected, *(len(ordered) * tenth // 10 for tenth in range(1, 10))}
    ranks = {rank for rank in ranks if 0 < rank < len(ordered)}
    for limit in sorted({float(ordered[rank - 1]) for rank in ranks}):
        if limit < ordered[-1]:
            yield Statement("is at most", (limit,), values <= limit, fitted=1)
    for limit in sorted({float(ordered[-rank]) for rank in ranks}):
        if limit > ordered[0]:
            yield Statement("is at least", (limit,), values >= limit, fitted=1)


def about_dates(times: Times, weights: Floats) -> Iterator[Statement]:
    """Yield the start, the end and the stretch of time that best fit the runs' weights."""
    for unit in ("D", "h", "m", "s"):
        starts, slots = np.unique(times.astype(f"datetime64[{unit}]"), return_inverse=True)
        if len(starts) >= TIMES_MIN:
            break
    count = len(starts)
    if count == 1:
        return
    labels: list[datetime] = starts.astype("datetime64[s]").tolist()
    # The total weight of the runs before each slot, and after the last one.
    totals = np.concatenate(([0.0], np.cumsum(np.bincount(slots, weights))))
    # Dividing by the spread that chance gives a total keeps a change from drifting to the middle.
    earlier = np.cumsum(np.bincount(slots))[:-1]
    changes = totals[1:-1] / np.sqrt(earlier * (len(times) - earlier))
    first = 1 + int(np.argmin(changes))
    yield Statement("since", (labels[first],), slots >= first, fitted=1, trials=count)
    end = 1 + int(np.argmax(changes))
    yield Statement("before", (labels[end],), slots < end, fitted=1, trials=count)
    end = int(np.argmax(totals - np.minimum.accumulate(totals)))
    first = int(np.argmin(totals[: end + 1]))
    if 0 < first < end < count:
        runs = (first <= slots) & (slots < end)
        limits = labels[first], labels[end - 1]
        yield Statement("between", limits, runs, fitted=2, trials=count * count // 2)


def about_days_of_month(times: Times, is_selected: Bools) -> Iterator[Statement]:
    """Yield ranges of days of the month that have selected runs in more than one month."""
    dates, months = times.astype("datetime64[D]"), times.astype("datetime64[M]")
    days = (dates - months).astype(int) + 1
    days_left = ((months + np.timedelta64(1, "M")).astype("datetime64[D]") - dates).astype(int)
    statements = [
        Statement("is among the last", (count,), days_left <= count, fitted=1)
        for count in range(1, MONTH_END_MAX + 1)
    ] + [
        Statement("between", (first, last), (first <= days) & (days <= last), fitted=1)
        for first in range(1, 32)
        for last in range(first, min(first + MONTH_SPAN_MAX, 32))
    ]
    for statement in statements:
        if len(np.unique(months[statement.runs & is_selected])) > 1:
            yield statement._replace(trials=len(statements))

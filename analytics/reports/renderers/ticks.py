"""Chooses round ticks for the axes of a printed chart, and their labels."""

from __future__ import annotations

from math import ceil, floor
from typing import Final

from analytics.charts.bins import time_step
from analytics.charts.units import axis_unit, round_step
from engine.core.clock import DAY_S, SECOND_US, to_datetime

_FIRST_MONDAY_S: Final = 4 * DAY_S


def value_ticks(low: float, high: float, unit: str) -> dict[float, str]:
    """Return round values that cover a range.

    >>> [*value_ticks(0, 1, "count").values()], [*value_ticks(0, 400_000, "ms").values()]
    (['0', '1'], ['0 min', '2 min', '4 min', '6 min', '8 min'])
    """
    size, name = (0.01, "%") if unit == "share" else axis_unit(max(-low, high), unit)
    high = high if high > low else low + max(1, abs(low))
    step = max(round_step((high - low) / size / 5), 1 if unit == "count" else 0)
    prefix = "$" if unit == "money" else ""
    suffix = f" {name}" if unit in ("ms", "bytes", "share") else ""
    return {
        index * step * size: f"{prefix}{index * step:,.12g}{suffix}"
        for index in range(floor(low / size / step), ceil(high / size / step) + 1)
    }


def time_ticks(low: float, high: float, step_min: int) -> dict[float, str]:
    """Return round times within a range. All are in seconds since the epoch.

    >>> [*time_ticks(0, DAY_S, 12 * 3600).values()]
    ['1 Jan 00:00', '1 Jan 12:00', '2 Jan 00:00']
    """
    step = max(time_step(high - low, 16), step_min)
    pattern = "%-d %b " + ("%H:%M:%S" if step < 60 else "%H:%M" if step < DAY_S else "%Y")
    first = ceil(low) + (_FIRST_MONDAY_S - ceil(low)) % step
    return {
        at: to_datetime(at * SECOND_US).strftime(pattern)
        for at in range(first, floor(high) + 1, step)
    }

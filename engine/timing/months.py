"""Lookup tables for the months of the Gregorian calendar over one 400-year cycle.

The calendar, including its weekdays, repeats after 146,097 days, so the 4,800 months from 1970 on
represent every month. Days are counted from 1970-01-01, and weekdays from Sunday = 0.
"""

from __future__ import annotations

from bisect import bisect_right
from calendar import isleap
from typing import Final

DAYS_A_CYCLE: Final = 146_097
MONTHS_A_CYCLE: Final = 4_800
KINDS: Final = 28  # all possible kinds of month: four lengths times seven starting weekdays
MONTH_LENGTHS: Final = (31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31)
_THURSDAY: Final = 4  # the weekday of 1970-01-01


def _tables() -> tuple[tuple[int, ...], tuple[int, ...]]:
    firsts, kinds, day = [], [], 0
    for index in range(MONTHS_A_CYCLE):
        year, month = divmod(index, 12)
        length = MONTH_LENGTHS[month] + (month == 1 and isleap(1970 + year))
        firsts.append(day)
        kinds.append((length - 28) * 7 + (day + _THURSDAY) % 7)
        day += length
    return (*firsts, day), tuple(kinds)


FIRST_DAYS, MONTH_KINDS = _tables()
"""The first day of each month of the cycle and of the month after it; each month's kind."""


def kind_shape(kind: int) -> tuple[int, int]:
    """Decode a month's `kind` into its length in days and its first weekday (Sunday = 0)."""
    return 28 + kind // 7, kind % 7


def locate(day: int) -> tuple[int, int]:
    """Return a day's month index within its 400-year cycle, and that cycle's first day.

    >>> locate(0), locate(31), locate(-1)
    ((0, 0), (1, 0), (4799, -146097))
    """
    cycle, day_in_cycle = divmod(day, DAYS_A_CYCLE)
    return bisect_right(FIRST_DAYS, day_in_cycle) - 1, cycle * DAYS_A_CYCLE

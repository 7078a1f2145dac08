"""Decides whether a number or a text differs from those of earlier successes."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

KNOWN_RANGE_RUNS: Final = 5
"""From this many values on, their range shows how much a number varies."""
NOTABLE_SHARE: Final = 0.2
_DATE: Final = re.compile(
    r"20\d\d([-_./]?)[01]\d(?:\1[0-3]\d)?(?:[T_ ]?\d\d[-:.\d]*(?:Z|\+[\d:]+)?)?"
)
_HAS_DIGIT: Final = re.compile(r"\w*\d\w*")


def is_unusual(value: float, earlier: Sequence[float]) -> bool:
    """Return whether a number is far outside the range of earlier ones.

    >>> is_unusual(0.66, [0.91, 0.9, 0.92, 0.91, 0.9]), is_unusual(700, [1000, 1100])
    (True, False)
    >>> is_unusual(0, [1000, 300, 900, 1100, 250]), is_unusual(2, [0, 0, 0])
    (True, True)
    """
    low, high = min(earlier), max(earlier)
    if low <= value <= high:
        return False
    nearest = low if value < low else high
    distance, size = abs(value - nearest), max(abs(value), abs(nearest))
    if distance > size * (0.5 if len(earlier) > 1 else 0.75):  # it has halved or doubled
        return value == 0 or distance > (high - low) / 4
    is_range_known = len(earlier) >= KNOWN_RANGE_RUNS
    return is_range_known and distance > max(2 * (high - low), NOTABLE_SHARE * size)


def is_new_text(text: str, earlier: Sequence[str]) -> bool:
    """Return whether a text differs from earlier ones by more than what always varies.

    >>> is_new_text("in/2027-01-02.csv", ["in/2027-01-01.csv"]), is_new_text("b9", ["b8", "b7"])
    (False, False)
    >>> is_new_text("0", ["50", "50"]), is_new_text("02/01/2027", ["2027-01-01", "2026-12-31"])
    (True, True)
    """
    undated = {_DATE.sub("<date>", each) for each in earlier}
    text = _DATE.sub("<date>", text)
    if text in undated:
        return False
    always_varies = len(undated) == len(earlier) > 1
    shapes = {_HAS_DIGIT.sub("0", each) for each in undated}
    return not (always_varies and _HAS_DIGIT.sub("0", text) in shapes)


def usual_range(earlier: Sequence[float]) -> str:
    """Describe earlier numbers.

    >>> usual_range([1200, 1100.0]), usual_range([0.91234])
    ('1,100 to 1,200', '0.9123')
    """
    return " to ".join(dict.fromkeys(map(number, (min(earlier), max(earlier)))))


def number(value: float) -> str:
    return f"{value:,.0f}" if 1_000 <= abs(value) < 1e15 else f"{value:.4g}"

"""Decides whether a text differs from those of earlier successes, and describes their numbers."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

_DATE: Final = re.compile(
    r"20\d\d([-_./]?)[01]\d(?:\1[0-3]\d)?(?:[T_ ]?\d\d[-:.\d]*(?:Z|\+[\d:]+)?)?"
)
_HAS_DIGIT: Final = re.compile(r"\w*\d\w*")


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

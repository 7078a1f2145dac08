"""Converts between duration strings ("250ms", "30s", "1h30m") and microseconds.

The syntax is Go's, without signs and with days added. Limits for a particular use are checked by
the field that holds the duration.
"""

from __future__ import annotations

import re
from fractions import Fraction
from functools import lru_cache
from typing import Final

from engine.core.errors import InvalidDocument, Problem

UNITS_US: Final = {
    "d": 86_400_000_000,
    "h": 3_600_000_000,
    "m": 60_000_000,
    "s": 1_000_000,
    "ms": 1_000,
    "us": 1,
    "µs": 1,
}
DURATION_US_MAX: Final = 36_525 * UNITS_US["d"]  # a century; anything longer is probably a typo
_HINT: Final = 'a number and a unit, such as "250ms", "30s", "5m", "1h30m" or "7d"'
_PART: Final = re.compile(r"([0-9]{1,18}(?:\.[0-9]{1,9})?)(ms|us|µs|d|h|m|s)")
_WHOLE: Final = re.compile(rf"(?:{_PART.pattern})+")
_FORMAT: Final = (
    ("h", UNITS_US["h"]),
    ("m", UNITS_US["m"]),
    ("s", UNITS_US["s"]),
    ("ms", 1_000),
    ("us", 1),
)


@lru_cache(1024)  # the jobs of a batch repeat a few durations
def parse_duration(text: str, field: str = "duration") -> int:
    """Parse a duration string into whole microseconds, from 0 up to a century.

    >>> parse_duration("1h30m"), parse_duration("250ms"), parse_duration("1.5s")
    (5400000000, 250000, 1500000)

    Args:
        text: one or more numbers, each with a unit (d, h, m, s, ms, us). Units must be in
            descending order and appear only once. Decimals are allowed if the total is a whole
            number of microseconds.
        field: the field path to use in error messages.

    Raises:
        InvalidDocument: the text is not a valid duration. The problem's hint shows the expected
            format.
    """
    text = text.strip()
    if text == "0":
        return 0
    if not _WHOLE.fullmatch(text):
        raise InvalidDocument([Problem(field, f"{text!r} is not a duration", _HINT)])
    total = Fraction(0)
    smallest = DURATION_US_MAX
    for number, unit in _PART.findall(text):
        size = UNITS_US[unit]
        if size >= smallest:
            reason = f"{text!r} must list its units from largest to smallest, each only once"
            raise InvalidDocument([Problem(field, reason, _HINT)])
        smallest = size
        total += Fraction(number) * size
    if total.denominator != 1:
        reason = f"{text!r} is more precise than a microsecond"
        raise InvalidDocument(
            [Problem(field, reason, "use at most six decimal places for seconds")]
        )
    if total > DURATION_US_MAX:
        reason = f"{text!r} is longer than a century"
        raise InvalidDocument([Problem(field, reason, 'at most "36525d"')])
    return int(total)


@lru_cache(maxsize=1_024)  # most jobs use the same few durations
def format_duration(duration_us: int) -> str:
    """Format microseconds as the shortest duration string that `parse_duration` accepts.

    As in Go, the largest unit is hours, so one day is "24h".

    >>> format_duration(5_400_000_000), format_duration(250_000), format_duration(0)
    ('1h30m', '250ms', '0s')

    Args:
        duration_us: a non-negative whole number of microseconds.
    """
    if duration_us < 0:
        raise ValueError(f"a duration cannot be negative: {duration_us} us")
    parts = []
    remainder = duration_us
    for unit, size in _FORMAT:
        count, remainder = divmod(remainder, size)
        if count:
            parts.append(f"{count}{unit}")
    return "".join(parts) or "0s"

"""How the command line and the console read a field that takes a schedule in any form."""

from __future__ import annotations

import re
from typing import Final

EXPRESSION: Final = re.compile(r"\s*([@*]|\w+[=(]|[\d,/-]+ .*\*|[\d\s,/-]*$|([-\d*/,H()]+ +){2})")
"""Matches text that is meant as an expression, even if it is not a valid one."""
_HALF_OF_DAY: Final = re.compile(
    r"(?i)[\d ][ap]\.?m\b|morning|afternoon|evening|night|\d (to|until) \d|\d ?- ?\d|between"
)


def on_24_hour_clock(words: str) -> str:
    """Read a time such as 7:30 as cron does, unless other words may say which one is meant.

    >>> on_24_hour_clock("daily at 7:30 and 19:30"), on_24_hour_clock("every evening at 7:30")
    ('daily at 7:30 am and 19:30', 'every evening at 7:30')
    """
    if _HALF_OF_DAY.search(words):
        return words
    return re.sub(r"(?<![\w:+-])([1-9]|1[01]):\d\d(?![\w:])", r"\g<0> am", words)

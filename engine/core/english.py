"""English plurals, lists and calendar names. Unlike `calendar`, they ignore the locale."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
"""Indexed like `date.weekday()`."""
SHORT_WEEKDAYS: Final = tuple(day[:3] for day in WEEKDAYS)
CRON_WEEKDAYS: Final = (WEEKDAYS[-1], *WEEKDAYS[:-1])
"""Indexed like the weekday field of a cron expression, in which Sunday is 0."""
MONTHS: Final = (
    *("january", "february", "march", "april", "may", "june", "july", "august"),
    *("september", "october", "november", "december"),
)


def counted(count: int, singular: str, plural: str = "") -> str:
    """Format a count with its noun or phrase. By default, the plural is regular.

    >>> counted(1, "run"), counted(2160, "run"), counted(0, "policy")
    ('1 run', '2,160 runs', '0 policies')
    """
    if count == 1:
        return f"1 {singular}"
    return f"{count:,} {plural or re.sub('(?<=[^aeiou])y$', 'ie', singular) + 's'}"


def abridged_list(names: Sequence[str], shown_max: int) -> str:
    """List the first names, and count the others.

    >>> abridged_list(["a", "b", "c"], 2)
    'a, b and 1 more'
    """
    more = f" and {len(names) - shown_max} more" if len(names) > shown_max else ""
    return ", ".join(names[:shown_max]) + more


def file_size(count: int) -> str:
    """Return a number of bytes as people read it.

    >>> file_size(512), file_size(38_400), file_size(1_250_000_000)
    ('512 bytes', '38 kB', '1.2 GB')
    """
    for size, unit in ((10**9, "GB"), (10**6, "MB"), (10**3, "kB")):
        if count >= size:
            return f"{count / size:.{1 if count < 10 * size else 0}f} {unit}"
    return counted(count, "byte")

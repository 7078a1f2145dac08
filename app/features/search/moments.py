"""Parses start times in search queries, such as `since yesterday` or `last 3 hours`."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from typing import Final

from engine.core.clock import from_datetime, to_datetime
from engine.core.ids import Instant

_DAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAYS_AGO: Final = {"today": 0, "yesterday": 1}
_NIGHT: Final = timedelta(hours=6)
"""How long before midnight "last night" begins."""
_SPAN: Final = r"(?:last|past) (?:\d{1,4} )?(?:minute|hour|day|week)s?"
_DATE: Final = r"\d{4}-\d\d-\d\d(?:t\d\d:\d\d(?::\d\d)?z?)?"
SINCE_PATTERN: Final = (
    rf"since (?:{'|'.join(_DAYS)}|{_DATE})|(?:since )?(?:today|yesterday|last night|this week)"
    rf"|(?:since |in |within )?(?:the )?{_SPAN}"
)
"""Pattern for the English phrases that give a start time. All are interpreted in UTC."""
_LEADING: Final = re.compile(r"(?:since |in |within )?(?:the )?")


def parse_since(text: str, now_us: Instant) -> Instant | None:
    """Return the start time that a phrase refers to, or None if it is not a time.

    >>> parse_since("in the last 2 hours", 7_200_000_001)
    1
    """
    text, now = _LEADING.sub("", text.lower(), count=1), to_datetime(now_us)
    midnight = now.replace(hour=0, minute=0, second=0, microsecond=0)
    if text in _DAYS_AGO:
        then = midnight - timedelta(days=_DAYS_AGO[text])
    elif text == "last night":
        then = midnight - _NIGHT
    elif text == "this week":
        then = midnight - timedelta(days=now.weekday())
    elif text in _DAYS:
        then = midnight - timedelta(days=(now.weekday() - _DAYS.index(text)) % 7)
    elif re.fullmatch(_SPAN, text):
        _, *count, unit = text.split()
        then = now - int(count[0] if count else 1) * timedelta(**{f"{unit.rstrip('s')}s": 1})
    else:
        try:
            then = datetime.fromisoformat(text.upper())
        except ValueError:
            return None
        then = then if then.tzinfo else then.replace(tzinfo=UTC)
    return from_datetime(then)


def instant_of(written: str) -> Instant:
    """Parse the RFC 3339 value of a `since` filter."""
    return from_datetime(datetime.fromisoformat(written))

"""All access to clocks: wall time for timestamps, and monotonic time for intervals."""

from __future__ import annotations

import time
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from typing import Protocol, overload

from engine.core.ids import Instant

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
SECOND_US = 1_000_000
MINUTE_US = 60 * SECOND_US
HOUR_US = 60 * MINUTE_US
DAY_US = 24 * HOUR_US
WEEK_US = 7 * DAY_US
FOREVER_US = 1 << 60  # the end of a period without one
HOUR_S = 3_600
DAY_S = 24 * HOUR_S
FORMAT_CACHE_SIZE = 4_096
"""How many formatted seconds are cached. Thousands of jobs often share the same second."""
_FIRST = -62_135_596_800 * SECOND_US  # 0001-01-01
_LAST = 253_402_300_800 * SECOND_US - 1  # the end of 9999


class Clock(Protocol):
    """The interface through which the engine reads wall and monotonic time."""

    def now_us(self) -> Instant:
        """Return the wall time in microseconds since the Unix epoch."""
        ...

    def monotonic_us(self) -> int:
        """Return monotonic time in microseconds. Only differences between values are meaningful."""
        ...


class SystemClock:
    """The machine's real clock."""

    def now_us(self) -> Instant:
        """Return the wall time in microseconds since the Unix epoch."""
        return time.time_ns() // 1000

    def monotonic_us(self) -> int:
        """Return the machine's monotonic time in microseconds."""
        return time.monotonic_ns() // 1000


def to_datetime(instant: Instant) -> datetime:
    """Convert microseconds since the Unix epoch to an aware UTC datetime.

    >>> to_datetime(0).isoformat()
    '1970-01-01T00:00:00+00:00'
    """
    return _EPOCH + timedelta(microseconds=instant)


def from_datetime(moment: datetime) -> Instant:
    """Convert an aware datetime to exact microseconds since the Unix epoch.

    Raises:
        ValueError: the datetime has no time zone.
    """
    if moment.tzinfo is None:
        raise ValueError("a datetime needs a time zone")
    return (moment - _EPOCH) // timedelta(microseconds=1)


@overload
def rfc3339(instant: Instant) -> str: ...
@overload
def rfc3339(instant: None) -> None: ...
def rfc3339(instant: Instant | None) -> str | None:
    """Format an instant as RFC 3339 in UTC, with fractional seconds only if nonzero.

    Instants outside the years 1 to 9999 are clamped to that range.

    >>> rfc3339(1_500_000)
    '1970-01-01T00:00:01.500000Z'
    """
    if instant is None:
        return None
    if not _FIRST <= instant <= _LAST:
        instant = _FIRST if instant < _FIRST else _LAST
    second, fraction = divmod(instant, SECOND_US)
    text = _second_text(second)
    return f"{text}.{fraction:06}Z" if fraction else f"{text}Z"


@lru_cache(maxsize=FORMAT_CACHE_SIZE)
def _second_text(second: int) -> str:
    return to_datetime(second * SECOND_US).isoformat().removesuffix("+00:00")

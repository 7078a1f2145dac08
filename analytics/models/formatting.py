"""Formats values and dates for human-readable messages."""

from __future__ import annotations

import math
from typing import Final
from zoneinfo import ZoneInfo

from analytics.charts.units import format_metric
from engine.core.clock import to_datetime
from engine.core.ids import Instant

_SPANS: Final = ((86_400.0, "d"), (3_600.0, "h"), (60.0, "min"), (1.0, "s"))


def format_with_unit(value: float, unit: str) -> str:
    """Format a value with its unit, scaling durations to a readable one.

    >>> format_with_unit(1532.0, "ms")
    '1.5 s'
    >>> format_with_unit(7260.0, "s")
    '2.0 h'
    >>> format_with_unit(0.35, "share")
    '35 %'
    """
    if math.isnan(value):
        return "unknown"
    if unit == "share":
        return f"{value:.0%}".replace("%", " %")
    if unit == "%":
        return f"{value:+.0f} %"
    if unit in ("number", "bytes"):
        return format_metric(value, unit)
    if unit not in ("ms", "s"):
        return f"{value:.2f} {unit}"
    seconds = value / 1000 if unit == "ms" else value
    size, name = _duration_unit(seconds)
    return f"{seconds / size:.{0 if name == 'ms' else 1}f} {name}"


def format_change(before: float, after: float, unit: str) -> str:
    """Format two values of any unit as "A to B"."""
    if unit == "ms":
        return format_duration_change(before, after)
    return f"{format_with_unit(before, unit)} to {format_with_unit(after, unit)}"


def format_duration_change(before_ms: float, after_ms: float) -> str:
    """Format two durations as "A to B", in the unit of the longer one if both show in it.

    >>> format_duration_change(120_000, 192_000)
    '2.0 to 3.2 min'
    >>> format_duration_change(80, 1_500)
    '0.1 to 1.5 s'
    >>> format_duration_change(80, 150)
    '80 to 150 ms'
    >>> format_duration_change(2_400_000, 2_000)
    '40.0 min to 2.0 s'
    """
    size, name = _duration_unit(max(before_ms, after_ms) / 1000)
    before, after = (
        f"{value / 1000 / size:.{0 if name == 'ms' else 1}f}" for value in (before_ms, after_ms)
    )
    if not (float(before) and float(after)):
        return f"{format_with_unit(before_ms, 'ms')} to {format_with_unit(after_ms, 'ms')}"
    return f"{before} to {after} {name}"


def _duration_unit(seconds: float) -> tuple[float, str]:
    """Return the most readable unit for a duration, as (size in seconds, name)."""
    for size, name in _SPANS:
        if abs(seconds) >= size * (1 if name == "s" else 2):
            return size, name
    return 0.001, "ms"


def format_local_day(at_us: Instant, timezone: str, seen_us: Instant) -> str:
    """Format a date in a time zone, adding the year if it differs from that of `seen_us`.

    >>> format_local_day(0, "UTC", 86_400_000_000), format_local_day(0, "UTC", 365 * 86_400_000_000)
    ('1 January', '1 January 1970')
    """
    zone = ZoneInfo(timezone)
    day, reference = (to_datetime(instant).astimezone(zone) for instant in (at_us, seen_us))
    return f"{day.day} {day:%B}" + (f" {day.year}" if day.year != reference.year else "")

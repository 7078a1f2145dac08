"""Pure functions that format durations, amounts and periods for text, reports and chart axes."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, time, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from engine.core.english import counted

_STEPS: Final = ((86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"))


def unit_of(longest_ms: float) -> tuple[int, str]:
    """Choose a unit for a duration axis, and return its size in milliseconds and its name.

    >>> unit_of(1_900), unit_of(90_000), unit_of(400_000), unit_of(9_000_000)
    ((1, 'ms'), (1000, 's'), (60000, 'min'), (3600000, 'h'))
    """
    units = ((2 * 3_600_000, 3_600_000, "h"), (120_000, 60_000, "min"), (2_000, 1_000, "s"))
    return next(((size, unit) for least, size, unit in units if longest_ms >= least), (1, "ms"))


def duration(nanoseconds: float | None) -> str:
    """Format a duration in nanoseconds with a suitable unit.

    >>> duration(1_234_000_000), duration(3_100_000), duration(None)
    ('1.23 s', '3.1 ms', '–')
    """
    if nanoseconds is None:
        return "–"
    seconds = nanoseconds / 1e9
    if seconds < 1:
        return f"{seconds * 1000:.3g} ms"
    return f"{seconds:.3g} s" if seconds < 120 else f"{seconds / 60:.3g} min"


def milliseconds(value: float | None) -> str:
    """Format a duration in milliseconds with a suitable unit."""
    return "–" if value is None else duration(value * 1e6)


def describe_gain(gain: Mapping[str, Any]) -> str:
    """Describe what a recommendation saves and adds in a month.

    >>> describe_gain({"failures": -1, "time_ms": 36_000_000, "retries": 0})
    'saves 10.0 h of run time and adds 1 failed run a month'
    """
    time_ms = abs(gain["time_ms"])
    time = f"{time_ms / 3_600_000:,.1f} h" if time_ms >= 7_200_000 else milliseconds(time_ms)
    amounts = (
        (gain["failures"], counted(abs(gain["failures"]), "failed run")),
        (gain["time_ms"], f"{time} of run time"),
        (gain["retries"], counted(abs(gain["retries"]), "retry", "retries")),
    )
    parts = [
        f"{verb} {' and '.join(texts)}"
        for verb, sign in (("saves", 1), ("adds", -1))
        if (texts := [text for amount, text in amounts if sign * amount > 0])
    ]
    return f"{' and '.join(parts)} a month" if parts else "makes no measurable difference"


def dollars(amount: float, *, signed: bool = False) -> str:
    """Format a dollar amount to the cent, or more precisely if it is less than a dollar.

    >>> dollars(1234.5), dollars(-0.0123, signed=True), dollars(0)
    ('$1,234.50', '-$0.0123', '$0.00')
    """
    sign = "-" if amount < 0 else "+" if signed and amount else ""
    digits = 9 if abs(amount) < 1e-6 else 6
    integer_part, _, fraction = f"{abs(amount):,.{digits}f}".partition(".")
    return (
        f"{sign}${integer_part}.{fraction[:2]}{fraction[2:].rstrip('0') if abs(amount) < 1 else ''}"
    )


def format_cell(value: str | float | None, unit: str) -> str:
    """Format a report value for display, according to its unit.

    >>> format_cell(0.9912, "share")
    '99.12 %'
    >>> format_cell(90_000, "ms")
    '1.5 min'
    >>> format_cell(12345, "count")
    '12,345'
    >>> format_cell(None, "ms")
    '-'
    """
    if value is None:
        return "-"
    if isinstance(value, str):
        return value
    if unit == "exact":
        rounded = f"{round(value, 3):.15g}" if abs(value) >= 1 else f"{value:.4g}"
        return str(value) if isinstance(value, int) else rounded
    if unit == "money":
        return f"${value:,.2f}" if abs(value) >= 0.01 or not value else f"${value:.4f}"
    if unit == "share":
        return f"{value * 100:.2f} %"
    if unit == "count":
        return f"{value:,.0f}"
    if unit == "ms":
        for size, name in _STEPS:
            if abs(value) >= size:
                return f"{value / size:.1f} {name}"
        return f"{value:.0f} ms"
    return f"{value:,.2f}"


def report_scope(since: str, until: str, zone: str, filters: Mapping[str, str]) -> str:
    """Describe the period and the filters of a report. Its times are in RFC 3339, or empty."""
    suffix = "".join(f" · {name} {value}" for name, value in filters.items())
    if since:
        start, end = (datetime.fromisoformat(t).astimezone(ZoneInfo(zone)) for t in (since, until))
        is_whole = start.time() == end.time() == time()
        texts = (
            f"{at:%a} {at.day} {at:%b %Y}" + ("" if is_whole else f" {at:%H:%M}")
            for at in (start, end - timedelta(days=is_whole))
        )
        return f"{' to '.join(texts)}, {zone}{suffix}"
    if until:
        return f"The run history as of {until[:19].replace('T', ' ')} UTC{suffix}"
    return f"The node has not exported any history yet{suffix}"

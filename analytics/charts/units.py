"""Pure functions that format durations, amounts and periods for text, reports and chart axes."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime, time, timedelta
from math import floor, log10
from typing import Any, Final
from zoneinfo import ZoneInfo

from engine.core.clock import DAY_US, SECOND_US
from engine.core.durations import format_duration
from engine.core.english import counted

_STEPS: Final = ((86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"))
_SIZES: Final = ((2**40, "TiB"), (2**30, "GiB"), (2**20, "MiB"), (2**10, "KiB"))
_UNIT_SUFFIXES: Final = {"ms": "ms", "seconds": "s", "bytes": "bytes"}
_METRIC_TITLES: Final = {"": "Duration", "cpu_ms": "CPU time", "peak_memory_bytes": "Peak memory"}


def unit_of(longest_ms: float) -> tuple[int, str]:
    """Choose a unit for a duration axis, and return its size in milliseconds and its name.

    >>> unit_of(1_900), unit_of(90_000), unit_of(400_000), unit_of(9_000_000)
    ((1, 'ms'), (1000, 's'), (60000, 'min'), (3600000, 'h'))
    """
    units = ((2 * 3_600_000, 3_600_000, "h"), (120_000, 60_000, "min"), (2_000, 1_000, "s"))
    return next(((size, unit) for least, size, unit in units if longest_ms >= least), (1, "ms"))


def metric_unit(metric: str) -> str:
    """Return the unit that ends a metric's name: ms, s or bytes, or else "number".

    The empty name stands for the duration.

    >>> metric_unit("cpu_ms"), metric_unit("lag_seconds"), metric_unit("rows")
    ('ms', 's', 'number')
    """
    return _UNIT_SUFFIXES.get(metric.rpartition("_")[2], "number") if metric else "ms"


def metric_title(metric: str) -> str:
    """Return the name under which a metric is shown."""
    return _METRIC_TITLES.get(metric, metric)


def axis_unit(largest: float, unit: str) -> tuple[float, str]:
    """Choose the multiple of a unit in which values up to `largest` are shown, and its name."""
    if unit == "bytes":
        return next(((size, name) for size, name in _SIZES if largest >= size), (1, "bytes"))
    if unit == "ms":
        return unit_of(largest)
    return 1, "" if unit == "number" else unit


def round_step(least: float) -> float:
    """Return the smallest of 1, 2 and 5 times a power of ten that reaches a positive number."""
    power = 10.0 ** floor(log10(least))
    return next(factor * power for factor in (1, 2, 5, 10) if factor * power >= least)


def format_number(value: float) -> str:
    """Format a number with at least three significant digits.

    >>> format_number(1234567.8), format_number(0.93412), format_number(12.0)
    ('1,234,568', '0.934', '12')
    """
    return f"{value:,.0f}" if 100 <= abs(value) < 1e15 else f"{value:.3g}"


def format_metric(value: float, unit: str) -> str:
    """Format the value of a metric in one of the units of `metric_unit`.

    >>> format_metric(3 * 2**20, "bytes"), format_metric(90, "s"), format_metric(1200, "number")
    ('3 MiB', '1.5 min', '1,200')
    """
    if unit in ("ms", "s"):
        return format_cell(value * (1000 if unit == "s" else 1), "ms")
    size, name = axis_unit(abs(value), unit)
    return f"{format_number(value / size)} {name}".strip()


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


def describe_gain(row: Mapping[str, Any], field: str = "gain") -> str:
    """Describe what a recommendation saves and adds.

    >>> describe_gain({"gain": {"failures": -1, "time_ms": 36_000_000, "retries": 0}})
    'saves 10.0 h of run time and adds 1 failed run a month'
    """

    def time(ms: int) -> str:
        return f"{ms / 3_600_000:,.1f} h" if ms >= 7_200_000 else milliseconds(ms)

    def span(name: str, show: Callable[[int], str] = "{:,}".format) -> str:
        ends = dict.fromkeys(show(abs(end[name])) for end in bounds)
        return f" ({' to '.join(ends)})" if len(ends) > 1 else ""

    period_us = row.get("gain_period_s", 0) * SECOND_US or 30 * DAY_US
    gain, *bounds = (
        {name: round(rate * period_us / (30 * DAY_US)) for name, rate in rates.items()}
        for rates in (row[field], *row.get(f"{field}_range", ()))
    )
    period = f"in {format_duration(period_us)}" if period_us < 30 * DAY_US else "a month"
    amounts = (
        (gain["failures"], counted(abs(gain["failures"]), "failed run") + span("failures")),
        (gain["time_ms"], f"{time(abs(gain['time_ms']))} of run time{span('time_ms', time)}"),
        (gain["retries"], counted(abs(gain["retries"]), "retry", "retries") + span("retries")),
    )
    parts = [
        f"{verb} {' and '.join(texts)}"
        for verb, sign in (("saves", 1), ("adds", -1))
        if (texts := [text for amount, text in amounts if sign * amount > 0])
    ]
    return f"{' and '.join(parts)} {period}" if parts else "makes no measurable difference"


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
    if unit == "bytes":
        return format_metric(value, unit)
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

"""Formats a report's numbers in the same way for every renderer."""

from __future__ import annotations

from typing import Final

from analytics.reports.document import Cell, Report, Unit

_STEPS: Final = ((86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"))


def format_cell(value: Cell, unit: Unit) -> str:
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
        return str(value) if isinstance(value, int) else f"{value:.15g}"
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


def scope_text(report: Report) -> str:
    """Return the line below a report's title: the period that it covers, and its filters."""
    filters = "".join(f" · {name} {value}" for name, value in report.filters.items())
    if report.since:
        return f"{report.since} to {report.until} (UTC), days and hours in {report.zone}{filters}"
    if report.until:
        return f"The run history as of {report.until[:19].replace('T', ' ')} UTC{filters}"
    return f"The node has not exported any history yet{filters}"


def empty_table_text(report: Report) -> str:
    """Return the text that replaces a table without rows."""
    return "None in this period." if report.since else "No rows match."


def share(part: int, total: int) -> float | None:
    """Return `part` as a fraction of the total, or None if the total is 0."""
    return part / total if total else None


def comparison_note(now: float | None, before: float | None, unit: Unit) -> str:
    """Return a note that gives a headline number's value in the previous period."""
    if now is None or before is None:
        return "no previous period to compare with"
    return f"{format_cell(before, unit)} in the previous period"

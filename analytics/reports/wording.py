"""Formats a report's numbers in the same way for every renderer."""

from __future__ import annotations

from datetime import datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from analytics.reports.document import Cell, Report, Unit
from engine.core.clock import to_datetime
from engine.core.ids import Instant

LINE_MAX: Final = 250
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


def scope_text(report: Report) -> str:
    """Return the line below a report's title: the period that it covers, and its filters."""
    filters = "".join(f" · {name} {value}" for name, value in report.filters.items())
    if report.since:
        since, until = local_period(report)
        is_whole = since.time() == until.time() == time()
        ends = (since, until - timedelta(days=is_whole))
        texts = (
            f"{end:%a} {end.day} {end:%b %Y}" + ("" if is_whole else f" {end:%H:%M}")
            for end in ends
        )
        return f"{' to '.join(texts)}, {report.zone}{filters}"
    if report.until:
        return f"The run history as of {report.until[:19].replace('T', ' ')} UTC{filters}"
    return f"The node has not exported any history yet{filters}"


def local_period(report: Report) -> tuple[datetime, datetime]:
    """Return the start and the end of a report's period, in its time zone."""
    since, until = map(datetime.fromisoformat, (report.since, report.until))
    return since.astimezone(ZoneInfo(report.zone)), until.astimezone(ZoneInfo(report.zone))


def file_name(kind: str, until_us: Instant, suffix: str) -> str:
    """Return the name under which a report is downloaded or attached."""
    return f"chronos-{kind.replace('/', '-')}-{to_datetime(until_us).date()}.{suffix}"


def plain_text(report: Report) -> str:
    """Return a short report as the text of a message, with a line for each figure and row."""
    lines = [scope_text(report), "", report.summary, ""]
    for figure in report.figures:
        note = f" ({figure.note})" if figure.note else ""
        lines.append(f"{figure.title}: {format_cell(figure.value, figure.unit)}{note}")
    for section in report.sections:
        for table in section.tables:
            lines += ["", f"{table.title} ({', '.join(column.title for column in table.columns)}):"]
            for row in table.rows:
                cells = (
                    format_cell(cell, column.unit)
                    for cell, column in zip(row, table.columns, strict=True)
                )
                lines.append("- " + " ".join(" | ".join(cells).split())[:LINE_MAX])
        lines += section.prose
    return "\n".join(lines).replace("\n\n\n", "\n\n").strip()


def empty_table_text(report: Report) -> str:
    """Return the text that replaces a table without rows."""
    return "None in this period." if report.since else "No rows match."


def comparison_note(now: Cell, before: Cell, unit: Unit) -> str:
    """Return a note that gives a headline number's value in the previous period."""
    if now is None or before is None:
        return "no previous period to compare with"
    return f"{format_cell(before, unit)} in the previous period"

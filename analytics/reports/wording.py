"""Formats a report's numbers in the same way for every renderer."""

from __future__ import annotations

from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo

from analytics.charts.units import format_cell, report_scope
from analytics.reports.document import Cell, Report, Unit
from engine.core.clock import to_datetime
from engine.core.ids import Instant

LINE_MAX: Final = 250


def scope_text(report: Report) -> str:
    """Return the line below a report's title: the period that it covers, and its filters."""
    return report_scope(report.since, report.until, report.zone, report.filters)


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

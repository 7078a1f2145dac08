"""Renders a report as an Excel workbook with a summary sheet and one sheet per table.

Numbers are stored as numbers. The summary sheet has the charts, which Excel draws itself.
"""

from __future__ import annotations

import io
from typing import Final

import xlsxwriter
from xlsxwriter.format import Format
from xlsxwriter.workbook import Workbook
from xlsxwriter.worksheet import Worksheet

from analytics.reports.document import Report, Table, Unit
from analytics.reports.renderers.sheet_charts import add_charts
from analytics.reports.wording import format_cell, scope_text

FORMATS: Final[dict[Unit, str]] = {
    "text": "@",
    "count": "#,##0",
    "share": "0.00%",
    "ms": "#,##0",
    "number": "#,##0.00",
    "exact": "General",
}
TEXT_MAX: Final = 32_767
"""Maximum length of a cell's text in Excel."""
TRUNCATED: Final = " [truncated]"
WIDTH_MAX: Final = 60
NAME_MAX: Final = 31
"""Maximum length of a sheet name in Excel."""
WORKBOOK_OPTIONS: Final = {
    "in_memory": True,
    "strings_to_formulas": False,
    "strings_to_urls": False,
    "strings_to_numbers": False,
}


def xlsx(report: Report) -> bytes:
    """Render a report as an Excel workbook. Text is never interpreted as a formula."""
    sink = io.BytesIO()
    with xlsxwriter.Workbook(sink, WORKBOOK_OPTIONS) as book:
        bold = book.add_format({"bold": True, "bottom": 1})
        summary = book.add_worksheet("summary")
        free_row = _summary(summary, report, bold)
        formats = {
            unit: book.add_format({"num_format": pattern}) for unit, pattern in FORMATS.items()
        }
        for table in report.tables():
            _sheet(book, table, bold, formats)
        charts = [chart for section in report.sections for chart in section.charts if chart.labels]
        add_charts(book, summary, free_row + 1, charts)
    return sink.getvalue()


def _fitted(text: str) -> str:
    return text if len(text) <= TEXT_MAX else text[: TEXT_MAX - len(TRUNCATED)] + TRUNCATED


def _summary(sheet: Worksheet, report: Report, bold: Format) -> int:
    """Write the summary sheet, and return its first unused row."""
    sheet.set_column(0, 0, 24)
    sheet.set_column(1, 2, WIDTH_MAX)
    sheet.write_string(0, 0, report.title, bold)
    head = {"Summary": report.summary}
    if report.since:
        span = f"{report.since} to {report.until}"
        head |= {"Span (UTC)": span, "Clock": report.zone, **report.filters}
    else:
        head["Data"] = scope_text(report)
    head |= {section.title: section.code for section in report.sections if section.code}
    for row, (name, value) in enumerate(head.items(), 1):
        sheet.write_string(row, 0, name)
        sheet.write_string(row, 1, _fitted(value))
    for row, figure in enumerate(report.figures, len(head) + 2):
        sheet.write_string(row, 0, figure.title)
        sheet.write_string(row, 1, format_cell(figure.value, figure.unit))
        sheet.write_string(row, 2, figure.note)
    return len(head) + 1 + (len(report.figures) + 1 if report.figures else 0)


def _sheet(book: Workbook, table: Table, bold: Format, formats: dict[Unit, Format]) -> None:
    sheet = book.add_worksheet(table.name[:NAME_MAX])
    sheet.freeze_panes(1, 0)
    for across, column in enumerate(table.columns):
        title = f"{column.title} (ms)" if column.unit == "ms" else column.title
        sheet.write_string(0, across, title, bold)
        cell_format, longest = formats[column.unit], len(title)
        for down, row in enumerate(table.rows, 1):
            cell = row[across]
            longest = max(longest, len(str(cell)) if isinstance(cell, str) else 10)
            if isinstance(cell, str):
                sheet.write_string(down, across, _fitted(cell), cell_format)
            elif cell is not None:
                sheet.write_number(down, across, cell, cell_format)
        sheet.set_column(across, across, min(WIDTH_MAX, longest + 2))
    if table.rows:
        sheet.autofilter(0, 0, len(table.rows), len(table.columns) - 1)

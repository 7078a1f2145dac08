"""Renders a report as an Excel workbook with a summary sheet and one sheet per table.

Numbers are stored as numbers.
"""

from __future__ import annotations

import io
from typing import Final

import xlsxwriter
from xlsxwriter.format import Format
from xlsxwriter.workbook import Workbook

from analytics.reports.document import Report, Table, Unit
from analytics.reports.wording import format_cell

FORMATS: Final[dict[Unit, str]] = {
    "text": "@",
    "count": "#,##0",
    "share": "0.00%",
    "ms": "#,##0",
    "number": "#,##0.00",
}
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
        _summary(book, report, bold)
        formats = {
            unit: book.add_format({"num_format": pattern}) for unit, pattern in FORMATS.items()
        }
        for table in report.tables():
            _sheet(book, table, bold, formats)
    return sink.getvalue()


def _summary(book: Workbook, report: Report, bold: Format) -> None:
    sheet = book.add_worksheet("summary")
    sheet.set_column(0, 0, 24)
    sheet.set_column(1, 2, WIDTH_MAX)
    sheet.write_string(0, 0, report.title, bold)
    span = f"{report.since} to {report.until}"
    head = {"Summary": report.summary, "Span (UTC)": span, "Clock": report.zone, **report.filters}
    for row, (name, value) in enumerate(head.items(), 1):
        sheet.write_string(row, 0, name)
        sheet.write_string(row, 1, value)
    for row, figure in enumerate(report.figures, len(head) + 2):
        sheet.write_string(row, 0, figure.title)
        sheet.write_string(row, 1, format_cell(figure.value, figure.unit))
        sheet.write_string(row, 2, figure.note)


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
                sheet.write_string(down, across, cell, cell_format)
            elif cell is not None:
                sheet.write_number(down, across, cell, cell_format)
        sheet.set_column(across, across, min(WIDTH_MAX, longest + 2))
    if table.rows:
        sheet.autofilter(0, 0, len(table.rows), len(table.columns) - 1)

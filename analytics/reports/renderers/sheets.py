"""Renders a report as an Excel workbook with a summary sheet and one sheet per table.

Numbers and dates are stored as such. The summary sheet has the charts, which Excel draws itself.
"""

from __future__ import annotations

import io
from contextlib import suppress
from datetime import datetime
from typing import Final

import xlsxwriter
from msgspec.structs import replace
from xlsxwriter.format import Format
from xlsxwriter.image import Image
from xlsxwriter.worksheet import Worksheet

from analytics.reports.document import Cell, Report, ShownFile, Table
from analytics.reports.renderers.sheet_charts import DATA_SHEET, add_charts, title_with_unit
from analytics.reports.wording import local_period, scope_text
from engine.model.saved_query import distinct_names

FORMATS: Final[dict[str, str]] = {
    "text": "@",
    "count": "#,##0",
    "share": "0.00%",
    "ms": "#,##0",
    "bytes": "#,##0",
    "number": "#,##0.00",
    "money": "$#,##0.00",
    "exact": "General",
    "date": "yyyy-mm-dd",
    "time": "yyyy-mm-dd hh:mm:ss",
}
TEXT_MAX: Final = 32_767
"""Maximum length of a cell's text in Excel."""
TRUNCATED: Final = " [truncated]"
WIDTH_MAX: Final = 60
NAME_MAX: Final = 28
"""Excel allows 31 characters in a sheet's name, which may need a number to be unique."""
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
        formats = {
            unit: book.add_format({"num_format": pattern}) for unit, pattern in FORMATS.items()
        }
        free_row = _summary(summary, report, bold, formats)
        names = [
            summary.name,
            DATA_SHEET,
            *(table.name[:NAME_MAX].lower() for table in report.tables()),
        ]
        images = report.images()
        for name, table in zip(distinct_names(names)[2:], report.tables(), strict=True):
            _fill_sheet(sheet := book.add_worksheet(name), table, bold, formats)
            if file := images.get(table.name):
                _add_image(sheet, len(table.rows) + 2, file)
        charts = [
            replace(chart, title=f"{section.title}: {chart.title}") if section.tile else chart
            for section in report.sections
            for chart in section.charts
            if chart.labels
        ]
        add_charts(book, summary, free_row + 1, charts)
    return sink.getvalue()


def _add_image(sheet: Worksheet, row: int, file: ShownFile) -> None:
    try:
        image = Image(io.BytesIO(file.image))
    except Exception:  # a damaged header causes various errors
        sheet.write_string(row, 0, "This image cannot be shown in Excel. Export HTML to see it.")
    else:
        sheet.insert_image(row, 0, image, {"description": file.name})


def _fitted(text: str) -> str:
    return text if len(text) <= TEXT_MAX else text[: TEXT_MAX - len(TRUNCATED)] + TRUNCATED


def _write_cell(
    sheet: Worksheet, row: int, column: int, value: Cell, unit: str, formats: dict[str, Format]
) -> None:
    if unit == "time" and isinstance(value, str):
        with suppress(ValueError):
            moment = datetime.fromisoformat(value).replace(tzinfo=None)
            if moment.year >= 1900:  # Excel has no earlier dates
                sheet.write_datetime(
                    row, column, moment, formats["date" if len(value) == 10 else unit]
                )
                return
    if isinstance(value, str):
        sheet.write_string(row, column, _fitted(value), formats["text"])
    elif value is not None:
        sheet.write_number(row, column, value, formats[unit])


def _summary(sheet: Worksheet, report: Report, bold: Format, formats: dict[str, Format]) -> int:
    """Write the summary sheet, and return its first unused row."""
    sheet.set_column(0, 0, 24)
    sheet.set_column(1, 1, 20)
    sheet.set_column(2, 2, WIDTH_MAX)
    sheet.write_string(0, 0, report.title, bold)
    head = {"Summary": report.summary}
    if report.since:
        since, until = (end.isoformat() for end in local_period(report))
        head |= {"From": since, "Until": until, "Time zone": report.zone, **report.filters}
    else:
        head["Data"] = scope_text(report)
    with_code = (section for section in report.sections if section.code and not section.file)
    head |= {section.title: section.code for section in with_code}
    for row, (name, value) in enumerate(head.items(), 1):
        sheet.write_string(row, 0, name)
        _write_cell(sheet, row, 1, value, "time" if name in ("From", "Until") else "text", formats)
    for row, figure in enumerate(report.figures, len(head) + 2):
        sheet.write_string(row, 0, title_with_unit(figure.title, figure.unit))
        _write_cell(sheet, row, 1, figure.value, figure.unit, formats)
        sheet.write_string(row, 2, figure.note)
    return len(head) + 1 + (len(report.figures) + 1 if report.figures else 0)


def _fill_sheet(sheet: Worksheet, table: Table, bold: Format, formats: dict[str, Format]) -> None:
    sheet.freeze_panes(1, 0)
    for across, column in enumerate(table.columns):
        title = title_with_unit(column.title, column.unit)
        sheet.write_string(0, across, title, bold)
        unit, longest = "time" if column.is_time else column.unit, len(title)
        for down, row in enumerate(table.rows, 1):
            cell = row[across]
            longest = max(longest, len(cell) + 3 * column.is_time if isinstance(cell, str) else 10)
            _write_cell(sheet, down, across, cell, unit, formats)
        sheet.set_column(across, across, min(WIDTH_MAX, longest + 2))
    if table.rows:
        sheet.autofilter(0, 0, len(table.rows), len(table.columns) - 1)

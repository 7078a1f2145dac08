"""The output formats of reports, each with its media type, file suffix and renderer."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import msgspec

from analytics.reports.document import Report
from analytics.reports.parameters import READER_FORMS
from analytics.reports.renderers.html import html
from analytics.reports.renderers.tables import csv, parquet, zip_tables
from engine.core.errors import InvalidDocument, Problem


class RenderedReport(NamedTuple):
    """A rendered report, with the media type and file suffix needed to download it."""

    data: bytes
    media: str
    suffix: str


class ReportFormat(NamedTuple):
    """An output format that holds an entire report."""

    media: str
    render: Callable[[Report], bytes]


def _pdf(report: Report) -> bytes:
    from analytics.reports.renderers.pdf import pdf  # the slowest import of reports

    return pdf(report)


def _xlsx(report: Report) -> bytes:
    from analytics.reports.renderers.sheets import xlsx  # slow import

    return xlsx(report)


ZIP: Final = "application/zip"
DOCUMENT_FORMATS: Final = {
    "json": ReportFormat("application/json", msgspec.json.encode),
    "html": ReportFormat("text/html", html),
    "pdf": ReportFormat("application/pdf", _pdf),
    "xlsx": ReportFormat(
        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", _xlsx
    ),
}
TABLE_FORMATS: Final = {
    "csv": ("text/csv", csv),
    "parquet": ("application/vnd.apache.parquet", parquet),
}


def render(report: Report, form: str, table: str | None = None) -> RenderedReport:
    """Render a report in a format. CSV and Parquet give one table, or a zip of all tables.

    Raises:
        InvalidDocument: the report has no table with that name.
    """
    if form in DOCUMENT_FORMATS:
        output_format = DOCUMENT_FORMATS[form]
        ordered = report.in_reading_order() if form in READER_FORMS else report
        return RenderedReport(output_format.render(ordered), output_format.media, form)
    media, write = TABLE_FORMATS[form]
    tables = {entry.name: entry for entry in report.tables()}
    if table is None:
        return RenderedReport(zip_tables(report, form, write), ZIP, f"{form}.zip")
    if table not in tables:
        reason = f"this report has no table named {table[:60]!r}"
        raise InvalidDocument([Problem("table", reason, "one of " + ", ".join(tables))])
    return RenderedReport(write(tables[table]), media, form)

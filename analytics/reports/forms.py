"""The output formats of reports, each with its media type, file suffix and renderer."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import msgspec

from analytics.reports.document import Report
from analytics.reports.renderers.html import html
from analytics.reports.renderers.tables import csv, parquet, zipped
from engine.core.errors import InvalidDocument, Problem


class Rendered(NamedTuple):
    """A rendered report, with the media type and file suffix needed to download it."""

    data: bytes
    media: str
    suffix: str


class Form(NamedTuple):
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
WHOLE: Final = {
    "json": Form("application/json", msgspec.json.encode),
    "html": Form("text/html", html),
    "pdf": Form("application/pdf", _pdf),
    "xlsx": Form("application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", _xlsx),
}
TABLES: Final = {
    "csv": ("text/csv", csv),
    "parquet": ("application/vnd.apache.parquet", parquet),
}


def render(report: Report, form: str, table: str | None = None) -> Rendered:
    """Render a report in a format. CSV and Parquet give one table, or a zip of all tables.

    Raises:
        InvalidDocument: the report has no table with that name.
    """
    if form in WHOLE:
        output_format = WHOLE[form]
        return Rendered(output_format.render(report), output_format.media, form)
    media, write = TABLES[form]
    tables = {entry.name: entry for entry in report.tables()}
    if table is None:
        return Rendered(zipped(report, form, write), ZIP, f"{form}.zip")
    if table not in tables:
        reason = f"this report has no table named {table[:60]!r}"
        raise InvalidDocument([Problem("table", reason, "one of " + ", ".join(tables))])
    return Rendered(write(tables[table]), media, form)

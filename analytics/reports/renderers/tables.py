"""Renders report tables as CSV and Parquet, with unformatted values for programs."""

from __future__ import annotations

import io
import zipfile
from collections.abc import Callable
from typing import Final

import pyarrow as pa
import pyarrow.parquet as pq

from analytics.reports.document import Report, Table, Unit
from engine.history.export.csv_export import rows_to_csv

_TYPES: Final[dict[Unit, pa.DataType]] = {"text": pa.string(), "count": pa.int64()}


def csv(table: Table) -> bytes:
    """Render a report table as UTF-8 CSV (RFC 4180) with a header row.

    Text that a spreadsheet would run as a formula is prefixed with an apostrophe. Shares are
    fractions and durations are milliseconds.
    """
    return rows_to_csv([[column.name for column in table.columns], *table.rows])


def parquet(table: Table) -> bytes:
    """Render a report table as Parquet, with string, int64 (counts) and double columns."""
    arrays = [
        pa.array([row[index] for row in table.rows], _TYPES.get(column.unit, pa.float64()))
        for index, column in enumerate(table.columns)
    ]
    sink = io.BytesIO()
    names = [column.name for column in table.columns]
    pq.write_table(pa.Table.from_arrays(arrays, names), sink)
    return sink.getvalue()


def zip_tables(report: Report, suffix: str, write: Callable[[Table], bytes]) -> bytes:
    """Return a reproducible zip archive with one file for each table and image of a report."""
    sink = io.BytesIO()
    with zipfile.ZipFile(sink, "w", zipfile.ZIP_DEFLATED) as archive:
        for table in report.tables():
            entry = zipfile.ZipInfo(f"{table.name}.{suffix}")
            entry.compress_type = zipfile.ZIP_DEFLATED
            archive.writestr(entry, write(table))
        for name, file in report.images().items():
            image_suffix = file.media_type.removeprefix("image/").removesuffix("+xml")
            entry = zipfile.ZipInfo(f"{name.removesuffix('.file')}.{image_suffix}")
            archive.writestr(entry, file.image)
    return sink.getvalue()

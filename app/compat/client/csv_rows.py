"""The released import path `app.client.csv_rows`."""

from app.formats.csv_rows import LINE_MAX, NAMES, CsvRows, Line
from engine.core import limits

COLUMNS_MAX = limits.CSV_COLUMNS.maximum

__all__ = ["COLUMNS_MAX", "LINE_MAX", "NAMES", "CsvRows", "Line"]

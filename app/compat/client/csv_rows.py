"""The released import path `app.client.csv_rows`."""

from app.formats.csv_rows import COLUMNS_MAX, LINE_MAX, NAMES, CsvRows, Line

__all__ = ["COLUMNS_MAX", "LINE_MAX", "NAMES", "CsvRows", "Line"]

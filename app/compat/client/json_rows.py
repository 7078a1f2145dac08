"""The released import path `app.client.json_rows`."""

from app.formats.json_rows import flat, row_of, rows_in

__all__ = ["flat", "row_of", "rows_in"]

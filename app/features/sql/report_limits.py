"""The formats in which a query can be exported as a report, with their row limits."""

from __future__ import annotations

from typing import Final

REPORT_ROWS_MAX: Final = {"pdf": 1_000, "xlsx": 10_000, "html": 10_000}

"""The memory limits of all DuckDB databases, which shrink to fit the node's memory budget."""

from __future__ import annotations

from typing import Final

from engine.core.memory_budget import BUDGET

HISTORY_MB: Final = 2000
QUERY_MB: Final = 512
"""The limit of one SQL query or analysis."""
ROW_GROUP_ROWS: Final = 40_960
BATCH_BYTES: Final = 16 << 20
"""How many bytes of large values the history buffers before it writes them."""


def memory_limit(wanted_mb: int) -> str:
    """Return DuckDB's `memory_limit` setting for a database that could use `wanted_mb`."""
    return f"{BUDGET.database_mb(wanted_mb)}MB"


def rows_that_fit(rows: int) -> int:
    """Scale a number of rows that the history processes at once to its memory limit."""
    return rows * BUDGET.database_mb(HISTORY_MB) // HISTORY_MB


def parquet_options() -> str:
    """Return the options with which the history writes Parquet."""
    return (
        f"FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE {rows_that_fit(ROW_GROUP_ROWS)}, "
        f"ROW_GROUP_SIZE_BYTES {rows_that_fit(4 * BATCH_BYTES)}"
    )

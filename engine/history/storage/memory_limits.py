"""The memory limits of all DuckDB databases, which shrink to fit a container's limit."""

from __future__ import annotations

from functools import cache
from typing import Final

from engine.core.system.memory import cgroup_memory

HISTORY_MB: Final = 2000
QUERY_MB: Final = 512
"""The limit of one SQL query or analysis."""
MINIMUM_MB: Final = 128
CONTAINER_SHARE: Final = 0.25
"""The share of one database, which leaves room for the history, two queries and the node itself."""
ROW_GROUP_ROWS: Final = 40_960


def memory_limit(wanted_mb: int) -> str:
    """Return DuckDB's `memory_limit` setting for a database that could use `wanted_mb`."""
    return f"{_fit(wanted_mb)}MB"


def rows_that_fit(rows: int) -> int:
    """Scale a number of rows that the history processes at once to its memory limit."""
    return rows * _history_mb() // HISTORY_MB


def parquet_options() -> str:
    """Return the options with which the history writes Parquet."""
    return f"FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE {rows_that_fit(ROW_GROUP_ROWS)}"


@cache
def _history_mb() -> int:
    return _fit(HISTORY_MB)


def _fit(wanted_mb: int) -> int:
    least_mb = max(MINIMUM_MB, wanted_mb // 8)
    shares = [max(least_mb, int(limit * CONTAINER_SHARE / 1e6)) for limit, _ in cgroup_memory()]
    return min([wanted_mb, *shares])

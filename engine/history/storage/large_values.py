"""Keeps large inputs and outputs from exhausting the history's memory.

DuckDB loads up to 2,048 consecutive values of a row group at once, and a checkpoint that runs out
of memory invalidates the database. Large values must therefore stay in small row groups.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import duckdb

from engine.core.memory_budget import BUDGET
from engine.history.storage.memory_limits import BATCH_BYTES, HISTORY_MB
from engine.history.storage.row_values import Row
from engine.history.storage.schema import (
    RUN_CONTEXT_PARTS,
    RUN_CONTEXTS,
    WORKFLOW_RECORDS,
    WORKFLOW_STEPS,
    Table,
)

VALUE_TABLES: Final = (RUN_CONTEXTS, RUN_CONTEXT_PARTS, WORKFLOW_STEPS, WORKFLOW_RECORDS)
LARGE_ROW_BYTES: Final = 16 << 10
EARLY_ROWS_MARKER: Final = "early rows"
"""Marker in the `derived` table for a log entry that has rows committed before its watermark."""
_HAS_LARGE_VALUES: Final = """
SELECT sum(size) > $bytes FROM (
    SELECT count, stats.total_string_length::BIGINT AS size FROM pragma_storage_info($table)
) WHERE size / count * 2048 > $bytes
"""


class BoundedRows(list[Row]):
    """A table's new rows, which are passed to `flush` whenever they outgrow one batch."""

    def __init__(self, flush: Callable[[list[Row]], None]):
        self._flush, self._size = flush, 0

    def append(self, row: Row) -> None:
        if self._size >= BATCH_BYTES:
            self._flush(self)
            self.clear()
            self._size = 0
        self._size += sum(len(value) for value in row if isinstance(value, str))
        super().append(row)


def has_large_values(db: duckdb.DuckDBPyConnection, table: Table) -> bool:
    """Return whether 2,048 values of a table could take an eighth of the history's memory."""
    values = {"table": table.name, "bytes": BUDGET.database_mb(HISTORY_MB) * 1_000_000 // 8}
    return table in VALUE_TABLES and bool(db.execute(_HAS_LARGE_VALUES, values).fetchall()[0][0])


def configure_merges(db: duckdb.DuckDBPyConnection) -> None:
    """Let checkpoints merge row groups, as they do by default, unless those might not fit."""
    tasks = 0 if any(has_large_values(db, table) for table in VALUE_TABLES) else 100
    db.execute(f"SET GLOBAL max_vacuum_tasks = {tasks}")


def batch_end(db: duckdb.DuckDBPyConnection, after: int, upto: int) -> int:
    """Return the log entry at which the large values after `after` fill two batches, or `upto`."""
    for table in VALUE_TABLES:
        if has_large_values(db, table):
            size = " + ".join(f"coalesce(strlen({name}::TEXT), 0)" for name in table.names)
            [(upto,)] = db.execute(
                f"SELECT coalesce(min(raft_index), $upto) FROM (SELECT raft_index FROM "  # noqa: S608  # trusted names
                f"(SELECT raft_index, sum({size}) AS size FROM {table.name} "
                "WHERE raft_index > $after AND raft_index <= $upto GROUP BY raft_index) "
                f"QUALIFY sum(size) OVER (ORDER BY raft_index) > {2 * BATCH_BYTES})",
                {"after": after, "upto": upto},
            ).fetchall()
    return upto


def discard_early_rows(db: duckdb.DuckDBPyConnection, watermark: int) -> None:
    """Delete the rows of an interrupted write, which is going to be repeated."""
    marked = "SELECT max(idx) FROM derived WHERE name = ?"
    if upto := db.execute(marked, [EARLY_ROWS_MARKER]).fetchall()[0][0]:
        for table in VALUE_TABLES:
            delete = f"DELETE FROM {table.name} WHERE raft_index > ? AND raft_index <= ?"  # noqa: S608  # trusted table names
            db.execute(delete, [watermark, upto])
        db.execute("DELETE FROM derived WHERE name = ?", [EARLY_ROWS_MARKER])

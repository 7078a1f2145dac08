"""Shrinks the history's database file after rows were deleted."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from engine.history.storage.large_values import VALUE_TABLES, has_large_values

if TYPE_CHECKING:
    from engine.history.export.exportable import Exportable

PASSES_MAX: Final = 3
_TABLES: Final = """
SELECT table_name, sql FROM duckdb_tables() WHERE database_name = 'h' AND NOT temporary
ORDER BY estimated_size
"""
_FREE_SHARE: Final = """
SELECT free_blocks / greatest(total_blocks, 1) FROM pragma_database_size() WHERE database_name = 'h'
"""


def compact(history: Exportable) -> None:
    """Copy each table into the file's first free blocks, so that DuckDB can cut off the rest.

    Readers are not disturbed, but new rows wait while a table is copied. A table with large values
    is left in place, because its copy would have larger row groups.
    """
    for number in range(PASSES_MAX):
        with history.cursor() as db:
            large = {table.name for table in VALUE_TABLES if has_large_values(db, table)}
            tables = [row for row in db.execute(_TABLES).fetchall() if row[0] not in large]
            if number and db.execute(_FREE_SHARE).fetchall()[0][0] < 0.2:
                return
        for name, definition in tables:
            with history.derived_tables.pause_for_reset(), history.exclusive_transaction() as db:
                db.execute(f"ALTER TABLE {name} RENAME TO compacted")
                db.execute(definition)
                db.execute(f"INSERT INTO {name} FROM compacted")
                db.execute("DROP TABLE compacted")

"""Rewrites a table's exported files after its rows have changed or it gains columns."""

from __future__ import annotations

import logging
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

import duckdb

from engine.history.export.segments import day_folders, read_day, segment_path
from engine.history.storage.schema import Table

REWRITE_MARKER_PREFIX: Final = "renew "
"""Prefix of the marker in the `derived` table for a table or day whose export must be rewritten."""
DELETED_FOLDER_PREFIX: Final = "gone-"
"""Name prefix of an export folder that is being deleted."""
ParquetWriterFunction = Callable[[duckdb.DuckDBPyConnection, str, Path], None]
_log = logging.getLogger(__name__)


def mark_for_rewrite(db: duckdb.DuckDBPyConnection, table: str, day: str = "") -> None:
    """Mark the exported files of a table, or of one of its days, to be rewritten."""
    # Marks are numbered, so that one made while the files are being written is not lost.
    db.execute(
        "INSERT INTO derived SELECT $name, coalesce(max(idx), 0) + 1 FROM derived "
        "WHERE name = $name",
        {"name": f"{REWRITE_MARKER_PREFIX}{table} {day}".rstrip()},
    )


def rewrite_marked_exports(
    db: duckdb.DuckDBPyConnection,
    export_dir: Path,
    tables: Iterable[Table],
    copy: ParquetWriterFunction,
) -> None:
    """Rewrite the marked export files. A crash leaves the mark, so the next round retries."""
    marks = db.execute(
        "SELECT name, max(idx) FROM derived WHERE starts_with(name, ?) GROUP BY name",
        [REWRITE_MARKER_PREFIX],
    ).fetchall()
    by_name = {table.name: table for table in tables}
    for name, number in sorted(marks):
        table, _, day = name.removeprefix(REWRITE_MARKER_PREFIX).partition(" ")
        if table in by_name:
            for folder in day_folders(export_dir, table):
                if not day or folder.name == f"d={day}":
                    _rewrite_day(db, export_dir, by_name[table], folder, copy)
            db.execute("DELETE FROM derived WHERE name = ? AND idx <= ?", [name, number])
            _log.info("rewrote the exported files of the table %s", name)


def _rewrite_day(
    db: duckdb.DuckDBPyConnection,
    export_dir: Path,
    table: Table,
    folder: Path,
    copy: ParquetWriterFunction,
) -> None:
    """Replace a day's exported files with a single file, or with none if no rows remain."""
    live, _ = read_day(folder)
    if not live:
        return
    # trusted table names
    any_row_query = f"SELECT 1 FROM {table.name} WHERE recorded_at::DATE = ?::DATE LIMIT 1"  # noqa: S608
    if not db.execute(any_row_query, [folder.name[2:]]).fetchone():
        deleted = folder.with_name(
            f"{DELETED_FOLDER_PREFIX}{folder.name}"
        )  # so readers see the whole day or none
        folder.rename(deleted)
        shutil.rmtree(deleted)
        return
    day, first, last = folder.name[2:], live[0].first, live[-1].last
    path = segment_path(export_dir, table.name, day, first, last)
    copy(
        db,
        f"SELECT {', '.join(table.names)} FROM {table.name} "  # noqa: S608  # trusted table names
        f"WHERE recorded_at::DATE = DATE '{day}' AND raft_index BETWEEN {first} AND {last} "
        "ORDER BY raft_index, raft_pos",
        path,
    )
    for segment in live:
        if segment.path != path:
            segment.path.unlink(missing_ok=True)

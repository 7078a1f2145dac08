"""Writes the exported files of a table anew, where its rows were changed or have new columns."""

from __future__ import annotations

import logging
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

import duckdb

from engine.history.schema import Table
from engine.history.segments import days, read_day, segment_path

MARK: Final = "renew "
"""Begins a name in the table `derived`: the table behind it, or its day, is to be written anew."""
GONE: Final = "gone-"
"""Begins the name of a folder that is being deleted."""
Copy = Callable[[duckdb.DuckDBPyConnection, str, Path], None]
_log = logging.getLogger(__name__)


def renew_later(db: duckdb.DuckDBPyConnection, table: str, day: str = "") -> None:
    """Have the exporter write the files of a table anew, or those of a day."""
    # Marks are numbered, so that one made while the files are being written is not lost.
    db.execute(
        "INSERT INTO derived SELECT $name, coalesce(max(idx), 0) + 1 FROM derived "
        "WHERE name = $name",
        {"name": f"{MARK}{table} {day}".rstrip()},
    )


def renew(
    db: duckdb.DuckDBPyConnection, export_dir: Path, tables: Iterable[Table], copy: Copy
) -> None:
    """Write what is marked; a crash leaves the mark, and the next round begins with it again."""
    marks = db.execute(
        "SELECT name, max(idx) FROM derived WHERE starts_with(name, ?) GROUP BY name", [MARK]
    ).fetchall()
    known = {table.name: table for table in tables}
    for name, number in sorted(marks):
        table, _, day = name.removeprefix(MARK).partition(" ")
        if table in known:
            for folder in days(export_dir, table):
                if not day or folder.name == f"d={day}":
                    _renew_day(db, export_dir, known[table], folder, copy)
            db.execute("DELETE FROM derived WHERE name = ? AND idx <= ?", [name, number])
            _log.info("the exported files of the table %s were written anew", name)


def _renew_day(
    db: duckdb.DuckDBPyConnection, export_dir: Path, table: Table, folder: Path, copy: Copy
) -> None:
    """One file takes the place of all of a day, and none where no rows are left."""
    live, _ = read_day(folder)
    if not live:
        return
    left = f"SELECT 1 FROM {table.name} WHERE recorded_at::DATE = ?::DATE LIMIT 1"  # noqa: S608  # our own names
    if not db.execute(left, [folder.name[2:]]).fetchone():
        gone = folder.with_name(f"{GONE}{folder.name}")  # a reader sees all of a day, or nothing
        folder.rename(gone)
        shutil.rmtree(gone)
        return
    day, first, last = folder.name[2:], live[0].first, live[-1].last
    path = segment_path(export_dir, table.name, day, first, last)
    copy(
        db,
        f"SELECT {', '.join(table.names)} FROM {table.name} "  # noqa: S608  # our own names
        f"WHERE recorded_at::DATE = DATE '{day}' AND raft_index BETWEEN {first} AND {last} "
        "ORDER BY raft_index, raft_pos",
        path,
    )
    for segment in live:
        if segment.path != path:
            segment.path.unlink(missing_ok=True)

"""Writes, merges and rebuilds the export's files, and keeps their manifest up to date."""

from __future__ import annotations

import logging
import shutil
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import duckdb

from engine.core.files import atomic_path
from engine.history.audit.passwords import readable_audit
from engine.history.export.manifest import (
    ExportedFile,
    current_files,
    read_manifest,
    write_manifest,
)
from engine.history.export.segments import day_folders, paths_on_disk, segment_path
from engine.history.storage.large_values import has_large_values
from engine.history.storage.memory_limits import parquet_options
from engine.history.storage.schema import AUDIT, Table
from engine.model.parameter import quote_literal

REWRITE_MARKER_PREFIX: Final = "renew "
"""Prefix of the marker in the `derived` table for a table or day whose export must be rewritten."""
DELETED_FOLDER_PREFIX: Final = "gone-"
"""Name prefix of an export folder that is being deleted."""
PARQUET_OPTIONS: Final = "COMPRESSION_LEVEL 1"
"""Level 1 is faster than the default, and its files of history rows are no larger."""
NEW_SEGMENT_OPTIONS: Final = f"{PARQUET_OPTIONS}, DICTIONARY_SIZE_LIMIT 0"
"""Dictionaries take time and save no space in a small segment. A merge adds them."""
_log = logging.getLogger(__name__)


def mark_for_rewrite(db: duckdb.DuckDBPyConnection, table: str, day: str = "") -> None:
    """Mark the exported files of a table, or of one of its days, to be rewritten."""
    # Marks are numbered, so that one made while the files are being written is not lost.
    db.execute(
        "INSERT INTO derived SELECT $name, coalesce(max(idx), 0) + 1 FROM derived "
        "WHERE name = $name",
        {"name": f"{REWRITE_MARKER_PREFIX}{table} {day}".rstrip()},
    )


def write_parquet(
    db: duckdb.DuckDBPyConnection, source: str, path: Path, options: str = PARQUET_OPTIONS
) -> int:
    """Create or replace a file with the result of a query, and return its number of rows."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_path(path, fsync=True) as temporary:
        target = quote_literal(str(temporary))
        result = db.execute(f"COPY ({source}) TO {target} ({parquet_options()}, {options})")
        return int(result.fetchall()[0][0])


class ExportedTable:
    """The exported files of one table. Only the exporter's thread may use it.

    `upto` is always the last exported log entry.
    """

    def __init__(self, export_dir: Path, table: Table):
        self.table = table
        self._root = export_dir
        self._columns = ", ".join(table.names)
        self.days: dict[str, list[ExportedFile]] = {}
        listed = read_manifest(export_dir, table.name)
        self._is_listed = listed is not None
        for file in listed or ():
            self.days.setdefault(file.day, []).append(file)

    def files(self) -> Iterator[ExportedFile]:
        return (file for day in sorted(self.days) for file in self.days[day])

    def adopt(self, db: duckdb.DuckDBPyConnection, upto: int) -> None:
        """Make a manifest of the files that have none, such as those of an earlier release."""
        if self._is_listed:
            return
        for path in paths_on_disk(self._root, self.table.name):
            with suppress(duckdb.Error, OSError):  # `rebuild_incomplete` replaces such a file
                ((rows,),) = db.execute(
                    "SELECT count(*) FROM read_parquet(?)", [str(path)]
                ).fetchall()
                file = ExportedFile.of(self._root, path, rows)
                self.days.setdefault(file.day, []).append(file)
        self._is_listed = True
        if self.table is AUDIT and upto:  # its files are evidence, so they are not taken on trust
            self.rebuild_incomplete(db, upto, also_equal=True)
        self._save()

    def append(self, db: duckdb.DuckDBPyConnection, day: str, after: int, upto: int) -> None:
        """Export a day's rows of the log entries after `after`."""
        path = segment_path(self._root, self.table.name, day, after + 1, upto)
        rows = write_parquet(db, self._select(db, day, after + 1, upto), path, NEW_SEGMENT_OPTIONS)
        self._set_day(day, [*self.days.get(day, ()), ExportedFile.of(self._root, path, rows)])

    def merge(self, db: duckdb.DuckDBPyConnection, day: str, count: int, upto: int) -> None:
        """Replace a day's latest files with one."""
        chosen = self.days[day][-count:]
        if not all(file.is_intact(self._root, thorough=True) for file in chosen):
            self.rebuild(db, day, upto)
            return
        paths = ", ".join(quote_literal(str(self._root / file.name)) for file in chosen)
        first, last = chosen[0].segment.first, chosen[-1].segment.last
        path = segment_path(self._root, self.table.name, day, first, last)
        # The files are read in this order, which is that of the log. Trusted column names.
        rows = write_parquet(db, f"SELECT {self._columns} FROM read_parquet([{paths}])", path)  # noqa: S608
        self._set_day(day, [*self.days[day], ExportedFile.of(self._root, path, rows)])

    def rebuild(self, db: duckdb.DuckDBPyConnection, day: str, upto: int) -> None:
        """Replace a day's files with one from the database, or with none if it has no rows."""
        query = f"SELECT min(raft_index), max(raft_index) FROM ({self._select(db, day, 0, upto)})"  # noqa: S608  # trusted SQL
        ((first, last),) = db.execute(query).fetchall()
        if first is None:
            self._set_day(day, [])
            return
        segments = [file.segment for file in self.days.get(day, ())]
        first, last = (
            min([first, *(s.first for s in segments)]),
            max([last, *(s.last for s in segments)]),
        )
        path = segment_path(self._root, self.table.name, day, first, last)
        order = "" if has_large_values(db, self.table) else " ORDER BY raft_index, raft_pos"
        rows = write_parquet(db, self._select(db, day, first, last) + order, path)
        self._set_day(day, [ExportedFile.of(self._root, path, rows)])

    def rebuild_incomplete(
        self, db: duckdb.DuckDBPyConnection, upto: int, *, also_equal: bool = False
    ) -> None:
        """Rebuild the days that have fewer rows than the database.

        A day with more rows is left alone, because it may be the last copy of them.
        """
        exported = Counter[str]()
        for file in self.files():
            exported[file.day] += file.rows
        query = (
            f"SELECT recorded_at::DATE AS day, count(*) FROM {self.table.name} "  # noqa: S608  # trusted SQL
            "WHERE raft_index <= ? GROUP BY day"
        )
        for day, rows in db.execute(query, [upto]).fetchall():
            if exported[str(day)] < rows + also_equal:
                self.rebuild(db, str(day), upto)

    def damaged_days(self, to_hash: Callable[[ExportedFile], bool]) -> set[str]:
        """Return the days of which a file is missing or altered. Also restore a lost manifest."""
        if read_manifest(self._root, self.table.name) is None:
            self._save()
        damaged = [
            file for file in self.files() if not file.is_intact(self._root, thorough=to_hash(file))
        ]
        for file in damaged:
            _log.warning("an exported file is missing or altered: %s", file.name)
        return {file.day for file in damaged}

    def discard_after(self, upto: int) -> None:
        """Forget and delete the files of later log entries, and whatever a crash left behind."""
        for folder in day_folders(self._root, self.table.name):
            self.days.setdefault(folder.name[2:], [])
        for day, files in [*self.days.items()]:
            kept = [file for file in files if file.segment.first <= upto]
            self._set_day(day, kept)

    def _select(self, db: duckdb.DuckDBPyConnection, day: str, first: int, last: int) -> str:
        rows = (
            f"raft_index BETWEEN {int(first)} AND {int(last)} AND recorded_at::DATE = DATE '{day}'"
        )
        source = readable_audit(db, rows) if self.table is AUDIT else self.table.name
        # Rows are stored in log order, and DuckDB preserves it without a sort. Trusted SQL.
        return f"SELECT {self._columns} FROM {source} WHERE {rows}"  # noqa: S608

    def _set_day(self, day: str, files: Sequence[ExportedFile]) -> None:
        """List a day's files, and delete its others at once, so that no reader sees duplicates."""
        files = current_files(files)
        if files != self.days.get(day, []):
            self.days[day] = files
            self._save()
        folder = self._root / self.table.name / f"d={day}"
        if files:
            for path in {*folder.glob("seg-*.parquet")} - {
                self._root / file.name for file in files
            }:
                path.unlink(missing_ok=True)
            return
        self.days.pop(day, None)
        if folder.exists():  # renamed first, so that readers see the whole day or none of it
            shutil.rmtree(folder.rename(folder.with_name(f"{DELETED_FOLDER_PREFIX}{folder.name}")))

    def _save(self) -> None:
        write_manifest(self._root, self.table.name, self.files())


def rewrite_marked(
    db: duckdb.DuckDBPyConnection, tables: dict[str, ExportedTable], upto: int
) -> None:
    """Rewrite the marked export files. A crash leaves the mark, so the next round retries."""
    marks = db.execute(
        "SELECT name, max(idx) FROM derived WHERE starts_with(name, ?) GROUP BY name",
        [REWRITE_MARKER_PREFIX],
    ).fetchall()
    for name, number in sorted(marks):
        table, _, marked_day = name.removeprefix(REWRITE_MARKER_PREFIX).partition(" ")
        if table in tables:
            for day in [*tables[table].days]:
                if marked_day in ("", day):
                    tables[table].rebuild(db, day, upto)
            db.execute("DELETE FROM derived WHERE name = ? AND idx <= ?", [name, number])
            _log.info("rewrote the exported files of the table %s", name)

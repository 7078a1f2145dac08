"""How far back a question reaches: the days of old attempts that it would read.

DuckDB's own plan says so, of a table that has an empty file for each day.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import duckdb
import orjson

from engine.history.schema import ATTEMPTS

EMPTY: Final = "none.csv"
_SCAN: Final = "READ_CSV"
"""The only such scan in a plan: all else is Parquet, and people name no files."""


def empty_files(folder: Path, days: list[str]) -> list[Path]:
    """The empty file of each day, as it was left by `leave_empty`."""
    return [folder / f"d={day}" / EMPTY for day in days]


def leave_empty(folder: Path, day: str) -> None:
    """Leave an empty file for a day."""
    (file,) = empty_files(folder, [day])
    file.parent.mkdir(parents=True, exist_ok=True)
    file.touch()


def publish_empty(db: duckdb.DuckDBPyConnection, files: list[Path]) -> None:
    """Have the table `attempts` be those files."""
    names = ", ".join("'" + str(file).replace("'", "''") + "'" for file in files)
    columns = ", ".join(f'x::{column.type} AS "{column.name}"' for column in ATTEMPTS.columns)
    db.execute(
        f"CREATE OR REPLACE TEMP VIEW attempts AS SELECT {columns}, d "  # noqa: S608  # our own names
        f"FROM read_csv([{names}], "
        "columns={'x': 'VARCHAR'}, auto_detect=false, delim=',', quote='', escape='', "
        "new_line='\\n', hive_partitioning=true, hive_types={'d': DATE})"
    )


def days_read(
    db: duckdb.DuckDBPyConnection, question: str, values: dict[str, Any], days: list[str]
) -> list[str]:
    """Those of the published days that a question would read."""
    row = db.execute(f"EXPLAIN (FORMAT json)\n{question}", values).fetchone()
    found: set[str] = set()
    for scan in (scan for node in orjson.loads(row[1] if row else "[]") for scan in _scans(node)):
        found.update(_kept(db, scan, days))
    return sorted(found)


def _scans(node: dict[str, Any]) -> Iterator[dict[str, Any]]:
    if node["name"].strip().startswith(_SCAN):
        yield node.get("extra_info", {})
    for child in node["children"]:
        yield from _scans(child)


def _kept(db: duckdb.DuckDBPyConnection, scan: dict[str, Any], days: list[str]) -> list[str]:
    """The days that pass the filter of a scan; all where it cannot be said for sure."""
    condition = scan.get("File Filters")
    if not condition:
        return days
    text = condition if isinstance(condition, str) else " AND ".join(condition)
    try:
        rows = db.execute(
            f"SELECT d::VARCHAR FROM (SELECT unnest($days::DATE[]) AS d) WHERE {text}",  # noqa: S608  # of a question that was let in
            {"days": days},
        ).fetchall()
    except duckdb.Error:
        return days
    is_sure = str(scan.get("Scanning Files", "")).startswith(f"{len(rows)}/")
    return [day for (day,) in rows] if is_sure else days

"""Determines which days of attempts in cold storage a SQL query would read.

The query is planned against a table with one empty placeholder file for each day, and DuckDB's plan
shows which files it would scan.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import duckdb
import orjson

from engine.history.storage.schema import ATTEMPTS, DAY
from engine.model.parameter import quote_literal

EMPTY: Final = "none.csv"
_SCAN: Final = "READ_CSV"
"""Plan operator that scans the placeholders.

All other files are Parquet.
"""


def placeholder_files(folder: Path, days: list[str]) -> list[Path]:
    """Return the paths of the empty files that stand in for these days in query planning."""
    return [folder / f"d={day}" / EMPTY for day in days]


def create_placeholder(folder: Path, day: str) -> None:
    """Create the empty placeholder file that lets queries on a cold storage day be planned."""
    (file,) = placeholder_files(folder, [day])
    file.parent.mkdir(parents=True, exist_ok=True)
    file.touch()


def scans_attempts(db: duckdb.DuckDBPyConnection, query: str, values: dict[str, Any]) -> bool:
    """Return whether a statement that cannot be planned needs the rows of `attempts`."""
    columns = ", ".join(f"error('')::{c.type} AS \"{c.name}\"" for c in (*ATTEMPTS.columns, DAY))
    db.execute(f"CREATE OR REPLACE VIEW attempts AS SELECT {columns} WHERE error('')")
    try:
        db.execute(query, values).fetchall()
    except duckdb.Error:
        return True
    return False


def _publish_placeholders(db: duckdb.DuckDBPyConnection, files: list[str]) -> None:
    """Define the `attempts` view over the empty placeholder files, for query planning."""
    names = ", ".join(map(quote_literal, files))
    columns = ", ".join(f'x::{column.type} AS "{column.name}"' for column in ATTEMPTS.columns)
    db.execute(
        # trusted table names
        f"CREATE OR REPLACE VIEW attempts AS SELECT {columns}, d "  # noqa: S608
        f"FROM read_csv([{names}], "
        "columns={'x': 'VARCHAR'}, auto_detect=false, delim=',', quote='', escape='', "
        "new_line='\\n', hive_partitioning=true, hive_types={'d': DATE})"
    )


def days_read(
    db: duckdb.DuckDBPyConnection,
    query: str,
    values: dict[str, Any],
    days: list[str],
    placeholders: list[str],
) -> list[str]:
    """Return those of the given days whose attempts a SQL query would read."""
    _publish_placeholders(db, placeholders)
    row = db.execute(f"EXPLAIN (FORMAT json)\n{query}", values).fetchone()
    scanned: set[str] = set()
    for scan in (scan for node in orjson.loads(row[1] if row else "[]") for scan in _scans(node)):
        scanned.update(_days_scanned(db, scan, days))
    return sorted(scanned)


def _scans(node: dict[str, Any]) -> Iterator[dict[str, Any]]:
    if node["name"].strip().startswith(_SCAN):
        yield node.get("extra_info", {})
    for child in node["children"]:
        yield from _scans(child)


def _days_scanned(
    db: duckdb.DuckDBPyConnection, scan: dict[str, Any], days: list[str]
) -> list[str]:
    """Return the days that pass a scan's file filter, or all days if that is uncertain."""
    condition = scan.get("File Filters")
    if not condition:
        return days
    text = condition if isinstance(condition, str) else " AND ".join(condition)
    try:
        rows = db.execute(
            # from the query's own plan
            f"SELECT d::VARCHAR FROM (SELECT unnest($days::DATE[]) AS d) WHERE {text}",  # noqa: S608
            {"days": days},
        ).fetchall()
    except duckdb.Error:
        return days
    is_sure = str(scan.get("Scanning Files", "")).startswith(f"{len(rows)}/")
    return [day for (day,) in rows] if is_sure else days

"""Gives each SQL query a DuckDB cursor on which its tables hold only what the caller may read.

A view with a filter cannot hide rows. DuckDB keeps statistics of the rows below the filter, plans
with them, and may evaluate the user's expressions on them. So a query on a table with hidden rows
runs in a second database that cannot read the exported files. It receives the visible rows as Arrow
streams, which the first database produces with SQL that contains nothing from the user.

All views are temporary, so nothing of one query is left for the next.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import duckdb
import pyarrow as pa

from engine.history.export.snapshots import table_paths
from engine.history.retention.cold_cache import FOLDER, NONE
from engine.history.sandbox.imported_segments import DAY_OF_RUN, ImportedSegments
from engine.history.storage.memory_limits import memory_limit
from engine.history.storage.schema import ATTEMPTS, DAY, EXECUTIONS, JOBS, STEPS, STORED, Table
from engine.history.storage.sqlfiles import quote_literal, sql

TABLES: Final = {
    **{table.name: Table(table.name, "", (*table.columns, DAY)) for table in STORED},
    JOBS.name: JOBS,
}
"""The published tables that are read from files. `steps` is a view of `attempts`."""
PUBLISHED: Final = frozenset({*TABLES, STEPS.name})
STREAM_BATCH_ROWS: Final = 8192


class PublishedTables:
    """The DuckDB databases in which one SQL worker runs users' queries.

    Args:
        export_dir: the folder of the exported segments.
        seconds_max: the time limit of a query.
        memory_mb: the memory limit of each database.
    """

    def __init__(self, export_dir: Path, seconds_max: float, memory_mb: int) -> None:
        self._export_dir = export_dir
        self._connect = partial(_connect, seconds_max=seconds_max, memory_mb=memory_mb)
        self._files = self._connect(export_dir)
        self._imported = ImportedSegments(self._files)
        self._isolated: duckdb.DuckDBPyConnection | None = None

    def close(self) -> None:
        """Close the SQL worker's databases."""
        self._files.close()
        if self._isolated is not None:
            self._isolated.close()

    @contextmanager
    def cursor(
        self,
        names: frozenset[str] = frozenset(),
        conditions: Mapping[str, str] | None = None,
        older: Sequence[Path] = (),
        snapshot: Mapping[str, Sequence[str]] | None = None,
    ) -> Iterator[duckdb.DuckDBPyConnection]:
        """Provide a DuckDB cursor that has the named tables and no others.

        Args:
            names: the published tables to provide.
            conditions: the SQL condition for the visible rows of each table; None if all are
                visible.
            older: files with attempts that were fetched from cold storage.
            snapshot: the files of each of the `tables_read`, instead of the current ones.
        """

        def select(name: str) -> str:
            paths = (
                [*map(Path, snapshot[name])] if snapshot else table_paths(self._export_dir, name)
            )
            return self._select(name, [*older, *paths] if name == ATTEMPTS.name else paths)

        stored = _stored(names)
        sources = {name: select(name) for name in stored}
        with ExitStack() as stack:
            if conditions is None or all(conditions[name] == "true" for name in stored):
                cursor = stack.enter_context(self._files.cursor())
            else:
                cursor = stack.enter_context(self._isolated_database().cursor())
                for name in stored:
                    visible = _filter(sources[name], conditions[name], select)
                    sources[name] = _stream(cursor, TABLES[name], self._reader(visible, stack))
            for name, source in sources.items():
                cursor.execute(f"CREATE TEMP VIEW {name} AS {source}")
            if STEPS.name in names:
                cursor.execute(f"CREATE TEMP VIEW steps AS {sql(STEPS.name)}")
            yield cursor

    def _isolated_database(self) -> duckdb.DuckDBPyConnection:
        """Return the DuckDB database for callers who may see only some rows.

        The only files that it can read are empty placeholders.
        """
        if self._isolated is None:
            self._isolated = self._connect(self._export_dir / FOLDER / NONE)
        return self._isolated

    def _select(self, name: str, paths: Sequence[Path]) -> str:
        """Return the query for all rows of a history table, from its exported Parquet files."""
        table = TABLES[name]
        options = "" if table is JOBS else ", hive_partitioning=true, hive_types={'d': DATE}"
        if not paths:
            nulls = ", ".join(f'NULL::{column.type} AS "{column.name}"' for column in table.columns)
            return f"SELECT {nulls} WHERE false"
        start, end = self._imported.span(paths) if name == EXECUTIONS.name else (0, 0)
        selects = []
        for part, has_imports in (
            (paths[:start], False),
            (paths[start:end], True),
            (paths[end:], False),
        ):
            files = ", ".join(quote_literal(str(path)) for path in part)
            source = f"read_parquet([{files}]{options})"
            if table is JOBS:  # just after an upgrade, the file may lack a column
                source = f"(FROM {source} UNION ALL BY NAME {self._select(name, ())})"
            if has_imports:
                source = f"(SELECT * REPLACE ({DAY_OF_RUN} AS d) FROM {source})"  # noqa: S608  # trusted SQL
            if part:
                selects.append(f"SELECT {_columns(table)} FROM {source}")  # noqa: S608  # trusted SQL
        return " UNION ALL ".join(selects)

    def _reader(
        self, query: str, stack: ExitStack
    ) -> Callable[[Sequence[str]], pa.RecordBatchReader]:
        """Return a function that streams some columns of a query until `stack` is closed."""

        def read(columns: Sequence[str]) -> pa.RecordBatchReader:
            cursor = stack.enter_context(self._files.cursor())
            names = ", ".join(f'"{name}"' for name in columns)
            # trusted SQL
            return cursor.sql(f"SELECT {names} FROM ({query})").to_arrow_reader(STREAM_BATCH_ROWS)  # noqa: S608

        return read


def tables_read(names: frozenset[str], conditions: Mapping[str, str] | None) -> set[str]:
    """Return the tables whose files a cursor with these tables and conditions reads."""
    stored = _stored(names)
    if conditions and any(EXECUTIONS.name in conditions[name] for name in stored):
        stored.add(EXECUTIONS.name)
    return stored


def _stored(names: frozenset[str]) -> set[str]:
    return {ATTEMPTS.name if name == STEPS.name else name for name in names}


def _filter(source: str, condition: str, select: Callable[[str], str]) -> str:
    """Return the query for the rows that meet a condition, which may refer to `executions`."""
    query = f"FROM ({source}) WHERE {condition}"
    if EXECUTIONS.name in condition:
        return f"WITH executions AS ({select(EXECUTIONS.name)}) {query}"
    return query


def _stream(
    cursor: duckdb.DuckDBPyConnection,
    table: Table,
    read: Callable[[Sequence[str]], pa.RecordBatchReader],
) -> str:
    """Register a stream of the table's rows with the cursor, and return the query that reads it."""
    from engine.history.sandbox.row_stream import RowStream  # slow to import

    name = f"visible_{table.name}"
    cursor.register(name, RowStream(table.arrow, read))
    # OFFSET keeps DuckDB from passing the user's filters to the stream.
    return f"SELECT {_columns(table)} FROM {name} OFFSET 0"  # noqa: S608  # trusted table names


def _columns(table: Table) -> str:
    """Return the select list of a table. JSON needs a cast, because Arrow carries it as text."""
    return ", ".join(
        f'"{column.name}"::JSON AS "{column.name}"' if column.type == "JSON" else f'"{column.name}"'
        for column in table.columns
    )


def _connect(folder: Path, seconds_max: float, memory_mb: int) -> duckdb.DuckDBPyConnection:
    """Open an in-memory database with a locked configuration that can read only one folder."""
    db = duckdb.connect(
        ":memory:",
        config={
            "memory_limit": memory_limit(memory_mb),
            "threads": "1",
            "temp_directory": "",
            "max_temp_directory_size": "0B",
            "python_enable_replacements": "false",
            "autoinstall_known_extensions": "false",
            "autoload_known_extensions": "false",
            "allow_community_extensions": "false",
            "allow_persistent_secrets": "false",
        },
    )
    for extension in ("parquet", "json", "icu"):
        db.execute(f"LOAD {extension}")
    db.execute("SET GLOBAL TimeZone='UTC'")
    db.execute(f"SET GLOBAL max_execution_time={int(seconds_max * 1000)}")
    db.execute(f"SET GLOBAL allowed_directories=[{quote_literal(f'{folder}/')}]")
    db.execute("SET GLOBAL enable_external_access=false")
    db.execute("SET GLOBAL lock_configuration=true")
    return db

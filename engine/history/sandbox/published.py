"""Gives each SQL query a new DuckDB database that holds only what the caller may read.

That database has no access to the disk or the network. It reads the files of tables without hidden
rows through a file system that has no other files.

A view with a filter cannot hide rows. DuckDB keeps statistics of the rows below the filter, plans
with them, and may evaluate the user's expressions on them. So a table with hidden rows arrives as
an Arrow stream from a second database, which runs only SQL that contains nothing from the user.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import duckdb
import orjson
import pyarrow as pa

from engine.history.export.snapshots import table_paths
from engine.history.sandbox.imported_segments import DAY_OF_RUN, ImportedSegments
from engine.history.sandbox.protocol import QueryRequest, TableFile
from engine.history.sandbox.query_files import ROOT, QueryFiles
from engine.history.sandbox.table_files import create_run_file, profile
from engine.history.sandbox.validation import ValidatedQuery, sql_error
from engine.history.storage.memory_limits import memory_limit
from engine.history.storage.schema import ATTEMPTS, EXECUTIONS, JOBS, Table
from engine.history.storage.views import (
    COMPUTED,
    EXPORTED,
    PUBLISHED,
    VIEWS,
    VIEWS_WITH_STEPS,
)
from engine.model.parameter import quote_literal
from engine.model.runs.tables import TableProfile

STREAM_BATCH_ROWS: Final = 8192
ALL_ROWS: Final = 1 << 62
PARALLEL_THREADS: Final = 2
LEAVE_OUT_DAY: Final = "run that day again, or leave it out with a condition on run_date"


class QueryDatabase(NamedTuple):
    """The database of one query, and the files that it can read."""

    cursor: duckdb.DuckDBPyConnection
    files: QueryFiles


class PublishedTables:
    """Creates the DuckDB databases in which one SQL worker runs users' queries.

    Args:
        export_dir: the folder of the exported segments.
        seconds_max: the time limit of a query.
        memory_mb: the memory limit of each database.

    Attributes:
        trusted: the database that reads the whole export. It must never run a user's SQL.
    """

    def __init__(self, export_dir: Path, seconds_max: float, memory_mb: int) -> None:
        self._export_dir = export_dir
        self._connect = partial(_connect, seconds_max=seconds_max, memory_mb=memory_mb)
        self.trusted = self._connect(export_dir)
        self._imported = ImportedSegments(self.trusted)
        self._unused: QueryDatabase | None = None
        self.fetch_file: Callable[[str], str] = lambda _: ""
        """See `QueryFiles.fetch`."""
        self._parallel: duckdb.DuckDBPyConnection | None = None

    def close(self) -> None:
        """Close the SQL worker's databases."""
        self.trusted.close()
        if self._parallel is not None:
            self._parallel.close()
        if self._unused is not None:
            self._unused.cursor.close()

    def prepare(self) -> QueryDatabase:
        """Open the next query's database, if it is not open yet."""
        if self._unused is None:
            files = QueryFiles()
            self._unused = QueryDatabase(self._connect(files), files)
        return self._unused

    def _parallel_database(self) -> QueryDatabase:
        """Return an empty schema in a database that is kept, because opening one takes 30 ms."""
        if self._parallel is None:
            self._parallel = self._connect(self._export_dir, threads=PARALLEL_THREADS)
        cursor = self._parallel.cursor()
        cursor.execute("DROP SCHEMA IF EXISTS query CASCADE; CREATE SCHEMA query; USE query")
        return QueryDatabase(cursor, QueryFiles())

    @contextmanager
    def database(self, query: ValidatedQuery, request: QueryRequest) -> Iterator[QueryDatabase]:
        """Provide a new database that has the tables that a query needs, and no others."""

        def select(name: str, locate: Callable[[Path], str] = str) -> str:
            if name not in read:  # it is only listed
                return self._select(name, (), locate)
            older = (request.older or []) if name == ATTEMPTS.name else []
            snapshot = request.snapshot
            paths = snapshot[name] if name in snapshot else table_paths(self._export_dir, name)
            return self._select(name, [*map(Path, (*older, *paths))], locate)

        read = tables_read(query.tables, request)
        names = PUBLISHED if query.lists_tables else query.tables
        locate: Callable[[Path], str]
        if request.is_parallel:  # DuckDB's threads cannot share a file of `QueryFiles`
            database, locate = self._parallel_database(), str
        else:
            database, self._unused = self.prepare(), None
            locate, database.files.fetch = database.files.add, self.fetch_file
        with ExitStack() as stack, database.cursor as cursor:
            for name in _exported(names):
                condition = request.condition(name) if name in read else "true"
                if name in request.hidden and name in read:
                    rows = _filter(select(name), condition, select)
                    _create_stream(cursor, EXPORTED[name], self._reader(rows, stack))
                else:
                    public = partial(select, locate=locate)
                    cursor.execute(
                        f"CREATE VIEW {name} AS {_filter(public(name), condition, public)}"
                    )
            views = VIEWS_WITH_STEPS if request.has_steps else VIEWS
            for name in views.keys() & names:
                cursor.execute(f"CREATE VIEW {name} AS {views[name].definition}")
            for name in COMPUTED.keys() & names:
                source, text = _json_rows(COMPUTED[name]), (request.computed or {}).get(name, "[]")
                if text != "[]" and request.condition(name) != "true":
                    rows = _filter(source, request.condition(name), select)
                    as_json = f"SELECT to_json(coalesce(list(row), [])) FROM ({rows}) AS row"  # noqa: S608  # trusted SQL
                    ((text,),) = self.trusted.execute(as_json, [text]).fetchall()
                cursor.execute(f"CREATE TABLE {name} AS {source}", [text])
            if query.reads_run_files:
                create_run_file(cursor, database.files, request.series)
            try:
                yield database
            except Exception as error:
                if problem := database.files.problem:
                    raise sql_error(problem, LEAVE_OUT_DAY) from error
                raise

    def profile(self, file: TableFile) -> TableProfile:
        """Profile a table in a new database, or raise `UnreadableTable`."""
        database, self._unused = self.prepare(), None
        with database.cursor as cursor:
            return profile(cursor, database.files, file)

    def _select(self, name: str, paths: Sequence[Path], locate: Callable[[Path], str]) -> str:
        """Return the query for all rows of a history table, from its exported Parquet files."""
        table = EXPORTED[name]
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
            files = ", ".join(quote_literal(locate(path)) for path in part)
            source = f"read_parquet([{files}]{options})"
            if table is JOBS:  # just after an upgrade, the file may lack a column
                source = f"(FROM {source} UNION ALL BY NAME {self._select(name, (), locate)})"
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
            cursor = stack.enter_context(self.trusted.cursor())
            names = ", ".join(f'"{name}"' for name in columns)
            # trusted SQL
            return cursor.sql(f"SELECT {names} FROM ({query})").to_arrow_reader(STREAM_BATCH_ROWS)  # noqa: S608

        return read


def tables_read(names: Collection[str], request: QueryRequest) -> set[str]:
    """Return the tables whose files a query of these tables reads."""
    exported = _exported(names)
    if any(EXECUTIONS.name in request.condition(name) for name in (*names, *exported)):
        exported.add(EXECUTIONS.name)
    return exported


def _exported(names: Collection[str]) -> set[str]:
    sources = {source.name for name in VIEWS.keys() & names for source in VIEWS[name].sources}
    return (sources | set(names)) & EXPORTED.keys()


def _json_rows(table: Table) -> str:
    """Return the query for a table's rows, given as a JSON array of objects in its parameter."""
    types = orjson.dumps([{column.name: column.type for column in table.columns}]).decode()
    return f"SELECT unnest(from_json_strict(?, {quote_literal(types)}), max_depth := 2)"


def _filter(source: str, condition: str, select: Callable[[str], str]) -> str:
    """Return the query for the rows that meet a condition, which may refer to `executions`."""
    if condition == "true":
        return source
    query = f"FROM ({source}) WHERE {condition}"
    if EXECUTIONS.name in condition:
        return f"WITH executions AS ({select(EXECUTIONS.name)}) {query}"
    return query


def _create_stream(
    cursor: duckdb.DuckDBPyConnection,
    table: Table,
    read: Callable[[Sequence[str]], pa.RecordBatchReader],
) -> None:
    """Create a table's view over a stream of its rows."""
    from engine.history.sandbox.row_stream import RowStream  # slow to import

    rows = cursor.from_arrow(RowStream(table.arrow, read)).set_alias(table.name)
    # The limit keeps DuckDB from passing the user's filters to the stream.
    rows.project(_columns(table)).limit(ALL_ROWS).create_view(table.name)


def _columns(table: Table) -> str:
    """Return the select list of a table. JSON needs a cast, because Arrow carries it as text."""
    return ", ".join(
        f'"{column.name}"::JSON AS "{column.name}"' if column.type == "JSON" else f'"{column.name}"'
        for column in table.columns
    )


def _connect(
    files: Path | QueryFiles, seconds_max: float, memory_mb: int, threads: int = 1
) -> duckdb.DuckDBPyConnection:
    """Open an in-memory database with a locked configuration that can read only these files."""
    db = duckdb.connect(
        ":memory:",
        config={
            "memory_limit": memory_limit(memory_mb),
            "threads": str(threads),
            "async_threads": "0",  # each would reserve address space, which is limited
            "temp_directory": "",
            "max_temp_directory_size": "0B",
            "python_enable_replacements": "false",
            "autoinstall_known_extensions": "false",
            "autoload_known_extensions": "false",
            "allow_community_extensions": "false",
            "allow_persistent_secrets": "false",
            "enable_external_file_cache": "false",
            "secret_directory": "none",  # the default names the user's home directory
        },
    )
    for extension in ("parquet", "json", "icu"):
        db.execute(f"LOAD {extension}")
    db.execute("SET GLOBAL TimeZone='UTC'")
    db.execute(f"SET GLOBAL max_execution_time={int(seconds_max * 1000)}")
    is_query = isinstance(files, QueryFiles)
    if is_query:
        db.register_filesystem(files)  # first, or its root would count as a local path
    db.execute(
        f"SET GLOBAL allowed_directories=[{quote_literal(ROOT if is_query else f'{files}/')}]"
    )
    db.execute("SET GLOBAL enable_external_access=false")
    if is_query:
        db.execute("SET GLOBAL disabled_filesystems='LocalFileSystem'")
    db.execute("SET GLOBAL lock_configuration=true")
    return db

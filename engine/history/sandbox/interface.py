"""The interface for running users' SQL, and the types of its arguments and results."""

from __future__ import annotations

import subprocess
import threading
from collections.abc import Callable, Generator, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.sandbox.protocol import (
    Explain,
    FileSeries,
    Format,
    TableFile,
)
from engine.model.jobs.job import Document
from engine.model.runs.tables import TableProfile


@dataclass(frozen=True, slots=True, kw_only=True)
class SqlQueryResult:
    """The result of a SQL query: `rows` for JSON, or `data` as bytes in another format.

    `columns` are `{name, type}` with DuckDB's types. `truncated` means that there were more rows.
    `as_of_us` is the time of the export that was queried, or 0 if nothing has been exported yet.
    """

    columns: list[dict[str, str]]
    rows: list[list[Any]] | None
    data: bytes | None
    row_count: int
    truncated: bool
    elapsed_ms: float
    as_of_us: Instant
    plan: dict[str, Any] | None = None
    """The query plan, if it was requested: the tree, the tree as text, and the total time."""
    tables: tuple[str, ...] = ()
    """The published tables that the query names."""
    notices: tuple[str, ...] = ()
    """Warnings about the files that it reads."""


def _no_rows_available(table: str) -> Iterable[Document]:
    raise query_error(f"reads {table}, which is not available here", "use POST /api/v1/sql")


def _no_files_available(job: str, name: str) -> FileSeries:
    return FileSeries(job=job, name=name, problem="run_file is not available here")


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryContext:
    """The computed rows, filters and limits with which a query runs.

    Attributes:
        compute: returns the rows of a computed table.
        find_files: returns the files for a call of `run_file`, given its job and file name.
        fetch_file: brings one of those files to this node, and returns its problem if it cannot.
        filters: see `QueryRequest`, also for `has_steps`.
        is_report: whether the query has the workers and the longer time limit of reports.
        is_trusted: whether the SQL is Chronos's own, so that a filter is enough to hide rows.
        is_parallel: whether trusted SQL may use several threads, so that unsorted rows vary.
    """

    compute: Callable[[str], Iterable[Document]] = _no_rows_available
    find_files: Callable[[str, str], FileSeries] = _no_files_available
    fetch_file: Callable[[FileSeries, TableFile], str] = lambda _series, _file: ""
    filters: Mapping[str, str] = field(default_factory=dict)
    has_steps: bool = False
    is_report: bool = False
    is_trusted: bool = False
    is_parallel: bool = False


PLAIN_QUERY: Final = QueryContext()


@dataclass(slots=True)
class RunningQuery:
    """A SQL query that is running or waiting for a worker."""

    id: str
    sql: str
    started_us: Instant
    visibility: Visibility
    process: subprocess.Popen[bytes] | None = None
    cancelled: bool = False


class SqlStream:
    """The whole result of a SQL query, as the chunks of a file. Always close it.

    The query starts at the first `read`, and only runs as fast as it is read.

    Attributes:
        as_of_us: the time of an export whose rows are all included, or 0 if there is none yet.
        cancel: ends the query without blocking. Any thread may call it.
        notices: warnings about the files that the query reads.
    """

    def __init__(
        self, chunks: Generator[bytes], as_of_us: Instant, cancel: Callable[[], None]
    ) -> None:
        self.as_of_us = as_of_us
        self.cancel = cancel
        self.notices: tuple[str, ...] = ()
        self._chunks = chunks
        self._lock = threading.Lock()

    def read(self) -> bytes | None:
        """Wait for the next chunk, and return it, or None after the last one.

        Raises:
            InvalidDocument: the SQL was rejected, failed, timed out or was cancelled.
        """
        with self._lock:
            return next(self._chunks, None)

    def close(self) -> None:
        """Release the query's worker and files, after any `read` that is in progress."""
        with self._lock:
            self._chunks.close()


class Sql(Protocol):
    """Interface for running users' SQL queries, implemented by `SqlSandbox`."""

    def query(
        self,
        sql: str,
        limit: int,
        format: Format = "json",
        *,
        parameters: Document | None = None,
        explain: Explain = "",
        query_id: str = "",
        visibility: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlQueryResult:
        """Run one query over the history tables that users may query."""
        ...

    def stream(
        self,
        sql: str,
        format: Format,
        *,
        parameters: Document | None = None,
        query_id: str = "",
        visibility: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlStream:
        """Return the whole result of one query as a file."""
        ...

    def profile(self, file: TableFile, visibility: Visibility = FULL_VISIBILITY) -> TableProfile:
        """Count the rows and the missing values of a stored table."""
        ...

    def running(self) -> list[RunningQuery]:
        """Return the SQL queries that are currently running."""
        ...

    def cancel(self, query_id: str) -> bool:
        """Cancel a running SQL query, and return whether it was found."""
        ...


def query_error(reason: str, hint: str) -> InvalidDocument:
    """Return the error for a query that is refused or fails."""
    return InvalidDocument([Problem("sql", reason, hint)])

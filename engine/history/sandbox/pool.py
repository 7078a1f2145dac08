"""Runs users' SQL over the exported segments in disposable worker processes.

It never runs in the engine's own process, because DuckDB's limits are soft while a process's are
hard. A worker that does not respond in time is killed and replaced.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import msgspec
import orjson
from msgspec.structs import replace

from engine.core.clock import FOREVER_US, SystemClock
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, new_query_id
from engine.core.memory_budget import (
    BUDGET,
    EXPORT,
    QUERY,
    REPORT_QUERY,
    TABLE_PROFILE,
    Reservation,
)
from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.export.exporter import export_progress
from engine.history.export.snapshots import snapshot
from engine.history.retention.cold_cache import ColdCacheLimitExceeded, ColdStorageCache
from engine.history.sandbox.fetched_files import FetchedFiles
from engine.history.sandbox.file_calls import file_calls
from engine.history.sandbox.interface import (
    PLAIN_QUERY,
    QueryContext,
    RunningQuery,
    SqlQueryResult,
    SqlStream,
    query_error,
)
from engine.history.sandbox.processes import KILL_EXTRA_S, WorkerGroup, WorkerProcesses
from engine.history.sandbox.protocol import (
    Explain,
    Format,
    ProfileRequest,
    QueryRequest,
    TableFile,
)
from engine.history.storage.memory_limits import QUERY_MB
from engine.history.storage.schema import JOBS, STORED
from engine.model.jobs.job import Document
from engine.model.runs.tables import TableProfile

STREAM_SECONDS_MAX: Final = 3600.0
"""Time limit of a streamed query, including the time that its client takes to read it."""
REPORT_QUEUE_S: Final = 600.0
"""How long a report's query waits for its turn, when many reports are due at once."""
PROFILE_S: Final = 10.0
"""The time limit for the profile of a table, and for the wait before it."""
FILTERED_SQL_TABLES: Final = (JOBS.name, *(table.name for table in STORED))
"""The tables whose rows are filtered by what the caller may see. Views follow their tables."""


class SqlSandbox:
    """A small pool of SQL worker processes, which are started on demand and then reused.

    Streams, reports and profiles have their own workers, so that they delay no other query.

    Args:
        export_dir: the folder of the segments. The workers may read nothing else.
        cold_storage: fetches the attempts that a query needs from cold storage.
        refresh_export: called before each query, to have recent rows exported.
        rows_max: the maximum number of rows in a result.
        seconds_max: the time limit of a query. A worker that ignores it is killed 3 s later.
        chunk_seconds_max: the time limit for each chunk of a stream, and for a report's query.
        memory_mb: DuckDB's memory limit in a worker, in MiB. The process has another 2 GiB of
            address space.
    """

    def __init__(
        self,
        export_dir: Path,
        cold_storage: ColdStorageCache | None = None,
        *,
        refresh_export: Callable[[], None] = lambda: None,
        rows_max: int = 100_000,
        seconds_max: float = 5.0,
        chunk_seconds_max: float = 60.0,
        memory_mb: int = QUERY_MB,
    ) -> None:
        self._export_dir = export_dir.resolve()
        self._cold_storage = cold_storage or ColdStorageCache(self._export_dir)
        self._refresh_export = refresh_export
        self._rows_max = rows_max
        self._processes = WorkerProcesses(self._export_dir, BUDGET.database_mb(memory_mb))
        self._query_workers = WorkerGroup(QUERY, seconds_max, seconds_max)
        self._stream_workers = WorkerGroup(EXPORT, chunk_seconds_max, STREAM_SECONDS_MAX)
        self._report_workers = WorkerGroup(
            REPORT_QUERY, chunk_seconds_max, chunk_seconds_max, REPORT_QUEUE_S
        )
        self._profile_workers = WorkerGroup(TABLE_PROFILE, PROFILE_S, PROFILE_S, PROFILE_S)
        self._lock = threading.Lock()
        self._running: dict[str, RunningQuery] = {}

    def stop(self) -> None:
        """Kill all SQL workers, including busy ones."""
        self._processes.stop()

    def query(
        self,
        sql: str,
        limit: int,
        format: Format = "json",  # the name that the API uses
        *,
        parameters: Document | None = None,
        explain: Explain = "",
        query_id: str = "",
        visibility: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlQueryResult:
        """Run one query over the history tables that users may query.

        This blocks, so call it from a thread.

        Args:
            sql: the user's SQL.
            limit: the number of rows to return, at least 1 and capped at `rows_max`.
            format: json fills `rows`; csv, arrow (IPC stream) and parquet fill `data`.
            parameters: a value for each `$name`, or `{"type": ..., "value": ...}`.
            explain: `plan` returns the plan without running the query; `analyze` also runs it.
            query_id: the id by which `cancel` finds the query; generated if empty.
            visibility: what the caller may see.
            context: the computed tables, and the filters of a report.

        Raises:
            InvalidDocument: the SQL was rejected, failed, timed out or was cancelled; the reason
                says which.
            LimitExceeded: the node was too busy to start it, or ran out of memory.
            NotReady: a file of the export is being rebuilt.
        """
        running = RunningQuery(query_id or new_query_id(), sql, SystemClock().now_us(), visibility)
        request = replace(
            _request(sql, parameters, visibility, context),
            limit=max(1, min(limit, self._rows_max)),
            format="json" if explain else format,
            explain=explain,
            cold_days=[*self._cold_storage.days()],
            older=[] if explain == "plan" else None,
        )
        workers = self._report_workers if context.is_report else self._query_workers

        fetched = FetchedFiles(request.series, context)

        def run(request: QueryRequest) -> tuple[Document, bytes, Instant]:
            with self._reserve(workers, visibility) as memory:
                self._refresh_export()
                as_of = export_progress(self._export_dir)[1]
                with snapshot(self._export_dir, [JOBS.name]) as files:
                    request = replace(request, snapshot=files)
                    ((header, payload),) = self._processes.responses(
                        workers, memory, running, request, fetched.fetch
                    )
            return header, payload, as_of

        with self._registered(running):
            header, payload, as_of = fetched.repeat_if_late(partial(run, request))
            if "needs" in header:
                with self._supplied(request, header["needs"], visibility, context) as request:
                    header, payload, as_of = fetched.repeat_if_late(partial(run, request))
        loaded = orjson.loads(payload) if request.format == "json" else None
        return SqlQueryResult(
            columns=header["columns"],
            rows=None if explain else loaded,
            data=None if request.format == "json" else payload,
            plan=loaded if explain else None,
            row_count=header["row_count"],
            truncated=header["truncated"],
            elapsed_ms=header["elapsed_ms"],
            as_of_us=as_of,
            tables=tuple(header["tables"]),
            notices=_notices(request),
        )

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
        """Return the whole result of one query as a file. See `query`."""
        running = RunningQuery(query_id or new_query_id(), sql, SystemClock().now_us(), visibility)
        request = replace(
            _request(sql, parameters, visibility, context),
            format=format,
            cold_days=[*self._cold_storage.days()],
        )
        self._refresh_export()
        as_of, chunks = (
            export_progress(self._export_dir)[1],
            self._chunks(running, request, context),
        )
        stream = SqlStream(chunks, as_of, lambda: self._processes.cancel(running))
        stream.notices = _notices(request)
        return stream

    def profile(self, file: TableFile, visibility: Visibility = FULL_VISIBILITY) -> TableProfile:
        """Count the rows and the missing values of a stored table. This blocks.

        Raises:
            InvalidDocument: the file is no table, or reading it exceeded a limit.
            LimitExceeded: the node was too busy to start, or ran out of memory.
        """
        running = RunningQuery(new_query_id(), "", SystemClock().now_us(), visibility)
        with self._reserve(self._profile_workers, visibility) as memory:
            ((_, payload),) = self._processes.responses(
                self._profile_workers, memory, running, ProfileRequest(file)
            )
        return msgspec.json.decode(payload, type=TableProfile)

    def _chunks(
        self, running: RunningQuery, request: QueryRequest, context: QueryContext
    ) -> Generator[bytes]:
        workers, fetch = self._stream_workers, FetchedFiles(request.series, context).fetch
        with self._registered(running), self._reserve(workers, running.visibility) as memory:
            ((header, _),) = self._processes.responses(workers, memory, running, request, fetch)
            with (
                snapshot(self._export_dir, header["needs"]["files"]) as files,
                self._supplied(request, header["needs"], running.visibility, context) as request,
                closing(
                    self._processes.responses(
                        workers, memory, running, replace(request, snapshot=files), fetch
                    )
                ) as responses,
            ):
                for header, payload in responses:
                    if "chunk" in header:
                        yield payload

    @contextmanager
    def _supplied(
        self, request: QueryRequest, needs: Document, visibility: Visibility, context: QueryContext
    ) -> Iterator[QueryRequest]:
        """Provide a request with the computed rows and the cold files that its query needs."""
        computed = {
            name: orjson.dumps([*context.compute(name)]).decode() for name in needs["computed"]
        }
        with self._cold_files(needs["days"], visibility) as older:
            yield replace(request, older=older, computed=computed)

    def _reserve(
        self, workers: WorkerGroup, visibility: Visibility
    ) -> AbstractContextManager[Reservation]:
        patience_s = workers.queue_seconds_max or self._query_workers.seconds_max
        return BUDGET.reserve(visibility.runs, workers.workload, patience_s + KILL_EXTRA_S)

    @contextmanager
    def _cold_files(self, day_names: list[str], visibility: Visibility) -> Iterator[list[str]]:
        """Provide local copies of these days' attempts from cold storage while a query runs."""
        if not day_names:
            yield []
            return
        manifests = self._cold_storage.days()
        days = [manifests[day] for day in day_names if day in manifests]
        try:
            with self._cold_storage.local_copies(days, 0, FOREVER_US) as paths:
                yield [str(path) for path in paths]
        except ColdCacheLimitExceeded as error:
            if not visibility.runs.is_everywhere:  # the size and days would reveal other namespaces
                reason = "needs more old attempts than a node can read at once"
                raise query_error(
                    reason, "select fewer days, with a condition on the column d"
                ) from error
            hint = f"name days, as in WHERE d >= DATE '{day_names[-1]}'"
            raise query_error(str(error), hint) from error

    def running(self) -> list[RunningQuery]:
        """Return the SQL queries that are running or waiting for a worker, oldest first."""
        with self._lock:
            return list(self._running.values())

    def cancel(self, query_id: str) -> bool:
        """Kill the process of a SQL query at once. Return False if no such query is running."""
        with self._lock:
            running = self._running.get(query_id)
        if running is not None:
            self._processes.cancel(running)
        return running is not None

    @contextmanager
    def _registered(self, running: RunningQuery) -> Iterator[None]:
        with self._lock:
            if running.id in self._running:
                reason = f"{running.id!r} is the id of a query that is still running"
                raise InvalidDocument([Problem("id", reason, "use a different id, or omit it")])
            self._running[running.id] = running
        try:
            yield
        finally:
            with self._lock:
                del self._running[running.id]


def _request(
    sql: str, parameters: Document | None, visibility: Visibility, context: QueryContext
) -> QueryRequest:
    names = () if visibility == FULL_VISIBILITY else FILTERED_SQL_TABLES
    request = QueryRequest(
        sql=sql,
        limit=None,
        parameters=parameters or {},
        hidden={name: rows for name in names if (rows := visibility.rows(name)) != "true"},
        filters=dict(context.filters),
        has_steps=context.has_steps,
        series=[context.find_files(*call) for call in file_calls(sql, parameters or {})],
    )
    if not context.is_trusted:
        return request
    filters = {name: request.condition(name) for name in request.hidden | request.filters}
    return replace(request, hidden={}, filters=filters, is_parallel=context.is_parallel)


def _notices(request: QueryRequest) -> tuple[str, ...]:
    return tuple(series.notice for series in request.series if series.notice)

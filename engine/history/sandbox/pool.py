"""Runs users' SQL over the exported segments in disposable worker processes.

It never runs in the engine's own process, because DuckDB's limits are soft while a process's are
hard. A worker that does not respond in time is killed and replaced.
"""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Protocol

import msgspec
import orjson
from msgspec.structs import replace

import engine
from engine.core.clock import FOREVER_US, SystemClock
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import Instant, new_query_id
from engine.core.memory_budget import (
    BUDGET,
    EXPORT,
    QUERY,
    REPORT_QUERY,
    TABLE_PROFILE,
    Reservation,
    Workload,
)
from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.export.exporter import export_progress
from engine.history.export.snapshots import snapshot
from engine.history.retention.cold_cache import ColdCacheLimitExceeded, ColdStorageCache
from engine.history.sandbox.file_calls import file_calls
from engine.history.sandbox.protocol import (
    REDUCE_QUERY_HINT,
    Explain,
    FileSeries,
    Format,
    ProfileRequest,
    QueryRequest,
    TableFile,
    read_frame,
    write_frame,
)
from engine.history.storage.memory_limits import QUERY_MB
from engine.history.storage.schema import JOBS, STORED
from engine.model.jobs.job import Document
from engine.model.runs.tables import TableProfile

IDLE_WORKERS_MAX: Final = 2
STREAM_SECONDS_MAX: Final = 3600.0
"""Time limit of a streamed query, including the time that its client takes to read it."""
REPORT_QUEUE_S: Final = 600.0
"""How long a report's query waits for its turn, when many reports are due at once."""
PROFILE_S: Final = 10.0
"""The time limit for the profile of a table, and for the wait before it."""
KILL_EXTRA_S: Final = 3.0
STARTUP_S: Final = 20.0
"""Extra time for the first query of a worker, which includes starting the process."""
FILTERED_SQL_TABLES: Final = (JOBS.name, *(table.name for table in STORED))
"""The tables whose rows are filtered by what the caller may see. Views follow their tables."""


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
    raise _problem(f"reads {table}, which is not available here", "use POST /api/v1/sql")


def _no_files_available(job: str, name: str) -> FileSeries:
    return FileSeries(job=job, name=name, problem="run_file is not available here")


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryContext:
    """The computed rows, filters and limits with which a query runs.

    Attributes:
        compute: returns the rows of a computed table.
        find_files: returns the files for a call of `run_file`, given its job and file name.
        filters: see `QueryRequest`, also for `has_steps`.
        is_report: whether the query has the workers and the longer time limit of reports.
        is_trusted: whether the SQL is Chronos's own, so that a filter is enough to hide rows.
        is_parallel: whether trusted SQL may use several threads, so that unsorted rows vary.
    """

    compute: Callable[[str], Iterable[Document]] = _no_rows_available
    find_files: Callable[[str, str], FileSeries] = _no_files_available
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
        self, chunks: Generator[bytes, None, None], as_of_us: Instant, cancel: Callable[[], None]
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


@dataclass(slots=True)
class _WorkerGroup:
    """Workers with the same time limits: for each response, and for a whole query."""

    workload: Workload
    seconds_max: float
    total_seconds_max: float
    queue_seconds_max: float = 0.0
    idle: list[subprocess.Popen[bytes]] = field(default_factory=list)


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
        sight: Visibility = FULL_VISIBILITY,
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
        sight: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlStream:
        """Return the whole result of one query as a file."""
        ...

    def profile(self, file: TableFile, sight: Visibility = FULL_VISIBILITY) -> TableProfile:
        """Count the rows and the missing values of a stored table."""
        ...

    def running(self) -> list[RunningQuery]:
        """Return the SQL queries that are currently running."""
        ...

    def cancel(self, query_id: str) -> bool:
        """Cancel a running SQL query, and return whether it was found."""
        ...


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
        self._memory_mb = BUDGET.database_mb(memory_mb)
        self._query_workers = _WorkerGroup(QUERY, seconds_max, seconds_max)
        self._stream_workers = _WorkerGroup(EXPORT, chunk_seconds_max, STREAM_SECONDS_MAX)
        self._report_workers = _WorkerGroup(
            REPORT_QUERY, chunk_seconds_max, chunk_seconds_max, REPORT_QUEUE_S
        )
        self._profile_workers = _WorkerGroup(TABLE_PROFILE, PROFILE_S, PROFILE_S, PROFILE_S)
        self._lock = threading.Lock()
        self._alive: set[subprocess.Popen[bytes]] = set()
        self._running: dict[str, RunningQuery] = {}
        self._open = True

    def stop(self) -> None:
        """Kill all SQL workers, including busy ones."""
        self._open = False
        with self._lock:
            alive = list(self._alive)
            for workers in (
                self._query_workers,
                self._stream_workers,
                self._report_workers,
                self._profile_workers,
            ):
                workers.idle.clear()
        for process in alive:
            self._kill_worker(process)

    def query(
        self,
        sql: str,
        limit: int,
        format: Format = "json",  # the name that the API uses
        *,
        parameters: Document | None = None,
        explain: Explain = "",
        query_id: str = "",
        sight: Visibility = FULL_VISIBILITY,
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
            sight: what the caller may see.
            context: the computed tables, and the filters of a report.

        Raises:
            InvalidDocument: the SQL was rejected, failed, timed out or was cancelled; the reason
                says which.
            LimitExceeded: the node was too busy to start it, or ran out of memory.
            NotReady: a file of the export is being rebuilt.
        """
        running = RunningQuery(query_id or new_query_id(), sql, SystemClock().now_us(), sight)
        request = replace(
            _request(sql, parameters, sight, context),
            limit=max(1, min(limit, self._rows_max)),
            format="json" if explain else format,
            explain=explain,
            cold_days=[*self._cold_storage.days()],
            older=[] if explain == "plan" else None,
        )
        workers = self._report_workers if context.is_report else self._query_workers

        def run(request: QueryRequest) -> tuple[Document, bytes, Instant]:
            with self._reserve(workers, sight) as memory:
                self._refresh_export()
                as_of = export_progress(self._export_dir)[1]
                with snapshot(self._export_dir, [JOBS.name]) as files:
                    request = replace(request, snapshot=files)
                    ((header, payload),) = self._responses(workers, memory, running, request)
            return header, payload, as_of

        with self._registered(running):
            header, payload, as_of = run(request)
            if "needs" in header:
                with self._supplied(request, header["needs"], sight, context) as request:
                    header, payload, as_of = run(request)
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
        sight: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlStream:
        """Return the whole result of one query as a file. See `query`."""
        running = RunningQuery(query_id or new_query_id(), sql, SystemClock().now_us(), sight)
        request = replace(
            _request(sql, parameters, sight, context),
            format=format,
            cold_days=[*self._cold_storage.days()],
        )
        self._refresh_export()
        as_of, chunks = (
            export_progress(self._export_dir)[1],
            self._chunks(running, request, context),
        )
        stream = SqlStream(chunks, as_of, lambda: self._cancel(running))
        stream.notices = _notices(request)
        return stream

    def profile(self, file: TableFile, sight: Visibility = FULL_VISIBILITY) -> TableProfile:
        """Count the rows and the missing values of a stored table. This blocks.

        Raises:
            InvalidDocument: the file is no table, or reading it exceeded a limit.
            LimitExceeded: the node was too busy to start, or ran out of memory.
        """
        running = RunningQuery(new_query_id(), "", SystemClock().now_us(), sight)
        with self._reserve(self._profile_workers, sight) as memory:
            ((_, payload),) = self._responses(
                self._profile_workers, memory, running, ProfileRequest(file)
            )
        return msgspec.json.decode(payload, type=TableProfile)

    def _chunks(
        self, running: RunningQuery, request: QueryRequest, context: QueryContext
    ) -> Generator[bytes, None, None]:
        workers = self._stream_workers
        with self._registered(running), self._reserve(workers, running.visibility) as memory:
            ((header, _),) = self._responses(workers, memory, running, request)
            with (
                snapshot(self._export_dir, header["needs"]["files"]) as files,
                self._supplied(request, header["needs"], running.visibility, context) as request,
                closing(
                    self._responses(workers, memory, running, replace(request, snapshot=files))
                ) as responses,
            ):
                for header, payload in responses:
                    if "chunk" in header:
                        yield payload

    @contextmanager
    def _supplied(
        self, request: QueryRequest, needs: Document, sight: Visibility, context: QueryContext
    ) -> Iterator[QueryRequest]:
        """Provide a request with the computed rows and the cold files that its query needs."""
        computed = {
            name: orjson.dumps([*context.compute(name)]).decode() for name in needs["computed"]
        }
        with self._cold_files(needs["days"], sight) as older:
            yield replace(request, older=older, computed=computed)

    def _reserve(
        self, workers: _WorkerGroup, sight: Visibility
    ) -> AbstractContextManager[Reservation]:
        patience_s = workers.queue_seconds_max or self._query_workers.seconds_max
        return BUDGET.reserve(sight.runs, workers.workload, patience_s + KILL_EXTRA_S)

    @contextmanager
    def _cold_files(self, day_names: list[str], sight: Visibility) -> Iterator[list[str]]:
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
            if not sight.runs.is_everywhere:  # the size and days would reveal other namespaces
                reason = "needs more old attempts than a node can read at once"
                raise _problem(
                    reason, "select fewer days, with a condition on the column d"
                ) from error
            hint = f"name days, as in WHERE d >= DATE '{day_names[-1]}'"
            raise _problem(str(error), hint) from error

    def running(self) -> list[RunningQuery]:
        """Return the SQL queries that are running or waiting for a worker, oldest first."""
        with self._lock:
            return list(self._running.values())

    def cancel(self, query_id: str) -> bool:
        """Kill the process of a SQL query at once. Return False if no such query is running."""
        with self._lock:
            running = self._running.get(query_id)
        if running is not None:
            self._cancel(running)
        return running is not None

    def _cancel(self, running: RunningQuery) -> None:
        with self._lock:
            running.cancelled = True
            if running.process is not None:
                running.process.kill()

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

    def _responses(
        self,
        workers: _WorkerGroup,
        memory: Reservation,
        running: RunningQuery,
        request: QueryRequest | ProfileRequest,
    ) -> Generator[tuple[Document, bytes], None, None]:
        """Send a request to a worker, and yield any chunks and then its final response."""
        idle = self._take_idle_worker(workers)
        process = idle or self._spawn(workers)
        with self._lock:
            running.process = process
            if running.cancelled:  # cancelled while waiting
                process.kill()
        has_finished = False
        try:
            startup_s = 0 if idle else STARTUP_S
            with BUDGET.watch(memory, process.pid):
                header, payload = _exchange(
                    process, request, workers.seconds_max, startup_s, running
                )
                while "chunk" in header:
                    yield header, payload
                    header, payload = _exchange(process, None, workers.seconds_max, 0, running)
            has_finished = True
        finally:
            with self._lock:
                running.process = None  # cancelling this query must no longer kill it
                is_needed = self._open and len(workers.idle) < IDLE_WORKERS_MAX
                is_reusable = has_finished and is_needed and not running.cancelled
                if is_reusable:
                    workers.idle.append(process)
            if not is_reusable:
                self._kill_worker(process)
        if "not_ready" in header:
            raise NotReady(header["not_ready"])
        if "problems" in header:
            raise InvalidDocument([Problem(*problem) for problem in header["problems"]])
        yield header, payload

    def _take_idle_worker(self, workers: _WorkerGroup) -> subprocess.Popen[bytes] | None:
        with self._lock:
            process = workers.idle.pop() if workers.idle else None
        if process is not None and (
            process.poll() is not None or process.pid not in BUDGET.workers
        ):
            self._kill_worker(process)
            return None
        return process

    def _spawn(self, workers: _WorkerGroup) -> subprocess.Popen[bytes]:
        options = {
            "export_dir": str(self._export_dir),
            "seconds_max": workers.seconds_max,
            "total_seconds_max": workers.total_seconds_max,
            "memory_mb": self._memory_mb,
        }
        root = Path(engine.__path__[0]).parent
        process = subprocess.Popen(
            [sys.executable, "-m", "engine.history.sandbox.worker", json.dumps(options)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            env={"PYTHONPATH": str(root), "PYTHONDONTWRITEBYTECODE": "1"},
            cwd=root,
            start_new_session=True,
        )
        with self._lock:
            self._alive.add(process)
        BUDGET.workers[process.pid] = process.kill
        return process

    def _kill_worker(self, process: subprocess.Popen[bytes]) -> None:
        BUDGET.workers.pop(process.pid, None)
        process.kill()
        process.wait()
        for pipe in (process.stdin, process.stdout):
            if pipe is not None:
                try:
                    pipe.close()
                except OSError:
                    continue  # buffered data for a dead worker is discarded
        with self._lock:
            self._alive.discard(process)


def _exchange(
    process: subprocess.Popen[bytes],
    request: QueryRequest | ProfileRequest | None,
    seconds_max: float,
    startup_s: float,
    running: RunningQuery,
) -> tuple[Document, bytes]:
    """Send a request if there is one, and return the worker's next response.

    Raises:
        InvalidDocument: the worker was too slow, died or was cancelled, and cannot be reused.
    """
    late = threading.Event()

    def end_late() -> None:
        late.set()
        process.kill()

    assert process.stdin is not None
    assert process.stdout is not None
    timer = threading.Timer(startup_s + seconds_max + KILL_EXTRA_S, end_late)
    timer.start()
    try:
        if request is not None:
            write_frame(process.stdin, msgspec.json.encode(request))  # type: ignore[arg-type]  # a pipe is a BinaryIO
            process.stdin.flush()
        header = read_frame(process.stdout)  # type: ignore[arg-type]  # a pipe is a BinaryIO
        payload = read_frame(process.stdout)  # type: ignore[arg-type]  # a pipe is a BinaryIO
    except (OSError, ValueError):
        header = payload = None
    finally:
        timer.cancel()
    if running.cancelled:
        raise _problem("was cancelled", "run it again")
    if header is not None and payload is not None and not late.is_set():
        return orjson.loads(header), payload
    process.kill()
    if late.is_set() or process.wait() == -14:  # SIGALRM from the worker's own timer
        raise _problem(f"took longer than {seconds_max:g} s", REDUCE_QUERY_HINT)
    raise _problem("exceeded the memory limit for queries", REDUCE_QUERY_HINT)


def _request(
    sql: str, parameters: Document | None, sight: Visibility, context: QueryContext
) -> QueryRequest:
    names = () if sight == FULL_VISIBILITY else FILTERED_SQL_TABLES
    request = QueryRequest(
        sql=sql,
        limit=None,
        parameters=parameters or {},
        hidden={name: rows for name in names if (rows := sight.rows(name)) != "true"},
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


def _problem(reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem("sql", reason, hint)])

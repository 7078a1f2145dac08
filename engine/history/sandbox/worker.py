"""The disposable worker process that runs users' SQL, started by `SqlSandbox`.

It reads length-prefixed requests from standard input and responds on standard output. It has no
database file, only views over the exported segments. It cannot write files, its memory is limited,
and an alarm signal ends it if a query runs too long.
"""

from __future__ import annotations

import json
import re
import resource
import signal
import sys
import time
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import duckdb
import msgspec
import orjson
import pyarrow as pa
import pyarrow.parquet as _parquet  # noqa: F401  # loaded before the limits are set

from engine.core import limits
from engine.core.errors import InvalidDocument, NotReady
from engine.core.system.limits import limit_memory
from engine.history.export.manifest import live_paths
from engine.history.retention.cold_cache import FOLDER, NONE
from engine.history.retention.query_days import days_read, placeholder_files, scans_attempts
from engine.history.sandbox.csv_layout import UnreadableTable
from engine.history.sandbox.local_times import local_columns
from engine.history.sandbox.parameters import bind_parameters as bound_values
from engine.history.sandbox.plan import plan_document
from engine.history.sandbox.protocol import (
    MALFORMED_FIELD,
    REDUCE_QUERY_HINT,
    FetchResult,
    ProfileRequest,
    QueryRequest,
    TableFile,
    read_frame,
    write_frame,
)
from engine.history.sandbox.published import PublishedTables, tables_read
from engine.history.sandbox.result_formats import encode, encode_chunks
from engine.history.sandbox.table_files import DAMAGED, PROBLEM_MARK
from engine.history.sandbox.validation import ValidatedQuery, sql_error, validate_sql
from engine.history.storage.schema import ATTEMPTS, STEPS
from engine.history.storage.views import COMPUTED, PUBLISHED

ADDRESS_EXTRA_MB: Final = 2048  # for code, Arrow and results, on top of DuckDB's memory
FILES_MAX: Final = 256
BATCH_ROWS: Final = 2048
ALARM_EXTRA_S: Final = 2
FILE_READ_TRIES: Final = 3
SEE_SCHEMA: Final = "see the tables and columns of the schema"
OUT_OF_MEMORY: Final = (duckdb.OutOfMemoryException, MemoryError, pa.ArrowMemoryError)
_LINE: Final = re.compile(r"LINE (\d+):")
_SUGGESTION: Final = re.compile(r"\nDid you mean .*")


def main() -> None:
    """Handle SQL requests until standard input is closed."""
    options = json.loads(sys.argv[1])
    worker = Worker(
        Path(options["export_dir"]),
        options["seconds_max"],
        options["memory_mb"],
        options["total_seconds_max"],
    )
    limit_process(options["memory_mb"])
    source, sink = sys.stdin.buffer, sys.stdout.buffer

    def respond(header: dict[str, Any], payload: bytes) -> None:
        write_frame(sink, orjson.dumps(header))
        write_frame(sink, payload)
        sink.flush()

    def fetch_file(path: str) -> str:
        seconds_left = signal.alarm(0)
        respond({"fetch": path}, b"")
        result = msgspec.json.decode(read_frame(source) or b"", type=FetchResult)
        signal.alarm(seconds_left)
        return result.problem

    worker.tables.fetch_file = fetch_file
    while (frame := read_frame(source)) is not None:
        request = msgspec.json.decode(frame, type=QueryRequest | ProfileRequest)
        if isinstance(request, ProfileRequest):
            respond(*worker.handle_profile(request.file))
        else:
            respond(*worker.handle_request(request, partial(respond, {"chunk": True})))
        worker.tables.prepare()


def limit_process(memory_mb: int) -> None:
    """Permanently limit this process's memory and open files, and forbid writing files."""
    limit_memory(resource.RLIMIT_AS, (memory_mb + ADDRESS_EXTRA_MB) * 1024 * 1024)
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    for limit_kind, bound in (
        (resource.RLIMIT_FSIZE, 0),
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_NOFILE, FILES_MAX),
    ):
        resource.setrlimit(limit_kind, (bound, bound))


class Worker:
    """Validates and runs one SQL query at a time.

    Args:
        export_dir: the folder of the exported segments.
        seconds_max: the time limit for a result, or for each chunk of a streamed one.
        memory_mb: DuckDB's memory limit.
        total_seconds_max: the time limit for a whole query, if it differs from `seconds_max`.
    """

    def __init__(
        self, export_dir: Path, seconds_max: float, memory_mb: int, total_seconds_max: float = 0
    ) -> None:
        self._export_dir = export_dir
        self._alarm_s = int(seconds_max) + ALARM_EXTRA_S
        self._seconds_max = total_seconds_max or seconds_max
        self.tables = PublishedTables(export_dir, self._seconds_max, memory_mb)

    def handle_request(
        self, request: QueryRequest, send_chunk: Callable[[bytes], None] | None = None
    ) -> tuple[dict[str, Any], bytes]:
        """Handle one SQL request and return the response header and body.

        If the query is rejected or fails, the header contains `problems`. Without a `limit`, the
        result goes to `send_chunk` instead of the body.
        """
        begun = time.monotonic_ns()
        try:
            query = validate_sql(self.tables.trusted, request.sql, PUBLISHED)
            header, payload = self._run_with_retries(request, query, send_chunk)
        except InvalidDocument as error:
            problems = [[p.field, p.reason, p.hint] for p in error.problems]
            return {"problems": problems}, b""
        except NotReady as error:
            return {"not_ready": str(error)}, b""
        elapsed_ms = (time.monotonic_ns() - begun) / 1e6
        return header | {"tables": sorted(query.tables), "elapsed_ms": elapsed_ms}, payload

    def handle_profile(self, file: TableFile) -> tuple[dict[str, Any], bytes]:
        """Return the response with a table's profile, or with the reason why there is none."""
        signal.alarm(self._alarm_s)
        try:
            return {}, msgspec.json.encode(self.tables.profile(file))
        except UnreadableTable as error:
            problem = MALFORMED_FIELD, str(error)
        except duckdb.InterruptException:
            problem = "sql", f"took longer than {self._seconds_max:g} s"
        except OUT_OF_MEMORY:
            problem = "sql", "exceeded the memory limit for queries"
        except Exception:  # the worker must respond to any error that a file causes
            problem = MALFORMED_FIELD, DAMAGED
        finally:
            signal.alarm(0)
        return {"problems": [[*problem, ""]]}, b""

    def _run_with_retries(
        self,
        request: QueryRequest,
        query: ValidatedQuery,
        send_chunk: Callable[[bytes], None] | None,
    ) -> tuple[dict[str, Any], bytes]:
        values = bound_values(query.parameters, request.parameters)
        tries_left = 1 if request.limit is None and request.snapshot else FILE_READ_TRIES
        while True:
            tries_left -= 1
            try:
                signal.alarm(self._alarm_s)
                return self._run(request, query, values, send_chunk)
            except InvalidDocument, NotReady:
                raise
            except Exception as error:  # the worker must respond to any error that a query causes
                # A segment that vanished was merged into another one, which the next try will find.
                if not (tries_left and _is_vanished(error)):
                    raise self._user_error(error) from error
            finally:
                signal.alarm(0)

    def _run(
        self,
        request: QueryRequest,
        query: ValidatedQuery,
        values: dict[str, Any],
        send_chunk: Callable[[bytes], None] | None,
    ) -> tuple[dict[str, Any], bytes]:
        if request.older is None:
            days, computed = (
                self._cold_days(request, query, values),
                [*query.tables & COMPUTED.keys()],
            )
            if days or computed or request.limit is None:
                files = sorted(tables_read(query.tables, request))
                return {"needs": {"days": days, "computed": computed, "files": files}}, b""
        with (
            self.tables.database(query, request) as (cursor, _),
            _locating_errors(cursor, query.sql, values),
        ):
            if request.explain:
                return _explain(cursor, query.sql, values, request.explain == "analyze")
            local = local_columns(cursor, query, values)
            result = cursor.sql(query.sql, params=values or None)  # execute() would not stream
            if request.limit is not None:
                return _fetch(result, request.limit, request.format, local=local)
            assert send_chunk is not None
            reader: Any = result.to_arrow_reader(BATCH_ROWS)
            for chunk in encode_chunks(reader.schema, reader, request.format, local=local):
                signal.alarm(0)  # sending waits for the client
                send_chunk(chunk)
                signal.alarm(self._alarm_s)
        return {}, b""

    def _cold_days(
        self, request: QueryRequest, query: ValidatedQuery, values: dict[str, Any]
    ) -> list[str]:
        """Return the days of attempts that a query reads and that are only in cold storage."""
        if not query.tables & {ATTEMPTS.name, STEPS.name}:
            return []
        exported = {path.parent.name for path in live_paths(self._export_dir, ATTEMPTS.name)}
        days = [day for day in request.cold_days if f"d={day}" not in exported]
        if not days:
            return []
        with (
            self.tables.database(query, request) as (cursor, files),
            _locating_errors(cursor, query.sql, values),
        ):
            if not query.has_plan:
                return days if scans_attempts(cursor, query.sql, values) else []
            placeholders = placeholder_files(self._export_dir / FOLDER / NONE, days)
            return days_read(cursor, query.sql, values, days, [*map(files.add, placeholders)])

    def _user_error(self, error: Exception) -> InvalidDocument:
        """Convert a query failure to an error for the user. Arrow may wrap DuckDB's errors."""
        text = _reason(error)
        if isinstance(error, duckdb.InterruptException) or "INTERRUPT Error" in text:
            return sql_error(f"took longer than {self._seconds_max:g} s", REDUCE_QUERY_HINT)
        if isinstance(error, OUT_OF_MEMORY) or "Out of Memory Error" in text:
            return sql_error("exceeded the memory limit for queries", REDUCE_QUERY_HINT)
        if text.startswith(prefix := f"Invalid Input Error: {PROBLEM_MARK}"):
            return sql_error(
                text.removeprefix(prefix), "chronosctl run files JOB --date DAY lists the files"
            )
        return sql_error(text or type(error).__name__, SEE_SCHEMA)


@contextmanager
def _locating_errors(
    cursor: duckdb.DuckDBPyConnection, question: str, values: dict[str, Any]
) -> Iterator[None]:
    """Add the line of the query to a binder error: execute() reports it, but sql() does not."""
    try:
        yield
    except (duckdb.BinderException, duckdb.CatalogException) as error:
        text = _reason(error)
        try:
            cursor.execute(f"EXPLAIN\n{question}", values)
        except type(error) as located:
            if "LINE 1: EXPLAIN" not in (located_text := _reason(located)):
                text = _LINE.sub(lambda match: f"LINE {int(match[1]) - 1}:", located_text)
        except duckdb.Error:
            pass  # the statement has no plan
        if "Table with name" not in text:
            raise sql_error(text, SEE_SCHEMA) from error
        # DuckDB would suggest one of its own tables, since it has only those that the query names.
        tables = ", ".join(sorted(PUBLISHED))
        raise sql_error(
            _SUGGESTION.sub("", text), f"name one of these in the statement: {tables}"
        ) from error


def _explain(
    cursor: duckdb.DuckDBPyConnection, question: str, values: dict[str, Any], analyze: bool
) -> tuple[dict[str, Any], bytes]:
    """Return a validated statement's plan. With `analyze`, run it and include the timings."""
    options = "ANALYZE, FORMAT json" if analyze else "FORMAT json"
    row = cursor.execute(f"EXPLAIN ({options})\n{question}", values).fetchone()
    plan = plan_document(orjson.loads(row[1] if row else "[]"))
    return {"columns": [], "row_count": 0, "truncated": False}, orjson.dumps(plan)


def _fetch(
    result: duckdb.DuckDBPyRelation, limit: int, kind: str, *, local: Container[int]
) -> tuple[dict[str, Any], bytes]:
    types = [
        {"name": name, "type": str(kind)}
        for name, kind in zip(result.columns, result.types, strict=True)
    ]
    reader: Any = result.to_arrow_reader(BATCH_ROWS)
    batches, rows, size, truncated = [], 0, 0, False
    for batch in reader:
        included = batch.slice(0, limit - rows)
        while included.num_rows and size + included.nbytes > limits.SQL_RESULT.maximum:
            if kind != "json":
                reason = f"has a result of more than {limits.SQL_RESULT.amount}"
                raise sql_error(reason, "omit the limit, so that the whole result is streamed")
            included = included.slice(0, included.num_rows * 9 // 10)
        batches.append(included)
        rows += included.num_rows
        size += included.nbytes
        if included.num_rows < batch.num_rows:
            truncated = True
            break
    header = {"columns": types, "row_count": rows, "truncated": truncated}
    return header, encode(pa.Table.from_batches(batches, reader.schema), kind, local=local)


def _is_vanished(error: Exception) -> bool:
    text = str(error)
    is_missing = isinstance(error, duckdb.IOException | FileNotFoundError)
    return is_missing or "IO Error" in text or "No such file" in text


def _reason(error: BaseException) -> str:
    return str(error).strip()[:1000]


if __name__ == "__main__":
    main()

"""Reads the attempts of a run and their trace steps from local tables and cold storage."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import duckdb
import orjson

from engine.core.clock import rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.history.readable import Readable
from engine.history.retention.cold_archive import marked_days
from engine.history.storage.derived import transaction
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document
from engine.model.parameter import quote_literal


def injection_labels(
    db: duckdb.DuckDBPyConnection, ids: Sequence[ExecutionId]
) -> dict[tuple[ExecutionId, int | None], Document]:
    """Return the effects of chaos experiments by run and attempt; None means the whole run."""
    rows = db.execute(sql("labels"), {"ids": list(ids)}).fetchall()
    return {(row[0], row[1]): {"experiment": row[2], "effect": row[3]} for row in rows}


def attempts(
    db: duckdb.DuckDBPyConnection, execution_id: ExecutionId, since: Instant, until: Instant
) -> list[Document]:
    """Return a run's finished attempts from the node's own tables, in order."""
    rows = _attempt_rows(db, execution_id, since, until, "")
    return _documents(db, rows, execution_id, since, until)


def attempts_detail(
    history: Readable, execution_id: ExecutionId, expected: int, since: Instant, until: Instant
) -> Document:
    """Return all attempts of a run under the key `attempts_detail`.

    If some cannot be read, `attempts_missing` gives the reason. Cold storage is not queried if the
    local tables already have the expected number of attempts.
    """
    with history.cursor() as db, transaction(db):
        archived = marked_days(db)
        rows = _attempt_rows(db, execution_id, since, until, "")
    missing = ""
    days = [day for name, day in history.cold_storage.days().items() if name in archived]
    if days and len(rows) < expected:
        try:
            with (
                history.cold_storage.local_copies(days, since, until) as paths,
                history.cursor() as db,
            ):
                if paths:
                    files = ", ".join(quote_literal(str(path)) for path in paths)
                    older = f"WITH attempts AS (FROM read_parquet([{files}])) "
                    rows = _attempt_rows(db, execution_id, since, until, older) + rows
        except ChronosError as error:
            missing = str(error)
    in_order = sorted(rows, key=lambda row: row[0])
    with history.cursor() as db:
        detail: Document = {"attempts_detail": _documents(db, in_order, execution_id, since, until)}
    return detail | ({"attempts_missing": missing} if missing else {})


def _attempt_rows(
    db: duckdb.DuckDBPyConnection,
    execution_id: ExecutionId,
    since: Instant,
    until: Instant,
    source: str,
) -> list[tuple[Any, ...]]:
    values = {"execution_id": execution_id, "since": since, "until": until}
    return db.execute(source + sql("attempts"), values).fetchall()


def _documents(
    db: duckdb.DuckDBPyConnection,
    rows: list[tuple[Any, ...]],
    execution_id: ExecutionId,
    since: Instant,
    until: Instant,
) -> list[Document]:
    labels = injection_labels(db, [execution_id])
    values = {"execution_id": execution_id, "since": since, "until": until}
    reports = {row[0]: row[1:] for row in db.execute(sql("attempt_reports"), values).fetchall()}
    return [_document(row, labels.get((execution_id, row[0])), reports.get(row[0])) for row in rows]


def _document(
    row: tuple[Any, ...], label: Document | None, report: tuple[Any, ...] | None
) -> Document:
    log_bytes, missing_bytes, cause_line_number, outputs = report or (0, 0, None, "{}")
    return {
        "attempt": row[0],
        "node_id": row[1],
        "started_at": rfc3339(row[2]),
        "completed_at": rfc3339(row[3]),
        "outcome": row[4],
        "status_code": row[5],
        "error": row[6],
        "response": row[7],
        "steps": steps_of(row[8], row[2]),
        "injected": label,
        "log_bytes": log_bytes,
        "log_missing_bytes": missing_bytes,
        "cause_line_number": cause_line_number,
        "outputs": orjson.loads(outputs),
    }


def steps_of(trace: str, started_us: Instant | None) -> list[Document]:
    """Parse the steps of an attempt's trace. `at` is None if the attempt's start is unknown.

    >>> steps_of('[["auth",1500,{}]]', 0)
    [{'kind': 'auth', 'at': '1970-01-01T00:00:00.001500Z', 'offset_ms': 1.5, 'detail': {}}]
    """
    return [
        {
            "kind": kind,
            "at": rfc3339(started_us + offset) if started_us is not None else None,
            "offset_ms": offset / 1000,
            "detail": detail,
        }
        for kind, offset, detail in orjson.loads(trace)
    ]

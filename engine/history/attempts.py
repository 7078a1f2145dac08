"""The attempts of one execution with their steps, from the node's tables and from depots."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import duckdb
import orjson

from engine.core.clock import rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.history.derived import one_moment
from engine.history.moving import moved
from engine.history.readable import Readable
from engine.history.sqlfiles import sql
from engine.model.job import Document


def labels_of(
    db: duckdb.DuckDBPyConnection, ids: Sequence[ExecutionId]
) -> dict[tuple[ExecutionId, int | None], Document]:
    """What experiments did, by execution and attempt. None stands for the whole execution."""
    rows = db.execute(sql("labels"), {"ids": list(ids)}).fetchall()
    return {(row[0], row[1]): {"experiment": row[2], "effect": row[3]} for row in rows}


def attempts(
    db: duckdb.DuckDBPyConnection, execution_id: ExecutionId, since: Instant, until: Instant
) -> list[Document]:
    """Those that are over and in the node's tables, in their order."""
    rows, labels = _found(db, execution_id, since, until, ""), labels_of(db, [execution_id])
    return [_document(row, labels.get((execution_id, row[0]))) for row in rows]


def attempts_detail(
    history: Readable, execution_id: ExecutionId, wanted: int, since: Instant, until: Instant
) -> Document:
    """All of them as `attempts_detail`; where some cannot be read, `attempts_missing` says why.

    No depot is asked where the tables have as many as are `wanted`.
    """
    with history.cursor() as db, one_moment(db):
        gone = moved(db)
        rows = _found(db, execution_id, since, until, "")
        labels = labels_of(db, [execution_id])
    missing = ""
    days = [day for name, day in history.elsewhere.days().items() if name in gone]
    if days and len(rows) < wanted:
        try:
            with history.elsewhere.at_hand(days, since, until) as paths, history.cursor() as db:
                if paths:
                    files = ", ".join("'" + str(path).replace("'", "''") + "'" for path in paths)
                    older = f"WITH attempts AS (FROM read_parquet([{files}])) "
                    rows = _found(db, execution_id, since, until, older) + rows
        except ChronosError as error:
            missing = str(error)
    in_order = sorted(rows, key=lambda row: row[0])
    documents = [_document(row, labels.get((execution_id, row[0]))) for row in in_order]
    found: Document = {"attempts_detail": documents}
    return found | ({"attempts_missing": missing} if missing else {})


def _found(
    db: duckdb.DuckDBPyConnection,
    execution_id: ExecutionId,
    since: Instant,
    until: Instant,
    source: str,
) -> list[tuple[Any, ...]]:
    values = {"execution_id": execution_id, "since": since, "until": until}
    return db.execute(source + sql("attempts"), values).fetchall()


def _document(row: tuple[Any, ...], label: Document | None) -> Document:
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
    }


def steps_of(trace: str, started_us: Instant | None) -> list[Document]:
    """The steps of a trace; `at` is None when the attempt's start is unknown.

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

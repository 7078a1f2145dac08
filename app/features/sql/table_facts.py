"""Statistics for the history tables: row counts, time ranges and sample values."""

from __future__ import annotations

from typing import Any, Final

from engine.core.errors import InvalidDocument
from engine.history.sandbox.interface import Sql
from engine.history.storage.views import COMPUTED
from engine.model.jobs.job import Document

SAMPLED_ROWS: Final = 200
SAMPLES: Final = 3
SAMPLE_LENGTH_MAX: Final = 60
TIME_COLUMNS: Final = ("scheduled_time", "completed_at", "happened_at", "recorded_at", "created_at")
"""Columns that can define a table's time range. The first that the table has is used."""

UNCOUNTED: Final = frozenset({"steps", *COMPUTED})
"""Tables whose rows are not counted, because that would read every trace or run the models."""


def with_statistics(sandbox: Sql, table: Document) -> Document:
    """Add the row count, the time span and sample values to a table's description."""
    names = [column["name"] for column in table["columns"]]
    counted = _count(sandbox, table["name"], names)
    samples = (
        {}
        if counted["rows"] == 0 or table["name"] in COMPUTED
        else _samples(sandbox, table["name"])
    )
    columns = [
        {**column, "samples": samples.get(column["name"], [])} for column in table["columns"]
    ]
    return {**table, **counted, "columns": columns}


def _count(sandbox: Sql, table: str, names: list[str]) -> Document:
    if table in UNCOUNTED:
        return {"rows": None, "first_at": None, "last_at": None}
    time = next((name for name in TIME_COLUMNS if name in names), None)
    span = f"min({time}), max({time})" if time else "NULL, NULL"
    # names come from our own schema
    (row,) = _rows(sandbox, f"SELECT count(*), {span} FROM {table}", 1) or [[None, None, None]]  # noqa: S608
    return dict(zip(("rows", "first_at", "last_at"), row, strict=True))


def _samples(sandbox: Sql, table: str) -> dict[str, list[str]]:
    try:
        # names come from our own schema
        result = sandbox.query(f"SELECT * FROM {table} LIMIT {SAMPLED_ROWS}", SAMPLED_ROWS)  # noqa: S608
    except InvalidDocument:
        return {}
    columns: list[Any] = list(zip(*(result.rows or []), strict=True))
    return {
        column["name"]: _distinct_samples(values)
        for column, values in zip(result.columns, columns, strict=False)
    }


def _distinct_samples(values: tuple[Any, ...]) -> list[str]:
    texts = (str(value)[:SAMPLE_LENGTH_MAX] for value in values if value not in (None, ""))
    return list(dict.fromkeys(texts))[:SAMPLES]


def _rows(sandbox: Sql, sql: str, limit: int) -> list[list[Any]]:
    """Run a query, returning no rows on a timeout so that the table browser still loads."""
    try:
        return sandbox.query(sql, limit).rows or []
    except InvalidDocument:
        return []

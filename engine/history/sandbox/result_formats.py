"""Encodes the result of a user's SQL query as JSON, CSV, Arrow or Parquet.

This runs inside the SQL worker.
"""

from __future__ import annotations

import io
import math
from base64 import b64encode
from collections.abc import Container, Iterable, Iterator
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, Final

import orjson
import pyarrow as pa
import pyarrow.parquet as pq

from engine.history.export.csv_export import table_to_csv
from engine.model.saved_query import distinct_names

_FIRST_TIME: Final = datetime.min.replace(tzinfo=UTC)
_LAST_TIME: Final = datetime.max.replace(tzinfo=UTC)
CHUNK_BYTES: Final = 4 * 1024 * 1024
"""Approximate size of the Arrow data in one chunk of a file, and in one Parquet row group."""


def encode(table: pa.Table, kind: str, *, local: Container[int] = ()) -> bytes:
    """Encode a result table in the format `kind`.

    JSON is an array of row arrays. Its timestamps end in Z, except those without a zone in the
    columns at the positions `local`.
    """
    if kind != "json":
        return b"".join(encode_chunks(table.schema, table.to_batches(), kind))
    return orjson.dumps(list(_json_rows(table, local)))


def encode_chunks(
    schema: pa.Schema, batches: Iterable[pa.RecordBatch], kind: str, *, local: Container[int] = ()
) -> Iterator[bytes]:
    """Encode batches as consecutive parts of one JSON, CSV, Arrow or Parquet file.

    Each part of an Arrow stream holds whole messages, which the SDK relies on.
    """
    if kind == "objects":
        names, separator = distinct_names(schema.names), b"["
        for batch in _resize(batches):
            objects = [dict(zip(names, row, strict=True)) for row in _json_rows(batch, local)]
            yield separator + orjson.dumps(objects)[1:-1]
            separator = b","
        yield b"]" if separator == b"," else b"[]"
        return
    if kind == "csv":
        has_header = True
        for batch in _resize(batches):
            table = _flatten_for_csv(pa.Table.from_batches([batch]))
            yield table_to_csv(table, has_header=has_header)
            has_header = False
        if has_header:
            yield table_to_csv(_flatten_for_csv(schema.empty_table()))
        return
    sink = io.BytesIO()  # Arrow counts the file position itself, so this can be emptied
    with (
        pa.ipc.new_stream(sink, schema)
        if kind == "arrow"
        else pq.ParquetWriter(sink, schema, compression="zstd")
    ) as writer:
        for batch in _resize(batches):
            writer.write_batch(batch)
            yield sink.getvalue()
            sink.seek(0)
            sink.truncate()
    yield sink.getvalue()


def _json_rows(
    table: pa.Table | pa.RecordBatch, local: Container[int]
) -> Iterator[tuple[Any, ...]]:
    columns = (
        [_json_value(value, index not in local) for value in _python_values(column)]
        for index, column in enumerate(table.columns)
    )
    return zip(*columns, strict=True)


def _python_values(column: pa.Array | pa.ChunkedArray) -> list[Any]:
    """Return a column's values. As in DuckDB's client, infinity is Python's first or last time."""
    try:
        return list(column.to_pylist())
    except OverflowError:
        if pa.types.is_timestamp(column.type):
            infinite: dict[int, date] = {2**63 - 1: _LAST_TIME, 1 - 2**63: _FIRST_TIME}
        elif pa.types.is_date(column.type):
            infinite = {2**31 - 1: date.max, 1 - 2**31: date.min}
        else:
            raise
        return [infinite.get(scalar.value) or scalar.as_py() for scalar in column]


def _resize(batches: Iterable[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Join small batches and split large ones, so that each has about `CHUNK_BYTES`."""
    pending, size = [], 0
    for batch in batches:
        rows = max(1, batch.num_rows * CHUNK_BYTES // max(1, batch.nbytes))
        for start in range(0, batch.num_rows, rows):
            pending.append(batch.slice(start, rows))
            size += pending[-1].nbytes
            if size >= CHUNK_BYTES:
                yield pa.concat_batches(pending)
                pending, size = [], 0
    if pending:
        yield pa.concat_batches(pending)


def _flatten_for_csv(table: pa.Table) -> pa.Table:
    """Return the table with nested and binary columns converted to JSON text for CSV."""
    arrays = []
    for column in table.columns:
        kind = column.type
        if pa.types.is_nested(kind) or pa.types.is_binary(kind) or pa.types.is_interval(kind):
            texts = [
                None if value is None else orjson.dumps(_json_value(value)).decode()
                for value in column.to_pylist()
            ]
            arrays.append(pa.array(texts, pa.string()))
        else:
            arrays.append(column)
    return pa.Table.from_arrays(arrays, names=table.column_names)


def _json_value(value: Any, is_utc: bool = True) -> Any:  # one branch for each type of value
    if value is None or isinstance(value, str | bool):
        return value
    if isinstance(value, int):
        return value if -(2**63) <= value < 2**64 else str(value)
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, datetime):
        return value.replace(tzinfo=None).isoformat() + ("Z" if is_utc or value.tzinfo else "")
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, pa.MonthDayNano):
        seconds = value.days * 86_400 + value.nanoseconds / 1e9
        return f"{value.months} months {seconds} s" if value.months else seconds
    if isinstance(value, Decimal):
        return _json_value(int(value)) if value == value.to_integral_value() else float(value)
    if isinstance(value, bytes):
        return b64encode(value).decode()
    if isinstance(value, dict):
        return {str(key): _json_value(item, is_utc) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_json_value(item, is_utc) for item in value]
    return str(value)

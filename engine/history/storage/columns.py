"""Converts history rows to Arrow tables.

The arrays are assembled from their buffers, because `pyarrow.array` imports pandas,
which takes 45 MiB. pyarrow itself is imported with the first rows, so an empty node never loads it.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence, Sized
from functools import cache
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final

from engine.history.storage.row_values import Row
from engine.history.storage.schema import Table

if TYPE_CHECKING:
    import pyarrow as pa

CHUNK_ROWS: Final = 1_024
"""Rows converted to Arrow arrays at once. Larger arrays would need fresh memory pages each time."""
_STRUCT_FORMATS: Final = {"BIGINT": "q", "TIMESTAMP": "q", "INTEGER": "i", "DOUBLE": "d"}
_DIGITS: Final = bytes.maketrans(b"\0\1", b"01")


def arrow_table(table: Table, rows: Sequence[Row], *, marks_json: bool = False) -> pa.Table:
    """Convert rows, each in the column order of `table`, to one Arrow table.

    With `marks_json`, JSON columns have Arrow's JSON type, so that DuckDB does not parse them
    again. Otherwise they are text.
    """
    import pyarrow as pa

    schema = _schema_with_json(table) if marks_json else table.arrow
    types = list(zip((column.type for column in table.columns), schema.types, strict=True))
    chunks = []
    for start in range(0, len(rows), CHUNK_ROWS):
        columns = zip(*rows[start : start + CHUNK_ROWS], strict=True)
        arrays = [arrow_array(values, *kind) for values, kind in zip(columns, types, strict=True)]
        chunks.append(pa.RecordBatch.from_arrays(arrays, schema=schema))
    return pa.Table.from_batches(chunks, schema)


def arrow_array(values: Sequence[Any], sql_type: str, arrow_type: pa.DataType) -> pa.Array:
    """Convert the values of one column to an Arrow array. Timestamps are in microseconds."""
    import pyarrow as pa

    if values[0] is None and values.count(None) == len(values):
        return pa.nulls(len(values), arrow_type)
    validity = None
    buffers = _buffers(values, sql_type)
    if buffers is None:  # cheaper than searching every column for nulls first
        validity = pa.py_buffer(_bitmap([value is not None for value in values]))
        filler = "" if sql_type in ("VARCHAR", "JSON") else 0
        buffers = _buffers([filler if value is None else value for value in values], sql_type)
    if buffers is None:
        return pa.array(values, arrow_type)
    return pa.Array.from_buffers(arrow_type, len(values), [validity, *map(pa.py_buffer, buffers)])


def _buffers(values: Sequence[Any], sql_type: str) -> list[bytes] | None:
    """Return the Arrow buffers of a column, or None if a value is null or has an unusual type."""
    try:
        if sql_type in _STRUCT_FORMATS:
            return [struct.pack(f"{len(values)}{_STRUCT_FORMATS[sql_type]}", *values)]
        if sql_type == "BOOLEAN":
            return [_bitmap(values)]
        text = "".join(values)
    except TypeError, struct.error:
        return None
    if not text:
        return [bytes(4 * (len(values) + 1)), b""]
    if text.isascii():
        return [_offsets(values), text.encode()]
    # A lone surrogate cannot be UTF-8, and would stop the history.
    encoded = [value.encode(errors="replace") for value in values]
    return [_offsets(encoded), b"".join(encoded)]


def _offsets(values: Sequence[Sized]) -> bytes:
    return struct.pack(f"{len(values) + 1}i", 0, *accumulate(map(len, values)))


def _bitmap(bits: Sequence[int]) -> bytes:
    """Pack zeros and ones into bytes, starting with the least significant bit."""
    digits = bytes(reversed(bits)).translate(_DIGITS)
    return int(digits, 2).to_bytes((len(bits) + 7) // 8, "little")


@cache
def _schema_with_json(table: Table) -> pa.Schema:
    import pyarrow as pa

    return pa.schema(
        field.with_type(pa.json_()) if column.type == "JSON" else field
        for column, field in zip(table.columns, table.arrow, strict=True)
    )

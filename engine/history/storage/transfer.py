"""Transfers history rows between nodes as packed Arrow batches, with digests to compare."""

from __future__ import annotations

import io
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, Final

import duckdb
import orjson

from engine.core.errors import CorruptData
from engine.history.storage.large_values import batch_end
from engine.history.storage.schema import (
    STORED,
)

if TYPE_CHECKING:
    import pyarrow as pa

FORMAT: Final = 1
ROWS_MAX: Final = 50_000
"""Target number of rows in one transfer between nodes. A log entry is never split."""

SCHEMA: Final = 13
"""The migration that made the stored tables. Without it, an older peer sends only some of them."""
_MAGIC: Final = b"CHRH"


def pack(
    cursor: duckdb.DuckDBPyConnection,
    after: int,
    upto: int,
    watermark: int,
    rows_max: int,
) -> bytes:
    """Pack the history rows after log entry `after` as a header and an Arrow stream per table.

    The range ends at `upto`, or at the entry that reaches `rows_max` rows or too many bytes; the
    header records which.

    Raises:
        CorruptData: `upto` is above `watermark`, so this node does not have those rows yet.
    """
    import pyarrow as pa  # large, and not needed by an empty node

    if upto > watermark:
        raise CorruptData(
            f"history rows up to log entry {upto} were requested, but this node has them "
            f"only up to {watermark}"
        )
    upto = batch_end(cursor, after, _range_end(cursor, after, upto, rows_max))
    streams = []
    for table in STORED:
        rows: Any = cursor.sql(
            # trusted table names
            f"SELECT {', '.join(table.names)} FROM {table.name} "  # noqa: S608
            "WHERE raft_index > ? AND raft_index <= ?",
            params=[after, upto],
        ).to_arrow_table()
        plain = rows.cast(table.arrow)
        sink = io.BytesIO()
        options = pa.ipc.IpcWriteOptions(compression="zstd")
        with pa.ipc.new_stream(sink, table.arrow, options=options) as writer:
            writer.write_table(plain)
        streams.append(sink.getvalue())
    body = b"".join(streams)
    header = orjson.dumps(
        {
            "format": FORMAT,
            "after": after,
            "upto": upto,
            "tables": [[table.name, len(s)] for table, s in zip(STORED, streams, strict=True)],
            "digest": blake2b(body, digest_size=16).hexdigest(),
        }
    )
    return _MAGIC + len(header).to_bytes(4, "big") + header + body


def _range_end(cursor: duckdb.DuckDBPyConnection, after: int, upto: int, rows_max: int) -> int:
    """Return the log entry at which history rows after `after` reach `rows_max`, or `upto`."""
    union = " UNION ALL ".join(
        # trusted table names
        f"SELECT raft_index FROM {table.name} WHERE raft_index > $after AND raft_index <= $upto"  # noqa: S608
        for table in STORED
    )
    rows = cursor.execute(
        # trusted table names
        f"SELECT raft_index FROM ({union}) ORDER BY raft_index LIMIT 1 OFFSET $rows",  # noqa: S608
        {"after": after, "upto": upto, "rows": rows_max - 1},
    ).fetchall()
    return int(rows[0][0]) if rows else upto


def packed_range_end(data: bytes) -> int:
    """Return the index of the last log entry in a packed range of history rows."""
    return int(orjson.loads(data[8 : 8 + int.from_bytes(data[4:8], "big")])["upto"])


def unpack(data: bytes, watermark: int) -> tuple[int, dict[str, pa.Table]]:
    """Unpack a peer's history rows; return their last log entry and new rows by table.

    Rows are new if they are after the log entry `watermark`.

    Tables without such rows are omitted.

    Raises:
        CorruptData: the bytes are damaged, have another format, or leave a gap after `watermark`.
    """
    import pyarrow as pa
    import pyarrow.compute as pc

    if data[:4] != _MAGIC:
        raise CorruptData("the transferred data is not a range of history rows")
    end = 8 + int.from_bytes(data[4:8], "big")
    try:
        header = orjson.loads(data[8:end])
    except orjson.JSONDecodeError as error:
        raise CorruptData(
            f"the header of the transferred history rows is damaged: {error}"
        ) from error
    body = memoryview(data)[end:]
    if header["format"] != FORMAT:
        raise CorruptData(
            f"the transferred history rows have format {header['format']}, but this build "
            f"supports {FORMAT}"
        )
    if header["digest"] != blake2b(body, digest_size=16).hexdigest():
        raise CorruptData("the transferred history rows are damaged: their digest does not match")
    after, upto = header["after"], header["upto"]
    if after > watermark:
        raise CorruptData(
            f"the transferred history rows begin after log entry {after}, but this node has "
            f"rows only up to {watermark}"
        )
    tables = {}
    position = 0
    for name, size in header["tables"]:
        with pa.ipc.open_stream(body[position : position + size]) as reader:
            rows = reader.read_all()
        position += size
        index = rows.column("raft_index")
        new_rows = rows.filter(pc.greater(index, watermark))
        if new_rows.num_rows:
            tables[name] = new_rows
    return upto, tables

"""Transfers history rows between nodes as packed Arrow batches, with digests to compare."""

from __future__ import annotations

import io
from dataclasses import replace
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, Final

import duckdb
import orjson

from engine.core.errors import CorruptData
from engine.history.storage.large_values import batch_end
from engine.history.storage.schema import (
    ATTEMPT_REPORTS,
    ATTEMPTS,
    AUDIT,
    EXECUTIONS,
    FINDINGS,
    INJECTIONS,
    JOB_VERSIONS,
    REPLAY_CHANGES,
    RUN_CONTEXT_PARTS,
    RUN_CONTEXTS,
    RUN_FILES,
    RUN_METRICS,
    STORED,
    VERSION_ORIGINS,
    WORKFLOW_RECORDS,
    Table,
)
from engine.history.storage.stored_passwords import hidden_config

if TYPE_CHECKING:
    import pyarrow as pa

FORMAT: Final = 1
ROWS_MAX: Final = 50_000
"""Target number of rows in one transfer between nodes. A log entry is never split."""

SCHEMA: Final = 13
"""The schema version that this build requests from peers: the migration that made its tables."""
RELEASED_SCHEMA: Final = 4
"""The schema version of a first-release peer, which does not state its version."""
_BEFORE_12: Final = {
    EXECUTIONS: replace(EXECUTIONS, columns=EXECUTIONS.columns[:27]),
    FINDINGS: replace(FINDINGS, columns=FINDINGS.columns[:22]),
}
"""The tables to which schema 12 added columns, as they were before."""
RELEASED: Final = (
    *(_BEFORE_12[EXECUTIONS], ATTEMPTS, JOB_VERSIONS, replace(AUDIT, columns=AUDIT.columns[:8])),
    *(_BEFORE_12[FINDINGS], REPLAY_CHANGES),
)
"""The history tables as they were in the first release."""
_ADDED_IN: Final = {
    WORKFLOW_RECORDS: 10,
    INJECTIONS: 10,
    RUN_CONTEXTS: 11,
    RUN_CONTEXT_PARTS: 11,
    ATTEMPT_REPORTS: 12,
    RUN_METRICS: 12,
    RUN_FILES: 13,
    VERSION_ORIGINS: 13,
}
"""The schema version of each table that a peer of the second release does not know."""
_MAGIC: Final = b"CHRH"


def pack(
    cursor: duckdb.DuckDBPyConnection,
    after: int,
    upto: int,
    watermark: int,
    rows_max: int,
    schema: int = SCHEMA,
) -> bytes:
    """Pack the history rows after log entry `after` as a header and an Arrow stream per table.

    The range ends at `upto`, or at the entry that reaches `rows_max` rows or too many bytes; the
    header records which. `schema` is the receiver's schema version.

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
    tables = _tables_of(schema)
    for table in tables:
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
            "tables": [[table.name, len(s)] for table, s in zip(tables, streams, strict=True)],
            "digest": blake2b(body, digest_size=16).hexdigest(),
        }
    )
    return _MAGIC + len(header).to_bytes(4, "big") + header + body


def _tables_of(schema: int) -> tuple[Table, ...]:
    """Return the history tables that a peer with this schema version can store."""
    if schema <= RELEASED_SCHEMA:
        return RELEASED
    has_later_columns = schema >= _ADDED_IN[RUN_METRICS]
    tables = STORED if has_later_columns else [_BEFORE_12.get(table, table) for table in STORED]
    return tuple(table for table in tables if _ADDED_IN.get(table, 0) <= schema)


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
            tables[name] = _without_passwords(new_rows) if name == JOB_VERSIONS.name else new_rows
    return upto, tables


def _without_passwords(versions: pa.Table) -> pa.Table:
    """Hide the passwords in commands, which the peers and backups of 0.2.0 have in their rows."""
    import pyarrow as pa

    received = versions.column("config").to_pylist()
    configs = [*map(hidden_config, received)]
    if configs == received:  # `pa.array` would import pandas
        return versions
    field = versions.schema.field("config")
    position = versions.schema.get_field_index("config")
    return versions.set_column(position, field, pa.array(configs, field.type))

"""Exports the audit log with its hashes, so that it can be verified independently."""

from __future__ import annotations

import contextlib
from base64 import b64encode
from collections.abc import Callable, Iterator
from typing import Any, Final

import duckdb
import msgspec

from engine.history.audit.leaves import HASHED, RECORD
from engine.history.audit.passwords import hidden_changes
from engine.history.audit.tree import BLOCKS_AT_ONCE, AuditPosition, AuditTree, AuditTreeSnapshot
from engine.history.readable import Readable
from engine.proof.check import FORMAT
from engine.proof.head import AuditHead
from engine.proof.record import BLOCK, RESOLUTION, RESTARTED, SIGNING, AuditRecord, without_contents

RECENT_DAYS: Final = 30
"""Days for which an export includes every signed head. For older days it has only the last."""
_HEADS: Final = f"""
SELECT detail::VARCHAR FROM audit
WHERE action = '{SIGNING}' AND detail IS NOT NULL AND raft_index > (
    SELECT coalesce(max(raft_index), 0) FROM audit
    WHERE action = '{RESOLUTION}' AND contains(detail::VARCHAR, '{RESTARTED}')
)
QUALIFY recorded_at > (SELECT max(recorded_at) FROM audit) - to_days({RECENT_DAYS})
    OR row_number() OVER (PARTITION BY recorded_at::DATE ORDER BY raft_index DESC) = 1
ORDER BY raft_index
"""  # noqa: S608  # trusted SQL
_STRAYS: Final = "SELECT count(*) FROM audit WHERE (raft_index > 0 AND raft_pos >= 0) IS NOT true"
_RECORDS: Final = msgspec.json.Decoder(AuditRecord)


def proof_lines(
    history: Readable,
    tree: AuditTree,
    after: int,
    is_shown: Callable[[str], bool],
    latest: AuditHead | None = None,
) -> Iterator[bytes]:
    """Yield the lines of a verifiable audit log export.

    Args:
        history: the history with all audit records.
        tree: the hash tree over the records.
        after: how many records to leave out; a multiple of `BLOCK`.
        is_shown: whether the caller may see a namespace's records; otherwise they get the hashes.
        latest: the signed tree head in the replicated state, which counts even if its record was
            removed.
    """
    heads = [latest] if latest else []
    with history.cursor() as db:
        for (text,) in db.execute(_HEADS).fetchall():
            with contextlib.suppress(msgspec.DecodeError):  # its record is reported as changed
                heads.append(msgspec.json.decode(text, type=AuditHead))
        strays = count_strays(db)
    heads = [head for head in dict.fromkeys(heads) if head.size >= after]
    grown = tree.now()
    preface = {"format": FORMAT, "after": after, "heads": heads, "strays": strays}
    yield msgspec.json.encode(preface) + b"\n"
    for first in range(after // BLOCK, grown.blocks, BLOCKS_AT_ONCE):
        last = min(first + BLOCKS_AT_ONCE, grown.blocks)
        with history.cursor() as db:
            rows = _rows(db, grown.end_of(first - 1), grown.end_of(last - 1))
        offset = 0
        for block in range(first, last):
            begun, end = offset, grown.end_of(block)
            while offset < len(rows) and rows[offset][:2] <= end:
                offset += 1
            yield _line(block * BLOCK, grown.hashes_of(block), rows[begun:offset], is_shown)
    # Read to the very end, so that the export includes an erasure made while it ran.
    with history.cursor() as db:
        rows = select_rows(db, f"namespace, {RECORD}, leaf", grown.end_of(grown.blocks - 1), None)
    if hashes := [*grown.tail, *(row[4] for row in rows if row[:2] > grown.last)]:
        yield _line(grown.blocks * BLOCK, b"".join(hashes), rows, is_shown)


def count_strays(db: duckdb.DuckDBPyConnection) -> int:
    """Return the number of audit rows without a valid position in the Raft log."""
    return int(db.execute(_STRAYS).fetchall()[0][0])


def record_number(
    history: Readable, grown: AuditTreeSnapshot, position: AuditPosition
) -> int | None:
    """Return the zero-based tree index of the audit record at a log position, or None."""
    block = grown.block_of(position)
    if block > grown.blocks:
        return None
    with history.cursor() as db:
        rows = _rows(db, grown.end_of(block - 1), position)
    if not rows or tuple(rows[-1][:2]) != position:
        return None
    number = block * BLOCK + len(rows) - 1
    return number if number < grown.size else None


def select_rows(
    db: duckdb.DuckDBPyConnection, columns: str, before: AuditPosition, end: AuditPosition | None
) -> list[Any]:
    """Return the position and `columns` of audit records after `before`, up to `end`.

    The rows are in log order.
    """
    upto = "raft_pos IS NOT NULL"
    if end is not None:
        upto += f" AND raft_index <= {int(end.entry)} AND NOT ({end.after_condition})"
    return db.execute(
        f"SELECT raft_index, raft_pos, {columns} FROM ({HASHED}) "  # noqa: S608  # trusted SQL
        f"WHERE {before.after_condition} AND {upto} ORDER BY raft_index, raft_pos"
    ).fetchall()


def _rows(db: duckdb.DuckDBPyConnection, before: AuditPosition, end: AuditPosition) -> list[Any]:
    return select_rows(db, f"namespace, {RECORD}", before, end)


def _line(first: int, hashes: bytes, rows: list[Any], is_shown: Callable[[str], bool]) -> bytes:
    records = [_RECORDS.decode(row[3]) if is_shown(row[2] or "") else None for row in rows]
    withheld = []
    for number, record in enumerate(records):
        if record and hidden_changes(record.changes) != record.changes:
            records[number] = without_contents(record)
            withheld.append(record.id)
    block = {"first": first, "hashes": b64encode(hashes).decode(), "records": records}
    return msgspec.json.encode(block | {"withheld": withheld} if withheld else block) + b"\n"

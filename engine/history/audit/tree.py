"""The hash tree over one node's audit log, stored beside the rows.

Each record is hashed once, when it is first seen, so a row that is changed later no longer matches
its stored hash. Hashes are stored in blocks, of which only the last may be incomplete.
"""

from __future__ import annotations

import threading
from bisect import bisect_left
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

import duckdb

from engine.history.audit.leaves import HASHED
from engine.history.readable import Readable, fetch_one
from engine.history.storage.derived import transaction
from engine.proof.merkle import consistency_proof, inclusion_proof, node_hash, root_of, split
from engine.proof.record import BLOCK, HASH_BYTES, split_hashes

BLOCKS_AT_ONCE: Final = 64
CACHED_SUBTREE_MIN: Final = 256 * BLOCK
"""Minimum number of records in a subtree whose hash is cached. Every root needs these hashes."""
AFTER_POSITION: Final = "(raft_index > {0} OR (raft_index = {0} AND raft_pos > {1}))"
_ORDER: Final = "ORDER BY raft_index, raft_pos"


class AuditPosition(NamedTuple):
    """The position of an audit record: its Raft log entry and its index within that entry."""

    entry: int = 0
    position: int = -1

    @property
    def after_condition(self) -> str:
        """The SQL condition that selects the audit rows after this position."""
        index, position = int(self.entry), int(self.position)
        return f"raft_index >= {index} AND {AFTER_POSITION.format(index, position)}"


class AuditTree:
    """The Merkle tree over a node's audit records.

    Args:
        history: the whole history, not the part that one caller may see.
    """

    def __init__(self, history: Readable):
        self._history = history
        self._lock = threading.Lock()
        self._ends: list[AuditPosition] = []
        self._roots: list[bytes] = []
        self._tail: list[bytes] = []
        self._last = AuditPosition()
        self._subtree_cache: dict[tuple[int, int], bytes] = {}
        self._is_loaded = False

    def now(self) -> AuditTreeSnapshot:
        """Return a snapshot of the tree over all audit records that are durable on this node."""
        with self._lock, self._history.cursor() as db:
            if not self._is_loaded:
                self._load(db)
            self._grow(db)
            return AuditTreeSnapshot(
                self._ends,
                self._roots,
                self._tail,
                self._last,
                self._hashes_of,
                self._subtree_cache,
            )

    def _load(self, db: duckdb.DuckDBPyConnection) -> None:
        """Load the stored hash blocks, up to the first one that is incomplete or invalid."""
        self._ends, self._roots, self._tail, self._last = [], [], [], AuditPosition()
        rows = db.execute(
            "SELECT number, raft_index, raft_pos, root, octet_length(hashes) FROM audit_blocks "
            "ORDER BY number"
        ).fetchall()
        for row in rows:
            number, index, position, root, size = row
            if None in row or number != len(self._ends) or size % HASH_BYTES:
                break
            self._last = AuditPosition(index, position)
            if size != BLOCK * HASH_BYTES:
                self._tail = split_hashes(self._hashes_of(number))[: BLOCK - 1]
                break
            self._ends.append(self._last)
            self._roots.append(root)
        self._is_loaded = True

    def _grow(self, db: duckdb.DuckDBPyConnection) -> None:
        """Hash the new audit records and store their hashes."""
        while True:
            bound = page_end_index(db, self._last.after_condition, {}, BLOCKS_AT_ONCE * BLOCK)
            upto = "true" if bound is None else f"raft_index <= {bound}"
            rows = db.execute(
                f"SELECT raft_index, raft_pos, leaf FROM ({HASHED}) "  # noqa: S608  # trusted SQL
                f"WHERE {self._last.after_condition} AND {upto} AND raft_pos IS NOT NULL {_ORDER}"
            ).fetchall()
            if rows:
                self._append(db, rows)
            if bound is None or not rows:
                return

    def _append(self, db: duckdb.DuckDBPyConnection, rows: list[tuple[int, int, bytes]]) -> None:
        leaves = [*self._tail, *(leaf for _, _, leaf in rows)]
        blocks = []
        for number, start in enumerate(range(0, len(leaves), BLOCK), len(self._ends)):
            part = leaves[start : start + BLOCK]
            index, position, _ = rows[start + len(part) - len(self._tail) - 1]
            root = root_of(part) if len(part) == BLOCK else b""
            blocks.append((number, index, position, root, b"".join(part)))
        with transaction(db):
            db.execute("DELETE FROM audit_blocks WHERE number >= ?", [len(self._ends)])
            db.executemany("INSERT INTO audit_blocks VALUES (?, ?, ?, ?, ?)", blocks)
        full = len(leaves) // BLOCK
        self._ends += [AuditPosition(index, position) for _, index, position, _, _ in blocks[:full]]
        self._roots += [root for _, _, _, root, _ in blocks[:full]]
        self._tail, self._last = leaves[full * BLOCK :], AuditPosition(*rows[-1][:2])

    def _hashes_of(self, number: int) -> bytes:
        row = fetch_one(self._history, "SELECT hashes FROM audit_blocks WHERE number = ?", [number])
        return bytes(row[0]) if row else b""


class AuditTreeSnapshot:
    """Snapshot of the audit log's Merkle tree, which does not change as records are added."""

    def __init__(
        self,
        ends: Sequence[AuditPosition],
        roots: Sequence[bytes],
        tail: Sequence[bytes],
        last: AuditPosition,
        hashes_of: Callable[[int], bytes],
        subtree_cache: dict[tuple[int, int], bytes],
    ):
        self.blocks = len(roots)
        self.size = self.blocks * BLOCK + len(tail)
        self.tail = tail
        self.last = last
        self._ends = ends
        self._roots = roots
        self._subtree_cache = subtree_cache
        self.hashes_of = lru_cache(maxsize=4)(hashes_of)

    def end_of(self, block: int) -> AuditPosition:
        """Return the log position of a hash block's last audit record; for -1, the log's start."""
        return self._ends[block] if block >= 0 else AuditPosition()

    def leaf(self, number: int) -> bytes:
        """Return the hash of the audit record with this zero-based index."""
        block, index = divmod(number, BLOCK)
        if block >= self.blocks:
            return self.tail[index]
        offset = index * HASH_BYTES
        return self.hashes_of(block)[offset : offset + HASH_BYTES]

    def subtree(self, first: int, last: int) -> bytes:
        """Return the Merkle hash of the audit records [first, last), which must form a subtree."""
        length = last - first
        if length == 1:
            return self.leaf(first)
        if length == BLOCK and first // BLOCK < self.blocks:
            return self._roots[first // BLOCK]
        is_kept = length >= CACHED_SUBTREE_MIN and length & (length - 1) == 0
        if is_kept and (digest := self._subtree_cache.get((first, last))):
            return digest
        middle = first + split(length)
        digest = node_hash(self.subtree(first, middle), self.subtree(middle, last))
        if is_kept:
            self._subtree_cache[first, last] = digest
        return digest

    def root(self, size: int) -> bytes:
        """Return the Merkle root of the first `size` audit records. `size` must be at least 1."""
        return self.subtree(0, size)

    def inclusion(self, number: int, size: int) -> list[bytes]:
        """Return the proof that record `number` is in the tree of the first `size` records."""
        return inclusion_proof(number, size, self.subtree)

    def consistency(self, before: int, size: int) -> list[bytes]:
        """Return the proof that the tree of `size` records extends that of `before` records."""
        return consistency_proof(before, size, self.subtree)

    def block_of(self, position: AuditPosition) -> int:
        """Return the number of the block of audit records that holds a log position.

        Return `blocks` if the position is after all full blocks.
        """
        return bisect_left(self._ends, position, hi=self.blocks)


def page_end_index(
    db: duckdb.DuckDBPyConnection, condition: str, values: dict[str, Any], most: int
) -> int | None:
    """Return the Raft index of the `most`-th matching audit record, or None if there are fewer.

    Querying this first avoids reading and sorting whole records that are then discarded.
    """
    row = db.execute(
        f"SELECT raft_index FROM audit WHERE {condition} "  # noqa: S608  # trusted SQL
        f"ORDER BY raft_index LIMIT 1 OFFSET {most - 1}",
        values,
    ).fetchone()
    return int(row[0]) if row else None

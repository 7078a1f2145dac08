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

from engine.history.audit_leaves import HASHED
from engine.history.derived import one_moment
from engine.history.readable import Readable
from engine.proof.merkle import consistency, inclusion, node_hash, root_of, split
from engine.proof.record import BLOCK, HASH_BYTES, split_hashes

BLOCKS_AT_ONCE: Final = 64
KEPT_FROM: Final = 256 * BLOCK
"""Hashes over so many records are remembered, since every root asks for them."""
BEHIND: Final = "(raft_index > {0} OR (raft_index = {0} AND raft_pos > {1}))"
_ORDER: Final = "ORDER BY raft_index, raft_pos"


class Place(NamedTuple):
    """Where a record stands in the log."""

    entry: int = 0
    position: int = -1

    @property
    def behind(self) -> str:
        """The condition of the rows behind it."""
        index, position = int(self.entry), int(self.position)
        return f"raft_index >= {index} AND {BEHIND.format(index, position)}"


class AuditTree:
    """The tree of a node's records.

    Args:
        history: the whole history, not the part that one caller may see.
    """

    def __init__(self, history: Readable):
        self._history = history
        self._lock = threading.Lock()
        self._ends: list[Place] = []
        self._roots: list[bytes] = []
        self._tail: list[bytes] = []
        self._last = Place()
        self._known: dict[tuple[int, int], bytes] = {}
        self._is_loaded = False

    def now(self) -> Grown:
        """The tree over all records that are durable here."""
        with self._lock, self._history.cursor() as db:
            if not self._is_loaded:
                self._load(db)
            self._grow(db)
            return Grown(
                self._ends, self._roots, self._tail, self._last, self._hashes_of, self._known
            )

    def _load(self, db: duckdb.DuckDBPyConnection) -> None:
        """Read the blocks up to the first one that is incomplete or invalid."""
        self._ends, self._roots, self._tail, self._last = [], [], [], Place()
        rows = db.execute(
            "SELECT number, raft_index, raft_pos, root, octet_length(hashes) FROM audit_blocks "
            "ORDER BY number"
        ).fetchall()
        for row in rows:
            number, index, position, root, size = row
            if None in row or number != len(self._ends) or size % HASH_BYTES:
                break
            self._last = Place(index, position)
            if size != BLOCK * HASH_BYTES:
                self._tail = split_hashes(self._hashes_of(number))[: BLOCK - 1]
                break
            self._ends.append(self._last)
            self._roots.append(root)
        self._is_loaded = True

    def _grow(self, db: duckdb.DuckDBPyConnection) -> None:
        """Hash the new records and store their hashes."""
        while True:
            bound = bound_of(db, self._last.behind, {}, BLOCKS_AT_ONCE * BLOCK)
            upto = "true" if bound is None else f"raft_index <= {bound}"
            rows = db.execute(
                f"SELECT raft_index, raft_pos, leaf FROM ({HASHED}) "  # noqa: S608  # our own text
                f"WHERE {self._last.behind} AND {upto} AND raft_pos IS NOT NULL {_ORDER}"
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
        with one_moment(db):
            db.execute("DELETE FROM audit_blocks WHERE number >= ?", [len(self._ends)])
            db.executemany("INSERT INTO audit_blocks VALUES (?, ?, ?, ?, ?)", blocks)
        full = len(leaves) // BLOCK
        self._ends += [Place(index, position) for _, index, position, _, _ in blocks[:full]]
        self._roots += [root for _, _, _, root, _ in blocks[:full]]
        self._tail, self._last = leaves[full * BLOCK :], Place(*rows[-1][:2])

    def _hashes_of(self, number: int) -> bytes:
        with self._history.cursor() as db:
            row = db.execute(
                "SELECT hashes FROM audit_blocks WHERE number = ?", [number]
            ).fetchone()
        return bytes(row[0]) if row else b""


class Grown:
    """The tree at a moment; it stays as it is while more records come."""

    def __init__(
        self,
        ends: Sequence[Place],
        roots: Sequence[bytes],
        tail: Sequence[bytes],
        last: Place,
        hashes_of: Callable[[int], bytes],
        known: dict[tuple[int, int], bytes],
    ):
        self.blocks = len(roots)
        self.size = self.blocks * BLOCK + len(tail)
        self.tail = tail
        self.last = last
        self._ends = ends
        self._roots = roots
        self._known = known
        self.hashes_of = lru_cache(maxsize=4)(hashes_of)

    def end_of(self, block: int) -> Place:
        """The last record of a full block; that before all others for -1."""
        return self._ends[block] if block >= 0 else Place()

    def leaf(self, number: int) -> bytes:
        """The hash of a record by its number, from 0."""
        block, place = divmod(number, BLOCK)
        if block >= self.blocks:
            return self.tail[place]
        at = place * HASH_BYTES
        return self.hashes_of(block)[at : at + HASH_BYTES]

    def subtree(self, first: int, last: int) -> bytes:
        """The hash over the records [first, last), where the tree has a part of that extent."""
        length = last - first
        if length == 1:
            return self.leaf(first)
        if length == BLOCK and first // BLOCK < self.blocks:
            return self._roots[first // BLOCK]
        is_kept = length >= KEPT_FROM and length & (length - 1) == 0
        if is_kept and (found := self._known.get((first, last))):
            return found
        middle = first + split(length)
        found = node_hash(self.subtree(first, middle), self.subtree(middle, last))
        if is_kept:
            self._known[first, last] = found
        return found

    def root(self, size: int) -> bytes:
        """The root over the first `size` records, at least one."""
        return self.subtree(0, size)

    def inclusion(self, number: int, size: int) -> list[bytes]:
        """See `engine.proof.merkle.inclusion`."""
        return inclusion(number, size, self.subtree)

    def consistency(self, before: int, size: int) -> list[bytes]:
        """See `engine.proof.merkle.consistency`."""
        return consistency(before, size, self.subtree)

    def block_of(self, place: Place) -> int:
        """The number of the block in which a record stands; `blocks` for one behind all of them."""
        return bisect_left(self._ends, place, hi=self.blocks)


def bound_of(
    db: duckdb.DuckDBPyConnection, condition: str, values: dict[str, Any], most: int
) -> int | None:
    """The entry with which so many records of a condition are reached; None if they never are.

    Asked first, it spares reading whole records that are put in order and then left out.
    """
    row = db.execute(
        f"SELECT raft_index FROM audit WHERE {condition} "  # noqa: S608  # our own text
        f"ORDER BY raft_index LIMIT 1 OFFSET {most - 1}",
        values,
    ).fetchone()
    return int(row[0]) if row else None

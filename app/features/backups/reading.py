"""Reads and checks the snapshots, log entries and history rows of a backup."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from app.features.backups.pieces import Piece, unpack_entries
from app.features.backups.storage import Storage
from engine.core.errors import CorruptData
from engine.raft.pysync.snapshots import SnapshotDamaged, open_snapshot
from engine.raft.tail import Line


def entries(storage: Storage, chain: str, pieces: Iterable[Piece], after: int) -> Iterator[Line]:
    """Yield the log entries in backup pieces that come after the index `after`.

    Raises:
        CorruptData: a piece is damaged.
    """
    for piece in pieces:
        with storage.local(f"{chain}/{piece.name}") as path:
            lines = unpack_entries(path.read_bytes(), piece.name)
        yield from (line for line in lines if line.entry > after)
        after = piece.upto


def load(
    storage: Storage, chain: str, piece: Piece, take: Callable[[Iterable[bytes], int], None]
) -> None:
    """Pass the snapshot in a backup piece to the callback `take`.

    Raises:
        CorruptData: the snapshot is damaged.
    """
    with storage.local(f"{chain}/{piece.name}") as path:
        try:
            with open_snapshot(path) as (_, last, state):
                take(state, last[1])
        except SnapshotDamaged as error:
            raise CorruptData(f"the backup snapshot {piece.name} is damaged: {error}") from error


def load_rows(storage: Storage, chain: str, piece: Piece, take: Callable[[bytes], object]) -> None:
    """Pass the history rows in a backup piece to the callback `take`.

    Raises:
        CorruptData: the file is damaged; the message names it.
    """
    with storage.local(f"{chain}/{piece.name}") as path:
        try:
            take(path.read_bytes())
        except CorruptData as error:
            raise CorruptData(
                f"cannot read the backup file {chain}/{piece.name}: {error}"
            ) from error

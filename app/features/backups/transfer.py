"""Backup work that runs in a subprocess: uploading pieces and test-restoring snapshots.

The leader's backup task sends the requests.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from app.features.backups.messages import BackupFile, TransferTask, VerifyTask
from app.features.backups.ownership import ForeignLocation
from app.features.backups.pieces import Chain, Piece, chains_of
from app.features.backups.restore import entries, load, load_rows
from app.features.backups.storage import Storage, StorageAccessError
from engine.core.errors import CorruptData, InvalidDocument, Problem
from engine.history.storage.transfer import unpack
from engine.raft.replica import Replica


def carry(folder: Path, errand: TransferTask) -> Iterator[BackupFile]:
    """Upload and then delete staged files, and list the backup's files if requested.

    Raises:
        InvalidDocument: the storage returned an error.
    """
    with _storage_errors():
        storage = Storage(errand.place, folder, errand.claimant)
        for name in errand.send:
            storage.put(folder / name, f"{errand.chain}/{name}")
            (folder / name).unlink()
        for chain in errand.remove:
            storage.remove(chain)
        if errand.is_asking:
            storage.claim()  # before the caller takes a snapshot that it could not store
            yield from (BackupFile(name, size) for name, size in storage.files())


def try_out(folder: Path, trial: VerifyTask) -> Iterator[BackupFile]:
    """Verify a snapshot by replaying the log from the previous one, and read new history.

    Raises:
        InvalidDocument: a file is damaged, or the replayed state differs from the snapshot.
    """
    with _storage_errors():
        storage = Storage(trial.place, folder)
        chain = next(
            candidate for candidate in chains_of(storage.files()) if candidate.name == trial.chain
        )
        *before, point = [state for state in chain.states if state.upto <= trial.point]
        expected_hash = _state_hash(storage, chain, point, point)
        is_comparable = bool(before) and _log_connects(chain, before[-1], point)
        if is_comparable and _state_hash(storage, chain, before[-1], point) != expected_hash:
            raise CorruptData(
                f"snapshot {point.name} differs from the state produced by replaying the log "
                f"from {before[-1].name}"
            )
        for piece in chain.rows:
            if piece.after >= (before[-1].upto if before else 0):
                load_rows(storage, chain.name, piece, partial(unpack, watermark=piece.after))
        yield BackupFile(point.name, 0)


@contextmanager
def _storage_errors() -> Iterator[None]:
    """Convert storage and corruption errors into messages instead of crashing the process."""
    try:
        yield
    except (StorageAccessError, ForeignLocation, CorruptData) as error:
        raise InvalidDocument([Problem("", str(error))]) from error


def _log_connects(chain: Chain, before: Piece, point: Piece) -> bool:
    """Return whether the backed-up log leads from one snapshot to another without a gap."""
    log = chain.log_after(before)
    return bool(log) and log[-1].upto >= point.upto


def _state_hash(storage: Storage, chain: Chain, begun: Piece, point: Piece) -> str:
    """Hash the cluster state at log index `point`, replaying the log from snapshot `begun`.

    Only one state is held in memory at a time.
    """
    replica = Replica(watermark=lambda: point.upto, on_gap=lambda *_: None)
    load(storage, chain.name, begun, replica.restore)
    if begun != point:
        for line in entries(storage, chain.name, chain.log_after(begun), begun.upto):
            if line.entry > point.upto:
                break
            replica.apply(line.entry, line.raw)
    return replica.state_hash()

"""Backup work that runs in a subprocess: uploading pieces and test-restoring snapshots.

The leader's backup task sends the requests.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

from app.features.backups.messages import DAMAGED, LOCATION, BackupFile, TransferTask, VerifyTask
from app.features.backups.ownership import OWNER_FILE, ForeignLocation
from app.features.backups.pieces import NotInBackup, RestorePlan, chains_of
from app.features.backups.reading import entries, load, load_rows
from app.features.backups.storage import Storage, StorageAccessError
from app.features.backups.stored_results import BACKUP_FOLDER
from engine.core.errors import CorruptData, InvalidDocument, Problem
from engine.history.storage.transfer import unpack
from engine.raft.replica import Replica

OLD_ROWS_BYTES: Final = 64 << 20
"""How much of the history that earlier test restores have read is read again, chosen at random."""


def upload(folder: Path, task: TransferTask) -> Iterator[BackupFile]:
    """Upload and then delete staged files, and list the backup's files if requested.

    Raises:
        InvalidDocument: the storage returned an error.
    """
    with _storage_errors():
        storage = Storage(task.place, folder, task.claimant)
        if not _is_present(storage, task):
            reason = (
                f"{task.place.path} is missing or has lost this backup's files; mount it again, "
                f"or to start anew there, run: chronosctl cluster {task.claimant.command}"
            )
            raise InvalidDocument([Problem(LOCATION, reason)])
        for name in task.send:
            storage.put(folder / name, f"{task.chain}/{name}")
            (folder / name).unlink()
        for chain in task.remove:
            storage.remove(chain)
        if task.is_asking:
            storage.claim()  # before the caller takes a snapshot that it could not store
            for chain in [task.chain] if task.chain else storage.folders():
                if chain != BACKUP_FOLDER:
                    yield from (BackupFile(name, size) for name, size in storage.files(chain))


def _is_present(storage: Storage, task: TransferTask) -> bool:
    if task.previous:
        return storage.exists(task.previous)
    # Older releases wrote no owner, and a bucket's lifecycle rule may have deleted it.
    return task.may_be_empty or storage.exists(OWNER_FILE) or bool(chains_of(storage.files()))


def verify(folder: Path, task: VerifyTask) -> Iterator[BackupFile]:
    """Restore a chain's latest state in memory, also from the previous snapshot, and read history.

    Raises:
        InvalidDocument: a file is missing or damaged, or the two states differ.
    """
    with _storage_errors():
        storage = Storage(task.place, folder)
        sizes = dict(storage.files(task.chain))
        chains = chains_of(sizes.items())
        plan = RestorePlan.up_to(chains)
        expected_hash, read_upto = _state_hash(storage, plan), 0
        for state in chains[0].states[-2:-1]:
            earlier, read_upto = (
                plan._replace(state=state, log=chains[0].log_after(state)),
                state.upto,
            )
            if earlier.end.upto == plan.end.upto and _state_hash(storage, earlier) != expected_hash:
                raise CorruptData(
                    f"snapshot {plan.state.name} differs from the state produced by replaying the "
                    f"log from {state.name}"
                )
        budget = OLD_ROWS_BYTES
        for piece in random.sample(plan.rows, len(plan.rows)):
            if piece.after >= read_upto or budget > 0:
                load_rows(storage, plan.chain, piece, partial(unpack, watermark=piece.after))
                budget -= sizes[f"{plan.chain}/{piece.name}"] if piece.after < read_upto else 0
        yield BackupFile(plan.end.name, 0)


@contextmanager
def _storage_errors() -> Iterator[None]:
    """Convert storage and corruption errors into messages instead of crashing the process."""
    try:
        yield
    except ForeignLocation as error:
        raise InvalidDocument([Problem(LOCATION, str(error))]) from error
    except StorageAccessError as error:
        raise InvalidDocument([Problem("", str(error))]) from error
    except (CorruptData, NotInBackup) as error:
        raise InvalidDocument([Problem(DAMAGED, str(error))]) from error


def _state_hash(storage: Storage, plan: RestorePlan) -> str:
    """Hash the state that a plan restores. Only one state is held in memory at a time."""
    replica = Replica(watermark=lambda: plan.end.upto, on_gap=lambda *_: None)
    load(storage, plan.chain, plan.state, replica.restore)
    for line in entries(storage, plan.chain, plan.log, plan.state.upto):
        replica.apply(line.entry, line.raw)
    return replica.state_hash()

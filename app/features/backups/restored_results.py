"""Restores the files of runs from a backup, newest first."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from app.features.backups.storage import Storage
from app.features.backups.stored_results import BACKUP_FOLDER, StoredResults
from app.features.files.references import files_after
from engine.core.clock import SystemClock
from engine.core.english import counted
from engine.core.errors import ChronosError, CorruptData
from engine.files.store import ContentStore
from engine.history.store import History
from engine.logs.space import Disk
from engine.model.resource import DEPOT
from engine.state.view import View


def restore_results(
    storage: Storage,
    view: View,
    history: History,
    kept_dir: Path | None,
    report: Callable[[str], object],
) -> None:
    """Put the files that a restored history refers to into its data directory.

    `kept_dir` is a data directory whose results survive the restore, and need no download.

    Raises:
        ChronosError: a file is damaged, or the disk is too small.
    """
    wanted = files_after(history, 0)
    if kept_dir:
        kept = ContentStore(kept_dir, SystemClock())
        wanted = {file: size for file, size in wanted.items() if not kept.has(file, size)}
    stored = StoredResults(storage, BACKUP_FOLDER)
    store, sizes = ContentStore(history.data_dir, SystemClock()), stored.sizes_among(wanted)
    # An upload that was interrupted has left a shorter file.
    sizes = {content: size for content, size in sizes.items() if wanted[content] == size}
    has_cold_storage, left_in_place = bool(view.resources(DEPOT)), 0
    for content, size in sizes.items():
        is_short = size > Disk.of(history.data_dir).spare_bytes(store.used())
        if is_short and has_cold_storage:
            left_in_place += 1
            continue
        try:
            restored = store.add(content.area, content.namespace, stored.chunks(content))
        except OSError as error:
            raise ChronosError(f"the files of runs cannot be restored: {error.strerror}") from error
        if restored != content:
            raise CorruptData(
                f"the backup file {stored.name_of(content)} is damaged; "
                "delete it to restore the rest"
            )
    if left_in_place:
        report(
            f"the disk has no room for {counted(left_in_place, 'older file')} of runs, which the "
            "node reads from cold storage or from the backup"
        )
    if lacking := len(wanted) - len(sizes):
        report(
            f"the backup lacks {counted(lacking, 'file')} of runs; unless cold storage has them, "
            "their work is out of date, and chronosctl repair makes them again"
        )

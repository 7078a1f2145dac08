"""Restores the working folders of jobs from a backup."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

from app.features.backups.storage import Storage
from app.features.backups.stored_folders import StoredFolders, content_of
from app.features.backups.stored_results import BACKUP_FOLDER, StoredResults
from engine.core.clock import SystemClock, rfc3339
from engine.core.errors import ChronosError, CorruptData
from engine.core.ids import Instant
from engine.files.store import ContentStore
from engine.state.messages.working_folders import RestoreWorkingFolder
from engine.state.view import View


def restore_folders(
    storage: Storage, view: View, at_us: Instant, data_dir: Path, report: Callable[[str], object]
) -> Iterator[RestoreWorkingFolder]:
    """Put each job's folder into a data directory, and yield the command that makes it current.

    Raises:
        ChronosError: a file is damaged, or the disk is too small.
    """
    stored, store = StoredResults(storage, BACKUP_FOLDER), ContentStore(data_dir, SystemClock())
    folders = StoredFolders(stored)
    for job_id in view.retained_layers():
        commits, job = view.folder_commits(job_id), view.job(job_id)
        name = f"{job.namespace}/{job.name}" if job else job_id
        state = folders.best_state(job_id, commits, at_us) if commits else None
        if commits and state is None:
            # Its runs fail until someone decides to start anew, instead of losing rows silently.
            report(f"the backup lacks the working folder of {name}; see chronosctl job folder")
            continue
        if state and state.commits != commits:
            difference = "already has what later runs changed, so repeating them may add it twice"
            if state.seen_us <= at_us:
                difference = "lacks what later runs changed; repeat them with chronosctl repair"
            seen = rfc3339(state.seen_us)
            report(f"the working folder of {name} is that of {seen}, and {difference}")
        for content in content_of(job_id, [state] if state else []):
            try:
                restored = store.add(content.area, job_id, stored.chunks(content))
            except OSError as error:
                reason = f"the working folder of {name} cannot be restored: {error.strerror}"
                raise ChronosError(reason) from error
            if restored != content:
                raise CorruptData(f"the backup file {stored.name_of(content)} is damaged")
        yield RestoreWorkingFolder(id=job_id, commits=state.commits if state else ())

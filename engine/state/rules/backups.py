"""State machine rules for the progress of backups."""

from __future__ import annotations

from msgspec import structs

from engine.model.backup_progress import BackupProgress
from engine.model.resource import BACKUP, key_of
from engine.state.messages import Accepted, Rejected
from engine.state.messages.backups import AskBackup, BackupNoted, NoteBackup
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(NoteBackup)
def note(state: State, command: NoteBackup, context: Context) -> Decision:
    """Record a backup's progress, unless the backup has been deleted."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if key_of(BACKUP, "", command.backup) in state.resources:
        previous = state.backups.get(command.backup, BackupProgress())
        now = structs.replace(command.archived, asked_us=previous.asked_us)
        yield BackupNoted(backup=command.backup, archived=now)
    return Accepted()


@decides(AskBackup)
def ask(state: State, command: AskBackup, context: Context) -> Decision:
    """Record a request for the leader to back up the state now."""
    if key_of(BACKUP, "", command.backup) not in state.resources:
        message = f"there is no backup {command.backup}"
        return Rejected(code="NOT_FOUND", message=message, field="name")
    previous = state.backups.get(command.backup, BackupProgress())
    now = structs.replace(previous, asked_us=context.at)
    yield BackupNoted(backup=command.backup, archived=now)
    return Accepted()


@evolves(BackupNoted)
def noted(state: State, event: BackupNoted) -> None:
    """Store a backup's new status."""
    state.backups[event.backup] = event.archived

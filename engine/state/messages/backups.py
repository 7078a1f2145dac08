"""Commands and events of backups: progress reports, requests for a snapshot, and restores."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.backup_progress import BackupProgress
from engine.model.runs.reason import Reason
from engine.state.messages import Command, Event
from engine.state.messages.executions import Skip
from engine.timing.schedule import Span

LATER_RUN_REASONS = {
    True: ("already ran before the cluster was restored to an earlier time", Reason.USER),
    False: ("had begun but not succeeded when the cluster was restored", Reason.TOO_LATE),
}
"""Why a restore skips work, by whether it has succeeded. The other work stays outstanding."""


class NoteBackup(Command, frozen=True, kw_only=True):
    """Record a backup's progress. The stored time of a user's backup request is preserved."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    backup: str
    archived: BackupProgress


class AskBackup(Command, frozen=True, kw_only=True):
    """Request an immediate backup of the cluster's state."""

    ABOUT = "backup"
    LEVEL = 3
    NEEDS = "admin:cluster"

    backup: str


class BackupNoted(Event, frozen=True, kw_only=True):
    """The recorded status of a backup has changed."""

    backup: str
    archived: BackupProgress


class RepairedWork(NamedTuple):
    """Work from before a restore point that succeeded after it."""

    job_id: JobId
    work: str
    fire_us: Instant


class SkipLaterRuns(Command, frozen=True, kw_only=True):
    """Keep a restored cluster from repeating the runs that followed its restore point.

    Attributes:
        runs: the open runs and event batches to end, and whether each has succeeded.
        skips: the fire times that ran, in order. One after a gap keeps the next fire time.
        ran: the fire times that ran after one that did not.
        repaired: the earlier work to mark as done.
    """

    LEVEL = 6
    IS_AUTOMATIC = True

    runs: list[tuple[ExecutionId, bool]]
    skips: list[Skip]
    ran: dict[JobId, list[Span]]
    repaired: tuple[RepairedWork, ...] = ()


class LaterRunsSkipped(Event, frozen=True, kw_only=True):
    """A restore skipped the runs that followed its restore point."""

    ran: dict[JobId, list[Span]]

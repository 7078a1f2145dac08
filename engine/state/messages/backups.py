"""Commands and events of backups: progress reports, requests for a snapshot, and restores."""

from __future__ import annotations

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.backup_progress import BackupProgress
from engine.state.messages import Command, Event
from engine.state.messages.executions import Skip
from engine.timing.schedule import Span

FEATURE = "online backups"
RAN_BEFORE_RESTORE = "already ran before the cluster was restored to an earlier time"


class NoteBackup(Command, frozen=True, kw_only=True):
    """Record a backup's progress. The stored time of a user's backup request is preserved."""

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    backup: str
    archived: BackupProgress


class AskBackup(Command, frozen=True, kw_only=True):
    """Request an immediate backup of the cluster's state."""

    ABOUT = "backup"
    LEVEL = 3
    FEATURE = FEATURE
    NEEDS = "admin:cluster"

    backup: str


class BackupNoted(Event, frozen=True, kw_only=True):
    """The recorded status of a backup has changed."""

    backup: str
    archived: BackupProgress


class SkipLaterRuns(Command, frozen=True, kw_only=True):
    """Keep a restored cluster from repeating the runs that followed its restore point.

    Attributes:
        runs: the open runs and event batches to end.
        skips: each job's next fire times, as far as all of them ran.
        ran: the fire times that ran after one that did not.
        unsuccessful: the times of those runs that did not succeed.
    """

    LEVEL = 6
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    runs: list[ExecutionId]
    skips: list[Skip]
    ran: dict[JobId, tuple[Span, ...]]
    unsuccessful: dict[JobId, list[Instant]]


class LaterRunsSkipped(Event, frozen=True, kw_only=True):
    """A restore skipped the runs that followed its restore point."""

    ran: dict[JobId, tuple[Span, ...]]
    unsuccessful: dict[JobId, list[Instant]]

"""API models for the status of backups."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class BackupStatus(ResponseModel):
    """The status of a backup, including the period that can be restored from it."""

    backup: str
    state: str
    """State of the backup: kept (up to date), failing, new or off."""
    since: str | None
    """Earliest point in time that can be restored."""
    through: str | None
    """Latest point in time that can be restored."""
    checked_at: str | None
    """When a snapshot was last test-restored and found to match the cluster's state."""
    size_bytes: int
    has_recovery_key: bool
    """Whether the backup holds `secrets.key`, encrypted for a recovery key."""
    error: str
    """The error that has stopped the backup from progressing, if any."""


class NewRecoveryKey(ResponseModel):
    """The key with which a restore decrypts a backup's secrets."""

    backup: str
    recovery_key: str
    """It is in this response only. The cluster does not store it."""


class BackupFolders(ResponseModel):
    """The directories in which a node may store backups and cold storage."""

    folders: list[str]
    """The setting `cluster.backup_folders`, with symbolic links resolved."""
    on_data_disk: list[str]
    """The folders that are on the same file system as the node's data."""


class BackupStates(ResponseModel):
    """The status of all backups."""

    backups: list[BackupStatus]
    total: int

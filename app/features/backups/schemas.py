"""API models for the status of backups."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class BackupStatus(Shape):
    """The status of a backup, including the period that can be restored from it."""

    backup: str
    state: str = Field(description="State of the backup: kept (up to date), failing, new or off.")
    since: str | None = Field(description="Earliest point in time that can be restored.")
    through: str | None = Field(description="Latest point in time that can be restored.")
    checked_at: str | None = Field(
        description=(
            "When a snapshot was last test-restored and found to match the cluster's state."
        )
    )
    size_bytes: int
    fault: str = Field(
        description="The error that has stopped the backup from progressing, if any."
    )


class BackupStates(Shape):
    """The status of all backups."""

    backups: list[BackupStatus]
    total: int

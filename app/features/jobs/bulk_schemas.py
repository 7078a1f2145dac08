"""API models for bulk operations, which apply one action to many jobs."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class BulkRequest(ApiModel):
    """A bulk action and the jobs to apply it to."""

    do: Literal[
        "change", "replace", "run", "enable", "disable", "pause", "resume", "delete", "undo"
    ]
    jobs: list[str] = Field(default=[])
    """The jobs, each by ID or as namespace/name. At most 1,000."""
    change: dict[str, Any] | None = None
    """A JSON merge patch (RFC 7396) to apply to each job. A null value resets a field."""
    find: str | None = None
    """The text that `replace` looks for in each job's target and description. Letter case matters,
    and secrets are not searched."""
    replacement: str | None = None
    """The text that replaces `find`."""
    versions: dict[str, int] | None = None
    """Versions by job ID. A job that now has another version is skipped."""
    pause: dict[str, str] | None = None
    """Settings for the `pause` action: `for` or `until`, and `note`."""
    pauses: list[str] | None = None
    """The pauses that `resume` may end. A job that has another is skipped."""
    batch: str | None = None
    """The batch that the `undo` action reverts."""
    note: str = ""
    """Comment stored with each new job version."""


class BulkChanged(ResponseModel):
    """A job that a bulk operation changed, or would change in a dry run.

    `differences` lists the changed fields. `version` is the one that results.
    """

    job_id: str
    job: str
    version: int
    differences: list[dict[str, Any]]


class BulkSkipped(ResponseModel):
    """A job that a bulk operation skipped, with the reason."""

    job_id: str
    job: str
    reason: str


class BulkDone(ResponseModel):
    """The result of a bulk operation.

    `undo` is the request that reverts the operation, if it can be reverted.
    """

    changed: list[BulkChanged]
    skipped: list[BulkSkipped]
    undo: dict[str, Any] | None


class BulkBatch(ResponseModel):
    """A batch of jobs that were changed in one bulk operation.

    `undoable` counts the jobs that have not been edited since.
    """

    batch: str
    at: str
    by: str
    note: str
    changed: int
    undoable: int


class BulkBatches(ResponseModel):
    """Bulk operations that can be undone, newest first."""

    batches: list[BulkBatch]

"""API models for importing past runs."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class FinishedExecution(ApiModel):
    """A run that finished in another system, to be imported into the history.

    Identify its job by `job_id`, or by name and namespace.
    """

    job_id: str = ""
    job_name: str = ""
    namespace: str = "default"
    scheduled_time: str | None = None
    started_at: str | None = None
    completed_at: str
    status: Literal["success", "failed", "skipped", "cancelled", "unknown"]
    attempts: int = 1
    status_code: int = 0
    error: str = ""
    trigger: Literal["schedule", "manual", "replay", "event", "workflow"] = "schedule"
    run_id: str = Field(
        "", max_length=500, description="Distinguishes runs of the same job at the same time."
    )


class HistoryImport(ApiModel):
    """A batch of past runs to import. With `dry_run`, the batch is only validated."""

    label: str
    executions: list[FinishedExecution] = Field(min_length=1, max_length=5000)
    dry_run: bool = False


class RefusedRow(ResponseModel):
    """A validation error in one run of an imported batch. `row` counts from 0."""

    row: int
    field: str
    reason: str
    hint: str


class HistoryImported(ResponseModel):
    """The result of importing a batch of past runs. `duplicate_rows` count from 0."""

    label: str
    imported: int
    duplicates: int
    refused: int
    duplicate_rows: list[int]
    refusals: list[RefusedRow]
    dry_run: bool

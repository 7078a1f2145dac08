"""API models for importing past runs."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class FinishedExecution(ApiModel):
    """A run that finished in another system, to be imported into the history.

    Identify its job by `job_id`, or by the name and namespace that it has here or had in the system
    from which it was imported.
    """

    job_id: str = ""
    job_name: str = ""
    namespace: str = "default"
    job_group: str | None = None
    """The job's group in Rundeck."""
    scheduled_time: str | None = None
    due_time: str | None = None
    """When the run was due, if that is later than `scheduled_time`."""
    started_at: str | None = None
    completed_at: str
    status: Literal["success", "failed", "skipped", "cancelled", "unknown"]
    attempts: int = 1
    status_code: int = 0
    error: str = ""
    trigger: Literal["schedule", "manual", "replay", "event", "workflow"] = "schedule"
    run_id: str = Field("", max_length=500)
    """Distinguishes runs of the same job at the same time."""
    metrics: dict[str, float] = Field({})
    """The numbers that the run reported, by name."""
    cpu_ms: float | None = None
    """The run's CPU time, in milliseconds."""
    peak_memory_bytes: int | None = None
    """The most memory that the run used."""


class HistoryImport(ApiModel):
    """A batch of past runs to import. With `dry_run`, the batch is only validated."""

    label: str
    executions: list[FinishedExecution] = Field(min_length=1, max_length=5000)
    dry_run: bool = False
    namespace: str = ""
    """Match only jobs in this namespace, and store unknown jobs' runs in it."""
    job_mapping: dict[str, str] = Field({})
    """The job, as `namespace/name`, for each job name in the runs."""


class RefusedRow(ResponseModel):
    """A validation error in one run of an imported batch. `row` counts from 0."""

    row: int
    field: str
    reason: str
    hint: str


class HistoryJob(ResponseModel):
    """A job name in a batch of past runs, and the job that it was matched to."""

    source: str
    job: str | None
    """The job's `namespace/name`."""
    match: Literal["name", "origin", "mapping", "unknown", "ambiguous"]
    rows: int
    stored_elsewhere: int
    """How many of the rows were imported earlier under this label, but not into this job."""


class HistoryImported(ResponseModel):
    """The result of importing a batch of past runs. `duplicate_rows` count from 0."""

    label: str
    imported: int
    duplicates: int
    refused: int
    duplicate_rows: list[int]
    refusals: list[RefusedRow]
    jobs: list[HistoryJob]
    dry_run: bool

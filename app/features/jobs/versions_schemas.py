"""API models for the versions of a job and for rollbacks."""

from __future__ import annotations

from typing import Any

from app.api.envelope import ResponseModel
from app.features.jobs.schemas import Job


class JobVersion(ResponseModel):
    """One version of a job's configuration."""

    job_id: str
    version: int
    config: dict[str, Any]
    created_at: str
    created_by: str
    comment: str


class JobVersions(ResponseModel):
    """All versions of a job, newest first."""

    versions: list[JobVersion]
    total: int


class DeletedJob(ResponseModel):
    """A job as it was when it was deleted."""

    id: str
    namespace: str
    name: str
    version: int
    enabled: bool
    deleted_at: str
    deleted_by: str


class DeletedJobs(ResponseModel):
    """Deleted jobs, the latest deletion first."""

    jobs: list[DeletedJob]
    total: int


class RolledBack(ResponseModel):
    """A job after a rollback. The rollback creates a new version."""

    job: Job
    rolled_back_from: int
    new_version: int
    kept: list[str]
    """The fields whose credentials keep their current values. Earlier ones are not stored."""

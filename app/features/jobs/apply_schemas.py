"""API models for applying many job documents in one request."""

from __future__ import annotations

from typing import NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.jobs.schemas import EditEffect, Job
from app.writes.job_plan import ApplyResult
from engine.model.jobs.fields import JobDocument


class ApplyRequest(ApiModel):
    """The desired state of several jobs, each identified by namespace and name."""

    jobs: list[JobDocument] = Field(min_length=1, max_length=1000)


class PlannedCost(ResponseModel):
    """A job's estimated cost in dollars for the next 30 days, based on its past usage."""

    before: float
    after: float
    words: str
    """A summary in plain English."""


class AppliedJob(ResponseModel):
    """The result of applying one job document.

    The optional fields are set only for a job that changes, and only if `detail` was requested.
    """

    job: str
    result: ApplyResult
    id: str
    before: NotRequired[Job | None]
    after: NotRequired[Job | None]
    effect: NotRequired[EditEffect | None]
    cost: NotRequired[PlannedCost | None]


class Applied(ResponseModel):
    """The result of applying each job document, in request order."""

    jobs: list[AppliedJob]

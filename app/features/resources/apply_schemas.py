"""API models for applying job and resource documents of several kinds in one request."""

from __future__ import annotations

from typing import Any, NotRequired

from pydantic import Field

from app.api.changed_value import ChangedValue
from app.api.envelope import ApiModel, ResponseModel
from app.writes.job_plan import ApplyResult
from engine.core import limits


class DocumentsToApply(ApiModel):
    """The desired state of jobs and resources, each identified by kind, namespace and name."""

    documents: list[dict[str, Any]] = Field(
        min_length=1, max_length=limits.APPLIED_DOCUMENTS.maximum
    )
    """The documents to apply. A document without `kind` is a job."""
    planned: list[str] = Field([])
    """In a dry run of one part of a large input: what the earlier parts create, each as `KIND/NAME`
    with the `name` of its result. Jobs may refer to these."""


class PlannedUpgrade(ResponseModel):
    """A job's change from one version of its template to another."""

    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    """The `version` and `changes` of each template version that the upgrade includes."""


class AppliedDocument(ResponseModel):
    """The result of applying one job or resource document.

    `before` and `after` are set only if it changes, and only if `detail` was requested.
    """

    kind: str
    name: str
    result: ApplyResult
    repeats_secret: NotRequired[bool]
    """Whether writing this unchanged job would record that the caller knows its secret."""
    missing: NotRequired[list[str]]
    """In a dry run, `KIND/NAME` of what a job refers to, and must exist before it is written."""
    upgrade: NotRequired[PlannedUpgrade]
    changes: NotRequired[list[ChangedValue]]
    before: NotRequired[dict[str, Any] | None]
    after: NotRequired[dict[str, Any] | None]


class AppliedDocuments(ResponseModel):
    """The result of applying each job or resource document, in request order."""

    documents: list[AppliedDocument]

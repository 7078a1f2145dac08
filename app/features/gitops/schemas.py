"""API models for GitOps, which keeps the cluster in sync with Git repositories."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.changed_value import ChangedValue
from app.api.envelope import ApiModel, ResponseModel


class DriftedField(ResponseModel):
    """A field that was changed in the cluster after it was synced from Git."""

    field: str
    git: Any
    """The field's value in Git."""
    here: Any
    """The field's value in the cluster."""
    by: str
    """Who changed the field. Fields that are not listed still come from the repository."""


class Drifted(ResponseModel):
    """A job or resource that was changed in the cluster after it was synced from Git."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    by: str
    """Who last changed the job or resource. Empty if it was deleted."""
    fields: NotRequired[Annotated[list[DriftedField], Field(default=[])]]
    """The changed fields. Only included in the status of a single repository."""


class RepositoryStatus(ResponseModel):
    """The sync status of a Git repository."""

    repository: str
    state: str
    """Sync state of the repository: synced, failing, asking (deletions await confirmation), new or
    off.
    """
    commit: str
    """The commit that the cluster is synced to."""
    synced_at: str | None
    tried: str
    """The latest commit that the cluster tried to sync."""
    error: str
    """Why the latest commit could not be synced."""
    resources: int
    """Number of jobs, resources and templates in the cluster that came from this repository."""
    removing: list[str]
    """Jobs and resources that the latest commit deletes, if a user must confirm this."""
    ignored: NotRequired[Annotated[list[str], Field(default=[])]]
    """The first 100 skipped files, as `path: reason`."""
    warnings: NotRequired[Annotated[list[str], Field(default=[])]]
    """The first 100 probable mistakes in the synced files."""
    drifted: list[Drifted]
    """The first 100 jobs and resources that were changed in the cluster and now differ from Git."""


class RepositoryStates(ResponseModel):
    """The sync status of all Git repositories."""

    repositories: list[RepositoryStatus]
    total: int


class PlannedChange(ResponseModel):
    """The change that a commit would make to one job or resource."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    result: Literal["created", "updated", "removed"]
    path: str
    """Path of the file in the repository that defines the job or resource."""
    fields: list[str]
    """The fields that would change."""
    values: NotRequired[Annotated[list[ChangedValue], Field(default=[])]]
    """The old and new values of a job's fields, including those that take a default."""
    effect: str
    """How the job's fire times would change in the next day."""
    cost: NotRequired[Annotated[str, Field(default="")]]
    """The job's estimated cost for 30 days, if known."""


class RepositoryPlan(ResponseModel):
    """The changes that syncing a Git commit would make."""

    repository: str
    commit: str
    summary: str
    created: int
    updated: int
    removed: int
    fires_before: int
    """Current number of fire times in the next day, across all affected jobs."""
    fires_after: int
    asks: bool
    """Whether a user must confirm the deletions."""
    errors: list[str]
    """Errors that would prevent the commit from being synced."""
    warnings: list[str]
    """Warnings from policies, and probable mistakes in the files."""
    ignored: NotRequired[Annotated[list[str], Field(default=[])]]
    """The first 100 skipped files, as `path: reason`."""
    changes: list[PlannedChange]
    """The first 1,000 planned changes."""


class UnsavedRepository(ApiModel):
    """A request to preview the first sync of a repository that has not been saved."""

    repository: dict[str, Any]
    """The document that would create the repository."""


class Promote(ApiModel):
    """A request to promote another branch into a repository's synced branch."""

    branch: str = Field(min_length=1, max_length=1_000)
    """The branch to promote, such as staging."""
    merge: bool = False
    """Merge immediately instead of opening a pull request."""


class Promotion(ResponseModel):
    """The result of promoting a branch: a pull request or a merge commit."""

    plan: RepositoryPlan
    url: str
    """URL of the pull request."""
    commit: str
    """The latest commit of the repository's branch, if the promotion was merged."""


class Sync(ApiModel):
    """A request to sync a Git repository now."""

    agreed: str = ""
    """The commit whose deletions the user confirms."""

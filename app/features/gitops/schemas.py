"""API models for GitOps, which keeps the cluster in sync with Git repositories."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel, renamed


class DriftedField(ResponseModel):
    """A field that was changed in the cluster after it was synced from Git."""

    field: str
    git: Annotated[Any, Field(description="The field's value in Git.")]
    here: Any
    by: Annotated[
        str,
        Field(
            description=(
                "Who changed the field. Fields that are not listed still come from the repository."
            )
        ),
    ]


@renamed(thing="resource")
class Drifted(ResponseModel):
    """A job or resource that was changed in the cluster after it was synced from Git."""

    resource: Annotated[str, Field(description="The job or resource, as kind/namespace/name.")]
    by: Annotated[
        str, Field(description="Who last changed the job or resource. Empty if it was deleted.")
    ]
    fields: NotRequired[
        Annotated[
            list[DriftedField],
            Field(
                default=[],
                description=(
                    "The changed fields. Only included in the status of a single repository."
                ),
            ),
        ]
    ]


@renamed(fault="error", things="resources")
class RepositoryStatus(ResponseModel):
    """The sync status of a Git repository."""

    repository: str
    state: Annotated[
        str,
        Field(
            description=(
                "Sync state of the repository: synced, failing, asking (deletions await "
                "confirmation), new or off."
            )
        ),
    ]
    commit: Annotated[str, Field(description="The commit that the cluster is synced to.")]
    synced_at: str | None
    tried: Annotated[str, Field(description="The latest commit that the cluster tried to sync.")]
    error: Annotated[str, Field(description="Why the latest commit could not be synced.")]
    resources: Annotated[
        int,
        Field(
            description=(
                "Number of jobs and resources in the cluster that came from this repository."
            )
        ),
    ]
    removing: Annotated[
        list[str],
        Field(
            description=(
                "Jobs and resources that the latest commit deletes, if a user must confirm this."
            )
        ),
    ]
    ignored: NotRequired[
        Annotated[
            list[str],
            Field(default=[], description="The first 100 skipped files, as `path: reason`."),
        ]
    ]
    drifted: Annotated[
        list[Drifted],
        Field(
            description=(
                "The first 100 jobs and resources that were changed in the cluster and now "
                "differ from Git."
            )
        ),
    ]


@renamed()
class RepositoryStates(ResponseModel):
    """The sync status of all Git repositories."""

    repositories: list[RepositoryStatus]
    total: int


@renamed(thing="resource")
class PlannedChange(ResponseModel):
    """The change that a commit would make to one job or resource."""

    resource: Annotated[str, Field(description="The job or resource, as kind/namespace/name.")]
    result: Literal["created", "updated", "removed"]
    path: Annotated[
        str,
        Field(description="Path of the file in the repository that defines the job or resource."),
    ]
    fields: Annotated[list[str], Field(description="The fields that would change.")]
    effect: Annotated[
        str, Field(description="How the job's fire times would change in the next day.")
    ]
    cost: NotRequired[
        Annotated[
            str, Field(default="", description="The job's estimated cost for 30 days, if known.")
        ]
    ]


@renamed(faults="errors")
class RepositoryPlan(ResponseModel):
    """The changes that syncing a Git commit would make."""

    repository: str
    commit: str
    summary: str
    created: int
    updated: int
    removed: int
    fires_before: Annotated[
        int,
        Field(
            description="Current number of fire times in the next day, across all affected jobs."
        ),
    ]
    fires_after: int
    asks: Annotated[bool, Field(description="Whether a user must confirm the deletions.")]
    errors: Annotated[
        list[str], Field(description="Errors that would prevent the commit from being synced.")
    ]
    warnings: Annotated[list[str], Field(description="Warnings from policies.")]
    ignored: NotRequired[
        Annotated[
            list[str],
            Field(default=[], description="The first 100 skipped files, as `path: reason`."),
        ]
    ]
    changes: Annotated[list[PlannedChange], Field(description="The first 1,000 planned changes.")]


class UnsavedRepository(ApiModel):
    """A request to preview the first sync of a repository that has not been saved."""

    repository: dict[str, Any] = Field(description="The document that would create the repository.")


class Promote(ApiModel):
    """A request to promote another branch into a repository's synced branch."""

    branch: str = Field(
        min_length=1, max_length=1_000, description="The branch to promote, such as staging."
    )
    merge: bool = Field(False, description="Merge immediately instead of opening a pull request.")


@renamed()
class Promotion(ResponseModel):
    """The result of promoting a branch: a pull request or a merge commit."""

    plan: RepositoryPlan
    url: Annotated[str, Field(description="URL of the pull request.")]
    commit: Annotated[
        str,
        Field(
            description="The latest commit of the repository's branch, if the promotion was merged."
        ),
    ]


class Sync(ApiModel):
    """A request to sync a Git repository now."""

    agreed: str = Field("", description="The commit whose deletions the user confirms.")


class Restore(ApiModel):
    """A request to restore a job that a Git sync deleted."""

    job: str = Field(description="The job that a Git sync deleted, as namespace/name.")

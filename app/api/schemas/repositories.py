"""How the cluster keeps to Git repositories."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.schemas.envelope import Shape


class DriftedField(Shape):
    """A field that somebody set since."""

    field: str
    git: Any = Field(description="What Git says.")
    here: Any
    by: str = Field(description="Who set it: all others are the repository's.")


class Drifted(Shape):
    """A thing that somebody changed since a repository brought it."""

    thing: str = Field(description="As kind/namespace/name.")
    by: str = Field(description="Who changed it last; empty if it is gone.")
    fields: list[DriftedField] = Field([], description="Of one repository only.")


class RepositoryStatus(Shape):
    """How far the cluster is."""

    repository: str
    state: str = Field(description="synced, failing, asking, new or off.")
    commit: str = Field(description="The commit that the cluster has.")
    synced_at: str | None
    tried: str = Field(description="The latest commit.")
    fault: str = Field(description="Why the cluster does not have that.")
    things: int = Field(description="How many it brought that are here.")
    removing: list[str] = Field(description="What the latest commit removes, if a person is asked.")
    ignored: list[str] = Field([], description="The first 100 skipped files, as `path: reason`.")
    drifted: list[Drifted] = Field(description="The first of them.")


class RepositoryStates(Shape):
    """All repositories."""

    repositories: list[RepositoryStatus]
    total: int


class PlannedChange(Shape):
    """What becomes of a thing."""

    thing: str = Field(description="As kind/namespace/name.")
    result: Literal["created", "updated", "removed"]
    path: str = Field(description="Its file.")
    fields: list[str] = Field(description="Those that differ.")
    effect: str = Field(description="What becomes of its fires in the next day.")
    cost: str = Field("", description="What a job costs in 30 days, where that is known.")


class RepositoryPlan(Shape):
    """What a commit would do."""

    repository: str
    commit: str
    summary: str
    created: int
    updated: int
    removed: int
    fires_before: int = Field(description="Of all that changes, in the next day.")
    fires_after: int
    asks: bool = Field(description="Whether a person has to agree to the removals.")
    faults: list[str] = Field(description="Why it would not be taken.")
    warnings: list[str] = Field(description="What policies warn of.")
    ignored: list[str] = Field([], description="The first 100 skipped files, as `path: reason`.")
    changes: list[PlannedChange] = Field(description="The first 1,000.")


class Promote(Shape):
    """What is brought to the branch of a repository."""

    branch: str = Field(min_length=1, max_length=1_000, description="Such as staging.")
    merge: bool = Field(False, description="At once, and not as a pull request.")


class Promotion(Shape):
    """What came of it: a pull request, or a commit."""

    plan: RepositoryPlan
    url: str = Field(description="Of the pull request.")
    commit: str = Field(description="The latest of the repository's branch, once it was merged.")


class Sync(Shape):
    """What is asked of a repository."""

    agreed: str = Field("", description="The commit whose removals somebody has agreed to.")


class Restore(Shape):
    """What is brought back."""

    job: str = Field(description="A job that a repository removed, as namespace/name.")

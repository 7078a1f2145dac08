"""The fleet: other clusters that this one looks after."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.schemas.envelope import Shape


class FleetCluster(Shape):
    """A cluster of the fleet; what it said last stays while it is unreachable."""

    cluster: str
    state: Literal["unreachable", "ailing", "new", "healthy"]
    why: list[str] = Field(description="What is wrong.")
    since: str | None = Field(description="When its state began.")
    seen_at: str | None = Field(description="When it answered last.")
    well_since: str | None = Field(description="Since when it does well on its version.")
    labels: dict[str, str]
    wave: int
    proof: str = Field(description="How long it must do so before the next wave is upgraded.")
    console: str = Field(description="The URL of its console; empty where nobody wrote it.")
    version: str | None = Field(
        description="That of its oldest node. Null, like all below, until it first responds."
    )
    nodes: int | None
    nodes_up: int | None
    jobs: int | None
    running: int | None
    failed: int | None = Field(description="Runs that failed in the last 24 hours.")
    success_rate: float | None = Field(description="Of those 24 hours.")
    failing: list[str] = Field(description="Jobs that fail there, the worst first.")


class Fleet(Shape):
    """All of them, first what is wrong."""

    clusters: list[FleetCluster]
    total: int


class ClusterPart(Shape):
    """The part of a cluster in an upgrade."""

    cluster: str
    wave: int
    version: str | None
    state: Literal["done", "proving", "next", "waits"] = Field(
        description="next: it may be upgraded now. proving: it has the version, and must do well "
        "for a while."
    )
    why: str


class UpgradeOrder(Shape):
    """Which clusters may be upgraded now, and what the others wait for."""

    version: str
    next: list[str]
    done: bool = Field(description="Whether all have the version, and have proven themselves.")
    clusters: list[ClusterPart]


class Change(Shape):
    """What becomes of a thing."""

    thing: str = Field(description="As kind/namespace/name.")
    result: Literal["created", "updated", "deleted"]


class ClusterPlan(Shape):
    """What a baseline changes in one cluster."""

    cluster: str
    changes: list[Change]
    fault: str = Field(description="Why the changes are unknown or would be refused.")
    refused: bool = Field(description="Whether the push would fail on this cluster.")


class BaselinePlan(Shape):
    """What pushing a baseline changes, cluster by cluster."""

    baseline: str
    version: int = Field(description="Of the baseline; send it with the push.")
    plan_id: str = Field(description="Identifies the baseline's content and its clusters.")
    clusters: list[ClusterPlan]


class Push(Shape):
    """What is pushed."""

    version: int | None = Field(None, description="The push fails if the baseline has another.")
    plan_id: str | None = Field(
        None, description="The push fails if the baseline or its clusters changed after this plan."
    )


class ClusterKeeps(Shape):
    """Whether a cluster matches the last push of a baseline."""

    cluster: str
    state: Literal["synced", "drifted", "failing", "waiting", "unpushed", "unknown"] = Field(
        description="waiting: it has not received the push yet. unpushed: a push is needed. "
        "unknown: it could not be checked."
    )
    why: str
    drifted: list[str] = Field(description="The documents that differ on the cluster.")
    checked_at: str | None = Field(description="When the leader last checked it.")


class BaselineStatus(Shape):
    """The status of a baseline on the clusters of its last push, and on those it selects now."""

    baseline: str
    is_pushed: bool = Field(
        description="Whether the last push has its current content and clusters."
    )
    pushed_version: int | None = Field(description="The version that is enforced.")
    clusters: list[ClusterKeeps]

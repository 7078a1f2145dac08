"""API models for the fleet: the other clusters that this cluster monitors and manages."""

from __future__ import annotations

from typing import Literal

from app.api.envelope import ApiModel, ResponseModel

UpgradeState = Literal["done", "proving", "next", "waits"]
ChangeResult = Literal["created", "updated", "deleted"]
SyncState = Literal["synced", "drifted", "failing", "waiting", "unpushed", "unknown"]


class FleetCluster(ResponseModel):
    """The status of a cluster in the fleet.

    While the cluster is unreachable, its last reported values are shown.
    """

    cluster: str
    state: Literal["unreachable", "ailing", "new", "healthy"]
    why: list[str]
    """The problems that the cluster has."""
    since: str | None
    """When the cluster entered its current state."""
    seen_at: str | None
    """When the cluster last responded."""
    well_since: str | None
    """Since when the cluster has been healthy on its current version."""
    labels: dict[str, str]
    wave: int
    proof: str
    """How long the cluster must stay healthy on a new version before the next wave is upgraded."""
    console: str
    """URL of the cluster's web console. Empty if it is not configured."""
    version: str | None
    """Version of the cluster's oldest node. This and the following fields are null until the
    cluster first responds.
    """
    nodes: int | None
    nodes_up: int | None
    jobs: int | None
    running: int | None
    failed: int | None
    """Number of runs that failed in the last 24 hours."""
    success_rate: float | None
    """Success rate of the cluster's runs in the last 24 hours."""
    failing: list[str]
    """Jobs that are failing on the cluster, worst first."""


class Fleet(ResponseModel):
    """All clusters in the fleet, with the unhealthy ones first."""

    clusters: list[FleetCluster]
    total: int


class ClusterPart(ResponseModel):
    """The state of one cluster in a fleet upgrade."""

    cluster: str
    wave: int
    version: str | None
    state: UpgradeState
    """`next` means that the cluster can be upgraded now. `proving` means that it has the new
    version and must stay healthy for a while.
    """
    why: str


class UpgradeOrder(ResponseModel):
    """Which clusters of the fleet can be upgraded now, and what the others are waiting for."""

    version: str
    next: list[str]
    done: bool
    """Whether all clusters have the new version and have stayed healthy for long enough."""
    clusters: list[ClusterPart]


class Change(ResponseModel):
    """The change that a baseline would make to one job or resource."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    result: ChangeResult


class ClusterPlan(ResponseModel):
    """The changes that pushing a baseline would make in one cluster."""

    cluster: str
    changes: list[Change]
    error: str
    """Why the changes are unknown or would be refused."""
    refused: bool
    """Whether the push would fail on this cluster."""


class BaselinePlan(ResponseModel):
    """The changes that pushing a baseline would make, for each cluster."""

    baseline: str
    version: int
    """Version of the baseline. Send it with the push request."""
    plan_id: str
    """An ID that identifies the baseline's content and its selected clusters."""
    clusters: list[ClusterPlan]


class Push(ApiModel):
    """Preconditions for pushing a baseline to the clusters of the fleet."""

    version: int | None = None
    """Expected version of the baseline. The push fails if the version differs."""
    plan_id: str | None = None
    """ID of the reviewed plan. The push fails if the baseline or its clusters have changed
    since."""


class ClusterKeeps(ResponseModel):
    """Whether a cluster matches the last push of a baseline."""

    cluster: str
    state: SyncState
    """`waiting` means that the cluster has not received the push yet, `unpushed` that a push is
    needed, and `unknown` that the cluster could not be checked.
    """
    why: str
    drifted: list[str]
    """The documents that differ from the baseline on the cluster."""
    checked_at: str | None
    """When the leader last compared the cluster with the baseline."""


class BaselineStatus(ResponseModel):
    """The status of a baseline on each cluster that it was last pushed to or now selects."""

    baseline: str
    is_pushed: bool
    """Whether the last push matches the baseline's current content and clusters."""
    pushed_version: int | None
    """The version of the baseline that is being enforced."""
    clusters: list[ClusterKeeps]

"""Nodes, leadership and health."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.schemas.envelope import Shape


class DispatchStatus(Shape):
    """Attempts in the hands of this node."""

    in_flight: int = Field(description="At their targets.")
    in_flight_max: int = Field(description="What waits beyond it waits, soonest fire time first.")
    queued: int = Field(description="Wait for a place: the node's, their job's or their target's.")
    longest_wait_s: float = Field(description="Of those that wait, seconds.")
    unrecorded: int = Field(description="Ended, with the result on its way into the log.")


class HistoryStatus(Shape):
    """The history of a node: the log entry up to which it has rows, and how many it lacks."""

    watermark: int
    lag_entries: int
    rows: int
    bytes: int = Field(0, description="What its files take on the disk.")
    oldest: str | None = Field(None, description="When the oldest execution was recorded.")
    retention: list[str] = Field([], description="How long which executions are kept, in words.")
    backfilling: bool
    fault: str | None


class TracesStatus(Shape):
    """Where traces go, and of how many attempts since the node started."""

    to: str
    sent: int
    dropped: int


class ClusterStatus(Shape):
    """This node, its peers and the log."""

    is_leader: bool
    jobs_total: int
    running: int
    pending: int = Field(0, description="Executions that wait for their next attempt.")
    next_runs: list[dict[str, Any]]
    node_id: str
    leader: str | None
    term: int
    nodes: list[dict[str, Any]] = Field(
        description="This node first. `clock_offset_us`: how far a node's clock is ahead of the "
        "cluster's time, where this node knows it; `clock_agrees`: whether that is near enough "
        "to lead. `version`: the version that the node reported when it last started; null if it "
        "has never joined."
        " `failing_tasks`: its failing background tasks, each with `name`, `state`, "
        "`restarts`, `error` and `failing_items`; null if the node is unreachable or runs an older "
        "release."
    )
    history: HistoryStatus = Field(description="How far the history follows the log.")
    uptime_s: float = 0.0
    version: str = ""
    epoch: int = Field(0, description="The log's index at which the present leader began.")
    leader_silence_s: float = Field(0.0, description="Since the leader was heard; 0 at itself.")
    commit_index: int = 0
    applied_index: int = 0
    log_entries: int = 0
    lease_valid: bool = Field(False, description="Whether this node may lead at this moment.")
    level: int = Field(0, description="Up to where this node understands the log.")
    cluster_level: int = Field(0, description="The least of its members'.")
    dispatch: DispatchStatus | None = Field(None, description="What a leading node sends.")
    healthy: bool = Field(True, description="Whether this node can serve; as /health says it.")
    held: bool = Field(False, description="Whether this node runs no job until it is released.")
    alarms: list[str] = Field(
        [], description="What of this node somebody should look at, a sentence each."
    )
    traces: TracesStatus | None = Field(
        None, description="What this node exported of runs; null where it exports none."
    )
    planning_faults: list[dict[str, str]] = Field(
        [], description="Jobs that the leader cannot plan: a fault of ours; the others go on."
    )
    clock_steps: list[dict[str, Any]] = Field(
        [], description="When the time was set while this node led, and by how many seconds."
    )


class Transfer(Shape):
    """Who should lead next; null lets the cluster choose."""

    to: str | None = None


class Release(Shape):
    """How a held node begins to run jobs."""

    from_now: bool = Field(
        False,
        description="Skip the fire times that came due while it was held or away, and cancel the "
        "runs that were open; else each job's policy decides, as after an outage.",
    )


class Released(Shape):
    """A node that runs jobs."""

    held: bool
    cancelled: int = Field(description="Runs that were open and are not made up for.")


class Transferred(Shape):
    """A transfer that was asked for; the cluster status tells when it is done."""

    requested: str | None
    leader: str | None


class SetBack(Shape):
    """A time that was set back."""

    seconds: float = Field(description="By how much the log's time was ahead.")


class Health(Shape):
    """A node that can serve; `alarms` describe what needs attention all the same."""

    status: Literal["healthy"]
    degraded: bool = Field(False, description="Whether a background task of this node is failing.")
    failing_tasks: list[str] = Field([], description="The names of those tasks.")
    timestamp: str
    leader: str | None
    node_id: str
    alarms: list[str]


class Alive(Shape):
    """A process that answers."""

    status: Literal["alive"]
    timestamp: str
    node_id: str

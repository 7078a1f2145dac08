"""API models for cluster nodes, leadership and health."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class DispatchStatus(ResponseModel):
    """Counts of the attempts that this node is currently dispatching."""

    in_flight: int
    """Number of attempts that their targets are currently processing."""
    in_flight_max: int
    """Maximum number of attempts in flight. Further attempts queue, earliest fire time first."""
    queued: int
    """Number of attempts waiting for a concurrency slot of the node, their job or their target."""
    longest_wait_s: float
    """Longest wait among the queued attempts, in seconds."""
    unrecorded: int
    """Number of finished attempts whose results are not yet in the Raft log."""


class HistoryStatus(ResponseModel):
    """The status of a node's run history database.

    `watermark` is the last Raft log entry written to it, and `lag_entries` is how far it is behind.
    """

    watermark: int
    lag_entries: int
    rows: int
    bytes: NotRequired[Annotated[int, Field(default=0)]]
    """Size of the history files on disk, in bytes."""
    oldest: NotRequired[str | None]
    """When the oldest run in the history was recorded."""
    retention: NotRequired[Annotated[list[str], Field(default=[])]]
    """The retention rules for runs, described in words."""
    backfilling: bool
    error: str | None


class TracesStatus(ResponseModel):
    """The trace export destination, and the attempts sent or dropped since node start."""

    to: str
    sent: int
    dropped: int


class AlarmDetails(ResponseModel):
    """An alarm. Its code, subject and namespace identify it, whereas its message may change."""

    code: str
    """The kind of alarm, such as `disk_almost_full`."""
    message: str
    subject: str
    """The node or resource that the alarm is about, or empty."""
    namespace: str
    """The namespace that the alarm concerns, or empty if it concerns the cluster."""
    manual: str
    """The section of the manual that helps, as `PAGE#ANCHOR`."""


class ClusterStatus(ResponseModel):
    """The status of this node, its peers and the Raft log."""

    is_leader: bool
    jobs_total: int
    running: int
    pending: NotRequired[Annotated[int, Field(default=0)]]
    """Number of runs that are waiting for their next attempt."""
    next_runs: list[dict[str, Any]]
    node_id: str
    leader: str | None
    term: int
    nodes: list[dict[str, Any]]
    """The cluster's nodes, this node first. `clock_offset_us` is how far a node's clock is ahead of
    the cluster's time, if this node knows. `clock_agrees` is whether that offset is small enough
    for the node to lead. `version` is the version that the node reported when it last started, or
    null if it has never joined. `failing_tasks` lists its failing background tasks, each with
    `name`, `state`, `restarts`, `error` and `failing_items`, and is null if the node is
    unreachable. `voter` is false while a node is joining.
    `lag` is the number of log entries that it lacks, and `progress`
    describes how far it is while it catches up. Both can be a few seconds old.
    """
    history: HistoryStatus
    """How up to date this node's run history is with the Raft log."""
    cluster_id: NotRequired[Annotated[str, Field(default="")]]
    """The cluster's ID. It is empty until the first leader has recorded one."""
    uptime_s: NotRequired[Annotated[float, Field(default=0.0)]]
    version: NotRequired[Annotated[str, Field(default="")]]
    epoch: NotRequired[Annotated[int, Field(default=0)]]
    """Raft log index at which the current leader took over."""
    leader_silence_s: NotRequired[Annotated[float, Field(default=0.0)]]
    """Seconds since this node last heard from the leader. 0 on the leader itself."""
    commit_index: NotRequired[Annotated[int, Field(default=0)]]
    applied_index: NotRequired[Annotated[int, Field(default=0)]]
    log_entries: NotRequired[Annotated[int, Field(default=0)]]
    lease_valid: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether this node currently holds a valid leader lease."""
    level: NotRequired[Annotated[int, Field(default=0)]]
    """Highest log format level that this node understands."""
    cluster_level: NotRequired[Annotated[int, Field(default=0)]]
    """Lowest log format level among the cluster's nodes."""
    dispatch: NotRequired[DispatchStatus | None]
    """The attempts that this node is dispatching as leader."""
    healthy: NotRequired[Annotated[bool, Field(default=True)]]
    """Whether this node can serve requests, as reported by /health."""
    held: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether this node is on standby, and so runs no jobs until it is released."""
    alarms: NotRequired[Annotated[list[str], Field(default=[])]]
    """Problems anywhere in the cluster that need an operator's attention, one sentence each."""
    alarm_details: NotRequired[Annotated[list[AlarmDetails], Field(default=[])]]
    """The same alarms, with their codes."""
    alarm_manual: NotRequired[Annotated[dict[str, str], Field(default={})]]
    """The section of the manual that helps with each alarm, as `PAGE#ANCHOR`, by the
    alarm's text.
    """
    traces: NotRequired[TracesStatus | None]
    """Statistics of the run traces that this node exported. Null if trace export is off."""
    planning_faults: NotRequired[Annotated[list[dict[str, str]], Field(default=[])]]
    """Jobs that the leader cannot schedule because of a bug in Chronos. Other jobs are
    unaffected.
    """
    clock_steps: NotRequired[Annotated[list[dict[str, Any]], Field(default=[])]]
    """Clock jumps that occurred while this node was leader, with their time and size in seconds."""


class Transfer(ApiModel):
    """A request to transfer leadership to a node. If `to` is null, the cluster chooses."""

    to: str | None = None


class Release(ApiModel):
    """Options for releasing a standby node so that it starts running jobs."""

    from_now: bool = False
    """Skip the fire times that came due while the node was on standby or down, and cancel
    unfinished runs. Otherwise each job's missed-run policy applies, as after an outage."""


class Released(ResponseModel):
    """The result of releasing a node from standby."""

    held: bool
    cancelled: int
    """Number of unfinished runs that were cancelled and will not be run again."""


class Transferred(ResponseModel):
    """An accepted leadership transfer. The cluster status shows when it has completed."""

    requested: str | None
    leader: str | None


class RemainingMembers(ResponseModel):
    """The members of the cluster after a node was removed."""

    nodes: list[str]


class SetBack(ResponseModel):
    """The result of setting the cluster's time back."""

    seconds: float
    """Seconds by which the Raft log's time was ahead."""


class Health(ResponseModel):
    """The health of a node that can serve requests.

    `alarms` lists problems that need attention even though the node is healthy.
    """

    status: Literal["healthy"]
    degraded: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether a background task of this node is failing."""
    failing_tasks: NotRequired[Annotated[list[str], Field(default=[])]]
    """Names of the background tasks that are failing."""
    timestamp: str
    leader: str | None
    node_id: str
    alarms: list[str]
    alarm_details: NotRequired[Annotated[list[AlarmDetails], Field(default=[])]]
    """The same alarms, with their codes."""


class Alive(ResponseModel):
    """The response to a liveness check, which shows that the process is running."""

    status: Literal["alive"]
    timestamp: str
    node_id: str

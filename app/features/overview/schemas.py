"""API models for the cluster overview, timeline, calendar heatmap and event feed."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired, TypedDict

from pydantic import Field

from app.api.envelope import JobIdentity, ResponseModel
from engine.model.jobs.health import HealthName


class FailingJob(JobIdentity):
    """A job whose health is failing or missed. For the latter, the fields describe missed runs."""

    status: Literal["failing"]
    health: NotRequired[HealthName]
    count: int
    """The number of consecutive failed runs."""
    last_at: str
    """When the latest failed run ended."""
    failing_since: NotRequired[str]
    """When the first failed run after the last success ended, if it is in this node's history."""
    execution_id: str
    """The latest failed run. Empty if it is not in this node's history."""
    reason: str
    """The error of that run."""
    error_line: str
    """The part of that run's `cause_line` that its error lacks, if any."""
    cause: NotRequired[str]
    """The cause of that run, with what varies masked."""


class FailureCause(ResponseModel):
    """Jobs that are failing with the same cause."""

    latest: FailingJob
    """The job that failed last."""
    jobs: list[str]
    """The jobs as namespace/name, latest first."""
    since: str
    """When the earliest of their latest failed runs ended."""
    failing_since: NotRequired[str]
    """When the first of these jobs began to fail: its first failure since its last success."""
    runs: list[str]
    """The ID of each job's latest failed run."""


class Notice(ResponseModel):
    """Something about a job that is open and waits for a user."""

    kind: Literal["incident", "approval", "review", "anomaly", "recommendation"]
    """An `approval` is a step of a workflow run, and a `review` is a new version of a job."""
    id: str
    """The ID of the incident, workflow run, job or anomaly, or the recommendation's `part`."""
    job_id: str
    job: str
    text: str
    since: str | None


class Notices(ResponseModel):
    """Notices in the order of their kinds above. `total` counts them by kind, without the limit."""

    notices: list[Notice]
    total: dict[str, int]


class LatestResult(ResponseModel):
    """The latest image or chart that a run or a step has left."""

    execution_id: str
    job_id: str
    job: str
    name: str


class Overview(ResponseModel):
    """A summary of the cluster's jobs and runs in a time window."""

    window: str
    counts: dict[str, int]
    runs: NotRequired[Annotated[int, Field(default=0)]]
    """The number of runs, without skipped fire times and the inline steps of workflows."""
    failures: NotRequired[Annotated[int, Field(default=0)]]
    """The number of runs that failed or whose result is unknown, unless a user stopped them."""
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs that the result should cover are only in cold storage."""
    runs_per_minute: float
    missed: NotRequired[Annotated[int, Field(default=0)]]
    """The number of missed fire times, which `counts` includes as skipped or cancelled."""
    success_rate: float | None
    """The share of successes among the runs that succeeded, failed or were missed."""
    running: int
    pending: int
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]
    attention: list[dict[str, Any]]
    failing: NotRequired[Annotated[list[FailingJob], Field(default=[])]]
    """Up to 8 jobs that are failing now, regardless of the window, latest first."""
    failing_total: NotRequired[Annotated[int, Field(default=0)]]
    """The number of jobs that are failing now."""
    causes: NotRequired[Annotated[list[FailureCause], Field(default=[])]]
    """The 200 jobs that failed last, by their error. Prefer `GET /api/v1/incidents`."""
    up_next: list[dict[str, Any]]
    timeline: list[dict[str, Any]]
    jobs_total: int
    jobs_enabled: int
    latest_result: NotRequired[Annotated[LatestResult | None, Field(default=None)]]


_MarkFrom = TypedDict("_MarkFrom", {"from": str | None})


class Mark(ResponseModel, _MarkFrom):
    """A bar in a timeline lane: finished runs, a run in progress, or an upcoming fire time.

    Several finished runs may be merged into one mark.
    """

    kind: Literal["run", "open", "planned"]
    runs: int
    status: str
    counts: dict[str, int]
    missed: NotRequired[dict[str, int]]
    """How many of the `counts` of each status are missed fire times."""
    fire: str | None
    to: str | None
    lateness_ms: float | None
    execution_id: str | None
    job_id: str
    job_name: str


class Lane(ResponseModel):
    """A row of the timeline.

    `cell_s` is the number of seconds that a merged mark covers, or 0 if marks are not merged.
    """

    key: str
    label: str
    runs: int
    failed: int
    cell_s: float
    planned_more: bool
    """Whether the lane has more planned runs than it shows."""
    marks: list[Mark]


class Timeline(ResponseModel):
    """The runs in a time window, arranged in lanes for a Gantt chart."""

    since: str
    until: str
    now: str
    by: str
    lanes: list[Lane]
    lanes_total: int
    open_more: int
    """Number of runs in progress that the timeline omits."""


class Calendar(ResponseModel):
    """A year's run counts by day and by hour of the week, in a given time zone.

    The week starts at 0 on Monday.
    """

    year: int
    zone: str
    runs: int
    failed: int
    skipped: int
    days: list[dict[str, Any]]
    hours: list[dict[str, Any]]


class EventDocument(ResponseModel):
    """One event from the Raft log. Its ID is its log position, the same on every node."""

    id: str
    at: str
    kind: str
    namespace: str
    job_id: str
    job_name: str
    execution_id: str
    status: str
    attempt: int | None
    node_id: str
    actor: str
    text: str


class Events(ResponseModel):
    """The latest cluster events, newest first.

    `missed` is true if some events after the `after` cursor are no longer available.
    """

    events: list[EventDocument]
    newest: str
    missed: bool


class MissingSafeguard(ResponseModel):
    """Something that a cluster with enabled jobs should have, but lacks."""

    kind: Literal["backup", "notification"]
    message: str
    manual: str
    """The page of the manual that explains how to set it up."""


class MissingSafeguards(ResponseModel):
    """The safeguards that are not set up."""

    missing: list[MissingSafeguard]

"""API models for jobs and their fire times."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel, with_fields_of
from app.features.executions.schemas import Status
from app.features.pauses.schemas import Pause
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.health import HealthName


class Trial(ResponseModel):
    """A job's canary: `version` takes `percent` of the runs, and `before` takes the rest."""

    version: int
    before: int
    percent: int


@with_fields_of(JobDocument)
class Job(ResponseModel):
    """A job stored in the cluster. Times are in RFC 3339 format, in UTC."""

    id: str
    schedule: str
    """The job's schedule, or that of its upstream."""
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: NotRequired[Status | None]
    health: NotRequired[HealthName]
    """The job's current state."""
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job. Null unless you may run or edit the job."""
    waited_for_by: NotRequired[Annotated[list[str], Field(default=[])]]
    """The jobs that depend on this job."""
    suspended_reason: NotRequired[Annotated[str, Field(default="")]]
    """Why the job is suspended. Set while its owner lacks a required permission."""
    needs_review: NotRequired[Annotated[bool, Field(default=False)]]
    """Set while this version waits for another user's approval. Until then, it does not run."""
    authored_by: NotRequired[Annotated[list[str], Field(default=[])]]
    """The users whose changes wait for approval."""
    approved_by: NotRequired[Annotated[str, Field(default="")]]
    """The user who approved the job's current definition."""


class RecentRun(ResponseModel):
    """A summary of one of a job's latest runs."""

    execution_id: str
    scheduled_time: str
    duration_ms: float | None
    failed: bool


class ListedJob(Job):
    """A job as shown in a list.

    With `recent`, it also includes a description of its schedule and its latest runs.
    """

    words: NotRequired[str | None]
    """A summary in plain English."""
    recent_runs: NotRequired[Annotated[list[RecentRun], Field(default=[])]]
    """The job's latest runs, oldest first."""
    compact: NotRequired[dict[str, Any]]
    """The job's document without its default values."""
    is_in_git: NotRequired[bool]
    """With `compact`, whether a Git repository has the job's document."""
    is_enabled_by_git: NotRequired[bool]
    """With `compact`, whether a Git sync would enable the job again if it were disabled."""
    followed_crontab: NotRequired[str]
    """With `compact`, the followed crontab that has or had the job's line, if there is one."""


class Jobs(ResponseModel):
    """A page of jobs."""

    jobs: list[ListedJob]
    total: int
    next_cursor: str | None
    health_counts: NotRequired[dict[str, int]]
    """With `summary`: the number of jobs in each state of health. Only `namespace` filters them."""


class Batch(ApiModel):
    """Up to 10,000 jobs to create atomically: either all are created or none."""

    jobs: list[JobDocument]


class Created(ResponseModel):
    """The jobs that a batch request created, in request order."""

    created: int
    ids: list[str]


class Fire(ResponseModel):
    """An upcoming fire time, in UTC and in the job's time zone.

    `start` is when the run begins, which is later if the job starts at a random moment in a window.
    """

    utc: str
    local: str
    start: str | None
    held: NotRequired[Annotated[str, Field(default="")]]
    """The pause or policy that will prevent this run, if any."""


class ClockChange(ResponseModel):
    """The next daylight saving time change in a job's time zone, and its effect on the job.

    Offsets are in seconds east of UTC. `times` counts the job's fire times that are skipped or
    occur twice, and `examples` lists the first of them.
    """

    at: str
    local: str
    offset_before: int
    offset_after: int
    times: int
    examples: list[str]
    effect: Literal["none", "not_run", "at_the_end", "later", "once", "twice"]
    words: str
    """How the clock change affects the job, in words."""


class Timing(ResponseModel):
    """A job's schedule settings, with a description in words and the next fire times."""

    schedule: str
    timezone: str
    dialect: str
    dst: str
    calendar: str
    on_closed: str
    words: str
    """The schedule, described in words."""
    next: list[Fire]
    clock_change: ClockChange | None


class EditEffect(ResponseModel):
    """The fire times that an edit removes and adds in the upcoming `span`.

    Only the first twenty are listed.
    """

    span: str
    removed: int
    added: int
    removed_times: list[str]
    added_times: list[str]
    words: str
    """A summary of how the fire times change."""


class EditedJob(Job):
    """A job after a write.

    For a dry run, this is the job as it would be, with its fire times and how they would change.
    """

    words: NotRequired[str | None]
    """The job's schedule described in words. Only set for a dry run."""
    next: NotRequired[list[Fire] | None]
    clock_change: NotRequired[ClockChange | None]
    effect: NotRequired[EditEffect | None]


class NextFires(Timing):
    """A job's upcoming fire times, and its most recent past ones, newest first."""

    job_id: str
    enabled: bool
    past: list[str]


class Preview(Timing):
    """A schedule's description and fire times, and how it would change an existing job."""

    effect: NotRequired[EditEffect | None]


class JobStats(ResponseModel):
    """Statistics of a job's runs in a time window."""

    runs: int
    success: int
    failed: int
    """The number of runs that failed or whose result is unknown, unless a user stopped them."""
    missed: NotRequired[Annotated[int, Field(default=0)]]
    """The number of missed fire times."""
    success_rate: float | None
    """The share of successes among the runs that succeeded, failed or were missed."""
    duration_ms: dict[str, float | None]
    lateness_ms: dict[str, float | None]
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs that the result should cover are only in cold storage."""
    series: list[dict[str, Any]]


class WhyFact(ResponseModel):
    """A recorded event, with its time, that helps explain why a job did or did not run."""

    at: str
    summary: str
    """A summary in plain English."""


class Why(ResponseModel):
    """An explanation of why a job did or did not run at a given time.

    `before` and `after` are the fire times on either side of that time.
    """

    job_id: str
    at: str
    date: NotRequired[str]
    """The date of the work, if the job has `covers` and `at` is one of its fire times."""
    reason_code: NotRequired[str]
    """Why the run waits or does not run, as a fixed word such as `policy`, if there is one."""
    verdict: Literal[
        "ran",
        "open",
        "skipped",
        "planned",
        "paused",
        "disabled",
        "no_fire_time",
        "closed",
        "not_created",
        "deleted",
        "superseded",
        "undecided",
        "unrecorded",
    ]
    summary: str
    """A summary in plain English."""
    execution_id: str
    outcome: NotRequired[str | None]
    """The outcome of the fire time with its repeats: open, succeeded, failed, missed or skipped."""
    facts: list[WhyFact]
    before: str | None
    after: str | None

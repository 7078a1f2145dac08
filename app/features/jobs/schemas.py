"""API models for jobs and their fire times."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.executions.schemas import CodeReference, Status
from app.features.jobs.target_schemas import Dispatch, Webhook
from app.features.pauses.schemas import Pause
from engine.model.jobs.health import HealthName
from engine.timing.periods import Covers


class RetryPolicy(ResponseModel):
    """How a job retries failed attempts. Intervals are durations such as "1s"."""

    max_attempts: NotRequired[int]
    """The number of attempts, including the first, from 1 to 200. By default, a request has 3, and
    a program or workflow has 1.
    """
    initial_interval: NotRequired[Annotated[str, Field(default="1s")]]
    """The backoff after the first failure. Jitter shortens each backoff by up to half."""
    max_interval: NotRequired[Annotated[str, Field(default="1m")]]
    """The longest backoff, up to 24h."""
    multiplier: NotRequired[Annotated[float, Field(default=2.0)]]
    """The factor by which the backoff grows after each failure, from 1 to 10."""


class MetricEntry(ResponseModel):
    """How to take a metric from each response, and which of its values are good."""

    expression: NotRequired[str]
    """A CEL expression over `response`."""
    pattern: NotRequired[str]
    """A regular expression with one group that matches the number."""
    at_least: NotRequired[float]
    """A lower value is an anomaly."""
    at_most: NotRequired[float]
    """A higher value is an anomaly."""
    better: NotRequired[Literal["higher", "lower", "neither"]]
    """The direction in which a change is no anomaly. By default, well-known names have one."""


class Dependencies(ResponseModel):
    """The other jobs that a job's runs wait for."""

    depends_on: list[str]
    """The jobs to wait for, each by name or as namespace/name."""
    condition: NotRequired[
        Annotated[
            Literal["all_success", "all_complete", "any_success", "any_complete"],
            Field(default="all_success"),
        ]
    ]
    """Whether all or any of the jobs must succeed, or only finish."""
    timeout: NotRequired[Annotated[str, Field(default="24h")]]
    """A run is skipped after waiting this long for its dependencies."""
    wait_for_repair: NotRequired[bool]
    """Whether a run waits for a repair, instead of being skipped, if the condition fails."""
    every_fire_time: NotRequired[bool]
    """Whether all upstream fire times since the job's previous one count, not only the latest."""
    wait_for_previous: NotRequired[bool]
    """Whether a run waits until the job's own previous fire time has succeeded."""


class RegionConfig(ResponseModel):
    """The regions in which a job may run. Unset fields come from the job's placement."""

    data_residency: NotRequired[Annotated[list[str], Field(default=[])]]
    """Run only in these countries, such as DE. The countries of the job's placement also apply."""
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    """Strategy for choosing the region in which the job runs."""
    regions: NotRequired[Annotated[list[str], Field(default=[])]]
    """Use only these regions of the job's placement, in this order."""
    latitude: NotRequired[float | None]
    """Latitude of the job's data or callers, for nearest routing."""
    longitude: NotRequired[float | None]
    """Longitude of the job's data or callers, for nearest routing."""


class DeclaredInput(ResponseModel):
    """A value that a job's runs accept."""

    name: str
    """The name by which expressions read the value, as in `${{ inputs.NAME }}`."""
    type: NotRequired[
        Annotated[
            Literal["string", "integer", "number", "boolean", "date", "list", "object", "any"],
            Field(default="any"),
        ]
    ]
    """The type of the value."""
    default: NotRequired[Any]
    """The value if a run is given none; it can be an expression. Without it, one is required."""
    choices: NotRequired[Annotated[list[Any], Field(default=[])]]
    """The only values that are allowed."""
    description: NotRequired[Annotated[str, Field(default="")]]
    """Help text for the form that starts a run."""
    sensitive: NotRequired[bool | None]
    """Whether the value is encrypted and redacted. By default, it is if its name or use is that of
    a credential.
    """


class JobDocument(ResponseModel):
    """The user-editable fields of a job. Set a `template`, or one of the kinds of target."""

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[Annotated[str, Field(default="default")]]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[Annotated[str, Field(default="")]]
    """A free-text description."""
    schedule: NotRequired[str]
    """A cron expression with 5 or 6 fields, a shortcut such as @daily, @every 90s, @at <time>, or
    @manually. Separate multiple cron expressions with semicolons. A job with `dependencies` can
    omit it, and then has the fire times of its upstream.
    """
    covers: NotRequired[Covers | None]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled run.
    `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[Annotated[bool, Field(default=False)]]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[Annotated[bool, Field(default=False)]]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[
        Annotated[
            Literal["debian", "quartz", "robfig", "kubernetes", "aws"], Field(default="debian")
        ]
    ]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Annotated[Literal["debian", "skip", "shift", "both"], Field(default="debian")]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[Annotated[str, Field(default="")]]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Annotated[Literal["skip", "next", "previous"], Field(default="skip")]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or moved to
    the next or previous open time.
    """
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    command: NotRequired[str | dict[str, Any]]
    """Short for `dispatch.command`, or its `run`."""
    host: NotRequired[str]
    """With `command`, the label `host` of the worker that runs it."""
    image: NotRequired[str]
    """With `command`, the container image in which it runs, with its code and files."""
    container: NotRequired[str | dict[str, Any]]
    """With `image`, the connection to a Docker or Podman engine, or `dispatch.container`."""
    kubernetes: NotRequired[str | dict[str, Any]]
    """With `image`, the connection to a Kubernetes cluster, or `dispatch.kubernetes`."""
    url: NotRequired[str]
    """Short for `webhook.url`."""
    webhook: NotRequired[Webhook | None]
    """The HTTP request to send."""
    dispatch: NotRequired[
        Annotated[
            # the model is built at run time from the protocols
            Dispatch | None,  # type: ignore[valid-type]
            Field(
                description=(
                    "The protocol and options of the target, as an alternative to `webhook`."
                )
            ),
        ]
    ]
    inputs: NotRequired[Annotated[list[DeclaredInput] | dict[str, Any], Field(default={})]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[Annotated[dict[str, dict[str, Any]], Field(default={})]]
    """Input values for each of the job's schedules, by its expression."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program or
    workflow.
    """
    concurrency: NotRequired[
        Annotated[Literal["allow", "forbid", "replace", "queue"], Field(default="forbid")]
    ]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid: it is
    skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[
        Annotated[
            Literal["at_least_once", "at_most_once", "effect_once"], Field(default="at_least_once")
        ]
    ]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is repeated.
    at_most_once: the run ends as unknown. effect_once: it is repeated only if `webhook.status_url`
    reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[
        Annotated[Literal["ignore", "execute_one", "execute_all"], Field(default="execute_one")]
    ]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[Annotated[dict[str, str], Field(default={})]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[Annotated[list[str], Field(default=[])]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Annotated[Literal["wait", "skip"], Field(default="wait")]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Annotated[Literal["keep", "delete"], Field(default="keep")]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    success_condition: NotRequired[Annotated[str, Field(default="")]]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[Annotated[dict[str, str | MetricEntry], Field(default={})]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`."""
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy` while
    its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may end at a
    guard. By default it does, unless a label other than `host` selects a pool of workers.
    """
    mail_output: NotRequired[Annotated[bool | str, Field(default=False)]]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    separate_streams: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether the log of a shell command tells standard error from standard output. Lines that it
    writes to both at the same moment can then change places.
    """
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of their
    folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
    keep_log: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether to store the log of a command that has `output: 0`."""
    pause_after_failures: NotRequired[Annotated[int, Field(default=0)]]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    anomaly_sensitivity: NotRequired[
        Annotated[Literal["off", "low", "normal", "high"], Field(default="normal")]
    ]
    """How readily unusual durations and failures are reported as anomalies."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names is
    also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[Annotated[str, Field(default="0s")]]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Annotated[Literal["drawn", "fixed"], Field(default="drawn")]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at the
    fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[Annotated[bool, Field(default=True)]]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""


class Trial(ResponseModel):
    """A job's canary: `version` takes `percent` of the runs, and `before` takes the rest."""

    version: int
    before: int
    percent: int


class Job(JobDocument):
    """A job stored in the cluster. Times are in RFC 3339 format, in UTC."""

    id: str
    schedule: str  # type: ignore[misc]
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

"""API models for jobs, their versions and their fire times."""

from __future__ import annotations

from typing import Any, Final, Literal, cast

from pydantic import Field, create_model

from app.api.envelope import Shape
from app.features.executions.schemas import Status
from app.features.pauses.schemas import Pause
from engine.model.jobs.cloudevent import CLOUD_EVENT_DESCRIPTION as CLOUDEVENT
from engine.model.jobs.target_document import BODY_BYTES_MAX, TYPES
from engine.model.targets import PROTOCOLS, protocol_summary
from engine.model.validation.checked import reference_schema


class WebhookAuth(Shape):
    """Credentials for a job's HTTP request.

    Secrets are returned as "***". Writing "***" keeps the stored value.
    """

    type: Literal["basic", "bearer", "api_key"]
    username: str = ""
    password: str = ""
    token: str = ""
    api_key: str = ""
    header: str = "X-API-Key"


class Acceptance(Shape):
    """Time limits for a target that responded with 202 and continues in the background.

    `timeout` limits the total time. `silence` limits the time between the target's reports, and
    "0s" means no limit.
    """

    timeout: str = "1h"
    silence: str = "0s"


class Webhook(Shape):
    """The HTTP request that a job sends."""

    url: str
    method: Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"] = "GET"
    headers: dict[str, str] = Field({})
    body: str = Field("", max_length=BODY_BYTES_MAX)
    auth: WebhookAuth | None = None
    success_codes: list[int | str] = Field(
        [],
        description=(
            'Status codes and ranges that count as success, such as "200-204". Defaults to '
            '"200-299".'
        ),
    )
    status_url: str = Field(
        "",
        description=(
            "URL that reports whether the target has seen {execution_id}. It must return 404 "
            "if not."
        ),
    )
    cloudevent: dict[str, str] | None = Field(None, description=CLOUDEVENT)
    connection: str = Field(
        "",
        description=(
            "Connection that provides the server address and credentials. If set, url is a "
            "path on that server."
        ),
        json_schema_extra=reference_schema("connection"),
    )
    retry_codes: list[int | str] = Field(
        [],
        description=(
            "Status codes that cause a retry. By default, codes that indicate a temporary error do."
        ),
    )
    follow_redirects: bool | None = Field(
        None, description="Whether to follow HTTP redirects. Null uses the node's setting."
    )
    signing_keys: list[str] = Field(
        [],
        description=(
            "Secrets used to sign each request (Standard Webhooks), each as ${secret:NAME}."
        ),
    )
    accepted: Acceptance | None = Field(
        None, description="If set, a 202 response means that the target has not finished yet."
    )


class RetryPolicy(Shape):
    """How a job retries failed attempts. Intervals are durations such as "1s"."""

    max_attempts: int = 3
    initial_interval: str = "1s"
    max_interval: str = "1m"
    multiplier: float = 2.0


class ReportToWrite(Shape):
    """A report that a job generates, covering the period before its fire time."""

    kind: str = Field(
        description="Type of report, such as weekly. GET /api/v1/reports lists the types."
    )
    span: str = Field("7d", description="Length of the period that the report covers.")
    namespace: str = Field("", description="Report only on jobs in this namespace.")
    job: str = Field("", description="Report only on this job, given as namespace/name.")
    tags: dict[str, str] = Field({}, description="Report only on jobs that have all of these tags.")
    slo: float = Field(0.99, description="Target fraction of successful runs.")


_OPTIONS: Final[dict[str, Any]] = {
    name: (options | None, Field(None, description=protocol_summary(name).about))
    for name, options in PROTOCOLS.items()
}

Dispatch = create_model(
    "Dispatch",
    __base__=Shape,
    __doc__=(
        "How a job reaches its target. `type` selects a protocol, and the field with that "
        "name holds its options."
    ),
    type=(cast(Any, Literal)[TYPES], ...),
    http=(
        Webhook | None,
        Field(
            None, description="The HTTP request to send. Equivalent to the job's `webhook` field."
        ),
    ),
    report=(ReportToWrite | None, Field(None, description="The report that the job generates.")),
    **_OPTIONS,
)


class Dependencies(Shape):
    """The other jobs that a job's runs wait for."""

    depends_on: list[str] = Field(
        description="The jobs to wait for, each by name or as namespace/name."
    )
    condition: Literal["all_success", "all_complete", "any_success", "any_complete"] = "all_success"
    timeout: str = Field(
        "24h", description="A run is skipped after waiting this long for its dependencies."
    )


class RegionConfig(Shape):
    """The regions in which a job may run. Unset fields come from the job's placement."""

    data_residency: list[str] = Field(
        [],
        description=(
            "Run only in these countries, such as DE. The countries of the job's placement "
            "also apply."
        ),
    )
    routing: Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None = Field(
        None, description="Strategy for choosing the region in which the job runs."
    )
    regions: list[str] = Field(
        [], description="Use only these regions of the job's placement, in this order."
    )
    latitude: float | None = Field(None, description="Latitude of the job's data or callers.")
    longitude: float | None = None


class JobDocument(Shape):
    """The user-editable fields of a job. Set either `webhook` or `dispatch`."""

    name: str
    namespace: str = "default"
    description: str = ""
    schedule: str = Field(
        description=(
            "A cron expression with 5 or 6 fields, a shortcut such as @daily, @every 90s, or "
            "@at <time>. Separate multiple cron expressions with semicolons."
        )
    )
    timezone: str = "UTC"
    dialect: Literal["debian", "quartz", "robfig", "kubernetes", "aws"] = "debian"
    dst: Literal["debian", "skip", "shift", "both"] = Field(
        "debian",
        description="How to handle fire times affected by a daylight saving time change.",
    )
    starts_at: str | None = Field(
        None, description="The job does not fire before this time (RFC 3339)."
    )
    ends_at: str | None = Field(
        None, description="The job does not fire at or after this time (RFC 3339)."
    )
    calendar: str = Field("", description="Name of the business calendar that the job follows.")
    on_closed: Literal["skip", "next", "previous"] = Field(
        "skip", description="How to handle a fire time at which the job's calendar is closed."
    )
    webhook: Webhook | None = None
    # the model is built at run time from the protocols
    dispatch: Dispatch | None = None  # type: ignore[valid-type]
    retry_policy: RetryPolicy = RetryPolicy()
    timeout: str = "5m"
    concurrency: Literal["allow", "forbid", "replace", "queue"] = "forbid"
    guarantee: Literal["at_least_once", "at_most_once", "effect_once"] = Field(
        "at_least_once",
        description=(
            "Delivery guarantee, which decides what happens if it is unknown whether an "
            "attempt took effect."
        ),
    )
    missed_run_policy: Literal["ignore", "execute_one", "execute_all"] = "execute_one"
    catch_up_window: str | None = Field(
        None,
        description=(
            "Missed fire times older than this duration are not caught up. Unlimited by default."
        ),
    )
    tags: dict[str, str] = Field({})
    semaphores: list[str] = Field(
        [],
        description=(
            "Semaphores from which each run takes a permit, each by name or as namespace/name."
        ),
    )
    on_full: Literal["wait", "skip"] = Field(
        "wait",
        description="Whether a run waits or is skipped if a semaphore or quota has no free slot.",
    )
    after_last_run: Literal["keep", "delete"] = Field(
        "keep",
        description=(
            "Whether to keep or delete the job once it has no future fire times or unfinished runs."
        ),
    )
    dependencies: Dependencies | None = Field(
        None,
        description=(
            "Jobs whose runs for the corresponding fire time must finish first. A plain list "
            "of names is also accepted."
        ),
    )
    region_config: RegionConfig | None = Field(
        None, description="The regions in which the job may run, if several clusters share jobs."
    )
    window: str = Field(
        "0s", description="Start window: the job may start up to this long after its fire time."
    )
    window_start: Literal["drawn", "fixed"] = Field(
        "drawn",
        description=(
            "When in its window the job starts: at a random moment for each fire time "
            "(drawn), or at the fire time unless the load balancer moves it (fixed)."
        ),
    )
    enabled: bool = False


class Trial(Shape):
    """A job's canary: `version` takes `percent` of the runs, and `before` takes the rest."""

    version: int
    before: int
    percent: int


class Job(JobDocument):
    """A job stored in the cluster. Times are in RFC 3339 format, in UTC."""

    id: str
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: Status | None = None
    paused: Pause | None = None
    canary: Trial | None = None
    ping: str | None = Field(
        None,
        description="The ping URL of a heartbeat job. Null unless you may run or edit the job.",
    )
    waited_for_by: list[str] = Field([], description="The jobs that depend on this job.")
    suspended_reason: str = Field(
        "",
        description="Why the job is suspended. Set while its owner lacks a required permission.",
    )


class RecentRun(Shape):
    """A summary of one of a job's latest runs."""

    execution_id: str
    scheduled_time: str
    duration_ms: float | None
    failed: bool


class ListedJob(Job):
    """A job as shown in a list.

    With `recent`, it also includes a description of its schedule and its latest runs.
    """

    words: str | None = None
    recent_runs: list[RecentRun] = Field([], description="The job's latest runs, oldest first.")


class Jobs(Shape):
    """A page of jobs."""

    jobs: list[ListedJob]
    total: int
    next_cursor: str | None


class Batch(Shape):
    """Up to 10,000 jobs to create atomically: either all are created or none."""

    jobs: list[JobDocument]


class Created(Shape):
    """The jobs that a batch request created, in request order."""

    created: int
    ids: list[str]


class JobVersion(Shape):
    """One version of a job's configuration."""

    job_id: str
    version: int
    config: dict[str, Any]
    created_at: str
    created_by: str
    comment: str


class JobVersions(Shape):
    """All versions of a job, newest first."""

    versions: list[JobVersion]
    total: int


class RolledBack(Shape):
    """A job after a rollback. The rollback creates a new version."""

    job: Job
    rolled_back_from: int
    new_version: int


class Fire(Shape):
    """An upcoming fire time, in UTC and in the job's time zone.

    `start` is when the run begins, which is later if the job starts at a random moment in a window.
    """

    utc: str
    local: str
    start: str | None
    held: str = Field("", description="The pause or policy that will prevent this run, if any.")


class ClockChange(Shape):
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


class Timing(Shape):
    """A job's schedule settings, with a description in words and the next fire times."""

    schedule: str
    timezone: str
    dialect: str
    dst: str
    calendar: str
    on_closed: str
    words: str
    next: list[Fire]
    clock_change: ClockChange | None


class EditEffect(Shape):
    """The fire times that an edit removes and adds in the upcoming `span`.

    Only the first twenty are listed.
    """

    span: str
    removed: int
    added: int
    removed_times: list[str]
    added_times: list[str]
    words: str


class EditedJob(Job):
    """A job after a write.

    For a dry run, this is the job as it would be, with its fire times and how they would change.
    """

    words: str | None = Field(
        None, description="The job's schedule described in words. Only set for a dry run."
    )
    next: list[Fire] | None = None
    clock_change: ClockChange | None = None
    effect: EditEffect | None = None


class NextFires(Timing):
    """A job's upcoming fire times, and its most recent past ones, newest first."""

    job_id: str
    enabled: bool
    past: list[str]


class Preview(Timing):
    """A schedule's description and fire times, and how it would change an existing job."""

    effect: EditEffect | None = None


class JobStats(Shape):
    """Statistics of a job's runs in a time window."""

    runs: int
    success: int
    failed: int
    success_rate: float | None
    duration_ms: dict[str, float | None]
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]


class WhyFact(Shape):
    """A recorded event, with its time, that helps explain why a job did or did not run."""

    at: str
    words: str


class Why(Shape):
    """An explanation of why a job did or did not run at a given time.

    `before` and `after` are the fire times on either side of that time.
    """

    job_id: str
    at: str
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
    words: str
    execution_id: str
    facts: list[WhyFact]
    before: str | None
    after: str | None


class HeartbeatPinged(Shape):
    """Confirmation that a heartbeat ping was recorded."""

    job_id: str
    created: bool = Field(description="Whether this ping created the job.")

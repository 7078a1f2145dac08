"""Jobs, their versions and their fire times."""

from __future__ import annotations

from typing import Any, Final, Literal, cast

from pydantic import Field, create_model

from app.api.schemas.envelope import Shape
from app.api.schemas.executions import Status
from app.api.schemas.pauses import Pause
from engine.model.checked import names
from engine.model.cloudevent import ABOUT as CLOUDEVENT
from engine.model.target_document import BODY_BYTES_MAX, TYPES
from engine.model.targets import PROTOCOLS, words_of


class WebhookAuth(Shape):
    """Credentials; secrets read as "***", and writing "***" keeps the stored value."""

    type: Literal["basic", "bearer", "api_key"]
    username: str = ""
    password: str = ""
    token: str = ""
    api_key: str = ""
    header: str = "X-API-Key"


class Acceptance(Shape):
    """How long a target may work on that answered 202: in all, and without a word ("0s": any)."""

    timeout: str = "1h"
    silence: str = "0s"


class Webhook(Shape):
    """The HTTP call that a job makes."""

    url: str
    method: Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"] = "GET"
    headers: dict[str, str] = Field({})
    body: str = Field("", max_length=BODY_BYTES_MAX)
    auth: WebhookAuth | None = None
    success_codes: list[int | str] = Field(
        [], description='Codes and ranges such as "200-204"; none stands for "200-299".'
    )
    status_url: str = Field(
        "", description="Answers whether the target has seen {execution_id}; 404 if not."
    )
    cloudevent: dict[str, str] | None = Field(None, description=CLOUDEVENT)
    connection: str = Field(
        "",
        description="Says where the server is, and how to log in; url is then a path there.",
        json_schema_extra=names("connection"),
    )
    retry_codes: list[int | str] = Field(
        [], description="Answers worth another try; if none is named, those that may pass."
    )
    follow_redirects: bool | None = Field(None, description="null leaves it to the node.")
    signing_keys: list[str] = Field(
        [], description="Secrets that sign each request (Standard Webhooks), as ${secret:NAME}."
    )
    accepted: Acceptance | None = Field(
        None, description="Where it is set, 202 means that the target is not done yet."
    )


class RetryPolicy(Shape):
    """How a failed attempt is tried again; intervals are durations such as "1s"."""

    max_attempts: int = 3
    initial_interval: str = "1s"
    max_interval: str = "1m"
    multiplier: float = 2.0


class ReportToWrite(Shape):
    """A report that the job writes, about the time before its fire."""

    kind: str = Field(description="Such as weekly; GET /api/v1/reports lists them.")
    span: str = Field("7d", description="How far back it looks.")
    namespace: str = Field("", description="Only jobs of this one.")
    job: str = Field("", description="Only this job, as namespace/name.")
    tags: dict[str, str] = Field({}, description="Only jobs that have all of these.")
    slo: float = Field(0.99, description="The share of runs that should succeed.")


_OPTIONS: Final[dict[str, Any]] = {
    name: (options | None, Field(None, description=words_of(name).about))
    for name, options in PROTOCOLS.items()
}

Dispatch = create_model(
    "Dispatch",
    __base__=Shape,
    __doc__="`type` names a protocol, and the field of that name has its options.",
    type=(cast(Any, Literal)[TYPES], ...),
    http=(Webhook | None, Field(None, description="The same as `webhook`.")),
    report=(ReportToWrite | None, Field(None, description="A report that the job writes.")),
    **_OPTIONS,
)


class Dependencies(Shape):
    """The jobs that a job waits for."""

    depends_on: list[str] = Field(description="Names, or namespace/name.")
    condition: Literal["all_success", "all_complete", "any_success", "any_complete"] = "all_success"
    timeout: str = Field("24h", description="A run that waited for so long is skipped.")


class RegionConfig(Shape):
    """In which regions a job may run; what it leaves open, its placement says."""

    data_residency: list[str] = Field(
        [], description="Only in these countries, such as DE, and in those of its placement."
    )
    routing: Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None = Field(
        None, description="How one is chosen."
    )
    regions: list[str] = Field([], description="Only these of its placement, in this order.")
    latitude: float | None = Field(None, description="Where its data or callers are.")
    longitude: float | None = None


class JobDocument(Shape):
    """What a person writes of a job. A job has `webhook`, or `dispatch`."""

    name: str
    namespace: str = "default"
    description: str = ""
    schedule: str = Field(
        description="cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; "
        "several cron expressions are separated by semicolons"
    )
    timezone: str = "UTC"
    dialect: Literal["debian", "quartz", "robfig", "kubernetes", "aws"] = "debian"
    dst: Literal["debian", "skip", "shift", "both"] = Field(
        "debian", description="What becomes of fires where the clocks of the zone change."
    )
    starts_at: str | None = Field(None, description="Nothing fires before it; RFC 3339.")
    ends_at: str | None = Field(None, description="Nothing fires at it or after; RFC 3339.")
    calendar: str = Field("", description="The calendar that it observes, by name.")
    on_closed: Literal["skip", "next", "previous"] = Field(
        "skip", description="What becomes of a fire time that falls into a closure of it."
    )
    webhook: Webhook | None = None
    dispatch: Dispatch | None = None  # type: ignore[valid-type]  # it is made of what there is
    retry_policy: RetryPolicy = RetryPolicy()
    timeout: str = "5m"
    concurrency: Literal["allow", "forbid", "replace", "queue"] = "forbid"
    guarantee: Literal["at_least_once", "at_most_once", "effect_once"] = Field(
        "at_least_once",
        description="What is done where nobody knows whether an attempt had its effect.",
    )
    missed_run_policy: Literal["ignore", "execute_one", "execute_all"] = "execute_one"
    catch_up_window: str | None = Field(
        None, description="What was missed longer ago is not made up for; no bound if left out."
    )
    tags: dict[str, str] = Field({})
    semaphores: list[str] = Field(
        [], description="Each run takes a permit of these; names, or namespace/name."
    )
    on_full: Literal["wait", "skip"] = Field(
        "wait",
        description="What a fire time does for which a semaphore or a quota leaves no room.",
    )
    after_last_run: Literal["keep", "delete"] = Field(
        "keep", description="What becomes of it once it will not fire again and nothing is open."
    )
    dependencies: Dependencies | None = Field(
        None,
        description="A run waits for those of these jobs that belong to its fire time; the names "
        "alone will do.",
    )
    region_config: RegionConfig | None = Field(
        None, description="In which regions it may run, where several clusters share jobs."
    )
    window: str = Field("0s", description="The job may start up to so long after its fire time.")
    window_start: Literal["drawn", "fixed"] = Field(
        "drawn",
        description="Where in the window it starts: at a moment drawn for each fire time, or at "
        "the fire time, unless the balancer moves it.",
    )
    enabled: bool = False


class Trial(Shape):
    """A new version that takes a share of the fires; the one `before` takes the rest."""

    version: int
    before: int
    percent: int


class Job(JobDocument):
    """A job that the cluster knows; times are RFC 3339, UTC."""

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
        None, description="The ping URL of a heartbeat job; null unless you may run or edit it."
    )
    waited_for_by: list[str] = Field([], description="The jobs that wait for it.")
    suspended_reason: str = Field("", description="Present while its owner lacks a permission.")


class RecentRun(Shape):
    """One of a job's latest runs."""

    execution_id: str
    scheduled_time: str
    duration_ms: float | None
    failed: bool


class ListedJob(Job):
    """A job in a list; with `recent` also its schedule in words, and its latest runs."""

    words: str | None = None
    recent_runs: list[RecentRun] = Field([], description="Oldest first.")


class Jobs(Shape):
    """A page of jobs."""

    jobs: list[ListedJob]
    total: int
    next_cursor: str | None


class Batch(Shape):
    """Up to 10,000 jobs, created all or none."""

    jobs: list[JobDocument]


class Created(Shape):
    """What a batch created, in its order."""

    created: int
    ids: list[str]


class JobVersion(Shape):
    """A job as it was."""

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
    """A job after a rollback, which is a new version."""

    job: Job
    rolled_back_from: int
    new_version: int


class Fire(Shape):
    """A coming fire time, in UTC and on the clock of the job's zone.

    `start` is when the run begins: later, where the job draws it in a window.
    """

    utc: str
    local: str
    start: str | None
    held: str = Field("", description="The pause or policy by which it will not run then.")


class ClockChange(Shape):
    """The next change of a zone's offset (seconds east of UTC), and what it does to a job.

    `times` of the job are skipped or come twice, the first of them being `examples`.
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
    """What the timing of a job means."""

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
    """The fires that an edit removes and adds in the coming span; the first twenty are listed."""

    span: str
    removed: int
    added: int
    removed_times: list[str]
    added_times: list[str]
    words: str


class EditedJob(Job):
    """A job after a write; of a dry run what it would be, with its timing and what that changes."""

    words: str | None = Field(None, description="Its schedule in words; of a dry run.")
    next: list[Fire] | None = None
    clock_change: ClockChange | None = None
    effect: EditEffect | None = None


class NextFires(Timing):
    """The coming fire times of a job, and the latest that passed, the newest first."""

    job_id: str
    enabled: bool
    past: list[str]


class Preview(Timing):
    """What a schedule means, and what it would change for a job."""

    effect: EditEffect | None = None


class JobStats(Shape):
    """How a job went in a window."""

    runs: int
    success: int
    failed: int
    success_rate: float | None
    duration_ms: dict[str, float | None]
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]


class WhyFact(Shape):
    """Something recorded, and when."""

    at: str
    words: str


class Why(Shape):
    """Why a job ran at a moment or did not; `before` and `after` are the fire times around it."""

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
    """A ping that was recorded."""

    job_id: str
    created: bool = Field(description="Whether this ping created the job.")

"""Job definitions: what to run and when. All values are immutable, and none reads a clock."""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final

from msgspec import field

from engine.core.clock import SECOND_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant, JobId
from engine.core.value import Value
from engine.model.jobs.canary import Pins, ScheduleSpan
from engine.model.jobs.code import Code
from engine.model.jobs.declared_inputs import Input
from engine.model.jobs.dependencies import Dependencies
from engine.model.jobs.region_config import RegionConfig
from engine.timing.closures import CalendarSchedule, ClosedRule, Closures
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.parse import MANUALLY, Timing, schedule_of
from engine.timing.periods import Covers, Dates, PastDating
from engine.timing.schedule import Schedule
from engine.timing.windows import jittered_start
from engine.timing.zones import find_zone

COMMAND: Final = "command"
"""The protocol of jobs that run a shell command."""
HEARTBEAT: Final = "heartbeat"
"""The protocol of jobs that run outside Chronos and report by pinging it."""
WORKFLOW: Final = "workflow"
"""The protocol of jobs that run a graph of steps."""
COMMAND_PROTOCOLS: Final = frozenset({COMMAND, "ssh", "container", "kubernetes"})
"""The protocols that start a process, which may run for days."""
EVERY_STATUS: Final = "100-599"
"""The entry of `retry_codes` with which a request is retried whatever its status is."""
UPSTREAM_VARIABLE: Final = "CHRONOS_UPSTREAM"
"""The environment variable that names the folder with the files of earlier steps and jobs."""


class Concurrency(StrEnum):
    """What happens at a fire time while an earlier run of the same job is unfinished."""

    ALLOW = "allow"
    FORBID = "forbid"
    REPLACE = "replace"
    QUEUE = "queue"


class MissedRunPolicy(StrEnum):
    """What happens to fire times that passed while the scheduler could not process them."""

    IGNORE = "ignore"
    EXECUTE_ONE = "execute_one"
    EXECUTE_ALL = "execute_all"


class WhenFull(StrEnum):
    """What happens at a fire time if a semaphore or a namespace quota has no capacity left."""

    WAIT = "wait"
    SKIP = "skip"


class AfterLastRun(StrEnum):
    """What happens to a job with no more fire times once its last run has finished."""

    KEEP = "keep"
    DELETE = "delete"


class Sensitivity(StrEnum):
    """How readily anomalies are reported for a job."""

    OFF = "off"
    LOW = "low"
    NORMAL = "normal"
    HIGH = "high"


class WindowStart(StrEnum):
    """How a job's start time is chosen within its start window.

    - DRAWN: at a random moment for each fire time, which spreads the load of many jobs.
    - FIXED: at the fire time; the balancer may move the job within the window.
    """

    DRAWN = "drawn"
    FIXED = "fixed"


class Guarantee(StrEnum):
    """The delivery guarantee: what to do if it is unknown whether an attempt took effect.

    That is the case if the dispatcher was lost, the attempt timed out, or the connection broke
    after sending began. If the target responded, the outcome is known and the retry policy applies.

    - AT_LEAST_ONCE: send the request again with the same execution ID.
    - AT_MOST_ONCE: do not send it again; the run ends as `unknown`.
    - EFFECT_ONCE: check with the target, and send it again only if the target has not seen it.
    """

    AT_LEAST_ONCE = "at_least_once"
    AT_MOST_ONCE = "at_most_once"
    EFFECT_ONCE = "effect_once"


class RetryPolicy(Value, frozen=True, kw_only=True):
    """The attempt limit and backoff for retrying a failed run; intervals are microseconds."""

    max_attempts: int = 3
    initial_interval_us: int = SECOND_US
    max_interval_us: int = 60 * SECOND_US
    multiplier: float = 2.0


class WebhookAuth(Value, frozen=True, kw_only=True):
    """Credentials of a webhook; `type` is basic, bearer or api_key."""

    type: str
    username: str = ""
    password: str = ""
    token: str = ""
    api_key: str = ""
    header: str = "X-API-Key"


class Acceptance(Value, frozen=True, kw_only=True):
    """Time limits for a target that keeps working after responding `202 Accepted`.

    `timeout_us` limits the total time, and `silence_us` the time without a report (0 for no limit).
    """

    timeout_us: int = 3600 * SECOND_US
    silence_us: int = 0


class Webhook(Value, frozen=True, kw_only=True):
    """The HTTP request that a job sends.

    Attributes:
        success_codes: single status codes (int) and ranges ("200-299").
        status_url: a URL that reports whether the target has seen a run, whose ID replaces
            `{execution_id}`. A bare path is relative to the host of `url`.
        cloudevent: the attributes of the CloudEvent as which each run is sent.
        connection: a connection as `namespace/name`. If set, `url` and `status_url` are paths under
            the connection's URL.
        retry_codes: the status codes to retry; by default, all that may be temporary.
        follow_redirects: None uses the node's setting.
        signing_keys: the names of secrets, each of which signs the request.
        whole_response: whether the response must be read to its end. With None it is, but a long
            response to a GET may be unfinished at the timeout.
        accepted: if set, a 202 response means that the target has not finished yet.
    """

    url: str
    method: str = "GET"
    headers: dict[str, str] = field(default_factory=dict)
    body: str = ""
    auth: WebhookAuth | None = None
    success_codes: tuple[int | str, ...] = ("200-299",)
    status_url: str = ""
    cloudevent: dict[str, str] | None = None
    connection: str = ""
    retry_codes: tuple[int | str, ...] = ()
    follow_redirects: bool | None = None
    signing_keys: tuple[str, ...] = ()
    accepted: Acceptance | None = None
    whole_response: bool | None = None


PREVIOUS_PERIODS: Final = ("previous-week", "previous-month", "previous-quarter", "previous-year")


class ReportOrder(Value, frozen=True, kw_only=True):
    """The settings of a report job: the kind of report, and the runs that it covers.

    The report covers the `span_us` microseconds before the fire time, measured in the job's time
    zone, unless `period` is one of `PREVIOUS_PERIODS`. Empty filters match all runs, and the tag
    value "" matches any value. `format` is that of the file that is sent to `channel`.
    """

    kind: str
    span_us: int = 7 * 86_400 * SECOND_US
    namespace: str = ""
    job: str = ""
    tags: dict[str, str] = field(default_factory=dict)
    slo: float = 0.99
    channel: str = ""
    format: str = "pdf"
    only_if_rows: bool = False
    period: str = ""

    @property
    def scope(self) -> str:
        """The namespace whose runs the report covers, or "" for all."""
        return self.namespace or self.job.rpartition("/")[0]


class Target(Value, frozen=True, kw_only=True):
    """The target of a job that uses a protocol other than HTTP.

    `options` holds what the user wrote, without defaults. `address` and `method` are recorded in
    the history instead of a URL and an HTTP method.
    """

    protocol: str
    options: dict[str, Any] = field(default_factory=dict)
    address: str = ""
    method: str = ""


class MetricSource(Value, frozen=True, kw_only=True):
    """The source of a job's metric: a CEL expression over the response, or else a pattern."""

    name: str
    expression: str = ""
    pattern: str = ""


class Better(StrEnum):
    """The direction in which a change of a metric is good news."""

    HIGHER = "higher"
    LOWER = "lower"
    NEITHER = "neither"


class MetricGoal(Value, frozen=True, kw_only=True):
    """The values of a metric that a job's owner calls good."""

    name: str
    at_least: float | None = None
    at_most: float | None = None
    better: Better | None = None

    @property
    def has_bound(self) -> bool:
        return self.at_least is not None or self.at_most is not None


class JobSpec(Value, frozen=True, kw_only=True):
    """A validated job definition, shared by the REST API, YAML files, CLI and console.

    Each run calls `webhook`, unless `report` or `target` is set. The defaults must match what an
    old log entry means when it omits a field.

    Attributes:
        window_us: how long after its fire time the job may start.
        window_start: whether to start at a random moment in the window or leave that to the
            balancer.
        catch_up_us: missed fire times older than this are not caught up; None means no limit.
        calendar: the name of the calendar that the job observes, if any.
        on_closed: what happens to fire times during that calendar's closures.
        secrets: the secrets that the webhook refers to, each as `namespace/name`.
        semaphores: the semaphores from which each run takes a permit, each as `namespace/name`.
        dependencies: the other jobs that this job waits for.
        region_config: the regions in which the job may run.
        written: details of what the user wrote that the values alone do not show.
        steps: the requests of a workflow's inline steps, by node.
        has_escapes: set if the request contains escaped literal text such as `${!secret:NAME}`.
        has_expressions: whether every run evaluates the request's expressions. A version that an
            earlier release stored sends them as text, unless its run has inputs or events.
        schedule_inputs: input values by the schedule expression that they apply to.
        pause_after_failures: how many consecutive failed runs pause the job; 0 means never.
        success_condition: a CEL expression that a response must meet, if any.
        metrics: the metrics to take from each response, ordered by name.
        goals: the bounds and directions in the document's field `metrics`, ordered by name.
        as_cron: whether the command belongs to its machine; see `engine.state.machines`.
        mail_output: the recipients of what a run prints, or True for the job's alert channels.
        repeatable: read only by `engine.state.migrations`, and false from log level 8 on.
        schedule_seed: replaces the job's ID in deriving fire times, so that an export keeps them.
        separate_streams: whether a shell command's log tells standard error from standard output,
            which loses their exact order.
        keep_log: whether a command with `output: 0` has a log nevertheless.
        covers: the period that a run works on, relative to its fire time.
        follows_upstream: whether the fire times are a copy of an upstream job's; see `following`.
        inherits_covers: whether a follower's `covers` is such a copy too.
        latest_only: whether a repair runs only the job's latest fire time.
        code: the folder in which the job's commands run.
        fresh: whether each attempt starts with nothing but the code, and passes nothing on.
        template_secrets: the values of the job's template that its tags must not show, by
            variable. None if the request is not known to be filled in with them.
        sealed: the ciphertexts of the job's credentials, by the placeholder that stands for each;
            see `engine.model.credentials.sealed_jobs`.
        compatibility: read only by `engine.state.migrations`, and empty from log level 8 on.
        set_by_upgrade: the fields that still have the value that an upgrade wrote.
    """

    name: str
    namespace: str = "default"
    description: str = ""
    schedule: str
    timezone: str = "UTC"
    webhook: Webhook = Webhook(url="")
    report: ReportOrder | None = None
    target: Target | None = None
    retry_policy: RetryPolicy = RetryPolicy()
    timeout_us: int = 300 * SECOND_US
    concurrency: Concurrency = Concurrency.FORBID
    missed_run_policy: MissedRunPolicy = MissedRunPolicy.EXECUTE_ONE
    tags: dict[str, str] = field(default_factory=dict)
    window_us: int = 0
    window_start: WindowStart = WindowStart.FIXED
    dialect: Dialect = Dialect.DEBIAN
    dst: DstPolicy = DstPolicy.DEBIAN
    starts_us: Instant | None = None
    ends_us: Instant | None = None
    catch_up_us: int | None = None
    calendar: str = ""
    on_closed: ClosedRule = ClosedRule.SKIP
    guarantee: Guarantee = Guarantee.AT_LEAST_ONCE
    secrets: tuple[str, ...] = ()
    semaphores: tuple[str, ...] = ()
    on_full: WhenFull = WhenFull.WAIT
    after_last_run: AfterLastRun = AfterLastRun.KEEP
    dependencies: Dependencies | None = None
    region_config: RegionConfig | None = None
    written: tuple[str, ...] = ()
    steps: dict[str, JobSpec] = field(default_factory=dict)
    has_escapes: bool = False
    anomaly_sensitivity: Sensitivity = Sensitivity.NORMAL
    has_expressions: bool = False
    inputs: tuple[Input, ...] = ()
    schedule_inputs: dict[str, dict[str, Any]] = field(default_factory=dict)
    pause_after_failures: int = 0
    success_condition: str = ""
    metrics: tuple[MetricSource, ...] = ()
    goals: tuple[MetricGoal, ...] = ()
    as_cron: bool = False
    mail_output: str | bool = False
    schedule_seed: str = ""
    repeatable: bool = False
    separate_streams: bool = False
    keep_log: bool = False
    covers: Covers | None = None
    follows_upstream: bool = False
    inherits_covers: bool = False
    latest_only: bool = False
    code: Code | None = None
    fresh: bool = False
    template_secrets: dict[str, str] | None = None
    sealed: dict[str, str] = field(default_factory=dict)
    compatibility: tuple[str, ...] = ()
    set_by_upgrade: tuple[str, ...] = ()

    @property
    def declared_inputs(self) -> tuple[Input, ...]:
        """The job's inputs, including those for which a workflow lists only a default."""
        if self.target is None or not self.is_workflow:
            return self.inputs
        defaults = self.target.options.get("inputs", {}).items()
        return *self.inputs, *(Input(name=name, default=value) for name, value in defaults)

    def fires(self, key: str, closures: Closures | None) -> Schedule:
        """Return the schedule of a job with this spec, whether or not the job is enabled.

        Args:
            key: the job's ID.
            closures: the closures of the job's calendar, or None if it observes no calendar.

        Raises:
            InvalidDocument: the timing settings are invalid.
        """
        schedule = schedule_of(self.timing, key)
        if closures is None:
            return schedule
        return CalendarSchedule(schedule, closures, self.on_closed, find_zone(self.timezone))

    def has_same_fire_times(self, other: JobSpec) -> bool:
        """Return whether both specs produce the same fire times for the same job ID."""
        own_timing, other_timing = (
            (spec.timing, spec.calendar, spec.on_closed if spec.calendar else None)
            for spec in (self, other)
        )
        return own_timing == other_timing

    def has_same_schedule(self, other: JobSpec) -> bool:
        """Return whether both specs have the same timing, apart from its start and end."""
        own, others = (spec.timing._replace(starts_us=None, ends_us=None) for spec in (self, other))
        return own == others

    def has_same_request(self, other: JobSpec) -> bool:
        """Return whether both specs have the same webhook, report, target and code."""
        own, others = (
            (spec.webhook, spec.report, spec.target, spec.code) for spec in (self, other)
        )
        return own == others

    @property
    def timing(self) -> Timing:
        """The settings that determine when the job fires, apart from its ID."""
        return Timing(
            self.schedule,
            self.timezone,
            self.dialect,
            self.dst,
            self.starts_us,
            self.ends_us,
            self.schedule_seed,
        )

    @property
    def has_schedule(self) -> bool:
        """Whether the job's schedule is anything but `@manually`."""
        return self.schedule.strip().lower() != MANUALLY

    @property
    def depends_on(self) -> tuple[str, ...]:
        """The jobs that this job waits for, as `namespace/name`."""
        return self.dependencies.depends_on if self.dependencies else ()

    @property
    def accepts_stand_ins(self) -> bool:
        """Whether a manual run can take the place of upstream work without doing that very work."""
        has_options = self.dependencies and self.dependencies.options
        return not (self.reads_upstream or has_options or self.covers)

    @property
    def reads_upstream(self) -> bool:
        """Whether the job reads the outputs of the jobs that it depends on."""
        return self.dependencies is not None and self.dependencies.reads_outputs

    @property
    def runs_in_image(self) -> bool:
        """Whether the job runs a shell command in a container or as a Kubernetes Job."""
        return self.target is not None and self.has_remote_work and "run" in self.target.options

    @property
    def has_workspace(self) -> bool:
        """Whether the job runs a command that can get code and leave files."""
        return self.protocol == COMMAND or self.runs_in_image

    @property
    def keeps_folder(self) -> bool:
        """Whether what a run leaves beside its code is there for the next step and run."""
        return self.code is not None and not self.fresh

    @property
    def reads_upstream_files(self) -> bool:
        """Whether a command gets the files of the work before it. Others are spared the copy."""
        if self.is_workflow:
            return self.code is not None or any(step.reads_upstream_files for step in self.parts)
        if self.target is None or not self.has_workspace:
            return False
        options = self.target.options
        texts = (options.get("run", ""), *(options.get("env") or {}).values())
        return self.code is not None or any(UPSTREAM_VARIABLE in text for text in texts)

    @property
    def protocol(self) -> str:
        """The name of the protocol used to dispatch the job's attempts."""
        if self.target:
            return self.target.protocol
        return "report" if self.report else "http"

    @property
    def calls_a_url(self) -> bool:
        """Whether the job's runs are HTTP requests."""
        return self.protocol == "http"

    @property
    def runs_elsewhere(self) -> bool:
        """Whether this is a heartbeat job, which runs externally and is never dispatched."""
        return self.target is not None and self.target.protocol == HEARTBEAT

    @property
    def is_workflow(self) -> bool:
        """Whether the job is a workflow."""
        return self.target is not None and self.target.protocol == WORKFLOW

    @property
    def runs_shell(self) -> bool:
        """Whether the job runs a shell command, on a node, a worker or an SSH host."""
        return self.protocol in (COMMAND, "ssh")

    @property
    def stores_log(self) -> bool:
        """Whether the job's output is stored. With `output: 0`, it may hold personal data."""
        return self.keep_log or not self.hides_output

    @property
    def hides_output(self) -> bool:
        """Whether the job's target has `output: 0`."""
        return self.target is not None and self.target.options.get("output") == 0

    @property
    def has_remote_work(self) -> bool:
        """Whether an attempt starts work that a server runs on its own, such as a container."""
        return self.protocol in ("cloudrun", "container", "http_job", "kubernetes")

    @property
    def has_session_work(self) -> bool:
        """Whether an attempt starts work that only its own connection can observe and stop."""
        return self.protocol in ("sql", "ssh")

    @property
    def has_target(self) -> bool:
        """Whether the job calls a target itself, unlike heartbeat jobs and workflows."""
        return not (self.runs_elsewhere or self.is_workflow)

    @property
    def parts(self) -> tuple[JobSpec, ...]:
        """The specs of all requests that the job sends: its own, or those of its steps."""
        return tuple(self.steps.values()) if self.is_workflow else (self,)

    @property
    def has_at_most_once_request(self) -> bool:
        """Whether the job's own request, or that of any of its steps, is `at_most_once`."""
        return any(part.guarantee is Guarantee.AT_MOST_ONCE for part in (self, *self.parts))

    @property
    def labels(self) -> tuple[str, ...]:
        """The labels, such as `host=db1`, of the job's worker; empty if the leader runs the job."""
        if self.target is None or self.target.protocol != COMMAND:
            return ()
        labels = self.target.options.get("labels") or {}
        return tuple(sorted(f"{name}={value}" for name, value in labels.items()))

    @property
    def has_machine(self) -> bool:
        """Whether the job belongs to the machine of a worker."""
        return self.as_cron and bool(self.labels)

    @property
    def is_conditional(self) -> bool:
        """Whether the command succeeds if it ends at a condition. Success codes replace that."""
        options = self.target.options if self.target and self.as_cron else {}
        return "conditional" in options and "success_codes" not in options

    @property
    def url(self) -> str:
        """The job's target address: a URL, "report:weekly", or "http:etl/name/run".

        The last form is a path under a connection.
        """
        if self.target:
            return self.target.address
        if self.report:
            return f"report:{self.report.kind}"
        webhook = self.webhook
        return f"http:{webhook.connection}{webhook.url}" if webhook.connection else webhook.url

    @property
    def connection(self) -> str:
        """The connection that the job uses, as `namespace/name`; empty if it uses none."""
        if self.target is None:
            return self.webhook.connection
        name = self.target.options.get("connection", "")
        return f"{self.namespace}/{name}" if name and "/" not in name else name

    @property
    def method(self) -> str:
        """The method used to call the target, such as an HTTP method, or "WRITE" for a report."""
        if self.target:
            return self.target.method
        return "WRITE" if self.report else self.webhook.method


TEMPLATE_TAG: Final = "chronos-template"
"""The tag that names the template from which a job was created."""
VERSION_TAG: Final = "chronos-template-version"
VALUES_TAG: Final = "chronos-template-values"
TEMPLATE_TAGS: Final = (TEMPLATE_TAG, VERSION_TAG, VALUES_TAG)
"""The stored form of a job's `template`, `version` and `values`, apart from its secrets."""


class SecretHolder(Value, frozen=True, kw_only=True):
    """A user who has entered the secret with this digest, and so may send it to another server."""

    digest: str
    entered_by: str


class Job(Value, frozen=True, kw_only=True):
    """A job stored in the cluster: its spec, ID and version information.

    `version` counts every edit. `generation` counts edits of the schedule, so that a fire time of
    an old schedule is never claimed again. `ping_key` is the random UUID in a heartbeat job's ping
    URL. It is empty for jobs created before log format level 4, whose UUID is derived from their
    ID.
    """

    id: JobId
    spec: JobSpec
    enabled: bool
    version: int
    generation: int
    created_at: Instant
    updated_at: Instant
    updated_by: str
    ping_key: str = ""
    needs_review: bool = False
    """Whether another user must approve this version. Until then, it runs by no path."""
    authored_by: tuple[str, ...] = ()
    """The users whose changes wait for that approval."""
    approved_by: str = ""
    """The user who approved the job's current definition, if any."""
    dismissed: tuple[str, ...] = ()
    """The keys of the recommendations that users dismissed."""
    past: tuple[ScheduleSpan, ...] = ()
    """The schedules before the latest trials and moves, until an edit replaces the schedule."""
    pinned: Pins = ()
    """The fire times that stay where they were decided, although the calendar has changed."""
    upgraded_from: str | None = None
    upgraded_version: int = 0
    """With `upgraded_from`, the job's mark until it is converted; see `engine.state.migrations`."""
    is_last_in_namespace: bool = False
    """Marks the former version with which open runs finish after the job has moved."""
    secret_holders: tuple[SecretHolder, ...] | None = None
    """The users who entered the secrets of the job's template, or None if that is unknown."""
    past_dating: tuple[PastDating, ...] = ()
    """With `covers`, the job's earlier zones and `covers`, so that past work keeps its date."""
    stopped_before_us: Instant = 0
    """With `covers`, the first fire time that did not happen because the job was disabled."""
    decided_us: Instant = 0
    """With `covers`, the latest decided fire time at the last edit of the schedule or zone."""
    derived_versions: int = 0
    """How many of the latest versions only follow from edits of upstream jobs."""
    former_names: tuple[str, ...] = ()
    """Its latest `namespace/name` before renames and moves, which a file may still have."""

    def is_unedited_since(self, version: int) -> bool:
        """Return whether a version is current, apart from what edits of upstream jobs changed."""
        return self.version - self.derived_versions <= version <= self.version

    @property
    def dates(self) -> Dates:
        """The mapping between the job's fire times and the dates of their work."""
        return Dates(self.spec.covers, self.spec.timezone, self.past_dating)

    @property
    def max_wait_us(self) -> int | None:
        """How long a scheduled run may wait for the job's worker, or None if there is no limit."""
        target = self.spec.target
        if target and (text := target.options.get("max_wait")):
            return parse_duration(text)
        return None

    def planned_start(self, fire_us: Instant) -> Instant:
        """Return when a fire time's run should start: at that time, or after its random delay."""
        spec = self.spec
        if not spec.window_us or spec.window_start is WindowStart.FIXED:
            return fire_us
        return jittered_start(self.id, fire_us, spec.window_us)

    @property
    def name(self) -> str:
        """The job's name, unique within its namespace."""
        return self.spec.name

    @property
    def namespace(self) -> str:
        """The namespace that contains the job."""
        return self.spec.namespace


def unsaved_job(spec: JobSpec, *, enabled: bool = True, at: Instant = 0, job_id: JobId = "") -> Job:
    """Wrap a spec in a job that is not stored, to preview it or send its request."""
    return Job(
        id=job_id,
        spec=spec,
        enabled=enabled,
        version=0,
        generation=0,
        created_at=at,
        updated_at=at,
        updated_by="",
    )


Document = dict[str, Any]
"""A JSON object in the form that users read and write."""
READ_BACK_FIELD: Final = "updated_at"
"""The field that marks a document as read back from the API, with all defaults filled in."""

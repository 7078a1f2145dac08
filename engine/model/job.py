"""The job: what a person wants run, and when. Frozen values; nothing here reads a clock."""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final

from msgspec import field

from engine.core.ids import Instant, JobId
from engine.core.value import Value
from engine.model.dependencies import Dependencies
from engine.model.region_config import RegionConfig
from engine.timing.closures import ClosedRule, Closures, Observing
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule import Schedule
from engine.timing.windows import drawn_start
from engine.timing.zones import find_zone

SECOND_US = 1_000_000
COMMAND: Final = "command"
"""The protocol of jobs that run a line of a shell."""
HEARTBEAT: Final = "heartbeat"
"""The protocol of jobs that run elsewhere and report."""
WORKFLOW: Final = "workflow"
"""The protocol of jobs whose runs are steps that follow each other."""
COMMAND_PROTOCOLS: Final = frozenset({COMMAND, "ssh", "container", "kubernetes"})
"""The protocols that start a process, which may run for days."""
CALL_TIMEOUT_US_MAX: Final = 24 * 3600 * SECOND_US
"""The longest timeout of a job that is neither a command nor a workflow."""
COMMAND_ATTEMPTS: Final = 1
COMMAND_TIMEOUT: Final = "24h"
"""Defaults for a new command job in the console and the assistant, but not in the REST API."""


class Concurrency(StrEnum):
    """What a fire does while an earlier execution of the job is open."""

    ALLOW = "allow"
    FORBID = "forbid"
    REPLACE = "replace"
    QUEUE = "queue"


QUEUED_RUNS_MAX: Final = 100
"""The most runs that wait behind the first open run of a job with `concurrency: queue`."""


class MissedRunPolicy(StrEnum):
    """What becomes of fire times that passed while nobody could decide them."""

    IGNORE = "ignore"
    EXECUTE_ONE = "execute_one"
    EXECUTE_ALL = "execute_all"


class WhenFull(StrEnum):
    """What a fire time does for which a semaphore or its namespace's quotas leave no room."""

    WAIT = "wait"
    SKIP = "skip"


class AfterLastRun(StrEnum):
    """What becomes of a job that will not fire again, once its last run is over."""

    KEEP = "keep"
    DELETE = "delete"


class WindowStart(StrEnum):
    """Where in its window a job starts.

    DRAWN: at a moment drawn for each fire time, so that many jobs spread.
    FIXED: at the fire time; the balancer may move the job within the window.
    """

    DRAWN = "drawn"
    FIXED = "fixed"


class Guarantee(StrEnum):
    """What is done where nobody knows whether an attempt had its effect.

    That is: its dispatcher was lost, it timed out, or the connection broke after the request had
    begun to leave. What the target answered is known, and a matter of the retry policy.

    AT_LEAST_ONCE: it is sent again, with the same execution id.
    AT_MOST_ONCE: it is not sent again; the execution is unknown.
    EFFECT_ONCE: the target is asked first, and it is sent again only if the target has not seen it.
    """

    AT_LEAST_ONCE = "at_least_once"
    AT_MOST_ONCE = "at_most_once"
    EFFECT_ONCE = "effect_once"


class RetryPolicy(Value, frozen=True, kw_only=True):
    """How often, and how far apart, a failed attempt is tried again; intervals in microseconds."""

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
    """How long a target may work on that answered `202 Accepted`, in all and without a word.

    `silence_us` 0 sets no bound.
    """

    timeout_us: int = 3600 * SECOND_US
    silence_us: int = 0


class Webhook(Value, frozen=True, kw_only=True):
    """An HTTP call; `success_codes` holds single codes (int) and ranges ("200-299").

    `status_url` answers whether the target has seen the execution that takes the place of
    `{execution_id}` in it; a path is one at the host of `url`. Where there is a `connection`, as
    `namespace/name`, both are paths at its URL. `retry_codes` are those worth another try, by
    default all that may pass; `follow_redirects` is the node's to say where it is None.
    `signing_keys` are names of secrets, by each of which it is signed. `cloudevent` has the
    attributes of the CloudEvent that a run is sent as; see `engine/model/cloudevent.py`. Where
    `accepted` says so, 202 means "not done yet".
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


class ReportOrder(Value, frozen=True, kw_only=True):
    """A report that a job writes: its kind, and of which runs.

    It is about the `span_us` microseconds before the fire time, on the clock of the job's zone.
    Empty filters leave all runs in; the tag's value "" stands for any.
    """

    kind: str
    span_us: int = 7 * 86_400 * SECOND_US
    namespace: str = ""
    job: str = ""
    tags: dict[str, str] = field(default_factory=dict)
    slo: float = 0.99


class Target(Value, frozen=True, kw_only=True):
    """What a job's fires do by any other protocol; see `engine/model/targets`.

    `options` are as written, without defaults. `address` and `method` are what stands for a URL and
    its method in the history.
    """

    protocol: str
    options: dict[str, Any] = field(default_factory=dict)
    address: str = ""
    method: str = ""


NO_RETRY_POLICY = "-retry_policy"
"""In `JobSpec.written`: the user stated no retry policy, so an HTTP response that will not change
ends the run. Jobs that earlier releases stored lack this mark, because they may have stated one."""


class JobSpec(Value, frozen=True, kw_only=True):
    """What a person writes, checked: the same value behind REST, YAML, CLI and console.

    A fire calls `webhook`, or writes `report`, or does what `target` says, where there is one.
    `window_us` is a permission: the job may start up to so long after its fire time; by
    `window_start` it draws a moment in it, or leaves it to the balancer. What was missed longer ago
    than `catch_up_us` is not made up for; None sets no bound. It observes the calendar named
    `calendar`, if any, and `on_closed` says what becomes of fire times in its closures. `secrets`
    are those that its webhook names, each as `namespace/name`, and so are `semaphores`, of which
    each run takes a permit. `dependencies` are other jobs that it waits for. `region_config` says
    in which regions it may run. `steps` are the requests of a workflow's own steps, by node.
    `written` says what the values do not tell of what somebody wrote; see
    `engine/model/written.py`. `has_escapes` is set if the request has literal text such as
    `${!secret:NAME}`; see `engine/model/references.py`. The defaults are what an old log means by
    saying nothing.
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

    def fires(self, key: str, closures: Closures | None) -> Schedule:
        """When a job of this spec fires, whether it is enabled or not.

        Args:
            key: the job's id.
            closures: what the calendar closes that it observes; None where it observes none.

        Raises:
            InvalidDocument: the timing is at fault.
        """
        schedule = schedule_of(self.timing, key)
        if closures is None:
            return schedule
        return Observing(schedule, closures, self.on_closed, find_zone(self.timezone))

    def fires_like(self, other: JobSpec) -> bool:
        """Whether jobs of both specs, with one id, would fire at the same times."""
        mine, theirs = (
            (spec.timing, spec.calendar, spec.on_closed if spec.calendar else None)
            for spec in (self, other)
        )
        return mine == theirs

    def calls_like(self, other: JobSpec) -> bool:
        """Whether the fires of both specs do the same."""
        return (self.webhook, self.report, self.target) == (
            other.webhook,
            other.report,
            other.target,
        )

    @property
    def timing(self) -> Timing:
        """Everything that decides when the job fires, apart from its id."""
        return Timing(
            text=self.schedule,
            timezone=self.timezone,
            dialect=self.dialect,
            dst=self.dst,
            starts_us=self.starts_us,
            ends_us=self.ends_us,
        )

    @property
    def depends_on(self) -> tuple[str, ...]:
        """The jobs that it waits for, as `namespace/name`."""
        return self.dependencies.depends_on if self.dependencies else ()

    @property
    def protocol(self) -> str:
        """The name of the protocol that carries the job's attempts."""
        if self.target:
            return self.target.protocol
        return "report" if self.report else "http"

    @property
    def calls_a_url(self) -> bool:
        """Whether its fires are requests of HTTP."""
        return self.protocol == "http"

    @property
    def runs_elsewhere(self) -> bool:
        """Whether somebody else runs it, and reports: nothing is dispatched."""
        return self.target is not None and self.target.protocol == HEARTBEAT

    @property
    def is_workflow(self) -> bool:
        """Whether its runs are steps that follow each other."""
        return self.target is not None and self.target.protocol == WORKFLOW

    @property
    def has_target(self) -> bool:
        """Whether its runs reach something by themselves; a workflow's steps do that for it."""
        return not (self.runs_elsewhere or self.is_workflow)

    @property
    def parts(self) -> tuple[JobSpec, ...]:
        """All that it sends: its own request, or those of its steps."""
        return tuple(self.steps.values()) if self.is_workflow else (self,)

    @property
    def has_at_most_once_request(self) -> bool:
        """Whether its own request, or that of any of its steps, is `at_most_once`."""
        return any(part.guarantee is Guarantee.AT_MOST_ONCE for part in (self, *self.parts))

    @property
    def labels(self) -> tuple[str, ...]:
        """Those of the worker that runs it, such as `host=db1`; none where the leader does."""
        if self.target is None or self.target.protocol != COMMAND:
            return ()
        labels = self.target.options.get("labels") or {}
        return tuple(sorted(f"{name}={value}" for name, value in labels.items()))

    @property
    def url(self) -> str:
        """What a fire reaches: a URL, "report:weekly", or "http:etl/name/run" by a connection."""
        if self.target:
            return self.target.address
        if self.report:
            return f"report:{self.report.kind}"
        webhook = self.webhook
        return f"http:{webhook.connection}{webhook.url}" if webhook.connection else webhook.url

    @property
    def connection(self) -> str:
        """The connection that its target names, as `namespace/name`; empty where it names none."""
        if self.target is None:
            return self.webhook.connection
        name = self.target.options.get("connection", "")
        return f"{self.namespace}/{name}" if name and "/" not in name else name

    @property
    def method(self) -> str:
        """How it is reached: the HTTP method, or "WRITE" for a report."""
        if self.target:
            return self.target.method
        return "WRITE" if self.report else self.webhook.method


class Job(Value, frozen=True, kw_only=True):
    """A spec that the cluster knows.

    `version` counts every edit; `generation` counts edits of the schedule, so that no fire time
    of an old schedule is ever claimed again. `ping_key` is the random UUID in the ping URL of a
    heartbeat job. It is empty for one created before log level 4, whose UUID derives from its id.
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

    def planned_start(self, fire_us: Instant) -> Instant:
        """When the run of a fire time is to start: then, or later in the window."""
        spec = self.spec
        if not spec.window_us or spec.window_start is WindowStart.FIXED:
            return fire_us
        return drawn_start(self.id, fire_us, spec.window_us)

    @property
    def name(self) -> str:
        """The name, unique within the namespace."""
        return self.spec.name

    @property
    def namespace(self) -> str:
        """The namespace that the job lives in."""
        return self.spec.namespace


def unsaved(spec: JobSpec, *, enabled: bool = True, at: Instant = 0, job_id: JobId = "") -> Job:
    """A job that no log has: somebody only looks at it, or sends its request."""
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
"""JSON as a person reads and writes it."""

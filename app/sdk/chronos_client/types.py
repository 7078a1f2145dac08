"""The documents of the REST API, as dictionaries with known keys.

Written by `python -m tests.kit.client_calls`; change what declares it.
"""

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypedDict


class Acceptance(TypedDict):
    """How long a target may work on that answered 202: in all, and without a word ("0s": any)."""

    timeout: NotRequired[str]
    silence: NotRequired[str]


class AcceptancePatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    timeout: NotRequired[str | None]
    silence: NotRequired[str | None]


class AdviceBackTest(TypedDict):
    """How the suggestion did on runs that it was not learned from; gains are shares."""

    learned: int
    judged: int
    holds: bool
    time_saved: float
    failures_saved: float
    agreement: float


class Anomalies(TypedDict):
    """A job's latest runs as a detector judges them; `score` 1 is the edge of the band."""

    job_id: str
    job_name: str
    namespace: str
    imported: bool
    timezone: NotRequired[str]
    """Of the job; empty of an imported one."""
    detector: str
    unit: str
    least: int
    enough: bool
    verdict: Verdict
    detectors: list[dict[str, Any]]
    back_tests: list[dict[str, Any]]
    runs: list[dict[str, Any]]
    deploys: list[dict[str, Any]]
    findings: list[Finding]


class Applied(TypedDict):
    """What came of each document, in order."""

    jobs: list[AppliedJob]


class AppliedAdvice(TypedDict):
    """The job after the advice; `rolled_back_by` undoes it."""

    job: Job
    previous_version: int
    new_version: int
    rolled_back_by: str


class AppliedDocument(TypedDict):
    """What came of one document; the rest stands there with `detail`, of what changes."""

    kind: str
    name: str
    result: Literal["created", "updated", "unchanged"]
    before: NotRequired[dict[str, Any] | None]
    after: NotRequired[dict[str, Any] | None]


class AppliedDocuments(TypedDict):
    """What came of each document, in order."""

    documents: list[AppliedDocument]


class AppliedJob(TypedDict):
    """What came of one document; the rest stands there with `detail`, of a job that changes."""

    job: str
    result: Literal["created", "updated", "unchanged"]
    id: str
    before: NotRequired[Job | None]
    after: NotRequired[Job | None]
    effect: NotRequired[EditEffect | None]
    cost: NotRequired[PlannedCost | None]


class ApplyRequest(TypedDict):
    """Jobs as they should be, each known by its namespace and name."""

    jobs: list[JobDocument]


class AttemptDetail(TypedDict):
    """One try of an execution."""

    attempt: int
    node_id: str
    started_at: str | None
    completed_at: str | None
    outcome: str
    status_code: int | None
    error: str
    response: str
    steps: list[Step]
    injected: NotRequired[Injected | None]


class Attestation(TypedDict):
    """See Attestation."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    deed: Literal["access_review", "restore", "incident_drill", "risk_assessment"]
    """What was done."""
    done_on: str
    """Such as 2026-12-01."""
    evidence: str
    """What came of it, or where it lies."""


class AttestationRequest(TypedDict):
    """See AttestationRequest."""

    name: str
    deed: Literal["access_review", "restore", "incident_drill", "risk_assessment"]
    """What was done."""
    done_on: str
    """Such as 2026-12-01."""
    evidence: str
    """What came of it, or where it lies."""


class AttestationRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    deed: NotRequired[
        Literal["access_review", "restore", "incident_drill", "risk_assessment"] | None
    ]
    done_on: NotRequired[str | None]
    evidence: NotRequired[str | None]


class AttributionAlert(TypedDict):
    """What was reported of a budget; `id` is that of the incident."""

    id: str
    budget_id: str
    budget_name: str
    threshold_percent: float
    current_spend: float
    budget_amount: float
    percent_used: float
    message: str
    triggered_at: str
    acknowledged: bool


class AttributionFilters(TypedDict):
    """Which jobs count; all without any."""

    job_ids: list[str]
    namespaces: list[str]
    teams: list[str]
    labels: list[str]


class AuditChange(TypedDict):
    """A field that a command changed; secrets are hidden."""

    of: str
    """What it belongs to, such as default/backup."""
    field: str
    before: Any
    after: Any


class AuditRecord(TypedDict):
    """Something that was done, refused or read."""

    id: str
    """Its place in the log."""
    timestamp: str
    user_id: str
    """Who; once they are erased, what stands for them."""
    person: str
    """What stands for them in the proof."""
    ip_address: str
    action: str
    resource: str
    resource_name: str
    """Of a job, its latest name."""
    namespace: str
    """Empty where it was not about one alone."""
    success: bool
    error: str
    """Why it was refused."""
    times: int
    """How often, where equal ones were counted."""
    changes: list[AuditChange]
    details: dict[str, Any]


class AuditRecords(TypedDict):
    """Records, the latest first."""

    records: list[AuditRecord]
    total: int
    next_cursor: str | None


class AuditState(TypedDict):
    """How many records this node has, and what was signed of them last."""

    size: int
    root: str
    head: SignedHead | None


class AuditVerdict(TypedDict):
    """Whether the audit log of the whole cluster verifies."""

    verified: bool | None
    """Null if that is not known."""
    reason: str
    alarms: list[str]
    """The alarms that nobody has resolved yet."""


class Aws(TypedDict):
    """What gets the message, and what its service wants to know besides."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message; <aws.scheduler.scheduled-time>, .execution-id, .attempt-number and
    .schedule-arn in it become those of the run. Without any, an event that says which job
    fired.
    """
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    arn: str
    """Of a queue (SQS), a topic (SNS), an event bus, a stream (Kinesis, Firehose), a function
    (Lambda) or a state machine (Step Functions).
    """
    parameters: NotRequired[dict[str, str]]
    """MessageGroupId of a queue or a topic, Source and DetailType of an event, PartitionKey of
    a stream.
    """
    max_age: NotRequired[str]
    """So long after its first attempt a run is not tried again."""
    role: NotRequired[str]
    """The role that clients of EventBridge Scheduler name. It is kept for them; the connection
    logs in.
    """


class AwsPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    arn: NotRequired[str | None]
    parameters: NotRequired[dict[str, str | None] | None]
    max_age: NotRequired[str | None]
    role: NotRequired[str | None]


Backfill = TypedDict(
    "Backfill",
    {
        "id": "str",
        "job_id": "str",
        "job_name": "str",
        "from": "str",
        "until": "str",
        "stretches": "int",
        "total": "int",
        "begun": "int",
        "succeeded": "int",
        "failed": "int",
        "next": "str | None",
        "parallel": "int",
        "state": "Literal['running', 'done', 'cancelled']",
        "reason": "str",
        "note": "str",
        "by": "str",
        "started_at": "str | None",
        "ended_at": "str | None",
    },
)
"""A backfill; `next` is the first fire time that was not begun."""


BackfillPreview = TypedDict(
    "BackfillPreview",
    {
        "id": "str",
        "job_id": "str",
        "job_name": "str",
        "from": "str",
        "until": "str",
        "stretches": "int",
        "total": "int",
        "begun": "int",
        "succeeded": "int",
        "failed": "int",
        "next": "str | None",
        "parallel": "int",
        "state": "Literal['running', 'done', 'cancelled']",
        "reason": "str",
        "note": "str",
        "by": "str",
        "started_at": "str | None",
        "ended_at": "str | None",
        "first": "list[str]",
        "usual_ms": "float | None",
        "lasts": "str | None",
    },
)
"""What a backfill would do: its first fire times, and how long it would take."""


BackfillRequest = TypedDict(
    "BackfillRequest",
    {
        "from": "str",
        "until": "NotRequired[str | None]",
        "which": "NotRequired[Literal['undone', 'skipped', 'failed', 'all']]",
        "parallel": "NotRequired[int]",
        "note": "NotRequired[str]",
    },
)
"""Past fire times that are to be run; the job's schedule of today names them."""


class Backfills(TypedDict):
    """Backfills, the newest first."""

    backfills: list[Backfill]
    total: int


class Backup(TypedDict):
    """See Backup."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    place: str
    """A bucket and a folder in it, such as backups/chronos; without a connection, a folder that
    all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The storage that speaks S3, with auth: aws."""
    every: NotRequired[str]
    """So often the whole state is copied, and compared. What happens in between is copied each
    minute.
    """
    keep: NotRequired[str]
    """How far back one can restore, at least."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class BackupRequest(TypedDict):
    """See BackupRequest."""

    name: str
    place: str
    """A bucket and a folder in it, such as backups/chronos; without a connection, a folder that
    all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The storage that speaks S3, with auth: aws."""
    every: NotRequired[str]
    """So often the whole state is copied, and compared. What happens in between is copied each
    minute.
    """
    keep: NotRequired[str]
    """How far back one can restore, at least."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class BackupRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    place: NotRequired[str | None]
    connection: NotRequired[str | None]
    every: NotRequired[str | None]
    keep: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class BackupStates(TypedDict):
    """All backups."""

    backups: list[BackupStatus]
    total: int


class BackupStatus(TypedDict):
    """How far a backup is."""

    backup: str
    state: str
    """kept, failing, new or off."""
    since: str | None
    """Any moment from here on can be restored,."""
    through: str | None
    """up to this one."""
    checked_at: str | None
    """When a copy of the state was last restored, and found equal."""
    size_bytes: int
    fault: str
    """Why nothing was added since."""


class BalanceBatch(TypedDict):
    """Moves that were applied together."""

    batch: str
    at: str
    by: str
    moved: int
    undoable: int


class BalanceDone(TypedDict):
    """What was changed, and what was left alone, and why."""

    batch: str
    changed: list[dict[str, Any]]
    skipped: list[dict[str, Any]]


class BalanceMove(TypedDict):
    """A job that would start later within its window, whose end stays."""

    job_id: str
    job_name: str
    namespace: str
    version: int
    minutes: int
    schedule: str
    new_schedule: str
    window: str
    new_window: str


class BalancePeak(TypedDict):
    """A week minute by minute, told by its fullest minutes."""

    starts: int
    load: int
    at: str | None
    per_minute: list[int]


class BalancePlan(TypedDict):
    """Herds before and after; `per_minute` is the day of today's fullest minute, from 00:00
    UTC.
    """

    since: str
    jobs: int
    windows: int
    steady_per_minute: float
    why: str
    day: str
    before: BalancePeak
    after: BalancePeak
    moves: list[BalanceMove]
    batches: list[BalanceBatch]


class BalanceRequest(TypedDict):
    """What to apply: all moves, or those of the jobs named, as they were seen."""

    jobs: NotRequired[list[dict[str, Any]] | None]
    """{"id": ..., "version": ...}; without a version, whatever it is."""
    switched_off: NotRequired[bool]
    namespace: NotRequired[str | None]


class BalanceUndo(TypedDict):
    """Which moves to take back."""

    batch: str


class Baseline(TypedDict):
    """See Baseline."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    documents: list[dict[str, Any]]
    """As chronosctl apply takes them, each with its kind; secrets are named."""
    clusters: NotRequired[dict[str, str]]
    """Only those with these labels; all, where none is named."""
    drift: NotRequired[Literal["heal", "report"]]
    """heal: what others change there is set back. report: it is shown."""
    description: NotRequired[str]


class BaselinePlan(TypedDict):
    """What pushing a baseline changes, cluster by cluster."""

    baseline: str
    version: int
    """Of the baseline; send it with the push."""
    plan_id: str
    """Identifies the baseline's content and its clusters."""
    clusters: list[ClusterPlan]


class BaselineRequest(TypedDict):
    """See BaselineRequest."""

    name: str
    documents: list[dict[str, Any]]
    """As chronosctl apply takes them, each with its kind; secrets are named."""
    clusters: NotRequired[dict[str, str]]
    """Only those with these labels; all, where none is named."""
    drift: NotRequired[Literal["heal", "report"]]
    """heal: what others change there is set back. report: it is shown."""
    description: NotRequired[str]


class BaselineRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    documents: NotRequired[list[dict[str, Any]] | None]
    clusters: NotRequired[dict[str, str | None] | None]
    drift: NotRequired[Literal["heal", "report"] | None]
    description: NotRequired[str | None]


class BaselineStatus(TypedDict):
    """The status of a baseline on the clusters of its last push, and on those it selects now."""

    baseline: str
    is_pushed: bool
    """Whether the last push has its current content and clusters."""
    pushed_version: int | None
    """The version that is enforced."""
    clusters: list[ClusterKeeps]


class Batch(TypedDict):
    """Up to 10,000 jobs, created all or none."""

    jobs: list[JobDocument]


class BatchForecast(TypedDict):
    """When the batch is over; times are null where no job of it has both fires and runs."""

    since: str
    until: str
    by: str | None
    p50: str | None
    p90: str | None
    by_share: float | None
    jobs: int
    fires: int
    switched_off: int
    deciders: list[dict[str, Any]]
    unknown: list[dict[str, Any]]
    ends: list[BatchJobEnd]
    """Each job of it, the earliest to begin first."""
    all_day: list[dict[str, Any]]
    """Left out: they run all day long."""
    why: str


class BatchJobEnd(TypedDict):
    """A job's part of the batch: over by `p50` in half of the nights, by `p90` in nine of ten."""

    job_id: str
    job_name: str
    namespace: str
    begins: str
    p50: str
    p90: str
    fires: int


class Bin(TypedDict):
    """See Bin."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    answers: NotRequired[list[PlayedAnswer]]
    """What is answered, one after the other, and the last one from then on: status, headers,
    body, delay, body_time, drop. Each node counts for itself, and anew after an edit. 200
    without any.
    """
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who sends, where signatures are to be checked as they come."""
    secret: NotRequired[str]
    keep: NotRequired[int]
    """So many requests are kept, by each node."""
    keep_for: NotRequired[str]
    """So long they are kept, up to 90d."""
    rate: NotRequired[str]
    """So many are taken by each node, such as 100/m or off; others are answered 429."""
    description: NotRequired[str]
    capture_path: str
    """The bin's secret path; empty without `bin:update`."""


class BinRequest(TypedDict):
    """See BinRequest."""

    name: str
    namespace: NotRequired[str]
    answers: NotRequired[list[PlayedAnswer]]
    """What is answered, one after the other, and the last one from then on: status, headers,
    body, delay, body_time, drop. Each node counts for itself, and anew after an edit. 200
    without any.
    """
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who sends, where signatures are to be checked as they come."""
    secret: NotRequired[str]
    """By which that one signs."""
    keep: NotRequired[int]
    """So many requests are kept, by each node."""
    keep_for: NotRequired[str]
    """So long they are kept, up to 90d."""
    rate: NotRequired[str]
    """So many are taken by each node, such as 100/m or off; others are answered 429."""
    description: NotRequired[str]


class BinRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    answers: NotRequired[list[PlayedAnswer] | None]
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
        | None
    ]
    secret: NotRequired[str | None]
    keep: NotRequired[int | None]
    keep_for: NotRequired[str | None]
    rate: NotRequired[str | None]
    description: NotRequired[str | None]


class BrokenThing(TypedDict):
    """Something that exists and breaks a rule."""

    name: str
    excepted_until: str | None
    violations: list[Violation]


class Budget(TypedDict):
    """See Budget."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    amount: float
    """Dollars in each period."""
    period: NotRequired[Literal["day", "week", "month", "quarter", "year"]]
    timezone: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """Whose jobs count."""
    teams: NotRequired[list[str]]
    """Those of whose namespaces count."""
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    alert_at: NotRequired[int]
    """Percent of it from which it is reported."""
    description: NotRequired[str]


class BudgetRequest(TypedDict):
    """See BudgetRequest."""

    name: str
    amount: float
    """Dollars in each period."""
    period: NotRequired[Literal["day", "week", "month", "quarter", "year"]]
    timezone: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """Whose jobs count."""
    teams: NotRequired[list[str]]
    """Those of whose namespaces count."""
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    alert_at: NotRequired[int]
    """Percent of it from which it is reported."""
    description: NotRequired[str]


class BudgetRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    amount: NotRequired[float | None]
    period: NotRequired[Literal["day", "week", "month", "quarter", "year"] | None]
    timezone: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    teams: NotRequired[list[str] | None]
    jobs: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    alert_at: NotRequired[int | None]
    description: NotRequired[str | None]


class BudgetState(TypedDict):
    """A budget in the period that is under way."""

    id: str
    name: str
    amount: float
    currency: str
    period: str
    start_date: str
    end_date: str
    current_spend: float
    percent_used: float
    forecast_spend: float
    """What will be spent at the end of the period."""
    exceeded_on: str | None
    """The day on which it is, or will be, exceeded."""
    state: str
    """kept, nearly spent, will be exceeded or exceeded."""
    words: str
    filters: AttributionFilters


class BudgetStates(TypedDict):
    """All budgets."""

    budgets: list[BudgetState]
    total: int


class BulkBatch(TypedDict):
    """Jobs that were changed together; `undoable` of them are as that left them."""

    batch: str
    at: str
    by: str
    note: str
    changed: int
    undoable: int


class BulkBatches(TypedDict):
    """Changes that can be taken back, the newest first."""

    batches: list[BulkBatch]


class BulkChanged(TypedDict):
    """A job that was changed, or would be; `differences` are the fields of its document."""

    job_id: str
    job: str
    version: int
    differences: list[dict[str, Any]]


class BulkDone(TypedDict):
    """What came of it; `undo` is the request that takes it back, where there is a way."""

    changed: list[BulkChanged]
    skipped: list[BulkSkipped]
    undo: dict[str, Any] | None


class BulkRequest(TypedDict):
    """What to do to which jobs."""

    do: Literal["change", "run", "enable", "disable", "pause", "delete", "undo"]
    jobs: NotRequired[list[str]]
    """Ids, or namespace/name; 1,000 at most."""
    change: NotRequired[dict[str, Any] | None]
    """A merge patch (RFC 7396) of a job's document: null resets a field."""
    pause: NotRequired[dict[str, str] | None]
    """`for` or `until`, and `note`."""
    batch: NotRequired[str | None]
    """What `undo` takes back."""
    note: NotRequired[str]
    """Kept with each version."""


class BulkSkipped(TypedDict):
    """A job that was left alone."""

    job_id: str
    job: str
    reason: str


class BusinessCalendar(TypedDict):
    """A calendar, what it closes through a year, and the jobs that observe it."""

    name: str
    description: NotRequired[str]
    weekend: NotRequired[list[str]]
    """Weekdays closed each week, such as SAT."""
    country: NotRequired[str]
    """Whose public holidays are closed; ISO 3166 alpha-2."""
    subdivision: NotRequired[str]
    """And those of this part of it."""
    dates: NotRequired[list[str]]
    """Further closed days, ISO dates."""
    open_dates: NotRequired[list[str]]
    """Days that are open all the same."""
    ics: NotRequired[str]
    """Events as iCalendar: all-day ones close days, timed ones spans."""
    closed: NotRequired[list[ClosedDay]]
    spans: NotRequired[list[ClosedSpan]]
    through: int | None
    version: int
    updated_at: str | None
    updated_by: str
    jobs: list[str]


class BusinessCalendars(TypedDict):
    """Calendars by name, without what they close."""

    calendars: list[BusinessCalendar]
    total: int


class Calendar(TypedDict):
    """A year by day, and by hour of the week (0 is Monday), on the clock of a zone."""

    year: int
    zone: str
    runs: int
    failed: int
    skipped: int
    days: list[dict[str, Any]]
    hours: list[dict[str, Any]]


class CalendarRequest(TypedDict):
    """What a person writes of a calendar."""

    name: str
    description: NotRequired[str]
    weekend: NotRequired[list[str]]
    """Weekdays closed each week, such as SAT."""
    country: NotRequired[str]
    """Whose public holidays are closed; ISO 3166 alpha-2."""
    subdivision: NotRequired[str]
    """And those of this part of it."""
    dates: NotRequired[list[str]]
    """Further closed days, ISO dates."""
    open_dates: NotRequired[list[str]]
    """Days that are open all the same."""
    ics: NotRequired[str]
    """Events as iCalendar: all-day ones close days, timed ones spans."""


class CalendarRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    description: NotRequired[str | None]
    weekend: NotRequired[list[str] | None]
    country: NotRequired[str | None]
    subdivision: NotRequired[str | None]
    dates: NotRequired[list[str] | None]
    open_dates: NotRequired[list[str] | None]
    ics: NotRequired[str | None]


class Calibration(TypedDict):
    """A bill beside what the runs of a rate cost by it."""

    rate: str
    start_date: str
    end_date: str
    currency: str
    billed_cost: float
    computed_cost: float
    """Without what waiting cost."""
    execution_count: int
    discount: float
    """Of the rate, in percent."""
    suggested_discount: float | None
    """By which both are the same; None where they are, or a discount is not enough."""
    words: str


class CalledRequest(TypedDict):
    """The request that an execution made, secrets hidden."""

    url: str
    method: str
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    options: NotRequired[dict[str, Any] | None]
    """What else another protocol than HTTP was told."""


class CanI(TypedDict):
    """Whether something is allowed."""

    allowed: bool
    ask: list[str]
    """Some who can grant it."""


class Canary(TypedDict):
    """Two versions of a job in use, and how they compare."""

    job_id: str
    percent: int
    steps: list[int]
    step: int
    """Which of them it is at, from 1."""
    started_at: str
    after_runs: int
    after: str
    roll_back: bool
    may_take: float
    before: CanarySide
    new: CanarySide
    is_worse: bool
    words: str
    """What is known by now."""


class CanaryMove(TypedDict):
    """Why a person raises or ends a canary."""

    reason: NotRequired[str]


class CanaryRequest(TypedDict):
    """What a new version changes, and how it is tried."""

    changes: dict[str, Any]
    """A merge patch (RFC 7396) of the job's document."""
    steps: NotRequired[list[int]]
    """The shares of the fires that it takes in turn, in percent; then all."""
    after_runs: NotRequired[int]
    """Good runs that end a step; 0: not by their number."""
    after: NotRequired[str]
    """What ends a step, such as "24h"; empty: not by time."""
    roll_back: NotRequired[bool]
    """Take it back by itself once it is clearly worse."""
    may_take: NotRequired[float]
    """It is worse if it takes more than so many times as long; 0: never."""
    comment: NotRequired[str]
    """Kept with the version."""


class CanarySide(TypedDict):
    """The runs of one version since the canary began."""

    version: int
    runs: int
    failed: int
    success_rate: Interval | None
    median_ms: Interval | None
    """Of runs that went well; null for fewer than 6."""


class CancelledExecution(TypedDict):
    """An execution that was ended, with its attempts where the history has them already."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[str]
    """Of the job as it ran; empty if imported."""
    job_version: NotRequired[int]
    """That was run; 0 if imported."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time of a skipped stretch."""
    fires: NotRequired[int]
    """How many fire times it stands for."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: CalledRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """Of a replay with a change."""
    replay_count: int
    injected: NotRequired[Injected | None]
    attempts_detail: NotRequired[list[AttemptDetail]]


class CapacityBacktest(TypedDict):
    """The cluster's own past, played through by the plan and by what runs and waits."""

    scaler: str | None
    strategy: str
    days: list[CapacityDay]
    runs: int
    reactive: CapacityResult | None
    planned: CapacityResult | None
    why: str


class CapacityDay(TypedDict):
    """A day of the past, by both rules."""

    day: str
    runs: int
    reactive: CapacityResult
    planned: CapacityResult


class CapacityHour(TypedDict):
    """What begins in an hour; the jobs with the most work come first."""

    at: str
    workers: int
    runs: int
    jobs: list[CapacityJob]


class CapacityJob(TypedDict):
    """Runs of a job that are due in an hour."""

    job_id: str
    job_name: str
    namespace: str
    runs: int
    busy_minutes: float
    """How long they take together, on average."""


class CapacityPlan(TypedDict):
    """The workers of the next day."""

    scaler: str | None
    strategy: str
    since: str
    step_minutes: int
    jobs: int
    runs: int
    unlearned: int
    """Jobs that never ran: they count as others on the whole."""
    most: int
    worker_hours: float
    cost: float | None
    """By the scaler's `price`, if it has one."""
    points: list[CapacityPoint]
    hours: list[CapacityHour]


class CapacityPoint(TypedDict):
    """A stretch of time; workers are the most of its minutes."""

    at: str
    workers: int
    """To ask for, within the limits."""
    mean: float
    """Needed on average, without limits."""
    low: float
    """Between `low` and `high` the need lies nine times of ten."""
    high: float


class CapacityResult(TypedDict):
    """What came of a rule on the runs of the past."""

    worker_hours: float
    wait_mean_s: float
    wait_p95_s: float
    """The mean of the days' 95th percentiles."""
    late: float
    """The share of runs that waited for longer than they may."""
    changes: int
    """How often the number of workers changed."""


class CaptureDifference(TypedDict):
    """A field of which two captures say other things; null where one lacks it."""

    field: str
    left: Any
    right: Any


class CaptureDifferences(TypedDict):
    """Where two captures differ."""

    left: CaptureSummary
    right: CaptureSummary
    differences: list[CaptureDifference]


class CaptureDocument(TypedDict):
    """A request that came to a bin; credentials read `***` unless `revealed` is asked for."""

    id: str
    at: str
    node_id: str
    """The node that received it, and keeps it."""
    bin: str
    """As namespace/name."""
    method: str
    path: str
    """What followed the bin's address."""
    content_type: str
    size: int
    """Bytes of its body."""
    client: str
    """Who sent it, as an address."""
    status: int | None
    """What was answered; null where nothing was."""
    signed: bool | None
    """Whether it is; null where the bin has no secret."""
    http: str
    """The version of HTTP."""
    headers: list[list[Any]]
    """In their order, repeated ones too."""
    body: str | None
    """null where it is no text."""
    body_base64: str | None
    """Where it is no text."""
    cut: bool
    """Whether the body is longer; its bytes are under /raw."""


class CaptureSummary(TypedDict):
    """A request that came to a bin, as a list shows it."""

    id: str
    at: str
    node_id: str
    """The node that received it, and keeps it."""
    bin: str
    """As namespace/name."""
    method: str
    path: str
    """What followed the bin's address."""
    content_type: str
    size: int
    """Bytes of its body."""
    client: str
    """Who sent it, as an address."""
    status: int | None
    """What was answered; null where nothing was."""
    signed: bool | None
    """Whether it is; null where the bin has no secret."""


class Captures(TypedDict):
    """Requests that came to a bin."""

    captures: list[CaptureSummary]
    missing: list[str]
    """Nodes that did not answer; they may have more."""


class Change(TypedDict):
    """What becomes of a thing."""

    thing: str
    """As kind/namespace/name."""
    result: Literal["created", "updated", "deleted"]


class ChangeDocument(TypedDict):
    """Only what is set is changed; `headers` is the whole set that is sent."""

    url: NotRequired[str | None]
    method: NotRequired[str | None]
    headers: NotRequired[dict[str, str] | None]
    """`***` keeps a stored secret."""
    body: NotRequired[str | None]
    timeout: NotRequired[str | None]
    """Such as 30s."""
    options: NotRequired[dict[str, Any] | None]
    """Others of a protocol than HTTP, such as the subject of a message."""


class Channel(TypedDict):
    """See Channel."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    address: NotRequired[str]
    where: NotRequired[str]
    """What of the address is no secret."""
    description: NotRequired[str]


class ChannelRequest(TypedDict):
    """See ChannelRequest."""

    name: str
    namespace: NotRequired[str]
    address: str
    """Written, and never shown."""
    where: NotRequired[str]
    """What of the address is no secret."""
    description: NotRequired[str]


class ChannelRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    address: NotRequired[str | None]
    where: NotRequired[str | None]
    description: NotRequired[str | None]


class ChargebackEntry(TypedDict):
    """What a group cost."""

    name: str
    cost: float
    percentage: float
    execution_count: int
    breakdown: CostBreakdown


class ChargebackReport(TypedDict):
    """A period by group; the entries sum to the whole."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str
    group_by: str
    total_cost: float
    entries: list[ChargebackEntry]


class Chat(TypedDict):
    """See Chat."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    service: Literal["slack", "teams"]
    secret: NotRequired[str]
    description: NotRequired[str]


class ChatRequest(TypedDict):
    """See ChatRequest."""

    name: str
    service: Literal["slack", "teams"]
    secret: str
    """Of Slack the signing secret of the app, of Teams the security token of the outgoing
    webhook. Written, and never shown.
    """
    description: NotRequired[str]


class ChatRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    service: NotRequired[Literal["slack", "teams"] | None]
    secret: NotRequired[str | None]
    description: NotRequired[str | None]


class CheckedSchedule(TypedDict):
    """Whether a schedule is one; `explanation` says what it means, or what is wrong."""

    schedule: str
    valid: bool
    explanation: str
    preview: Preview | None


class ClockChange(TypedDict):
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


ClosedDay = TypedDict(
    "ClosedDay",
    {
        "from": "str",
        "to": "str",
        "label": "str",
    },
)
"""Closed days, first and last included, and what they are called."""


ClosedSpan = TypedDict(
    "ClosedSpan",
    {
        "from": "str",
        "until": "str",
        "label": "str",
    },
)
"""A closed time, from a moment until another that is open again."""


class CloudRun(TypedDict):
    """Which job is run, and what is other than it says itself."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    job: str
    """Such as projects/shop/locations/europe-west1/jobs/nightly."""
    args: NotRequired[list[str]]
    """Instead of the job's own."""
    env: NotRequired[dict[str, Any]]
    """Beside the job's own, and what names the run."""
    tasks: NotRequired[int | None]
    """How many; as the job says if empty."""
    container: NotRequired[str]
    """Which one gets args and env, if the job has several."""


class CloudRunPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    job: NotRequired[str | None]
    args: NotRequired[list[str] | None]
    env: NotRequired[dict[str, Any] | None]
    tasks: NotRequired[int | None]
    container: NotRequired[str | None]


class Cluster(TypedDict):
    """See Cluster."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    connection: str
    """Where its nodes are, with commas between them, and an API key of it as the password."""
    console: NotRequired[str]
    """The URL of its console."""
    labels: NotRequired[dict[str, str]]
    """Such as region: eu."""
    wave: NotRequired[int]
    """Upgrades begin with the lowest; equal ones go at once."""
    proof: NotRequired[str]
    """So long it must do well on a new version before the next wave."""
    description: NotRequired[str]


class ClusterKeeps(TypedDict):
    """Whether a cluster matches the last push of a baseline."""

    cluster: str
    state: Literal["synced", "drifted", "failing", "waiting", "unpushed", "unknown"]
    """waiting: it has not received the push yet. unpushed: a push is needed. unknown: it could
    not be checked.
    """
    why: str
    drifted: list[str]
    """The documents that differ on the cluster."""
    checked_at: str | None
    """When the leader last checked it."""


class ClusterPart(TypedDict):
    """The part of a cluster in an upgrade."""

    cluster: str
    wave: int
    version: str | None
    state: Literal["done", "proving", "next", "waits"]
    """next: it may be upgraded now. proving: it has the version, and must do well for a while."""
    why: str


class ClusterPlan(TypedDict):
    """What a baseline changes in one cluster."""

    cluster: str
    changes: list[Change]
    fault: str
    """Why the changes are unknown or would be refused."""
    refused: bool
    """Whether the push would fail on this cluster."""


class ClusterRequest(TypedDict):
    """See ClusterRequest."""

    name: str
    connection: str
    """Where its nodes are, with commas between them, and an API key of it as the password."""
    console: NotRequired[str]
    """The URL of its console."""
    labels: NotRequired[dict[str, str]]
    """Such as region: eu."""
    wave: NotRequired[int]
    """Upgrades begin with the lowest; equal ones go at once."""
    proof: NotRequired[str]
    """So long it must do well on a new version before the next wave."""
    description: NotRequired[str]


class ClusterRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    connection: NotRequired[str | None]
    console: NotRequired[str | None]
    labels: NotRequired[dict[str, str | None] | None]
    wave: NotRequired[int | None]
    proof: NotRequired[str | None]
    description: NotRequired[str | None]


class ClusterStatus(TypedDict):
    """This node, its peers and the log."""

    is_leader: bool
    jobs_total: int
    running: int
    pending: NotRequired[int]
    """Executions that wait for their next attempt."""
    next_runs: list[dict[str, Any]]
    node_id: str
    leader: str | None
    term: int
    nodes: list[dict[str, Any]]
    """This node first. `clock_offset_us`: how far a node's clock is ahead of the cluster's
    time, where this node knows it; `clock_agrees`: whether that is near enough to lead.
    `version`: the version that the node reported when it last started; null if it has never
    joined. `failing_tasks`: its failing background tasks, each with `name`, `state`,
    `restarts`, `error` and `failing_items`; null if the node is unreachable or runs an older
    release.
    """
    history: HistoryStatus
    """How far the history follows the log."""
    uptime_s: NotRequired[float]
    version: NotRequired[str]
    epoch: NotRequired[int]
    """The log's index at which the present leader began."""
    leader_silence_s: NotRequired[float]
    """Since the leader was heard; 0 at itself."""
    commit_index: NotRequired[int]
    applied_index: NotRequired[int]
    log_entries: NotRequired[int]
    lease_valid: NotRequired[bool]
    """Whether this node may lead at this moment."""
    level: NotRequired[int]
    """Up to where this node understands the log."""
    cluster_level: NotRequired[int]
    """The least of its members'."""
    dispatch: NotRequired[DispatchStatus | None]
    """What a leading node sends."""
    healthy: NotRequired[bool]
    """Whether this node can serve; as /health says it."""
    held: NotRequired[bool]
    """Whether this node runs no job until it is released."""
    alarms: NotRequired[list[str]]
    """What of this node somebody should look at, a sentence each."""
    traces: NotRequired[TracesStatus | None]
    """What this node exported of runs; null where it exports none."""
    planning_faults: NotRequired[list[dict[str, str]]]
    """Jobs that the leader cannot plan: a fault of ours; the others go on."""
    clock_steps: NotRequired[list[dict[str, Any]]]
    """When the time was set while this node led, and by how many seconds."""


class Command(TypedDict):
    """A line for the shell, where it runs, and what it may do there."""

    run: str
    """Given to the shell as it stands; it may have several lines."""
    directory: NotRequired[str]
    """Where it begins; if left out, the user's home."""
    env: NotRequired[dict[str, str]]
    """Its environment. A secret is written as ${secret:NAME}."""
    input: NotRequired[str]
    """What it reads from standard input."""
    shell: NotRequired[str]
    """Run with -c."""
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """How many bytes of what it writes are kept, from the beginning and the end."""
    labels: NotRequired[dict[str, str]]
    """Of the worker that runs it, such as host: db1. Without any, the node that leads the
    cluster does.
    """
    user: NotRequired[str]
    """As whom it runs; if left out, as whoever runs the node or worker."""
    mode: NotRequired[Literal["host", "sandbox"]]
    """host: as cron runs it. sandbox: sees the machine's programs and what is named here, and
    nothing else.
    """
    network: NotRequired[bool]
    """In a sandbox: whether it has the network."""
    read: NotRequired[list[str]]
    """In a sandbox: paths that it may read."""
    write: NotRequired[list[str]]
    """In a sandbox: paths that it may change."""
    cpus: NotRequired[float]
    """In a sandbox: how many processors it may use."""
    memory: NotRequired[int]
    """In a sandbox: how many MiB it may use."""
    processes: NotRequired[int]
    """In a sandbox: how many processes and threads."""


class CommandPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    run: NotRequired[str | None]
    directory: NotRequired[str | None]
    env: NotRequired[dict[str, str | None] | None]
    input: NotRequired[str | None]
    shell: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]
    labels: NotRequired[dict[str, str | None] | None]
    user: NotRequired[str | None]
    mode: NotRequired[Literal["host", "sandbox"] | None]
    network: NotRequired[bool | None]
    read: NotRequired[list[str] | None]
    write: NotRequired[list[str] | None]
    cpus: NotRequired[float | None]
    memory: NotRequired[int | None]
    processes: NotRequired[int | None]


class Comment(TypedDict):
    """What somebody said."""

    id: str
    by: str
    at: str
    text: str


class Comments(TypedDict):
    """Comments on one thing, the oldest first."""

    about: str
    comments: list[Comment]
    total: int


Condition = TypedDict(
    "Condition",
    {
        "field": "NotRequired[str]",
        "operator": "NotRequired[Literal['equals', 'not_equals', 'contains', 'not_contains', 'starts_with', 'ends_with', 'matches', 'in', 'not_in', 'greater_than', 'greater_or_equal', 'less_than', 'less_or_equal', 'exists', 'not_exists', 'is_empty', 'is_not_empty'] | None]",
        "value": "NotRequired[Any]",
        "all": "NotRequired[list[Condition]]",
        "any": "NotRequired[list[Condition]]",
        "not": "NotRequired[Condition | None]",
    },
)
"""What must hold: a comparison, or others together. All that stands in one must hold."""


class Connection(TypedDict):
    """See Connection."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    url: str
    """Such as nats://host:4222 or amqps://host/vhost; some protocols take several hosts, with
    commas between them.
    """
    auth: NotRequired[Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]]
    """How to log in. bearer: the password is a token. header: it is sent in the header that
    username names. oauth2: client credentials. aws: requests are signed (SigV4). google,
    azure: as a service account or an application. All but password are for HTTP.
    """
    username: NotRequired[str]
    """Or the client id (oauth2, azure), the access key id (aws), the name of a header."""
    password: NotRequired[str]
    token_url: NotRequired[str]
    """Where oauth2 gets tokens."""
    tenant: NotRequired[str]
    """The directory (azure)."""
    scope: NotRequired[str]
    """What a token is for (oauth2, google, azure). For aws region and service, such as
    eu-west-1/sqs, where the host does not say them.
    """
    audience: NotRequired[str]
    """Whom a token is for, where the server wants to know (oauth2, google)."""
    ca: NotRequired[str]
    """Authorities that are trusted besides, as PEM."""
    certificate: NotRequired[str]
    """What the client shows, as PEM."""
    private_key: NotRequired[str]
    host_keys: NotRequired[str]
    """By which an SSH server is known: fingerprints such as SHA256:..., or lines as in
    known_hosts, also with @cert-authority.
    """
    descriptors: NotRequired[str]
    """Of a gRPC server without reflection: the file that protoc --include_imports
    --descriptor_set_out writes; in documents as base64.
    """
    description: NotRequired[str]
    """What is there."""


class ConnectionRequest(TypedDict):
    """See ConnectionRequest."""

    name: str
    namespace: NotRequired[str]
    url: str
    """Such as nats://host:4222 or amqps://host/vhost; some protocols take several hosts, with
    commas between them.
    """
    auth: NotRequired[Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]]
    """How to log in. bearer: the password is a token. header: it is sent in the header that
    username names. oauth2: client credentials. aws: requests are signed (SigV4). google,
    azure: as a service account or an application. All but password are for HTTP.
    """
    username: NotRequired[str]
    """Or the client id (oauth2, azure), the access key id (aws), the name of a header."""
    password: NotRequired[str]
    """Or a token, the client secret (oauth2, azure), the secret access key (aws), the JSON key
    of a service account (google), the passphrase of an SSH key. Written, and never shown.
    """
    token_url: NotRequired[str]
    """Where oauth2 gets tokens."""
    tenant: NotRequired[str]
    """The directory (azure)."""
    scope: NotRequired[str]
    """What a token is for (oauth2, google, azure). For aws region and service, such as
    eu-west-1/sqs, where the host does not say them.
    """
    audience: NotRequired[str]
    """Whom a token is for, where the server wants to know (oauth2, google)."""
    ca: NotRequired[str]
    """Authorities that are trusted besides, as PEM."""
    certificate: NotRequired[str]
    """What the client shows, as PEM."""
    private_key: NotRequired[str]
    """Of the certificate, as PEM; or by which to log in over SSH, as ssh-keygen writes it.
    Written, and never shown.
    """
    host_keys: NotRequired[str]
    """By which an SSH server is known: fingerprints such as SHA256:..., or lines as in
    known_hosts, also with @cert-authority.
    """
    descriptors: NotRequired[str]
    """Of a gRPC server without reflection: the file that protoc --include_imports
    --descriptor_set_out writes; in documents as base64.
    """
    description: NotRequired[str]
    """What is there."""


class ConnectionRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    url: NotRequired[str | None]
    auth: NotRequired[
        Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"] | None
    ]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    token_url: NotRequired[str | None]
    tenant: NotRequired[str | None]
    scope: NotRequired[str | None]
    audience: NotRequired[str | None]
    ca: NotRequired[str | None]
    certificate: NotRequired[str | None]
    private_key: NotRequired[str | None]
    host_keys: NotRequired[str | None]
    descriptors: NotRequired[str | None]
    description: NotRequired[str | None]


class ConsistencyProof(TypedDict):
    """That the tree of the first `size` records begins with that of the first `before`."""

    before: int
    size: int
    path: list[str]
    old_root: str
    root: str


class Container(TypedDict):
    """An image, what runs in it, and what that may use."""

    connection: NotRequired[str]
    """The name of one to an engine. Without it, and without url, it is that of the node that
    leads.
    """
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    image: str
    """Such as ghcr.io/acme/report:3 or alpine."""
    command: NotRequired[str | list[str]]
    """Program and arguments, as a line or a list; if left out, the image's. No shell reads
    them: for one, write sh -c '...'.
    """
    entrypoint: NotRequired[str | list[str]]
    """What the command is given to; if left out, the image's."""
    env: NotRequired[dict[str, str]]
    """Its environment. A secret is written as ${secret:NAME}; who may use the engine can read
    it there.
    """
    input: NotRequired[str]
    """What it reads from standard input, at most 64 KiB."""
    directory: NotRequired[str]
    """Where it begins; if left out, where the image says."""
    user: NotRequired[str]
    """As whom it runs, such as 1000:1000; if left out, as the image says."""
    volumes: NotRequired[list[str]]
    """Such as data:/data, or /srv/reports:/reports:ro for a folder of the engine's machine,
    which takes the permission command:run.
    """
    network: NotRequired[str]
    """The name of one, none, or host, which takes the permission command:run; if left out, the
    engine's usual one.
    """
    cpus: NotRequired[float | None]
    """How many processors it may use; all if empty."""
    memory: NotRequired[int | None]
    """How many MiB it may use; all if empty."""
    pull: NotRequired[Literal["missing", "always", "never"]]
    """When its image is fetched from the registry."""
    registry_user: NotRequired[str]
    """Who fetches the image, where that takes a login."""
    registry_password: NotRequired[str]
    """Or a token, written as ${secret:NAME}."""
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """How many bytes of what it writes are kept, from the beginning and the end."""


class ContainerPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    image: NotRequired[str | None]
    command: NotRequired[str | list[str] | None]
    entrypoint: NotRequired[str | list[str] | None]
    env: NotRequired[dict[str, str | None] | None]
    input: NotRequired[str | None]
    directory: NotRequired[str | None]
    user: NotRequired[str | None]
    volumes: NotRequired[list[str] | None]
    network: NotRequired[str | None]
    cpus: NotRequired[float | None]
    memory: NotRequired[int | None]
    pull: NotRequired[Literal["missing", "always", "never"] | None]
    registry_user: NotRequired[str | None]
    registry_password: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]


class ControlResult(TypedDict):
    """The current status of a control."""

    control_id: str
    control_name: str
    status: Literal["passed", "failed", "unknown"]
    needs_manual_evidence: NotRequired[bool]
    """The status is unknown only because Chronos cannot observe something."""
    evidence: str
    remediation: str
    """How to fix a failed control."""
    checks: list[str]
    evaluated_at: str


class CostAlerts(TypedDict):
    """Those that last, the latest first."""

    alerts: list[AttributionAlert]
    total: int


class CostBreakdown(TypedDict):
    """What a cost is made of; the parts sum to it."""

    compute: NotRequired[float]
    """The attempts that counted."""
    invocations: NotRequired[float]
    egress: NotRequired[float]
    retries: NotRequired[float]
    """All that the attempts before cost."""
    waiting: NotRequired[float]
    """For their turn, or another attempt."""
    idle: NotRequired[float]
    """Machines that are paid and had no work."""


class CostCause(TypedDict):
    """What changed about a job."""

    kind: str
    """runs, duration, retries, waiting, price, new, gone or idle."""
    change: float
    words: str


class CostOfDay(TypedDict):
    """What a day cost."""

    date: str
    cost: float


class CostReason(TypedDict):
    """What a job adds to the difference; its causes sum to that."""

    job_id: str
    job_name: str
    namespace: str
    previous_cost: float
    cost: float
    change: float
    words: str
    causes: list[CostCause]


class CostReasons(TypedDict):
    """Why a period is dearer or cheaper than as long a part of the one before."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str
    previous_period: str
    previous_cost: float
    total_cost: float
    change: float
    reasons: list[CostReason]
    others: OtherReasons


class CostSummary(TypedDict):
    """What a period cost; to the cent, or to a millionth where it is less than a dollar."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str
    total_cost: float
    compute_cost: float
    storage_cost: float
    network_cost: float
    execution_count: int
    avg_cost_per_execution: float
    breakdown: CostBreakdown
    trend: CostTrend
    unpriced_jobs: int
    """Jobs that ran and that no rate covers,."""
    unpriced_executions: int
    """and how often they ran."""


class CostTrend(TypedDict):
    """Beside as long a part of the period before."""

    previous_period: str
    previous_cost: float
    change: float
    change_percent: float | None
    days: list[CostOfDay]


class Countries(TypedDict):
    """The countries, by name."""

    countries: list[Country]


class Country(TypedDict):
    """A country whose public holidays are known."""

    code: str
    name: str
    subdivisions: list[str]


class Created(TypedDict):
    """What a batch created, in its order."""

    created: int
    ids: list[str]


class Credentials(TypedDict):
    """Of a local account."""

    user: str
    password: str


class DeadLetter(TypedDict):
    """A run that failed for good and was not run again; `recovered`: its job does well since."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    target: str
    status: Literal["failed", "unknown"]
    error: str
    status_code: int
    attempts: int
    trigger: str
    scheduled_time: str
    completed_at: str
    recovered: bool


class DeadLetters(TypedDict):
    """By target, the most first, and each, since when; `more`: others could not be looked at."""

    targets: list[DeadTarget]
    dead_letters: list[DeadLetter]
    total: int
    more: bool
    since: str | None


class DeadTarget(TypedDict):
    """The dead letters of one target; `error` is that of the latest."""

    target: str
    runs: int
    jobs: int
    first: str
    last: str
    error: str


class DecidedConflict(TypedDict):
    """A conflict that waits for nobody any more."""

    conflict: str
    state: str


class Decision(TypedDict):
    """What becomes of a conflict."""

    conflict: str
    take: Literal["present", "edit"]
    """What holds from now on, everywhere."""


class Deletion(TypedDict):
    """Who deleted a thing, and when."""

    at: str
    by: str
    comment: str


class DemoCleared(TypedDict):
    """How many demo jobs were deleted; the history of all of them stays."""

    deleted: int
    history: Literal["stays"]


class DemoHistory(TypedDict):
    """The synthetic history under `label`, and how much of it came with this call."""

    label: str
    days: int
    executions: int
    imported: int


class DemoLoaded(TypedDict):
    """How many demo jobs were created now; `history` where it was asked for."""

    created: int
    namespace: str
    history: DemoHistory | None


class Dependencies(TypedDict):
    """The jobs that a job waits for."""

    depends_on: list[str]
    """Names, or namespace/name."""
    condition: NotRequired[Literal["all_success", "all_complete", "any_success", "any_complete"]]
    timeout: NotRequired[str]
    """A run that waited for so long is skipped."""


class DependenciesPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    depends_on: NotRequired[list[str] | None]
    condition: NotRequired[
        Literal["all_success", "all_complete", "any_success", "any_complete"] | None
    ]
    timeout: NotRequired[str | None]


class Depot(TypedDict):
    """See Depot."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    place: str
    """A bucket and a folder in it, such as backups/chronos; without a connection, a folder that
    all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The storage that speaks S3, with auth: aws."""
    after: NotRequired[str]
    """So old they are when they go there."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class DepotRequest(TypedDict):
    """See DepotRequest."""

    name: str
    place: str
    """A bucket and a folder in it, such as backups/chronos; without a connection, a folder that
    all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The storage that speaks S3, with auth: aws."""
    after: NotRequired[str]
    """So old they are when they go there."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class DepotRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    place: NotRequired[str | None]
    connection: NotRequired[str | None]
    after: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class DepotStates(TypedDict):
    """All depots."""

    depots: list[DepotStatus]
    total: int


class DepotStatus(TypedDict):
    """What a depot has, as the node that answers knows it."""

    depot: str
    state: str
    """kept, empty, failing or off."""
    first_day: str | None
    """The oldest day (UTC) of which it has the attempts,."""
    last_day: str | None
    """and the latest one."""
    days: int
    attempts: int
    size_bytes: int
    fault: str
    """Why nothing moves there."""


class Detail(TypedDict):
    """One fault: where, what, and what would be right."""

    field: str
    reason: str
    hint: str


class DiagnosisReason(TypedDict):
    """A thing that is wrong with a signature."""

    cause: Literal["header", "clock", "secret", "body", "program"]
    what: str
    remedy: str


class DiagnosisRequest(TypedDict):
    """Who should have signed a capture, and how."""

    sender: NotRequired[
        Literal["github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"]
        | None
    ]
    """Else the bin's, or who the headers name."""
    secret: NotRequired[str | None]
    """Else that of the bin, or of the trigger."""
    trigger: NotRequired[str | None]
    """Check it as this trigger does: namespace/name."""
    computed: NotRequired[str | None]
    """The signature that your own program made."""


class DifferingField(TypedDict):
    """A field of a document, as it is here and as an edit had it."""

    field: str
    present: Any
    edit: Any


class Discussion(TypedDict):
    """See Discussion."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    about: str
    """Such as job/ID, run/ID or finding/ID."""
    job: NotRequired[str]
    """The id of the job."""


class DiscussionRequest(TypedDict):
    """See DiscussionRequest."""

    name: str
    namespace: NotRequired[str]
    about: str
    """Such as job/ID, run/ID or finding/ID."""
    job: NotRequired[str]
    """The id of the job."""


class DiscussionRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    about: NotRequired[str | None]
    job: NotRequired[str | None]


Dispatch = TypedDict(
    "Dispatch",
    {
        "type": "Literal['http', 'report', 'aws', 'lambda', 'cloudrun', 'command', 'container', 'grpc', 'heartbeat', 'kafka', 'kubernetes', 'mqtt', 'nats', 'notification', 'rabbitmq', 'redis', 'sql', 'ssh', 'workflow']",
        "http": "NotRequired[Webhook | None]",
        "report": "NotRequired[ReportToWrite | None]",
        "aws": "NotRequired[Aws | None]",
        "lambda": "NotRequired[Lambda | None]",
        "cloudrun": "NotRequired[CloudRun | None]",
        "command": "NotRequired[Command | None]",
        "container": "NotRequired[Container | None]",
        "grpc": "NotRequired[Grpc | None]",
        "heartbeat": "NotRequired[Heartbeat | None]",
        "kafka": "NotRequired[Kafka | None]",
        "kubernetes": "NotRequired[Kubernetes | None]",
        "mqtt": "NotRequired[Mqtt | None]",
        "nats": "NotRequired[Nats | None]",
        "notification": "NotRequired[Notification | None]",
        "rabbitmq": "NotRequired[RabbitMq | None]",
        "redis": "NotRequired[Redis | None]",
        "sql": "NotRequired[Sql | None]",
        "ssh": "NotRequired[Ssh | None]",
        "workflow": "NotRequired[WorkflowSteps | None]",
    },
)
"""`type` names a protocol, and the field of that name has its options."""


DispatchPatch = TypedDict(
    "DispatchPatch",
    {
        "type": "NotRequired[Literal['http', 'report', 'aws', 'lambda', 'cloudrun', 'command', 'container', 'grpc', 'heartbeat', 'kafka', 'kubernetes', 'mqtt', 'nats', 'notification', 'rabbitmq', 'redis', 'sql', 'ssh', 'workflow'] | None]",
        "http": "NotRequired[WebhookPatch | None]",
        "report": "NotRequired[ReportToWritePatch | None]",
        "aws": "NotRequired[AwsPatch | None]",
        "lambda": "NotRequired[LambdaPatch | None]",
        "cloudrun": "NotRequired[CloudRunPatch | None]",
        "command": "NotRequired[CommandPatch | None]",
        "container": "NotRequired[ContainerPatch | None]",
        "grpc": "NotRequired[GrpcPatch | None]",
        "heartbeat": "NotRequired[HeartbeatPatch | None]",
        "kafka": "NotRequired[KafkaPatch | None]",
        "kubernetes": "NotRequired[KubernetesPatch | None]",
        "mqtt": "NotRequired[MqttPatch | None]",
        "nats": "NotRequired[NatsPatch | None]",
        "notification": "NotRequired[NotificationPatch | None]",
        "rabbitmq": "NotRequired[RabbitMqPatch | None]",
        "redis": "NotRequired[RedisPatch | None]",
        "sql": "NotRequired[SqlPatch | None]",
        "ssh": "NotRequired[SshPatch | None]",
        "workflow": "NotRequired[WorkflowStepsPatch | None]",
    },
)
"""What is to change; null returns a field to its default (RFC 7396)."""


class DispatchStatus(TypedDict):
    """Attempts in the hands of this node."""

    in_flight: int
    """At their targets."""
    in_flight_max: int
    """What waits beyond it waits, soonest fire time first."""
    queued: int
    """Wait for a place: the node's, their job's or their target's."""
    longest_wait_s: float
    """Of those that wait, seconds."""
    unrecorded: int
    """Ended, with the result on its way into the log."""


class DocumentsToApply(TypedDict):
    """Things as they should be, each known by its kind, namespace and name."""

    documents: list[dict[str, Any]]
    """Without `kind` it is a job."""


class DoneBy(TypedDict):
    """What it takes to be over by the deadline: one of these."""

    late_ms: float
    """How much too long it is; 0 if it is over in time."""
    begin_by: str
    """Begun by then, it is over in time as it is."""
    alone: dict[str, float]
    """Steps of which one would do, and how long that may take, in milliseconds."""
    share: float | None
    """How long all steps may take, of what they take now; null if none does."""


class Drift(TypedDict):
    """The trend of the durations of the latest successful runs; a 95 % interval."""

    ms_per_day: float
    low: float
    high: float
    p_value: float
    significant: bool


class Drifted(TypedDict):
    """A thing that somebody changed since a repository brought it."""

    thing: str
    """As kind/namespace/name."""
    by: str
    """Who changed it last; empty if it is gone."""
    fields: NotRequired[list[DriftedField]]
    """Of one repository only."""


class DriftedField(TypedDict):
    """A field that somebody set since."""

    field: str
    git: Any
    """What Git says."""
    here: Any
    by: str
    """Who set it: all others are the repository's."""


class Edge(TypedDict):
    """One step follows another, if that ended so."""

    source_node: str
    target_node: str
    condition: NotRequired[Literal["success", "failure", "complete", "true", "false"]]


class EditEffect(TypedDict):
    """The fires that an edit removes and adds in the coming span; the first twenty are listed."""

    span: str
    removed: int
    added: int
    removed_times: list[str]
    added_times: list[str]
    words: str


class EditedJob(TypedDict):
    """A job after a write; of a dry run what it would be, with its timing and what that
    changes.
    """

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: str
    """cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; several cron expressions are
    separated by semicolons.
    """
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]
    id: str
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: NotRequired[
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"] | None
    ]
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job; null unless you may run or edit it."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that wait for it."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    words: NotRequired[str | None]
    """Its schedule in words; of a dry run."""
    next: NotRequired[list[Fire] | None]
    clock_change: NotRequired[ClockChange | None]
    effect: NotRequired[EditEffect | None]


class ErasePerson(TypedDict):
    """Whom to forget."""

    person: str
    """The name, as the audit shows it."""


class EventDocument(TypedDict):
    """One fact of the log; its id is its place there, the same on every node."""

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


class EventResults(TypedDict):
    """An event and what came of it; without `results` no trigger listens to its type."""

    id: str
    source: str
    results: list[Result]


class Events(TypedDict):
    """The newest events, newest first; `missed` says that some after `after` are gone."""

    events: list[EventDocument]
    newest: str
    missed: bool


class PolicyException(TypedDict):
    """See Exception."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    policy: str
    """The id of the policy."""
    rule: NotRequired[str]
    """Only this rule of it; all if empty."""
    about: list[str]
    """Names in its namespace: report-*."""
    reason: str
    owner: str
    """Who sees to its end."""
    until: str
    """When it ends, as RFC 3339."""
    approved_by: NotRequired[str]
    """Who approved it, and nobody can write; empty while nobody did."""


class ExceptionRequest(TypedDict):
    """See ExceptionRequest."""

    name: str
    namespace: NotRequired[str]
    policy: str
    """The id of the policy."""
    rule: NotRequired[str]
    """Only this rule of it; all if empty."""
    about: list[str]
    """Names in its namespace: report-*."""
    reason: str
    owner: str
    """Who sees to its end."""
    until: str
    """When it ends, as RFC 3339."""
    approved_by: NotRequired[str]
    """Who approved it, and nobody can write; empty while nobody did."""


class ExceptionRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    policy: NotRequired[str | None]
    rule: NotRequired[str | None]
    about: NotRequired[list[str] | None]
    reason: NotRequired[str | None]
    owner: NotRequired[str | None]
    until: NotRequired[str | None]
    approved_by: NotRequired[str | None]


class Execution(TypedDict):
    """One run of a job at one fire time; `duration` is in nanoseconds."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[str]
    """Of the job as it ran; empty if imported."""
    job_version: NotRequired[int]
    """That was run; 0 if imported."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time of a skipped stretch."""
    fires: NotRequired[int]
    """How many fire times it stands for."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: CalledRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """Of a replay with a change."""
    replay_count: int
    injected: NotRequired[Injected | None]


class ExecutionCost(TypedDict):
    """What one execution cost; a share of machines is what it would be if it ran alone that
    day.
    """

    execution_id: str
    job_id: str
    job_name: str
    currency: str
    total_cost: float | None
    """None where no rate covers its job."""
    rate: str
    breakdown: CostBreakdown


class ExecutionDetail(TypedDict):
    """An execution with its attempts and their steps."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[str]
    """Of the job as it ran; empty if imported."""
    job_version: NotRequired[int]
    """That was run; 0 if imported."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time of a skipped stretch."""
    fires: NotRequired[int]
    """How many fire times it stands for."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: CalledRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """Of a replay with a change."""
    replay_count: int
    injected: NotRequired[Injected | None]
    attempts_detail: list[AttemptDetail]
    attempts_missing: NotRequired[str]
    """Why some attempts cannot be read."""
    differences: NotRequired[list[FieldChanged]]
    """Of a changed replay to its original."""
    replays: NotRequired[list[ReplayLink]]
    """Its replays, oldest first, at most 50."""
    trace_url: NotRequired[str]
    """Where its trace is seen; empty where it has none."""
    step_of: NotRequired[StepOf | None]
    """Of which run of a workflow it is a step."""
    progress: NotRequired[Progress | None]
    """Of an open run that reports it."""


class Executions(TypedDict):
    """A page of executions, newest first."""

    executions: list[Execution]
    total: int
    next_cursor: str | None


class ExecutionsCompared(TypedDict):
    """Two executions side by side; `first_difference` is null where they did the same."""

    left: dict[str, Any]
    right: dict[str, Any]
    rows: list[dict[str, Any]]
    first_difference: dict[str, Any] | None
    differing: int


class Experiment(TypedDict):
    """See Experiment."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    fault: Literal[
        "fails",
        "hangs",
        "slow",
        "leader",
        "partition",
        "latency",
        "silence",
        "restart",
        "clock",
        "cpu",
        "memory",
        "disk-full",
        "disk-slow",
    ]
    """What breaks: targets of the jobs (fails, hangs, slow), or a node, which all namespaces go
    through.
    """
    jobs: NotRequired[list[str]]
    """Whose attempts are disturbed: names in its namespace, such as load-*."""
    percent: NotRequired[int]
    """The share of their attempts that is disturbed; with cpu and memory, of what a node has."""
    status: NotRequired[int]
    """What a target that fails answers with."""
    delay: NotRequired[str]
    """How late a slow target answers, and a slow disk or link; with clock, how far that is
    ahead.
    """
    node: NotRequired[str]
    """Which node it befalls: its id, or leader, or follower for any other."""
    peers: NotRequired[list[str]]
    """The nodes on whose links to that one it acts; all without any."""
    duration: NotRequired[str]
    """How long it lasts, up to 1h."""
    failed: NotRequired[int]
    """The percentage of runs that may fail, be skipped or be cancelled."""
    lateness: NotRequired[str]
    """The limit for the 99th percentile of lateness."""
    mode: NotRequired[Literal["manual", "scheduled", "continuous"]]
    """Whether it begins when somebody asks, by its schedule, or again and again with as long a
    rest between, until something does not hold or somebody ends it.
    """
    schedule: NotRequired[str]
    """When it begins by itself, such as 0 10 * * TUE; with continuous, the minutes in which it
    may, such as * 9-15 * * MON-FRI.
    """
    timezone: NotRequired[str]
    enabled: NotRequired[bool]
    """Whether its schedule counts."""
    description: NotRequired[str]


class ExperimentRequest(TypedDict):
    """See ExperimentRequest."""

    name: str
    namespace: NotRequired[str]
    fault: Literal[
        "fails",
        "hangs",
        "slow",
        "leader",
        "partition",
        "latency",
        "silence",
        "restart",
        "clock",
        "cpu",
        "memory",
        "disk-full",
        "disk-slow",
    ]
    """What breaks: targets of the jobs (fails, hangs, slow), or a node, which all namespaces go
    through.
    """
    jobs: NotRequired[list[str]]
    """Whose attempts are disturbed: names in its namespace, such as load-*."""
    percent: NotRequired[int]
    """The share of their attempts that is disturbed; with cpu and memory, of what a node has."""
    status: NotRequired[int]
    """What a target that fails answers with."""
    delay: NotRequired[str]
    """How late a slow target answers, and a slow disk or link; with clock, how far that is
    ahead.
    """
    node: NotRequired[str]
    """Which node it befalls: its id, or leader, or follower for any other."""
    peers: NotRequired[list[str]]
    """The nodes on whose links to that one it acts; all without any."""
    duration: NotRequired[str]
    """How long it lasts, up to 1h."""
    failed: NotRequired[int]
    """The percentage of runs that may fail, be skipped or be cancelled."""
    lateness: NotRequired[str]
    """The limit for the 99th percentile of lateness."""
    mode: NotRequired[Literal["manual", "scheduled", "continuous"]]
    """Whether it begins when somebody asks, by its schedule, or again and again with as long a
    rest between, until something does not hold or somebody ends it.
    """
    schedule: NotRequired[str]
    """When it begins by itself, such as 0 10 * * TUE; with continuous, the minutes in which it
    may, such as * 9-15 * * MON-FRI.
    """
    timezone: NotRequired[str]
    enabled: NotRequired[bool]
    """Whether its schedule counts."""
    description: NotRequired[str]


class ExperimentRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    fault: NotRequired[
        Literal[
            "fails",
            "hangs",
            "slow",
            "leader",
            "partition",
            "latency",
            "silence",
            "restart",
            "clock",
            "cpu",
            "memory",
            "disk-full",
            "disk-slow",
        ]
        | None
    ]
    jobs: NotRequired[list[str] | None]
    percent: NotRequired[int | None]
    status: NotRequired[int | None]
    delay: NotRequired[str | None]
    node: NotRequired[str | None]
    peers: NotRequired[list[str] | None]
    duration: NotRequired[str | None]
    failed: NotRequired[int | None]
    lateness: NotRequired[str | None]
    mode: NotRequired[Literal["manual", "scheduled", "continuous"] | None]
    schedule: NotRequired[str | None]
    timezone: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class ExperimentStates(TypedDict):
    """All experiments."""

    experiments: list[ExperimentStatus]
    total: int


class ExperimentStatus(TypedDict):
    """The latest run of an experiment."""

    experiment: str
    state: str
    """new, begins, running, held, broken, unknown, stopped or off."""
    begun_at: str | None
    ends_at: str | None
    """When its faults end at the latest, or did."""
    ended_at: str | None
    before: TrialRuns
    """As long a time before."""
    during: TrialRuns
    notes: list[TrialNote]


class ExperimentTimeline(TypedDict):
    """The latest run of an experiment over time, with as long a time before."""

    since: str | None
    until: str | None
    step_seconds: float
    points: list[TrialPoint]
    faults: list[TrialFault]


class ExplainedSchedule(TypedDict):
    """A schedule in words."""

    schedule: str
    explanation: str
    preview: Preview


class FieldChange(TypedDict):
    """A field that has another value in the file than in the job."""

    field: str
    """As in the document of a job, such as `webhook.url`."""
    here: Any
    there: Any


class FieldChanged(TypedDict):
    """A field of the original and of its replay, secrets hidden."""

    field: str
    """url, method, headers, body, timeout, or an option."""
    before: Any
    after: Any


class Finding(TypedDict):
    """An episode of unusual runs, as one detector sees it."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    imported: bool
    timezone: NotRequired[str]
    """Of the job; empty where it is gone."""
    detector: str
    title: str
    explanation: str
    signal: Literal["duration", "failures", "cadence", "mixed"]
    state: Literal["open", "acknowledged", "muted", "resolved"]
    first_at: str
    last_at: str
    runs: int
    score: float
    value: float
    low: float
    high: float
    unit: str
    execution_id: str
    evidence: str
    by: str
    note: str


class Findings(TypedDict):
    """Findings, the latest first."""

    findings: list[Finding]
    total: int
    next_cursor: str | None


class FinishedExecution(TypedDict):
    """An execution that ended elsewhere; the job is named by `job_id` or by name and namespace."""

    job_id: NotRequired[str]
    job_name: NotRequired[str]
    namespace: NotRequired[str]
    scheduled_time: NotRequired[str | None]
    started_at: NotRequired[str | None]
    completed_at: str
    status: Literal["success", "failed", "skipped", "cancelled", "unknown"]
    attempts: NotRequired[int]
    status_code: NotRequired[int]
    error: NotRequired[str]
    trigger: NotRequired[Literal["schedule", "manual", "replay", "event", "workflow"]]
    run_id: NotRequired[str]
    """Tells runs of one job and time apart."""


class Fire(TypedDict):
    """A coming fire time, in UTC and on the clock of the job's zone.

    `start` is when the run begins: later, where the job draws it in a window.
    """

    utc: str
    local: str
    start: str | None
    held: NotRequired[str]
    """The pause or policy by which it will not run then."""


class Fleet(TypedDict):
    """All of them, first what is wrong."""

    clusters: list[FleetCluster]
    total: int


class FleetCluster(TypedDict):
    """A cluster of the fleet; what it said last stays while it is unreachable."""

    cluster: str
    state: Literal["unreachable", "ailing", "new", "healthy"]
    why: list[str]
    """What is wrong."""
    since: str | None
    """When its state began."""
    seen_at: str | None
    """When it answered last."""
    well_since: str | None
    """Since when it does well on its version."""
    labels: dict[str, str]
    wave: int
    proof: str
    """How long it must do so before the next wave is upgraded."""
    console: str
    """The URL of its console; empty where nobody wrote it."""
    version: str | None
    """That of its oldest node. Null, like all below, until it first responds."""
    nodes: int | None
    nodes_up: int | None
    jobs: int | None
    running: int | None
    failed: int | None
    """Runs that failed in the last 24 hours."""
    success_rate: float | None
    """Of those 24 hours."""
    failing: list[str]
    """Jobs that fail there, the worst first."""


class ForecastPoint(TypedDict):
    """A value at a time, with the interval that should hold it nine times of ten."""

    at: str
    mean: float
    low: float
    high: float


class Found(TypedDict):
    """The best results, best first."""

    results: list[SearchResult]
    total: int
    filters: list[SearchFilter]
    note: str
    """What did not count, and why: the meaning, or some jobs."""


class FrameworkReport(TypedDict):
    """A framework with all of its controls."""

    framework: str
    title: str
    edition: str
    passed: int
    failed: int
    unknown: int
    manual: NotRequired[int]
    """How many of the unknown controls need manual evidence."""
    controls: list[ControlResult]


class FrameworkSummary(TypedDict):
    """A framework, and the number of its controls in each status."""

    framework: str
    title: str
    edition: str
    passed: int
    failed: int
    unknown: int
    manual: NotRequired[int]
    """How many of the unknown controls need manual evidence."""


class Frameworks(TypedDict):
    """All frameworks."""

    frameworks: list[FrameworkSummary]


class GivenUp(TypedDict):
    """An event that was refused too often."""

    at: str
    id: str
    source: str
    type: str
    attempts: int
    status_code: int
    """HTTP status of the last answer; 0 if there was none."""
    error: str
    event: dict[str, Any]


class Group(TypedDict):
    """Jobs that have something in common: `name` is a namespace, or a tag as `key:value`."""

    name: str
    jobs: int


class Groups(TypedDict):
    """The namespaces and the tags that jobs have, the largest groups first."""

    namespaces: list[Group]
    tags: list[Group]


class Grpc(TypedDict):
    """What is called, and with what."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message as JSON; without it an empty one."""
    headers: NotRequired[dict[str, str]]
    """Metadata, beside what names the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    method: str
    """Such as package.Service/Method."""
    descriptors: NotRequired[str]
    """For a server without reflection whose connection has none: the file that protoc
    --include_imports --descriptor_set_out writes, as base64.
    """


class GrpcPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    method: NotRequired[str | None]
    descriptors: NotRequired[str | None]


class Health(TypedDict):
    """A node that can serve; `alarms` describe what needs attention all the same."""

    status: Literal["healthy"]
    degraded: NotRequired[bool]
    """Whether a background task of this node is failing."""
    failing_tasks: NotRequired[list[str]]
    """The names of those tasks."""
    timestamp: str
    leader: str | None
    node_id: str
    alarms: list[str]


class Heartbeat(TypedDict):
    """When a run that reports by itself is late, and when it was too quick."""

    grace: NotRequired[str]
    """How long after its fire time the first ping may come."""
    shortest: NotRequired[str]
    """A run that ends sooner after its start has failed."""
    longest: NotRequired[str]
    """A run whose end nobody reported by then has failed."""
    key: NotRequired[str]
    """Keeps the UUID by which another service knows it already."""


class HeartbeatPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    grace: NotRequired[str | None]
    shortest: NotRequired[str | None]
    longest: NotRequired[str | None]
    key: NotRequired[str | None]


class HistoryImport(TypedDict):
    """A batch of executions of the past; with `dry_run` only what would come of it."""

    label: str
    executions: list[FinishedExecution]
    dry_run: NotRequired[bool]


class HistoryImported(TypedDict):
    """What came of a batch; `duplicate_rows` count from 0."""

    label: str
    imported: int
    duplicates: int
    refused: int
    duplicate_rows: list[int]
    refusals: list[RefusedRow]
    dry_run: bool


class HistoryStatus(TypedDict):
    """The history of a node: the log entry up to which it has rows, and how many it lacks."""

    watermark: int
    lag_entries: int
    rows: int
    bytes: NotRequired[int]
    """What its files take on the disk."""
    oldest: NotRequired[str | None]
    """When the oldest execution was recorded."""
    retention: NotRequired[list[str]]
    """How long which executions are kept, in words."""
    backfilling: bool
    fault: str | None


class Hold(TypedDict):
    """See Hold."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    reason: NotRequired[str]
    """The case, or who asked."""
    namespaces: NotRequired[list[str]]
    """Names, or patterns such as pay-*."""
    jobs: NotRequired[list[str]]
    """Ids, or names such as etl/*; without a /, of any namespace."""
    people: NotRequired[list[str]]
    """Runs of all jobs that they changed or started, and their names."""
    protection: HoldProtection


class HoldProtection(TypedDict):
    """What a legal hold protects, according to the responding node."""

    state: str
    """active, matches_nothing or unknown."""
    runs: int | None
    """Finished runs, including steps; null if unknown."""
    unmatched: list[str]
    """Entries that match nothing, such as `job shop/x`."""
    error: str
    """Why the state is unknown."""


class HoldRequest(TypedDict):
    """See HoldRequest."""

    name: str
    reason: NotRequired[str]
    """The case, or who asked."""
    namespaces: NotRequired[list[str]]
    """Names, or patterns such as pay-*."""
    jobs: NotRequired[list[str]]
    """Ids, or names such as etl/*; without a /, of any namespace."""
    people: NotRequired[list[str]]
    """Runs of all jobs that they changed or started, and their names."""


class HoldRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    reason: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    jobs: NotRequired[list[str] | None]
    people: NotRequired[list[str] | None]


class ImportReport(TypedDict):
    """What becomes of each thing."""

    system: str
    created: int
    """How many jobs were created, all in one entry of the log."""
    updated: int
    """How many jobs got what changed in the file."""
    counts: dict[str, int]
    remarks: list[str]
    """What holds for all."""
    items: list[ImportedThing]


class ImportSystem(TypedDict):
    """A system that jobs come from."""

    system: str
    title: str
    things: str
    """What is read, such as CronJobs."""
    export: list[str]
    """Commands that write the file there."""
    runs_by: Literal["connection", "command", ""]
    """What says where jobs run: a connection; a node, host or connection for commands; or each
    thing itself.
    """


class ImportSystems(TypedDict):
    """All systems that jobs come from."""

    systems: list[ImportSystem]


class ImportedThing(TypedDict):
    """One thing of the other system, and what becomes of it."""

    name: str
    schedule: str
    outcome: Literal["equal", "differs", "refused", "known", "changed", "conflict", "gone"]
    """`equal` and `differs` become jobs. The others are jobs: `known` as they are, `changed`
    there since the last import, in `conflict` with what people changed here, or `gone` from
    the file, which removes none.
    """
    job: str | None
    """`namespace/name`."""
    differs: list[str]
    """How the job behaves otherwise."""
    changes: list[FieldChange]
    """What a job gets from the file."""
    conflicts: list[FieldChange]
    """What was changed in the file and here: the job keeps its value, but for `overwrite`."""
    notes: list[str]
    """What to know or do beside."""
    reason: str
    """Why it cannot be carried over."""
    hint: str
    """What to do then."""
    next: list[str]
    """The next times at which the job starts."""
    next_there: list[str]
    """The same of the thing, by the rules of its system."""


class Incident(TypedDict):
    """Something that is wrong, with all jobs that it concerns."""

    id: str
    kind: Literal[
        "failed",
        "missed",
        "not_done",
        "long",
        "budget",
        "finding",
        "forecast",
        "alarm",
        "experiment",
    ]
    state: Literal["open", "acknowledged", "resolved"]
    title: str
    cause: str
    jobs: list[str]
    """The first of them, as namespace/name."""
    jobs_total: int
    recovered: NotRequired[list[str]]
    """Those of `jobs` that have recovered."""
    execution_id: str
    opened_at: str
    last_at: str
    acknowledged_at: str | None
    resolved_at: str | None
    by: str
    note: str
    messages: list[SentMessage]


class Incidents(TypedDict):
    """Incidents, the latest first."""

    incidents: list[Incident]
    total: int


class InclusionProof(TypedDict):
    """That a record stands in the tree of the first `size`; hashes in hexadecimal."""

    id: str
    number: int
    """From 0."""
    size: int
    leaf: str
    path: list[str]
    root: str


class Injected(TypedDict):
    """What a chaos experiment did to a run or an attempt. A target cannot set this."""

    experiment: str
    """As namespace/name."""
    effect: Literal["failure", "delay"]
    """`failure` if only the experiment kept it from succeeding. `delay` if its outcome is its
    own, but its duration is not.
    """


class InstalledExtension(TypedDict):
    """What a Python package adds."""

    name: str
    adds: str
    package: str
    version: str
    nodes: list[str]
    """Where it can be used."""
    problem: str
    """Why it cannot be used on another node, or on any."""


class Interval(TypedDict):
    """What was seen, and between what the truth lies with a certainty of 95 %."""

    value: float
    low: float
    high: float


class ItemCounts(TypedDict):
    """How far a step is that runs over a list."""

    total: int
    running: int
    succeeded: int
    failed: int
    reused: NotRequired[int]
    """Successful entries that an earlier run did."""


class Job(TypedDict):
    """A job that the cluster knows; times are RFC 3339, UTC."""

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: str
    """cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; several cron expressions are
    separated by semicolons.
    """
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]
    id: str
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: NotRequired[
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"] | None
    ]
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job; null unless you may run or edit it."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that wait for it."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""


class JobCost(TypedDict):
    """What a job cost in a period."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str
    job_id: str
    job_name: str
    namespace: str
    total_cost: float
    execution_count: int
    avg_cost_per_execution: float
    breakdown: CostBreakdown


class JobDocument(TypedDict):
    """What a person writes of a job. A job has `webhook`, or `dispatch`."""

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: str
    """cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; several cron expressions are
    separated by semicolons.
    """
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]


class JobDocumentPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    description: NotRequired[str | None]
    schedule: NotRequired[str | None]
    timezone: NotRequired[str | None]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"] | None]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"] | None]
    starts_at: NotRequired[str | None]
    ends_at: NotRequired[str | None]
    calendar: NotRequired[str | None]
    on_closed: NotRequired[Literal["skip", "next", "previous"] | None]
    webhook: NotRequired[WebhookPatch | None]
    dispatch: NotRequired[DispatchPatch | None]
    retry_policy: NotRequired[RetryPolicyPatch | None]
    timeout: NotRequired[str | None]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"] | None]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"] | None]
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"] | None]
    catch_up_window: NotRequired[str | None]
    tags: NotRequired[dict[str, str | None] | None]
    semaphores: NotRequired[list[str] | None]
    on_full: NotRequired[Literal["wait", "skip"] | None]
    after_last_run: NotRequired[Literal["keep", "delete"] | None]
    dependencies: NotRequired[DependenciesPatch | None]
    region_config: NotRequired[RegionConfigPatch | None]
    window: NotRequired[str | None]
    window_start: NotRequired[Literal["drawn", "fixed"] | None]
    enabled: NotRequired[bool | None]


class JobFieldChange(TypedDict):
    """A field of a job that would change; secrets are hidden."""

    field: str
    before: Any
    after: Any


class JobForecast(TypedDict):
    """The load and the durations to come of one job."""

    job_id: str
    job_name: str
    namespace: str
    enabled: bool
    timezone: str
    horizon: str
    load: Load
    duration_card: ModelCard | None
    runs: list[ForecastPoint]


class JobOptions(TypedDict):
    """What a job's document may say besides its name, its schedule and its target."""

    namespace: NotRequired[str]
    description: NotRequired[str]
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    retry_policy: NotRequired[RetryPolicy]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """


class JobPlan(TypedDict):
    """What writing a job would do. Whoever asked says yes by sending `document`.

    It goes to `POST /api/v1/jobs`, or, for an update, to `PATCH /api/v1/jobs/{job_id}` with
    `version` as `If-Match`.
    """

    action: Literal["create", "update", "none"]
    job: str
    """As namespace/name."""
    job_id: str | None
    version: int | None
    """Of the job that would change."""
    document: dict[str, Any]
    allowed: bool
    against: list[Detail]
    """Why it would be refused."""
    violations: list[Violation]
    """The rules of policies that forbid it."""
    warnings: list[Violation]
    """The rules that only warn."""
    differences: list[JobFieldChange]
    preview: Preview | None
    """When it would run; null where it is refused."""
    effect: EditEffect | None
    """What an update changes in the next day."""
    cost: PlannedCost | None
    """What an update changes of what its runs cost."""


class JobRisk(TypedDict):
    """How likely something happens to a job's next run; null where nothing is claimed."""

    outcome: Literal["fails", "slow"]
    job_id: str
    job_name: str
    namespace: str
    enabled: bool
    timezone: str
    next_run: str | None
    probability: float | None
    base_rate: float | None
    reasons: list[RiskReason]
    why: str
    card: ModelCard | None


class JobRisks(TypedDict):
    """Both risks of a job's next run."""

    job_id: str
    risks: list[JobRisk]


class JobStatistics(TypedDict):
    """What the scheduled runs of a job came to; `drift` is null when they are too few."""

    job_id: str
    timezone: str
    runs: int
    failed: int
    failure_rate: float | None
    duration_ms: Summary
    lateness_ms: Summary
    week: list[WeekHour]
    failure_rates: list[RatePoint]
    drift: Drift | None
    drift_words: str


class JobStats(TypedDict):
    """How a job went in a window."""

    runs: int
    success: int
    failed: int
    success_rate: float | None
    duration_ms: dict[str, float | None]
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]


class JobToAsk(TypedDict):
    """Whose request a bin gets."""

    job: str
    """Its id, or namespace/name."""


class JobVersion(TypedDict):
    """A job as it was."""

    job_id: str
    version: int
    config: dict[str, Any]
    created_at: str
    created_by: str
    comment: str


class JobVersions(TypedDict):
    """All versions of a job, newest first."""

    versions: list[JobVersion]
    total: int


class Jobs(TypedDict):
    """A page of jobs."""

    jobs: list[ListedJob]
    total: int
    next_cursor: str | None


class JobsToMove(TypedDict):
    """Whose secrets are moved."""

    jobs: NotRequired[list[str]]
    """Ids, or namespace/name; all where none is named."""


class Kafka(TypedDict):
    """What is written, and where in its topic."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message itself."""
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    topic: str
    key: NotRequired[str]
    """Messages of one key stay in one partition."""
    partition: NotRequired[int | None]
    """From 0; by the key, if left out, or any."""


class KafkaPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    topic: NotRequired[str | None]
    key: NotRequired[str | None]
    partition: NotRequired[int | None]


class KeyRequest(TypedDict):
    """See KeyRequest."""

    name: str
    description: NotRequired[str]
    roles: NotRequired[list[str]]
    """Such as viewer, developer or an own role."""
    namespaces: NotRequired[list[str]]
    """Where they hold; everywhere if none is."""
    owner: NotRequired[str]
    """Whose it is: it never permits more than that person has."""
    expires_at: NotRequired[str]
    """RFC 3339; never if none is given."""
    certificate: NotRequired[str]
    """Who shows it needs no key: its common name, one of its other names (DNS, e-mail, URI), or
    its SHA-256.
    """
    enabled: NotRequired[bool]


class KeyRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    description: NotRequired[str | None]
    roles: NotRequired[list[str] | None]
    namespaces: NotRequired[list[str] | None]
    owner: NotRequired[str | None]
    expires_at: NotRequired[str | None]
    certificate: NotRequired[str | None]
    enabled: NotRequired[bool | None]


class KeySecret(TypedDict):
    """See KeySecret."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    description: NotRequired[str]
    roles: NotRequired[list[str]]
    """Such as viewer, developer or an own role."""
    namespaces: NotRequired[list[str]]
    """Where they hold; everywhere if none is."""
    owner: NotRequired[str]
    """Whose it is: it never permits more than that person has."""
    expires_at: NotRequired[str]
    """RFC 3339; never if none is given."""
    certificate: NotRequired[str]
    """Who shows it needs no key: its common name, one of its other names (DNS, e-mail, URI), or
    its SHA-256.
    """
    enabled: NotRequired[bool]
    last_used_at: str | None
    """On other nodes, minutes ago."""
    secret: str
    """What programs show; it is kept nowhere."""


class KindOfThing(TypedDict):
    """A kind, and how many there are of it."""

    name: str
    plural: str
    """As in /api/v1/<plural>."""
    about: str
    is_global: bool
    """Whether its things are in no namespace."""
    total: int
    schema: dict[str, Any]
    """JSON Schema of its own fields."""


class Kinds(TypedDict):
    """What people can define besides jobs."""

    kinds: list[KindOfThing]
    unknown: list[UnknownKind]


class Kubernetes(TypedDict):
    """What runs in the cluster: an image, a manifest, or what a CronJob there runs."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    namespace: NotRequired[str]
    """Of the cluster; if left out, that of the manifest, or default."""
    image: NotRequired[str]
    """Such as registry.example.com/etl:2. This and what follows describe one container; beside
    a manifest or a CronJob they change its first.
    """
    command: NotRequired[list[str]]
    """In place of the image's entry point."""
    args: NotRequired[list[str]]
    """Given to the command."""
    env: NotRequired[dict[str, str]]
    """Its environment. A secret is written as ${secret:NAME}; whoever may read pods of that
    namespace can read it there.
    """
    resources: NotRequired[dict[str, dict[str, str]]]
    """As in Kubernetes, such as limits: {cpu: 500m, memory: 1Gi}."""
    service_account: NotRequired[str]
    """Of the pod, within its namespace."""
    cronjob: NotRequired[str]
    """The name of a CronJob of that namespace: run what it would run."""
    manifest: NotRequired[dict[str, Any]]
    """A Job, a CronJob or a PodTemplate, as kubectl takes it."""
    keep: NotRequired[str]
    """How long an ended Job stays in the cluster, such as 1d; if left out, as its manifest
    says, or an hour.
    """
    output: NotRequired[int]
    """How many characters of its log are kept, from the beginning and the end."""


class KubernetesPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    namespace: NotRequired[str | None]
    image: NotRequired[str | None]
    command: NotRequired[list[str] | None]
    args: NotRequired[list[str] | None]
    env: NotRequired[dict[str, str | None] | None]
    resources: NotRequired[dict[str, dict[str, str] | None] | None]
    service_account: NotRequired[str | None]
    cronjob: NotRequired[str | None]
    manifest: NotRequired[dict[str, Any] | None]
    keep: NotRequired[str | None]
    output: NotRequired[int | None]


class Lambda(TypedDict):
    """Which function is called, and with what."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The event as JSON; without it an empty one."""
    headers: NotRequired[dict[str, str]]
    """Given to a function that is waited for as client_context.custom, beside what names the
    run.
    """
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    function: str
    """Its name or ARN, perhaps with a version or an alias: nightly:prod."""
    wait: NotRequired[bool]
    """For its answer, up to the job's time-out. Else the run succeeds once AWS has taken the
    event, and AWS repeats a call that fails.
    """


class LambdaPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    function: NotRequired[str | None]
    wait: NotRequired[bool | None]


class Lane(TypedDict):
    """A row of the timeline; `cell_s` is the stretch that a merged mark stands for, or 0."""

    key: str
    label: str
    runs: int
    failed: int
    cell_s: float
    planned_more: bool
    marks: list[Mark]


class LatestFailure(TypedDict):
    """The run that failed last."""

    execution_id: str
    error: str
    status_code: int
    ended_at: str


class ListedJob(TypedDict):
    """A job in a list; with `recent` also its schedule in words, and its latest runs."""

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: str
    """cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; several cron expressions are
    separated by semicolons.
    """
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]
    id: str
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: NotRequired[
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"] | None
    ]
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job; null unless you may run or edit it."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that wait for it."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    words: NotRequired[str | None]
    recent_runs: NotRequired[list[RecentRun]]
    """Oldest first."""


class Load(TypedDict):
    """Hours that were and hours to come; `card` is null before the first training."""

    kind: str
    unit: str
    card: ModelCard | None
    history: list[dict[str, Any]]
    points: list[ForecastPoint]


class LoadForecast(TypedDict):
    """The load of the jobs that have run for two weeks; `young` have not."""

    horizon: str
    jobs: int
    young: int
    measures: list[Load]


class LoggedIn(TypedDict):
    """A session; none where another person got a password."""

    user: str
    token: str | None
    """Shown as Authorization: Bearer <token>."""
    expires_at: str | None


class LoggedOut(TypedDict):
    """Whose session ended, or whose sessions."""

    user: str
    everywhere: bool


class ManualPage(TypedDict):
    """A page of the manual; `text` is Markdown."""

    name: str
    text: str


Mark = TypedDict(
    "Mark",
    {
        "kind": "Literal['run', 'open', 'planned']",
        "runs": "int",
        "status": "str",
        "counts": "dict[str, int]",
        "fire": "str | None",
        "from": "str | None",
        "to": "str | None",
        "lateness_ms": "float | None",
        "execution_id": "str | None",
        "job_id": "str",
        "job_name": "str",
    },
)
"""What is drawn in a lane: an ended run or several merged ones, an open one, a coming fire."""


class Missed(TypedDict):
    """Missed stretches, the newest first; `fires` is how many fire times they hold."""

    missed: list[MissedStretch]
    fires: int
    more: bool


class MissedStretch(TypedDict):
    """Fire times that nobody could decide in time, and were not made up for."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    reason: str
    fires: int
    first: str
    last: str
    recorded_at: str


class MissingWorker(TypedDict):
    """Runs that wait for a worker that is not there."""

    labels: str
    runs: int
    since: str | None


class ModelCard(TypedDict):
    """One training of one model: how it was tested, and whether it is shown."""

    id: str
    kind: Literal["load_runs", "load_busy", "duration", "fails", "slow"]
    job_id: str
    job_name: str
    namespace: str
    version: int
    trained_at: str
    data_since: str | None
    data_until: str | None
    rows: int
    algorithm: str
    verdict: Literal["shown", "baseline", "not_shown", "not_enough_data"]
    why: str
    metrics: dict[str, float]


class ModelDetail(TypedDict):
    """A card with its numbers and the versions of its kind and job, newest first."""

    id: str
    kind: Literal["load_runs", "load_busy", "duration", "fails", "slow"]
    job_id: str
    job_name: str
    namespace: str
    version: int
    trained_at: str
    data_since: str | None
    data_until: str | None
    rows: int
    algorithm: str
    verdict: Literal["shown", "baseline", "not_shown", "not_enough_data"]
    why: str
    metrics: dict[str, float]
    numbers: dict[str, list[float]]
    versions: list[ModelCard]


class Models(TypedDict):
    """The latest cards, and the trainings that wait."""

    models: list[ModelCard]
    total: int
    next_cursor: str | None
    training: list[dict[str, Any]]


class MovedSecret(TypedDict):
    """A secret of a job: where it stood, and what it is called now."""

    job: str
    field: str
    secret: str


class MovedSecretList(TypedDict):
    """What was moved, or would be; `more` where further jobs have secrets in their text."""

    moved: list[MovedSecret]
    more: bool


class Mqtt(TypedDict):
    """What is published, and how surely."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message itself."""
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    topic: str
    """Such as plant/7/pump."""
    qos: NotRequired[Literal[0, 1, 2]]
    """0: the server has read it. 1: it has accepted it. 2: it has accepted it, and gives it to
    each subscriber once.
    """
    retain: NotRequired[bool]
    """Whether who subscribes later gets it, too, if it is the last."""
    expiration: NotRequired[str]
    """So long it is kept for who is away, such as 5m; for ever if empty."""


class MqttPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    topic: NotRequired[str | None]
    qos: NotRequired[Literal[0, 1, 2] | None]
    retain: NotRequired[bool | None]
    expiration: NotRequired[str | None]


class Namespace(TypedDict):
    """See Namespace."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    title: NotRequired[str]
    description: NotRequired[str]
    owner: NotRequired[str]
    """The team that it belongs to."""
    labels: NotRequired[dict[str, str]]
    quotas: NotRequired[dict[str, int]]
    """The most that it may have; without a bound where none is named."""
    weight: NotRequired[float]
    """Its share of dispatch beside others, where it is short."""
    allowed_hosts: NotRequired[list[str]]
    """What its jobs, channels and connections may call, such as api.example.com, *.example.com,
    10.0.0.1:8443 or 10.0.0.0/8; anything if none is named.
    """
    denied_hosts: NotRequired[list[str]]
    """What they may not call, whatever is allowed."""


class NamespaceRequest(TypedDict):
    """See NamespaceRequest."""

    name: str
    title: NotRequired[str]
    description: NotRequired[str]
    owner: NotRequired[str]
    """The team that it belongs to."""
    labels: NotRequired[dict[str, str]]
    quotas: NotRequired[dict[str, int]]
    """The most that it may have; without a bound where none is named."""
    weight: NotRequired[float]
    """Its share of dispatch beside others, where it is short."""
    allowed_hosts: NotRequired[list[str]]
    """What its jobs, channels and connections may call, such as api.example.com, *.example.com,
    10.0.0.1:8443 or 10.0.0.0/8; anything if none is named.
    """
    denied_hosts: NotRequired[list[str]]
    """What they may not call, whatever is allowed."""


class NamespaceRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    title: NotRequired[str | None]
    description: NotRequired[str | None]
    owner: NotRequired[str | None]
    labels: NotRequired[dict[str, str | None] | None]
    quotas: NotRequired[dict[str, int | None] | None]
    weight: NotRequired[float | None]
    allowed_hosts: NotRequired[list[str] | None]
    denied_hosts: NotRequired[list[str] | None]


class NamespaceUse(TypedDict):
    """What a namespace uses of its quotas; those that are not named have no bound."""

    name: str
    title: str
    owner: str
    is_described: bool
    """Else it exists because jobs live in it."""
    weight: float
    quotas: dict[str, int]
    jobs: int
    running: int
    """Runs that have begun and are not over, retries included."""
    waiting: int
    """Runs that wait for a quota or a semaphore."""
    begun_this_minute: int
    """Counted where there is a quota of it."""
    history_bytes: int | None
    """In this node's history, measured each hour where there is a quota of it."""


class NamespacesUse(TypedDict):
    """All namespaces, by name."""

    namespaces: list[NamespaceUse]
    total: int


class Nats(TypedDict):
    """What is published, and what counts as delivered."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message itself."""
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    subject: str
    """Such as a.b."""
    delivery: NotRequired[Literal["jetstream", "request", "core"]]
    """jetstream: a stream has stored it, once for all attempts of a run. request: a service has
    answered it. core: the server has it, and nobody may listen.
    """


class NatsPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    subject: NotRequired[str | None]
    delivery: NotRequired[Literal["jetstream", "request", "core"] | None]


class NewComment(TypedDict):
    """What somebody says."""

    about: str
    """job/ID, run/ID or finding/ID."""
    text: str
    """Plain text. @NAME calls the channel or rota of that name."""


class NewPassword(TypedDict):
    """A password of 12 characters or more; `old_password` is needed for one's own."""

    password: str
    old_password: NotRequired[str]


class NextFires(TypedDict):
    """The coming fire times of a job, and the latest that passed, the newest first."""

    schedule: str
    timezone: str
    dialect: str
    dst: str
    calendar: str
    on_closed: str
    words: str
    next: list[Fire]
    clock_change: ClockChange | None
    job_id: str
    enabled: bool
    past: list[str]


class NodeState(TypedDict):
    """Where a step stands."""

    status: Literal[
        "pending",
        "ready",
        "running",
        "waiting",
        "success",
        "reused",
        "failed",
        "skipped",
        "cancelled",
        "unknown",
    ]
    started_at: NotRequired[str | None]
    ended_at: NotRequired[str | None]
    due_at: NotRequired[str | None]
    """When one that waits goes on by itself."""
    execution_id: NotRequired[str]
    attempts: NotRequired[int]
    output: NotRequired[Any]
    error: NotRequired[str]
    answered_by: NotRequired[str]
    items: NotRequired[ItemCounts | None]
    workers: NotRequired[list[WorkerResult]]
    """Only for a step with every_worker."""


class Notification(TypedDict):
    """What is said, and where."""

    channel: str
    """A channel of the job's namespace, or else of `default`."""
    title: str
    text: NotRequired[str]
    urgent: NotRequired[bool]
    """Whether it may wake people, where the channel can."""


class NotificationPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    channel: NotRequired[str | None]
    title: NotRequired[str | None]
    text: NotRequired[str | None]
    urgent: NotRequired[bool | None]


class OtherReasons(TypedDict):
    """The reasons that are not listed."""

    count: int
    change: float


class Outlook(TypedDict):
    """What a schedule would have meant; null where nothing is known of its hours."""

    schedule: str
    fires: int
    failing: float | None
    turnaround_ms: float | None
    by_hour: list[int]


class Output(TypedDict):
    """What a command has written while it runs, on the node that runs it."""

    attempt: int
    """Which one wrote it; 0 where nothing is known here."""
    text: str
    next: str
    """Send it as `after` to get what follows."""
    missed: bool
    """Whether older text than this is gone."""
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    node_id: str
    """That runs it, or did: ask there."""


class Overview(TypedDict):
    """The cluster at a glance."""

    window: str
    counts: dict[str, int]
    runs_per_minute: float
    success_rate: float | None
    running: int
    pending: int
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]
    attention: list[dict[str, Any]]
    up_next: list[dict[str, Any]]
    timeline: list[dict[str, Any]]
    jobs_total: int
    jobs_enabled: int


class OwnedResource(TypedDict):
    """A job or resource that acts with its owner's permissions."""

    resource: str
    """KIND/NAMESPACE/NAME, or KIND/NAME outside of namespaces."""
    owner: str
    """Empty if an earlier release stored it and nobody has it yet."""
    permissions: list[str]
    """What the owner must be allowed to do, and where."""
    suspended_reason: str
    """Empty unless the owner lacks one of them."""


class OwnedResources(TypedDict):
    """Jobs and resources that have an owner, or need one."""

    resources: list[OwnedResource]
    total: int


class ParseResult(TypedDict):
    """A sentence in short."""

    schedule: str
    name: str
    timezone: str
    confidence: float
    suggestions: list[str]
    parsed: dict[str, str]


class Parsed(TypedDict):
    """The job that a sentence describes. Nothing is written: whoever asked may carry out
    `plan`.
    """

    about: Literal["job", "past", "failure"]
    """Questions about the past go to /assistant/query, and why a job fails to
    /assistant/suggest-fix.
    """
    provider: str
    """`grammar`, or the language model that read it."""
    confidence: float
    """1 where every word is understood, otherwise 0."""
    schedule: str | None
    timezone: str
    draft: dict[str, Any]
    """A job's document, as far as the sentence says it."""
    missing: list[str]
    """What a job needs besides: name, schedule, target."""
    message: str
    """What is unclear; empty where nothing is."""
    choices: list[str]
    """Phrases that answer it, each at the end of the input."""
    preview: Preview | None
    """When it would run."""
    plan: JobPlan | None
    """Of a sentence that says all."""


Pause = TypedDict(
    "Pause",
    {
        "id": "str",
        "scope": "str",
        "job_name": "str",
        "from": "str",
        "until": "str | None",
        "note": "str",
        "by": "str",
        "state": "Literal['planned', 'active', 'over']",
    },
)
"""Fire times in [from, until) are decided as not run."""


PauseRequest = TypedDict(
    "PauseRequest",
    {
        "scope": "str",
        "note": "NotRequired[str]",
        "from": "NotRequired[str | None]",
        "until": "NotRequired[str | None]",
        "for": "NotRequired[str | None]",
    },
)
"""What a person writes of a pause; `until` or `for` end it, or nothing does."""


class Pauses(TypedDict):
    """Pauses, the latest first."""

    pauses: list[Pause]
    total: int


class PersonErased(TypedDict):
    """The result of an erasure."""

    person: str
    """The pseudonym that replaces the name."""
    matched_records: int
    """How many audit records had the name or a key's."""
    matched_keys: list[str]
    """The person's deleted API keys, erased too."""
    remains: list[str]
    """Where the name may still be found."""


class PlacedJob(TypedDict):
    """Where a job runs, and why there."""

    job: str
    enabled: bool
    placement: str
    """What says so."""
    owner: str
    """Whose it is, also while that region is away."""
    regions: list[str]
    """Which run it now."""
    why: str


class PlacedJobs(TypedDict):
    """Some jobs, by their names."""

    jobs: list[PlacedJob]
    total: int


class PlacedRun(TypedDict):
    """A run that has a permit, or waits for one."""

    execution_id: str
    job: str
    scheduled_time: str
    started_at: str | None


class Placement(TypedDict):
    """See Placement."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespaces: NotRequired[list[str]]
    """Of which jobs, such as pay-*."""
    tags: NotRequired[dict[str, str]]
    """Only jobs with all of these tags."""
    mode: NotRequired[Literal["replicate", "failover", "partition"]]
    """Whose a job is. replicate: that of the region that routing chooses. failover: that of the
    first of regions, or of the lowest priority; the others stand by. partition: jobs are
    spread by capacity, and a lost region moves only its own.
    """
    runs: NotRequired[Literal["owner_only", "any_cluster", "all_clusters", "preferred"]]
    """owner_only: whose it is; who takes over from a lost region keeps it until that one has
    been back for a while. preferred: the same, but it returns at once, and others help a
    full region. any_cluster: the one that routing chooses of those with room. all_clusters:
    each of them.
    """
    conflicts: NotRequired[Literal["newest", "owner_wins", "merge", "manual"]]
    """Of edits in two regions at once. newest: the later one holds. owner_wins: that of whose
    it is. merge: field by field, the later one. manual: somebody decides.
    """
    routing: NotRequired[Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"]]
    """nearest: the region nearest to latitude and longitude. priority: the lowest. round_robin:
    each for as many jobs. least_loaded: by capacity, and fewer jobs where there is much to
    do. fixed: the first of regions, and no other. Jobs are spread over equals by capacity,
    unless regions puts them in order.
    """
    regions: NotRequired[list[str]]
    """Only these, in this order; else all."""
    data_residency: NotRequired[list[str]]
    """Only in these countries, such as DE; where none can, it does not run."""
    latitude: NotRequired[float | None]
    """Where the data or callers are."""
    longitude: NotRequired[float | None]
    description: NotRequired[str]


class PlacementRequest(TypedDict):
    """See PlacementRequest."""

    name: str
    namespaces: NotRequired[list[str]]
    """Of which jobs, such as pay-*."""
    tags: NotRequired[dict[str, str]]
    """Only jobs with all of these tags."""
    mode: NotRequired[Literal["replicate", "failover", "partition"]]
    """Whose a job is. replicate: that of the region that routing chooses. failover: that of the
    first of regions, or of the lowest priority; the others stand by. partition: jobs are
    spread by capacity, and a lost region moves only its own.
    """
    runs: NotRequired[Literal["owner_only", "any_cluster", "all_clusters", "preferred"]]
    """owner_only: whose it is; who takes over from a lost region keeps it until that one has
    been back for a while. preferred: the same, but it returns at once, and others help a
    full region. any_cluster: the one that routing chooses of those with room. all_clusters:
    each of them.
    """
    conflicts: NotRequired[Literal["newest", "owner_wins", "merge", "manual"]]
    """Of edits in two regions at once. newest: the later one holds. owner_wins: that of whose
    it is. merge: field by field, the later one. manual: somebody decides.
    """
    routing: NotRequired[Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"]]
    """nearest: the region nearest to latitude and longitude. priority: the lowest. round_robin:
    each for as many jobs. least_loaded: by capacity, and fewer jobs where there is much to
    do. fixed: the first of regions, and no other. Jobs are spread over equals by capacity,
    unless regions puts them in order.
    """
    regions: NotRequired[list[str]]
    """Only these, in this order; else all."""
    data_residency: NotRequired[list[str]]
    """Only in these countries, such as DE; where none can, it does not run."""
    latitude: NotRequired[float | None]
    """Where the data or callers are."""
    longitude: NotRequired[float | None]
    description: NotRequired[str]


class PlacementRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    tags: NotRequired[dict[str, str | None] | None]
    mode: NotRequired[Literal["replicate", "failover", "partition"] | None]
    runs: NotRequired[Literal["owner_only", "any_cluster", "all_clusters", "preferred"] | None]
    conflicts: NotRequired[Literal["newest", "owner_wins", "merge", "manual"] | None]
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    regions: NotRequired[list[str] | None]
    data_residency: NotRequired[list[str] | None]
    latitude: NotRequired[float | None]
    longitude: NotRequired[float | None]
    description: NotRequired[str | None]


class PlannedChange(TypedDict):
    """What becomes of a thing."""

    thing: str
    """As kind/namespace/name."""
    result: Literal["created", "updated", "removed"]
    path: str
    """Its file."""
    fields: list[str]
    """Those that differ."""
    effect: str
    """What becomes of its fires in the next day."""
    cost: NotRequired[str]
    """What a job costs in 30 days, where that is known."""


class PlannedCost(TypedDict):
    """What a job costs in the next 30 days, in dollars, at what its runs used until now."""

    before: float
    after: float
    words: str


class PlayedAnswer(TypedDict):
    """An answer: when it comes, what it says, and how it breaks."""

    status: NotRequired[int]
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    delay: NotRequired[str]
    """How long it waits, up to 5m."""
    body_time: NotRequired[str]
    """How long its body takes, piece by piece, up to 5m."""
    drop: NotRequired[Literal["", "before", "within"]]
    """Drops the connection before the answer, or within its body."""


class Plugin(TypedDict):
    """See Plugin."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    module: str
    """The SHA-256 of the module, which `chronosctl plugin add` sends."""
    namespaces: NotRequired[list[str]]
    """Whose jobs it is about; without any, all."""
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    enabled: NotRequired[bool]
    on_error: NotRequired[Literal["ignore", "fail"]]
    """Where it breaks or takes too long: go on without it, or let neither the document nor the
    run pass.
    """
    timeout: NotRequired[str]
    """Processor time that a call may take, up to 1s."""
    memory: NotRequired[int]
    """MiB that an instance may have."""
    grants: NotRequired[list[Literal["clock", "random"]]]
    """What of the system it may know: the time, and chance."""
    settings: NotRequired[dict[str, Any]]
    """Given to it with each call. Everybody who sees the plugin reads them."""
    description: NotRequired[str]


class PluginCalls(TypedDict):
    """The calls of a hook since the nodes started; times of the latest thousand on each."""

    calls: int
    faults: int
    mean_us: int
    p50_us: int
    p99_us: int
    most_us: int
    instructions: int


class PluginModule(TypedDict):
    """A module that was sent."""

    module: str
    """Its SHA-256, by which a plugin names it."""
    size: int
    hooks: list[str]
    """validate, before, request, answer, after."""


class PluginRequest(TypedDict):
    """See PluginRequest."""

    name: str
    module: str
    """The SHA-256 of the module, which `chronosctl plugin add` sends."""
    namespaces: NotRequired[list[str]]
    """Whose jobs it is about; without any, all."""
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    enabled: NotRequired[bool]
    on_error: NotRequired[Literal["ignore", "fail"]]
    """Where it breaks or takes too long: go on without it, or let neither the document nor the
    run pass.
    """
    timeout: NotRequired[str]
    """Processor time that a call may take, up to 1s."""
    memory: NotRequired[int]
    """MiB that an instance may have."""
    grants: NotRequired[list[Literal["clock", "random"]]]
    """What of the system it may know: the time, and chance."""
    settings: NotRequired[dict[str, Any]]
    """Given to it with each call. Everybody who sees the plugin reads them."""
    description: NotRequired[str]


class PluginRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    module: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    jobs: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    enabled: NotRequired[bool | None]
    on_error: NotRequired[Literal["ignore", "fail"] | None]
    timeout: NotRequired[str | None]
    memory: NotRequired[int | None]
    grants: NotRequired[list[Literal["clock", "random"]] | None]
    settings: NotRequired[dict[str, Any] | None]
    description: NotRequired[str | None]


class PluginState(TypedDict):
    """How a plugin does on all nodes that answer."""

    name: str
    state: str
    """on, off, not ready, or resting after faults."""
    version: int
    hooks: list[str]
    module: str
    size: int
    ready_on: list[str]
    calls: dict[str, PluginCalls]
    counts: dict[str, float]
    """What it counts."""
    gauges: dict[str, float]
    """What it measures."""
    memory: int
    """The most bytes that an instance had."""
    fault: str
    fault_at: str | None
    rests_until: str | None


class PluginStates(TypedDict):
    """All plugins, and what was installed with Python."""

    plugins: list[PluginState]
    total: int
    lacking: str
    """Why no plugin runs on this node; empty where they do."""
    installed: list[InstalledExtension]


class Policy(TypedDict):
    """See Policy."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    id: str
    name: NotRequired[str]
    """The title."""
    description: NotRequired[str]
    type: NotRequired[str]
    """What it is about: job, when one is written; execution, before each run; or another kind,
    such as channel.
    """
    severity: NotRequired[Literal["error", "warning", "info"]]
    action: NotRequired[Literal["deny", "warn", "audit", "allow"]]
    """What becomes of what breaks a rule: deny refuses it; warn, or audit, comes with the
    answer, so for runs only with those by hand; allow shows in the preview only.
    """
    enabled: NotRequired[bool]
    namespaces: NotRequired[list[str]]
    """Such as prod or team-*; all if none."""
    tags: NotRequired[list[str]]
    """Jobs with one of these: tier:1."""
    hours: NotRequired[str]
    """It holds only then, such as 08:00-18:00."""
    days: NotRequired[list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]]]
    """It holds only then, such as mon."""
    timezone: NotRequired[str]
    stops_runs: NotRequired[bool]
    """Whether jobs that were written before, and break it, run no more."""
    rules: list[PolicyRule]
    metadata: NotRequired[dict[str, str]]
    tests: NotRequired[list[PolicyTest]]


class PolicyPreview(TypedDict):
    """What a policy would do to what exists."""

    policy: str
    type: str
    words: str
    """Such as "denies 14 of 3,102 jobs"."""
    total: int
    denied: int
    excepted: int
    rules: list[RuleCount]
    first: list[BrokenThing]
    """The first that break a rule, excepted ones included."""
    advice: list[RuleAdvice]
    unknown_fields: list[UnknownField]
    tests: list[Detail]
    """Its own tests that fail; it is not saved with any."""


class PolicyRequest(TypedDict):
    """See PolicyRequest."""

    id: str
    name: NotRequired[str]
    """The title."""
    description: NotRequired[str]
    type: NotRequired[str]
    """What it is about: job, when one is written; execution, before each run; or another kind,
    such as channel.
    """
    severity: NotRequired[Literal["error", "warning", "info"]]
    action: NotRequired[Literal["deny", "warn", "audit", "allow"]]
    """What becomes of what breaks a rule: deny refuses it; warn, or audit, comes with the
    answer, so for runs only with those by hand; allow shows in the preview only.
    """
    enabled: NotRequired[bool]
    namespaces: NotRequired[list[str]]
    """Such as prod or team-*; all if none."""
    tags: NotRequired[list[str]]
    """Jobs with one of these: tier:1."""
    hours: NotRequired[str]
    """It holds only then, such as 08:00-18:00."""
    days: NotRequired[list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]]]
    """It holds only then, such as mon."""
    timezone: NotRequired[str]
    stops_runs: NotRequired[bool]
    """Whether jobs that were written before, and break it, run no more."""
    rules: list[PolicyRule]
    metadata: NotRequired[dict[str, str]]
    tests: NotRequired[list[PolicyTest]]


class PolicyRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    id: NotRequired[str | None]
    name: NotRequired[str | None]
    description: NotRequired[str | None]
    type: NotRequired[str | None]
    severity: NotRequired[Literal["error", "warning", "info"] | None]
    action: NotRequired[Literal["deny", "warn", "audit", "allow"] | None]
    enabled: NotRequired[bool | None]
    namespaces: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    hours: NotRequired[str | None]
    days: NotRequired[list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]] | None]
    timezone: NotRequired[str | None]
    stops_runs: NotRequired[bool | None]
    rules: NotRequired[list[PolicyRule] | None]
    metadata: NotRequired[dict[str, str | None] | None]
    tests: NotRequired[list[PolicyTest] | None]


class PolicyRule(TypedDict):
    """A condition that must hold, and what is said where it does not."""

    id: NotRequired[str]
    name: NotRequired[str]
    description: NotRequired[str]
    condition: NotRequired[Condition | None]
    """What must hold; without one nothing passes."""
    message: NotRequired[str]
    """Said where it does not hold."""


class PolicyShelf(TypedDict):
    """Policies as documents, ready to be saved."""

    policies: list[dict[str, Any]]
    total: int


class PolicyTest(TypedDict):
    """A document, and whether the policy denies it."""

    document: dict[str, Any]
    denied: bool
    at: NotRequired[str]
    """When, as RFC 3339; some time at which the policy holds if empty."""


class Preview(TypedDict):
    """What a schedule means, and what it would change for a job."""

    schedule: str
    timezone: str
    dialect: str
    dst: str
    calendar: str
    on_closed: str
    words: str
    next: list[Fire]
    clock_change: ClockChange | None
    effect: NotRequired[EditEffect | None]


class PriceBooks(TypedDict):
    """All services."""

    services: list[PricedService]
    total: int


class PricedService(TypedDict):
    """A service of a price book; rates name it."""

    name: str
    title: str
    since: str
    prices: dict[str, PublishedPrice]
    """call, cpu_second, gib_second and gb_out, as far as it takes them."""


class Problem(TypedDict):
    """What fails, in somebody's own words."""

    problem: str
    """Such as: orders-backup fails with 503."""
    context: NotRequired[Any]
    """More about it, such as lines of a log."""


class Progress(TypedDict):
    """How far a run is, by its last report."""

    done: float
    total: float
    share: float
    """0 to 1."""
    note: str
    ends_at: str | None
    """When it will probably end, by its pace and by how long the job usually takes."""


class Promote(TypedDict):
    """What is brought to the branch of a repository."""

    branch: str
    """Such as staging."""
    merge: NotRequired[bool]
    """At once, and not as a pull request."""


class Promotion(TypedDict):
    """What came of it: a pull request, or a commit."""

    plan: RepositoryPlan
    url: str
    """Of the pull request."""
    commit: str
    """The latest of the repository's branch, once it was merged."""


class ProtocolOfJobs(TypedDict):
    """What a job's document names as `dispatch.type`."""

    name: str
    title: str
    about: str
    method: str
    """Stands for the HTTP method in the history."""
    schemes: list[str]
    """Of the URLs and connections that it takes."""
    lacks: str
    """Which library is missing on this node, and what brings it."""
    schema: dict[str, Any]
    """JSON Schema of its options."""


class Protocols(TypedDict):
    """The protocols that this node knows, beside HTTP and reports."""

    protocols: list[ProtocolOfJobs]


class PublishedPrice(TypedDict):
    """What a cloud takes for a unit."""

    usd: float
    source: str
    read: str
    """The day on which it was read there."""


class Push(TypedDict):
    """What is pushed."""

    version: NotRequired[int | None]
    """The push fails if the baseline has another."""
    plan_id: NotRequired[str | None]
    """The push fails if the baseline or its clusters changed after this plan."""


class Queries(TypedDict):
    """Saved queries: the cluster's own, then the built-in ones."""

    queries: list[Query]
    total: int


class Query(TypedDict):
    """A saved query; `version` counts its edits from 1 and is 0 of a built-in one."""

    name: str
    sql: str
    title: NotRequired[str]
    description: NotRequired[str]
    namespace: NotRequired[str]
    parameters: NotRequired[list[QueryParameter]]
    chart: NotRequired[QueryChart | None]
    owner: str
    version: int
    updated_at: str | None
    updated_by: str
    built_in: bool


class QueryChart(TypedDict):
    """How an answer is drawn, columns by name."""

    kind: NotRequired[Literal["", "line", "bar", "point", "area"]]
    x: NotRequired[str]
    y: NotRequired[str]
    color: NotRequired[str]


class QueryChartPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    kind: NotRequired[Literal["", "line", "bar", "point", "area"] | None]
    x: NotRequired[str | None]
    y: NotRequired[str | None]
    color: NotRequired[str | None]


class QueryDeleted(TypedDict):
    """A saved query that is gone."""

    name: str
    deleted: bool


class QueryParameter(TypedDict):
    """What may stand for a `$name`; without a default it must be given."""

    name: str
    type: Literal["text", "integer", "double", "boolean", "timestamp", "date"]
    default: NotRequired[Any]
    description: NotRequired[str]


class QueryRequest(TypedDict):
    """A query to keep."""

    name: str
    sql: str
    title: NotRequired[str]
    description: NotRequired[str]
    namespace: NotRequired[str]
    parameters: NotRequired[list[QueryParameter]]
    chart: NotRequired[QueryChart | None]


class QueryRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    sql: NotRequired[str | None]
    title: NotRequired[str | None]
    description: NotRequired[str | None]
    namespace: NotRequired[str | None]
    parameters: NotRequired[list[QueryParameter] | None]
    chart: NotRequired[QueryChartPatch | None]


class QueryRun(TypedDict):
    """How to run a saved query."""

    limit: NotRequired[int]
    parameters: NotRequired[dict[str, Any]]
    id: NotRequired[str]
    explain: NotRequired[bool]
    analyze: NotRequired[bool]


class Question(TypedDict):
    """A question about the past."""

    input: str
    """Such as: which jobs failed last night?"""
    timezone: NotRequired[str]
    """By whose clock."""


class RabbitMq(TypedDict):
    """What is published, and where."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message itself."""
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    exchange: NotRequired[str]
    """Empty for the default one, whose routing keys are names of queues."""
    routing_key: NotRequired[str]
    """By which the exchange finds queues."""
    mandatory: NotRequired[bool]
    """Whether a message that reaches no queue is a failure."""
    persistent: NotRequired[bool]
    """Whether a durable queue has it after a restart of the server."""
    priority: NotRequired[int | None]
    """In queues that have priorities."""
    expiration: NotRequired[str]
    """So long it waits in a queue, such as 5m; for ever if empty."""


class RabbitMqPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    exchange: NotRequired[str | None]
    routing_key: NotRequired[str | None]
    mandatory: NotRequired[bool | None]
    persistent: NotRequired[bool | None]
    priority: NotRequired[int | None]
    expiration: NotRequired[str | None]


class Rate(TypedDict):
    """See Rate."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    protocols: NotRequired[list[str]]
    """Only jobs with such targets, such as container."""
    service: NotRequired[str]
    """Whose published prices count, such as aws/lambda; see `chronosctl cost prices`. What is
    priced below counts before them.
    """
    cpus: NotRequired[float]
    """Processors of a run, where its job says none."""
    memory: NotRequired[int]
    """MiB of a run, where its job says none."""
    egress: NotRequired[float]
    """MB that each attempt sends out of the cloud."""
    call: NotRequired[float | None]
    """Dollars for each attempt."""
    cpu_hour: NotRequired[float | None]
    """Dollars for a processor and hour."""
    gib_hour: NotRequired[float | None]
    """Dollars for a GiB of memory and hour."""
    gb_out: NotRequired[float | None]
    """Dollars for each GB that is sent out."""
    late_hour: NotRequired[float | None]
    """Dollars for each hour that runs wait, for their turn or another try."""
    machine_hour: NotRequired[float | None]
    """Dollars for an hour of a machine that is paid whether it works or not."""
    machines: NotRequired[int]
    """How many of them there are."""
    at_once: NotRequired[int]
    """How many runs fill one of them."""
    discount: NotRequired[float]
    """Percent that are taken off the service's prices; below 0, where they are higher."""
    since: NotRequired[str]
    """The first day (UTC) on which it counts, such as 2027-01-31."""
    description: NotRequired[str]


class RatePoint(TypedDict):
    """The share that failed of the twenty runs up to a fire time."""

    scheduled_time: str
    failure_rate: float


class RateRequest(TypedDict):
    """See RateRequest."""

    name: str
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    protocols: NotRequired[list[str]]
    """Only jobs with such targets, such as container."""
    service: NotRequired[str]
    """Whose published prices count, such as aws/lambda; see `chronosctl cost prices`. What is
    priced below counts before them.
    """
    cpus: NotRequired[float]
    """Processors of a run, where its job says none."""
    memory: NotRequired[int]
    """MiB of a run, where its job says none."""
    egress: NotRequired[float]
    """MB that each attempt sends out of the cloud."""
    call: NotRequired[float | None]
    """Dollars for each attempt."""
    cpu_hour: NotRequired[float | None]
    """Dollars for a processor and hour."""
    gib_hour: NotRequired[float | None]
    """Dollars for a GiB of memory and hour."""
    gb_out: NotRequired[float | None]
    """Dollars for each GB that is sent out."""
    late_hour: NotRequired[float | None]
    """Dollars for each hour that runs wait, for their turn or another try."""
    machine_hour: NotRequired[float | None]
    """Dollars for an hour of a machine that is paid whether it works or not."""
    machines: NotRequired[int]
    """How many of them there are."""
    at_once: NotRequired[int]
    """How many runs fill one of them."""
    discount: NotRequired[float]
    """Percent that are taken off the service's prices; below 0, where they are higher."""
    since: NotRequired[str]
    """The first day (UTC) on which it counts, such as 2027-01-31."""
    description: NotRequired[str]


class RateRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    jobs: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    protocols: NotRequired[list[str] | None]
    service: NotRequired[str | None]
    cpus: NotRequired[float | None]
    memory: NotRequired[int | None]
    egress: NotRequired[float | None]
    call: NotRequired[float | None]
    cpu_hour: NotRequired[float | None]
    gib_hour: NotRequired[float | None]
    gb_out: NotRequired[float | None]
    late_hour: NotRequired[float | None]
    machine_hour: NotRequired[float | None]
    machines: NotRequired[int | None]
    at_once: NotRequired[int | None]
    discount: NotRequired[float | None]
    since: NotRequired[str | None]
    description: NotRequired[str | None]


class ReceivedEvents(TypedDict):
    """What came of each event, in their order."""

    events: list[EventResults]


class RecentRun(TypedDict):
    """One of a job's latest runs."""

    execution_id: str
    scheduled_time: str
    duration_ms: float | None
    failed: bool


class Recommendations(TypedDict):
    """All that a job's past advises; `confidence` is the share of resamples that agree."""

    job_id: str
    version: int
    runs: int
    enough: bool
    schedule: str
    timezone: str
    optimal_time_slots: list[TimeSlot]
    suggested_schedule: str | None
    why: str
    insights: list[str]
    confidence: float
    retry: RetrySuggestion
    backtest: AdviceBackTest | None
    next_today: list[dict[str, str]]
    next_suggested: list[dict[str, str]]


class Redis(TypedDict):
    """What is added where."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    body: NotRequired[str]
    """The message itself."""
    headers: NotRequired[dict[str, str]]
    """Sent beside those that name the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    key: str
    """Of the stream, the list or the channel."""
    delivery: NotRequired[Literal["stream", "list", "channel"]]
    """stream: an entry with the headers and the body as fields. list: the body at its end.
    channel: the body for who listens now, and that may be nobody.
    """
    max_length: NotRequired[int | None]
    """About so many entries a stream keeps, the latest; all if empty."""


class RedisPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    key: NotRequired[str | None]
    delivery: NotRequired[Literal["stream", "list", "channel"] | None]
    max_length: NotRequired[int | None]


class Redrive(TypedDict):
    """A redrive; `left` are those that are still to be sent, which `lasts` so long."""

    id: str
    total: int
    begun: int
    left: int
    per_minute: int
    lasts: str
    state: Literal["running", "done", "cancelled"]
    namespaces: list[str]
    note: str
    by: str
    started_at: str | None
    ended_at: str | None


class RedriveRequest(TypedDict):
    """Which dead letters are sent again: some, or all that the other fields say."""

    executions: NotRequired[list[str] | None]
    target: NotRequired[str]
    namespace: NotRequired[str]
    job: NotRequired[str]
    """An id, or namespace/name."""
    since: NotRequired[str | None]
    """RFC 3339; a week ago if left out."""
    until: NotRequired[str | None]
    recovered: NotRequired[bool | None]
    """Whether their jobs have gone well since."""
    per_minute: NotRequired[int]
    """So many are sent a minute, at most."""
    note: NotRequired[str]


class Redrives(TypedDict):
    """Redrives, the newest first."""

    redrives: list[Redrive]
    total: int


class RefusedRow(TypedDict):
    """One fault of one execution of a batch; `row` counts from 0."""

    row: int
    field: str
    reason: str
    hint: str


class Region(TypedDict):
    """See Region."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    connection: NotRequired[str]
    """Where its nodes are, with commas between them, and an API key of it as the password.
    Without one the region is this cluster itself.
    """
    country: NotRequired[str]
    """Where this cluster is, as ISO 3166 has it, such as DE. Other regions say this and all
    that follows of themselves.
    """
    latitude: NotRequired[float | None]
    """In degrees, such as 50.1."""
    longitude: NotRequired[float | None]
    """In degrees, such as 8.7."""
    capacity: NotRequired[int]
    """How much it can run beside the others; with 0 it only votes, so that two others can tell
    which of them is cut off.
    """
    priority: NotRequired[int]
    """Jobs that go by priority prefer the lowest."""
    description: NotRequired[str]


class RegionConfig(TypedDict):
    """In which regions a job may run; what it leaves open, its placement says."""

    data_residency: NotRequired[list[str]]
    """Only in these countries, such as DE, and in those of its placement."""
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    """How one is chosen."""
    regions: NotRequired[list[str]]
    """Only these of its placement, in this order."""
    latitude: NotRequired[float | None]
    """Where its data or callers are."""
    longitude: NotRequired[float | None]


class RegionConfigPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    data_residency: NotRequired[list[str] | None]
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    regions: NotRequired[list[str] | None]
    latitude: NotRequired[float | None]
    longitude: NotRequired[float | None]


class RegionConflict(TypedDict):
    """An edit that another one overruled, by somebody who did not know it."""

    conflict: str
    thing: str
    """Such as job/default/backup."""
    state: str
    """open: somebody has to decide. settled, or decided."""
    region: str
    """Where the edit was made."""
    edited_at: str | None
    edit: dict[str, Any] | None
    """As that edit had it; null: it was deleted."""
    present: dict[str, Any] | None
    """As it is here now."""
    fields: list[DifferingField]
    """Where both are there."""


class RegionConflicts(TypedDict):
    """Conflicts, those first that wait for somebody, and what is not the same in all regions."""

    conflicts: list[RegionConflict]
    total: int
    open: int
    faults: dict[str, str]
    """Why, by thing; at most 1,000."""


class RegionEdits(TypedDict):
    """What was noted in this region after an entry of its log."""

    now_us: int
    """The time here, in microseconds since 1970."""
    upto: int
    """Ask for what comes after this next."""
    more: bool
    """Whether there is more already."""
    edits: list[list[Any]]
    """A thing, the edits it consists of, a generation."""
    conflicts: list[dict[str, Any]]


class RegionRequest(TypedDict):
    """See RegionRequest."""

    name: str
    connection: NotRequired[str]
    """Where its nodes are, with commas between them, and an API key of it as the password.
    Without one the region is this cluster itself.
    """
    country: NotRequired[str]
    """Where this cluster is, as ISO 3166 has it, such as DE. Other regions say this and all
    that follows of themselves.
    """
    latitude: NotRequired[float | None]
    """In degrees, such as 50.1."""
    longitude: NotRequired[float | None]
    """In degrees, such as 8.7."""
    capacity: NotRequired[int]
    """How much it can run beside the others; with 0 it only votes, so that two others can tell
    which of them is cut off.
    """
    priority: NotRequired[int]
    """Jobs that go by priority prefer the lowest."""
    description: NotRequired[str]


class RegionRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    connection: NotRequired[str | None]
    country: NotRequired[str | None]
    latitude: NotRequired[float | None]
    longitude: NotRequired[float | None]
    capacity: NotRequired[int | None]
    priority: NotRequired[int | None]
    description: NotRequired[str | None]


class RegionStates(TypedDict):
    """All regions; `runs_jobs` is false while this one may run none that they share."""

    region: str
    """The one that answers; empty where it is none."""
    runs_jobs: bool
    shared_jobs: int
    unplaced_jobs: int
    """Those of them that no region may run."""
    regions: list[RegionStatus]


class RegionStatus(TypedDict):
    """One region, as the others agreed on it."""

    region: str
    is_own: bool
    """Whether it is the cluster that answers."""
    state: Literal["active", "returned", "away", "new"]
    """away: nobody hears of it, and others run its jobs. returned: it is back, and gets its
    jobs again after a while. new: the others have not agreed on it yet.
    """
    is_responding: bool | None
    """Whether it was heard from in the last 5 seconds. Without a majority, a region that does
    not respond stays active. Null if that is not known yet.
    """
    country: str
    latitude: float | None
    longitude: float | None
    capacity: int | None
    priority: int | None
    load: int | None
    """How busy it is, in percent."""
    jobs: int
    """Enabled jobs that it runs, of those that regions share."""
    elsewhere: dict[str, int]
    """Jobs that are its own and run in other regions now: how many in which."""
    heard_at: str | None
    why: str
    """Why this cluster does not reach it; empty where it does."""


class Release(TypedDict):
    """How a held node begins to run jobs."""

    from_now: NotRequired[bool]
    """Skip the fire times that came due while it was held or away, and cancel the runs that
    were open; else each job's policy decides, as after an outage.
    """


class Released(TypedDict):
    """A node that runs jobs."""

    held: bool
    cancelled: int
    """Runs that were open and are not made up for."""


class Repair(TypedDict):
    """Something that would help in `seen` of `of` failures."""

    title: str
    description: str
    priority: Literal["high", "medium", "low"]
    category: str
    seen: int
    of: int
    change: dict[str, Any] | None
    """A merge patch of the job."""
    rollback_to: int | None
    """The version of the job to go back to."""


class Repairs(TypedDict):
    """What would mend a job, what helps most first; from the failures of so many `days`."""

    job_id: str | None
    job: str
    failures: int
    days: int
    latest: LatestFailure | None
    suggestions: list[Repair]


class ReplayChange(TypedDict):
    """A field of the state that the latest step changed; time and kind of step are left out."""

    name: str
    before: Any
    after: Any


class ReplayLink(TypedDict):
    """A replay of an execution."""

    id: str
    status: str
    scheduled_time: str


class ReplayPlace(TypedDict):
    """All that is to be seen at the cursor of a walk."""

    execution: dict[str, Any]
    recording: str | None
    """Ask by it next, rather than send a session again."""
    cursor: int
    total: int
    status: Literal["initialized", "running", "paused", "at_breakpoint", "completed"]
    step: dict[str, Any] | None
    state: dict[str, Any]
    changes: list[ReplayChange]
    stopped_by: list[dict[str, Any]]
    breakpoints: list[str]
    watches: list[dict[str, Any]]
    around: list[ReplayStepShort]


class ReplayQuestion(TypedDict):
    """Where a walk stands and how it goes on; one of the first three says in what."""

    execution_id: NotRequired[str | None]
    session: NotRequired[dict[str, Any] | None]
    """An exported session."""
    recording: NotRequired[str | None]
    """The name that the answer gave to a session that was sent before."""
    cursor: NotRequired[int]
    """How many steps were taken; 0 is before the first."""
    breakpoints: NotRequired[list[str]]
    """`5`, `kind response`, `error`, or a condition."""
    watches: NotRequired[list[str]]
    move: NotRequired[Literal["forward", "back", "goto", "continue", "restart"] | None]
    to: NotRequired[int | None]
    """Where `goto` goes, and how far `continue` does at most."""
    around: NotRequired[int]
    """How many steps around the place to list, at most 200."""


class ReplayRecording(TypedDict):
    """An execution as one line of steps, secrets hidden."""

    execution: dict[str, Any]
    attempts: list[dict[str, Any]]
    steps: list[ReplayStep]
    total: int


class ReplayRequest(TypedDict):
    """The body of a replay; without one the job runs as it is."""

    change: NotRequired[ChangeDocument | None]


class ReplayStep(TypedDict):
    """A step in the line of all attempts; `state` is what the steps up to it add up to."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]
    number: int
    attempt: int
    elapsed_ms: float
    state: dict[str, Any]
    """`request`, `response` are numbers of steps."""


class ReplayStepShort(TypedDict):
    """A step as a timeline shows it."""

    number: int
    attempt: int
    kind: str
    offset_ms: float
    failed: bool
    """It tells of an error, or of an answer from 400 on."""


class Replayed(TypedDict):
    """The new execution of an old one; of a dry run there is none."""

    replay_execution_id: str
    original_execution_id: str
    message: str
    differences: NotRequired[list[FieldChanged]]
    request: NotRequired[CalledRequest | None]
    """Of a dry run: what would be sent."""


class ReportDocument(TypedDict):
    """One report; a `share` is a part of one, `ms` are milliseconds."""

    kind: str
    title: str
    summary: str
    since: str
    until: str
    zone: str
    upto: int | None
    filters: dict[str, str]
    figures: list[dict[str, Any]]
    sections: list[dict[str, Any]]


class ReportKinds(TypedDict):
    """The kinds of reports, the forms they come in, and the parameters they take."""

    reports: list[dict[str, str]]
    formats: list[str]
    parameters: list[dict[str, str]]


class ReportToWrite(TypedDict):
    """A report that the job writes, about the time before its fire."""

    kind: str
    """Such as weekly; GET /api/v1/reports lists them."""
    span: NotRequired[str]
    """How far back it looks."""
    namespace: NotRequired[str]
    """Only jobs of this one."""
    job: NotRequired[str]
    """Only this job, as namespace/name."""
    tags: NotRequired[dict[str, str]]
    """Only jobs that have all of these."""
    slo: NotRequired[float]
    """The share of runs that should succeed."""


class ReportToWritePatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    kind: NotRequired[str | None]
    span: NotRequired[str | None]
    namespace: NotRequired[str | None]
    job: NotRequired[str | None]
    tags: NotRequired[dict[str, str | None] | None]
    slo: NotRequired[float | None]


class Repository(TypedDict):
    """See Repository."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    url: str
    """Such as https://git.example.com/ops/jobs.git or git@host:ops/jobs.git; with a connection,
    the path there.
    """
    connection: NotRequired[str]
    """Where a private repository is, and how to log in there: over HTTPS by a token as the
    password, over SSH by a key.
    """
    branch: NotRequired[str]
    path: NotRequired[str]
    """The folder that has the documents; without it, all of the repository."""
    namespaces: NotRequired[list[str]]
    """Where its documents may be; * for everywhere, also outside of them."""
    interval: NotRequired[str]
    """So often it looks for commits; a webhook tells it sooner."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who tells of pushes, at /hooks/-/repositories/NAME."""
    secret: NotRequired[str]
    signers: NotRequired[str]
    """Only commits that one of these has signed over SSH, each as in allowed_signers:
    ann@example.com ssh-ed25519 AAAA...
    """
    forge: NotRequired[Literal["", "github", "gitlab", "gitea"]]
    """Whose pull requests say what they would change here, in a status and a comment; by the
    token of the connection.
    """
    forge_connection: NotRequired[str]
    """Where that is, and its token, if `connection` does not say it: over SSH, or below a path."""
    drift: NotRequired[Literal["heal", "report", "offer"]]
    """heal: what others change is set back. report: it is shown. offer: a pull request says it
    in Git.
    """
    removals: NotRequired[int]
    """Where a commit removes more things, or more than 5 %, a person is asked."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class RepositoryPlan(TypedDict):
    """What a commit would do."""

    repository: str
    commit: str
    summary: str
    created: int
    updated: int
    removed: int
    fires_before: int
    """Of all that changes, in the next day."""
    fires_after: int
    asks: bool
    """Whether a person has to agree to the removals."""
    faults: list[str]
    """Why it would not be taken."""
    warnings: list[str]
    """What policies warn of."""
    ignored: NotRequired[list[str]]
    """The first 100 skipped files, as `path: reason`."""
    changes: list[PlannedChange]
    """The first 1,000."""


class RepositoryRequest(TypedDict):
    """See RepositoryRequest."""

    name: str
    url: str
    """Such as https://git.example.com/ops/jobs.git or git@host:ops/jobs.git; with a connection,
    the path there.
    """
    connection: NotRequired[str]
    """Where a private repository is, and how to log in there: over HTTPS by a token as the
    password, over SSH by a key.
    """
    branch: NotRequired[str]
    path: NotRequired[str]
    """The folder that has the documents; without it, all of the repository."""
    namespaces: NotRequired[list[str]]
    """Where its documents may be; * for everywhere, also outside of them."""
    interval: NotRequired[str]
    """So often it looks for commits; a webhook tells it sooner."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who tells of pushes, at /hooks/-/repositories/NAME."""
    secret: NotRequired[str]
    """By which the webhook is signed."""
    signers: NotRequired[str]
    """Only commits that one of these has signed over SSH, each as in allowed_signers:
    ann@example.com ssh-ed25519 AAAA...
    """
    forge: NotRequired[Literal["", "github", "gitlab", "gitea"]]
    """Whose pull requests say what they would change here, in a status and a comment; by the
    token of the connection.
    """
    forge_connection: NotRequired[str]
    """Where that is, and its token, if `connection` does not say it: over SSH, or below a path."""
    drift: NotRequired[Literal["heal", "report", "offer"]]
    """heal: what others change is set back. report: it is shown. offer: a pull request says it
    in Git.
    """
    removals: NotRequired[int]
    """Where a commit removes more things, or more than 5 %, a person is asked."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class RepositoryRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    url: NotRequired[str | None]
    connection: NotRequired[str | None]
    branch: NotRequired[str | None]
    path: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    interval: NotRequired[str | None]
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
        | None
    ]
    secret: NotRequired[str | None]
    signers: NotRequired[str | None]
    forge: NotRequired[Literal["", "github", "gitlab", "gitea"] | None]
    forge_connection: NotRequired[str | None]
    drift: NotRequired[Literal["heal", "report", "offer"] | None]
    removals: NotRequired[int | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class RepositoryStates(TypedDict):
    """All repositories."""

    repositories: list[RepositoryStatus]
    total: int


class RepositoryStatus(TypedDict):
    """How far the cluster is."""

    repository: str
    state: str
    """synced, failing, asking, new or off."""
    commit: str
    """The commit that the cluster has."""
    synced_at: str | None
    tried: str
    """The latest commit."""
    fault: str
    """Why the cluster does not have that."""
    things: int
    """How many it brought that are here."""
    removing: list[str]
    """What the latest commit removes, if a person is asked."""
    ignored: NotRequired[list[str]]
    """The first 100 skipped files, as `path: reason`."""
    drifted: list[Drifted]
    """The first of them."""


class Resend(TypedDict):
    """Which events are delivered once more."""

    since: NotRequired[str]
    """All since then, RFC 3339; without it those that were given up."""


class ResolveAuditAlarm(TypedDict):
    """Why the alarms are closed."""

    reason: str
    """What happened and what was done; kept in the audit log."""
    restart_signing: NotRequired[bool]
    """Give up the earlier signatures. Only allowed if no node's log matches them."""
    accept_old_erasures: NotRequired[bool]
    """Accept the records that erasures by an earlier release blanked as they are."""


class ResourceVersion(TypedDict):
    """A thing as it was."""

    version: int
    config: dict[str, Any]
    """Without defaults, its secrets hidden."""
    fields: list[str]
    """What differs from the version before."""
    created_at: str
    created_by: str
    comment: str


class ResourceVersions(TypedDict):
    """All versions since it was last created, newest first."""

    versions: list[ResourceVersion]
    total: int
    deleted: Deletion | None
    """Where it is gone."""


Restart = TypedDict(
    "Restart",
    {
        "from": "NotRequired[list[str]]",
        "inputs": "NotRequired[dict[str, Any]]",
        "force": "NotRequired[bool]",
    },
)
"""How a run is resumed."""


class Result(TypedDict):
    """What a trigger that listens to such events made of one."""

    trigger: str
    """As namespace/name."""
    execution_id: str
    """The run that it starts; empty if it starts none."""
    repeated: bool
    """Whether the trigger had taken the event before."""
    reason: str
    """Why it starts nothing."""


class Resume(TypedDict):
    """A run that resumed or replayed another."""

    id: str
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]


class RetryPolicy(TypedDict):
    """How a failed attempt is tried again; intervals are durations such as "1s"."""

    max_attempts: NotRequired[int]
    initial_interval: NotRequired[str]
    max_interval: NotRequired[str]
    multiplier: NotRequired[float]


class RetryPolicyPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    max_attempts: NotRequired[int | None]
    initial_interval: NotRequired[str | None]
    max_interval: NotRequired[str | None]
    multiplier: NotRequired[float | None]


class RetrySuggestion(TypedDict):
    """Another retry policy, or why none; `cures` counts what each attempt did."""

    suggested: RetryPolicy | None
    why: str
    cures: list[dict[str, int]]


class RiskReason(TypedDict):
    """What speaks for (above 0) or against, on the log-odds."""

    text: str
    weight: float


class Risks(TypedDict):
    """The next runs, the riskiest first; `silent` models claim nothing."""

    risks: list[JobRisk]
    total: int
    next_cursor: str | None
    silent: int


class Role(TypedDict):
    """See Role."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    description: NotRequired[str]
    permissions: NotRequired[list[str]]
    """Such as job:read, job:* or *."""
    denied: NotRequired[list[str]]
    """Refused, whatever other roles say."""
    tags: NotRequired[list[str]]
    """Only for jobs with one of these, such as team:data."""
    not_own: NotRequired[list[str]]
    """Not for what one wrote last oneself: job:enable."""


class RoleRequest(TypedDict):
    """See RoleRequest."""

    name: str
    description: NotRequired[str]
    permissions: NotRequired[list[str]]
    """Such as job:read, job:* or *."""
    denied: NotRequired[list[str]]
    """Refused, whatever other roles say."""
    tags: NotRequired[list[str]]
    """Only for jobs with one of these, such as team:data."""
    not_own: NotRequired[list[str]]
    """Not for what one wrote last oneself: job:enable."""


class RoleRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    description: NotRequired[str | None]
    permissions: NotRequired[list[str] | None]
    denied: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    not_own: NotRequired[list[str] | None]


class RolledBack(TypedDict):
    """A job after a rollback, which is a new version."""

    job: Job
    rolled_back_from: int
    new_version: int


class RolledBackResource(TypedDict):
    """A thing after a rollback, which is a new version."""

    resource: dict[str, Any]
    rolled_back_from: int
    """0 where it was deleted."""
    new_version: int
    kept: list[str]
    """Secrets that were others then, and stay as they are now."""


class Rota(TypedDict):
    """See Rota."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    channels: list[str]
    """In their order."""
    turn: NotRequired[str]
    """How long each is on call."""
    since: str
    """When the first began, on the zone's clock: 2026-12-21 09:00."""
    timezone: NotRequired[str]
    instead: NotRequired[dict[str, str]]
    """Who takes over on a day, such as 2026-12-24: ann."""


class RotaRequest(TypedDict):
    """See RotaRequest."""

    name: str
    namespace: NotRequired[str]
    channels: list[str]
    """In their order."""
    turn: NotRequired[str]
    """How long each is on call."""
    since: str
    """When the first began, on the zone's clock: 2026-12-21 09:00."""
    timezone: NotRequired[str]
    instead: NotRequired[dict[str, str]]
    """Who takes over on a day, such as 2026-12-24: ann."""


class RotaRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    channels: NotRequired[list[str] | None]
    turn: NotRequired[str | None]
    since: NotRequired[str | None]
    timezone: NotRequired[str | None]
    instead: NotRequired[dict[str, str | None] | None]


class Rule(TypedDict):
    """See Rule."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    on: NotRequired[
        list[
            Literal[
                "failed",
                "missed",
                "not_done",
                "long",
                "budget",
                "finding",
                "forecast",
                "alarm",
                "experiment",
            ]
        ]
    ]
    """What is reported; `finding` and `forecast` only where they are named. `not_done` goes by
    done_by, `long` by longer_than, `budget` by objective. `experiment` is for failures that
    a chaos experiment injected.
    """
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    after: NotRequired[int]
    """Failures in a row."""
    done_by: NotRequired[str]
    """When each day they must have run well."""
    probability: NotRequired[float]
    """Percent from which a `forecast` says it will be later."""
    longer_than: NotRequired[str]
    """How long a run may take, such as 30m."""
    objective: NotRequired[float]
    """Percent of 30 days' runs that must go well: 99.5."""
    quiet: NotRequired[str]
    """When nobody is told, such as 22:00-07:00; what lasts is told afterwards."""
    timezone: NotRequired[str]
    channels: NotRequired[list[str]]
    """Or rotas, as @NAME; if none is, those of `default` and of the jobs."""
    escalate_after: NotRequired[str]
    """Unless somebody answers in time."""
    escalate_to: NotRequired[list[str]]
    """Channels that hear of it then."""
    remind_every: NotRequired[str]
    """Repeat the notification until the incident is acknowledged: 4h."""
    enabled: NotRequired[bool]


class RuleAdvice(TypedDict):
    """What is odd about a rule: whatever a document says, it holds never, or always."""

    rule: str
    says: Literal["never", "always", "contradicts"]
    other: str
    """The rule that it contradicts."""


class RuleCount(TypedDict):
    """How many things break a rule."""

    rule: str
    denied: int


class RuleRequest(TypedDict):
    """See RuleRequest."""

    name: str
    namespace: NotRequired[str]
    on: NotRequired[
        list[
            Literal[
                "failed",
                "missed",
                "not_done",
                "long",
                "budget",
                "finding",
                "forecast",
                "alarm",
                "experiment",
            ]
        ]
    ]
    """What is reported; `finding` and `forecast` only where they are named. `not_done` goes by
    done_by, `long` by longer_than, `budget` by objective. `experiment` is for failures that
    a chaos experiment injected.
    """
    jobs: NotRequired[list[str]]
    """Names such as etl/*; without a /, of any namespace."""
    tags: NotRequired[list[str]]
    """Jobs with one of these, such as team:data."""
    after: NotRequired[int]
    """Failures in a row."""
    done_by: NotRequired[str]
    """When each day they must have run well."""
    probability: NotRequired[float]
    """Percent from which a `forecast` says it will be later."""
    longer_than: NotRequired[str]
    """How long a run may take, such as 30m."""
    objective: NotRequired[float]
    """Percent of 30 days' runs that must go well: 99.5."""
    quiet: NotRequired[str]
    """When nobody is told, such as 22:00-07:00; what lasts is told afterwards."""
    timezone: NotRequired[str]
    channels: NotRequired[list[str]]
    """Or rotas, as @NAME; if none is, those of `default` and of the jobs."""
    escalate_after: NotRequired[str]
    """Unless somebody answers in time."""
    escalate_to: NotRequired[list[str]]
    """Channels that hear of it then."""
    remind_every: NotRequired[str]
    """Repeat the notification until the incident is acknowledged: 4h."""
    enabled: NotRequired[bool]


class RuleRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    on: NotRequired[
        list[
            Literal[
                "failed",
                "missed",
                "not_done",
                "long",
                "budget",
                "finding",
                "forecast",
                "alarm",
                "experiment",
            ]
        ]
        | None
    ]
    jobs: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    after: NotRequired[int | None]
    done_by: NotRequired[str | None]
    probability: NotRequired[float | None]
    longer_than: NotRequired[str | None]
    objective: NotRequired[float | None]
    quiet: NotRequired[str | None]
    timezone: NotRequired[str | None]
    channels: NotRequired[list[str] | None]
    escalate_after: NotRequired[str | None]
    escalate_to: NotRequired[list[str] | None]
    remind_every: NotRequired[str | None]
    enabled: NotRequired[bool | None]


class RunInputs(TypedDict):
    """What a run is given."""

    inputs: NotRequired[dict[str, Any]]
    """Taken as `${{ inputs.NAME }}`."""


class Said(TypedDict):
    """The same, after one was added."""

    about: str
    comments: list[Comment]
    total: int
    not_reached: list[str]
    """Who was mentioned and has no channel."""


class Saving(TypedDict):
    """Advice about a job."""

    kind: str
    """retries, slot, size or needless."""
    job_id: str
    job_name: str
    namespace: str
    saves: float
    """What it would have saved in the days that were looked at."""
    words: str
    tested: str
    """How it did on a part of the past that it was not learned of."""


class Savings(TypedDict):
    """Advice, by what it saves."""

    currency: str
    days: int
    savings: list[Saving]
    total: int


class Scaler(TypedDict):
    """See Scaler."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    namespaces: NotRequired[list[str]]
    """Whose jobs the workers serve; * for all, and without any those of its own."""
    tags: NotRequired[list[str]]
    """Only jobs with one of these: pool:etl."""
    target: NotRequired[str]
    """Only jobs that call this, as the page Targets names it, such as etl.example.com:443."""
    strategy: NotRequired[Literal["predictive", "reactive", "scheduled", "cost_optimized"]]
    """What the number follows: the plan, and more where more runs than foreseen; what runs and
    waits; the plan alone; or the plan as far as it is worth its price.
    """
    runs_per_worker: NotRequired[int]
    """So many runs a worker takes at once."""
    min_workers: NotRequired[int]
    max_workers: NotRequired[int]
    wait: NotRequired[str]
    """How long a run may wait for a worker, up to 1h; short runs share one."""
    startup: NotRequired[str]
    """How long a worker takes to be there, up to 30m."""
    cooldown: NotRequired[str]
    """A worker is kept that is needed again within this time, up to 1h."""
    price: NotRequired[float]
    """Of a worker for an hour, for cost_optimized."""
    wait_price: NotRequired[float]
    """What it costs when a run waits for an hour, likewise."""
    connection: NotRequired[str]
    """Of the Kubernetes API, or of the server that is told. Without one, and without a url, the
    number is there for KEDA and for whoever asks.
    """
    workload: NotRequired[str]
    """What is scaled in Kubernetes, such as etl/deployments/worker."""
    url: NotRequired[str]
    """Where each new number is posted to; with a connection, a path at it."""
    enabled: NotRequired[bool]
    """Whether anybody is told."""
    description: NotRequired[str]


class ScalerRequest(TypedDict):
    """See ScalerRequest."""

    name: str
    namespace: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """Whose jobs the workers serve; * for all, and without any those of its own."""
    tags: NotRequired[list[str]]
    """Only jobs with one of these: pool:etl."""
    target: NotRequired[str]
    """Only jobs that call this, as the page Targets names it, such as etl.example.com:443."""
    strategy: NotRequired[Literal["predictive", "reactive", "scheduled", "cost_optimized"]]
    """What the number follows: the plan, and more where more runs than foreseen; what runs and
    waits; the plan alone; or the plan as far as it is worth its price.
    """
    runs_per_worker: NotRequired[int]
    """So many runs a worker takes at once."""
    min_workers: NotRequired[int]
    max_workers: NotRequired[int]
    wait: NotRequired[str]
    """How long a run may wait for a worker, up to 1h; short runs share one."""
    startup: NotRequired[str]
    """How long a worker takes to be there, up to 30m."""
    cooldown: NotRequired[str]
    """A worker is kept that is needed again within this time, up to 1h."""
    price: NotRequired[float]
    """Of a worker for an hour, for cost_optimized."""
    wait_price: NotRequired[float]
    """What it costs when a run waits for an hour, likewise."""
    connection: NotRequired[str]
    """Of the Kubernetes API, or of the server that is told. Without one, and without a url, the
    number is there for KEDA and for whoever asks.
    """
    workload: NotRequired[str]
    """What is scaled in Kubernetes, such as etl/deployments/worker."""
    url: NotRequired[str]
    """Where each new number is posted to; with a connection, a path at it."""
    enabled: NotRequired[bool]
    """Whether anybody is told."""
    description: NotRequired[str]


class ScalerRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    target: NotRequired[str | None]
    strategy: NotRequired[Literal["predictive", "reactive", "scheduled", "cost_optimized"] | None]
    runs_per_worker: NotRequired[int | None]
    min_workers: NotRequired[int | None]
    max_workers: NotRequired[int | None]
    wait: NotRequired[str | None]
    startup: NotRequired[str | None]
    cooldown: NotRequired[str | None]
    price: NotRequired[float | None]
    wait_price: NotRequired[float | None]
    connection: NotRequired[str | None]
    workload: NotRequired[str | None]
    url: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class ScalerStates(TypedDict):
    """All scalers."""

    scalers: list[ScalerStatus]
    total: int


class ScalerStatus(TypedDict):
    """How many workers a scaler asks for."""

    scaler: str
    state: str
    """asked, told, failing or off."""
    strategy: str
    workers: int
    """Asked for now."""
    planned: int
    needed: int
    """By the runs that are open."""
    told: int | None
    """What arrived last where it is sent, if it is."""
    told_at: str | None
    fault: str


class Schedule(TypedDict):
    """A schedule, as a job has it."""

    schedule: str
    timezone: NotRequired[str]


class Schema(TypedDict):
    """See Schema."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    event_types: list[str]
    """Events of these types, such as com.example.order.*."""
    definition: dict[str, Any]
    """A JSON Schema of their `data`, such as {type: object, required: [total]}."""
    description: NotRequired[str]


class SchemaRequest(TypedDict):
    """See SchemaRequest."""

    name: str
    event_types: list[str]
    """Events of these types, such as com.example.order.*."""
    definition: dict[str, Any]
    """A JSON Schema of their `data`, such as {type: object, required: [total]}."""
    description: NotRequired[str]


class SchemaRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    event_types: NotRequired[list[str] | None]
    definition: NotRequired[dict[str, Any] | None]
    description: NotRequired[str | None]


class SearchFilter(TypedDict):
    """What the question was taken to ask for."""

    key: Literal["kind", "state", "rhythm", "namespace", "team", "tag", "target", "since"]
    value: str
    text: str
    """As people read it."""
    without: str
    """The question without it."""


class SearchResult(TypedDict):
    """One thing that can be opened: `page` of the console with `params`."""

    kind: Literal["job", "workflow", "execution", "finding", "template", "manual", "page", "action"]
    title: str
    detail: str
    page: str
    params: dict[str, str]
    score: float


class Secret(TypedDict):
    """See Secret."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    value: NotRequired[str]
    description: NotRequired[str]
    hosts: NotRequired[list[str]]
    """Where it may be sent, such as api.example.com, *.example.com or 10.0.0.1:8443; anywhere
    if none is named.
    """


class SecretRequest(TypedDict):
    """See SecretRequest."""

    name: str
    namespace: NotRequired[str]
    value: str
    """Written, and never shown."""
    description: NotRequired[str]
    hosts: NotRequired[list[str]]
    """Where it may be sent, such as api.example.com, *.example.com or 10.0.0.1:8443; anywhere
    if none is named.
    """


class SecretRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    value: NotRequired[str | None]
    description: NotRequired[str | None]
    hosts: NotRequired[list[str] | None]


class Semaphore(TypedDict):
    """See Semaphore."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    permits: NotRequired[int]
    """How many runs; 1 lets them run one by one."""
    description: NotRequired[str]


class SemaphoreRequest(TypedDict):
    """See SemaphoreRequest."""

    name: str
    namespace: NotRequired[str]
    permits: NotRequired[int]
    """How many runs; 1 lets them run one by one."""
    description: NotRequired[str]


class SemaphoreRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    permits: NotRequired[int | None]
    description: NotRequired[str | None]


class SemaphoreUse(TypedDict):
    """A semaphore; `holders` and `line` have the first few that the caller may see."""

    namespace: str
    name: str
    description: str
    permits: int
    taken: int
    waiting: int
    holders: list[PlacedRun]
    line: list[PlacedRun]


class SemaphoresUse(TypedDict):
    """All semaphores, by namespace and name."""

    semaphores: list[SemaphoreUse]
    total: int


class SendRequest(TypedDict):
    """Where a capture is sent, and what differs from it."""

    url: str
    method: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None]]
    """Others stay; null leaves one out."""
    body: NotRequired[str | None]
    """Another body; else the bytes that came."""
    sign: NotRequired[
        Literal["github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"]
        | None
    ]
    """Sign it anew as this sender does."""
    secret: NotRequired[str | None]
    """By which; else by the secret of the bin."""


class Sent(TypedDict):
    """That a channel took a message."""

    channel: str
    delivered: bool


class SentMessage(TypedDict):
    """What a channel was sent of an incident."""

    id: str
    channel: str
    """As namespace/name."""
    event: Literal["opened", "updated", "reminder", "escalated", "resolved"]
    state: Literal["waiting", "delivered", "undelivered"]
    made_at: str
    delivered_at: str | None
    attempts: int
    error: str
    """Why the last attempt failed."""


class Sentence(TypedDict):
    """What somebody wants, such as "call https://example.com/run every weekday at 9am"."""

    input: str
    timezone: NotRequired[str]
    """By whose clock, where the sentence names none."""
    namespace: NotRequired[str]
    """Where a job is whose namespace is not said."""


class SetBack(TypedDict):
    """A time that was set back."""

    seconds: float
    """By how much the log's time was ahead."""


class SharedDocuments(TypedDict):
    """Documents as they are in this region."""

    documents: list[list[Any]]
    """A thing, its edits and document, a generation."""
    unknown: list[str]
    """What this region does not share right now."""


class SignatureDiagnosis(TypedDict):
    """Whether a capture is signed, as it was checked when it came, and else why not."""

    sender: str
    title: str
    signed: bool
    reasons: list[DiagnosisReason]
    expected: str | None
    """Its right signature, where you gave the secret."""
    age_s: int | None
    """How old its signature was when it came."""


class SignedHead(TypedDict):
    """The root over the first `size` records, signed by the cluster; all in hexadecimal."""

    size: int
    root: str
    signed_at: str
    key: str
    """The public Ed25519 key."""
    fingerprint: str
    signature: str
    """Of a TreeHeadSignature as in RFC 6962."""


class Sql(TypedDict):
    """A statement, and the values that go with it."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    statement: str
    """One statement, such as CALL clean_up(:days). Of each run it can name :execution_id,
    :job_id, :attempt, :scheduled_time, :traceparent.
    """
    parameters: NotRequired[dict[str, Any]]
    """Values by their names: days stands for :days. They are sent apart from the statement. A
    null is sent as NULL.
    """
    search_path: NotRequired[str]
    """Schemas of PostgreSQL, with commas between them."""
    read_only: NotRequired[bool]
    """Have the server refuse to change anything."""


class SqlCancelled(TypedDict):
    """A query whose process was killed."""

    id: str
    cancelled: bool


class SqlPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    statement: NotRequired[str | None]
    parameters: NotRequired[dict[str, Any] | None]
    search_path: NotRequired[str | None]
    read_only: NotRequired[bool | None]


class SqlQuestion(TypedDict):
    """Read-only SQL; `limit` rows at most. `parameters` gives each `$name` a value."""

    sql: str
    limit: NotRequired[int]
    parameters: NotRequired[dict[str, Any]]
    id: NotRequired[str]
    explain: NotRequired[bool]
    analyze: NotRequired[bool]


class SqlRows(TypedDict):
    """The rows of an answer, as of `as_of`; or the plan, where that was asked."""

    id: str
    columns: list[dict[str, str]]
    rows: list[list[Any]]
    row_count: int
    truncated: bool
    elapsed_ms: float
    as_of: str | None
    plan: NotRequired[dict[str, Any] | None]


class SqlRunning(TypedDict):
    """The queries that a node is answering."""

    queries: list[dict[str, Any]]
    total: int


class SqlSchema(TypedDict):
    """The tables that SQL can rely on; with `facts` also what stands in them."""

    tables: list[dict[str, Any]]


class Ssh(TypedDict):
    """A line for the shell of a user on another host."""

    connection: NotRequired[str]
    """The name of a connection, which says where the server is."""
    url: NotRequired[str]
    """Where the server is, if no connection says it; a password in it is written as
    ${secret:NAME}.
    """
    run: str
    """Given to the shell as it stands; it may have several lines."""
    directory: NotRequired[str]
    """Where it begins; if left out, the user's home."""
    env: NotRequired[dict[str, str]]
    """Its environment. A secret is written as ${secret:NAME}."""
    input: NotRequired[str]
    """What it reads from standard input."""
    shell: NotRequired[str]
    """Run with -c."""
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """How many bytes of what it writes are kept, from the beginning and the end."""


class SshPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    run: NotRequired[str | None]
    directory: NotRequired[str | None]
    env: NotRequired[dict[str, str | None] | None]
    input: NotRequired[str | None]
    shell: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]


class SsoBinding(TypedDict):
    """The account at the identity provider that a user is bound to."""

    issuer: str
    subject: str
    groups: list[str]
    """The groups last presented that give a role."""


class Statement(TypedDict):
    """The SQL that answers a question, to be read, changed and run; it was not run."""

    provider: str
    """`grammar`, `saved`, or the language model that wrote it."""
    sql: str
    query: str
    """The saved query that it is; empty for none."""
    message: str
    """What is unclear; empty where nothing is."""
    choices: list[str]
    """Phrases that answer it, in place of the unclear words."""


class Step(TypedDict):
    """A recorded moment of an attempt."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]


class StepAnswer(TypedDict):
    """What somebody says of a step."""

    note: NotRequired[str]


class StepOf(TypedDict):
    """The run of a workflow, and which of its steps."""

    run_id: str
    step: str


class StepPlan(TypedDict):
    """When a step will run; `usual_ms` is null where nothing is known of it."""

    begins: str
    ends: str
    usual_ms: float | None
    spare_ms: float
    """How much longer it may take before the end moves."""
    critical: bool


class Subscription(TypedDict):
    """See Subscription."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    event_types: list[str]
    """Of which types, such as com.example.order.*; the cluster's own begin with chronos., such
    as chronos.job.failed.
    """
    filter: NotRequired[str]
    """Which of them, in CEL: event.data.total > 100."""
    namespaces: NotRequired[list[str]]
    """Whose runs and findings, where these are wanted; * for all and the cluster, and without
    any those of its own.
    """
    key: NotRequired[str]
    """Events for which this is equal arrive one after the other, such as event.data.customer.
    Without it, several arrive at once.
    """
    url: NotRequired[str]
    """Where each event is posted to."""
    secret: NotRequired[str]
    connection: NotRequired[str]
    """Or a server: Kafka, NATS, RabbitMQ, Redis, MQTT, or HTTP with a login."""
    topic: NotRequired[str]
    """Where to there: a topic (Kafka, MQTT), a subject (NATS), a queue (RabbitMQ), a stream
    (Redis) or a path, such as /events (HTTP).
    """
    retries: NotRequired[int]
    """So often an event is sent again that is refused, before it is given up."""
    enabled: NotRequired[bool]
    """While it is off, events wait for it in the history."""
    description: NotRequired[str]


class SubscriptionRequest(TypedDict):
    """See SubscriptionRequest."""

    name: str
    namespace: NotRequired[str]
    event_types: list[str]
    """Of which types, such as com.example.order.*; the cluster's own begin with chronos., such
    as chronos.job.failed.
    """
    filter: NotRequired[str]
    """Which of them, in CEL: event.data.total > 100."""
    namespaces: NotRequired[list[str]]
    """Whose runs and findings, where these are wanted; * for all and the cluster, and without
    any those of its own.
    """
    key: NotRequired[str]
    """Events for which this is equal arrive one after the other, such as event.data.customer.
    Without it, several arrive at once.
    """
    url: NotRequired[str]
    """Where each event is posted to."""
    secret: NotRequired[str]
    """By which what is posted is signed, as in Standard Webhooks: whsec_ and a key in base64."""
    connection: NotRequired[str]
    """Or a server: Kafka, NATS, RabbitMQ, Redis, MQTT, or HTTP with a login."""
    topic: NotRequired[str]
    """Where to there: a topic (Kafka, MQTT), a subject (NATS), a queue (RabbitMQ), a stream
    (Redis) or a path, such as /events (HTTP).
    """
    retries: NotRequired[int]
    """So often an event is sent again that is refused, before it is given up."""
    enabled: NotRequired[bool]
    """While it is off, events wait for it in the history."""
    description: NotRequired[str]


class SubscriptionRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    event_types: NotRequired[list[str] | None]
    filter: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    key: NotRequired[str | None]
    url: NotRequired[str | None]
    secret: NotRequired[str | None]
    connection: NotRequired[str | None]
    topic: NotRequired[str | None]
    retries: NotRequired[int | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class SubscriptionState(TypedDict):
    """How far events were delivered."""

    subscription: str
    """As namespace/name."""
    state: str
    """delivered, behind, failing or off."""
    waits_since: str | None
    """When the oldest event happened that waits."""
    lag_s: float
    """How long ago that was."""
    fault: str
    """Why nothing can be delivered now."""
    again: bool
    """Whether events that were given up are being sent again."""


class SubscriptionStates(TypedDict):
    """How far events were delivered to each."""

    subscriptions: list[SubscriptionState]
    total: int


class SubscriptionStatus(TypedDict):
    """The same, and the events that were given up, the newest first."""

    subscription: str
    """As namespace/name."""
    state: str
    """delivered, behind, failing or off."""
    waits_since: str | None
    """When the oldest event happened that waits."""
    lag_s: float
    """How long ago that was."""
    fault: str
    """Why nothing can be delivered now."""
    again: bool
    """Whether events that were given up are being sent again."""
    undelivered: list[GivenUp]


class Suggested(TypedDict):
    """Schedules for a kind of work, the usual one first."""

    kind: str
    timezone: str
    days: int
    fullest_minute: int
    """The starts of the fullest minute of the day."""
    suggestions: list[Suggestion]


class Suggestion(TypedDict):
    """A schedule; `starts` counts the runs of other jobs at its minutes in the last `days`."""

    description: str
    schedule: str
    use_case: str
    starts: int


class Summary(TypedDict):
    """Milliseconds over all scheduled runs that began; quantiles are exact."""

    count: int
    mean: float | None
    deviation: float | None
    p50: float | None
    p90: float | None
    p95: float | None
    p99: float | None
    max: float | None


SwitchRequest = TypedDict(
    "SwitchRequest",
    {
        "target": "str",
        "reason": "NotRequired[str]",
        "for": "NotRequired[str | None]",
        "until": "NotRequired[str | None]",
    },
)
"""What somebody says of a target; it ends after an hour if nothing else is said."""


class Switched(TypedDict):
    """A target that somebody switched."""

    target: str
    state: Literal["closed", "open"]
    reason: str
    by: str
    until: str


class Sync(TypedDict):
    """What is asked of a repository."""

    agreed: NotRequired[str]
    """The commit whose removals somebody has agreed to."""


class Target(TypedDict):
    """See Target."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    address: str
    """As the page Targets names it, such as api.example.com:443, or a connection as
    namespace/name. Without a port all of the host's are meant; * stands for any text. The
    longest that fits holds, for each target by itself.
    """
    rate: NotRequired[str]
    """Attempts at most, such as 10/s or 600/m."""
    concurrency: NotRequired[int]
    """Attempts at once; 0: as many as a node allows."""
    breaker: NotRequired[bool]
    """Whether runs wait while it does not answer."""
    errors: NotRequired[float]
    """Percent of its jobs that must fail for that, within 60s."""
    slow_after: NotRequired[str]
    """An answer that takes longer counts as none, such as 10s."""
    probes: NotRequired[int]
    """So many runs try whether it is well again."""
    retries: NotRequired[float]
    """Percent of its attempts that may be retries."""
    wait: NotRequired[str]
    """So long a run waits for it at most."""
    description: NotRequired[str]


class TargetRequest(TypedDict):
    """See TargetRequest."""

    name: str
    address: str
    """As the page Targets names it, such as api.example.com:443, or a connection as
    namespace/name. Without a port all of the host's are meant; * stands for any text. The
    longest that fits holds, for each target by itself.
    """
    rate: NotRequired[str]
    """Attempts at most, such as 10/s or 600/m."""
    concurrency: NotRequired[int]
    """Attempts at once; 0: as many as a node allows."""
    breaker: NotRequired[bool]
    """Whether runs wait while it does not answer."""
    errors: NotRequired[float]
    """Percent of its jobs that must fail for that, within 60s."""
    slow_after: NotRequired[str]
    """An answer that takes longer counts as none, such as 10s."""
    probes: NotRequired[int]
    """So many runs try whether it is well again."""
    retries: NotRequired[float]
    """Percent of its attempts that may be retries."""
    wait: NotRequired[str]
    """So long a run waits for it at most."""
    description: NotRequired[str]


class TargetRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    address: NotRequired[str | None]
    rate: NotRequired[str | None]
    concurrency: NotRequired[int | None]
    breaker: NotRequired[bool | None]
    errors: NotRequired[float | None]
    slow_after: NotRequired[str | None]
    probes: NotRequired[int | None]
    retries: NotRequired[float | None]
    wait: NotRequired[str | None]
    description: NotRequired[str | None]


class TargetUse(TypedDict):
    """A target; calls, errors and lengths are of the last 15 minutes."""

    target: str
    """Host and port, a server, or a connection."""
    state: Literal["closed", "open", "half-open"]
    """While it is open, runs wait for it; half-open, some try it."""
    reason: str
    by: str
    """Who switched it; empty where the cluster did."""
    since: str | None
    until: str | None
    calls: int
    """Attempts that ended."""
    failed: int
    error_rate: float | None
    p50_ms: float | None
    """Within a tenth."""
    p99_ms: float | None
    running: int
    waiting: int
    """Runs that wait until it takes them."""
    jobs: list[str]
    """Some of those that call it; all, where one is asked for."""
    jobs_total: int


class TargetsUse(TypedDict):
    """Those that are open first, then by how much they are called."""

    targets: list[TargetUse]
    total: int


class Team(TypedDict):
    """See Team."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    title: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """What the team works in."""
    members: NotRequired[dict[str, str]]
    """People by name, each with a role."""
    groups: NotRequired[dict[str, str]]
    """Groups of the identity provider, each with a role."""


class TeamRequest(TypedDict):
    """See TeamRequest."""

    name: str
    title: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """What the team works in."""
    members: NotRequired[dict[str, str]]
    """People by name, each with a role."""
    groups: NotRequired[dict[str, str]]
    """Groups of the identity provider, each with a role."""


class TeamRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    title: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    members: NotRequired[dict[str, str | None] | None]
    groups: NotRequired[dict[str, str | None] | None]


class TemplateCard(TypedDict):
    """A template as a list shows it; `namespace` is null of a built-in one."""

    category: str
    name: str
    version: str
    title: str
    description: str
    icon: str
    tags: list[str]
    namespace: str | None
    built_in: bool


class TemplateChange(TypedDict):
    """A field that the job or the template changed since the job was made; secrets hidden."""

    field: str
    base: Any
    mine: Any
    theirs: Any
    result: Any
    kind: Literal["updated", "kept", "agreed", "conflict"]


class TemplateDetail(TypedDict):
    """A template with all its versions, newest first."""

    category: str
    """One of backup, monitoring, notification, data-pipeline, maintenance, security,
    integration, reporting.
    """
    name: str
    """Small letters, digits and -; also the job's default name."""
    version: str
    """Three numbers, quoted; what is published never changes."""
    title: str
    description: NotRequired[str]
    icon: NotRequired[str]
    """The name of a Material symbol."""
    tags: NotRequired[list[str]]
    changes: NotRequired[str]
    """What this version brings."""
    documentation: NotRequired[str]
    """An https:// address."""
    variables: NotRequired[dict[str, TemplateVariable]]
    """The gaps, at most 40."""
    job: dict[str, Any]
    """A job's document with {{variable}} in its texts."""
    namespace: str | None
    built_in: bool
    versions: list[TemplateVersion]


class TemplateDocument(TypedDict):
    """What a person writes of a template; `job` is a job's document with `{{variable}}` in it."""

    category: str
    """One of backup, monitoring, notification, data-pipeline, maintenance, security,
    integration, reporting.
    """
    name: str
    """Small letters, digits and -; also the job's default name."""
    version: str
    """Three numbers, quoted; what is published never changes."""
    title: str
    description: NotRequired[str]
    icon: NotRequired[str]
    """The name of a Material symbol."""
    tags: NotRequired[list[str]]
    changes: NotRequired[str]
    """What this version brings."""
    documentation: NotRequired[str]
    """An https:// address."""
    variables: NotRequired[dict[str, TemplateVariable]]
    """The gaps, at most 40."""
    job: dict[str, Any]
    """A job's document with {{variable}} in its texts."""


class TemplateInstance(TypedDict):
    """A job that was made from a template."""

    job_id: str
    job_name: str
    namespace: str
    enabled: bool
    template: str
    title: str
    version: str
    latest_version: str
    state: Literal["current", "upgradable", "version_unknown", "gone"]
    values: dict[str, str]


class TemplateInstances(TypedDict):
    """All jobs that were made from templates."""

    instances: list[TemplateInstance]
    total: int
    upgradable: int


class TemplatePreview(TypedDict):
    """The job that values would make, secrets hidden, and when it would run."""

    job: dict[str, Any]
    words: str
    next: list[Fire]
    name_taken: bool


class TemplateRequest(TypedDict):
    """Values for a template's variables, and where the job shall be."""

    values: NotRequired[dict[str, Any]]
    name: NotRequired[str]
    namespace: NotRequired[str]
    enabled: NotRequired[bool | None]
    version: NotRequired[str]


class TemplateUpgrade(TypedDict):
    """What an upgrade does: the three-way difference, open conflicts, and values it needs."""

    job: Job
    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    changes: list[TemplateChange]
    conflicts: list[str]
    needs: list[dict[str, Any]]


class TemplateVariable(TypedDict):
    """A gap in a template's job, and what may stand in it."""

    type: NotRequired[
        Literal["string", "integer", "boolean", "enum", "url", "cron", "duration", "secret"]
    ]
    """A string has at most 4,096 characters, a url loses a slash at its end, a secret is one
    line and shown nowhere.
    """
    title: NotRequired[str]
    description: NotRequired[str]
    required: NotRequired[bool]
    default: NotRequired[Any]
    """Without one, what is not required is empty, 0 or false."""
    example: NotRequired[Any]
    pattern: NotRequired[str]
    """A regular expression for the whole text."""
    min: NotRequired[int | str | None]
    """Of an integer or a duration; of other texts, of their length."""
    max: NotRequired[int | str | None]
    """Of an integer or a duration; of other texts, of their length."""
    choices: NotRequired[list[str | int]]
    """The only values; an enum needs them."""


class TemplateVersion(TypedDict):
    """A version of a template, and what is new in it."""

    version: str
    changes: str
    published_at: str | None
    published_by: str


class TemplateWithdrawn(TypedDict):
    """A template that is gone, or one version of it."""

    template: str
    namespace: str
    version: str


class Templates(TypedDict):
    """Templates, and how many of the search each category has."""

    templates: list[TemplateCard]
    total: int
    categories: dict[str, int]


class TestRequest(TypedDict):
    """A request to try."""

    url: str
    namespace: NotRequired[str]
    """What its jobs may call, may be called."""
    method: NotRequired[str]
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    timeout: NotRequired[int]
    """In nanoseconds, up to 5 minutes."""
    follow_redirects: NotRequired[bool]


class TestResponse(TypedDict):
    """What a request came to; times are in nanoseconds."""

    id: str
    status_code: int
    """0 where nothing was answered."""
    headers: dict[str, str]
    body: str
    """Its first 4 KiB."""
    body_size: int
    content_type: str
    duration: int
    dns_time: int
    connect_time: int
    tls_time: int
    first_byte_time: int
    success: bool
    error: str
    timestamp: str
    request_echo: dict[str, Any]
    """What was sent, credentials hidden."""


class Things(TypedDict):
    """Which documents are wanted."""

    things: list[str]
    """Such as job/default/backup; at most 500."""


class TimeSlot(TypedDict):
    """An hour of the day in the job's zone; `score` is 0 to 1, `load` in starts a minute."""

    hour: int
    score: float
    success_rate: float
    success_low: float
    runs: int
    failures: int
    duration_ms: float | None
    lateness_ms: float | None
    load: float


class Timeline(TypedDict):
    """A window in lanes of marks."""

    since: str
    until: str
    now: str
    by: str
    lanes: list[Lane]
    lanes_total: int
    open_more: int


class ToPlan(TypedDict):
    """A job's document; with `job`, the fields of that job that would change."""

    document: dict[str, Any]
    job: NotRequired[str]
    """Its id, or namespace/name."""


class TracesStatus(TypedDict):
    """Where traces go, and of how many attempts since the node started."""

    to: str
    sent: int
    dropped: int


class Training(TypedDict):
    """What to train: a job's models, or all."""

    job: NotRequired[str | None]
    """Id, or namespace/name; leave out for all."""


class TrainingAsked(TypedDict):
    """A training that waits for the leader."""

    job_id: str
    requested_at: str


class Transfer(TypedDict):
    """Who should lead next; null lets the cluster choose."""

    to: NotRequired[str | None]


TransferRequest = TypedDict(
    "TransferRequest",
    {
        "to": "str",
        "resources": "NotRequired[list[str]]",
        "from": "NotRequired[str]",
    },
)
"""Which jobs and resources get a new owner. Give either `resources` or `from`."""


class Transferred(TypedDict):
    """A transfer that was asked for; the cluster status tells when it is done."""

    requested: str | None
    leader: str | None


class Trial(TypedDict):
    """A new version that takes a share of the fires; the one `before` takes the rest."""

    version: int
    before: int
    percent: int


class TrialFault(TypedDict):
    """What was broken, and from when to when."""

    since: str | None
    until: str | None
    """When it ended, or will at the latest."""
    text: str


class TrialNote(TypedDict):
    """What happened."""

    at: str | None
    text: str


class TrialPoint(TypedDict):
    """How the runs went that were due in one stretch of time."""

    time: str
    runs: int
    failed: int
    missed: int
    skipped: int
    late_ms: float
    """How late the latest of them began."""


class TrialRuns(TypedDict):
    """The outcomes of the runs that were due in a period."""

    runs: int
    """Runs that succeeded or failed."""
    failed: int
    """Runs that failed for good."""
    missed: int
    """Fire times that nobody could decide in time."""
    skipped: int
    """Runs that were skipped or cancelled; they count as failed."""
    unrecorded: int
    """Scheduled times of which there is no record."""
    open: int
    """Runs that have not started or not finished."""
    excluded: int
    """Scheduled times that a pause, a policy or a placement kept from running."""
    retried: int
    """Runs that needed more than one attempt."""
    late_ms: float
    """99 of 100 began at most so late."""


class Trigger(TypedDict):
    """See Trigger."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    namespace: str
    job: str
    """Whose runs it starts. Its request may have `${{ event.data.id }}`."""
    event_types: NotRequired[list[str]]
    """Events of these types, such as com.example.order.*; without any, of all."""
    filter: NotRequired[str]
    """Which of them, in CEL: event.data.total > 100 && event.source == '/shop'."""
    key: NotRequired[str]
    """Only events for which this is equal are gathered together, such as event.data.customer."""
    debounce: NotRequired[str]
    """Start once none came for so long, with all that came."""
    batch: NotRequired[int]
    """Start as soon as there are so many."""
    within: NotRequired[str]
    """Start so long after the first at the latest, however many."""
    throttle: NotRequired[str]
    """So long between two runs; what comes meanwhile starts the next."""
    sequence: NotRequired[list[str]]
    """Start once such events came one after the other, within that time: event.type == 'a',
    event.type == 'b'.
    """
    without: NotRequired[str]
    """Such an event calls the sequence off; so it starts when `within` is over."""
    between: NotRequired[str]
    """Only at that time of day, such as 02:00-03:00; else it waits for it."""
    timezone: NotRequired[str]
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who calls this trigger's own address, /hooks/NAMESPACE/NAME; token: whoever shows the
    secret as a bearer token. Then it takes no other events.
    """
    secret: NotRequired[str]
    files: NotRequired[str]
    """Files that appear, such as /data/in/*.csv, in a folder that the nodes' settings name.
    Then it takes no other events.
    """
    settle: NotRequired[str]
    """How long a file must stay unchanged before it counts as complete, such as 30s. The
    default is about a second.
    """
    connection: NotRequired[str]
    """The server whose messages it reads: Kafka, NATS, RabbitMQ, Redis, MQTT or S3. Then it
    takes no other events.
    """
    topic: NotRequired[str]
    """What is read there: a topic (Kafka, MQTT), a subject (NATS), a queue (RabbitMQ), a stream
    (Redis), or objects, such as bucket/in/*.csv (S3).
    """
    silence: NotRequired[str]
    """Raise an alarm once no event came for so long."""
    enabled: NotRequired[bool]
    description: NotRequired[str]
    unwatched: bool
    """Whether this node may not look for its files."""


class TriggerEvent(TypedDict):
    """An event that a trigger took, or looked at and left."""

    at: str
    id: str
    source: str
    type: str
    key: str
    """By which it belongs together with others."""
    execution_id: str
    """Its run; empty if it was left."""
    state: str
    """That of the run, waiting before there is one, or left."""
    reason: str
    """Why it was left."""
    event: dict[str, Any]
    """Without its data, where that is large."""


class TriggerEvents(TypedDict):
    """The latest events of a trigger, the newest first."""

    events: list[TriggerEvent]
    total: int


class TriggerRequest(TypedDict):
    """See TriggerRequest."""

    name: str
    namespace: NotRequired[str]
    job: str
    """Whose runs it starts. Its request may have `${{ event.data.id }}`."""
    event_types: NotRequired[list[str]]
    """Events of these types, such as com.example.order.*; without any, of all."""
    filter: NotRequired[str]
    """Which of them, in CEL: event.data.total > 100 && event.source == '/shop'."""
    key: NotRequired[str]
    """Only events for which this is equal are gathered together, such as event.data.customer."""
    debounce: NotRequired[str]
    """Start once none came for so long, with all that came."""
    batch: NotRequired[int]
    """Start as soon as there are so many."""
    within: NotRequired[str]
    """Start so long after the first at the latest, however many."""
    throttle: NotRequired[str]
    """So long between two runs; what comes meanwhile starts the next."""
    sequence: NotRequired[list[str]]
    """Start once such events came one after the other, within that time: event.type == 'a',
    event.type == 'b'.
    """
    without: NotRequired[str]
    """Such an event calls the sequence off; so it starts when `within` is over."""
    between: NotRequired[str]
    """Only at that time of day, such as 02:00-03:00; else it waits for it."""
    timezone: NotRequired[str]
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """Who calls this trigger's own address, /hooks/NAMESPACE/NAME; token: whoever shows the
    secret as a bearer token. Then it takes no other events.
    """
    secret: NotRequired[str]
    """By which the webhook is signed; as its sender has it."""
    files: NotRequired[str]
    """Files that appear, such as /data/in/*.csv, in a folder that the nodes' settings name.
    Then it takes no other events.
    """
    settle: NotRequired[str]
    """How long a file must stay unchanged before it counts as complete, such as 30s. The
    default is about a second.
    """
    connection: NotRequired[str]
    """The server whose messages it reads: Kafka, NATS, RabbitMQ, Redis, MQTT or S3. Then it
    takes no other events.
    """
    topic: NotRequired[str]
    """What is read there: a topic (Kafka, MQTT), a subject (NATS), a queue (RabbitMQ), a stream
    (Redis), or objects, such as bucket/in/*.csv (S3).
    """
    silence: NotRequired[str]
    """Raise an alarm once no event came for so long."""
    enabled: NotRequired[bool]
    description: NotRequired[str]


class TriggerRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    job: NotRequired[str | None]
    event_types: NotRequired[list[str] | None]
    filter: NotRequired[str | None]
    key: NotRequired[str | None]
    debounce: NotRequired[str | None]
    batch: NotRequired[int | None]
    within: NotRequired[str | None]
    throttle: NotRequired[str | None]
    sequence: NotRequired[list[str] | None]
    without: NotRequired[str | None]
    between: NotRequired[str | None]
    timezone: NotRequired[str | None]
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
        | None
    ]
    secret: NotRequired[str | None]
    files: NotRequired[str | None]
    settle: NotRequired[str | None]
    connection: NotRequired[str | None]
    topic: NotRequired[str | None]
    silence: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class TriggerSource(TypedDict):
    """How the source of a trigger does."""

    trigger: str
    """As namespace/name."""
    up: bool | None
    """Whether its server can be read; null where it has none."""
    fault: str
    """Why it cannot be read."""
    lag: int | None
    """How many messages wait there, if the server says it."""
    silent: str
    """No event came for so long, which is its `silence`."""


class TriggerSources(TypedDict):
    """The sources of triggers that read a server, or to which nothing comes."""

    sources: list[TriggerSource]
    total: int


class Trouble(TypedDict):
    """What fails: a job, or an error alone."""

    job_id: NotRequired[str]
    """An id, or namespace/name."""
    error_type: NotRequired[str]
    error_message: NotRequired[str]
    status_code: NotRequired[int]


class TurnedCapture(TypedDict):
    """What a capture became."""

    text: str
    document: dict[str, Any] | None
    """Where it is one, as applied."""
    left_out: list[str]
    """Headers with credentials, which are to be added."""


class UnknownField(TypedDict):
    """A field that nothing of the policy's type has."""

    field: str
    hint: str


class UnknownKind(TypedDict):
    """A kind that only newer nodes know."""

    name: str
    total: int


class UpgradeOrder(TypedDict):
    """Which clusters may be upgraded now, and what the others wait for."""

    version: str
    next: list[str]
    done: bool
    """Whether all have the version, and have proven themselves."""
    clusters: list[ClusterPart]


class UpgradeRequest(TypedDict):
    """Which version, values that change or are asked for, and who wins a conflict (`*`: all)."""

    version: NotRequired[str]
    values: NotRequired[dict[str, Any]]
    dry_run: NotRequired[bool]
    resolve: NotRequired[dict[str, Literal["mine", "theirs"]]]


class User(TypedDict):
    """See User."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    title: NotRequired[str]
    """The name in full."""
    email: NotRequired[str]
    roles: NotRequired[list[str]]
    """Such as viewer, developer or an own role."""
    namespaces: NotRequired[list[str]]
    """Where they hold; everywhere if none is."""
    certificate: NotRequired[str]
    """Who shows it needs no key: its common name, one of its other names (DNS, e-mail, URI), or
    its SHA-256.
    """
    chat: NotRequired[list[str]]
    """From which accounts they command Chronos, such as slack:T0123/U0456. The chat tells who
    is not known there what to write here.
    """
    sso_subject: NotRequired[str]
    """The user's ID at the identity provider. If it is empty, the user is bound to the ID that
    first logs in with this name.
    """
    sso_binding_version: NotRequired[int]
    """Increase it to reset the binding, so that the next login with this name is bound."""
    enabled: NotRequired[bool]
    has_password: bool
    """Whether it is a local account."""
    sso_binding: SsoBinding | None
    """Null until the first SSO login."""


class UserRequest(TypedDict):
    """See UserRequest."""

    name: str
    title: NotRequired[str]
    """The name in full."""
    email: NotRequired[str]
    roles: NotRequired[list[str]]
    """Such as viewer, developer or an own role."""
    namespaces: NotRequired[list[str]]
    """Where they hold; everywhere if none is."""
    certificate: NotRequired[str]
    """Who shows it needs no key: its common name, one of its other names (DNS, e-mail, URI), or
    its SHA-256.
    """
    chat: NotRequired[list[str]]
    """From which accounts they command Chronos, such as slack:T0123/U0456. The chat tells who
    is not known there what to write here.
    """
    sso_subject: NotRequired[str]
    """The user's ID at the identity provider. If it is empty, the user is bound to the ID that
    first logs in with this name.
    """
    sso_binding_version: NotRequired[int]
    """Increase it to reset the binding, so that the next login with this name is bound."""
    enabled: NotRequired[bool]


class UserRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    title: NotRequired[str | None]
    email: NotRequired[str | None]
    roles: NotRequired[list[str] | None]
    namespaces: NotRequired[list[str] | None]
    certificate: NotRequired[str | None]
    chat: NotRequired[list[str] | None]
    sso_subject: NotRequired[str | None]
    sso_binding_version: NotRequired[int | None]
    enabled: NotRequired[bool | None]


class Vault(TypedDict):
    """See Vault."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who wrote each field last."""
    used_by: list[str]
    """Jobs as namespace/name, others as kind/namespace/name."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    name: str
    provider: Literal["vault", "aws", "google", "azure", "kubernetes"]
    """vault: HashiCorp Vault or OpenBao. aws: Secrets Manager. google: Secret Manager. azure:
    Key Vault. kubernetes: its Secrets.
    """
    url: NotRequired[str]
    """Such as https://vault.example.com:8200 or https://NAME.vault.azure.net; the others have
    one of their own.
    """
    auth: NotRequired[Literal["token", "approle", "kubernetes"]]
    """How to log in. approle (vault): username is the role id, password the secret id.
    kubernetes (vault, aws): username is the role, of aws its ARN, and password the token of
    a service account.
    """
    username: NotRequired[str]
    """Who logs in: a role (vault), an access key id (aws), a client id (azure)."""
    password: NotRequired[str]
    mount: NotRequired[str]
    """Where the way to log in is mounted (vault), if not under its own name."""
    vault_namespace: NotRequired[str]
    """Within HashiCorp Vault or OpenBao, such as admin."""
    region: NotRequired[str]
    """Such as eu-west-1 (aws)."""
    project: NotRequired[str]
    """Whose secrets (google)."""
    ca: NotRequired[str]
    """Authorities that are trusted besides, as PEM."""
    namespaces: NotRequired[list[str]]
    """Whose jobs may name its secrets; all if none is named."""
    hosts: NotRequired[list[str]]
    """Where its secrets may be sent, as of a secret; anywhere if none is named."""
    refresh: NotRequired[str]
    """It is asked again for what is older than this."""
    keep: NotRequired[str]
    """So much longer the last value serves while the store does not answer."""
    description: NotRequired[str]
    """What is there."""


class VaultAnswer(TypedDict):
    """What came of asking a vault."""

    vault: str
    node: str
    took_ms: float
    fault: str
    """Why it is of no use to the node; empty where it lets it in."""


class VaultAnswers(TypedDict):
    """All that the caller may see, by their names."""

    vaults: list[VaultAnswer]


class VaultRequest(TypedDict):
    """See VaultRequest."""

    name: str
    provider: Literal["vault", "aws", "google", "azure", "kubernetes"]
    """vault: HashiCorp Vault or OpenBao. aws: Secrets Manager. google: Secret Manager. azure:
    Key Vault. kubernetes: its Secrets.
    """
    url: NotRequired[str]
    """Such as https://vault.example.com:8200 or https://NAME.vault.azure.net; the others have
    one of their own.
    """
    auth: NotRequired[Literal["token", "approle", "kubernetes"]]
    """How to log in. approle (vault): username is the role id, password the secret id.
    kubernetes (vault, aws): username is the role, of aws its ARN, and password the token of
    a service account.
    """
    username: NotRequired[str]
    """Who logs in: a role (vault), an access key id (aws), a client id (azure)."""
    password: NotRequired[str]
    """By what: a token (vault, kubernetes), a secret access key (aws), a client secret (azure),
    the JSON key of a service account (google). Or ${file:/path} or ${env:NAME} of the node
    that sends. Never shown.
    """
    mount: NotRequired[str]
    """Where the way to log in is mounted (vault), if not under its own name."""
    vault_namespace: NotRequired[str]
    """Within HashiCorp Vault or OpenBao, such as admin."""
    region: NotRequired[str]
    """Such as eu-west-1 (aws)."""
    project: NotRequired[str]
    """Whose secrets (google)."""
    ca: NotRequired[str]
    """Authorities that are trusted besides, as PEM."""
    namespaces: NotRequired[list[str]]
    """Whose jobs may name its secrets; all if none is named."""
    hosts: NotRequired[list[str]]
    """Where its secrets may be sent, as of a secret; anywhere if none is named."""
    refresh: NotRequired[str]
    """It is asked again for what is older than this."""
    keep: NotRequired[str]
    """So much longer the last value serves while the store does not answer."""
    description: NotRequired[str]
    """What is there."""


class VaultRequestPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    provider: NotRequired[Literal["vault", "aws", "google", "azure", "kubernetes"] | None]
    url: NotRequired[str | None]
    auth: NotRequired[Literal["token", "approle", "kubernetes"] | None]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    mount: NotRequired[str | None]
    vault_namespace: NotRequired[str | None]
    region: NotRequired[str | None]
    project: NotRequired[str | None]
    ca: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    hosts: NotRequired[list[str] | None]
    refresh: NotRequired[str | None]
    keep: NotRequired[str | None]
    description: NotRequired[str | None]


class Verdict(TypedDict):
    """What the band says of a job's runs at a glance."""

    unusual: int
    """Runs that left the band."""
    latest: int
    """How many of them were the latest, one after the other."""
    words: str


class Violation(TypedDict):
    """A rule of a policy that does not hold."""

    policy_id: str
    policy_name: str
    rule_name: str
    message: str
    severity: Literal["error", "warning", "info"]
    field: str
    actual_value: Any


class Webhook(TypedDict):
    """The HTTP call that a job makes."""

    url: str
    method: NotRequired[Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"]]
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    auth: NotRequired[WebhookAuth | None]
    success_codes: NotRequired[list[int | str]]
    """Codes and ranges such as "200-204"; none stands for "200-299"."""
    status_url: NotRequired[str]
    """Answers whether the target has seen {execution_id}; 404 if not."""
    cloudevent: NotRequired[dict[str, str] | None]
    """Sends each run as a CloudEvent: type, source, subject, dataschema and extensions, and as
    mode binary or structured. Any of them turns it on.
    """
    connection: NotRequired[str]
    """Says where the server is, and how to log in; url is then a path there."""
    retry_codes: NotRequired[list[int | str]]
    """Answers worth another try; if none is named, those that may pass."""
    follow_redirects: NotRequired[bool | None]
    """null leaves it to the node."""
    signing_keys: NotRequired[list[str]]
    """Secrets that sign each request (Standard Webhooks), as ${secret:NAME}."""
    accepted: NotRequired[Acceptance | None]
    """Where it is set, 202 means that the target is not done yet."""


class WebhookAuth(TypedDict):
    """Credentials; secrets read as "***", and writing "***" keeps the stored value."""

    type: Literal["basic", "bearer", "api_key"]
    username: NotRequired[str]
    password: NotRequired[str]
    token: NotRequired[str]
    api_key: NotRequired[str]
    header: NotRequired[str]


class WebhookAuthPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    type: NotRequired[Literal["basic", "bearer", "api_key"] | None]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    token: NotRequired[str | None]
    api_key: NotRequired[str | None]
    header: NotRequired[str | None]


class WebhookPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    url: NotRequired[str | None]
    method: NotRequired[Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"] | None]
    headers: NotRequired[dict[str, str | None] | None]
    body: NotRequired[str | None]
    auth: NotRequired[WebhookAuthPatch | None]
    success_codes: NotRequired[list[int | str] | None]
    status_url: NotRequired[str | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    connection: NotRequired[str | None]
    retry_codes: NotRequired[list[int | str] | None]
    follow_redirects: NotRequired[bool | None]
    signing_keys: NotRequired[list[str] | None]
    accepted: NotRequired[AcceptancePatch | None]


class WeekHour(TypedDict):
    """The runs due in one hour of the job's week, on its clock; weekday 0 is Monday."""

    weekday: int
    hour: int
    runs: int
    failed: int
    failure_rate: float
    duration_mean_ms: float | None
    duration_deviation_ms: float | None
    duration_max_ms: float | None
    lateness_mean_ms: float | None
    lateness_max_ms: float | None


class WhatIf(TypedDict):
    """The last 30 days with the suggested schedule; `gone` and `added` are fires."""

    job_id: str
    since: str
    until: str
    why: str
    today: Outlook
    suggested: Outlook | None
    gone: list[str]
    added: list[str]


Where = TypedDict(
    "Where",
    {
        "namespaces": "NotRequired[list[str] | None]",
        "everywhere": "NotRequired[bool | None]",
        "except": "NotRequired[list[str] | None]",
    },
)
"""Where a permission holds: in `namespaces`, or `everywhere` but in some."""


class WhoAmI(TypedDict):
    """A caller."""

    name: str
    permissions: dict[str, Where]


class WhoCan(TypedDict):
    """Who has a permission."""

    users: list[str]
    keys: list[str]


class Why(TypedDict):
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


class WhyFact(TypedDict):
    """Something recorded, and when."""

    at: str
    words: str


class WorkToSchedule(TypedDict):
    """What a job does, in somebody's own words."""

    description: str
    """Such as: nightly backup of the orders database."""
    timezone: NotRequired[str]


class Worker(TypedDict):
    """A machine that runs commands for the cluster."""

    name: str
    labels: dict[str, str]
    state: Literal["ready", "silent"]
    """silent: it was not heard of for 30 s, and what it ran is lost."""
    version: str
    places: int
    """How many commands it runs at once."""
    running: int
    """How many it runs now, those of others included."""
    runs: list[WorkerRun]
    """The first of them, as far as you may see them."""
    since: str | None
    last_heard: str | None


class WorkerResult(TypedDict):
    """The result on one worker of a step with `every_worker`."""

    worker: str
    status: (
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
        | Literal["reused"]
    )
    execution_id: str
    error: str
    output: str
    """The last 1,000 characters. The execution has the full log."""


class WorkerRun(TypedDict):
    """A run that a worker has in its hands."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    started_at: str | None


class Workers(TypedDict):
    """All workers, by name, and what waits for others."""

    workers: list[Worker]
    missing: list[MissingWorker]


class Workflow(TypedDict):
    """A workflow as it is kept."""

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: str
    """cron of 5 or 6 fields, @daily ..., @every 90s, @at <time>; several cron expressions are
    separated by semicolons.
    """
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]
    id: str
    version: int
    created_at: str
    updated_at: str
    updated_by: str
    next_run: str | None
    last_run: str | None
    last_status: NotRequired[
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"] | None
    ]
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job; null unless you may run or edit it."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that wait for it."""
    suspended_reason: NotRequired[str]
    """Present while its owner lacks a permission."""
    kind: NotRequired[Literal["workflow"]]
    inputs: dict[str, Any]
    variables: dict[str, Any]
    nodes: dict[str, dict[str, Any]]
    edges: list[Edge]
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    behind `complete` edges, for at most this long.
    """
    source: str


class WorkflowDocument(TypedDict):
    """What a person writes of a workflow: steps and what follows what, and else as for a job."""

    name: str
    namespace: NotRequired[str]
    description: NotRequired[str]
    schedule: NotRequired[str]
    """As of a job; without one it is run by hand."""
    timezone: NotRequired[str]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """What becomes of fires where the clocks of the zone change."""
    starts_at: NotRequired[str | None]
    """Nothing fires before it; RFC 3339."""
    ends_at: NotRequired[str | None]
    """Nothing fires at it or after; RFC 3339."""
    calendar: NotRequired[str]
    """The calendar that it observes, by name."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What becomes of a fire time that falls into a closure of it."""
    webhook: NotRequired[Webhook | None]
    dispatch: NotRequired[Dispatch | None]
    retry_policy: NotRequired[RetryPolicy]
    timeout: NotRequired[str]
    """For the whole run, including delays and approvals."""
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What is done where nobody knows whether an attempt had its effect."""
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    catch_up_window: NotRequired[str | None]
    """What was missed longer ago is not made up for; no bound if left out."""
    tags: NotRequired[dict[str, str]]
    semaphores: NotRequired[list[str]]
    """Each run takes a permit of these; names, or namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """What a fire time does for which a semaphore or a quota leaves no room."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """What becomes of it once it will not fire again and nothing is open."""
    dependencies: NotRequired[Dependencies | None]
    """A run waits for those of these jobs that belong to its fire time; the names alone will
    do.
    """
    region_config: NotRequired[RegionConfig | None]
    """In which regions it may run, where several clusters share jobs."""
    window: NotRequired[str]
    """The job may start up to so long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """Where in the window it starts: at a moment drawn for each fire time, or at the fire time,
    unless the balancer moves it.
    """
    enabled: NotRequired[bool]
    kind: NotRequired[Literal["workflow"]]
    inputs: NotRequired[dict[str, Any]]
    """What a run can be given, with its defaults."""
    variables: NotRequired[dict[str, Any]]
    """What all steps know."""
    nodes: dict[str, dict[str, Any]]
    edges: NotRequired[list[Edge | str]]
    """Also as text: extract -> load: failure."""
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    behind `complete` edges, for at most this long.
    """
    source: NotRequired[str]
    """Its text with comments, as an editor keeps it."""


class WorkflowDocumentPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    description: NotRequired[str | None]
    schedule: NotRequired[str | None]
    timezone: NotRequired[str | None]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"] | None]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"] | None]
    starts_at: NotRequired[str | None]
    ends_at: NotRequired[str | None]
    calendar: NotRequired[str | None]
    on_closed: NotRequired[Literal["skip", "next", "previous"] | None]
    webhook: NotRequired[WebhookPatch | None]
    dispatch: NotRequired[DispatchPatch | None]
    retry_policy: NotRequired[RetryPolicyPatch | None]
    timeout: NotRequired[str | None]
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"] | None]
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"] | None]
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"] | None]
    catch_up_window: NotRequired[str | None]
    tags: NotRequired[dict[str, str | None] | None]
    semaphores: NotRequired[list[str] | None]
    on_full: NotRequired[Literal["wait", "skip"] | None]
    after_last_run: NotRequired[Literal["keep", "delete"] | None]
    dependencies: NotRequired[DependenciesPatch | None]
    region_config: NotRequired[RegionConfigPatch | None]
    window: NotRequired[str | None]
    window_start: NotRequired[Literal["drawn", "fixed"] | None]
    enabled: NotRequired[bool | None]
    kind: NotRequired[Literal["workflow"] | None]
    inputs: NotRequired[dict[str, Any] | None]
    variables: NotRequired[dict[str, Any] | None]
    nodes: NotRequired[dict[str, dict[str, Any] | None] | None]
    edges: NotRequired[list[Edge | str] | None]
    cleanup_timeout: NotRequired[str | None]
    source: NotRequired[str | None]


class WorkflowPlan(TypedDict):
    """A run as it usually goes."""

    begins: str
    ends: str
    critical: list[str]
    """The steps that decide its end, in their order."""
    unknown: list[str]
    """Steps that have never run, and count as nothing."""
    steps: dict[str, StepPlan]
    by: str | None
    quicker: DoneBy | None


class WorkflowRun(TypedDict):
    """A run of a workflow, which is an execution, too."""

    id: str
    workflow_id: str
    workflow_name: str
    namespace: str
    workflow_version: int
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    trigger: str
    scheduled_time: str
    started_at: str | None
    ended_at: str | None
    error: str
    replay_of: str
    resumed_as: NotRequired[list[Resume]]
    """Oldest first. Omitted in lists of runs."""
    cleaning_up: NotRequired[str]
    """Why an open run only runs its cleanup steps."""
    inputs: NotRequired[dict[str, Any]]
    node_states: NotRequired[dict[str, NodeState]]


class WorkflowRuns(TypedDict):
    """A page of runs, newest first."""

    runs: list[WorkflowRun]
    total: int
    next_cursor: str | None


class WorkflowSteps(TypedDict):
    """Steps and what follows what."""

    inputs: NotRequired[dict[str, Any]]
    """What a run can be given, with its defaults."""
    variables: NotRequired[dict[str, Any]]
    """What all steps know."""
    nodes: dict[str, dict[str, Any]]
    """The steps by their ids."""
    edges: NotRequired[list[Edge]]
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    behind `complete` edges, for at most this long.
    """
    source: NotRequired[str]
    """Its text with comments, as an editor keeps it."""


class WorkflowStepsPatch(TypedDict):
    """What is to change; null returns a field to its default (RFC 7396)."""

    inputs: NotRequired[dict[str, Any] | None]
    variables: NotRequired[dict[str, Any] | None]
    nodes: NotRequired[dict[str, dict[str, Any] | None] | None]
    edges: NotRequired[list[Edge] | None]
    cleanup_timeout: NotRequired[str | None]
    source: NotRequired[str | None]


class Workflows(TypedDict):
    """A page of workflows."""

    workflows: list[Workflow]
    total: int


class WorkingConnection(TypedDict):
    """That a node could connect to a server and log in there."""

    connection: str
    node: str
    took_ms: float
    warning: NotRequired[str]
    """Set if the login could not be checked."""


class WrittenReports(TypedDict):
    """Reports that jobs wrote, newest first; `GET /executions/{execution_id}/report` gives one."""

    reports: list[dict[str, Any]]
    total: int
    next_cursor: str | None

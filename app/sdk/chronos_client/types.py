"""Typed dictionaries for the requests and responses of the REST API.

Generated from the OpenAPI document by `make generate`. Do not edit.
"""

from __future__ import annotations

from typing import Any, Literal, NotRequired, TypedDict


class Acceptance(TypedDict):
    """Time limits for a target that responded with 202 and continues in the background."""

    timeout: NotRequired[str]
    """The total time that the target may take."""
    silence: NotRequired[str]
    """The longest time between the target's reports. 0s means no limit."""


class AcceptancePatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    timeout: NotRequired[str | None]
    silence: NotRequired[str | None]


class AcceptedRestart(TypedDict):
    """An accepted restart. It is complete once the node is ready with another instance."""

    node_id: str


class AdoptedLine(TypedDict):
    """A followed line, and what the adoption does to its job."""

    file: str
    line: int
    job: str
    action: Literal["new", "changed", "unchanged"]
    changes: list[str]
    """The fields in which an existing job differs from the line."""


class AdoptedMachine(TypedDict):
    """A machine whose crontabs Chronos runs, as its worker last reported it."""

    host: str
    namespace: str
    worker: str
    follow: bool
    """Whether the jobs follow the crontabs. Otherwise, they were copied once."""
    root: str
    timezone: str
    """The time zone that replaces the machine's own, if any."""
    encoding: str
    adopted_at: str | None
    is_cron_running: bool
    jobs: list[str]
    """The jobs whose lines exist, as `namespace/name`."""
    removed_jobs: list[str]
    """The jobs whose lines were removed."""
    switched_off: dict[str, Literal["disabled", "paused", "held"]]
    """The jobs whose lines exist but do not run, each with the reason."""
    changed_files: list[str]
    """The crontabs that differ from their copy, if they are not followed."""
    problems: list[LineProblem]
    alarms: list[str]
    """The messages of the machine's alarms."""


class AdoptedMachines(TypedDict):
    """The adopted machines, sorted by host."""

    adoptions: list[AdoptedMachine]


class AdoptionRequest(TypedDict):
    """A machine to adopt, as sent by `chronosctl cron adopt`."""

    crontabs: dict[str, Any]
    """The machine's crontabs, as they are now."""
    namespace: NotRequired[str]
    follow: NotRequired[bool]
    root: NotRequired[str]
    timezone: NotRequired[str]
    encoding: NotRequired[str]


class AdoptionResult(TypedDict):
    """The lines of an adopted machine that run, and the problems of the others."""

    lines: list[AdoptedLine]
    switched_off: dict[str, Literal["disabled", "paused", "held"]]
    """The jobs whose lines stay off, each with the reason."""
    problems: list[LineProblem]


class AdviceBackTest(TypedDict):
    """How a recommendation performed on runs that were not used to derive it.

    The savings are fractions. For a time at which the job has not run, `judged` is 0 and `holds`
    is false.
    """

    learned: int
    """Number of runs from which the recommendation was derived."""
    judged: int
    """Number of other runs on which the recommendation was tested."""
    holds: bool
    time_saved: float
    failures_saved: float
    agreement: float


class AlarmDetails(TypedDict):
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


class AllowedMachine(TypedDict):
    """Machines on which a namespace's commands may run."""

    type: Literal["own_workers", "shared_workers", "nodes"]
    """The type of machine. own_workers: workers whose API key is limited to the namespace, so
    that its team can add them. shared_workers: workers whose key a cluster administrator
    issued for several namespaces. nodes: the cluster's nodes.
    """
    labels: NotRequired[dict[str, str]]
    """The labels that a worker must have, such as host: db1."""
    users: NotRequired[list[str]]
    """The users that a command may run as. It must name one of them. If empty, any user."""
    modes: NotRequired[list[Literal["host", "sandbox"]]]
    """The modes that a command may use. If empty, both."""


class Anomalies(TypedDict):
    """A job's latest runs, as scored by an anomaly detector.

    A `score` of 1 is the edge of the expected range.
    """

    job_id: str
    job_name: str
    namespace: str
    imported: bool
    timezone: NotRequired[str]
    """The job's time zone. Empty for an imported job."""
    detector: str
    metric: NotRequired[str]
    """The metric that was scored. Empty for the runs themselves."""
    unit: str
    least: int
    """Minimum number of runs that the detector needs."""
    enough: bool
    """Whether the job has enough runs for the detector to compute an expected range."""
    verdict: Verdict
    detectors: list[dict[str, Any]]
    runs: list[dict[str, Any]]
    deploys: list[dict[str, Any]]
    findings: list[Finding]


class AnomalyAnalysis(TypedDict):
    """How far anomaly detection has come. The list of anomalies is complete only if `current`."""

    state: Literal["off", "waiting", "running", "failed", "current"]
    jobs: int
    """Number of jobs with runs, as of the last round."""
    examined: int
    """Number of those whose history has been examined."""
    summary: str


class AnomalyFeedback(TypedDict):
    """A user's judgement of an anomaly."""

    feedback: Literal["false_positive", "expected"]
    """`false_positive` if nothing was unusual, or `expected` if it was intended."""
    repeats: NotRequired[Literal["daily", "weekly", "monthly"] | None]
    """How often an expected event repeats. Omit it for a single event."""
    note: NotRequired[str]
    """The reason, stored with the anomaly."""


class AnomalyMember(TypedDict):
    """One job's own anomaly within a group."""

    id: str
    job_id: str
    job_name: str
    state: Literal["open", "acknowledged", "muted", "resolved"]
    evidence: str


class AnomalyPrecision(TypedDict):
    """The feedback on the anomalies of the last 30 days, with the most false positives first."""

    total: FeedbackSummary
    jobs: list[FeedbackSummary]
    detectors: list[FeedbackSummary]


class AnomalyRun(TypedDict):
    """A run that an anomaly is about."""

    execution_id: str
    scheduled_time: str
    status: str
    duration_ms: float | None
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""


class AnomalyRuns(TypedDict):
    """The runs that an anomaly is about, and all runs of its period by hour of the day."""

    total: int
    runs: list[AnomalyRun]
    """The latest 1,000 of them, newest first."""
    hours: list[HourFailures]


class AnomalyTrendsRequest(TypedDict):
    """Anomalies by their IDs, and the time zone of their charts."""

    ids: list[str]
    zone: NotRequired[str]


class Applied(TypedDict):
    """The result of applying each job document, in request order."""

    jobs: list[AppliedJob]


class AppliedAdvice(TypedDict):
    """A job after recommendations were applied to it.

    `rolled_back_by` is the request that undoes the change.
    """

    job: Job
    previous_version: int
    new_version: int
    rolled_back_by: str


class AppliedDocument(TypedDict):
    """The result of applying one job or resource document.

    `before` and `after` are set only if it changes, and only if `detail` was requested.
    """

    kind: str
    name: str
    result: Literal["created", "updated", "unchanged"]
    repeats_secret: NotRequired[bool]
    """Whether writing this unchanged job would record that the caller knows its secret."""
    missing: NotRequired[list[str]]
    """In a dry run, `KIND/NAME` of what a job refers to, and must exist before it is written."""
    upgrade: NotRequired[PlannedUpgrade]
    changes: NotRequired[list[ChangedValue]]
    before: NotRequired[dict[str, Any] | None]
    after: NotRequired[dict[str, Any] | None]


class AppliedDocuments(TypedDict):
    """The result of applying each job or resource document, in request order."""

    documents: list[AppliedDocument]


class AppliedJob(TypedDict):
    """The result of applying one job document.

    The optional fields are set only for a job that changes, and only if `detail` was requested.
    """

    job: str
    result: Literal["created", "updated", "unchanged"]
    id: str
    before: NotRequired[Job | None]
    after: NotRequired[Job | None]
    effect: NotRequired[EditEffect | None]
    cost: NotRequired[PlannedCost | None]


class AppliedPlans(TypedDict):
    """The latest ten applied plans that can still be undone."""

    batches: list[BalanceBatch]


class AppliedRecommendation(TypedDict):
    """An applied recommendation that is still the newest version of its job."""

    job_id: str
    job_name: str
    namespace: str
    version: int
    previous_version: int
    """The version to roll back to in order to undo the change."""
    at: str
    by: str
    reason: str
    predicted_gain: RecommendationGain | None
    measured_gain: RecommendationGain | None
    """The real gain, once there are three runs before and after the change."""
    measured_runs: int
    gain_period_s: int


class ApplyRequest(TypedDict):
    """The desired state of several jobs, each identified by namespace and name."""

    jobs: list[JobDocument]


class AttemptDetail(TypedDict):
    """One attempt of a run, with its outcome and recorded steps."""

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
    log_bytes: NotRequired[int]
    """The size of the attempt's log. 0 if it has none."""
    log_missing_bytes: NotRequired[int]
    """How much of the output could not be stored, because of a limit or a full disk."""
    cause_line_number: NotRequired[int | None]
    """The line of the log that explains a failure, from 1."""
    outputs: NotRequired[dict[str, str]]
    """The values that the attempt reported, by name."""


class Attestation(TypedDict):
    """A statement that a compliance activity was performed, with its date and evidence."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    deed: Literal["access_review", "restore", "incident_drill", "risk_assessment"]
    """The compliance activity that was performed."""
    done_on: str
    """The date on which the activity was performed, such as 2026-12-01."""
    evidence: str
    """The result of the activity, or where its evidence is stored."""


class AttestationRequest(TypedDict):
    """A statement that a compliance activity was performed, with its date and evidence."""

    name: str
    deed: Literal["access_review", "restore", "incident_drill", "risk_assessment"]
    """The compliance activity that was performed."""
    done_on: str
    """The date on which the activity was performed, such as 2026-12-01."""
    evidence: str
    """The result of the activity, or where its evidence is stored."""


class AttestationRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    deed: NotRequired[
        Literal["access_review", "restore", "incident_drill", "risk_assessment"] | None
    ]
    done_on: NotRequired[str | None]
    evidence: NotRequired[str | None]


class AttributionAlert(TypedDict):
    """An alert about a budget. `id` is the ID of the corresponding incident."""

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
    """Filters that select the jobs of a budget. Without filters, all jobs count."""

    job_ids: list[str]
    namespaces: list[str]
    teams: list[str]
    labels: list[str]


class AuditChange(TypedDict):
    """A field that an audited command changed. Secrets are redacted."""

    of: str
    """The job or resource that the field belongs to, such as default/backup."""
    field: str
    before: Any
    after: Any


class AuditRecord(TypedDict):
    """An audit log record of a change, a refused request or a read."""

    id: str
    """Position of the record in the log."""
    timestamp: str
    user_id: str
    """The user who acted, or their pseudonym if their personal data was erased."""
    person: str
    """The pseudonym that represents the user in audit proofs."""
    ip_address: str
    action: str
    resource: str
    resource_name: str
    """Name of the affected resource. For a job, this is its latest name."""
    namespace: str
    """Namespace of the action. Empty if it did not concern exactly one namespace."""
    success: bool
    error: str
    """Why the request was refused."""
    times: int
    """Number of identical events that this record represents."""
    changes: list[AuditChange]
    details: dict[str, Any]


class AuditRecords(TypedDict):
    """A page of audit records, newest first."""

    records: list[AuditRecord]
    total: int
    next_cursor: str | None


class AuditState(TypedDict):
    """The number of audit records on this node, and the latest signed tree head."""

    size: int
    root: str
    head: SignedHead | None


class AuditVerdict(TypedDict):
    """The result of verifying the audit log across the whole cluster."""

    verified: bool | None
    """Whether the audit log passed verification. Null if unknown."""
    reason: str
    alarms: list[str]
    """Audit alarms that have not been resolved yet."""


class Aws(TypedDict):
    """Options for sending a message to an AWS resource."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body. The placeholders <aws.scheduler.scheduled-time>, .execution-id,
    .attempt-number and .schedule-arn are replaced with the run's values. If empty, an event
    that names the job is sent.
    """
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    arn: str
    """The ARN of a queue (SQS), topic (SNS), event bus, stream (Kinesis, Firehose), function
    (Lambda) or state machine (Step Functions).
    """
    parameters: NotRequired[dict[str, str]]
    """Service parameters: MessageGroupId for a queue or topic, Source and DetailType for an
    event bus, PartitionKey for a stream.
    """
    max_age: NotRequired[str]
    """Stop retrying a run this long after its first attempt."""
    role: NotRequired[str]
    """The IAM role that EventBridge Scheduler clients specify. It is only stored for them; the
    connection provides the credentials.
    """


class AwsPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
        "from": "str",
        "id": "str",
        "job_id": "str",
        "job_name": "str",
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
"""A backfill, which runs a job for past fire times.

`next` is the first fire time that has not been started.
"""


BackfillPreview = TypedDict(
    "BackfillPreview",
    {
        "from": "str",
        "id": "str",
        "job_id": "str",
        "job_name": "str",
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
        "dates": "NotRequired[list[str]]",
        "inputs": "NotRequired[list[dict[str, Any]]]",
        "usual_ms": "float | None",
        "lasts": "str | None",
    },
)
"""A preview of a backfill, with its first fire times and estimated duration."""


BackfillRequest = TypedDict(
    "BackfillRequest",
    {
        "from": "str",
        "until": "NotRequired[str | None]",
        "which": "NotRequired[Literal['all', 'skipped', 'failed', 'undone']]",
        "parallel": "NotRequired[int]",
        "note": "NotRequired[str]",
    },
)
"""A request to run a job for past fire times, computed from its current schedule."""


class Backfills(TypedDict):
    """A list of backfills, newest first."""

    backfills: list[Backfill]
    total: int


class Backup(TypedDict):
    """Continuous backups of the cluster to a bucket or directory, for point-in-time restore."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    place: str
    """The storage location: a bucket and prefix, such as backups/chronos. Without a connection,
    a directory that all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The connection to S3-compatible storage, with auth: aws."""
    every: NotRequired[str]
    """How often a full snapshot of the cluster is copied and verified. Changes in between are
    copied every minute.
    """
    daily_at: NotRequired[str]
    """The time of day at which a full snapshot is taken, such as 02:00. It replaces `every`."""
    timezone: NotRequired[str]
    """The IANA time zone of `daily_at`."""
    keep: NotRequired[str]
    """The minimum period for which backups are retained and can be restored."""
    enabled: NotRequired[bool]
    """Whether new backups are written."""
    description: NotRequired[str]
    """A free-text description."""


class BackupCopies(TypedDict):
    """A job's last verified copy that exists, and its last unverified copy if that is newer."""

    verified: BackupCopy | None
    unverified: BackupCopy | None


class BackupCopy(TypedDict):
    """A copy that a run of a backup job reported."""

    execution_id: str
    """The run that made the copy, or else the last one that found it."""
    reported_at: str
    created_at: str
    machine: str
    location: str
    """The output `backup_copy`: a path or a snapshot."""
    restore_command: str
    """The output `backup_restore`."""
    admin_restore_command: str
    """The output `backup_restore_admin`: for an administrator, who can restore more."""
    size: dict[str, float]
    """Those of the metrics `bytes`, `files` and `rows` that were reported."""


class BackupFolders(TypedDict):
    """The directories in which a node may store backups and cold storage."""

    folders: list[str]
    """The setting `cluster.backup_folders`, with symbolic links resolved."""
    on_data_disk: list[str]
    """The folders that are on the same file system as the node's data."""


class BackupRequest(TypedDict):
    """Continuous backups of the cluster to a bucket or directory, for point-in-time restore."""

    name: str
    place: str
    """The storage location: a bucket and prefix, such as backups/chronos. Without a connection,
    a directory that all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The connection to S3-compatible storage, with auth: aws."""
    every: NotRequired[str]
    """How often a full snapshot of the cluster is copied and verified. Changes in between are
    copied every minute.
    """
    daily_at: NotRequired[str]
    """The time of day at which a full snapshot is taken, such as 02:00. It replaces `every`."""
    timezone: NotRequired[str]
    """The IANA time zone of `daily_at`."""
    keep: NotRequired[str]
    """The minimum period for which backups are retained and can be restored."""
    enabled: NotRequired[bool]
    """Whether new backups are written."""
    description: NotRequired[str]
    """A free-text description."""


class BackupRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    place: NotRequired[str | None]
    connection: NotRequired[str | None]
    every: NotRequired[str | None]
    daily_at: NotRequired[str | None]
    timezone: NotRequired[str | None]
    keep: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class BackupStates(TypedDict):
    """The status of all backups."""

    backups: list[BackupStatus]
    total: int


class BackupStatus(TypedDict):
    """The status of a backup, including the period that can be restored from it."""

    backup: str
    state: str
    """State of the backup: kept (up to date), failing, new or off."""
    since: str | None
    """Earliest point in time that can be restored."""
    through: str | None
    """Latest point in time that can be restored."""
    checked_at: str | None
    """When a snapshot was last test-restored and found to match the cluster's state."""
    size_bytes: int
    has_recovery_key: bool
    """Whether the backup holds `secrets.key`, encrypted for a recovery key."""
    error: str
    """The error that has stopped the backup from progressing, if any."""


class BalanceBatch(TypedDict):
    """A batch of job start time changes that were applied together to spread load."""

    batch: str
    at: str
    by: str
    moved: int
    undoable: int


class BalanceDone(TypedDict):
    """The jobs that a balancing request changed, and those that it skipped with reasons."""

    batch: str
    changed: list[dict[str, Any]]
    skipped: list[dict[str, Any]]


class BalanceMove(TypedDict):
    """A proposal to start a job later within its start window, keeping the window's end."""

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
    """The peak load of one week, measured by its busiest minutes."""

    starts: int
    load: int
    at: str | None
    per_minute: list[int]


class BalancePlan(TypedDict):
    """A plan to spread out jobs that start in the same minute, with peaks before and after.

    `per_minute` covers the day that has the busiest minute under the current schedules, starting
    at 00:00 UTC.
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
    """A request to apply a balancing plan, for all jobs or for the listed job versions."""

    jobs: NotRequired[list[JobToBalance] | None]
    switched_off: NotRequired[bool]
    namespace: NotRequired[str | None]


class BalanceUndo(TypedDict):
    """A request to undo a batch of start time changes made by load balancing."""

    batch: str


class Baseline(TypedDict):
    """A set of documents, such as policies and jobs, applied to the clusters of a fleet."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    documents: list[dict[str, Any]]
    """The documents to apply, in the format of chronosctl apply and each with its kind. Refer
    to secrets by name.
    """
    clusters: NotRequired[dict[str, str]]
    """Apply the baseline only to clusters with these labels. If empty, apply it to all
    clusters.
    """
    drift: NotRequired[Literal["heal", "report"]]
    """What to do when a cluster's copy is changed. heal: revert the change. report: only show
    it.
    """
    description: NotRequired[str]
    """A free-text description."""


class BaselinePlan(TypedDict):
    """The changes that pushing a baseline would make, for each cluster."""

    baseline: str
    version: int
    """Version of the baseline. Send it with the push request."""
    plan_id: str
    """An ID that identifies the baseline's content and its selected clusters."""
    clusters: list[ClusterPlan]


class BaselineRequest(TypedDict):
    """A set of documents, such as policies and jobs, applied to the clusters of a fleet."""

    name: str
    documents: list[dict[str, Any]]
    """The documents to apply, in the format of chronosctl apply and each with its kind. Refer
    to secrets by name.
    """
    clusters: NotRequired[dict[str, str]]
    """Apply the baseline only to clusters with these labels. If empty, apply it to all
    clusters.
    """
    drift: NotRequired[Literal["heal", "report"]]
    """What to do when a cluster's copy is changed. heal: revert the change. report: only show
    it.
    """
    description: NotRequired[str]
    """A free-text description."""


class BaselineRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    documents: NotRequired[list[dict[str, Any]] | None]
    clusters: NotRequired[dict[str, str | None] | None]
    drift: NotRequired[Literal["heal", "report"] | None]
    description: NotRequired[str | None]


class BaselineStatus(TypedDict):
    """The status of a baseline on each cluster that it was last pushed to or now selects."""

    baseline: str
    is_pushed: bool
    """Whether the last push matches the baseline's current content and clusters."""
    pushed_version: int | None
    """The version of the baseline that is being enforced."""
    clusters: list[ClusterBaselineStatus]


class Batch(TypedDict):
    """Up to 10,000 jobs to create atomically: either all are created or none."""

    jobs: list[JobDocument]


class BatchDecider(TypedDict):
    """A job that finishes last in its batch in the fraction `share` of the simulations."""

    job_id: str
    job_name: str
    namespace: str
    share: float


class BatchForecast(TypedDict):
    """A forecast of when a batch of jobs will finish.

    Runs that have finished count with their real end. If there is no forecast, the times are null
    and `why` gives the reason.
    """

    since: str
    until: str
    by: str | None
    p5: NotRequired[str | None]
    """Start of the 90% interval of the finish time."""
    p50: str | None
    p90: str | None
    p95: NotRequired[str | None]
    """End of the 90% interval of the finish time."""
    finished: NotRequired[bool]
    """Whether no run is left, so that `p50` is the real end."""
    by_share: float | None
    """Probability of finishing by the deadline. Null if there is no deadline."""
    jobs: int
    fires: int
    switched_off: int
    """Number of selected jobs that are disabled."""
    deciders: list[BatchDecider]
    unknown: list[ForecastJob]
    level_shifts: NotRequired[list[BatchLevelShift]]
    warnings: NotRequired[list[BatchWarning]]
    ends: list[BatchJobEnd]
    """The forecast for each job in the batch, ordered by start time."""
    all_day: list[ForecastJob]
    """Jobs that are excluded from the batch because they run throughout the day."""
    why: str


class BatchJobEnd(TypedDict):
    """The forecast end of one job in a batch of jobs.

    The job finishes by `p50` on half of all nights, and by `p90` on nine nights out of ten.
    """

    job_id: str
    job_name: str
    namespace: str
    begins: str
    p50: str
    p90: str
    fires: int
    stage: NotRequired[Literal["upcoming", "running", "finished"]]
    """With `finished`, the times are real ones and not forecasts."""
    runs: NotRequired[list[BatchRun]]
    """The job's last 50 runs, except those that are likely to be skipped."""


class BatchLevelShift(TypedDict):
    """A job whose durations changed. The forecast uses its new level."""

    job_id: str
    job_name: str
    namespace: str
    summary: str


class BatchRun(TypedDict):
    """The median start of one run in a batch, and its median and 90th percentile finish."""

    begins: str
    p50: str
    p90: str
    stage: NotRequired[Literal["upcoming", "running", "finished"]]
    """With `finished`, the times are real ones and not forecasts."""


class BatchWarning(TypedDict):
    """A job that may not run, or that has a dependency which the forecast leaves out."""

    job_id: str
    job_name: str
    namespace: str
    summary: str


class Bin(TypedDict):
    """A request bin, which records requests so you can inspect, resend or turn them into jobs."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    answers: NotRequired[list[BinResponse]]
    """The responses to send, in order; the last one repeats. Each can set status, headers,
    body, delay, body_time and drop. Each node follows the list separately, and starts again
    after an edit. If empty, the bin responds with 200.
    """
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The webhook sender whose signatures are verified as requests arrive."""
    secret: NotRequired[str]
    keep: NotRequired[int]
    """The number of requests that each node retains for this bin."""
    keep_for: NotRequired[str]
    """How long recorded requests are retained, up to 90d."""
    rate: NotRequired[str]
    """The rate limit per node, such as 100/m, or off. Requests over the limit get a 429
    response.
    """
    description: NotRequired[str]
    """A free-text description."""
    capture_path: str
    """The request bin's secret path. Empty if the caller lacks `bin:update`."""


class BinRequest(TypedDict):
    """A request bin, which records requests so you can inspect, resend or turn them into jobs."""

    name: str
    namespace: NotRequired[str]
    answers: NotRequired[list[BinResponse]]
    """The responses to send, in order; the last one repeats. Each can set status, headers,
    body, delay, body_time and drop. Each node follows the list separately, and starts again
    after an edit. If empty, the bin responds with 200.
    """
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The webhook sender whose signatures are verified as requests arrive."""
    secret: NotRequired[str]
    """The secret with which the webhook sender signs its requests."""
    keep: NotRequired[int]
    """The number of requests that each node retains for this bin."""
    keep_for: NotRequired[str]
    """How long recorded requests are retained, up to 90d."""
    rate: NotRequired[str]
    """The rate limit per node, such as 100/m, or off. Requests over the limit get a 429
    response.
    """
    description: NotRequired[str]
    """A free-text description."""


class BinRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    answers: NotRequired[list[BinResponse] | None]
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


class ViolatingResource(TypedDict):
    """An existing job or resource that violates a policy."""

    name: str
    excepted_until: str | None
    violations: list[Violation]


class Budget(TypedDict):
    """A spending limit that alerts before it is exceeded; without filters, it covers all jobs."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    amount: float
    """The budget for each period, in dollars."""
    period: NotRequired[Literal["day", "week", "month", "quarter", "year"]]
    """The calendar period to which the amount applies."""
    timezone: NotRequired[str]
    """The IANA time zone in which periods begin and end."""
    namespaces: NotRequired[list[str]]
    """Count only the jobs in these namespaces."""
    teams: NotRequired[list[str]]
    """Count only the jobs in namespaces that these teams own."""
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    alert_at: NotRequired[int]
    """The percentage of the budget at which an alert is raised."""
    description: NotRequired[str]
    """A free-text description."""


class BudgetRequest(TypedDict):
    """A spending limit that alerts before it is exceeded; without filters, it covers all jobs."""

    name: str
    amount: float
    """The budget for each period, in dollars."""
    period: NotRequired[Literal["day", "week", "month", "quarter", "year"]]
    """The calendar period to which the amount applies."""
    timezone: NotRequired[str]
    """The IANA time zone in which periods begin and end."""
    namespaces: NotRequired[list[str]]
    """Count only the jobs in these namespaces."""
    teams: NotRequired[list[str]]
    """Count only the jobs in namespaces that these teams own."""
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    alert_at: NotRequired[int]
    """The percentage of the budget at which an alert is raised."""
    description: NotRequired[str]
    """A free-text description."""


class BudgetRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The state of a budget in its current period."""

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
    """Predicted spending at the end of the period."""
    exceeded_on: str | None
    """The day on which the budget was, or is predicted to be, exceeded."""
    state: str
    """State of the budget: kept (within budget), nearly spent, will be exceeded or exceeded."""
    summary: str
    """A summary in plain English."""
    filters: AttributionFilters


class BudgetStates(TypedDict):
    """The state of all budgets."""

    budgets: list[BudgetState]
    total: int


class BulkBatch(TypedDict):
    """A batch of jobs that were changed in one bulk operation.

    `undoable` counts the jobs that have not been edited since.
    """

    batch: str
    at: str
    by: str
    note: str
    changed: int
    undoable: int


class BulkBatches(TypedDict):
    """Bulk operations that can be undone, newest first."""

    batches: list[BulkBatch]


class BulkChanged(TypedDict):
    """A job that a bulk operation changed, or would change in a dry run.

    `differences` lists the changed fields. `version` is the one that results.
    """

    job_id: str
    job: str
    version: int
    differences: list[dict[str, Any]]


class BulkDone(TypedDict):
    """The result of a bulk operation.

    `undo` is the request that reverts the operation, if it can be reverted.
    """

    changed: list[BulkChanged]
    skipped: list[BulkSkipped]
    undo: dict[str, Any] | None


class BulkRequest(TypedDict):
    """A bulk action and the jobs to apply it to."""

    do: Literal[
        "change", "replace", "run", "enable", "disable", "pause", "resume", "delete", "undo"
    ]
    jobs: NotRequired[list[str]]
    """The jobs, each by ID or as namespace/name. At most 1,000."""
    change: NotRequired[dict[str, Any] | None]
    """A JSON merge patch (RFC 7396) to apply to each job. A null value resets a field."""
    find: NotRequired[str | None]
    """The text that `replace` looks for in each job's target and description. Letter case
    matters, and secrets are not searched.
    """
    replacement: NotRequired[str | None]
    """The text that replaces `find`."""
    versions: NotRequired[dict[str, int] | None]
    """Versions by job ID. A job that now has another version is skipped."""
    pause: NotRequired[dict[str, str] | None]
    """Settings for the `pause` action: `for` or `until`, and `note`."""
    pauses: NotRequired[list[str] | None]
    """The pauses that `resume` may end. A job that has another is skipped."""
    batch: NotRequired[str | None]
    """The batch that the `undo` action reverts."""
    note: NotRequired[str]
    """Comment stored with each new job version."""


class BulkSkipped(TypedDict):
    """A job that a bulk operation skipped, with the reason."""

    job_id: str
    job: str
    reason: str


class BusinessCalendar(TypedDict):
    """A business calendar, with its closures for a year and the jobs that use it."""

    name: str
    namespace: NotRequired[str]
    """The namespace that manages and uses the calendar, or "" for all. If omitted, it is kept."""
    description: NotRequired[str]
    weekend: NotRequired[list[str]]
    """Days of the week that are always closed, such as SAT."""
    country: NotRequired[str]
    """Country whose public holidays are closed days, as an ISO 3166 alpha-2 code."""
    subdivision: NotRequired[str]
    """State or province of the country whose public holidays are also closed days."""
    dates: NotRequired[list[str]]
    """Additional closed days, as ISO dates."""
    open_dates: NotRequired[list[str]]
    """Days that are open even if a weekend or holiday would close them."""
    ics: NotRequired[str]
    """Closures in iCalendar format. All-day events close whole days, and timed events close
    time ranges.
    """
    closed: NotRequired[list[ClosedDay]]
    spans: NotRequired[list[ClosedSpan]]
    through: int | None
    """The last year for which the calendar's holidays are known."""
    events: NotRequired[CalendarEvents]
    """Absent from lists, and if the calendar has no iCalendar text."""
    warnings: NotRequired[list[str]]
    """Sentences about holidays that run out and events that are ignored."""
    version: int
    updated_at: str | None
    updated_by: str
    jobs: list[str]


class BusinessCalendars(TypedDict):
    """A list of business calendars sorted by name, without their closures."""

    calendars: list[BusinessCalendar]
    total: int


class Calendar(TypedDict):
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


class CalendarEvents(TypedDict):
    """What a calendar's iCalendar text contains. A recurring event counts once."""

    total: int
    ignored: dict[str, int]
    """The number of events that close nothing, by reason."""
    last: str | None
    """The last day that an event closes."""


class CalendarRequest(TypedDict):
    """The user-editable fields of a business calendar."""

    name: str
    namespace: NotRequired[str]
    """The namespace that manages and uses the calendar, or "" for all. If omitted, it is kept."""
    description: NotRequired[str]
    weekend: NotRequired[list[str]]
    """Days of the week that are always closed, such as SAT."""
    country: NotRequired[str]
    """Country whose public holidays are closed days, as an ISO 3166 alpha-2 code."""
    subdivision: NotRequired[str]
    """State or province of the country whose public holidays are also closed days."""
    dates: NotRequired[list[str]]
    """Additional closed days, as ISO dates."""
    open_dates: NotRequired[list[str]]
    """Days that are open even if a weekend or holiday would close them."""
    ics: NotRequired[str]
    """Closures in iCalendar format. All-day events close whole days, and timed events close
    time ranges.
    """


class CalendarRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    description: NotRequired[str | None]
    weekend: NotRequired[list[str] | None]
    country: NotRequired[str | None]
    subdivision: NotRequired[str | None]
    dates: NotRequired[list[str] | None]
    open_dates: NotRequired[list[str] | None]
    ics: NotRequired[str | None]


class Calibration(TypedDict):
    """A comparison of an actual bill with the cost that Chronos computed from a price."""

    rate: str
    start_date: str
    end_date: str
    currency: str
    billed_cost: float
    computed_cost: float
    """The cost that Chronos computed, excluding the cost of waiting."""
    execution_count: int
    discount: float
    """The discount currently set on the price (`rate`), in percent."""
    suggested_discount: float | None
    """The discount that would make the computed cost match the bill. Null if they already match
    or no discount would be enough.
    """
    summary: str
    """A summary in plain English."""


class RunRequest(TypedDict):
    """The request that a run sent to its target, with secrets redacted."""

    url: str
    method: str
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    options: NotRequired[dict[str, Any] | None]
    """Additional options of the request, for protocols other than HTTP."""


class CanI(TypedDict):
    """Whether the caller is allowed to perform an action."""

    allowed: bool
    ask: list[str]
    """Some of the users who can grant the permission."""


class Canary(TypedDict):
    """A canary in progress, comparing the old and new versions of a job."""

    job_id: str
    percent: int
    steps: list[int]
    step: int
    """The current step of the rollout, counted from 1."""
    started_at: str
    after_runs: int
    after: str
    roll_back: bool
    may_take: float
    """How many times as long as the current version the canary may take. 0 means no limit."""
    before: CanarySide
    new: CanarySide
    is_worse: bool
    summary: str
    """A plain-language summary of the comparison so far."""
    trial: TrialSchedules | None
    """Set if the canary tries another time. `before` and `new` are then the runs at each time."""


class CanaryMove(TypedDict):
    """The user's reason for advancing or ending a canary."""

    reason: NotRequired[str]


class CanaryRequest(TypedDict):
    """A request to start a canary: the changes to a job and how to roll them out."""

    changes: dict[str, Any]
    """A JSON merge patch (RFC 7396) that turns the job into the new version."""
    steps: NotRequired[list[int]]
    """Percentage of runs that use the new version at each step. After the last step, all runs
    use it.
    """
    after_runs: NotRequired[int]
    """Number of successful runs after which the canary advances a step. 0 disables this
    condition.
    """
    after: NotRequired[str]
    """Time after which the canary advances a step, such as "24h". 0s disables this condition."""
    roll_back: NotRequired[bool]
    """Roll back automatically once the new version is clearly worse than the old one."""
    may_take: NotRequired[float]
    """The new version counts as worse if it takes more than this multiple of the old version's
    duration. 0 disables this check.
    """
    comment: NotRequired[str]
    """Comment stored with the new job version."""


class CanarySide(TypedDict):
    """Run statistics for one of the two job versions since the canary started."""

    version: int
    runs: int
    failed: int
    success_rate: Interval | None
    median_ms: Interval | None
    """Median duration of successful runs. Null if there are fewer than 6."""


class CancelledExecution(TypedDict):
    """A cancelled run, with its attempts if they are already in the history."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[str]
    """The job's time zone at the time of the run. Empty for imported runs."""
    job_version: NotRequired[int]
    """The job version that was run. 0 for imported runs."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time covered, if this record represents a range of skipped fire times."""
    date: NotRequired[str]
    """The date of the run's work. Only lists of runs have it, and only for jobs with `covers`."""
    last_date: NotRequired[str]
    """The date of the work of `scheduled_until`, if the record has that and `date`."""
    fires: NotRequired[int]
    """Number of fire times that this record represents."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    reason_code: NotRequired[str]
    """Why the run waits, or was skipped or cancelled, as a fixed word such as `pause`. The
    record of a mark as wrong has `marked_wrong`.
    """
    outcome: NotRequired[Literal["open", "succeeded", "failed", "missed", "skipped"]]
    """`skipped` follows from a user's decision. `missed` work did not run for another reason."""
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: RunRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """The changes to the request, if this run is a modified replay."""
    replay_count: int
    injected: NotRequired[Injected | None]
    cause: NotRequired[str]
    """Why the run failed, with what varies masked, so that equal failures have equal causes."""
    cause_line: NotRequired[str]
    """The original text of the cause, such as a line of the log."""
    cpu_ms: NotRequired[float | None]
    peak_memory_bytes: NotRequired[int | None]
    warnings: NotRequired[list[str]]
    """The warnings of the last attempt. They do not change the run's status."""
    attempts_detail: NotRequired[list[AttemptDetail]]
    metrics: NotRequired[dict[str, float]]


class CapacityBacktest(TypedDict):
    """A simulation of the cluster's past runs with planned and with reactive scaling.

    Reactive scaling follows only the runs that are currently running or waiting.
    """

    scaler: str | None
    strategy: str
    days: list[CapacityDay]
    runs: int
    reactive: CapacityResult | None
    planned: CapacityResult | None
    why: str


class CapacityDay(TypedDict):
    """One past day, simulated with both reactive and planned scaling."""

    day: str
    runs: int
    reactive: CapacityResult
    planned: CapacityResult


class CapacityHour(TypedDict):
    """The runs that start in one hour of a capacity plan, with the heaviest jobs first."""

    at: str
    workers: int
    runs: int
    jobs: list[CapacityJob]


class CapacityJob(TypedDict):
    """The runs of one job that are due in one hour of a capacity plan."""

    job_id: str
    job_name: str
    namespace: str
    runs: int
    busy_minutes: float
    """Expected total duration of these runs, in minutes."""


class CapacityPlan(TypedDict):
    """A plan of how many workers are needed over the next day."""

    scaler: str | None
    strategy: str
    since: str
    step_minutes: int
    jobs: int
    runs: int
    shifted: NotRequired[int]
    """Number of jobs whose durations changed in the last 28 days. They are planned at their new
    level.
    """
    unlearned: int
    """Number of jobs, including those that the planned jobs depend on, with upcoming runs but
    no finished run in the last 400 days. They are assumed to take as long as the other jobs,
    or a minute if no job has run.
    """
    most: int
    """The highest number of workers."""
    worker_hours: float
    cost: float | None
    """Cost of the plan at the autoscaler's `price`. Null if it has no price."""
    points: list[CapacityPoint]
    hours: list[CapacityHour]


class CapacityPoint(TypedDict):
    """The predicted need for workers in one interval, taken from its busiest minute."""

    at: str
    workers: int
    """Number of workers to request, within the configured limits."""
    mean: float
    """Average number of workers needed, ignoring the limits."""
    low: float
    """Lower bound of the 90% prediction interval for the number of workers needed. `high` is
    the upper bound.
    """
    high: float


class CapacityResult(TypedDict):
    """How a scaling strategy would have performed on past runs."""

    worker_hours: float
    wait_mean_s: float
    wait_p95_s: float
    """Mean of the daily 95th percentiles of waiting time, in seconds."""
    late: float
    """Fraction of runs that waited longer than allowed."""
    changes: int
    """Number of times that the worker count changed."""


class CaptureDifference(TypedDict):
    """A field that differs between two captured requests. A missing value is null."""

    field: str
    left: Any
    right: Any


class CaptureDifferences(TypedDict):
    """The differences between two captured requests."""

    left: CaptureSummary
    right: CaptureSummary
    differences: list[CaptureDifference]


class CaptureDocument(TypedDict):
    """A request captured by a request bin.

    Credentials are shown as `***` unless `revealed` is set.
    """

    id: str
    at: str
    node_id: str
    """The node that received and stores the captured request."""
    bin: str
    """The request bin, as namespace/name."""
    method: str
    path: str
    """The part of the URL that followed the request bin's address."""
    content_type: str
    size: int
    """Size of the request body, in bytes."""
    client: str
    """IP address of the client that sent the request."""
    status: int | None
    """HTTP status that the request bin returned. Null if it sent no response."""
    signed: bool | None
    """Whether the request has a valid signature. Null if the request bin has no secret."""
    http: str
    """HTTP version of the request."""
    headers: list[list[Any]]
    """Request headers in their original order, including repeated ones."""
    body: str | None
    """The request body. Null if it is not text."""
    body_base64: str | None
    """The request body in Base64, if it is not text."""
    cut: bool
    """Whether the body was truncated here. The raw bytes are available under /raw."""


class CaptureSummary(TypedDict):
    """A summary of a request captured by a request bin, as shown in lists."""

    id: str
    at: str
    node_id: str
    """The node that received and stores the captured request."""
    bin: str
    """The request bin, as namespace/name."""
    method: str
    path: str
    """The part of the URL that followed the request bin's address."""
    content_type: str
    size: int
    """Size of the request body, in bytes."""
    client: str
    """IP address of the client that sent the request."""
    status: int | None
    """HTTP status that the request bin returned. Null if it sent no response."""
    signed: bool | None
    """Whether the request has a valid signature. Null if the request bin has no secret."""


class Captures(TypedDict):
    """A list of requests captured by a request bin."""

    captures: list[CaptureSummary]
    missing: list[str]
    """Nodes that did not respond and may hold more captured requests."""


class Change(TypedDict):
    """The change that a baseline would make to one job or resource."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    result: Literal["created", "updated", "deleted"]


class ChangeDocument(TypedDict):
    """Changes to a job's request for one replay. Fields that are not set stay unchanged.

    `headers` replaces the whole set of headers.
    """

    url: NotRequired[str | None]
    method: NotRequired[str | None]
    headers: NotRequired[dict[str, str] | None]
    """All headers to send. The value `***` keeps a stored secret."""
    body: NotRequired[str | None]
    timeout: NotRequired[str | None]
    """Timeout of the replay, such as 30s."""
    options: NotRequired[dict[str, Any] | None]
    """Options of a protocol other than HTTP, such as the subject of a message."""


class ChangedJob(TypedDict):
    """The runs of one job whose output contains the text."""

    job: str
    runs: int
    logs: int
    example: str
    """One of the lines, as it reads after the change."""


class ChangedLine(TypedDict):
    """A new line, with the attempt whose log has it."""

    number: int
    """The line's position in the log, from 1."""
    offset: int
    """The position of its first byte."""
    at: str
    stream: Literal["stdout", "stderr", "notice"]
    """A notice is from Chronos."""
    text: str
    is_truncated: bool
    """Whether the line is longer than `text`, which has at most 10,000 bytes."""
    count: int
    """How many lines differ from it only in times, numbers, paths and IDs, including itself."""
    execution_id: str
    attempt: int


class ChangedValue(TypedDict):
    """A field of a job that applying its document changes, also to a default."""

    field: str
    before: Any
    after: Any


class Channel(TypedDict):
    """A destination for notifications, such as email, Slack or PagerDuty."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    address: NotRequired[str]
    where: NotRequired[str]
    """The part of the channel's address that is not secret. Read-only."""
    description: NotRequired[str]
    """A free-text description."""
    subject: NotRequired[str]
    """The subject of alerts, in which these are replaced: {title}, {job}, {namespace}, {host},
    {target}, {date}, {cause}.
    """
    reports_only: NotRequired[bool]
    """Send no alerts to the channel, unless an alert rule names it."""


class ChannelRequest(TypedDict):
    """A destination for notifications, such as email, Slack or PagerDuty."""

    name: str
    namespace: NotRequired[str]
    address: str
    """Where notifications are sent: smtp://user:password@host:587?to=ops@example.com, a Slack
    or other webhook URL, pagerduty://KEY, alertmanager+http://host:9093, or an Apprise URL.
    Write-only.
    """
    where: NotRequired[str]
    """The part of the channel's address that is not secret. Read-only."""
    description: NotRequired[str]
    """A free-text description."""
    subject: NotRequired[str]
    """The subject of alerts, in which these are replaced: {title}, {job}, {namespace}, {host},
    {target}, {date}, {cause}.
    """
    reports_only: NotRequired[bool]
    """Send no alerts to the channel, unless an alert rule names it."""


class ChannelRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    address: NotRequired[str | None]
    where: NotRequired[str | None]
    description: NotRequired[str | None]
    subject: NotRequired[str | None]
    reports_only: NotRequired[bool | None]


class ChargebackEntry(TypedDict):
    """The cost of one group of jobs in a chargeback report."""

    name: str
    cost: float
    percentage: float
    execution_count: int
    breakdown: CostBreakdown


class ChargebackReport(TypedDict):
    """A period's cost broken down by group of jobs. The entries add up to the total."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str
    group_by: str
    total_cost: float
    entries: list[ChargebackEntry]
    notice: NotRequired[str]
    """A warning if runs that the result should cover are only in cold storage."""


class ChartRequest(TypedDict):
    """A view of the runs that ended from `since` up to `until`, both in RFC 3339.

    The period defaults to all time. `zone` is the time zone of the chart's days and hours.
    """

    view: NotRequired[RunView]
    since: NotRequired[str | None]
    until: NotRequired[str | None]
    zone: NotRequired[str]


class Chat(TypedDict):
    """A Slack or Teams integration from which users run commands with their own permissions."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    service: Literal["slack", "teams"]
    """The chat service."""
    secret: NotRequired[str]
    description: NotRequired[str]
    """A free-text description."""


class ChatRequest(TypedDict):
    """A Slack or Teams integration from which users run commands with their own permissions."""

    name: str
    service: Literal["slack", "teams"]
    """The chat service."""
    secret: str
    """The Slack app's signing secret, or the security token of the Teams outgoing webhook.
    Write-only.
    """
    description: NotRequired[str]
    """A free-text description."""


class ChatRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    service: NotRequired[Literal["slack", "teams"] | None]
    secret: NotRequired[str | None]
    description: NotRequired[str | None]


class CheckedSchedule(TypedDict):
    """The result of validating a schedule.

    `explanation` describes the schedule if it is valid, and the error if it is not.
    """

    schedule: str
    valid: bool
    explanation: str
    preview: Preview | None


class ClaimedEffect(TypedDict):
    """A ratio of durations or a difference of failure rates, with its 95% range."""

    measure: Literal["duration", "failures"]
    value: float
    low: float
    high: float
    episodes: int
    """The number of separate occasions on which it was seen. One outage counts once."""


class ClearedFolder(TypedDict):
    """The job whose working folder is now empty."""

    job_id: str


class ClockChange(TypedDict):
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


ClosedDay = TypedDict(
    "ClosedDay",
    {
        "from": "str",
        "to": "str",
        "label": "str",
    },
)
"""A labeled range of closed days in a calendar, including the first and last day."""


ClosedSpan = TypedDict(
    "ClosedSpan",
    {
        "from": "str",
        "until": "str",
        "label": "str",
    },
)
"""A closed time range in a calendar. The start is inclusive and the end is exclusive."""


class CloudRun(TypedDict):
    """Options for running a Google Cloud Run job, with overrides of its own settings."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    job: str
    """The Cloud Run job's full name, such as projects/shop/locations/europe-west1/jobs/nightly."""
    args: NotRequired[list[str]]
    """Arguments that replace those of the Cloud Run job."""
    env: NotRequired[dict[str, Any]]
    """Environment variables added to the Cloud Run job's own and to those that identify the
    run.
    """
    tasks: NotRequired[int | None]
    """The number of tasks to run. If empty, the Cloud Run job's setting applies."""
    container: NotRequired[str]
    """The container that receives args and env, if the Cloud Run job has several."""


class CloudRunPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    job: NotRequired[str | None]
    args: NotRequired[list[str] | None]
    env: NotRequired[dict[str, Any] | None]
    tasks: NotRequired[int | None]
    container: NotRequired[str | None]


class Cluster(TypedDict):
    """Another Chronos cluster that this cluster manages as part of its fleet."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    connection: str
    """The connection to the cluster. It lists the node addresses, separated by commas, and has
    one of that cluster's API keys as its password.
    """
    console: NotRequired[str]
    """The URL of the cluster's console."""
    labels: NotRequired[dict[str, str]]
    """Labels used to select the cluster, such as region: eu."""
    wave: NotRequired[int]
    """The cluster's upgrade wave. Lower waves go first, and clusters in the same wave are
    upgraded together.
    """
    proof: NotRequired[str]
    """How long the cluster must stay healthy on a new version before the next upgrade wave
    starts.
    """
    description: NotRequired[str]
    """A free-text description."""


class ClusterBaselineStatus(TypedDict):
    """Whether a cluster matches the last push of a baseline."""

    cluster: str
    state: Literal["synced", "drifted", "failing", "waiting", "unpushed", "unknown"]
    """`waiting` means that the cluster has not received the push yet, `unpushed` that a push is
    needed, and `unknown` that the cluster could not be checked.
    """
    why: str
    drifted: list[str]
    """The documents that differ from the baseline on the cluster."""
    checked_at: str | None
    """When the leader last compared the cluster with the baseline."""


class ClusterPart(TypedDict):
    """The state of one cluster in a fleet upgrade."""

    cluster: str
    wave: int
    version: str | None
    state: Literal["done", "proving", "next", "waits"]
    """`next` means that the cluster can be upgraded now. `proving` means that it has the new
    version and must stay healthy for a while.
    """
    why: str


class ClusterPlan(TypedDict):
    """The changes that pushing a baseline would make in one cluster."""

    cluster: str
    changes: list[Change]
    error: str
    """Why the changes are unknown or would be refused."""
    refused: bool
    """Whether the push would fail on this cluster."""


class ClusterRequest(TypedDict):
    """Another Chronos cluster that this cluster manages as part of its fleet."""

    name: str
    connection: str
    """The connection to the cluster. It lists the node addresses, separated by commas, and has
    one of that cluster's API keys as its password.
    """
    console: NotRequired[str]
    """The URL of the cluster's console."""
    labels: NotRequired[dict[str, str]]
    """Labels used to select the cluster, such as region: eu."""
    wave: NotRequired[int]
    """The cluster's upgrade wave. Lower waves go first, and clusters in the same wave are
    upgraded together.
    """
    proof: NotRequired[str]
    """How long the cluster must stay healthy on a new version before the next upgrade wave
    starts.
    """
    description: NotRequired[str]
    """A free-text description."""


class ClusterRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    connection: NotRequired[str | None]
    console: NotRequired[str | None]
    labels: NotRequired[dict[str, str | None] | None]
    wave: NotRequired[int | None]
    proof: NotRequired[str | None]
    description: NotRequired[str | None]


class ClusterSetting(TypedDict):
    """A cluster-wide setting."""

    key: str
    value: Any
    """The cluster's value, or null if it has none. Secrets are redacted."""
    nodes: dict[str, Any]
    """The value that each responding node runs with: null for the default, a hash for a secret."""


class ClusterSettingList(TypedDict):
    """The cluster-wide settings that the cluster or any node sets."""

    settings: list[ClusterSetting]


class ClusterSettingsChange(TypedDict):
    """Changes to the cluster-wide settings, which are applied together."""

    settings: dict[str, Any]
    """The new values by dotted key. Null unsets a setting."""


class ClusterStatus(TypedDict):
    """The status of this node, its peers and the Raft log."""

    is_leader: bool
    jobs_total: int
    running: int
    pending: NotRequired[int]
    """Number of runs that are waiting for their next attempt."""
    next_runs: list[dict[str, Any]]
    node_id: str
    leader: str | None
    term: int
    nodes: list[dict[str, Any]]
    """The cluster's nodes, this node first. `clock_offset_us` is how far a node's clock is
    ahead of the cluster's time, if this node knows. `clock_agrees` is whether that offset is
    small enough for the node to lead. `version` is the version that the node reported when
    it last started, or null if it has never joined. `failing_tasks` lists its failing
    background tasks, each with `name`, `state`, `restarts`, `error` and `failing_items`, and
    is null if the node is unreachable. `voter` is false while a node is joining. `lag` is
    the number of log entries that it lacks, and `progress` describes how far it is while it
    catches up. Both can be a few seconds old.
    """
    history: HistoryStatus
    """How up to date this node's run history is with the Raft log."""
    cluster_id: NotRequired[str]
    """The cluster's ID. It is empty until the first leader has recorded one."""
    uptime_s: NotRequired[float]
    version: NotRequired[str]
    epoch: NotRequired[int]
    """Raft log index at which the current leader took over."""
    leader_silence_s: NotRequired[float]
    """Seconds since this node last heard from the leader. 0 on the leader itself."""
    commit_index: NotRequired[int]
    applied_index: NotRequired[int]
    log_entries: NotRequired[int]
    lease_valid: NotRequired[bool]
    """Whether this node currently holds a valid leader lease."""
    level: NotRequired[int]
    """Highest log format level that this node understands."""
    cluster_level: NotRequired[int]
    """Lowest log format level among the cluster's nodes."""
    dispatch: NotRequired[DispatchStatus | None]
    """The attempts that this node is dispatching as leader."""
    healthy: NotRequired[bool]
    """Whether this node can serve requests, as reported by /health."""
    held: NotRequired[bool]
    """Whether this node is on standby, and so runs no jobs until it is released."""
    alarms: NotRequired[list[str]]
    """Problems anywhere in the cluster that need an operator's attention, one sentence each."""
    alarm_details: NotRequired[list[AlarmDetails]]
    """The same alarms, with their codes."""
    alarm_manual: NotRequired[dict[str, str]]
    """The section of the manual that helps with each alarm, as `PAGE#ANCHOR`, by the alarm's
    text.
    """
    traces: NotRequired[TracesStatus | None]
    """Statistics of the run traces that this node exported. Null if trace export is off."""
    planning_faults: NotRequired[list[dict[str, str]]]
    """Jobs that the leader cannot schedule because of a bug in Chronos. Other jobs are
    unaffected.
    """
    clock_steps: NotRequired[list[dict[str, Any]]]
    """Clock jumps that occurred while this node was leader, with their time and size in
    seconds.
    """


class CodeChanges(TypedDict):
    """The differences between the code of two versions of a job."""

    from_version: int
    to_version: int
    files: list[FileChange]
    packages: list[PackageChange]


class CodeFile(TypedDict):
    """A file of a job's code."""

    name: str
    size_bytes: int


class CodeReference(TypedDict):
    """Identifies packed code."""

    digest: str
    """The SHA-256 hash of the archive."""
    commit: NotRequired[str]
    """The Git commit at which this code was first applied."""
    dirty: NotRequired[bool]
    """Whether the folder had changes that were not in that commit."""


class CodeReferencePatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    digest: NotRequired[str | None]
    commit: NotRequired[str | None]
    dirty: NotRequired[bool | None]


class ColumnProfile(TypedDict):
    """A column of a stored table."""

    name: str
    type: str
    """Its type in DuckDB."""
    missing: float
    """The share of the rows in which it has no value, from 0 to 1."""


class Command(TypedDict):
    """Options for a shell command: what to run, where, and with which restrictions."""

    run: str
    """The command, passed to the shell unchanged. It may span several lines."""
    directory: NotRequired[str]
    """The command's working directory. Defaults to the user's home directory."""
    env: NotRequired[dict[str, str]]
    """The command's environment variables. Write a secret as ${secret:NAME}."""
    input: NotRequired[str]
    """The command's standard input."""
    shell: NotRequired[str]
    """The shell that runs the command, invoked with -c and no other option. By default, it is
    Bash with -e and pipefail, or sh -e on a machine without Bash.
    """
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """The characters in the run's excerpt of its log, from the beginning and the end. With 0,
    no log is stored either, unless the job sets keep_log.
    """
    grace_period: NotRequired[str]
    """How long the command has to clean up between SIGTERM and SIGKILL, when it times out or is
    cancelled. At most 1h.
    """
    labels: NotRequired[dict[str, str]]
    """The labels of the worker that runs the command, such as host: db1. If empty, the
    cluster's leader runs it.
    """
    max_wait: NotRequired[str]
    """How long a scheduled run waits for a worker before it is missed, such as 2h. Unlimited by
    default.
    """
    user: NotRequired[str]
    """The user to run the command as. Defaults to the user that runs the node or worker."""
    conditional: NotRequired[bool]
    """Whether a command with as_cron succeeds if it ends silently at a condition: flock -n
    finds its lock taken, a check such as mountpoint fails before &&, or a final grep finds
    nothing.
    """
    sendmail: NotRequired[str]
    """The recipients to whom the worker mails the output with its machine's sendmail, as cron
    does. Without that program, nothing is mailed.
    """
    sendmail_on: NotRequired[Literal["output", "failure"]]
    """Whether sendmail gets all output, or only that of a run whose exit status is not 0."""
    mode: NotRequired[Literal["host", "sandbox"]]
    """How the command is isolated. host: not at all, as with cron. sandbox: it sees only the
    machine's programs and the paths listed here.
    """
    network: NotRequired[bool]
    """Whether a sandboxed command has network access."""
    read: NotRequired[list[str]]
    """The paths that a sandboxed command may read."""
    write: NotRequired[list[str]]
    """The paths that a sandboxed command may modify."""
    cpus: NotRequired[float]
    """The number of CPUs that a sandboxed command may use."""
    memory: NotRequired[int]
    """The memory that a sandboxed command may use, in MiB."""
    processes: NotRequired[int]
    """The maximum number of processes and threads in a sandboxed command."""


class CommandPassword(TypedDict):
    """A password in a command. Its owner must move it, because that changes the command."""

    job: str
    field: str
    hint: str


class CommandPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    run: NotRequired[str | None]
    directory: NotRequired[str | None]
    env: NotRequired[dict[str, str | None] | None]
    input: NotRequired[str | None]
    shell: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]
    grace_period: NotRequired[str | None]
    labels: NotRequired[dict[str, str | None] | None]
    max_wait: NotRequired[str | None]
    user: NotRequired[str | None]
    conditional: NotRequired[bool | None]
    sendmail: NotRequired[str | None]
    sendmail_on: NotRequired[Literal["output", "failure"] | None]
    mode: NotRequired[Literal["host", "sandbox"] | None]
    network: NotRequired[bool | None]
    read: NotRequired[list[str] | None]
    write: NotRequired[list[str] | None]
    cpus: NotRequired[float | None]
    memory: NotRequired[int | None]
    processes: NotRequired[int | None]


class Comment(TypedDict):
    """A comment on a job, run or anomaly."""

    id: str
    by: str
    at: str
    text: str


class Comments(TypedDict):
    """The comments on one job, run or anomaly, oldest first."""

    about: str
    comments: list[Comment]
    total: int


class ComparedRun(TypedDict):
    """The run with which another is compared."""

    execution_id: str
    date: str
    """The date of its work."""
    is_last_success: bool
    """False if the caller chose it."""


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
"""A policy condition: a comparison, nested conditions, or both. All parts must be true."""


class Connection(TypedDict):
    """A server's address and credentials, which jobs refer to in their `connection` field."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    url: str
    """The server's URL, such as nats://host:4222 or amqps://host/vhost. Some protocols accept
    several hosts, separated by commas.
    """
    auth: NotRequired[Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]]
    """The authentication method. bearer: the password is a token. header: the password is sent
    in the header named by username. oauth2: client credentials. aws: requests are signed
    with SigV4. google, azure: a service account or an application. All methods except
    password are for HTTP only.
    """
    username: NotRequired[str]
    """The user name, client ID (oauth2, azure), access key ID (aws) or header name (header)."""
    password: NotRequired[str]
    session_token: NotRequired[str]
    node_identity: NotRequired[bool]
    """Whether to use the node's own cloud identity instead of a password (aws, google, azure).
    The node's operator must allow this for the namespace.
    """
    role: NotRequired[str]
    """The ARN of an IAM role to assume with the access key or the node's identity (aws)."""
    external_id: NotRequired[str]
    """The external ID that the role requires (aws)."""
    token_url: NotRequired[str]
    """The URL from which oauth2 authentication requests tokens. For aws, the STS endpoint at
    which the role is assumed, if it is not the default.
    """
    tenant: NotRequired[str]
    """The Azure directory (tenant) to authenticate with."""
    scope: NotRequired[str]
    """The scope of the access token (oauth2, google, azure). For aws, the region and service,
    such as eu-west-1/sqs, if the host name does not contain them.
    """
    audience: NotRequired[str]
    """The audience of the access token, if the server requires one (oauth2, google), or the
    name of an EKS cluster (aws).
    """
    ca: NotRequired[str]
    """Additional trusted certificate authorities, as PEM."""
    certificate: NotRequired[str]
    """The TLS client certificate, as PEM."""
    private_key: NotRequired[str]
    host_keys: NotRequired[str]
    """The SSH server's trusted keys: fingerprints such as SHA256:..., or known_hosts lines,
    including @cert-authority lines.
    """
    descriptors: NotRequired[str]
    """The descriptor set for a gRPC server without reflection, as written by protoc
    --include_imports --descriptor_set_out. In documents, encode it as base64.
    """
    description: NotRequired[str]
    """A description of the server."""


class ConnectionRequest(TypedDict):
    """A server's address and credentials, which jobs refer to in their `connection` field."""

    name: str
    namespace: NotRequired[str]
    url: str
    """The server's URL, such as nats://host:4222 or amqps://host/vhost. Some protocols accept
    several hosts, separated by commas.
    """
    auth: NotRequired[Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]]
    """The authentication method. bearer: the password is a token. header: the password is sent
    in the header named by username. oauth2: client credentials. aws: requests are signed
    with SigV4. google, azure: a service account or an application. All methods except
    password are for HTTP only.
    """
    username: NotRequired[str]
    """The user name, client ID (oauth2, azure), access key ID (aws) or header name (header)."""
    password: NotRequired[str]
    """The password, token, client secret (oauth2, azure), secret access key (aws), service
    account JSON key (google) or SSH key passphrase. Write-only.
    """
    session_token: NotRequired[str]
    """The session token of a temporary access key (aws). Write-only."""
    node_identity: NotRequired[bool]
    """Whether to use the node's own cloud identity instead of a password (aws, google, azure).
    The node's operator must allow this for the namespace.
    """
    role: NotRequired[str]
    """The ARN of an IAM role to assume with the access key or the node's identity (aws)."""
    external_id: NotRequired[str]
    """The external ID that the role requires (aws)."""
    token_url: NotRequired[str]
    """The URL from which oauth2 authentication requests tokens. For aws, the STS endpoint at
    which the role is assumed, if it is not the default.
    """
    tenant: NotRequired[str]
    """The Azure directory (tenant) to authenticate with."""
    scope: NotRequired[str]
    """The scope of the access token (oauth2, google, azure). For aws, the region and service,
    such as eu-west-1/sqs, if the host name does not contain them.
    """
    audience: NotRequired[str]
    """The audience of the access token, if the server requires one (oauth2, google), or the
    name of an EKS cluster (aws).
    """
    ca: NotRequired[str]
    """Additional trusted certificate authorities, as PEM."""
    certificate: NotRequired[str]
    """The TLS client certificate, as PEM."""
    private_key: NotRequired[str]
    """The private key of the client certificate, as PEM, or an SSH private key as written by
    ssh-keygen. Write-only.
    """
    host_keys: NotRequired[str]
    """The SSH server's trusted keys: fingerprints such as SHA256:..., or known_hosts lines,
    including @cert-authority lines.
    """
    descriptors: NotRequired[str]
    """The descriptor set for a gRPC server without reflection, as written by protoc
    --include_imports --descriptor_set_out. In documents, encode it as base64.
    """
    description: NotRequired[str]
    """A description of the server."""


class ConnectionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    url: NotRequired[str | None]
    auth: NotRequired[
        Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"] | None
    ]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    session_token: NotRequired[str | None]
    node_identity: NotRequired[bool | None]
    role: NotRequired[str | None]
    external_id: NotRequired[str | None]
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
    """Proof that the audit tree of `size` records extends the tree of `before` records."""

    before: int
    size: int
    path: list[str]
    old_root: str
    root: str


class Container(TypedDict):
    """Options for running a container: its image, command and resource limits."""

    connection: NotRequired[str]
    """The name of a connection to a container engine. Without a connection or url, the engine
    on the leader node is used.
    """
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    image: str
    """The container image, such as ghcr.io/acme/report:3 or alpine."""
    run: NotRequired[str]
    """A shell command that replaces the image's own. As on a worker, it gets the job's code,
    its packages and the upstream files, and its files are stored with the run.
    """
    command: NotRequired[str | list[str]]
    """The program and its arguments, as a line or a list. Defaults to the image's command. No
    shell is involved; to use one, write sh -c '...'.
    """
    entrypoint: NotRequired[str | list[str]]
    """The entry point that receives the command. Defaults to the image's entry point."""
    env: NotRequired[dict[str, str]]
    """The container's environment variables. Write a secret as ${secret:NAME}; anyone with
    access to the container engine can read its value.
    """
    input: NotRequired[str]
    """The container's standard input, at most 64 KiB."""
    directory: NotRequired[str]
    """The container's working directory. Defaults to the image's setting."""
    user: NotRequired[str]
    """The user to run the container as, such as 1000:1000. Defaults to the image's setting."""
    volumes: NotRequired[list[str]]
    """The volumes to mount, such as data:/data. Mounting a directory of the engine's host, such
    as /srv/reports:/reports:ro, requires the permission command:run.
    """
    network: NotRequired[str]
    """The container's network: a network name, none, or host, which requires the permission
    command:run. Defaults to the engine's default network.
    """
    cpus: NotRequired[float | None]
    """The number of CPUs that the container may use. If empty, there is no limit."""
    memory: NotRequired[int | None]
    """The memory that the container may use, in MiB. If empty, there is no limit."""
    pull: NotRequired[Literal["missing", "always", "never"]]
    """When to pull the image from the registry."""
    registry_user: NotRequired[str]
    """The user name for pulling the image, if the registry requires a login."""
    registry_password: NotRequired[str]
    """The registry password or token, written as ${secret:NAME}."""
    grace_period: NotRequired[str]
    """How long the command has to clean up between SIGTERM and SIGKILL, when it times out or is
    cancelled. At most 1h.
    """
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """The characters in the run's excerpt of its log, from the beginning and the end. With 0,
    no log is stored either, unless the job sets keep_log.
    """


class ContainerPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    image: NotRequired[str | None]
    run: NotRequired[str | None]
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
    grace_period: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]


class ControlResult(TypedDict):
    """The current status of one control of a compliance framework."""

    control_id: str
    control_name: str
    status: Literal["passed", "failed", "unknown"]
    needs_manual_evidence: NotRequired[bool]
    """Whether the status is unknown only because Chronos cannot collect the evidence itself."""
    evidence: str
    remediation: str
    """How to fix a failed control."""
    checks: list[str]
    evaluated_at: str


class CostAlerts(TypedDict):
    """The active budget alerts, newest first."""

    alerts: list[AttributionAlert]
    total: int


class CostBreakdown(TypedDict):
    """The components of a cost, which add up to its total."""

    compute: NotRequired[float]
    """Compute cost of each run's final attempt."""
    invocations: NotRequired[float]
    egress: NotRequired[float]
    retries: NotRequired[float]
    """Total cost of the attempts before each run's final attempt."""
    waiting: NotRequired[float]
    """Cost of the time that runs spent queued or waiting for a retry."""
    idle: NotRequired[float]
    """Cost of machines that were paid for but had no work."""


class CostCause(TypedDict):
    """One cause of a change in a job's cost."""

    kind: str
    """What changed the cost: runs (their number), duration, retries, waiting, price, new (the
    job did not run before), gone (it no longer runs) or idle (unused machines).
    """
    change: float
    summary: str
    """A summary in plain English."""


class CostOfDay(TypedDict):
    """The total cost of one day."""

    date: str
    cost: float


class CostReason(TypedDict):
    """One job's contribution to a change in total cost, broken down into causes."""

    job_id: str
    job_name: str
    namespace: str
    previous_cost: float
    cost: float
    change: float
    summary: str
    """A summary in plain English."""
    causes: list[CostCause]


class CostReasons(TypedDict):
    """Why a period cost more or less than an equally long part of the previous period."""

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
    """The total cost of a period.

    Amounts are rounded to the cent, or to a millionth of a dollar if they are below one dollar.
    """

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
    """Number of jobs that ran but have no price (`rate`) defined."""
    unpriced_executions: int
    """Number of runs of jobs that have no price (`rate`) defined."""
    notice: NotRequired[str]
    """A warning if runs of this period or the previous one are only in cold storage."""


class CostTrend(TypedDict):
    """A period's cost compared with an equally long part of the previous period."""

    previous_period: str
    previous_cost: float
    change: float
    change_percent: float | None
    days: list[CostOfDay]


class Countries(TypedDict):
    """The countries available for business calendars, sorted by name."""

    countries: list[Country]


class Country(TypedDict):
    """A country whose public holidays are available for business calendars."""

    code: str
    name: str
    subdivisions: list[str]


class Created(TypedDict):
    """The jobs that a batch request created, in request order."""

    created: int
    ids: list[str]


class Credentials(TypedDict):
    """The user name and password of a local account."""

    user: str
    password: str


class CrontabReport(TypedDict):
    """A worker's report of its machine's crontabs."""

    crontabs: dict[str, Any]


class CrontabReportTaken(TypedDict):
    """The number of lines and files in a worker's report that cannot run."""

    problems: int


class DeadLetter(TypedDict):
    """A run that failed permanently and has not been run again.

    `recovered` is true if its job has been succeeding since then.
    """

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    target: str
    status: Literal["failed", "unknown"]
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    attempts: int
    trigger: str
    scheduled_time: str
    completed_at: str
    recovered: bool


class DeadLetters(TypedDict):
    """Dead letters since a given time, listed individually and grouped by target.

    Targets with the most dead letters come first. `more` is true if there are further dead letters
    that could not be examined.
    """

    targets: list[DeadTarget]
    dead_letters: list[DeadLetter]
    total: int
    more: bool
    since: str | None


class DeadTarget(TypedDict):
    """A summary of one target's dead letters. `error` comes from the most recent one."""

    target: str
    runs: int
    jobs: int
    first: str
    last: str
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""


class DecidedConflict(TypedDict):
    """An edit conflict between regions that has been resolved."""

    conflict: str
    state: str


class Decision(TypedDict):
    """A user's resolution of an edit conflict between regions."""

    conflict: str
    take: Literal["present", "edit"]
    """Which version to use in all regions: the current one (present) or the overruled one
    (edit).
    """


class DeclaredInput(TypedDict):
    """A value that a job's runs accept."""

    name: str
    """The name by which expressions read the value, as in `${{ inputs.NAME }}`."""
    type: NotRequired[
        Literal["string", "integer", "number", "boolean", "date", "list", "object", "any"]
    ]
    """The type of the value."""
    default: NotRequired[Any]
    """The value if a run is given none; it can be an expression. Without it, one is required."""
    choices: NotRequired[list[Any]]
    """The only values that are allowed."""
    description: NotRequired[str]
    """Help text for the form that starts a run."""
    sensitive: NotRequired[bool | None]
    """Whether the value is encrypted and redacted. By default, it is if its name or use is that
    of a credential.
    """


class DeletedJob(TypedDict):
    """A job as it was when it was deleted."""

    id: str
    namespace: str
    name: str
    version: int
    enabled: bool
    deleted_at: str
    deleted_by: str


class DeletedJobs(TypedDict):
    """Deleted jobs, the latest deletion first."""

    jobs: list[DeletedJob]
    total: int


class Deletion(TypedDict):
    """Who deleted a resource, and when."""

    at: str
    by: str
    comment: str


class DemoCleared(TypedDict):
    """The number of demo jobs deleted.

    Their runs are deleted too, unless the caller lacks `admin:cluster`.

    If the demo company was loaded, `resources` counts its other resources that were deleted, and
    `in_use` lists those that remain because a job or resource of a user refers to them.
    """

    deleted: int
    history: Literal["stays", "deleted"]
    resources: NotRequired[int]
    in_use: NotRequired[list[str]]


class DemoHistory(TypedDict):
    """The synthetic demo history stored under `label`, and how much this request added."""

    label: str
    days: int
    executions: int
    imported: int


class DemoLoaded(TypedDict):
    """The number of demo jobs created, and the demo history if it was requested.

    The demo company has several `namespaces`, of which `namespace` is the first.
    """

    created: int
    namespace: str
    namespaces: NotRequired[list[str]]
    history: DemoHistory | None


class Dependencies(TypedDict):
    """The other jobs that a job's runs wait for."""

    depends_on: list[str]
    """The jobs to wait for, each by name or as namespace/name."""
    condition: NotRequired[Literal["all_success", "all_complete", "any_success", "any_complete"]]
    """Whether all or any of the jobs must succeed, or only finish."""
    timeout: NotRequired[str]
    """A run is skipped after waiting this long for its dependencies."""
    wait_for_repair: NotRequired[bool]
    """Whether a run waits for a repair, instead of being skipped, if the condition fails."""
    every_fire_time: NotRequired[bool]
    """Whether all upstream fire times since the job's previous one count, not only the latest."""
    wait_for_previous: NotRequired[bool]
    """Whether a run waits until the job's own previous fire time has succeeded."""


class DependenciesPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    depends_on: NotRequired[list[str] | None]
    condition: NotRequired[
        Literal["all_success", "all_complete", "any_success", "any_complete"] | None
    ]
    timeout: NotRequired[str | None]
    wait_for_repair: NotRequired[bool | None]
    every_fire_time: NotRequired[bool | None]
    wait_for_previous: NotRequired[bool | None]


class Depot(TypedDict):
    """Cold storage that moves old attempts, logs and results to a bucket or directory."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    place: str
    """The storage location: a bucket and prefix, such as backups/chronos. Without a connection,
    a directory that all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The connection to S3-compatible storage, with auth: aws."""
    after: NotRequired[str]
    """The age at which they are moved. Results move earlier if a node's disk is short."""
    enabled: NotRequired[bool]
    """Whether anything is moved. What was already moved can still be read."""
    description: NotRequired[str]
    """A free-text description."""


class DepotRequest(TypedDict):
    """Cold storage that moves old attempts, logs and results to a bucket or directory."""

    name: str
    place: str
    """The storage location: a bucket and prefix, such as backups/chronos. Without a connection,
    a directory that all nodes share, such as /mnt/backups/chronos.
    """
    connection: NotRequired[str]
    """The connection to S3-compatible storage, with auth: aws."""
    after: NotRequired[str]
    """The age at which they are moved. Results move earlier if a node's disk is short."""
    enabled: NotRequired[bool]
    """Whether anything is moved. What was already moved can still be read."""
    description: NotRequired[str]
    """A free-text description."""


class DepotRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    place: NotRequired[str | None]
    connection: NotRequired[str | None]
    after: NotRequired[str | None]
    enabled: NotRequired[bool | None]
    description: NotRequired[str | None]


class DepotStates(TypedDict):
    """The status of all cold storage locations."""

    depots: list[DepotStatus]
    total: int


class DepotStatus(TypedDict):
    """The contents of a cold storage location (`depot`), as known to the responding node."""

    depot: str
    state: str
    """State of the cold storage: kept (working), empty, failing or off."""
    first_day: str | None
    """The oldest day (UTC) whose attempts are in cold storage."""
    last_day: str | None
    """The latest day (UTC) whose attempts are in cold storage."""
    days: int
    attempts: int
    size_bytes: int
    error: str
    """The error that prevents attempts from being archived, if any."""


class Detail(TypedDict):
    """One validation error: the field, what is wrong with it, and how to fix it."""

    field: str
    reason: str
    hint: str


class DiagnosisReason(TypedDict):
    """One problem with a webhook signature, and how to fix it."""

    cause: Literal["header", "clock", "secret", "body", "program"]
    what: str
    remedy: str


class DiagnosisRequest(TypedDict):
    """The sender and secret against which to check a captured request's signature."""

    sender: NotRequired[
        Literal["github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"]
        | None
    ]
    """Expected webhook sender. Defaults to the request bin's sender, or the one that the
    headers indicate.
    """
    secret: NotRequired[str | None]
    """Signing secret. Defaults to the secret of the request bin or trigger."""
    trigger: NotRequired[str | None]
    """Check the signature with the settings of this trigger, given as namespace/name."""
    computed: NotRequired[str | None]
    """The signature that your own program computed, for comparison."""


class DifferingField(TypedDict):
    """A document field whose current value differs from its value in a conflicting edit."""

    field: str
    present: Any
    edit: Any


class Discussion(TypedDict):
    """A comment thread on a job, a run or an anomaly, written with `chronosctl job comment`."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    about: str
    """The subject of the discussion: job/ID, run/ID or finding/ID."""
    job: NotRequired[str]
    """The ID of the job that the discussion concerns."""


class DiscussionRequest(TypedDict):
    """A comment thread on a job, a run or an anomaly, written with `chronosctl job comment`."""

    name: str
    namespace: NotRequired[str]
    about: str
    """The subject of the discussion: job/ID, run/ID or finding/ID."""
    job: NotRequired[str]
    """The ID of the job that the discussion concerns."""


class DiscussionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    about: NotRequired[str | None]
    job: NotRequired[str | None]


Dispatch = TypedDict(
    "Dispatch",
    {
        "type": "Literal['http', 'report', 'aws', 'lambda', 'cloudrun', 'command', 'container', 'grpc', 'heartbeat', 'http_job', 'kafka', 'kubernetes', 'mqtt', 'nats', 'notification', 'rabbitmq', 'redis', 'sql', 'ssh', 'workflow']",
        "http": "NotRequired[Webhook | None]",
        "report": "NotRequired[ReportToWrite | None]",
        "aws": "NotRequired[Aws | None]",
        "lambda": "NotRequired[Lambda | None]",
        "cloudrun": "NotRequired[CloudRun | None]",
        "command": "NotRequired[Command | None]",
        "container": "NotRequired[Container | None]",
        "grpc": "NotRequired[Grpc | None]",
        "heartbeat": "NotRequired[Heartbeat | None]",
        "http_job": "NotRequired[HttpJob | None]",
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
"""How a job reaches its target. `type` names a protocol, and the field with its options."""


DispatchPatch = TypedDict(
    "DispatchPatch",
    {
        "type": "NotRequired[Literal['http', 'report', 'aws', 'lambda', 'cloudrun', 'command', 'container', 'grpc', 'heartbeat', 'http_job', 'kafka', 'kubernetes', 'mqtt', 'nats', 'notification', 'rabbitmq', 'redis', 'sql', 'ssh', 'workflow'] | None]",
        "http": "NotRequired[WebhookPatch | None]",
        "report": "NotRequired[ReportToWritePatch | None]",
        "aws": "NotRequired[AwsPatch | None]",
        "lambda": "NotRequired[LambdaPatch | None]",
        "cloudrun": "NotRequired[CloudRunPatch | None]",
        "command": "NotRequired[CommandPatch | None]",
        "container": "NotRequired[ContainerPatch | None]",
        "grpc": "NotRequired[GrpcPatch | None]",
        "heartbeat": "NotRequired[HeartbeatPatch | None]",
        "http_job": "NotRequired[HttpJobPatch | None]",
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
"""The fields to change. A null value resets a field to its default (RFC 7396)."""


class DispatchStatus(TypedDict):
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


class DocumentsToApply(TypedDict):
    """The desired state of jobs and resources, each identified by kind, namespace and name."""

    documents: list[dict[str, Any]]
    """The documents to apply. A document without `kind` is a job."""
    planned: NotRequired[list[str]]
    """In a dry run of one part of a large input: what the earlier parts create, each as
    `KIND/NAME` with the `name` of its result. Jobs may refer to these.
    """


class DeadlineOptions(TypedDict):
    """Alternative ways for a workflow run to meet its deadline. Any one of them suffices."""

    late_ms: float
    """Milliseconds by which the run would miss the deadline, or 0 if it would meet it."""
    begin_by: str
    """Latest start time at which the unchanged workflow meets the deadline."""
    alone: dict[str, float]
    """Steps that could each meet the deadline alone by being faster, with their maximum
    duration in milliseconds.
    """
    share: float | None
    """Fraction of their current duration that all steps may take to meet the deadline. Null if
    no speedup is enough.
    """


class Drift(TypedDict):
    """The trend in duration of a job's latest successful runs.

    `low` and `high` bound the 95% confidence interval.
    """

    ms_per_day: float
    low: float
    high: float
    p_value: float
    significant: bool


class Drifted(TypedDict):
    """A job or resource that was changed in the cluster after it was synced from Git."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    by: str
    """Who last changed the job or resource. Empty if it was deleted."""
    fields: NotRequired[list[DriftedField]]
    """The changed fields. Only included in the status of a single repository."""


class DriftedField(TypedDict):
    """A field that was changed in the cluster after it was synced from Git."""

    field: str
    git: Any
    """The field's value in Git."""
    here: Any
    """The field's value in the cluster."""
    by: str
    """Who changed the field. Fields that are not listed still come from the repository."""


class Edge(TypedDict):
    """A workflow edge: the target step follows if the source step ends as `condition` says."""

    source_node: str
    """The ID of the earlier step."""
    target_node: str
    """The ID of the step that follows."""
    condition: NotRequired[Literal["success", "failure", "complete", "true", "false"]]
    """How the earlier step must end. complete: with success or failure. true, false: the result
    of a condition step.
    """


class EditEffect(TypedDict):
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


class EditedJob(TypedDict):
    """A job after a write.

    For a dry run, this is the job as it would be, with its fire times and how they would change.
    """

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: str
    """The job's schedule, or that of its upstream."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program
    or workflow.
    """
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""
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
    health: NotRequired[
        Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
    ]
    """The job's current state."""
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job. Null unless you may run or edit the job."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that depend on this job."""
    suspended_reason: NotRequired[str]
    """Why the job is suspended. Set while its owner lacks a required permission."""
    needs_review: NotRequired[bool]
    """Set while this version waits for another user's approval. Until then, it does not run."""
    authored_by: NotRequired[list[str]]
    """The users whose changes wait for approval."""
    approved_by: NotRequired[str]
    """The user who approved the job's current definition."""
    words: NotRequired[str | None]
    """The job's schedule described in words. Only set for a dry run."""
    next: NotRequired[list[Fire] | None]
    clock_change: NotRequired[ClockChange | None]
    effect: NotRequired[EditEffect | None]


class EncryptionKeyRotation(TypedDict):
    """The result of rotating the encryption key."""

    key: str
    """The name of the active key in `secrets.key`."""
    reencrypted: int
    """The number of secrets and passwords that were encrypted with it."""
    unreadable: list[str]
    """The values whose key is missing. They were left as they are."""


class ErasePerson(TypedDict):
    """A request to erase a person's identity from the audit log and the output of runs."""

    runs: NotRequired[list[str]]
    """IDs of runs. A workflow run includes its steps."""
    jobs: NotRequired[list[str]]
    """Jobs, by ID or as namespace/name."""
    namespaces: NotRequired[list[str]]
    """Namespaces, by name or as a pattern such as pay-* or *."""
    since: NotRequired[str]
    """Only runs that started at or after this time (RFC 3339)."""
    until: NotRequired[str]
    """Only runs that started before this time (RFC 3339)."""
    dry_run: NotRequired[bool]
    """Change nothing, and only report what would change."""
    person: str
    """The person's name, as it appears in the audit log."""


class ErasedOutput(TypedDict):
    """An erasure's changes to the output of runs. `jobs` needs `execution:read`."""

    runs: int
    """Number of runs in which the text was found and is replaced."""
    jobs: list[ChangedJob]
    unread_logs: int
    """Number of logs that this node lacks or had no time to read. Every copy is changed too."""
    unsearchable_files: list[UnsearchableFile]
    held_runs: int
    """Number of runs that may contain the text, and that a legal hold keeps unchanged."""
    unfinished_runs: int
    """Number of runs that were not searched, because they or their workflow have not ended. A
    redaction leaves them out, and an erasure changes them when they end.
    """
    other_namespaces: list[UnchangedNamespace]
    """The namespaces in which the name stays. To erase it there too, give them as `namespaces`."""


class EventDocument(TypedDict):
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


class EventLog(TypedDict):
    """The latest events of all triggers, newest first."""

    events: list[LoggedEvent]
    total: int


class EventResults(TypedDict):
    """An event and how triggers handled it.

    `results` is empty if no trigger listens for the event's type.
    """

    id: str
    source: str
    results: list[Result]


class Events(TypedDict):
    """The latest cluster events, newest first.

    `missed` is true if some events after the `after` cursor are no longer available.
    """

    events: list[EventDocument]
    newest: str
    missed: bool


class PolicyException(TypedDict):
    """A temporary exemption from a policy, requested by one user and approved by another."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    policy: str
    """The ID of the policy to which the exception applies."""
    rule: NotRequired[str]
    """The policy rule to which the exception applies. If empty, it applies to all rules."""
    about: list[str]
    """The names or patterns that are exempt in the exception's namespace, such as report-*."""
    reason: str
    """Why the exception is needed."""
    owner: str
    """The user responsible for ending the exception."""
    until: str
    """When the exception expires, as an RFC 3339 time."""
    approved_by: NotRequired[str]
    """The user who approved the exception, or empty until it is approved. Read-only."""


class ExceptionRequest(TypedDict):
    """A temporary exemption from a policy, requested by one user and approved by another."""

    name: str
    namespace: NotRequired[str]
    policy: str
    """The ID of the policy to which the exception applies."""
    rule: NotRequired[str]
    """The policy rule to which the exception applies. If empty, it applies to all rules."""
    about: list[str]
    """The names or patterns that are exempt in the exception's namespace, such as report-*."""
    reason: str
    """Why the exception is needed."""
    owner: str
    """The user responsible for ending the exception."""
    until: str
    """When the exception expires, as an RFC 3339 time."""
    approved_by: NotRequired[str]
    """The user who approved the exception, or empty until it is approved. Read-only."""


class ExceptionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The job's time zone at the time of the run. Empty for imported runs."""
    job_version: NotRequired[int]
    """The job version that was run. 0 for imported runs."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time covered, if this record represents a range of skipped fire times."""
    date: NotRequired[str]
    """The date of the run's work. Only lists of runs have it, and only for jobs with `covers`."""
    last_date: NotRequired[str]
    """The date of the work of `scheduled_until`, if the record has that and `date`."""
    fires: NotRequired[int]
    """Number of fire times that this record represents."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    reason_code: NotRequired[str]
    """Why the run waits, or was skipped or cancelled, as a fixed word such as `pause`. The
    record of a mark as wrong has `marked_wrong`.
    """
    outcome: NotRequired[Literal["open", "succeeded", "failed", "missed", "skipped"]]
    """`skipped` follows from a user's decision. `missed` work did not run for another reason."""
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: RunRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """The changes to the request, if this run is a modified replay."""
    replay_count: int
    injected: NotRequired[Injected | None]
    cause: NotRequired[str]
    """Why the run failed, with what varies masked, so that equal failures have equal causes."""
    cause_line: NotRequired[str]
    """The original text of the cause, such as a line of the log."""
    cpu_ms: NotRequired[float | None]
    peak_memory_bytes: NotRequired[int | None]
    warnings: NotRequired[list[str]]
    """The warnings of the last attempt. They do not change the run's status."""


class ExecutionCost(TypedDict):
    """The cost of one run.

    Its share of machine costs is calculated as if it were the only run on that day.
    """

    execution_id: str
    job_id: str
    job_name: str
    currency: str
    total_cost: float | None
    """Total cost of the run. Null if no price (`rate`) applies to its job."""
    rate: str
    breakdown: CostBreakdown


class ExecutionDetail(TypedDict):
    """A run with its attempts and their recorded steps."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[str]
    """The job's time zone at the time of the run. Empty for imported runs."""
    job_version: NotRequired[int]
    """The job version that was run. 0 for imported runs."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time covered, if this record represents a range of skipped fire times."""
    date: NotRequired[str]
    """The date of the run's work. Only lists of runs have it, and only for jobs with `covers`."""
    last_date: NotRequired[str]
    """The date of the work of `scheduled_until`, if the record has that and `date`."""
    fires: NotRequired[int]
    """Number of fire times that this record represents."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    reason: str
    reason_code: NotRequired[str]
    """Why the run waits, or was skipped or cancelled, as a fixed word such as `pause`. The
    record of a mark as wrong has `marked_wrong`.
    """
    outcome: NotRequired[Literal["open", "succeeded", "failed", "missed", "skipped"]]
    """`skipped` follows from a user's decision. `missed` work did not run for another reason."""
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: RunRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """The changes to the request, if this run is a modified replay."""
    replay_count: int
    injected: NotRequired[Injected | None]
    cause: NotRequired[str]
    """Why the run failed, with what varies masked, so that equal failures have equal causes."""
    cause_line: NotRequired[str]
    """The original text of the cause, such as a line of the log."""
    cpu_ms: NotRequired[float | None]
    peak_memory_bytes: NotRequired[int | None]
    warnings: NotRequired[list[str]]
    """The warnings of the last attempt. They do not change the run's status."""
    attempts_detail: list[AttemptDetail]
    metrics: NotRequired[dict[str, float]]
    """The numbers that the last attempt of a finished run reported, by name."""
    context: NotRequired[RunContext | None]
    code: NotRequired[CodeReference]
    """The code of the job's version that ran, if it has any."""
    attempts_missing: NotRequired[str]
    """The reason why some of the run's attempts cannot be read, if any."""
    differences: NotRequired[list[FieldChanged]]
    """For a modified replay, how its request differs from the original run's."""
    replays: NotRequired[list[ReplayLink]]
    """Up to 50 replays of this run, oldest first."""
    trace_url: NotRequired[str]
    """URL at which the run's trace can be viewed. Empty if it has no trace."""
    step_of: NotRequired[StepReference | None]
    """The workflow run that this run is a step of, if any."""
    progress: NotRequired[Progress | None]
    """Progress of the run, if it is still running and reports progress."""


class Executions(TypedDict):
    """A page of runs, newest first."""

    executions: list[Execution]
    total: int
    next_cursor: str | None


class ExecutionsCompared(TypedDict):
    """A side-by-side comparison of two runs.

    `first_difference` is null if both runs behaved the same.
    """

    left: dict[str, Any]
    right: dict[str, Any]
    rows: list[dict[str, Any]]
    first_difference: dict[str, Any] | None
    differing: int


class Experiment(TypedDict):
    """A chaos experiment, which injects a fault to check that a namespace's jobs tolerate it."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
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
    """The fault to inject. fails, hangs and slow affect the jobs' targets. The others affect a
    node, and therefore all namespaces.
    """
    jobs: NotRequired[list[str]]
    """The jobs whose attempts are affected: names or patterns in the experiment's namespace,
    such as load-*.
    """
    percent: NotRequired[int]
    """The percentage of attempts to affect. For cpu and memory faults, the percentage of the
    node's capacity to consume.
    """
    status: NotRequired[int]
    """The HTTP status code that a failing target returns."""
    delay: NotRequired[str]
    """The delay added to a slow target, disk or network link. For the clock fault, how far the
    clock is set ahead.
    """
    node: NotRequired[str]
    """The node to affect: its ID, leader, or follower for any node other than the leader."""
    peers: NotRequired[list[str]]
    """The nodes whose network links to the affected node are disrupted. If empty, all nodes."""
    duration: NotRequired[str]
    """How long the fault lasts, up to 1h."""
    failed: NotRequired[int]
    """The percentage of runs that may fail, be skipped or be cancelled."""
    lateness: NotRequired[str]
    """The limit for the 99th percentile of how late runs start."""
    mode: NotRequired[Literal["manual", "scheduled", "continuous"]]
    """When the experiment starts. manual: on request. scheduled: by its schedule. continuous:
    repeatedly, with equally long pauses, until a limit is exceeded or a user stops it.
    """
    schedule: NotRequired[str]
    """When the experiment starts automatically, such as 0 10 * * TUE. In continuous mode, the
    minutes in which it may start, such as * 9-15 * * MON-FRI.
    """
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated."""
    enabled: NotRequired[bool]
    """Whether the experiment's schedule is active."""
    description: NotRequired[str]
    """A free-text description."""


class ExperimentRequest(TypedDict):
    """A chaos experiment, which injects a fault to check that a namespace's jobs tolerate it."""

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
    """The fault to inject. fails, hangs and slow affect the jobs' targets. The others affect a
    node, and therefore all namespaces.
    """
    jobs: NotRequired[list[str]]
    """The jobs whose attempts are affected: names or patterns in the experiment's namespace,
    such as load-*.
    """
    percent: NotRequired[int]
    """The percentage of attempts to affect. For cpu and memory faults, the percentage of the
    node's capacity to consume.
    """
    status: NotRequired[int]
    """The HTTP status code that a failing target returns."""
    delay: NotRequired[str]
    """The delay added to a slow target, disk or network link. For the clock fault, how far the
    clock is set ahead.
    """
    node: NotRequired[str]
    """The node to affect: its ID, leader, or follower for any node other than the leader."""
    peers: NotRequired[list[str]]
    """The nodes whose network links to the affected node are disrupted. If empty, all nodes."""
    duration: NotRequired[str]
    """How long the fault lasts, up to 1h."""
    failed: NotRequired[int]
    """The percentage of runs that may fail, be skipped or be cancelled."""
    lateness: NotRequired[str]
    """The limit for the 99th percentile of how late runs start."""
    mode: NotRequired[Literal["manual", "scheduled", "continuous"]]
    """When the experiment starts. manual: on request. scheduled: by its schedule. continuous:
    repeatedly, with equally long pauses, until a limit is exceeded or a user stops it.
    """
    schedule: NotRequired[str]
    """When the experiment starts automatically, such as 0 10 * * TUE. In continuous mode, the
    minutes in which it may start, such as * 9-15 * * MON-FRI.
    """
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated."""
    enabled: NotRequired[bool]
    """Whether the experiment's schedule is active."""
    description: NotRequired[str]
    """A free-text description."""


class ExperimentRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The status of all chaos experiments."""

    experiments: list[ExperimentStatus]
    total: int


class ExperimentStatus(TypedDict):
    """The status of a chaos experiment's latest run."""

    experiment: str
    state: str
    """State of the chaos experiment: new, begins (about to start), running, held (passed),
    broken (a limit was exceeded), unknown (no verdict), stopped or off (disabled).
    """
    begun_at: str | None
    ends_at: str | None
    """When the injected faults ended, or the latest time at which they will end."""
    ended_at: str | None
    before: TrialRuns
    """Outcomes of runs in an equally long period before the experiment."""
    during: TrialRuns
    notes: list[TrialNote]


class ExperimentTimeline(TypedDict):
    """A timeline of a chaos experiment's latest run and an equally long period before it."""

    since: str | None
    until: str | None
    step_seconds: float
    points: list[TrialPoint]
    faults: list[TrialFault]


class ExplainedSchedule(TypedDict):
    """A schedule with a plain-language explanation."""

    schedule: str
    explanation: str
    preview: Preview


class FailingJob(TypedDict):
    """A job whose health is failing or missed. For the latter, the fields describe missed runs."""

    job_id: str
    job_name: str
    namespace: str
    status: Literal["failing"]
    health: NotRequired[
        Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
    ]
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


class FailureCause(TypedDict):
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


class FailureGroup(TypedDict):
    """The recent failures of a job that have the same cause and status code."""

    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    count: int
    execution_id: str
    """The latest run that failed in this way."""
    has_rule: bool
    """Whether a troubleshooting rule recognizes this error."""


class FeedbackSummary(TypedDict):
    """How many of some anomalies users marked as false positives or as expected."""

    name: str
    """The job as namespace/name, the detector, or `all`."""
    reported: int
    false_positives: int
    expected: int
    precision: float | None
    """The fraction that is not marked as a false positive; null without anomalies. Anomalies
    that nobody has reviewed count as correct.
    """


class FieldChange(TypedDict):
    """A field whose value in the import file differs from its value in the existing job."""

    field: str
    """Path of the field in the job document, such as `webhook.url`."""
    here: Any
    """The field's current value in Chronos."""
    there: Any
    """The field's value in the imported source."""


class FieldChanged(TypedDict):
    """A request field that differs between a run and its replay. Secrets are redacted."""

    field: str
    """Name of the field: url, method, headers, body, timeout, or a protocol option."""
    before: Any
    after: Any


class FileChange(TypedDict):
    """A file in which the code of two versions differs."""

    name: str
    change: Literal["added", "removed", "changed"]
    diff: str
    """The unified diff, or a line that says why there is none."""


class FileTable(TypedDict):
    """The size and the columns of a stored Parquet or CSV file."""

    rows: int
    columns: list[ColumnProfile]


class Finding(TypedDict):
    """An anomaly: an episode of unusual runs of a job, found by one detector."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    imported: bool
    timezone: NotRequired[str]
    """The job's time zone. Empty if the job no longer exists."""
    detector: str
    title: str
    explanation: str
    type: NotRequired[
        Literal["slowdown", "speedup", "failures", "irregular", "outlier", "metric", "table"]
    ]
    """The type: a lasting slowdown or speedup, failures, irregular gaps between runs, single
    outliers, a metric, or the columns of a stored table.
    """
    metric: NotRequired[str]
    """The unusual metric, such as `rows`, `cpu_ms` or `peak_memory_bytes`. Otherwise empty."""
    harm: NotRequired[Literal["high", "medium", "low"]]
    """`high` for failures and a drop to zero, and `low` for one or two runs that only needed
    more time or memory.
    """
    signal: Literal["duration", "failures", "cadence", "mixed", "metric", "table"]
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
    feedback: NotRequired[Literal["false_positive", "expected"] | None]
    """How a user judged the anomaly."""
    repeats: NotRequired[Literal["daily", "weekly", "monthly"] | None]
    """How often an expected event repeats."""
    group_id: NotRequired[str]
    """The ID of the group that this anomaly is, or is a member of. Otherwise empty."""
    members: NotRequired[list[AnomalyMember]]
    """The anomalies of a group's jobs. The group has the job and values of the most urgent."""


class Findings(TypedDict):
    """A page of anomalies."""

    findings: list[Finding]
    total: int
    next_cursor: str | None


class FinishedExecution(TypedDict):
    """A run that finished in another system, to be imported into the history.

    Identify its job by `job_id`, or by the name and namespace that it has here or had in the
    system from which it was imported.
    """

    job_id: NotRequired[str]
    job_name: NotRequired[str]
    namespace: NotRequired[str]
    job_group: NotRequired[str | None]
    """The job's group in Rundeck."""
    scheduled_time: NotRequired[str | None]
    due_time: NotRequired[str | None]
    """When the run was due, if that is later than `scheduled_time`."""
    started_at: NotRequired[str | None]
    completed_at: str
    status: Literal["success", "failed", "skipped", "cancelled", "unknown"]
    attempts: NotRequired[int]
    status_code: NotRequired[int]
    error: NotRequired[str]
    trigger: NotRequired[Literal["schedule", "manual", "replay", "event", "workflow"]]
    run_id: NotRequired[str]
    """Distinguishes runs of the same job at the same time."""
    metrics: NotRequired[dict[str, float]]
    """The numbers that the run reported, by name."""
    cpu_ms: NotRequired[float | None]
    """The run's CPU time, in milliseconds."""
    peak_memory_bytes: NotRequired[int | None]
    """The most memory that the run used."""


class Fire(TypedDict):
    """An upcoming fire time, in UTC and in the job's time zone.

    `start` is when the run begins, which is later if the job starts at a random moment in a
    window.
    """

    utc: str
    local: str
    start: str | None
    held: NotRequired[str]
    """The pause or policy that will prevent this run, if any."""


class Fleet(TypedDict):
    """All clusters in the fleet, with the unhealthy ones first."""

    clusters: list[FleetCluster]
    total: int


class FleetCluster(TypedDict):
    """The status of a cluster in the fleet.

    While the cluster is unreachable, its last reported values are shown.
    """

    cluster: str
    state: Literal["unreachable", "ailing", "new", "healthy"]
    why: list[str]
    """The problems that the cluster has."""
    since: str | None
    """When the cluster entered its current state."""
    seen_at: str | None
    """When the cluster last responded."""
    well_since: str | None
    """Since when the cluster has been healthy on its current version."""
    labels: dict[str, str]
    wave: int
    proof: str
    """How long the cluster must stay healthy on a new version before the next wave is upgraded."""
    console: str
    """URL of the cluster's web console. Empty if it is not configured."""
    version: str | None
    """Version of the cluster's oldest node. This and the following fields are null until the
    cluster first responds.
    """
    nodes: int | None
    nodes_up: int | None
    jobs: int | None
    running: int | None
    failed: int | None
    """Number of runs that failed in the last 24 hours."""
    success_rate: float | None
    """Success rate of the cluster's runs in the last 24 hours."""
    failing: list[str]
    """Jobs that are failing on the cluster, worst first."""


class FolderFile(TypedDict):
    """A file that a run has created or changed in its job's working folder."""

    name: str
    size_bytes: int
    modified_at: str | None


class ForecastAccuracy(TypedDict):
    """Past forecasts compared with what happened.

    They are not stored, but recomputed for each day from the data that was available before it.
    """

    kind: Literal["load_runs", "load_busy", "duration"]
    unit: str
    method: str
    """How the past forecasts were computed."""
    tested: int
    """The number of runs or hours that had a forecast."""
    coverage: float | None
    """The fraction of them that was within the 90% interval."""
    mean_error: float | None
    """The mean absolute error, in `unit`."""
    points: list[PastForecastPoint]
    """The forecasts, oldest first. Of over 1,500, an even sample is listed."""


class ForecastJob(TypedDict):
    """A job that a forecast refers to. The names are empty if the job no longer exists."""

    job_id: str
    job_name: str
    namespace: str


class ForecastPoint(TypedDict):
    """A forecast value at one point in time, with its 90% prediction interval."""

    at: str
    mean: float
    low: float
    high: float


class SearchResults(TypedDict):
    """The best search results, best first."""

    results: list[SearchResult]
    total: int
    """The number of matches. It includes all matching runs, but is a lower bound if other
    results exceed the limit.
    """
    truncated: bool
    """Whether more results match than are returned."""
    hints: list[str]
    """Messages about omitted results and filters that were not understood."""
    filters: list[SearchFilter]
    note: str
    """Why part of the search was skipped, such as semantic matching or some of the jobs."""


class FrameworkReport(TypedDict):
    """A compliance framework with the status of all of its controls."""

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
    """A compliance framework, with the number of its controls in each status."""

    framework: str
    title: str
    edition: str
    passed: int
    failed: int
    unknown: int
    manual: NotRequired[int]
    """How many of the unknown controls need manual evidence."""


class Frameworks(TypedDict):
    """A summary of all compliance frameworks."""

    frameworks: list[FrameworkSummary]


class AbandonedEvent(TypedDict):
    """An event that was abandoned because the subscriber rejected it or an expression failed."""

    at: str
    id: str
    source: str
    type: str
    attempts: int
    status_code: int
    """HTTP status of the last response, or 0 if there was none."""
    error: str
    event: dict[str, Any]


class Group(TypedDict):
    """A group of jobs. `name` is a namespace, or a tag written as `key:value`."""

    name: str
    jobs: int


class Groups(TypedDict):
    """The namespaces and tags in use by jobs, largest group first."""

    namespaces: list[Group]
    tags: list[Group]


class Grpc(TypedDict):
    """Options for a unary gRPC call."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The request message, as JSON. Defaults to an empty message."""
    headers: NotRequired[dict[str, str]]
    """The gRPC metadata to send, in addition to the run's identifiers."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    method: str
    """The gRPC method to call, such as package.Service/Method."""
    descriptors: NotRequired[str]
    """The descriptor set, as base64, if the server has no reflection and the connection
    provides none. Create it with protoc --include_imports --descriptor_set_out.
    """


class GrpcPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    method: NotRequired[str | None]
    descriptors: NotRequired[str | None]


class Health(TypedDict):
    """The health of a node that can serve requests.

    `alarms` lists problems that need attention even though the node is healthy.
    """

    status: Literal["healthy"]
    degraded: NotRequired[bool]
    """Whether a background task of this node is failing."""
    failing_tasks: NotRequired[list[str]]
    """Names of the background tasks that are failing."""
    timestamp: str
    leader: str | None
    node_id: str
    alarms: list[str]
    alarm_details: NotRequired[list[AlarmDetails]]
    """The same alarms, with their codes."""


class Heartbeat(TypedDict):
    """Options for a heartbeat monitor: when an external run is late, too short or too long."""

    grace: NotRequired[str]
    """How long after the fire time the first ping may arrive."""
    shortest: NotRequired[str]
    """The minimum duration of a run. A run that ends sooner counts as failed."""
    longest: NotRequired[str]
    """The maximum duration of a run. A run that has not reported its end by then counts as
    failed.
    """
    key: NotRequired[str]
    """The UUID for the ping URL, to keep one that another monitoring service already assigned."""
    resume_on_ping: NotRequired[bool]
    """Enable the job again if it is disabled and the end of a run is reported."""


class HeartbeatPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    grace: NotRequired[str | None]
    shortest: NotRequired[str | None]
    longest: NotRequired[str | None]
    key: NotRequired[str | None]
    resume_on_ping: NotRequired[bool | None]


class HistoryImport(TypedDict):
    """A batch of past runs to import. With `dry_run`, the batch is only validated."""

    label: str
    executions: list[FinishedExecution]
    dry_run: NotRequired[bool]
    namespace: NotRequired[str]
    """Match only jobs in this namespace, and store unknown jobs' runs in it."""
    job_mapping: NotRequired[dict[str, str]]
    """The job, as `namespace/name`, for each job name in the runs."""


class HistoryImported(TypedDict):
    """The result of importing a batch of past runs. `duplicate_rows` count from 0."""

    label: str
    imported: int
    duplicates: int
    refused: int
    duplicate_rows: list[int]
    refusals: list[RefusedRow]
    jobs: list[HistoryJob]
    dry_run: bool


class HistoryJob(TypedDict):
    """A job name in a batch of past runs, and the job that it was matched to."""

    source: str
    job: str | None
    """The job's `namespace/name`."""
    match: Literal["name", "origin", "mapping", "unknown", "ambiguous"]
    rows: int
    stored_elsewhere: int
    """How many of the rows were imported earlier under this label, but not into this job."""


class HistoryPruned(TypedDict):
    """The result of pruning on this node. The other nodes prune at the same time."""

    finished: bool
    """False if the node is still working. It finishes in the background."""
    deleted_rows: int
    bytes_before: int
    bytes_after: int


class HistoryStatus(TypedDict):
    """The status of a node's run history database.

    `watermark` is the last Raft log entry written to it, and `lag_entries` is how far it is
    behind.
    """

    watermark: int
    lag_entries: int
    rows: int
    bytes: NotRequired[int]
    """Size of the history files on disk, in bytes."""
    oldest: NotRequired[str | None]
    """When the oldest run in the history was recorded."""
    retention: NotRequired[list[str]]
    """The retention rules for runs, described in words."""
    backfilling: bool
    error: str | None


class Hold(TypedDict):
    """A legal hold, which blocks the expiry of runs and the erasure of users while it exists."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    reason: NotRequired[str]
    """The legal case, or who requested the hold."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose runs are held: names, or patterns such as pay-*."""
    jobs: NotRequired[list[str]]
    """The jobs whose runs are held: IDs, or names such as etl/*. A name without a / matches in
    any namespace.
    """
    people: NotRequired[list[str]]
    """The users whose names are preserved, along with the runs of all jobs that they changed or
    started.
    """
    protection: HoldProtection


class HoldProtection(TypedDict):
    """What a legal hold protects, according to the responding node."""

    state: str
    """State of the legal hold: active, matches_nothing or unknown."""
    runs: int | None
    """Number of finished runs that the hold protects, including workflow steps. Null if
    unknown.
    """
    unmatched: list[str]
    """Entries of the hold that match nothing, such as `job shop/x`."""
    error: str
    """Why the state of the hold is unknown."""


class HoldRequest(TypedDict):
    """A legal hold, which blocks the expiry of runs and the erasure of users while it exists."""

    name: str
    reason: NotRequired[str]
    """The legal case, or who requested the hold."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose runs are held: names, or patterns such as pay-*."""
    jobs: NotRequired[list[str]]
    """The jobs whose runs are held: IDs, or names such as etl/*. A name without a / matches in
    any namespace.
    """
    people: NotRequired[list[str]]
    """The users whose names are preserved, along with the runs of all jobs that they changed or
    started.
    """


class HoldRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    reason: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    jobs: NotRequired[list[str] | None]
    people: NotRequired[list[str] | None]


class HourFailures(TypedDict):
    """The runs and failures at one hour of the day, in the job's time zone."""

    hour: int
    runs: int
    failed: int


class HttpJob(TypedDict):
    """Options for submitting a job to an HTTP API, and for following it until it has ended."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    submit: str
    """The method and path that start the remote job, such as POST /jobs."""
    body: NotRequired[str]
    """The body of that request. The body, the path or a header must pass {submission_id} as the
    remote job's ID or as an idempotency key.
    """
    id_field: NotRequired[str]
    """The field of the response that has the remote job's ID. If empty, the ID is the
    submission ID.
    """
    status: str
    """The method and path that return the remote job's state, such as GET /jobs/{remote_id}."""
    state_field: str
    """The field of the status response that has the state, such as status.state."""
    ended: list[str]
    """The states in which the remote job has ended. In any other, it is still running."""
    result_field: NotRequired[str]
    """The field of the status response that has the result, if that is not the state."""
    succeeded: list[str]
    """The results that mean success. Any other result is a failure."""
    message_field: NotRequired[str]
    """The field of the status response that explains a failure."""
    log: NotRequired[str]
    """The method and path that return the remote job's whole log so far."""
    log_field: NotRequired[str]
    """The field of that response that has the log. If empty, the response is the log."""
    cancel: str
    """The method and path that stop the remote job."""
    cancel_body: NotRequired[str]
    """The JSON body of that request. The value "{remote_id}" becomes a number if the ID is one."""
    token: NotRequired[str]
    """A bearer token, as ${secret:NAME}. It replaces the credentials of the connection."""
    headers: NotRequired[dict[str, str]]
    """The headers of all requests, in addition to those that identify the run."""


class HttpJobPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    submit: NotRequired[str | None]
    body: NotRequired[str | None]
    id_field: NotRequired[str | None]
    status: NotRequired[str | None]
    state_field: NotRequired[str | None]
    ended: NotRequired[list[str] | None]
    result_field: NotRequired[str | None]
    succeeded: NotRequired[list[str] | None]
    message_field: NotRequired[str | None]
    log: NotRequired[str | None]
    log_field: NotRequired[str | None]
    cancel: NotRequired[str | None]
    cancel_body: NotRequired[str | None]
    token: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]


class ImportDeleted(TypedDict):
    """The result of deleting the runs that were imported under a label."""

    label: str
    finished: bool
    """False if the node is still working. It finishes in the background."""
    deleted: int
    remaining: int
    """Once finished, the runs that stay until their legal hold is deleted."""
    namespaces: NotRequired[dict[str, int]]
    """How many runs each namespace had under the label, apart from those in cold storage."""


class ImportNote(TypedDict):
    """A crontab variable, or a file that is skipped."""

    name: str
    file: str
    line: int
    """The variable's line, or 0 for a whole file."""
    reason: str
    """The variable's effect, or why the file does not become a job."""
    hint: str


class ImportReport(TypedDict):
    """The result of an import, for each item in the file."""

    system: str
    created: int
    """Number of jobs created. All are created atomically, in one Raft log entry."""
    updated: int
    """Number of existing jobs updated with changes from the file."""
    counts: dict[str, int]
    remarks: list[str]
    """Notes that apply to all imported items."""
    items: list[ImportedItem]
    notes: NotRequired[list[ImportNote]]
    """The parts of the export that do not become jobs."""
    missing_connections: NotRequired[list[MissingConnection]]
    """The connections to create before the import."""
    command_jobs: NotRequired[int]
    """Number of new jobs that run commands on a node or worker."""


class ImportSystem(TypedDict):
    """A scheduler from which jobs can be imported."""

    system: str
    title: str
    things: str
    """The type of object that is imported, such as CronJobs."""
    export: list[str]
    """Commands that produce the export file in the source system."""
    runs_by: Literal["connection", "command", ""]
    """What determines where imported jobs run: `connection` (a connection), `command` (a node,
    host or connection for commands), or empty if each imported item specifies it.
    """


class ImportSystems(TypedDict):
    """All schedulers from which jobs can be imported."""

    systems: list[ImportSystem]


class ImportedItem(TypedDict):
    """One item from the source scheduler, and the result of importing it."""

    name: str
    schedule: str
    outcome: Literal["equal", "differs", "refused", "known", "changed", "conflict", "gone"]
    """`equal` and `differs` items become new jobs. `known`, `changed`, `conflict` and `gone`
    refer to existing jobs: unchanged, changed in the source since the last import, in
    conflict with local edits, or missing from the file (which does not delete the job).
    """
    job: str | None
    """The job that the item is imported as, as `namespace/name`."""
    differs: list[str]
    """How the job's behavior differs from the original's."""
    changes: list[FieldChange]
    """The field changes that the import file makes to the existing job."""
    conflicts: list[FieldChange]
    """Fields that changed both in the file and in Chronos. The job keeps its own value unless
    `overwrite` is set.
    """
    notes: list[str]
    """Additional things to know or do after the import."""
    reason: str
    """Why the item cannot be imported."""
    hint: str
    """What to do if the item cannot be imported."""
    next: list[str]
    """The next fire times of the imported job. Empty if they are not known yet, as for a new
    job with an `@every` schedule, whose times derive from its ID.
    """
    next_there: list[str]
    """The next fire times of the original item, by the rules of its scheduler. Empty if the
    importer does not compute them.
    """
    file: NotRequired[str]
    """The crontab that the item was read from."""
    line: NotRequired[int]
    """The item's line in that crontab, or 0 if the item is the whole file."""
    location: NotRequired[str]
    """Where the job's command runs. Empty if the job is not a command."""
    runs_as: NotRequired[str]
    """The user that the job's command runs as."""
    obstacle: NotRequired[str]
    """For a crontab line, why its job would not run once it is enabled."""
    job_id: NotRequired[str | None]
    """The ID of the job. Null if it does not exist, as in a dry run."""


class Incident(TypedDict):
    """An incident: one problem, together with all of the jobs that it affects."""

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
        "succeeded",
        "approval",
        "warning",
    ]
    state: Literal["open", "acknowledged", "resolved"]
    title: str
    cause: str
    jobs: list[str]
    """The first of the affected jobs, each as namespace/name."""
    jobs_total: int
    execution_id: str
    opened_at: str
    last_at: str
    acknowledged_at: str | None
    resolved_at: str | None
    by: str
    note: str
    recovered: NotRequired[list[str]]
    """The entries of `jobs` that have recovered."""
    blocked: NotRequired[list[str]]
    """The entries of `jobs` that missed a run because they depend on another one."""
    namespace: NotRequired[str]
    first_at: NotRequired[str]
    """The time of the earliest work that was lost."""
    previous_at: NotRequired[str | None]
    """When the same cause was last seen before. Null if it is new."""
    snoozed_until: NotRequired[str | None]
    alarm_key: NotRequired[str | None]
    """The identity of the alarm that the incident is about, or null."""
    is_repairable: NotRequired[bool]
    """Whether it is about lost work, which `GET /api/v1/work?incident=ID` lists."""
    changes: NotRequired[list[PriorChange] | None]
    """The latest edits before it began, newest first. Null unless it is read by its ID."""
    messages: list[SentMessage]


class Incidents(TypedDict):
    """A list of incidents, newest first."""

    incidents: list[Incident]
    total: int


class InclusionProof(TypedDict):
    """Proof that an audit record is in the Merkle tree of the first `size` records.

    Hashes are hexadecimal.
    """

    id: str
    number: int
    """Zero-based index of the record in the tree."""
    size: int
    leaf: str
    path: list[str]
    root: str


class Injected(TypedDict):
    """The effect of a chaos experiment on a run or attempt. Targets cannot set this."""

    experiment: str
    """The chaos experiment, as namespace/name."""
    effect: Literal["failure", "delay"]
    """`failure` if the run or attempt failed only because of the chaos experiment. `delay` if
    the experiment changed its duration but not its outcome.
    """


class InstalledExtension(TypedDict):
    """An extension provided by an installed Python package."""

    name: str
    adds: str
    package: str
    version: str
    nodes: list[str]
    """The nodes on which the extension is available."""
    problem: str
    """Why the extension is unavailable on some or all nodes."""


class Interval(TypedDict):
    """An observed value with its 95% confidence interval."""

    value: float
    low: float
    high: float


class ItemCounts(TypedDict):
    """The progress of a workflow step that runs once for each entry of a list."""

    total: int
    running: int
    succeeded: int
    failed: int
    reused: NotRequired[int]
    """Number of successful entries reused from an earlier run."""


class Job(TypedDict):
    """A job stored in the cluster. Times are in RFC 3339 format, in UTC."""

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: str
    """The job's schedule, or that of its upstream."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program
    or workflow.
    """
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""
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
    health: NotRequired[
        Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
    ]
    """The job's current state."""
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job. Null unless you may run or edit the job."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that depend on this job."""
    suspended_reason: NotRequired[str]
    """Why the job is suspended. Set while its owner lacks a required permission."""
    needs_review: NotRequired[bool]
    """Set while this version waits for another user's approval. Until then, it does not run."""
    authored_by: NotRequired[list[str]]
    """The users whose changes wait for approval."""
    approved_by: NotRequired[str]
    """The user who approved the job's current definition."""


class JobCode(TypedDict):
    """The code of one version of a job."""

    version: int
    digest: str
    """The SHA-256 hash of the packed code."""
    commit: str | None
    """The Git commit at which this code was first applied."""
    dirty: bool
    """Whether the folder had changes that were not in that commit."""
    files: list[CodeFile]
    packages: dict[str, str]
    """The locked version of each Python package. Several are separated by commas."""


class JobCost(TypedDict):
    """The cost of one job in a period."""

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
    """The user-editable fields of a job. Set a `template`, or one of the kinds of target."""

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: NotRequired[str]
    """A cron expression with 5 or 6 fields, a shortcut such as @daily, @every 90s, @at <time>,
    or @manually. Separate multiple cron expressions with semicolons. A job with
    `dependencies` can omit it, and then has the fire times of its upstream.
    """
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program
    or workflow.
    """
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""


class JobDocumentPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    renamed_from: NotRequired[str | None]
    description: NotRequired[str | None]
    schedule: NotRequired[str | None]
    timezone: NotRequired[str | None]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"] | None]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"] | None]
    starts_at: NotRequired[str | None]
    ends_at: NotRequired[str | None]
    calendar: NotRequired[str | None]
    on_closed: NotRequired[Literal["skip", "next", "previous"] | None]
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    follows_upstream: NotRequired[bool | None]
    inherits_covers: NotRequired[bool | None]
    latest_only: NotRequired[bool | None]
    code: NotRequired[CodeReferencePatch | None]
    fresh: NotRequired[bool | None]
    command: NotRequired[str | dict[str, Any] | None]
    host: NotRequired[str | None]
    image: NotRequired[str | None]
    container: NotRequired[str | dict[str, Any] | None]
    kubernetes: NotRequired[str | dict[str, Any] | None]
    url: NotRequired[str | None]
    webhook: NotRequired[WebhookPatch | None]
    dispatch: NotRequired[DispatchPatch | None]
    template: NotRequired[str | None]
    values: NotRequired[dict[str, Any] | None]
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
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"] | None]
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any] | None]
    schedule_inputs: NotRequired[dict[str, dict[str, Any] | None] | None]
    pause_after_failures: NotRequired[int | None]
    success_condition: NotRequired[str | None]
    metrics: NotRequired[dict[str, str | MetricEntry | None] | None]
    as_cron: NotRequired[bool | None]
    mail_output: NotRequired[bool | str | None]
    schedule_seed: NotRequired[str | None]
    separate_streams: NotRequired[bool | None]
    keep_log: NotRequired[bool | None]
    dependencies: NotRequired[DependenciesPatch | None]
    region_config: NotRequired[RegionConfigPatch | None]
    window: NotRequired[str | None]
    window_start: NotRequired[Literal["drawn", "fixed"] | None]
    enabled: NotRequired[bool | None]


class JobFieldChange(TypedDict):
    """A job field that a plan would change. Secrets are redacted."""

    field: str
    before: Any
    after: Any


class JobForecast(TypedDict):
    """The forecast load and run durations of one job."""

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
    """The optional fields of a job, other than its name, schedule and target."""

    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """


class JobPlan(TypedDict):
    """A preview of what creating or updating a job would do.

    To accept the plan, send `document` to `POST /api/v1/jobs`. For an update, send it to `PATCH
    /api/v1/jobs/{job_id}` with `version` in the `If-Match` header.
    """

    action: Literal["create", "update", "none"]
    job: str
    """The job, as namespace/name."""
    job_id: str | None
    version: int | None
    """Current version of the job that would be updated."""
    document: dict[str, Any]
    allowed: bool
    against: list[Detail]
    """Reasons why the change would be refused."""
    violations: list[Violation]
    """Policy rules that forbid the change."""
    warnings: list[Violation]
    """Policy rules that warn about the change but allow it."""
    differences: list[JobFieldChange]
    preview: Preview | None
    """When the job would run. Null if the change would be refused."""
    effect: EditEffect | None
    """How an update would change the job's fire times in the next day."""
    cost: PlannedCost | None
    """How an update would change the cost of the job's runs."""


class JobResult(TypedDict):
    """The run that stands for a period: its latest success, or else its latest run."""

    execution_id: str
    date: str
    fire_time: str
    succeeded: bool


class JobResults(TypedDict):
    """The results of a job that have files, newest first."""

    results: list[JobResult]


class JobRisk(TypedDict):
    """The probability that a job's next run fails or is slow.

    The probability is null if the model makes no prediction, unless the last three runs failed.
    """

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
    """The risks that a job's next run fails and that it is slow."""

    job_id: str
    risks: list[JobRisk]


class JobStatistics(TypedDict):
    """Statistics of a job's runs. `drift` is null if there are too few runs."""

    job_id: str
    notice: NotRequired[str]
    """A warning if runs that the result should cover are only in cold storage."""
    timezone: str
    runs: int
    failed: int
    failure_rate: float | None
    duration_ms: Summary
    lateness_ms: Summary
    metrics: NotRequired[list[MetricSummary]]
    """The metrics, CPU time and peak memory, each with its latest value."""
    week: list[WeekHour]
    failure_rates: list[RatePoint]
    drift: Drift | None
    drift_words: str
    """The value of `drift` in plain English."""


class JobStats(TypedDict):
    """Statistics of a job's runs in a time window."""

    runs: int
    success: int
    failed: int
    """The number of runs that failed or whose result is unknown, unless a user stopped them."""
    missed: NotRequired[int]
    """The number of missed fire times."""
    success_rate: float | None
    """The share of successes among the runs that succeeded, failed or were missed."""
    duration_ms: dict[str, float | None]
    lateness_ms: dict[str, float | None]
    notice: NotRequired[str]
    """A warning if runs that the result should cover are only in cold storage."""
    series: list[dict[str, Any]]


class JobTemplate(TypedDict):
    """The template of one job."""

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
    document: dict[str, Any] | None
    """The job as a short document that refers to the template. Null if that version is
    withdrawn, or if the job has an edit that such a document cannot express.
    """


class JobCaptureRequest(TypedDict):
    """The job whose request is sent to a request bin."""

    job: str
    """The job, by ID or as namespace/name."""


class JobToBalance(TypedDict):
    """A job to move. If the version that the user saw is omitted, any version is accepted."""

    id: str
    version: NotRequired[int | None]


class JobTrends(TypedDict):
    """The first of a view's jobs: those with an anomaly in the measure, and then the highest."""

    trends: list[Trend]
    jobs: int
    """The number of jobs that have the measure, including those that are not listed."""
    changed: int
    """The number of those that have an anomaly in it."""
    notice: str
    """A warning if runs that the charts should cover are only in cold storage."""


class JobVersion(TypedDict):
    """One version of a job's configuration."""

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
    health_counts: NotRequired[dict[str, int]]
    """With `summary`: the number of jobs in each state of health. Only `namespace` filters
    them.
    """


class JobsToMove(TypedDict):
    """The jobs whose inline secrets should be moved to the secret store."""

    jobs: NotRequired[list[str]]
    """Job IDs or namespace/name references. If empty, all jobs."""


class JoinToken(TypedDict):
    """A token with which any number of machines can join the cluster until it expires."""

    name: str
    role: Literal["node", "worker"]
    expires_at: str
    created_by: NotRequired[str]
    token: NotRequired[str]
    """The argument of `chronos join`. It is returned only when the token is created."""


class JoinTokenRequest(TypedDict):
    """Options for a new join token."""

    role: NotRequired[Literal["node", "worker"]]
    """What a machine becomes when it joins with the token."""
    ttl: NotRequired[str]
    """How long the token is valid, up to 365 days."""


class JoinTokens(TypedDict):
    """The valid join tokens."""

    tokens: list[JoinToken]


class Kafka(TypedDict):
    """Options for writing a message to a Kafka topic."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body."""
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    topic: str
    """The Kafka topic to write to."""
    key: NotRequired[str]
    """The message key. Messages with the same key go to the same partition."""
    partition: NotRequired[int | None]
    """The partition number, from 0. If empty, the key selects it, or any partition is used."""


class KafkaPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    topic: NotRequired[str | None]
    key: NotRequired[str | None]
    partition: NotRequired[int | None]


class Key(TypedDict):
    """An API key for a program. The key is shown only at creation, and stored as a hash."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    description: NotRequired[str]
    """A free-text description."""
    roles: NotRequired[list[str]]
    """The roles granted, such as viewer, developer or a custom role."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the roles apply. If empty, they apply everywhere."""
    owner: NotRequired[str]
    """The user who owns the key. The key never has more permissions than that user."""
    expires_at: NotRequired[str]
    """When the key expires, as an RFC 3339 time. If empty, it never expires."""
    certificate: NotRequired[str]
    """A client certificate that authenticates instead of an API key. Identify it by its common
    name, an alternative name (DNS, email, URI) or its SHA-256.
    """
    enabled: NotRequired[bool]
    """Whether the key is accepted."""
    last_used_at: str | None
    """When the API key was last used. Use on other nodes appears minutes later."""


class KeyRequest(TypedDict):
    """An API key for a program. The key is shown only at creation, and stored as a hash."""

    name: str
    description: NotRequired[str]
    """A free-text description."""
    roles: NotRequired[list[str]]
    """The roles granted, such as viewer, developer or a custom role."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the roles apply. If empty, they apply everywhere."""
    owner: NotRequired[str]
    """The user who owns the key. The key never has more permissions than that user."""
    expires_at: NotRequired[str]
    """When the key expires, as an RFC 3339 time. If empty, it never expires."""
    certificate: NotRequired[str]
    """A client certificate that authenticates instead of an API key. Identify it by its common
    name, an alternative name (DNS, email, URI) or its SHA-256.
    """
    enabled: NotRequired[bool]
    """Whether the key is accepted."""


class KeyRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    description: NotRequired[str | None]
    roles: NotRequired[list[str] | None]
    namespaces: NotRequired[list[str] | None]
    owner: NotRequired[str | None]
    expires_at: NotRequired[str | None]
    certificate: NotRequired[str | None]
    enabled: NotRequired[bool | None]


class KeySecret(TypedDict):
    """A new or rotated API key, with its secret."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    description: NotRequired[str]
    """A free-text description."""
    roles: NotRequired[list[str]]
    """The roles granted, such as viewer, developer or a custom role."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the roles apply. If empty, they apply everywhere."""
    owner: NotRequired[str]
    """The user who owns the key. The key never has more permissions than that user."""
    expires_at: NotRequired[str]
    """When the key expires, as an RFC 3339 time. If empty, it never expires."""
    certificate: NotRequired[str]
    """A client certificate that authenticates instead of an API key. Identify it by its common
    name, an alternative name (DNS, email, URI) or its SHA-256.
    """
    enabled: NotRequired[bool]
    """Whether the key is accepted."""
    last_used_at: str | None
    """When the API key was last used. Use on other nodes appears minutes later."""
    secret: str
    """The secret that clients send to authenticate. It is not stored and cannot be shown again."""


class ResourceKind(TypedDict):
    """A resource kind, with the number of resources of that kind."""

    name: str
    plural: str
    """Plural name of the kind, as used in /api/v1/<plural>."""
    about: str
    is_global: bool
    """Whether resources of this kind are cluster-wide instead of namespaced."""
    total: int
    schema: dict[str, Any]
    """JSON Schema of the kind's own fields."""


class Kinds(TypedDict):
    """The kinds of resources that users can define in addition to jobs."""

    kinds: list[ResourceKind]
    unknown: list[UnknownKind]


class Kubernetes(TypedDict):
    """Options for a Kubernetes Job, defined by an image, a manifest or an existing CronJob."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    namespace: NotRequired[str]
    """The Kubernetes namespace. Defaults to the manifest's namespace, or else default."""
    image: NotRequired[str]
    """The container image, such as registry.example.com/etl:2. This and the following fields
    describe one container. With a manifest or a CronJob, they override its first container.
    """
    run: NotRequired[str]
    """A shell command that replaces the image's own. As on a worker, it gets the job's code,
    its packages and the upstream files, and its files are stored with the run.
    """
    command: NotRequired[list[str]]
    """The command that replaces the image's entry point."""
    args: NotRequired[list[str]]
    """The arguments passed to the container's command."""
    env: NotRequired[dict[str, str]]
    """The container's environment variables. Write a secret as ${secret:NAME}; anyone who can
    read pods in that namespace can read its value.
    """
    resources: NotRequired[dict[str, dict[str, str]]]
    """The container's resource requests and limits, such as limits: {cpu: 500m, memory: 1Gi}."""
    service_account: NotRequired[str]
    """The pod's service account, in its namespace."""
    cronjob: NotRequired[str]
    """The name of an existing CronJob in the namespace, whose job template is run."""
    manifest: NotRequired[dict[str, Any]]
    """The manifest of a Job, CronJob or PodTemplate, as kubectl accepts it."""
    keep: NotRequired[str]
    """How long a finished Job stays in the Kubernetes cluster, such as 1d. Defaults to the
    manifest's setting, or else one hour.
    """
    output: NotRequired[int]
    """The characters in the run's excerpt of its log, from the beginning and the end. With 0,
    no log is stored either, unless the job sets keep_log.
    """


class KubernetesPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    namespace: NotRequired[str | None]
    image: NotRequired[str | None]
    run: NotRequired[str | None]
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
    """Options for invoking an AWS Lambda function."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The event to pass to the function, as JSON. Defaults to an empty event."""
    headers: NotRequired[dict[str, str]]
    """Values passed as client_context.custom, along with the run's identifiers. Requires wait."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    function: str
    """The function's name or ARN, optionally with a version or alias: nightly:prod."""
    wait: NotRequired[bool]
    """Whether to wait for the function's response, up to the job's timeout. Otherwise the run
    succeeds once AWS accepts the event, and AWS retries failed calls.
    """


class LambdaPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    function: NotRequired[str | None]
    wait: NotRequired[bool | None]


class Lane(TypedDict):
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


class LaterSuccesses(TypedDict):
    """The successful runs of a job since its latest failure."""

    count: int
    execution_id: str
    """The latest of these runs."""
    ended_at: str
    """When that run ended."""


class LatestFailure(TypedDict):
    """A job's most recent failed run."""

    execution_id: str
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    ended_at: str


class LatestResult(TypedDict):
    """The latest image or chart that a run or a step has left."""

    execution_id: str
    job_id: str
    job: str
    name: str


class LeftOutWork(TypedDict):
    """Selected work that a repair does not include."""

    work: str
    job_id: str
    job: str
    """The job as namespace/name; empty if it was deleted."""
    scheduled_time: str
    date: str
    """The first day of the period that the job `covers`, or else the date of `scheduled_time`
    in its time zone. Commands get it as `CHRONOS_DATE`.
    """
    timezone: str
    code: Literal["open", "blocked", "needs_force", "cannot_run"]
    reason: str


class LineProblem(TypedDict):
    """Why a line of a crontab does not run."""

    file: str
    line: int
    """The line's number, or 0 for the whole file."""
    reason: str


class ListedJob(TypedDict):
    """A job as shown in a list.

    With `recent`, it also includes a description of its schedule and its latest runs.
    """

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: str
    """The job's schedule, or that of its upstream."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program
    or workflow.
    """
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""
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
    health: NotRequired[
        Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
    ]
    """The job's current state."""
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job. Null unless you may run or edit the job."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that depend on this job."""
    suspended_reason: NotRequired[str]
    """Why the job is suspended. Set while its owner lacks a required permission."""
    needs_review: NotRequired[bool]
    """Set while this version waits for another user's approval. Until then, it does not run."""
    authored_by: NotRequired[list[str]]
    """The users whose changes wait for approval."""
    approved_by: NotRequired[str]
    """The user who approved the job's current definition."""
    words: NotRequired[str | None]
    """A summary in plain English."""
    recent_runs: NotRequired[list[RecentRun]]
    """The job's latest runs, oldest first."""
    compact: NotRequired[dict[str, Any]]
    """The job's document without its default values."""
    is_in_git: NotRequired[bool]
    """With `compact`, whether a Git repository has the job's document."""
    is_enabled_by_git: NotRequired[bool]
    """With `compact`, whether a Git sync would enable the job again if it were disabled."""
    followed_crontab: NotRequired[str]
    """With `compact`, the followed crontab that has or had the job's line, if there is one."""


class Load(TypedDict):
    """Past and forecast hourly load. `card` is null until the model is first trained."""

    kind: str
    unit: str
    card: ModelCard | None
    history: list[dict[str, Any]]
    points: list[ForecastPoint]


class LoadForecast(TypedDict):
    """A load forecast for the jobs that have at least two weeks of history.

    `young` counts the jobs that have less.
    """

    horizon: str
    jobs: int
    young: int
    """Number of jobs that are too new to be part of the forecast."""
    measures: list[Load]


class LogBytes(TypedDict):
    """A range of a log, exactly as it was written, apart from redaction."""

    attempt: int
    """The attempt that wrote the log. 0 if none has begun."""
    attempts: int
    """The number of the run's attempts that have begun."""
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    """The status of the run."""
    state: Literal["running", "copying", "complete", "incomplete", "excerpt"]
    """The log can still grow while it is `running` or `copying`. An `excerpt` is the stored
    response of an attempt that has no log.
    """
    notice: str
    """An explanation of any missing part."""
    size_bytes: int
    data: str
    """The bytes in Base64."""
    started_us: int
    """The time of the log's first byte, or 0. If it changes, read the log again from its start."""


class LogLine(TypedDict):
    """One line of a log, with its ANSI colour codes."""

    number: int
    """The line's position in the log, from 1."""
    offset: int
    """The position of its first byte."""
    at: str
    stream: Literal["stdout", "stderr", "notice"]
    """A notice is from Chronos."""
    text: str
    is_truncated: bool
    """Whether the line is longer than `text`, which has at most 10,000 bytes."""


class LogLines(TypedDict):
    """Some lines of a log."""

    attempt: int
    """The attempt that wrote the log. 0 if none has begun."""
    attempts: int
    """The number of the run's attempts that have begun."""
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    """The status of the run."""
    state: Literal["running", "copying", "complete", "incomplete", "excerpt"]
    """The log can still grow while it is `running` or `copying`. An `excerpt` is the stored
    response of an attempt that has no log.
    """
    notice: str
    """An explanation of any missing part."""
    size_bytes: int
    line_count: int
    lines: list[LogLine]
    next_start: int | None
    """The `start` with which to continue. Null at the end of the log."""


class LogMatch(TypedDict):
    """A line that a search has found."""

    number: int
    """The line's position in the log, from 1."""
    offset: int
    """The position of its first byte."""
    at: str
    stream: Literal["stdout", "stderr", "notice"]
    """A notice is from Chronos."""
    text: str
    is_truncated: bool
    """Whether the line is longer than `text`, which has at most 10,000 bytes."""
    execution_id: str
    job: str
    """The run's job, as `namespace/name`."""
    attempt: int
    scheduled_time: str


class LogMatches(TypedDict):
    """The matching lines in the logs of some runs, newest run first."""

    matches: list[LogMatch]
    runs_searched: int
    notices: list[str]
    """The logs that were not searched to their end, each with the reason."""
    next_cursor: str | None


class LoggedEvent(TypedDict):
    """An event, and the trigger that accepted or ignored it."""

    at: str
    id: str
    source: str
    type: str
    key: str
    """The correlation key that groups this event with others."""
    execution_id: str
    """The run that the event started. Empty if the event was ignored."""
    state: str
    """The status of the event's run, `waiting` before the run exists, or `left` if the event
    was ignored.
    """
    reason: str
    """Why the trigger ignored the event."""
    event: dict[str, Any]
    """The event itself. Its data is omitted if it is large."""
    trigger: str
    """The trigger, as namespace/name."""


class LoggedIn(TypedDict):
    """A login session. There is no token if the request set another user's password."""

    user: str
    token: str | None
    """Session token. Send it in the header Authorization: Bearer <token>."""
    expires_at: str | None


class LoggedOut(TypedDict):
    """The user who was logged out, and whether all of their sessions ended."""

    user: str
    everywhere: bool


class MachineReleased(TypedDict):
    """Confirmation that a machine is no longer watched."""

    host: str


class ManualPage(TypedDict):
    """A page of the manual, with its `text` in Markdown."""

    name: str
    text: str


Mark = TypedDict(
    "Mark",
    {
        "from": "str | None",
        "kind": "Literal['run', 'open', 'planned']",
        "runs": "int",
        "status": "str",
        "counts": "dict[str, int]",
        "missed": "NotRequired[dict[str, int]]",
        "fire": "str | None",
        "to": "str | None",
        "lateness_ms": "float | None",
        "execution_id": "str | None",
        "job_id": "str",
        "job_name": "str",
    },
)
"""A bar in a timeline lane: finished runs, a run in progress, or an upcoming fire time.

Several finished runs may be merged into one mark.
"""


class MarkDoneRequest(TypedDict):
    """A declaration that the work of an unsuccessful run is done."""

    note: str
    """Why the run is done. The audit log records it."""


class MetricEntry(TypedDict):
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


class MetricHistories(TypedDict):
    """The metrics of a job's runs, followed by their CPU time and peak memory."""

    metrics: list[MetricSummary]


class MetricSummary(TypedDict):
    """A metric, `cpu_ms` or `peak_memory_bytes` over a job's successful runs, also manual ones.

    For a job with `covers`, only the result of each period counts.
    """

    name: str
    unit: str
    """`ms`, `s` or `bytes` if the name ends with `_ms`, `_seconds` or `_bytes`, else `number`."""
    count: int
    min: float
    p50: float
    p95: float
    max: float
    latest: list[MetricValue]
    """The latest values, newest first."""


class MetricValue(TypedDict):
    """The value of a metric in one run."""

    execution_id: str
    scheduled_time: str
    value: float
    date: NotRequired[str]
    """The first day of the period that the job `covers`, or else the date of `scheduled_time`."""
    is_repeat: NotRequired[bool]
    """Whether the run repeated or repaired an earlier fire time."""
    item: NotRequired[int | None]
    """The run's index in the list of its fan-out step, or null if it has none."""


class Missed(TypedDict):
    """Ranges of missed fire times, newest first.

    `fires` is the total number of fire times in them.
    """

    missed: list[MissedRange]
    fires: int
    more: bool


class MissedRange(TypedDict):
    """A range of fire times that the cluster missed and did not catch up on."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    is_heartbeat: NotRequired[bool]
    """Whether the job runs elsewhere, and therefore cannot be backfilled."""
    reason: str
    fires: int
    repaired: NotRequired[int]
    """How many of these fire times have since succeeded or were marked as done."""
    first: str
    last: str
    recorded_at: str


class MissingConnection(TypedDict):
    """A connection that imported jobs need, and that does not exist yet."""

    connection: str
    """The connection, as `namespace/name`."""
    fields: dict[str, str]
    """The connection's fields that the export determines, such as `url`."""


class MissingSafeguard(TypedDict):
    """Something that a cluster with enabled jobs should have, but lacks."""

    kind: Literal["backup", "notification"]
    message: str
    manual: str
    """The page of the manual that explains how to set it up."""


class MissingSafeguards(TypedDict):
    """The safeguards that are not set up."""

    missing: list[MissingSafeguard]


class MissingWorker(TypedDict):
    """Runs that are waiting because no worker has the labels that they need."""

    labels: str
    runs: int
    since: str | None


class ModelCard(TypedDict):
    """A model card: one training of a forecast model, its test results and its verdict.

    The verdict determines whether the model's forecasts are shown.
    """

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
    withdrawn_at: NotRequired[str | None]
    """Since when a model that was in use has lost to its baseline. Only the latest version has
    this.
    """


class ModelDetail(TypedDict):
    """A model card with its detailed numbers and all versions of that model, newest first."""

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
    withdrawn_at: NotRequired[str | None]
    """Since when a model that was in use has lost to its baseline. Only the latest version has
    this.
    """
    numbers: dict[str, list[float]]
    versions: list[ModelCard]


class Models(TypedDict):
    """The latest model cards, and the training requests that are waiting."""

    models: list[ModelCard]
    total: int
    next_cursor: str | None
    training: list[dict[str, Any]]


class MovedSecret(TypedDict):
    """A secret moved out of a job: the field that contained it, and its new name."""

    job: str
    field: str
    secret: str


class MovedSecretList(TypedDict):
    """The secrets that were or would be moved. `more` is true if other jobs still have some."""

    moved: list[MovedSecret]
    more: bool
    in_commands: list[CommandPassword]


class Mqtt(TypedDict):
    """Options for publishing an MQTT message."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body."""
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    topic: str
    """The MQTT topic to publish to, such as plant/7/pump."""
    qos: NotRequired[Literal[0, 1, 2]]
    """The quality of service. 0: the broker has read the message. 1: the broker has accepted
    it. 2: the broker has accepted it and delivers it to each subscriber exactly once.
    """
    retain: NotRequired[bool]
    """Whether the broker retains the latest message for clients that subscribe later."""
    expiration: NotRequired[str]
    """How long the broker keeps the message for offline subscribers, such as 5m. If empty, it
    never expires.
    """


class MqttPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """A group of jobs with an owner and quotas. An undeclared namespace works and has no
    quotas.
    """

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    title: NotRequired[str]
    """The namespace's display name."""
    description: NotRequired[str]
    """A free-text description."""
    owner: NotRequired[str]
    """The team that owns the namespace."""
    labels: NotRequired[dict[str, str]]
    """Key-value pairs that describe the namespace."""
    quotas: NotRequired[dict[str, int]]
    """The namespace's limits: max_jobs, max_concurrent_jobs, max_executions_per_minute and
    max_history_bytes. A quota that is not set is unlimited.
    """
    weight: NotRequired[float]
    """The namespace's relative share of dispatch capacity when there is not enough for all."""
    allowed_hosts: NotRequired[list[str]]
    """The hosts that the namespace's jobs, channels and connections may call, such as
    api.example.com, *.example.com, 10.0.0.1:8443 or 10.0.0.0/8. If empty, all hosts are
    allowed.
    """
    denied_hosts: NotRequired[list[str]]
    """The hosts that the namespace may never call, even if allowed_hosts includes them."""
    allowed_machines: NotRequired[list[AllowedMachine]]
    """The machines, users and modes that the namespace's commands may use. A command must match
    one entry. If empty, it may use all of them, including the nodes.
    """


class NamespaceRequest(TypedDict):
    """A group of jobs with an owner and quotas. An undeclared namespace works and has no
    quotas.
    """

    name: str
    title: NotRequired[str]
    """The namespace's display name."""
    description: NotRequired[str]
    """A free-text description."""
    owner: NotRequired[str]
    """The team that owns the namespace."""
    labels: NotRequired[dict[str, str]]
    """Key-value pairs that describe the namespace."""
    quotas: NotRequired[dict[str, int]]
    """The namespace's limits: max_jobs, max_concurrent_jobs, max_executions_per_minute and
    max_history_bytes. A quota that is not set is unlimited.
    """
    weight: NotRequired[float]
    """The namespace's relative share of dispatch capacity when there is not enough for all."""
    allowed_hosts: NotRequired[list[str]]
    """The hosts that the namespace's jobs, channels and connections may call, such as
    api.example.com, *.example.com, 10.0.0.1:8443 or 10.0.0.0/8. If empty, all hosts are
    allowed.
    """
    denied_hosts: NotRequired[list[str]]
    """The hosts that the namespace may never call, even if allowed_hosts includes them."""
    allowed_machines: NotRequired[list[AllowedMachine]]
    """The machines, users and modes that the namespace's commands may use. A command must match
    one entry. If empty, it may use all of them, including the nodes.
    """


class NamespaceRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    title: NotRequired[str | None]
    description: NotRequired[str | None]
    owner: NotRequired[str | None]
    labels: NotRequired[dict[str, str | None] | None]
    quotas: NotRequired[dict[str, int | None] | None]
    weight: NotRequired[float | None]
    allowed_hosts: NotRequired[list[str] | None]
    denied_hosts: NotRequired[list[str] | None]
    allowed_machines: NotRequired[list[AllowedMachine] | None]


class NamespaceUse(TypedDict):
    """A namespace's usage of its quotas. Quotas that are not listed are unlimited."""

    name: str
    title: str
    owner: str
    is_described: bool
    """Whether the namespace is explicitly defined, instead of existing only because it has
    jobs.
    """
    weight: float
    quotas: dict[str, int]
    jobs: int
    running: int
    """Number of runs that have started and not finished, including those being retried."""
    waiting: int
    """Number of runs waiting for a quota or a semaphore."""
    begun_this_minute: int
    """Number of runs started in this minute. Only counted if a quota limits it."""
    history_bytes: int | None
    """Size of the namespace's history on this node. Measured hourly, and only if a quota limits
    it.
    """


class NamespacesUse(TypedDict):
    """The quota usage of all namespaces, sorted by name."""

    namespaces: list[NamespaceUse]
    total: int


class Nats(TypedDict):
    """Options for publishing a NATS message."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body."""
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    subject: str
    """The NATS subject to publish to, such as a.b."""
    delivery: NotRequired[Literal["jetstream", "request", "core"]]
    """What counts as delivered. jetstream: a stream has stored the message, once for all
    attempts of a run. request: a service has replied. core: the server has received it, even
    if there are no subscribers.
    """


class NatsPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    subject: NotRequired[str | None]
    delivery: NotRequired[Literal["jetstream", "request", "core"] | None]


class NewComment(TypedDict):
    """A comment to add to a job, run or anomaly."""

    about: str
    """What is commented on: job/ID, run/ID, or finding/ID for an anomaly."""
    text: str
    """The comment, as plain text. @NAME notifies the channel or on-call schedule with that
    name.
    """


class NewLine(TypedDict):
    """A line that recent successful runs did not have."""

    number: int
    """The line's position in the log, from 1."""
    offset: int
    """The position of its first byte."""
    at: str
    stream: Literal["stdout", "stderr", "notice"]
    """A notice is from Chronos."""
    text: str
    is_truncated: bool
    """Whether the line is longer than `text`, which has at most 10,000 bytes."""
    count: int
    """How many lines differ from it only in times, numbers, paths and IDs, including itself."""


class NewLines(TypedDict):
    """The lines of a log that the job's recent successful runs did not have."""

    attempt: int
    """The attempt that wrote the log. 0 if none has begun."""
    attempts: int
    """The number of the run's attempts that have begun."""
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    """The status of the run."""
    state: Literal["running", "copying", "complete", "incomplete", "excerpt"]
    """The log can still grow while it is `running` or `copying`. An `excerpt` is the stored
    response of an attempt that has no log.
    """
    notice: str
    """An explanation of any missing part."""
    size_bytes: int
    compared_with: list[str]
    """The IDs of those runs. Without any, no line counts as new."""
    lines: list[NewLine]
    """The first and the last of the new lines, in order."""
    total: int
    """The number of distinct new lines."""
    is_partial: bool
    """Whether a log was too large to compare all of it."""


class NewPassword(TypedDict):
    """A request to set a password, which must have at least 12 characters.

    `old_password` is required when users change their own password.
    """

    password: str
    old_password: NotRequired[str]


class NewRecoveryKey(TypedDict):
    """The key with which a restore decrypts a backup's secrets."""

    backup: str
    recovery_key: str
    """It is in this response only. The cluster does not store it."""


class NextFires(TypedDict):
    """A job's upcoming fire times, and its most recent past ones, newest first."""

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
    job_id: str
    enabled: bool
    past: list[str]


class NightMove(TypedDict):
    """A job's new start time. A `window` is what remains of the present one."""

    job: str
    version: int
    current: str
    schedule: str
    window: str
    timezone: str
    measure: Literal["jobs", "cpu", "memory"]
    peak: float
    """The predicted peak of the job's machine or target while the moved jobs run."""
    covers: NotRequired[str]
    """For a move across midnight, the `covers` with which each run keeps its period."""


class NightMoves(TypedDict):
    """The moves of a plan to apply."""

    moves: list[NightMove]


class NightOutcome(TypedDict):
    """The peak load of each machine or target while the jobs of an applied plan run."""

    measure: Literal["jobs", "cpu", "memory"]
    predicted: dict[str, float]
    measured: dict[str, float]
    """In the week after the moves took effect."""


class NightRequest(TypedDict):
    """The jobs to plan, which are all by default, and what to plan for."""

    jobs: NotRequired[list[str]]
    tag: NotRequired[str]
    namespace: NotRequired[str]
    pinned: NotRequired[list[str]]
    """Jobs that must not move."""
    hours: NotRequired[str]
    """When jobs may start in their time zones, as in 01:00-05:00. The default is each job's
    window.
    """
    finish_by: NotRequired[str]
    """When jobs must have ended in their time zones, as in 06:00. Without `hours`, a job that
    has no window may start at any time between its present one and this.
    """
    measure: NotRequired[Literal["jobs", "cpu", "memory"]]
    peak: NotRequired[float | None]
    """Finish earliest with at most this many jobs, cores or GiB on each machine."""
    include_disabled: NotRequired[bool]
    reorder: NotRequired[bool]
    """Let a job start before the end of one that it now follows. By default, the plan keeps the
    order that the present start times imply.
    """
    allow_cached: NotRequired[bool]
    """Accept the plan of your same request in the last hour, unless a job or resource has
    changed or runs were imported since.
    """


class NightRun(TypedDict):
    """A run in a replayed night, with its use of the measure."""

    job: str
    machine: str
    start: str
    end: str
    load: float


class NodeReadiness(TypedDict):
    """Whether a node is ready for a restart, or back from one."""

    node_id: str
    instance: str
    """An ID that changes with each restart. It is empty if the node does not respond."""
    problem: str
    """Why the node is not ready, such as "does not respond". It is empty if the node is ready."""


class NodeRestart(TypedDict):
    """A request to restart one node."""

    node_id: str
    instance: str
    """The node's current instance. With another value nothing happens, so a retry is safe."""


class NodeState(TypedDict):
    """The state of one step in a workflow run."""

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
    """When a waiting step continues automatically."""
    execution_id: NotRequired[str]
    attempts: NotRequired[int]
    output: NotRequired[Any]
    error: NotRequired[str]
    answered_by: NotRequired[str]
    note: NotRequired[str]
    """Why a user marked the step as done or skipped it."""
    is_recovered: NotRequired[bool]
    """In a finished run, whether the step has failed and a fallback has made up for that."""
    items: NotRequired[ItemCounts | None]
    workers: NotRequired[list[WorkerResult]]
    """Results per worker. Only set for a step with every_worker."""


class Notice(TypedDict):
    """Something about a job that is open and waits for a user."""

    kind: Literal["incident", "approval", "review", "anomaly", "recommendation"]
    """An `approval` is a step of a workflow run, and a `review` is a new version of a job."""
    id: str
    """The ID of the incident, workflow run, job or anomaly, or the recommendation's `part`."""
    job_id: str
    job: str
    text: str
    since: str | None


class Notices(TypedDict):
    """Notices in the order of their kinds above. `total` counts them by kind, without the
    limit.
    """

    notices: list[Notice]
    total: dict[str, int]


class Notification(TypedDict):
    """Options for sending a notification: its channel and content."""

    channel: str
    """The channel to notify, looked up in the job's namespace and then in `default`."""
    title: str
    """The title of the message."""
    text: NotRequired[str]
    """The text of the message."""
    urgent: NotRequired[bool]
    """Whether the notification may wake people, if the channel supports that."""


class NotificationPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    channel: NotRequired[str | None]
    title: NotRequired[str | None]
    text: NotRequired[str | None]
    urgent: NotRequired[bool | None]


class OfferedDependency(TypedDict):
    """A job that starts after another one has ended, and probably needs its result."""

    job: str
    version: int
    after: str


class OtherReasons(TypedDict):
    """The number and combined cost change of the jobs that are not listed individually."""

    count: int
    change: float


class Outlook(TypedDict):
    """The estimated results of a schedule over a past period.

    Estimates are null if there is no data for the hours in which the schedule fires.
    """

    schedule: str
    fires: int
    failing: float | None
    turnaround_ms: float | None
    by_hour: list[int]


class Output(TypedDict):
    """The latest output of a command."""

    attempt: int
    """The attempt that wrote this output. 0 if the run has none."""
    text: str
    next: str
    """Cursor to send as `after` to get the output that follows."""
    missed: bool
    """Whether earlier output was left out, because there was more than 64 KiB."""
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
    node_id: str
    """The node that runs or ran the command."""


class OutputChanges(TypedDict):
    """The changes to the logs, responses, causes and outputs of the chosen runs."""

    runs: int
    """Number of runs in which the text was found and is replaced."""
    jobs: list[ChangedJob]
    unread_logs: int
    """Number of logs that this node lacks or had no time to read. Every copy is changed too."""
    unsearchable_files: list[UnsearchableFile]
    held_runs: int
    """Number of runs that may contain the text, and that a legal hold keeps unchanged."""
    unfinished_runs: int
    """Number of runs that were not searched, because they or their workflow have not ended. A
    redaction leaves them out, and an erasure changes them when they end.
    """


class Overview(TypedDict):
    """A summary of the cluster's jobs and runs in a time window."""

    window: str
    counts: dict[str, int]
    runs: NotRequired[int]
    """The number of runs, without skipped fire times and the inline steps of workflows."""
    failures: NotRequired[int]
    """The number of runs that failed or whose result is unknown, unless a user stopped them."""
    notice: NotRequired[str]
    """A warning if runs that the result should cover are only in cold storage."""
    runs_per_minute: float
    missed: NotRequired[int]
    """The number of missed fire times, which `counts` includes as skipped or cancelled."""
    success_rate: float | None
    """The share of successes among the runs that succeeded, failed or were missed."""
    running: int
    pending: int
    lateness_ms: dict[str, float | None]
    series: list[dict[str, Any]]
    attention: list[dict[str, Any]]
    failing: NotRequired[list[FailingJob]]
    """Up to 8 jobs that are failing now, regardless of the window, latest first."""
    failing_total: NotRequired[int]
    """The number of jobs that are failing now."""
    causes: NotRequired[list[FailureCause]]
    """The 200 jobs that failed last, by their error. Prefer `GET /api/v1/incidents`."""
    up_next: list[dict[str, Any]]
    timeline: list[dict[str, Any]]
    jobs_total: int
    jobs_enabled: int
    latest_result: NotRequired[LatestResult | None]


class OwnedResource(TypedDict):
    """A job or resource that acts with its owner's permissions."""

    resource: str
    """The job or resource, as KIND/NAMESPACE/NAME, or KIND/NAME if it has no namespace."""
    owner: str
    """The owner. Empty if an earlier release stored the resource and no owner has been assigned
    yet.
    """
    permissions: list[str]
    """The permissions that the owner needs, and in which namespaces."""
    suspended_reason: str
    """Why the resource is suspended. Empty unless the owner lacks a required permission."""


class OwnedResources(TypedDict):
    """Jobs and resources that have an owner, or need one."""

    resources: list[OwnedResource]
    total: int


class PackageChange(TypedDict):
    """A package in which the code of two versions differs."""

    name: str
    before: str | None
    after: str | None


class ParseResult(TypedDict):
    """A short summary of a parsed natural-language job description."""

    schedule: str
    name: str
    timezone: str
    confidence: float
    suggestions: list[str]
    parsed: dict[str, str]


class Parsed(TypedDict):
    """The job that a natural-language sentence describes.

    Nothing is saved. The caller can apply `plan` to make the change.
    """

    about: Literal["job", "past", "failure"]
    """What the sentence is about. Send questions about the past to /assistant/query, and
    questions about why a job fails to /assistant/suggest-fix.
    """
    provider: str
    """What parsed the sentence: `grammar`, or the name of a language model."""
    confidence: float
    """1 if every word of the sentence was understood, 0.5 if a language model interpreted it
    and the result needs review, otherwise 0.
    """
    schedule: str | None
    """The job's schedule. Null if `message` has a question."""
    timezone: str
    draft: dict[str, Any]
    """A job document with the fields that the sentence specifies."""
    missing: list[str]
    """Required parts of the job that the sentence leaves out: name, schedule or target."""
    message: str
    """What is unclear in the sentence. Empty if nothing is."""
    choices: list[str]
    """Phrases that resolve the ambiguity when appended to the input."""
    preview: Preview | None
    """When the described job would run."""
    plan: JobPlan | None
    """The plan for saving the job, if the sentence describes it completely."""
    notes: NotRequired[list[str]]
    """How ambiguous words were read, how requests for alerts are met, and what could not be
    checked in a language model's result.
    """
    partial: NotRequired[PartialSchedule | None]
    """Set if the description of a new job has unknown words. `schedule` and `plan` are then
    null.
    """


class PartialSchedule(TypedDict):
    """The schedule in a sentence that was understood only in part.

    The unused words may change its meaning, so show them to the user together with the schedule.
    """

    schedule: str | None
    """The schedule that the other words describe, if any."""
    timezone: str
    unused: list[str]
    """The parts of the sentence that were not used."""


class PastForecastPoint(TypedDict):
    """A forecast for a past run or hour, beside the actual value."""

    at: str
    mean: float
    low: float
    high: float
    actual: float


Pause = TypedDict(
    "Pause",
    {
        "from": "str",
        "id": "str",
        "scope": "str",
        "namespace": "str",
        "job_name": "str",
        "until": "str | None",
        "note": "str",
        "by": "str",
        "state": "Literal['planned', 'active', 'over']",
    },
)
"""A pause of jobs. Their fire times in the range [from, until) are skipped."""


PauseRequest = TypedDict(
    "PauseRequest",
    {
        "scope": "str",
        "namespace": "NotRequired[str | None]",
        "note": "NotRequired[str]",
        "from": "NotRequired[str | None]",
        "until": "NotRequired[str | None]",
        "for": "NotRequired[str | None]",
    },
)
"""A request to pause jobs. Without `until` or `for`, the pause lasts indefinitely."""


class Pauses(TypedDict):
    """A list of pauses, newest first."""

    pauses: list[Pause]
    total: int


class PersonErased(TypedDict):
    """The result of erasing a person's identity from the audit log."""

    person: str
    """The pseudonym that replaces the person's name, or a placeholder in a preview."""
    matched_records: int
    """Number of audit records that contained the name of the person or of one of their API
    keys.
    """
    matched_keys: list[str]
    """The person's deleted API keys, whose names were also erased."""
    remains: list[str]
    """Locations where the person's name may still appear."""
    output: ErasedOutput | None
    """The changes to the output of runs. Null until all nodes are upgraded."""


class PinnedFile(TypedDict):
    """A file of a job's latest successful result."""

    job: str
    """The job or workflow: a name in the report's namespace, or namespace/name."""
    name: str
    """The file's name. With the wildcards * and ?, the first match is shown."""
    rows: NotRequired[int]
    """The number of rows shown, if the file is a table."""


class PlacedJob(TypedDict):
    """The regions in which a job runs, and the reason."""

    job: str
    enabled: bool
    placement: str
    """The placement policy that determines which regions run the job."""
    owner: str
    """The region that owns the job, even while that region is unreachable."""
    regions: list[str]
    """The regions that currently run the job."""
    why: str


class PlacedJobs(TypedDict):
    """A page of jobs with their regions, sorted by name."""

    jobs: list[PlacedJob]
    total: int


class PlacedRun(TypedDict):
    """A run that holds a semaphore permit or is waiting for one."""

    execution_id: str
    job: str
    scheduled_time: str
    started_at: str | None


class Placement(TypedDict):
    """A rule for which regions share and run jobs. Of several matches, the first by name wins."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs the placement covers, such as pay-*."""
    tags: NotRequired[dict[str, str]]
    """Cover only the jobs that have all of these tags."""
    mode: NotRequired[Literal["replicate", "failover", "partition"]]
    """How a job's owning region is chosen. replicate: by routing. failover: the first entry in
    regions, or the region with the lowest priority value, while the others stand by.
    partition: jobs are spread by capacity, and losing a region moves only its own jobs.
    """
    runs: NotRequired[Literal["owner_only", "any_cluster", "all_clusters", "preferred"]]
    """Which region runs a job. owner_only: its owner; after a failover, the job moves back once
    the owner has been available for a while. preferred: the same, but the job moves back
    immediately, and other regions help when the owner is full. any_cluster: routing chooses
    among the regions with spare capacity. all_clusters: every region.
    """
    conflicts: NotRequired[Literal["newest", "owner_wins", "merge", "manual"]]
    """How to resolve concurrent edits in two regions. newest: the later edit wins. owner_wins:
    the owning region's edit wins. merge: the later edit wins for each field. manual: a user
    decides.
    """
    routing: NotRequired[Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"]]
    """How a region is selected. nearest: the closest to latitude and longitude. priority: the
    lowest priority value. round_robin: an equal number of jobs for each. least_loaded: by
    capacity, with fewer jobs for busy regions. fixed: only the first entry in regions. Ties
    are spread by capacity, unless regions sets an order.
    """
    regions: NotRequired[list[str]]
    """The regions to use, in order of preference. If empty, all regions are used."""
    data_residency: NotRequired[list[str]]
    """The countries in which the jobs may run, such as DE. If no region there is available, the
    jobs do not run.
    """
    latitude: NotRequired[float | None]
    """The latitude of the data or callers, for nearest routing."""
    longitude: NotRequired[float | None]
    """The longitude of the data or callers, for nearest routing."""
    description: NotRequired[str]
    """A free-text description."""


class PlacementRequest(TypedDict):
    """A rule for which regions share and run jobs. Of several matches, the first by name wins."""

    name: str
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs the placement covers, such as pay-*."""
    tags: NotRequired[dict[str, str]]
    """Cover only the jobs that have all of these tags."""
    mode: NotRequired[Literal["replicate", "failover", "partition"]]
    """How a job's owning region is chosen. replicate: by routing. failover: the first entry in
    regions, or the region with the lowest priority value, while the others stand by.
    partition: jobs are spread by capacity, and losing a region moves only its own jobs.
    """
    runs: NotRequired[Literal["owner_only", "any_cluster", "all_clusters", "preferred"]]
    """Which region runs a job. owner_only: its owner; after a failover, the job moves back once
    the owner has been available for a while. preferred: the same, but the job moves back
    immediately, and other regions help when the owner is full. any_cluster: routing chooses
    among the regions with spare capacity. all_clusters: every region.
    """
    conflicts: NotRequired[Literal["newest", "owner_wins", "merge", "manual"]]
    """How to resolve concurrent edits in two regions. newest: the later edit wins. owner_wins:
    the owning region's edit wins. merge: the later edit wins for each field. manual: a user
    decides.
    """
    routing: NotRequired[Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"]]
    """How a region is selected. nearest: the closest to latitude and longitude. priority: the
    lowest priority value. round_robin: an equal number of jobs for each. least_loaded: by
    capacity, with fewer jobs for busy regions. fixed: only the first entry in regions. Ties
    are spread by capacity, unless regions sets an order.
    """
    regions: NotRequired[list[str]]
    """The regions to use, in order of preference. If empty, all regions are used."""
    data_residency: NotRequired[list[str]]
    """The countries in which the jobs may run, such as DE. If no region there is available, the
    jobs do not run.
    """
    latitude: NotRequired[float | None]
    """The latitude of the data or callers, for nearest routing."""
    longitude: NotRequired[float | None]
    """The longitude of the data or callers, for nearest routing."""
    description: NotRequired[str]
    """A free-text description."""


class PlacementRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The change that a commit would make to one job or resource."""

    resource: str
    """The job or resource, as kind/namespace/name."""
    result: Literal["created", "updated", "removed"]
    path: str
    """Path of the file in the repository that defines the job or resource."""
    fields: list[str]
    """The fields that would change."""
    values: NotRequired[list[ChangedValue]]
    """The old and new values of a job's fields, including those that take a default."""
    effect: str
    """How the job's fire times would change in the next day."""
    cost: NotRequired[str]
    """The job's estimated cost for 30 days, if known."""


class PlannedCost(TypedDict):
    """A job's estimated cost in dollars for the next 30 days, based on its past usage."""

    before: float
    after: float
    words: str
    """A summary in plain English."""


class PlannedNight(TypedDict):
    """Proposed start times. `why` says why there are none, or has warnings."""

    measure: Literal["jobs", "cpu", "memory"]
    moves: list[NightMove]
    git_moves: list[NightMove]
    """The moves of jobs that are managed in Git, which you make in their files."""
    why: str
    is_feasible: bool
    notes: dict[str, list[str]]
    """The jobs that stay in place, are left out or cannot use all hours, by reason."""
    reversed: list[ReversedPair]
    """With `reorder`, the first 1,000 pairs of jobs whose order the plan does not keep."""
    reversed_total: int
    dependencies: NotRequired[list[OfferedDependency]]
    """Orders that only the start times ensure. Edit a job's `dependencies` to declare one."""
    before: ReplayedNights
    after: ReplayedNights


class PlannedUpgrade(TypedDict):
    """A job's change from one version of its template to another."""

    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    """The `version` and `changes` of each template version that the upgrade includes."""


class BinResponse(TypedDict):
    """A request bin's response: its content, its timing and any simulated connection failure."""

    status: NotRequired[int]
    """The HTTP status of the response."""
    headers: NotRequired[dict[str, str]]
    """The response headers."""
    body: NotRequired[str]
    """The response body."""
    delay: NotRequired[str]
    """How long to wait before responding, up to 5m."""
    body_time: NotRequired[str]
    """How long to take to send the response body in pieces, up to 5m."""
    drop: NotRequired[Literal["", "before", "within"]]
    """Drop the connection before the response (before) or partway through its body (within)."""


class Plugin(TypedDict):
    """A WebAssembly module that validates jobs and modifies their requests and responses."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    module: str
    """The SHA-256 digest of the module that `chronosctl config plugin add` uploads."""
    namespaces: NotRequired[list[str]]
    """The namespaces to whose jobs the plugin applies. If empty, all namespaces."""
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    enabled: NotRequired[bool]
    """Whether the plugin is called."""
    on_error: NotRequired[Literal["ignore", "fail"]]
    """The reaction if a hook other than `after` fails or times out. fail: reject the document
    or fail the attempt. ignore: continue without the plugin.
    """
    timeout: NotRequired[str]
    """The CPU time limit for each plugin call, up to 1s."""
    memory: NotRequired[int]
    """The memory limit for each plugin instance, in MiB."""
    grants: NotRequired[list[Literal["clock", "random"]]]
    """The system services that the plugin may use: the clock and random numbers."""
    settings: NotRequired[dict[str, Any]]
    """Settings passed to the plugin on each call. Anyone who can view the plugin can read them."""
    description: NotRequired[str]
    """A free-text description."""


class PluginCalls(TypedDict):
    """Call statistics of one plugin hook since the nodes started.

    Timings cover the latest 1,000 calls on each node.
    """

    calls: int
    faults: int
    mean_us: int
    p50_us: int
    p99_us: int
    most_us: int
    """Duration of the slowest recent call, in microseconds."""
    instructions: int


class PluginModule(TypedDict):
    """A WebAssembly plugin module that was uploaded."""

    module: str
    """SHA-256 digest of the module, which plugins use to refer to it."""
    size: int
    hooks: list[str]
    """The hooks that the module implements: validate, before, request, answer or after."""


class PluginRequest(TypedDict):
    """A WebAssembly module that validates jobs and modifies their requests and responses."""

    name: str
    module: str
    """The SHA-256 digest of the module that `chronosctl config plugin add` uploads."""
    namespaces: NotRequired[list[str]]
    """The namespaces to whose jobs the plugin applies. If empty, all namespaces."""
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    enabled: NotRequired[bool]
    """Whether the plugin is called."""
    on_error: NotRequired[Literal["ignore", "fail"]]
    """The reaction if a hook other than `after` fails or times out. fail: reject the document
    or fail the attempt. ignore: continue without the plugin.
    """
    timeout: NotRequired[str]
    """The CPU time limit for each plugin call, up to 1s."""
    memory: NotRequired[int]
    """The memory limit for each plugin instance, in MiB."""
    grants: NotRequired[list[Literal["clock", "random"]]]
    """The system services that the plugin may use: the clock and random numbers."""
    settings: NotRequired[dict[str, Any]]
    """Settings passed to the plugin on each call. Anyone who can view the plugin can read them."""
    description: NotRequired[str]
    """A free-text description."""


class PluginRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The status of a plugin across all nodes that responded."""

    name: str
    state: str
    """State of the plugin: on, off, not ready, or resting (suspended after errors)."""
    version: int
    hooks: list[str]
    module: str
    size: int
    ready_on: list[str]
    """The nodes on which the plugin is ready to be called."""
    calls: dict[str, PluginCalls]
    counts: dict[str, float]
    """Counter metrics that the plugin reports."""
    gauges: dict[str, float]
    """Gauge metrics that the plugin reports."""
    memory: int
    """Peak memory use of any instance of the plugin, in bytes."""
    error: str
    error_at: str | None
    rests_until: str | None


class PluginStates(TypedDict):
    """The status of all plugins, and the extensions installed as Python packages."""

    plugins: list[PluginState]
    total: int
    unavailable_reason: str
    """Why plugins cannot run on this node. Empty if they can."""
    installed: list[InstalledExtension]


class Policy(TypedDict):
    """A set of rules that jobs, runs or resources of another kind must satisfy."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    id: str
    name: NotRequired[str]
    """The policy's title."""
    description: NotRequired[str]
    """A free-text description."""
    type: NotRequired[str]
    """What the policy checks: job, when a job is saved; execution, before each run; or a
    resource kind, such as channel.
    """
    severity: NotRequired[Literal["error", "warning", "info"]]
    """The severity with which violations are reported."""
    action: NotRequired[Literal["deny", "warn", "audit", "allow"]]
    """What happens when a rule is violated. deny: the request is rejected. warn or audit: the
    response includes a warning, so among runs only manual ones show it. allow: the violation
    appears only in previews.
    """
    enabled: NotRequired[bool]
    """Whether the policy is enforced."""
    namespaces: NotRequired[list[str]]
    """The namespaces that the policy covers, such as prod or team-*. If empty, all namespaces."""
    tags: NotRequired[list[str]]
    """Apply the policy only to jobs with one of these tags, such as tier:1."""
    hours: NotRequired[str]
    """Apply the policy only during these hours, such as 08:00-18:00."""
    days: NotRequired[list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]]]
    """Apply the policy only on these days, such as mon."""
    timezone: NotRequired[str]
    """The IANA time zone of `hours` and `days`."""
    stops_runs: NotRequired[bool]
    """Whether existing jobs that violate the policy are prevented from running."""
    rules: list[PolicyRule]
    """The rules to check."""
    metadata: NotRequired[dict[str, str]]
    """Additional information about the policy."""
    tests: NotRequired[list[PolicyTest]]
    """Test cases, which must pass for the policy to be saved."""


class PolicyPreview(TypedDict):
    """The effect that a policy would have on existing jobs or resources."""

    policy: str
    type: str
    summary: str
    """A summary, such as "denies 14 of 3,102 jobs"."""
    total: int
    denied: int
    excepted: int
    rules: list[RuleCount]
    first: list[ViolatingResource]
    """The first jobs or resources that violate a rule, including those with a policy exception."""
    advice: list[RuleAdvice]
    unknown_fields: list[UnknownField]
    tests: list[Detail]
    """The policy's own tests that fail. A policy with failing tests cannot be saved."""


class PolicyRequest(TypedDict):
    """A set of rules that jobs, runs or resources of another kind must satisfy."""

    id: str
    name: NotRequired[str]
    """The policy's title."""
    description: NotRequired[str]
    """A free-text description."""
    type: NotRequired[str]
    """What the policy checks: job, when a job is saved; execution, before each run; or a
    resource kind, such as channel.
    """
    severity: NotRequired[Literal["error", "warning", "info"]]
    """The severity with which violations are reported."""
    action: NotRequired[Literal["deny", "warn", "audit", "allow"]]
    """What happens when a rule is violated. deny: the request is rejected. warn or audit: the
    response includes a warning, so among runs only manual ones show it. allow: the violation
    appears only in previews.
    """
    enabled: NotRequired[bool]
    """Whether the policy is enforced."""
    namespaces: NotRequired[list[str]]
    """The namespaces that the policy covers, such as prod or team-*. If empty, all namespaces."""
    tags: NotRequired[list[str]]
    """Apply the policy only to jobs with one of these tags, such as tier:1."""
    hours: NotRequired[str]
    """Apply the policy only during these hours, such as 08:00-18:00."""
    days: NotRequired[list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]]]
    """Apply the policy only on these days, such as mon."""
    timezone: NotRequired[str]
    """The IANA time zone of `hours` and `days`."""
    stops_runs: NotRequired[bool]
    """Whether existing jobs that violate the policy are prevented from running."""
    rules: list[PolicyRule]
    """The rules to check."""
    metadata: NotRequired[dict[str, str]]
    """Additional information about the policy."""
    tests: NotRequired[list[PolicyTest]]
    """Test cases, which must pass for the policy to be saved."""


class PolicyRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """A policy rule: a condition that must be true, and the message to show if it is not."""

    id: NotRequired[str]
    """The rule's ID."""
    name: NotRequired[str]
    """The rule's display name. Defaults to its ID."""
    description: NotRequired[str]
    """A free-text description."""
    condition: NotRequired[Condition | None]
    """The condition that must be true. A rule without one always fails."""
    message: NotRequired[str]
    """The message shown when the rule is violated."""


class PolicyLibrary(TypedDict):
    """The policies bundled with Chronos, as documents that are ready to save."""

    policies: list[dict[str, Any]]
    total: int


class PolicyTest(TypedDict):
    """A test case for a policy: a document, and whether the policy should deny it."""

    document: dict[str, Any]
    """The document to check."""
    denied: bool
    """Whether the policy should deny the document."""
    at: NotRequired[str]
    """The RFC 3339 time at which to run the test. If empty, a time when the policy is active is
    used.
    """


class Preview(TypedDict):
    """A schedule's description and fire times, and how it would change an existing job."""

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
    effect: NotRequired[EditEffect | None]


class PreviewColumn(TypedDict):
    """A column of a table's preview."""

    name: str
    type: str


class PriceBooks(TypedDict):
    """All cloud services in the built-in price list."""

    services: list[PricedService]
    total: int


class PricedService(TypedDict):
    """A cloud service in the built-in price list, which `rate` resources can refer to."""

    name: str
    title: str
    since: str
    prices: dict[str, PublishedPrice]
    """Prices for call, cpu_second, gib_second and gb_out, where the service charges for them."""


class PriorChange(TypedDict):
    """An edit of a job, or of a secret or connection that it uses."""

    kind: str
    name: str
    fields: list[str]
    by: str
    at: str


class Problem(TypedDict):
    """A failure to diagnose, described in natural language."""

    problem: str
    """Description of the failure, such as: orders-backup fails with 503."""
    context: NotRequired[Any]
    """Additional details about the failure, such as log lines."""
    namespace: NotRequired[str]
    """Namespace of a job that is named alone."""


class Progress(TypedDict):
    """The progress of a run, as last reported by its target."""

    done: float
    total: float
    share: float
    """Fraction of the run's work that is done, from 0 to 1."""
    note: str
    ends_at: str | None
    """Estimated end time, based on the run's progress so far and the job's typical duration."""


class Promote(TypedDict):
    """A request to promote another branch into a repository's synced branch."""

    branch: str
    """The branch to promote, such as staging."""
    merge: NotRequired[bool]
    """Merge immediately instead of opening a pull request."""


class Promotion(TypedDict):
    """The result of promoting a branch: a pull request or a merge commit."""

    plan: RepositoryPlan
    url: str
    """URL of the pull request."""
    commit: str
    """The latest commit of the repository's branch, if the promotion was merged."""


class ProtocolOfJobs(TypedDict):
    """A protocol that a job can select with `dispatch.type`."""

    name: str
    title: str
    about: str
    method: str
    """The value that the run history shows in place of an HTTP method."""
    schemes: list[str]
    """URL schemes that the protocol accepts in URLs and connections."""
    lacks: str
    """The library that this node is missing for the protocol, and how to install it."""
    schema: dict[str, Any]
    """JSON Schema of the protocol's options."""


class Protocols(TypedDict):
    """The protocols that this node supports in addition to HTTP and reports."""

    protocols: list[ProtocolOfJobs]
    command_modes: list[str]
    """The modes in which this node may run commands itself."""
    has_container_engine: bool
    """Whether this node may run containers on its own machine."""


class PublishedPrice(TypedDict):
    """A cloud provider's published price for one unit, in US dollars."""

    usd: float
    source: str
    read: str
    """The date on which the price was read from its source."""


class Push(TypedDict):
    """Preconditions for pushing a baseline to the clusters of the fleet."""

    version: NotRequired[int | None]
    """Expected version of the baseline. The push fails if the version differs."""
    plan_id: NotRequired[str | None]
    """ID of the reviewed plan. The push fails if the baseline or its clusters have changed
    since.
    """


class Queries(TypedDict):
    """A list of saved queries, with user-defined queries before the built-in ones."""

    queries: list[Query]
    total: int


class Query(TypedDict):
    """A saved SQL query. `version` counts edits from 1, and is 0 for built-in queries."""

    kind: NotRequired[Literal["query"]]
    name: str
    sql: str
    title: NotRequired[str]
    description: NotRequired[str]
    namespace: NotRequired[str]
    chart: NotRequired[QueryChart | None]
    columns: NotRequired[list[QueryColumn]]
    parameters: NotRequired[list[QueryParameter]]
    owner: str
    version: int
    updated_at: str | None
    updated_by: str
    built_in: bool


class QueryChart(TypedDict):
    """How to chart a saved query's result."""

    kind: NotRequired[
        Literal["", "line", "bar", "point", "area", "grouped_bar", "histogram", "none"]
    ]
    """The type of chart."""
    x: NotRequired[str]
    """The column on the x axis. If it is set, `color` has no default."""
    y: NotRequired[str]
    """The column on the y axis, or several as `a,b`."""
    color: NotRequired[str]
    """The column whose values name the series."""
    panels: NotRequired[str]
    """The column whose values each get a chart."""
    aggregate: NotRequired[Literal["", "count", "total", "mean", "median", "p95", "min", "max"]]
    """How to combine a series' rows with the same x."""


class QueryChartPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    kind: NotRequired[
        Literal["", "line", "bar", "point", "area", "grouped_bar", "histogram", "none"] | None
    ]
    x: NotRequired[str | None]
    y: NotRequired[str | None]
    color: NotRequired[str | None]
    panels: NotRequired[str | None]
    aggregate: NotRequired[
        Literal["", "count", "total", "mean", "median", "p95", "min", "max"] | None
    ]


class QueryColumn(TypedDict):
    """How a report shows one column of a query's result."""

    name: str
    title: NotRequired[str]
    unit: NotRequired[str]
    note: NotRequired[str]


class QueryDeleted(TypedDict):
    """Confirmation that a saved query was deleted."""

    name: str
    deleted: bool


class QueryParameter(TypedDict):
    """A `$name` parameter of a saved query. It is required unless it has a default."""

    name: str
    default: NotRequired[Any]
    description: NotRequired[str]
    type: Literal["text", "integer", "double", "boolean", "timestamp", "date"]


class QueryParameterRequest(TypedDict):
    """A `$name` parameter of a query to save. Without a `type`, it has that of its default."""

    name: str
    default: NotRequired[Any]
    description: NotRequired[str]
    type: NotRequired[Literal["text", "integer", "double", "boolean", "timestamp", "date"]]


class QueryRequest(TypedDict):
    """An SQL query to save."""

    kind: NotRequired[Literal["query"]]
    name: str
    sql: str
    title: NotRequired[str]
    description: NotRequired[str]
    namespace: NotRequired[str]
    chart: NotRequired[QueryChart | None]
    columns: NotRequired[list[QueryColumn]]
    parameters: NotRequired[list[QueryParameterRequest]]


class QueryRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    kind: NotRequired[Literal["query"] | None]
    name: NotRequired[str | None]
    sql: NotRequired[str | None]
    title: NotRequired[str | None]
    description: NotRequired[str | None]
    namespace: NotRequired[str | None]
    chart: NotRequired[QueryChartPatch | None]
    columns: NotRequired[list[QueryColumn] | None]
    parameters: NotRequired[list[QueryParameterRequest] | None]


class QueryRun(TypedDict):
    """Options for running a saved query. `limit` has the same default as for ad hoc SQL."""

    limit: NotRequired[int | None]
    parameters: NotRequired[dict[str, Any]]
    id: NotRequired[str]
    explain: NotRequired[bool]
    analyze: NotRequired[bool]


class Question(TypedDict):
    """A natural-language question about the run history."""

    input: str
    """The question, such as: which jobs failed last night?"""
    timezone: NotRequired[str]
    """Time zone in which to interpret the times in the question."""


class RabbitMq(TypedDict):
    """Options for publishing a RabbitMQ message."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body."""
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    exchange: NotRequired[str]
    """The exchange to publish to. If empty, the default exchange, whose routing keys are queue
    names.
    """
    routing_key: NotRequired[str]
    """The routing key by which the exchange selects queues."""
    mandatory: NotRequired[bool]
    """Whether a message that reaches no queue is a failure."""
    persistent: NotRequired[bool]
    """Whether the message survives a server restart in a durable queue."""
    priority: NotRequired[int | None]
    """The message's priority, in queues that support priorities."""
    expiration: NotRequired[str]
    """How long the message may wait in a queue, such as 5m. If empty, it never expires."""


class RabbitMqPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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


class RaftSecretRotation(TypedDict):
    """The progress of a rotation of the Raft secret."""

    step: str
    """`accept`, `use` or `forget`. It is empty if no rotation is in progress."""
    waiting_for: list[str]
    """The nodes that have not taken this step yet."""


class RankedRecommendation(TypedDict):
    """One recommended change to a version of a job.

    `part` is the `part` with which the recommendation is applied or dismissed.
    """

    job_id: str
    job_name: str
    namespace: str
    version: int
    enabled: bool
    runs: int
    part: Literal["schedule", "retry", "timeout", "overlap", "version"]
    title: str
    reason: str
    change: dict[str, Any]
    """A merge patch for the job. Empty if no single setting fixes the problem."""
    managed_in_git: bool
    """Whether the job comes from a Git repository, so that `change` belongs in its file."""
    dismissed: bool
    evidence: RecommendationEvidence | None
    gain: RecommendationGain
    gain_range: list[RecommendationGain]
    """The two ends of the gain's 95% range."""
    gain_period_s: int
    urgent: bool
    """Whether the job is failing now, and the change would prevent failures."""
    group: str
    """If not empty, recommendations with the same value are the same advice for different jobs."""
    chart: dict[str, Any] | None
    """The runs behind the recommendation, as a chart of a report."""
    schedule: RecommendedSchedule | None
    retry: RecommendedRetries | None


class RankedRecommendations(TypedDict):
    """Recommendations across jobs: urgent ones, then by the failed runs, time and retries
    saved.
    """

    recommendations: list[RankedRecommendation]
    dismissed: NotRequired[list[RankedRecommendation]]
    """Up to 500 dismissed recommendations that would otherwise be listed."""
    analyzed: int
    """Number of jobs that were analyzed."""
    truncated: bool
    """Whether the first analysis is still running, or there are more than 500 recommendations."""
    failed: list[str]
    """The jobs whose analysis failed, as `namespace/name`. The node's log has the errors."""
    applied: list[AppliedRecommendation]
    """The latest 25 applied recommendations that can still be undone."""
    trials: list[str]
    """The IDs of the jobs that have a trial in progress."""


class Rate(TypedDict):
    """Prices for computing run costs. A match by job name takes precedence over one by tag."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    protocols: NotRequired[list[str]]
    """Apply the prices only to jobs with these protocols, such as container."""
    service: NotRequired[str]
    """The service whose published prices apply, such as aws/lambda; see `chronosctl insight
    cost prices`. Prices set in the other fields override them.
    """
    cpus: NotRequired[float]
    """The number of CPUs assumed for a run if its job specifies none."""
    memory: NotRequired[int]
    """The memory, in MiB, assumed for a run if its job specifies none."""
    egress: NotRequired[float]
    """The data, in MB, that each attempt sends out of the cloud."""
    call: NotRequired[float | None]
    """The price per attempt, in dollars."""
    cpu_hour: NotRequired[float | None]
    """The price per CPU-hour, in dollars."""
    gib_hour: NotRequired[float | None]
    """The price per GiB-hour of memory, in dollars."""
    gb_out: NotRequired[float | None]
    """The price per GB of outbound data, in dollars."""
    late_hour: NotRequired[float | None]
    """The cost, in dollars, of each hour that runs spend waiting to start or to retry."""
    machine_hour: NotRequired[float | None]
    """The hourly price, in dollars, of a machine that is paid for even when idle."""
    machines: NotRequired[int]
    """The number of machines paid for at machine_hour."""
    at_once: NotRequired[int]
    """The number of concurrent runs that fully occupy one machine."""
    discount: NotRequired[float]
    """The discount on the service's prices, in percent. A negative value is a surcharge."""
    since: NotRequired[str]
    """The first day (UTC) on which the prices apply, such as 2027-01-31."""
    description: NotRequired[str]
    """A free-text description."""


class RatePoint(TypedDict):
    """The failure rate of the twenty runs up to a fire time."""

    scheduled_time: str
    failure_rate: float


class RateRequest(TypedDict):
    """Prices for computing run costs. A match by job name takes precedence over one by tag."""

    name: str
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    protocols: NotRequired[list[str]]
    """Apply the prices only to jobs with these protocols, such as container."""
    service: NotRequired[str]
    """The service whose published prices apply, such as aws/lambda; see `chronosctl insight
    cost prices`. Prices set in the other fields override them.
    """
    cpus: NotRequired[float]
    """The number of CPUs assumed for a run if its job specifies none."""
    memory: NotRequired[int]
    """The memory, in MiB, assumed for a run if its job specifies none."""
    egress: NotRequired[float]
    """The data, in MB, that each attempt sends out of the cloud."""
    call: NotRequired[float | None]
    """The price per attempt, in dollars."""
    cpu_hour: NotRequired[float | None]
    """The price per CPU-hour, in dollars."""
    gib_hour: NotRequired[float | None]
    """The price per GiB-hour of memory, in dollars."""
    gb_out: NotRequired[float | None]
    """The price per GB of outbound data, in dollars."""
    late_hour: NotRequired[float | None]
    """The cost, in dollars, of each hour that runs spend waiting to start or to retry."""
    machine_hour: NotRequired[float | None]
    """The hourly price, in dollars, of a machine that is paid for even when idle."""
    machines: NotRequired[int]
    """The number of machines paid for at machine_hour."""
    at_once: NotRequired[int]
    """The number of concurrent runs that fully occupy one machine."""
    discount: NotRequired[float]
    """The discount on the service's prices, in percent. A negative value is a surcharge."""
    since: NotRequired[str]
    """The first day (UTC) on which the prices apply, such as 2027-01-31."""
    description: NotRequired[str]
    """A free-text description."""


class RateRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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


class ReceivedContent(TypedDict):
    """How much of an upload a node has. The next piece starts there."""

    received_bytes: int


class ReceivedEvents(TypedDict):
    """How each sent event was handled, in request order."""

    events: list[EventResults]


class RecentRun(TypedDict):
    """A summary of one of a job's latest runs."""

    execution_id: str
    scheduled_time: str
    duration_ms: float | None
    failed: bool


class Recipient(TypedDict):
    """A channel that is notified when a job fails."""

    channel: str
    """The channel, as namespace/name."""
    after: int
    """The number of consecutive failures after which it is notified."""


class Recipients(TypedDict):
    """The channels that are notified when a job fails."""

    recipients: list[Recipient]
    hidden: int
    """The number of further channels, which the caller may not read."""


class RecommendationEvidence(TypedDict):
    """The runs behind a recommendation: those that meet a condition, and the others.

    `sql` is a query for the same runs, whose column `affected` splits them.
    """

    condition: str
    affected: RunGroup
    others: RunGroup
    sql: str
    effects: list[ClaimedEffect]


class RecommendationGain(TypedDict):
    """The estimated failed runs, milliseconds and retries that a change saves in 30 days.

    `time_ms` is the time from the scheduled time to the end of a run, summed over all runs. A
    negative value is a cost of the change. These are rates: a short history supports them only for
    the next `gain_period_s`.
    """

    failures: int
    time_ms: int
    retries: int


class Recommendations(TypedDict):
    """All recommendations derived from a job's run history.

    `confidence` is the fraction of resamples of the history that agree with the recommendation.
    """

    job_id: str
    version: int
    runs: int
    enough: bool
    """Whether the job has enough runs for a recommendation."""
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
    recommendations: list[RankedRecommendation]
    """The job's recommendations of every kind, including dismissed ones."""
    applied: AppliedRecommendation | None
    last_trial: str
    """How the job's latest trial ended. Empty if none has."""
    allows_trial: NotRequired[bool]
    """False for a job with `covers`, and in a chain that shares one schedule."""


class RecommendedRetries(TypedDict):
    """A recommended retry policy, with the results of each attempt as evidence.

    `attempts` counts how often each retry was `tried`, and how often it succeeded (`cured`).
    """

    current: RetryPolicy
    suggested: RetryPolicy
    attempts: list[dict[str, int]]


class RecommendedSchedule(TypedDict):
    """A recommended schedule, with the job's results in each hour of the day as evidence.

    Hours are in `timezone`. `tested_runs` is the number of later runs on which it was verified.
    """

    current: str
    suggested: str
    timezone: str
    removed_hours: list[int]
    added_hours: list[int]
    hours: list[TimeSlot]
    tested_runs: int
    needs_trial: bool
    """Whether the job's history does not show how it does at the suggested time."""
    allows_trial: NotRequired[bool]
    """False for a job with `covers`, and in a chain that shares one schedule."""


class RedactText(TypedDict):
    """A request to replace a text with *** in the output of chosen runs."""

    runs: NotRequired[list[str]]
    """IDs of runs. A workflow run includes its steps."""
    jobs: NotRequired[list[str]]
    """Jobs, by ID or as namespace/name."""
    namespaces: NotRequired[list[str]]
    """Namespaces, by name or as a pattern such as pay-* or *."""
    since: NotRequired[str]
    """Only runs that started at or after this time (RFC 3339)."""
    until: NotRequired[str]
    """Only runs that started before this time (RFC 3339)."""
    dry_run: NotRequired[bool]
    """Change nothing, and only report what would change."""
    text: str
    """The text, such as a leaked password. It is stored only in encrypted form."""


class RedactedFolderFile(TypedDict):
    """A file in a job's working folder that contains the text, or cannot be searched."""

    job: str
    name: str
    """The file's path. It is empty if the whole folder cannot be read."""
    unsearchable_because: str
    """Why not all of it can be read. It is empty if the text was found."""
    kept_because: str
    """Why the file stays. It is empty if the file is deleted."""


class Redis(TypedDict):
    """Options for writing a message to a Redis stream, list or channel."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    body: NotRequired[str]
    """The message body."""
    headers: NotRequired[dict[str, str]]
    """The headers to send, in addition to those that identify the run."""
    cloudevent: NotRequired[dict[str, str]]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    key: str
    """The name of the Redis stream, list or channel."""
    delivery: NotRequired[Literal["stream", "list", "channel"]]
    """How the message is written. stream: as an entry with the headers and body as fields.
    list: the body is appended. channel: the body is published to current subscribers, even
    if there are none.
    """
    max_length: NotRequired[int | None]
    """The approximate number of latest entries that the stream retains. If empty, it retains
    all.
    """


class RedisPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    body: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None] | None]
    cloudevent: NotRequired[dict[str, str | None] | None]
    key: NotRequired[str | None]
    delivery: NotRequired[Literal["stream", "list", "channel"] | None]
    max_length: NotRequired[int | None]


class Redrive(TypedDict):
    """A redrive, which runs dead letters again at a limited rate.

    `left` counts the runs that are still to be sent, and `lasts` is how long that will take.
    """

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
    """The dead letters to run again: those in `executions`, or all that match the filters."""

    executions: NotRequired[list[str] | None]
    target: NotRequired[str]
    namespace: NotRequired[str]
    job: NotRequired[str]
    """Only dead letters of this job, given by ID or as namespace/name."""
    since: NotRequired[str | None]
    """Start of the period (RFC 3339). Defaults to one week ago."""
    until: NotRequired[str | None]
    recovered: NotRequired[bool | None]
    """Filter by whether the dead letter's job has been succeeding since it failed."""
    per_minute: NotRequired[int]
    """Maximum number of dead letters to run again per minute."""
    note: NotRequired[str]


class Redrives(TypedDict):
    """A list of redrives of dead letters, newest first."""

    redrives: list[Redrive]
    total: int


class RefusedRow(TypedDict):
    """A validation error in one run of an imported batch. `row` counts from 0."""

    row: int
    field: str
    reason: str
    hint: str


class Region(TypedDict):
    """A cluster that shares jobs with others. A region without a connection is this cluster."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    connection: NotRequired[str]
    """The connection to the region. It lists the node addresses, separated by commas, and has
    one of that region's API keys as its password. If empty, the region is this cluster.
    """
    country: NotRequired[str]
    """This cluster's ISO 3166 country code, such as DE. Other regions report their own country,
    coordinates, capacity and priority.
    """
    latitude: NotRequired[float | None]
    """The region's latitude in degrees, such as 50.1."""
    longitude: NotRequired[float | None]
    """The region's longitude in degrees, such as 8.7."""
    capacity: NotRequired[int]
    """The region's capacity relative to other regions. With 0 it only votes, so that two other
    regions can determine which of them is cut off.
    """
    priority: NotRequired[int]
    """The region's rank for priority routing. Jobs prefer the lowest value."""
    description: NotRequired[str]
    """A free-text description."""


class RegionConfig(TypedDict):
    """The regions in which a job may run. Unset fields come from the job's placement."""

    data_residency: NotRequired[list[str]]
    """Run only in these countries, such as DE. The countries of the job's placement also apply."""
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    """Strategy for choosing the region in which the job runs."""
    regions: NotRequired[list[str]]
    """Use only these regions of the job's placement, in this order."""
    latitude: NotRequired[float | None]
    """Latitude of the job's data or callers, for nearest routing."""
    longitude: NotRequired[float | None]
    """Longitude of the job's data or callers, for nearest routing."""


class RegionConfigPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    data_residency: NotRequired[list[str] | None]
    routing: NotRequired[
        Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"] | None
    ]
    regions: NotRequired[list[str] | None]
    latitude: NotRequired[float | None]
    longitude: NotRequired[float | None]


class RegionConflict(TypedDict):
    """An edit that was overruled by a concurrent edit made in another region."""

    conflict: str
    resource: str
    """Key of the affected job or resource, such as job/default/backup."""
    state: str
    """State of the conflict: open (a user must resolve it), settled (resolved automatically) or
    decided (resolved by a user).
    """
    region: str
    """The region in which the overruled edit was made."""
    edited_at: str | None
    edit: dict[str, Any] | None
    """The document according to the overruled edit. Null if that edit deleted it."""
    present: dict[str, Any] | None
    """The document as it currently is in this region."""
    fields: list[DifferingField]
    """The fields that differ, if both versions of the document exist."""


class RegionConflicts(TypedDict):
    """Edit conflicts between regions, unresolved ones first, and replication errors."""

    conflicts: list[RegionConflict]
    total: int
    open: int
    errors: dict[str, str]
    """Why a job or resource is not the same in all regions, by key. At most 1,000 entries."""


class RegionEdits(TypedDict):
    """The edits that this region recorded after a given entry of its Raft log."""

    now_us: int
    """This region's current time, in microseconds since 1970."""
    upto: int
    """Cursor to send as `after` in the next request."""
    more: bool
    """Whether more edits are already available."""
    edits: list[list[Any]]
    """One entry per job or resource: its key, the edits that it consists of, and a generation
    number.
    """
    conflicts: list[dict[str, Any]]


class RegionRequest(TypedDict):
    """A cluster that shares jobs with others. A region without a connection is this cluster."""

    name: str
    connection: NotRequired[str]
    """The connection to the region. It lists the node addresses, separated by commas, and has
    one of that region's API keys as its password. If empty, the region is this cluster.
    """
    country: NotRequired[str]
    """This cluster's ISO 3166 country code, such as DE. Other regions report their own country,
    coordinates, capacity and priority.
    """
    latitude: NotRequired[float | None]
    """The region's latitude in degrees, such as 50.1."""
    longitude: NotRequired[float | None]
    """The region's longitude in degrees, such as 8.7."""
    capacity: NotRequired[int]
    """The region's capacity relative to other regions. With 0 it only votes, so that two other
    regions can determine which of them is cut off.
    """
    priority: NotRequired[int]
    """The region's rank for priority routing. Jobs prefer the lowest value."""
    description: NotRequired[str]
    """A free-text description."""


class RegionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    connection: NotRequired[str | None]
    country: NotRequired[str | None]
    latitude: NotRequired[float | None]
    longitude: NotRequired[float | None]
    capacity: NotRequired[int | None]
    priority: NotRequired[int | None]
    description: NotRequired[str | None]


class RegionStates(TypedDict):
    """The status of all regions.

    `runs_jobs` is false while this region is not allowed to run any shared jobs.
    """

    region: str
    """Name of the responding region. Empty if this cluster is not a region."""
    runs_jobs: bool
    shared_jobs: int
    unplaced_jobs: int
    """Number of shared jobs that no region is allowed to run."""
    regions: list[RegionStatus]


class RegionStatus(TypedDict):
    """The status of one region, as agreed between the regions."""

    region: str
    is_own: bool
    """Whether this region is the cluster that is responding."""
    state: Literal["active", "returned", "away", "new"]
    """`away` means that the region is unreachable and others run its jobs. `returned` means
    that it is back and will get its jobs again after a delay. `new` means that the other
    regions have not agreed on it yet.
    """
    is_responding: bool | None
    """Whether the region responded in the last 5 seconds, or null if that is not known yet.
    Without a majority of regions, an unresponsive region stays active.
    """
    country: str
    latitude: float | None
    longitude: float | None
    capacity: int | None
    priority: int | None
    load: int | None
    """Load of the region, in percent."""
    jobs: int
    """Number of enabled shared jobs that the region runs."""
    elsewhere: dict[str, int]
    """Number of this region's jobs that currently run in other regions, by region."""
    last_seen: str | None
    why: str
    """Why this cluster cannot reach the region. Empty if it can."""


class Release(TypedDict):
    """Options for releasing a standby node so that it starts running jobs."""

    from_now: NotRequired[bool]
    """Skip the fire times that came due while the node was on standby or down, and cancel
    unfinished runs. Otherwise each job's missed-run policy applies, as after an outage.
    """


class Released(TypedDict):
    """The result of releasing a node from standby."""

    held: bool
    cancelled: int
    """Number of unfinished runs that were cancelled and will not be run again."""


class RemainingMembers(TypedDict):
    """The members of the cluster after a node was removed."""

    nodes: list[str]


class Repair(TypedDict):
    """A suggested fix for a failing job, which would help in `seen` out of `of` failures."""

    title: str
    description: str
    priority: Literal["high", "medium", "low"]
    category: str
    seen: int
    of: int
    change: dict[str, Any] | None
    """A JSON merge patch that applies the fix to the job."""
    rollback_to: int | None
    """The job version to roll back to."""


class RepairDetail(TypedDict):
    """A repair with its items, in order."""

    id: str
    """Empty for a preview, and if there was nothing to repair."""
    state: Literal["planned", "running", "succeeded", "failed", "cancelled"]
    total: int
    counts: dict[str, int]
    """The number of items in each state."""
    jobs: list[str]
    note: str
    by: str
    started_at: str | None
    ended_at: str | None
    items: list[RepairItem]
    takes_turns: bool
    """Whether each chain finishes one day before it starts the next."""
    left_out: list[LeftOutWork]
    """Like `plan`, it is only filled in the response to a start or a preview."""
    plan: str
    """Identifies the planned work. Send it with the request that confirms a preview."""


class RepairItem(TypedDict):
    """One piece of work in a repair."""

    work: str
    job_id: str
    job: str
    """The job as namespace/name; empty if it was deleted."""
    scheduled_time: str
    date: str
    """The first day of the period that the job `covers`, or else the date of `scheduled_time`
    in its time zone. Commands get it as `CHRONOS_DATE`.
    """
    timezone: str
    action: Literal["run", "rerun", "resume", "run_again", "mark_done", "mark_wrong"]
    state: Literal["waiting", "running", "succeeded", "failed", "blocked", "cancelled"]
    execution_id: str
    reason: str
    inputs: dict[str, Any]
    """For the first 200 items of a preview, the inputs that the run will get."""
    may_ignore_date: bool
    """In a preview, set for an earlier day of a job that shows no sign of using its date."""
    is_out_of_date: bool
    """In a preview, set for a success that runs again because it is out of date."""


class RepairList(TypedDict):
    """Repairs, newest first."""

    repairs: list[RepairSummary]
    total: int


class RepairRequest(TypedDict):
    """The work to repair: that of some jobs in a period, or a selection."""

    jobs: NotRequired[list[str]]
    """Jobs, by ID or name."""
    tags: NotRequired[list[str]]
    """Also the jobs with all of these tags."""
    namespace: NotRequired[str]
    """Limits the tags. Alone, it selects all of its jobs."""
    since: NotRequired[str]
    """A duration before now, a time, or the `date` of the first work."""
    until: NotRequired[str]
    """The exclusive end, in the same forms. Default: now."""
    selection: NotRequired[list[WorkSelection]]
    """Used instead of jobs and a period."""
    incidents: NotRequired[list[str]]
    """Instead, the work that these incidents cost."""
    which: NotRequired[Literal["outstanding", "incomplete", "all"]]
    """`outstanding` is failed, missed and out-of-date work. `incomplete` adds the fire times
    that were skipped or never scheduled, and `all` also runs successful ones again.
    """
    downstream: NotRequired[bool]
    """Includes the work that depends on this work."""
    needs_work: NotRequired[bool]
    """Refuses a `selection` without any work, and names a date that has some."""
    exclude: NotRequired[list[str]]
    """Jobs whose work is left as it is, by ID or name."""
    from_steps: NotRequired[list[str]]
    """Workflows repeat these steps and those after them, and reuse the others."""
    mark_done: NotRequired[bool]
    """Records the work as done instead of running it."""
    mark_wrong: NotRequired[bool]
    """Records successful work as wrong, which makes it and its dependents out of date."""
    force: NotRequired[bool]
    """Includes work that may already have had its effect."""
    parallel: NotRequired[int]
    """The most jobs that run at once."""
    overlap: NotRequired[bool]
    """Lets a job start its next day while its dependents still work on the previous one."""
    newest_first: NotRequired[bool]
    per_minute: NotRequired[int]
    """The most runs that start in a minute. 0 means no limit."""
    note: NotRequired[str]
    """Needed with `mark_done` and `mark_wrong`."""
    plan: NotRequired[str]
    """From a preview. The request is refused if it would now do other work."""


class RepairSummary(TypedDict):
    """A repair, which does work in the order of its dependencies."""

    id: str
    """Empty for a preview, and if there was nothing to repair."""
    state: Literal["planned", "running", "succeeded", "failed", "cancelled"]
    total: int
    counts: dict[str, int]
    """The number of items in each state."""
    jobs: list[str]
    note: str
    by: str
    started_at: str | None
    ended_at: str | None


class Repairs(TypedDict):
    """Suggested fixes for a failing job, most helpful first.

    They are based on the job's failures in the last `days` days.
    """

    job_id: str | None
    job: str
    failures: int
    days: int
    latest: LatestFailure | None
    succeeded_since: NotRequired[LaterSuccesses | None]
    """The runs that have succeeded since the latest failure, if any."""
    errors: NotRequired[list[FailureGroup]]
    """Up to five distinct errors of those failures, most recent first."""
    level_shift: NotRequired[str]
    """The latest lasting change in the job's durations, if any."""
    suggestions: list[Repair]
    similar_jobs: NotRequired[list[str]]
    """If a description identifies no job, the jobs that it may mean."""


class ReplayChange(TypedDict):
    """A state field that the latest replay step changed, other than time and step type."""

    name: str
    before: Any
    after: Any


class ReplayLink(TypedDict):
    """A reference to a replay of a run."""

    id: str
    status: str
    scheduled_time: str


class ReplayState(TypedDict):
    """The full state of a replay session at its cursor."""

    execution: dict[str, Any]
    recording: str | None
    """Recording name to use in later requests instead of sending the session again."""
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


class ReplayMoveRequest(TypedDict):
    """The position of a replay session and the move to make from there.

    Identify the recording with exactly one of `execution_id`, `session` and `recording`.
    """

    execution_id: NotRequired[str | None]
    session: NotRequired[dict[str, Any] | None]
    """A replay session that was exported earlier."""
    recording: NotRequired[str | None]
    """The recording name that the server returned for a session sent earlier."""
    cursor: NotRequired[int]
    """Number of steps taken so far. 0 is the position before the first step."""
    breakpoints: NotRequired[list[str]]
    """Breakpoints, each a step number such as `5`, `kind response`, `error`, or a condition."""
    watches: NotRequired[list[str]]
    move: NotRequired[Literal["forward", "back", "goto", "continue", "restart"] | None]
    to: NotRequired[int | None]
    """The target step of `goto`, or the furthest step that `continue` may reach."""
    around: NotRequired[int]
    """Number of steps to list around the cursor, at most 200."""


class ReplayRecording(TypedDict):
    """A run as one sequence of recorded steps, with secrets redacted."""

    execution: dict[str, Any]
    attempts: list[dict[str, Any]]
    steps: list[ReplayStep]
    total: int


class ReplayRequest(TypedDict):
    """The optional body of a replay request. Without it, the job runs unchanged."""

    change: NotRequired[ChangeDocument | None]
    run_anyway: NotRequired[bool]
    """If false, work that is done or being done is refused with 409."""


class ReplayStep(TypedDict):
    """One recorded step of a run, numbered across all of its attempts.

    `state` is the run's accumulated state after this step.
    """

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]
    number: int
    attempt: int
    elapsed_ms: float
    state: dict[str, Any]
    """The run's state after this step. `request` and `response` hold step numbers."""


class ReplayStepShort(TypedDict):
    """A summary of a recorded step, as shown in a list of steps."""

    number: int
    attempt: int
    kind: str
    name: NotRequired[str]
    """The step's display name, such as `Request`, `Command` or the name of a workflow step."""
    summary: NotRequired[str]
    """The step's main fact, such as its URL, exit status or error."""
    breakpoints: NotRequired[list[str]]
    """The session's breakpoints that stop at this step."""
    offset_ms: float
    failed: bool
    """Whether the step records an error or a response with status 400 or higher."""


class Replayed(TypedDict):
    """The result of replaying a run. A dry run creates no new run."""

    replay_execution_id: str
    original_execution_id: str
    message: str
    differences: NotRequired[list[FieldChanged]]
    request: NotRequired[RunRequest | None]
    """For a dry run, the request that would be sent."""


class ReplayedNights(TypedDict):
    """How the last four weeks would have gone."""

    peaks: dict[str, float]
    """The highest peak of each machine or target, in the hours of the jobs that may move."""
    deadlines: dict[str, float]
    """The share of nights in which each alert rule's deadline was met."""
    end: str
    """When the jobs that may move are done in the slowest night, or "" if none may."""
    runs: list[NightRun]
    """The runs of the night that is now the busiest of the week."""


class Report(TypedDict):
    """A grid of saved queries and charts of runs, which can be exported and scheduled."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    queries: list[ReportPart]
    """The report's parts, in order."""
    title: NotRequired[str]
    """The heading that readers see."""
    description: NotRequired[str]
    """A free-text description."""
    period: NotRequired[str]
    """The period with which the console opens it, such as 30d, month or previous-month."""
    whole_days: NotRequired[bool]
    """Whether the default period, and scheduled weeks, end at midnight."""


class ReportDocument(TypedDict):
    """A report on the run history.

    Values with the unit `share` are fractions from 0 to 1, and `ms` means milliseconds.
    """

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
    queries: NotRequired[list[dict[str, Any]]]
    """The `title`, `sql` and `parameters` of each query, and its `section`: null for figures."""


class ReportKinds(TypedDict):
    """The available report types, output formats and parameters."""

    reports: list[dict[str, str]]
    formats: list[str]
    parameters: list[dict[str, str]]


class ReportPart(TypedDict):
    """A saved query, a view of runs or a job's file in a report.

    Consecutive queries with the same title and without a size share a section.
    """

    query: str
    """A saved query in the report's namespace, or a built-in one. Empty for a view or a file."""
    view: NotRequired[RunView | None]
    """A chart from the Explore page, instead of a query."""
    file: NotRequired[PinnedFile | None]
    """A job's latest file, instead of a query."""
    parameters: NotRequired[dict[str, str | int | float | bool | None]]
    """Values for the query's parameters."""
    show: NotRequired[Literal["all", "table", "chart", "figures", "number"]]
    """The display. `figures` turns the first row into headline figures. `number` is a tile with
    a query's first value, or with a view's measure over the whole period.
    """
    title: NotRequired[str]
    """The heading that readers see."""
    text: NotRequired[str]
    """A paragraph below the title."""
    table: NotRequired[str]
    """The table's name in exports. Defaults to the query's name."""
    limit: NotRequired[int]
    """The number of rows shown. Workbooks, CSV and Parquet have all."""
    leading: NotRequired[bool]
    """Whether readers see it before the others. JSON keeps the listed order."""
    width: NotRequired[int | None]
    """The tile's width, in a grid of 12 columns."""
    height: NotRequired[int | None]
    """The height of its chart, in pixels."""
    ignores_period: NotRequired[bool]
    """Whether a query's tile reads all dates, instead of only the rows of the report's period."""


class ReportRequest(TypedDict):
    """A grid of saved queries and charts of runs, which can be exported and scheduled."""

    name: str
    namespace: NotRequired[str]
    queries: list[ReportPart]
    """The report's parts, in order."""
    title: NotRequired[str]
    """The heading that readers see."""
    description: NotRequired[str]
    """A free-text description."""
    period: NotRequired[str]
    """The period with which the console opens it, such as 30d, month or previous-month."""
    whole_days: NotRequired[bool]
    """Whether the default period, and scheduled weeks, end at midnight."""


class ReportRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    queries: NotRequired[list[ReportPart] | None]
    title: NotRequired[str | None]
    description: NotRequired[str | None]
    period: NotRequired[str | None]
    whole_days: NotRequired[bool | None]


class ReportToWrite(TypedDict):
    """A report that a job generates, covering the period before its fire time."""

    kind: str
    """Type of report, such as weekly. GET /api/v1/reports lists the types."""
    span: NotRequired[str]
    """The period: a duration, or previous-week, -month, -quarter or -year."""
    namespace: NotRequired[str]
    """Report only on jobs in this namespace."""
    job: NotRequired[str]
    """Report only on this job, given as namespace/name."""
    tags: NotRequired[dict[str, str]]
    """Report only on jobs that have all of these tags."""
    slo: NotRequired[float]
    """Target fraction of successful runs."""
    channel: NotRequired[str]
    """The channel to which the report is sent."""
    format: NotRequired[Literal["pdf", "xlsx", "html", "csv"]]
    """The format of the file that is sent."""
    only_if_rows: NotRequired[bool]
    """Whether a report without any rows is left unsent."""


class ReportToWritePatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    kind: NotRequired[str | None]
    span: NotRequired[str | None]
    namespace: NotRequired[str | None]
    job: NotRequired[str | None]
    tags: NotRequired[dict[str, str | None] | None]
    slo: NotRequired[float | None]
    channel: NotRequired[str | None]
    format: NotRequired[Literal["pdf", "xlsx", "html", "csv"] | None]
    only_if_rows: NotRequired[bool | None]


class ReportedMetrics(TypedDict):
    """The names of the metrics, text outputs and inputs of a view's runs, in alphabetical
    order.
    """

    metrics: list[str]
    outputs: NotRequired[list[str]]
    inputs: NotRequired[list[str]]


class Repository(TypedDict):
    """A Git repository whose documents the cluster applies and keeps in sync (GitOps)."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    url: str
    """The repository's URL, such as https://git.example.com/ops/jobs.git or
    git@host:ops/jobs.git. With a connection, the path on that server.
    """
    connection: NotRequired[str]
    """The connection with a private repository's server and credentials: a token as the
    password for HTTPS, or a key for SSH.
    """
    branch: NotRequired[str]
    """The Git branch to follow."""
    path: NotRequired[str]
    """The directory that contains the documents. If empty, the whole repository is read."""
    namespaces: NotRequired[list[str]]
    """The namespaces that the repository's documents may use. * allows all namespaces and
    cluster-wide resources.
    """
    catalogue: NotRequired[bool]
    """Whether only the repository's templates are used. They are published in its namespace,
    and all other documents are ignored.
    """
    interval: NotRequired[str]
    """How often to poll the repository for commits. A webhook triggers a sync sooner."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The service that sends push notifications to /hooks/-/repositories/NAME."""
    secret: NotRequired[str]
    signers: NotRequired[str]
    """Accept only commits signed with one of these SSH keys, in allowed_signers format:
    ann@example.com ssh-ed25519 AAAA...
    """
    forge: NotRequired[Literal["", "github", "gitlab", "gitea"]]
    """The Git hosting service on whose pull requests Chronos previews the changes, as a status
    and a comment. It uses the connection's token.
    """
    forge_connection: NotRequired[str]
    """The connection with the hosting service's address and token, if `connection` does not
    provide them because it uses SSH or the service is under a path.
    """
    drift: NotRequired[Literal["heal", "report", "offer"]]
    """What to do about changes made outside Git. heal: revert them. report: only show them.
    offer: open a pull request with them.
    """
    removals: NotRequired[int]
    """The most resources that a commit may remove without a user's confirmation. Removing more
    than 5 % also needs confirmation.
    """
    enabled: NotRequired[bool]
    """Whether the repository is synced."""
    description: NotRequired[str]
    """A free-text description."""


class RepositoryPlan(TypedDict):
    """The changes that syncing a Git commit would make."""

    repository: str
    commit: str
    summary: str
    created: int
    updated: int
    removed: int
    fires_before: int
    """Current number of fire times in the next day, across all affected jobs."""
    fires_after: int
    asks: bool
    """Whether a user must confirm the deletions."""
    errors: list[str]
    """Errors that would prevent the commit from being synced."""
    warnings: list[str]
    """Warnings from policies, and probable mistakes in the files."""
    ignored: NotRequired[list[str]]
    """The first 100 skipped files, as `path: reason`."""
    changes: list[PlannedChange]
    """The first 1,000 planned changes."""


class RepositoryRequest(TypedDict):
    """A Git repository whose documents the cluster applies and keeps in sync (GitOps)."""

    name: str
    url: str
    """The repository's URL, such as https://git.example.com/ops/jobs.git or
    git@host:ops/jobs.git. With a connection, the path on that server.
    """
    connection: NotRequired[str]
    """The connection with a private repository's server and credentials: a token as the
    password for HTTPS, or a key for SSH.
    """
    branch: NotRequired[str]
    """The Git branch to follow."""
    path: NotRequired[str]
    """The directory that contains the documents. If empty, the whole repository is read."""
    namespaces: NotRequired[list[str]]
    """The namespaces that the repository's documents may use. * allows all namespaces and
    cluster-wide resources.
    """
    catalogue: NotRequired[bool]
    """Whether only the repository's templates are used. They are published in its namespace,
    and all other documents are ignored.
    """
    interval: NotRequired[str]
    """How often to poll the repository for commits. A webhook triggers a sync sooner."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The service that sends push notifications to /hooks/-/repositories/NAME."""
    secret: NotRequired[str]
    """The secret with which the push webhook is signed."""
    signers: NotRequired[str]
    """Accept only commits signed with one of these SSH keys, in allowed_signers format:
    ann@example.com ssh-ed25519 AAAA...
    """
    forge: NotRequired[Literal["", "github", "gitlab", "gitea"]]
    """The Git hosting service on whose pull requests Chronos previews the changes, as a status
    and a comment. It uses the connection's token.
    """
    forge_connection: NotRequired[str]
    """The connection with the hosting service's address and token, if `connection` does not
    provide them because it uses SSH or the service is under a path.
    """
    drift: NotRequired[Literal["heal", "report", "offer"]]
    """What to do about changes made outside Git. heal: revert them. report: only show them.
    offer: open a pull request with them.
    """
    removals: NotRequired[int]
    """The most resources that a commit may remove without a user's confirmation. Removing more
    than 5 % also needs confirmation.
    """
    enabled: NotRequired[bool]
    """Whether the repository is synced."""
    description: NotRequired[str]
    """A free-text description."""


class RepositoryRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    url: NotRequired[str | None]
    connection: NotRequired[str | None]
    branch: NotRequired[str | None]
    path: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    catalogue: NotRequired[bool | None]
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
    """The sync status of all Git repositories."""

    repositories: list[RepositoryStatus]
    total: int


class RepositoryStatus(TypedDict):
    """The sync status of a Git repository."""

    repository: str
    state: str
    """Sync state of the repository: synced, failing, asking (deletions await confirmation), new
    or off.
    """
    commit: str
    """The commit that the cluster is synced to."""
    synced_at: str | None
    tried: str
    """The latest commit that the cluster tried to sync."""
    error: str
    """Why the latest commit could not be synced."""
    resources: int
    """Number of jobs, resources and templates in the cluster that came from this repository."""
    removing: list[str]
    """Jobs and resources that the latest commit deletes, if a user must confirm this."""
    ignored: NotRequired[list[str]]
    """The first 100 skipped files, as `path: reason`."""
    warnings: NotRequired[list[str]]
    """The first 100 probable mistakes in the synced files."""
    drifted: list[Drifted]
    """The first 100 jobs and resources that were changed in the cluster and now differ from
    Git.
    """


class Resend(TypedDict):
    """A request to redeliver a subscription's events."""

    since: NotRequired[str]
    """Redeliver all events since this time (RFC 3339). By default, only undeliverable events
    are sent again.
    """
    new_keys: NotRequired[bool]
    """With `since`, give the events new idempotency keys, so that a subscriber that discards
    duplicates processes them again.
    """


class ResolveAuditAlarm(TypedDict):
    """A request to resolve the open audit alarms, with the reason."""

    reason: str
    """What happened and what was done about it. This is recorded in the audit log."""
    restart_signing: NotRequired[bool]
    """Discard the earlier signatures and start signing again. Only allowed if no node's audit
    log matches them.
    """
    accept_old_erasures: NotRequired[bool]
    """Accept, in their current state, audit records that an erasure in an earlier release
    blanked.
    """


class ResourceVersion(TypedDict):
    """One version of a resource."""

    version: int
    config: dict[str, Any]
    """The resource's fields in this version, without defaults and with secrets redacted."""
    fields: list[str]
    """The fields that differ from the previous version."""
    created_at: str
    created_by: str
    comment: str


class ResourceVersions(TypedDict):
    """All versions of a resource since it was last created, newest first."""

    versions: list[ResourceVersion]
    total: int
    deleted: Deletion | None
    """Details of the deletion, if the resource has been deleted."""


Restart = TypedDict(
    "Restart",
    {
        "from": "NotRequired[list[str]]",
        "reuse": "NotRequired[list[str]]",
        "inputs": "NotRequired[dict[str, Any]]",
        "force": "NotRequired[bool]",
    },
)
"""Options for resuming a finished workflow run."""


class RestartReadiness(TypedDict):
    """The readiness of all nodes."""

    leader: str | None
    nodes: list[NodeReadiness]


class Result(TypedDict):
    """How one trigger that listens for an event's type handled the event."""

    trigger: str
    """The trigger, as namespace/name."""
    execution_id: str
    """The run that the event starts. Empty if it starts none."""
    repeated: bool
    """Whether the trigger had already accepted this event."""
    reason: str
    """Why the event did not start a run."""


class Resume(TypedDict):
    """A workflow run that resumed or replayed another run."""

    id: str
    status: Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]


class ResumePreview(TypedDict):
    """The preview of the resume of a workflow run."""

    steps: list[ResumeStep]
    """The steps in order, without compensations and steps that only connect edges."""
    risks: list[str]
    """The work that could be done twice. If there is any, the resume needs `force`."""


class ResumeStep(TypedDict):
    """A workflow step in the preview of a resume."""

    step: str
    action: Literal["run", "continue", "reuse", "skip"]
    """`continue` is for a fan-out or sub-workflow that keeps the finished work which still
    fits.
    """
    reason: str


class Retention(TypedDict):
    """How long the history is kept, on all nodes and in cold storage. Its name is `default`."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    keep: NotRequired[str]
    """How long runs are kept if no rule matches: 90d, or forever."""
    results: NotRequired[str]
    """How long a run with files is kept if it is its period's current result. At least `keep`."""
    rules: NotRequired[list[RetentionRule]]
    """Other periods for some runs. The first match applies."""
    incidents: NotRequired[str]
    """How long resolved incidents and anomalies are kept."""
    keep_on_nodes: NotRequired[str]
    """How long the nodes keep runs that are also in cold storage."""
    description: NotRequired[str]
    """A free-text description."""


class RetentionRequest(TypedDict):
    """How long the history is kept, on all nodes and in cold storage. Its name is `default`."""

    name: str
    keep: NotRequired[str]
    """How long runs are kept if no rule matches: 90d, or forever."""
    results: NotRequired[str]
    """How long a run with files is kept if it is its period's current result. At least `keep`."""
    rules: NotRequired[list[RetentionRule]]
    """Other periods for some runs. The first match applies."""
    incidents: NotRequired[str]
    """How long resolved incidents and anomalies are kept."""
    keep_on_nodes: NotRequired[str]
    """How long the nodes keep runs that are also in cold storage."""
    description: NotRequired[str]
    """A free-text description."""


class RetentionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    keep: NotRequired[str | None]
    results: NotRequired[str | None]
    rules: NotRequired[list[RetentionRule] | None]
    incidents: NotRequired[str | None]
    keep_on_nodes: NotRequired[str | None]
    description: NotRequired[str | None]


class RetentionRule(TypedDict):
    """The retention period for the runs of one namespace or one job."""

    keep: str
    """How long its runs are kept: 7d, or forever."""
    namespace: NotRequired[str]
    """The namespace."""
    job: NotRequired[str]
    """The job, as namespace/name."""
    results: NotRequired[str]
    """How long a run with files is kept if it is its period's current result. At least `keep`."""


class RetryPolicy(TypedDict):
    """How a job retries failed attempts. Intervals are durations such as "1s"."""

    max_attempts: NotRequired[int]
    """The number of attempts, including the first, from 1 to 200. By default, a request has 3,
    and a program or workflow has 1.
    """
    initial_interval: NotRequired[str]
    """The backoff after the first failure. Jitter shortens each backoff by up to half."""
    max_interval: NotRequired[str]
    """The longest backoff, up to 24h."""
    multiplier: NotRequired[float]
    """The factor by which the backoff grows after each failure, from 1 to 10."""


class RetryPolicyPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    max_attempts: NotRequired[int | None]
    initial_interval: NotRequired[str | None]
    max_interval: NotRequired[str | None]
    multiplier: NotRequired[float | None]


class RetrySuggestion(TypedDict):
    """A recommended retry policy, or the reason why none is recommended."""

    suggested: RetryPolicy | None
    why: str
    cures: list[dict[str, int]]
    """For each `attempt` number, how often it was `tried` and how often it succeeded (`cured`)."""


class ReversedPair(TypedDict):
    """A job that now starts after another one has ended, and might not with the plan."""

    job: str
    after: str


class RiskReason(TypedDict):
    """A factor in a risk prediction.

    `weight` is in log-odds: positive values raise the risk and negative values lower it.
    """

    text: str
    weight: float


class Risks(TypedDict):
    """The risks of upcoming runs, highest first.

    `silent` counts the models that make no prediction.
    """

    risks: list[JobRisk]
    total: int
    next_cursor: str | None
    silent: int
    """Number of jobs that have a model, but currently no prediction."""


class Role(TypedDict):
    """A named set of permissions that can be given to users and API keys."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    description: NotRequired[str]
    """A free-text description."""
    permissions: NotRequired[list[str]]
    """The permissions that the role grants, such as job:read, job:* or *."""
    denied: NotRequired[list[str]]
    """The permissions that the role denies, even if another role grants them."""
    tags: NotRequired[list[str]]
    """Apply the role only to jobs with one of these tags, such as team:data."""
    not_own: NotRequired[list[str]]
    """Permissions, such as job:enable, that users may not use on anything that they last edited
    themselves.
    """


class RoleRequest(TypedDict):
    """A named set of permissions that can be given to users and API keys."""

    name: str
    description: NotRequired[str]
    """A free-text description."""
    permissions: NotRequired[list[str]]
    """The permissions that the role grants, such as job:read, job:* or *."""
    denied: NotRequired[list[str]]
    """The permissions that the role denies, even if another role grants them."""
    tags: NotRequired[list[str]]
    """Apply the role only to jobs with one of these tags, such as team:data."""
    not_own: NotRequired[list[str]]
    """Permissions, such as job:enable, that users may not use on anything that they last edited
    themselves.
    """


class RoleRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    description: NotRequired[str | None]
    permissions: NotRequired[list[str] | None]
    denied: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    not_own: NotRequired[list[str] | None]


class RolledBack(TypedDict):
    """A job after a rollback. The rollback creates a new version."""

    job: Job
    rolled_back_from: int
    new_version: int
    kept: list[str]
    """The fields whose credentials keep their current values. Earlier ones are not stored."""


class RolledBackResource(TypedDict):
    """A resource after a rollback. The rollback creates a new version."""

    resource: dict[str, Any]
    rolled_back_from: int
    """The version before the rollback, or 0 if the resource was deleted."""
    new_version: int
    kept: list[str]
    """Secret fields that had other values in the restored version, but keep their current
    values.
    """


class Rota(TypedDict):
    """An on-call schedule of channels. Alert rules use it as `@NAME` instead of a channel."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    channels: list[str]
    """The notification channels, in the order in which they go on call."""
    turn: NotRequired[str]
    """How long each channel stays on call."""
    since: str
    """When the first shift began, as local time in the schedule's time zone: 2026-12-21 09:00."""
    timezone: NotRequired[str]
    """The IANA time zone of `since` and `instead`."""
    instead: NotRequired[dict[str, str]]
    """Overrides that put another channel on call for a day, such as 2026-12-24: ann."""


class RotaRequest(TypedDict):
    """An on-call schedule of channels. Alert rules use it as `@NAME` instead of a channel."""

    name: str
    namespace: NotRequired[str]
    channels: list[str]
    """The notification channels, in the order in which they go on call."""
    turn: NotRequired[str]
    """How long each channel stays on call."""
    since: str
    """When the first shift began, as local time in the schedule's time zone: 2026-12-21 09:00."""
    timezone: NotRequired[str]
    """The IANA time zone of `since` and `instead`."""
    instead: NotRequired[dict[str, str]]
    """Overrides that put another channel on call for a day, such as 2026-12-24: ann."""


class RotaRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    channels: NotRequired[list[str] | None]
    turn: NotRequired[str | None]
    since: NotRequired[str | None]
    timezone: NotRequired[str | None]
    instead: NotRequired[dict[str, str | None] | None]


class Rule(TypedDict):
    """An alert rule that routes problems to channels; by default for all jobs and the cluster."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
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
                "succeeded",
                "approval",
                "warning",
            ]
        ]
    ]
    """The types of alerts to report. `finding` (anomalies), `forecast`, `succeeded` (successful
    runs, with their output), `warning` (successful runs with warnings) and `approval`
    (waiting approvals) are reported only if listed. `not_done` uses done_by, `long` uses
    longer_than, and `budget` uses objective. `experiment` is for failures that a chaos
    experiment injected. `failed` includes tables that have lost a column or their rows.
    """
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    namespaces: NotRequired[list[str]]
    """Limits the rule to these namespaces, or * for any. The default is the rule's own
    namespace and those in `jobs`. A rule in `default` covers all, if you may read the runs
    of all.
    """
    after: NotRequired[int]
    """The number of consecutive failed or missed runs that raises an alert."""
    done_by: NotRequired[str]
    """The time of day by which the jobs must have succeeded each day."""
    probability: NotRequired[float]
    """The probability of missing done_by, in percent, at which a `forecast` alert is raised."""
    longer_than: NotRequired[str]
    """How long a run may take before a `long` alert is raised, such as 30m."""
    objective: NotRequired[float]
    """The percentage of runs that must succeed over 30 days, such as 99.5. With 0, there is no
    objective.
    """
    quiet: NotRequired[str]
    """Quiet hours without notifications, such as 22:00-07:00. Problems that persist are
    reported afterwards.
    """
    timezone: NotRequired[str]
    """The IANA time zone of `done_by` and `quiet`."""
    channels: NotRequired[list[str]]
    """The channels to notify, or on-call schedules as @NAME. If empty, the channels in
    `default` and in the jobs' namespaces.
    """
    escalate_after: NotRequired[str]
    """Escalate an incident if it is not acknowledged within this time."""
    escalate_to: NotRequired[list[str]]
    """The channels to notify when an incident is escalated."""
    remind_every: NotRequired[str]
    """How often to repeat the notification until the incident is acknowledged, such as 4h."""
    runbook: NotRequired[str]
    """The URL of instructions, to which the alerts link."""
    attach: NotRequired[list[str]]
    """The files of the run to attach to its message, such as chart.png or *.csv. The channels
    must be able to carry files, as email can.
    """
    incident_per_job: NotRequired[bool]
    """Give each job its own incident, even if others have its cause."""
    enabled: NotRequired[bool]
    """Whether the alert rule is applied."""
    covered_namespaces: NotRequired[list[str]]
    """The namespaces whose jobs the rule reports, or * for all."""


class RuleAdvice(TypedDict):
    """A warning that a policy rule never passes, always passes, or contradicts another."""

    rule: str
    says: Literal["never", "always", "contradicts"]
    other: str
    """The other rule that this rule contradicts."""


class RuleCount(TypedDict):
    """The number of jobs or resources that violate one policy rule."""

    rule: str
    denied: int


class RuleRequest(TypedDict):
    """An alert rule that routes problems to channels; by default for all jobs and the cluster."""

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
                "succeeded",
                "approval",
                "warning",
            ]
        ]
    ]
    """The types of alerts to report. `finding` (anomalies), `forecast`, `succeeded` (successful
    runs, with their output), `warning` (successful runs with warnings) and `approval`
    (waiting approvals) are reported only if listed. `not_done` uses done_by, `long` uses
    longer_than, and `budget` uses objective. `experiment` is for failures that a chaos
    experiment injected. `failed` includes tables that have lost a column or their rows.
    """
    jobs: NotRequired[list[str]]
    """Job name patterns such as etl/*. A pattern without a / matches in any namespace."""
    tags: NotRequired[list[str]]
    """Selects jobs that have one of these tags, such as team:data."""
    namespaces: NotRequired[list[str]]
    """Limits the rule to these namespaces, or * for any. The default is the rule's own
    namespace and those in `jobs`. A rule in `default` covers all, if you may read the runs
    of all.
    """
    after: NotRequired[int]
    """The number of consecutive failed or missed runs that raises an alert."""
    done_by: NotRequired[str]
    """The time of day by which the jobs must have succeeded each day."""
    probability: NotRequired[float]
    """The probability of missing done_by, in percent, at which a `forecast` alert is raised."""
    longer_than: NotRequired[str]
    """How long a run may take before a `long` alert is raised, such as 30m."""
    objective: NotRequired[float]
    """The percentage of runs that must succeed over 30 days, such as 99.5. With 0, there is no
    objective.
    """
    quiet: NotRequired[str]
    """Quiet hours without notifications, such as 22:00-07:00. Problems that persist are
    reported afterwards.
    """
    timezone: NotRequired[str]
    """The IANA time zone of `done_by` and `quiet`."""
    channels: NotRequired[list[str]]
    """The channels to notify, or on-call schedules as @NAME. If empty, the channels in
    `default` and in the jobs' namespaces.
    """
    escalate_after: NotRequired[str]
    """Escalate an incident if it is not acknowledged within this time."""
    escalate_to: NotRequired[list[str]]
    """The channels to notify when an incident is escalated."""
    remind_every: NotRequired[str]
    """How often to repeat the notification until the incident is acknowledged, such as 4h."""
    runbook: NotRequired[str]
    """The URL of instructions, to which the alerts link."""
    attach: NotRequired[list[str]]
    """The files of the run to attach to its message, such as chart.png or *.csv. The channels
    must be able to carry files, as email can.
    """
    incident_per_job: NotRequired[bool]
    """Give each job its own incident, even if others have its cause."""
    enabled: NotRequired[bool]
    """Whether the alert rule is applied."""


class RuleRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
                "succeeded",
                "approval",
                "warning",
            ]
        ]
        | None
    ]
    jobs: NotRequired[list[str] | None]
    tags: NotRequired[list[str] | None]
    namespaces: NotRequired[list[str] | None]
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
    runbook: NotRequired[str | None]
    attach: NotRequired[list[str] | None]
    incident_per_job: NotRequired[bool | None]
    enabled: NotRequired[bool | None]


class RunChange(TypedDict):
    """One difference from the compared run."""

    aspect: Literal[
        "code",
        "packages",
        "definition",
        "inputs",
        "secrets",
        "data",
        "metrics",
        "machine",
        "response",
        "log",
    ]
    text: str
    """The change in words, with names in backticks."""
    is_suspect: bool
    """Whether the run's error or failing code mentions what has changed."""
    diff: str
    """For code and definitions, the lines that differ."""
    lines: list[ChangedLine]
    """For a log, the first and the last of its new lines."""
    new_columns: list[str]
    """For a table, the columns that it has gained."""


class RunChanges(TypedDict):
    """What has changed since an earlier run, and what has not. A step stands for its workflow."""

    compared_with: ComparedRun | None
    """Null if the job had not succeeded before."""
    changes: list[RunChange]
    """Up to 30 changes, starting with the most likely cause."""
    omitted: int
    """The number of further changes."""
    unchanged: list[str]
    """What was compared and found equal or as usual, such as `23 packages`."""
    not_compared: list[str]
    """What could not be compared, each with the reason."""


class RunChart(TypedDict):
    """The aggregated points of a view."""

    chart: dict[str, Any]
    """A chart as in a report. Its times are local, and it has no labels if there are no runs."""
    runs: int
    sql: str
    """The query for the chart's values."""
    since: str
    until: str
    notice: str
    """A warning if runs that the chart should cover are only in cold storage."""


class RunContext(TypedDict):
    """The values that a run shares with its repeats, and the requester of this repeat."""

    cause: str
    """The trigger of the first run."""
    initiator: str
    """The user or API key that started the first run. Empty for a schedule."""
    inputs: dict[str, Any]
    """The input values, with secrets redacted."""
    events: list[str]
    """The IDs of the events that started the first run."""
    first_run: str
    """The run that this run repeats, directly or through other repeats."""
    requested_by: str
    """The user or API key that asked for this repeat."""


class RunFile(TypedDict):
    """A file that a run has left in `CHRONOS_FILES`."""

    name: str
    """Its path in that folder. For a workflow, the path begins with the step."""
    size_bytes: int
    digest: str | None
    """The SHA-256 hash of its content, or null if it was withheld."""
    problem: str | None
    """Why the file was withheld."""
    execution_id: str
    """The run that wrote it, which for a workflow is the run of a step."""
    table: FileTable | None
    """The profile of a Parquet or CSV file."""
    table_problem: str | None
    """Why such a file has no profile."""


class RunFiles(TypedDict):
    """The files of a run's last attempt, ordered by name."""

    files: list[RunFile]


class RunGroup(TypedDict):
    """A number of runs, how many of them failed, and the median duration of the others."""

    runs: int
    failed: int
    median_ms: float | None


class RunInputs(TypedDict):
    """Input values for a run."""

    inputs: NotRequired[dict[str, Any]]
    """Input values by name. The job refers to them as `${{ inputs.NAME }}`."""


class RunSelection(TypedDict):
    """A part of a chart. A run must meet all given conditions, and ranges include both ends.

    `time` is a range on the time axis, without a zone. `value` and `against` are ranges of the two
    measures. `hours` (as in 09:00) and `weeks` (as the date of a Monday) refer to a run's start.
    """

    time: NotRequired[list[str] | None]
    value: NotRequired[list[float] | None]
    against: NotRequired[list[float] | None]
    groups: NotRequired[list[str] | None]
    except_groups: NotRequired[list[str] | None]
    hours: NotRequired[list[str] | None]
    weeks: NotRequired[list[str] | None]


class RunView(TypedDict):
    """The runs that a chart shows, and how it draws them. Its period is given separately."""

    kind: NotRequired[Literal["series", "bars", "distribution", "heatmap", "calendar", "scatter"]]
    """The type of chart."""
    jobs: NotRequired[list[str]]
    """Jobs by name or ID. Defaults to all."""
    namespace: NotRequired[str]
    """Only the runs in this namespace."""
    tag: NotRequired[str]
    """Only jobs with this tag, such as team:data."""
    measure: NotRequired[str]
    """One of duration, lateness, runs, failures, failure_rate, attempts, cpu, memory, cost, or
    metric:NAME.
    """
    statistic: NotRequired[Literal["", "median", "mean", "p95", "max", "total"]]
    """How runs are summarized. The default depends on the measure."""
    by: NotRequired[str]
    """The grouping: one of job, namespace, host, version, status, trigger, cause, weekday,
    hour, tag:KEY, output:NAME or input:NAME.
    """
    against: NotRequired[str]
    """The measure on the x axis of a scatter plot."""
    previous: NotRequired[bool]
    """Whether to overlay the previous period."""
    interval: NotRequired[Literal["", "minute", "hour", "day", "week"]]
    """The time that each value of a series summarizes. By default, it follows from the period."""
    top: NotRequired[int]
    """How many groups are shown, from the highest. The default is as many as are readable."""
    scale: NotRequired[Literal["", "linear", "log"]]
    """The value axis of a series of durations. By default, a wide range is logarithmic."""


class CommentAdded(TypedDict):
    """The comments on a job, run or anomaly after a new one was added."""

    about: str
    comments: list[Comment]
    total: int
    not_reached: list[str]
    """Mentioned names that were not notified because they have no notification channel."""


class Saving(TypedDict):
    """A recommendation for reducing a job's cost."""

    kind: str
    """Type of saving: retries (retry less often), slot (run at a faster time of day), size
    (lower the memory limit) or needless (disable a job that always fails).
    """
    job_id: str
    job_name: str
    namespace: str
    saves: float
    """The amount that the recommendation would have saved in the analyzed days."""
    summary: str
    """A summary in plain English."""
    tested: str
    """How the recommendation performed on past runs that were not used to derive it."""


class Savings(TypedDict):
    """Cost-saving recommendations, sorted by the amount saved."""

    currency: str
    days: int
    savings: list[Saving]
    total: int


class Scaler(TypedDict):
    """An autoscaler, which computes how many workers jobs need and scales them in time."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs the workers serve, or * for all. If empty, the autoscaler's own
    namespace.
    """
    tags: NotRequired[list[str]]
    """Count only jobs with one of these tags, such as pool:etl."""
    target: NotRequired[str]
    """Count only jobs that call this target, as named on the Endpoints page, such as
    etl.example.com:443.
    """
    strategy: NotRequired[Literal["predictive", "reactive", "scheduled", "cost_optimized"]]
    """How the worker count is computed. predictive: from the forecast, with more if the load
    exceeds it. reactive: from running and waiting runs. scheduled: from the forecast alone.
    cost_optimized: from the forecast, as far as workers are worth their price.
    """
    runs_per_worker: NotRequired[int]
    """The number of runs that one worker handles concurrently."""
    min_workers: NotRequired[int]
    """The minimum number of workers."""
    max_workers: NotRequired[int]
    """The maximum number of workers."""
    wait: NotRequired[str]
    """How long a run may wait for a worker, up to 1h. This lets short runs share a worker."""
    startup: NotRequired[str]
    """How long a worker takes to start, up to 30m."""
    cooldown: NotRequired[str]
    """Keep an idle worker if it will be needed again within this time, up to 1h."""
    price: NotRequired[float]
    """The price of one worker for an hour, used by the cost_optimized strategy."""
    wait_price: NotRequired[float]
    """The cost of one run waiting for an hour, used by the cost_optimized strategy."""
    connection: NotRequired[str]
    """The connection to the Kubernetes API, or to the server that receives the worker count.
    Without a connection or url, the count is only published for KEDA and other clients to
    query.
    """
    workload: NotRequired[str]
    """The Kubernetes workload to scale, such as etl/deployments/worker."""
    url: NotRequired[str]
    """The URL to which each new worker count is posted. With a connection, a path on that
    server.
    """
    enabled: NotRequired[bool]
    """Whether the autoscaler applies its worker count."""
    description: NotRequired[str]
    """A free-text description."""


class ScalerRequest(TypedDict):
    """An autoscaler, which computes how many workers jobs need and scales them in time."""

    name: str
    namespace: NotRequired[str]
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs the workers serve, or * for all. If empty, the autoscaler's own
    namespace.
    """
    tags: NotRequired[list[str]]
    """Count only jobs with one of these tags, such as pool:etl."""
    target: NotRequired[str]
    """Count only jobs that call this target, as named on the Endpoints page, such as
    etl.example.com:443.
    """
    strategy: NotRequired[Literal["predictive", "reactive", "scheduled", "cost_optimized"]]
    """How the worker count is computed. predictive: from the forecast, with more if the load
    exceeds it. reactive: from running and waiting runs. scheduled: from the forecast alone.
    cost_optimized: from the forecast, as far as workers are worth their price.
    """
    runs_per_worker: NotRequired[int]
    """The number of runs that one worker handles concurrently."""
    min_workers: NotRequired[int]
    """The minimum number of workers."""
    max_workers: NotRequired[int]
    """The maximum number of workers."""
    wait: NotRequired[str]
    """How long a run may wait for a worker, up to 1h. This lets short runs share a worker."""
    startup: NotRequired[str]
    """How long a worker takes to start, up to 30m."""
    cooldown: NotRequired[str]
    """Keep an idle worker if it will be needed again within this time, up to 1h."""
    price: NotRequired[float]
    """The price of one worker for an hour, used by the cost_optimized strategy."""
    wait_price: NotRequired[float]
    """The cost of one run waiting for an hour, used by the cost_optimized strategy."""
    connection: NotRequired[str]
    """The connection to the Kubernetes API, or to the server that receives the worker count.
    Without a connection or url, the count is only published for KEDA and other clients to
    query.
    """
    workload: NotRequired[str]
    """The Kubernetes workload to scale, such as etl/deployments/worker."""
    url: NotRequired[str]
    """The URL to which each new worker count is posted. With a connection, a path on that
    server.
    """
    enabled: NotRequired[bool]
    """Whether the autoscaler applies its worker count."""
    description: NotRequired[str]
    """A free-text description."""


class ScalerRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The status of all autoscalers."""

    scalers: list[ScalerStatus]
    total: int


class ScalerStatus(TypedDict):
    """The status of an autoscaler, including the number of workers that it requests."""

    scaler: str
    state: str
    """State of the autoscaler: asked (the worker count is only published here), told (Chronos
    applies the count), failing or off.
    """
    strategy: str
    workers: int
    """Number of workers that the autoscaler currently requests."""
    planned: int
    needed: int
    """Number of workers needed for the runs that are currently running or waiting."""
    applied: int | None
    """The last worker count that was applied to the scaled system. Null if none was sent."""
    applied_at: str | None
    error: str
    """The error that prevents the worker count from being applied, if any."""


class Schedule(TypedDict):
    """A schedule expression and its time zone, as written in a job."""

    schedule: str
    timezone: NotRequired[str]


class Schema(TypedDict):
    """A JSON Schema for the data of some event types. Events that do not match are rejected."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    event_types: list[str]
    """The event types to which the schema applies, such as com.example.order.*."""
    definition: dict[str, Any]
    """The JSON Schema for each event's `data`, such as {type: object, required: [total]}."""
    description: NotRequired[str]
    """A free-text description."""
    namespaces: NotRequired[list[str]]
    """Only the triggers of these namespaces reject events. If empty, all do."""


class SchemaRequest(TypedDict):
    """A JSON Schema for the data of some event types. Events that do not match are rejected."""

    name: str
    event_types: list[str]
    """The event types to which the schema applies, such as com.example.order.*."""
    definition: dict[str, Any]
    """The JSON Schema for each event's `data`, such as {type: object, required: [total]}."""
    description: NotRequired[str]
    """A free-text description."""
    namespaces: NotRequired[list[str]]
    """Only the triggers of these namespaces reject events. If empty, all do."""


class SchemaRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    event_types: NotRequired[list[str] | None]
    definition: NotRequired[dict[str, Any] | None]
    description: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]


class SearchFilter(TypedDict):
    """A filter that was recognized in the search query."""

    key: Literal["kind", "state", "rhythm", "namespace", "team", "tag", "target", "since"]
    value: str
    text: str
    """The filter in human-readable form."""
    without: str
    """The search query with this filter removed."""


class SearchResult(TypedDict):
    """One search result, which opens the console page `page` with `params`."""

    kind: Literal["job", "workflow", "execution", "finding", "template", "manual", "page", "action"]
    title: str
    detail: str
    page: str
    params: dict[str, str]
    score: float
    scheduled_time: NotRequired[str]
    """A run's scheduled time, which `detail` shows in UTC."""
    timezone: NotRequired[str]
    """The time zone of a run's job, or empty if unknown."""


class Secret(TypedDict):
    """A confidential value for a job's target. Jobs refer to it as `${secret:NAME}`."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    value: NotRequired[str]
    description: NotRequired[str]
    """A free-text description."""
    hosts: NotRequired[list[str]]
    """The hosts to which the secret may be sent, such as api.example.com, *.example.com or
    10.0.0.1:8443. If empty, any host.
    """


class SecretRequest(TypedDict):
    """A confidential value for a job's target. Jobs refer to it as `${secret:NAME}`."""

    name: str
    namespace: NotRequired[str]
    value: str
    """The secret's value. Write-only."""
    description: NotRequired[str]
    """A free-text description."""
    hosts: NotRequired[list[str]]
    """The hosts to which the secret may be sent, such as api.example.com, *.example.com or
    10.0.0.1:8443. If empty, any host.
    """


class SecretRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    value: NotRequired[str | None]
    description: NotRequired[str | None]
    hosts: NotRequired[list[str] | None]


class SelectedRun(TypedDict):
    """A run with its value in a chart."""

    id: str
    job: str
    status: str
    completed_at: str
    value: float
    cause: str | None


class SelectedRuns(TypedDict):
    """The selected runs of a chart, and what distinguishes them from its other runs."""

    total: int
    others: int
    runs: list[SelectedRun]
    """Up to 100 of them, with the highest values first."""
    differences: list[SelectionDifference]
    """The largest first. Empty if nothing stands out."""
    sql: str
    """The query for all selected runs."""


class SelectionDifference(TypedDict):
    """A statement, and the shares of the selected and of the other runs for which it is true.

    Unless it says which jobs were selected, the others are the runs of the same jobs.
    """

    name: str
    text: str
    selected: float
    others: float
    same_runs: NotRequired[list[str]]
    """Further statements that are true for nearly the same runs."""


class SelectionRequest(TypedDict):
    """A view, its period, and the part of its chart that is selected."""

    view: NotRequired[RunView]
    since: NotRequired[str | None]
    until: NotRequired[str | None]
    zone: NotRequired[str]
    selection: RunSelection


class Semaphore(TypedDict):
    """A limit on concurrent runs, shared by all jobs that list it under `semaphores`."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    permits: NotRequired[int]
    """The number of runs that may hold the semaphore at once. With 1, they run one at a time."""
    description: NotRequired[str]
    """A free-text description."""


class SemaphoreRequest(TypedDict):
    """A limit on concurrent runs, shared by all jobs that list it under `semaphores`."""

    name: str
    namespace: NotRequired[str]
    permits: NotRequired[int]
    """The number of runs that may hold the semaphore at once. With 1, they run one at a time."""
    description: NotRequired[str]
    """A free-text description."""


class SemaphoreRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    permits: NotRequired[int | None]
    description: NotRequired[str | None]


class SemaphoreUse(TypedDict):
    """The current usage of a semaphore.

    `holders` and `line` (the queue) list the first few runs that the caller may see.
    """

    namespace: str
    name: str
    description: str
    permits: int
    taken: int
    """Number of permits in use."""
    waiting: int
    holders: list[PlacedRun]
    line: list[PlacedRun]


class SemaphoresUse(TypedDict):
    """The usage of all semaphores, sorted by namespace and name."""

    semaphores: list[SemaphoreUse]
    total: int


class SendRequest(TypedDict):
    """A request to resend a captured request to a URL, with optional changes."""

    url: str
    method: NotRequired[str | None]
    headers: NotRequired[dict[str, str | None]]
    """Headers to override. Other headers are unchanged, and null removes a header."""
    body: NotRequired[str | None]
    """Replacement body. By default, the captured bytes are sent."""
    sign: NotRequired[
        Literal["github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"]
        | None
    ]
    """Sign the request again, using this webhook sender's signature scheme."""
    secret: NotRequired[str | None]
    """Secret to sign the request with. Defaults to the request bin's secret."""


class Sent(TypedDict):
    """Confirmation that a notification channel accepted a message."""

    channel: str
    delivered: bool


class SentMessage(TypedDict):
    """A notification about an incident that was sent to a channel."""

    id: str
    channel: str
    """The channel, as namespace/name."""
    event: Literal["opened", "updated", "reminder", "escalated", "resolved"]
    state: Literal["waiting", "delivered", "undelivered"]
    made_at: str
    delivered_at: str | None
    attempts: int
    error: str
    """Why the last delivery attempt failed."""


class Sentence(TypedDict):
    """A natural-language request, such as "call https://example.com/run daily at 9am"."""

    input: str
    timezone: NotRequired[str]
    """Time zone to use if the sentence does not specify one."""
    namespace: NotRequired[str]
    """Namespace to use if the sentence does not specify one."""


class TimeCorrection(TypedDict):
    """The result of setting the cluster's time back."""

    seconds: float
    """Seconds by which the Raft log's time was ahead."""


class SharedDocuments(TypedDict):
    """The current documents of shared jobs and resources in this region."""

    documents: list[list[Any]]
    """One entry per job or resource: its key, its edits and document, and a generation number."""
    unknown: list[str]
    """Requested keys that this region does not currently share."""


class SignatureDiagnosis(TypedDict):
    """Whether a captured request's signature was valid on arrival and, if not, why."""

    sender: str
    title: str
    signed: bool
    reasons: list[DiagnosisReason]
    expected: str | None
    """The correct signature for the request, if you supplied the secret."""
    age_s: int | None
    """Age of the signature when the request arrived, in seconds."""


class SignedHead(TypedDict):
    """The Merkle tree root of the first `size` audit records, signed by the cluster.

    Hashes, keys and signatures are hexadecimal.
    """

    size: int
    root: str
    signed_at: str
    key: str
    """The Ed25519 public key that verifies the signature."""
    fingerprint: str
    signature: str
    """Signature over a TreeHeadSignature structure, as defined in RFC 6962."""


class Sql(TypedDict):
    """Options for running a SQL statement with parameters."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    statement: str
    """One SQL statement, such as CALL clean_up(:days). It can also use these parameters of the
    run: :execution_id, :job_id, :attempt, :scheduled_time, :traceparent.
    """
    parameters: NotRequired[dict[str, Any]]
    """The statement's parameter values by name: days is bound to :days. Values are sent
    separately from the statement, and a null is sent as NULL.
    """
    search_path: NotRequired[str]
    """The PostgreSQL schemas to search, separated by commas."""
    read_only: NotRequired[bool]
    """Whether the database server must reject any change to data."""


class SqlCancelled(TypedDict):
    """An SQL query that was cancelled by killing its process."""

    id: str
    cancelled: bool


class SqlChartColumn(TypedDict):
    """The title and unit of a column in a chart."""

    name: str
    """The column's name in the result."""
    title: NotRequired[str]
    """The heading that readers see."""
    unit: NotRequired[
        Literal["", "text", "count", "share", "ms", "number", "money", "time", "summary"]
    ]
    """How values are formatted. A `summary` goes to the top of the report."""
    note: NotRequired[str]
    """For a headline figure, a remark or the column that holds one."""


class SqlChartRequest(TypedDict):
    """A read-only SQL query to draw. `columns` has titles and units, as in a saved query."""

    sql: str
    chart: NotRequired[SqlReportChart | None]
    columns: NotRequired[list[SqlChartColumn]]
    parameters: NotRequired[dict[str, Any]]
    id: NotRequired[str]


class SqlCharts(TypedDict):
    """The charts of a query as in a report: one for each panel, or none if it has no values."""

    charts: list[dict[str, Any]]


class SqlPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    statement: NotRequired[str | None]
    parameters: NotRequired[dict[str, Any] | None]
    search_path: NotRequired[str | None]
    read_only: NotRequired[bool | None]


class SqlRequest(TypedDict):
    """A read-only SQL query that returns at most `limit` rows.

    Without a `limit`, JSON has at most 1,000 rows, and CSV, Arrow and Parquet have all rows.
    `parameters` provides a value for each `$name` in the SQL.
    """

    sql: str
    limit: NotRequired[int | None]
    parameters: NotRequired[dict[str, Any]]
    id: NotRequired[str]
    explain: NotRequired[bool]
    analyze: NotRequired[bool]


class SqlReportChart(TypedDict):
    """How to chart a query's result. Fields that are left out are chosen from the result."""

    kind: NotRequired[
        Literal["", "line", "bar", "point", "area", "grouped_bar", "histogram", "none"]
    ]
    """The type of chart."""
    x: NotRequired[str]
    """The column on the x axis. If it is set, `color` has no default."""
    y: NotRequired[str]
    """The column on the y axis, or several as `a,b`."""
    color: NotRequired[str]
    """The column whose values name the series."""
    panels: NotRequired[str]
    """The column whose values each get a chart."""
    aggregate: NotRequired[Literal["", "count", "total", "mean", "median", "p95", "min", "max"]]
    """How to combine a series' rows with the same x."""


class SqlRows(TypedDict):
    """The rows of an SQL query as of the time `as_of`, or its plan if that was requested."""

    id: str
    columns: list[dict[str, str]]
    rows: list[list[Any]]
    row_count: int
    truncated: bool
    elapsed_ms: float
    as_of: str | None
    plan: NotRequired[dict[str, Any] | None]
    notice: NotRequired[str]
    """A warning if runs that the result should cover are only in cold storage."""


class SqlRunning(TypedDict):
    """The SQL queries that are running on a node."""

    queries: list[dict[str, Any]]
    total: int


class SqlSchema(TypedDict):
    """The stable tables available to SQL, with content statistics if `facts` was set."""

    tables: list[dict[str, Any]]


class Ssh(TypedDict):
    """Options for running a shell command on another host over SSH."""

    connection: NotRequired[str]
    """The name of the connection that provides the server's address."""
    url: NotRequired[str]
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""
    run: str
    """The command, passed to the shell unchanged. It may span several lines."""
    directory: NotRequired[str]
    """The command's working directory. Defaults to the user's home directory."""
    env: NotRequired[dict[str, str]]
    """The command's environment variables. Write a secret as ${secret:NAME}."""
    input: NotRequired[str]
    """The command's standard input."""
    shell: NotRequired[str]
    """The shell that runs the command, invoked with -c and no other option. By default, it is
    Bash with -e and pipefail, or sh -e on a machine without Bash.
    """
    success_codes: NotRequired[list[int]]
    """Exit statuses that count as success."""
    output: NotRequired[int]
    """The characters in the run's excerpt of its log, from the beginning and the end. With 0,
    no log is stored either, unless the job sets keep_log.
    """
    grace_period: NotRequired[str]
    """How long the command has to clean up between SIGTERM and SIGKILL, when it times out or is
    cancelled. At most 1h.
    """


class SshPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    connection: NotRequired[str | None]
    url: NotRequired[str | None]
    run: NotRequired[str | None]
    directory: NotRequired[str | None]
    env: NotRequired[dict[str, str | None] | None]
    input: NotRequired[str | None]
    shell: NotRequired[str | None]
    success_codes: NotRequired[list[int] | None]
    output: NotRequired[int | None]
    grace_period: NotRequired[str | None]


class SsoBinding(TypedDict):
    """The account at the identity provider that a user is bound to."""

    issuer: str
    subject: str
    groups: list[str]
    """The groups from the user's last login that grant a role."""


class Stack(TypedDict):
    """What a run has recorded of an uncaught Python exception."""

    exceptions: list[StackException]
    """That exception, followed by those that led to it. It is empty if none was recorded."""


class StackException(TypedDict):
    """An exception with its frames, outermost first."""

    type: str
    message: NotRequired[str]
    frames: list[StackFrame]


class StackFrame(TypedDict):
    """A call in the job's own code."""

    file: str
    line: int
    function: str
    first_line: int
    """The number of the first line of `source`."""
    source: list[str]
    variables: list[StackVariable]
    calls: list[str]
    """The package of each library frame between this frame and the next."""


class StackTable(TypedDict):
    """The size of a table in a variable, and its first columns and rows."""

    row_count: int
    column_count: int
    columns: list[PreviewColumn]
    rows: list[list[str]]


class StackVariable(TypedDict):
    """A variable of a frame. Secrets are redacted."""

    name: str
    type: str
    summary: str
    """The value or its first entries. It is empty for a table."""
    table: NotRequired[StackTable]


class Statement(TypedDict):
    """SQL generated for a natural-language question.

    The SQL has not been run, so the user can review and edit it first.
    """

    provider: str
    """Source of the SQL: `grammar`, `saved`, or the name of a language model."""
    sql: str
    reading: str
    """How the question was understood, as an English sentence. Empty if there is no SQL, or if
    a language model wrote it.
    """
    query: str
    """Name of the saved query that the SQL comes from. Empty if there is none."""
    message: str
    """What is unclear in the question. Empty if nothing is."""
    choices: list[str]
    """Phrases that resolve the ambiguity when substituted for the unclear words."""


class Step(TypedDict):
    """One recorded step of an attempt, such as connecting or receiving the response."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]


class StepDecision(TypedDict):
    """An optional note that accompanies the approval or rejection of a workflow step."""

    note: NotRequired[str]


StepDone = TypedDict(
    "StepDone",
    {
        "note": "str",
        "force": "NotRequired[bool]",
        "from": "NotRequired[list[str]]",
        "reuse": "NotRequired[list[str]]",
        "output": "NotRequired[Any]",
    },
)
"""Why a workflow step counts as done, and its result."""


class StepReference(TypedDict):
    """The workflow run and step that a run belongs to."""

    run_id: str
    step: str
    index: NotRequired[int]
    """The position of the run's entry, if the step fans out."""


class StepPlan(TypedDict):
    """The predicted timing of a workflow step. `usual_ms` is null if it has no history."""

    begins: str
    ends: str
    usual_ms: float | None
    spare_ms: float
    """Slack: how much longer the step can take without delaying the workflow, in milliseconds."""
    critical: bool


class StepRun(TypedDict):
    """The run of a workflow step, or of one entry of a fan-out."""

    step: str
    entry: int | None
    """The index in the list of a fan-out, from 0."""
    execution_id: str


StepSkip = TypedDict(
    "StepSkip",
    {
        "note": "str",
        "force": "NotRequired[bool]",
        "from": "NotRequired[list[str]]",
        "reuse": "NotRequired[list[str]]",
    },
)
"""Why a workflow run continues without a step."""


class Subscription(TypedDict):
    """A subscription that delivers events to a program over HTTP or through a message broker."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    event_types: list[str]
    """The event types to deliver, such as com.example.order.*. The cluster's own types begin
    with chronos., such as chronos.job.failed.
    """
    filter: NotRequired[str]
    """A CEL expression that selects the events to deliver, such as event.data.total > 100."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose run and anomaly events are delivered, if those types are selected. *
    includes all namespaces and cluster events. If empty, the subscription's own namespace.
    """
    key: NotRequired[str]
    """An expression, such as event.data.customer, that orders delivery: events with the same
    value are delivered one at a time. Without it, events are delivered concurrently.
    """
    url: NotRequired[str]
    """The URL to which each event is posted."""
    secret: NotRequired[str]
    connection: NotRequired[str]
    """The connection to deliver to instead of a url: Kafka, NATS, RabbitMQ, Redis, MQTT, or
    authenticated HTTP.
    """
    topic: NotRequired[str]
    """The destination on the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis) or a path such as /events (HTTP).
    """
    retries: NotRequired[int]
    """How many times a rejected event is retried before its delivery is abandoned."""
    enabled: NotRequired[bool]
    """Whether events are delivered. While the subscription is disabled, they wait in the
    history.
    """
    description: NotRequired[str]
    """A free-text description."""


class SubscriptionRequest(TypedDict):
    """A subscription that delivers events to a program over HTTP or through a message broker."""

    name: str
    namespace: NotRequired[str]
    event_types: list[str]
    """The event types to deliver, such as com.example.order.*. The cluster's own types begin
    with chronos., such as chronos.job.failed.
    """
    filter: NotRequired[str]
    """A CEL expression that selects the events to deliver, such as event.data.total > 100."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose run and anomaly events are delivered, if those types are selected. *
    includes all namespaces and cluster events. If empty, the subscription's own namespace.
    """
    key: NotRequired[str]
    """An expression, such as event.data.customer, that orders delivery: events with the same
    value are delivered one at a time. Without it, events are delivered concurrently.
    """
    url: NotRequired[str]
    """The URL to which each event is posted."""
    secret: NotRequired[str]
    """The secret that signs each request, in Standard Webhooks format: whsec_ followed by a
    base64 key.
    """
    connection: NotRequired[str]
    """The connection to deliver to instead of a url: Kafka, NATS, RabbitMQ, Redis, MQTT, or
    authenticated HTTP.
    """
    topic: NotRequired[str]
    """The destination on the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis) or a path such as /events (HTTP).
    """
    retries: NotRequired[int]
    """How many times a rejected event is retried before its delivery is abandoned."""
    enabled: NotRequired[bool]
    """Whether events are delivered. While the subscription is disabled, they wait in the
    history.
    """
    description: NotRequired[str]
    """A free-text description."""


class SubscriptionRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The delivery status of an event subscription."""

    subscription: str
    """The subscription, as namespace/name."""
    state: str
    """State of the subscription: delivered, behind, failing or off."""
    waits_since: str | None
    """Time of the oldest event that is waiting to be delivered."""
    lag_s: float
    """Age of the oldest waiting event, in seconds."""
    error: str
    """Why events cannot currently be delivered."""
    redelivering: bool
    """Whether a resend is in progress."""


class SubscriptionStates(TypedDict):
    """The delivery status of all event subscriptions."""

    subscriptions: list[SubscriptionState]
    total: int


class SubscriptionStatus(TypedDict):
    """A subscription's delivery status, with its undeliverable events, newest first."""

    subscription: str
    """The subscription, as namespace/name."""
    state: str
    """State of the subscription: delivered, behind, failing or off."""
    waits_since: str | None
    """Time of the oldest event that is waiting to be delivered."""
    lag_s: float
    """Age of the oldest waiting event, in seconds."""
    error: str
    """Why events cannot currently be delivered."""
    redelivering: bool
    """Whether a resend is in progress."""
    undelivered: list[AbandonedEvent]


class Suggested(TypedDict):
    """Suggested schedules for a type of task, with the most common one first."""

    kind: str
    timezone: str
    days: int
    fullest_minute: int
    """Number of run starts in the busiest minute of the day."""
    suggestions: list[Suggestion]


class Suggestion(TypedDict):
    """A suggested schedule.

    `starts` counts the runs of other jobs that started in the same minutes in the last `days`
    days.
    """

    description: str
    schedule: str
    use_case: str
    starts: int


class Summary(TypedDict):
    """Timing statistics in milliseconds over all of a job's runs that started.

    The quantiles are exact.
    """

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
"""A request to open or close a target's circuit breaker, by default for one hour."""


class Switched(TypedDict):
    """A target whose circuit breaker a user opened or closed."""

    target: str
    state: Literal["closed", "open"]
    reason: str
    by: str
    until: str


class Sync(TypedDict):
    """A request to sync a Git repository now."""

    agreed: NotRequired[str]
    """The commit whose deletions the user confirms."""


class TablePreview(TypedDict):
    """The first rows of a stored Parquet or CSV file."""

    columns: list[PreviewColumn]
    rows: list[list[Any]]
    row_count: int | None
    """The number of all its rows, or null if they have not been counted."""


class Target(TypedDict):
    """Rate, concurrency and circuit breaker limits for a target, replacing the defaults."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    address: str
    """The target as named on the Endpoints page, such as api.example.com:443, or a connection
    as namespace/name. Without a port, it matches all ports of the host; * matches any text.
    The longest match applies, to each target separately.
    """
    rate: NotRequired[str]
    """The maximum rate of attempts to the target, such as 10/s or 600/m."""
    concurrency: NotRequired[int]
    """The maximum number of concurrent attempts to the target. With 0, only the node's limit
    applies.
    """
    breaker: NotRequired[bool]
    """Whether a circuit breaker makes runs wait while the target is not responding."""
    errors: NotRequired[float]
    """The percentage of the target's jobs that must fail within 60s to open the circuit
    breaker.
    """
    slow_after: NotRequired[str]
    """Count a response that takes longer than this as a failure to respond, such as 10s."""
    probes: NotRequired[int]
    """The number of runs that probe whether the target has recovered."""
    retries: NotRequired[float]
    """The percentage of attempts to the target that may be retries."""
    wait: NotRequired[str]
    """The longest that a run waits for the target to accept runs again."""
    description: NotRequired[str]
    """A free-text description."""


class TargetRequest(TypedDict):
    """Rate, concurrency and circuit breaker limits for a target, replacing the defaults."""

    name: str
    address: str
    """The target as named on the Endpoints page, such as api.example.com:443, or a connection
    as namespace/name. Without a port, it matches all ports of the host; * matches any text.
    The longest match applies, to each target separately.
    """
    rate: NotRequired[str]
    """The maximum rate of attempts to the target, such as 10/s or 600/m."""
    concurrency: NotRequired[int]
    """The maximum number of concurrent attempts to the target. With 0, only the node's limit
    applies.
    """
    breaker: NotRequired[bool]
    """Whether a circuit breaker makes runs wait while the target is not responding."""
    errors: NotRequired[float]
    """The percentage of the target's jobs that must fail within 60s to open the circuit
    breaker.
    """
    slow_after: NotRequired[str]
    """Count a response that takes longer than this as a failure to respond, such as 10s."""
    probes: NotRequired[int]
    """The number of runs that probe whether the target has recovered."""
    retries: NotRequired[float]
    """The percentage of attempts to the target that may be retries."""
    wait: NotRequired[str]
    """The longest that a run waits for the target to accept runs again."""
    description: NotRequired[str]
    """A free-text description."""


class TargetRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The status of a target. Calls, errors and durations cover the last 15 minutes."""

    target: str
    """Name of the target: a host and port, a server, or a connection."""
    state: Literal["closed", "open", "half-open"]
    """State of the circuit breaker. While it is open, runs wait. While it is half-open, a few
    runs probe the target.
    """
    reason: str
    by: str
    """Who switched the circuit breaker. Empty if it switched automatically."""
    since: str | None
    until: str | None
    calls: int
    """Number of finished attempts."""
    failed: int
    error_rate: float | None
    p50_ms: float | None
    """Median duration in milliseconds, accurate to within 10%."""
    p99_ms: float | None
    running: int
    waiting: int
    """Number of runs waiting until the target accepts them."""
    jobs: list[str]
    """Some of the jobs that call the target, or all of them if a single target was requested."""
    jobs_total: int


class TargetsUse(TypedDict):
    """The status of all targets: open circuit breakers first, then by number of calls."""

    targets: list[TargetUse]
    total: int


class Team(TypedDict):
    """A group of users who share namespaces, each with a role in them."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    title: NotRequired[str]
    """The team's display name."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the team works."""
    members: NotRequired[dict[str, str]]
    """The team's members: a map of user names to roles."""
    groups: NotRequired[dict[str, str]]
    """The identity provider's groups that belong to the team: a map of group names to roles."""


class TeamRequest(TypedDict):
    """A group of users who share namespaces, each with a role in them."""

    name: str
    title: NotRequired[str]
    """The team's display name."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the team works."""
    members: NotRequired[dict[str, str]]
    """The team's members: a map of user names to roles."""
    groups: NotRequired[dict[str, str]]
    """The identity provider's groups that belong to the team: a map of group names to roles."""


class TeamRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    title: NotRequired[str | None]
    namespaces: NotRequired[list[str] | None]
    members: NotRequired[dict[str, str | None] | None]
    groups: NotRequired[dict[str, str | None] | None]


class TemplateCard(TypedDict):
    """A job template as shown in a list. `namespace` is null for built-in templates."""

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
    """A field changed in the job or its template since the job was created.

    Secrets are redacted.
    """

    field: str
    base: Any
    mine: Any
    """The field's current value in the job."""
    theirs: Any
    """The field's value according to the new template version."""
    result: Any
    kind: Literal["updated", "kept", "agreed", "conflict"]


class TemplateCheck(TypedDict):
    """The result of testing a template's requirements."""

    passed: bool
    execution_id: str
    machine: str
    """The node or worker that ran the check."""
    output: str
    error: str


class TemplateDetail(TypedDict):
    """A job template with all of its versions, newest first."""

    category: str
    """One of backup, monitoring, notification, data-pipeline, maintenance, security,
    integration, reporting.
    """
    name: str
    """Name of the template, in lowercase letters, digits and hyphens. Also the default name of
    its jobs.
    """
    version: str
    """Version with three numbers, such as "1.0.0", in quotes. A published version cannot be
    changed.
    """
    title: str
    description: NotRequired[str]
    icon: NotRequired[str]
    """Name of the template's icon in Material Symbols."""
    tags: NotRequired[list[str]]
    """Search terms. The marketplace lists templates with the tag `featured` first."""
    requirements: NotRequired[list[str]]
    """The prerequisites of a job from this template, such as programs and permissions."""
    check: NotRequired[str]
    """A script that tests the requirements without changing anything. It runs in place of the
    script of the job's first command, with the same environment, and passes with exit status
    0.
    """
    changes: NotRequired[str]
    """Release notes for this version of the template."""
    documentation: NotRequired[str]
    """An https:// URL of the template's documentation."""
    variables: NotRequired[dict[str, TemplateVariable]]
    """The template's variables by name, at most 40."""
    code: NotRequired[CodeReference]
    """The folder in which the commands of its jobs run. In a file, a path relative to that
    file.
    """
    job: dict[str, Any]
    """A job or workflow document whose strings can contain {{variable}} placeholders."""
    namespace: str | None
    built_in: bool
    versions: list[TemplateVersion]


class TemplateDocument(TypedDict):
    """The user-editable fields of a job template.

    `job` is a job document that contains `{{variable}}` placeholders.
    """

    category: str
    """One of backup, monitoring, notification, data-pipeline, maintenance, security,
    integration, reporting.
    """
    name: str
    """Name of the template, in lowercase letters, digits and hyphens. Also the default name of
    its jobs.
    """
    version: str
    """Version with three numbers, such as "1.0.0", in quotes. A published version cannot be
    changed.
    """
    title: str
    description: NotRequired[str]
    icon: NotRequired[str]
    """Name of the template's icon in Material Symbols."""
    tags: NotRequired[list[str]]
    """Search terms. The marketplace lists templates with the tag `featured` first."""
    requirements: NotRequired[list[str]]
    """The prerequisites of a job from this template, such as programs and permissions."""
    check: NotRequired[str]
    """A script that tests the requirements without changing anything. It runs in place of the
    script of the job's first command, with the same environment, and passes with exit status
    0.
    """
    changes: NotRequired[str]
    """Release notes for this version of the template."""
    documentation: NotRequired[str]
    """An https:// URL of the template's documentation."""
    variables: NotRequired[dict[str, TemplateVariable]]
    """The template's variables by name, at most 40."""
    code: NotRequired[CodeReference]
    """The folder in which the commands of its jobs run. In a file, a path relative to that
    file.
    """
    job: dict[str, Any]
    """A job or workflow document whose strings can contain {{variable}} placeholders."""


class TemplateInstance(TypedDict):
    """A job that was created from a template."""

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
    """All jobs that were created from templates."""

    instances: list[TemplateInstance]
    total: int
    upgradable: int


class TemplatePreview(TypedDict):
    """The job that a template would create, with secrets redacted, and its next fire times."""

    job: dict[str, Any]
    words: str
    """The schedule, described in words."""
    next: list[Fire]
    name_taken: bool
    document: NotRequired[dict[str, Any] | None]
    """The same job as a short document that refers to the template."""


class TemplateRequest(TypedDict):
    """Values for a template's variables, and the name and namespace of the job to create."""

    values: NotRequired[dict[str, Any]]
    name: NotRequired[str]
    namespace: NotRequired[str]
    enabled: NotRequired[bool | None]
    version: NotRequired[str]
    code: NotRequired[CodeReference | None]
    """The job's code, if it was uploaded."""


class TemplateUpgrade(TypedDict):
    """A template upgrade's three-way diff, unresolved conflicts and missing values."""

    job: Job
    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    """The `version` and `changes` of each template version that the upgrade includes."""
    changes: list[TemplateChange]
    conflicts: list[str]
    needs: list[dict[str, Any]]
    values: NotRequired[dict[str, str]]
    """The values that were set before the upgrade. A secret is `***`, unless it is a reference."""


class TemplateVariable(TypedDict):
    """A variable in a job template, and the values that it accepts."""

    type: NotRequired[
        Literal["string", "integer", "boolean", "enum", "url", "path", "cron", "duration", "secret"]
    ]
    """Type of the variable. A string has at most 4,096 characters. A url has its trailing slash
    removed. A path is absolute, or relative to the job's code. A secret is a single line and
    is never displayed.
    """
    title: NotRequired[str]
    description: NotRequired[str]
    required: NotRequired[bool]
    default: NotRequired[Any]
    """Default value. Without one, an optional variable is empty, 0 or false."""
    example: NotRequired[Any]
    """A valid value. The form shows it, and the template's job is validated with it."""
    pattern: NotRequired[str]
    """A regular expression that the whole value must match."""
    min: NotRequired[int | str | None]
    """Limit on the value of an integer or duration, or on the length of other text."""
    max: NotRequired[int | str | None]
    """Limit on the value of an integer or duration, or on the length of other text."""
    choices: NotRequired[list[str | int]]
    """The allowed values. Required for an enum."""


class TemplateVersion(TypedDict):
    """One version of a template, with its release notes."""

    version: str
    changes: str
    published_at: str | None
    published_by: str


class TemplateWithdrawn(TypedDict):
    """Confirmation that a template, or one version of it, was withdrawn."""

    template: str
    namespace: str
    version: str


class Templates(TypedDict):
    """The templates that match a search, and the number of matches in each category."""

    templates: list[TemplateCard]
    total: int
    categories: dict[str, int]


class TestRequest(TypedDict):
    """An HTTP request to send as a test."""

    url: str
    namespace: NotRequired[str]
    """The test may only call URLs that jobs in this namespace may call."""
    method: NotRequired[str]
    headers: NotRequired[dict[str, str]]
    body: NotRequired[str]
    timeout: NotRequired[int]
    """Timeout in nanoseconds, at most 5 minutes."""
    follow_redirects: NotRequired[bool]


class TestResponse(TypedDict):
    """The result of a test HTTP request. Durations are in nanoseconds."""

    id: str
    status_code: int
    """HTTP status of the response, or 0 if there was no response."""
    headers: dict[str, str]
    body: str
    """The first 4 KiB of the response body."""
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
    """The request that was sent, with credentials redacted."""


class TextRedacted(TypedDict):
    """The result of a redaction, or its preview."""

    output: OutputChanges
    folder_files: list[RedactedFolderFile]
    remains: list[str]
    """Locations where the text may still appear."""


class SharedDocumentsRequest(TypedDict):
    """The shared jobs and resources that another region requests."""

    things: list[str]
    """Up to 500 keys, such as job/default/backup."""


class TimeSlot(TypedDict):
    """A job's results for one hour of the day, in the job's time zone.

    `score` ranges from 0 to 1. `load` is in run starts per minute.
    """

    hour: int
    score: float
    success_rate: float
    success_low: float
    """Lower bound of the 95% confidence interval of the success rate."""
    runs: int
    failures: int
    duration_ms: float | None
    lateness_ms: float | None
    load: float


class Timeline(TypedDict):
    """The runs in a time window, arranged in lanes for a Gantt chart."""

    since: str
    until: str
    now: str
    by: str
    lanes: list[Lane]
    lanes_total: int
    open_more: int
    """Number of runs in progress that the timeline omits."""


class JobPlanRequest(TypedDict):
    """A job document to plan. If `job` is set, it holds only the fields to change."""

    document: dict[str, Any]
    job: NotRequired[str]
    """The existing job to update, by ID or as namespace/name."""


class TracesStatus(TypedDict):
    """The trace export destination, and the attempts sent or dropped since node start."""

    to: str
    sent: int
    dropped: int


class Training(TypedDict):
    """A request to train the forecast models of one job or of all jobs."""

    job: NotRequired[str | None]
    """The job, by ID or as namespace/name. Omit it to train all models."""


class PendingTraining(TypedDict):
    """A request to train forecast models that is waiting for the leader to process it."""

    job_id: str
    requested_at: str


class Transfer(TypedDict):
    """A request to transfer leadership to a node. If `to` is null, the cluster chooses."""

    to: NotRequired[str | None]


TransferRequest = TypedDict(
    "TransferRequest",
    {
        "to": "str",
        "resources": "NotRequired[list[str]]",
        "from": "NotRequired[str]",
    },
)
"""A request to give jobs and resources a new owner. Set either `resources` or `from`."""


class Transferred(TypedDict):
    """An accepted leadership transfer. The cluster status shows when it has completed."""

    requested: str | None
    leader: str | None


class Trend(TypedDict):
    """A job's measure over time. Times are local, and each is the start of an interval."""

    job_id: str
    job: str
    measure: str
    title: str
    unit: str
    times: list[str]
    values: list[float]
    value: float
    """The median of the values, or of the anomaly's latest ones."""
    anomaly_id: str
    """Empty if the measure has no anomaly."""
    since: str | None
    """The interval in which the anomaly began."""
    until: str | None
    """The interval in which it ended, if it is over."""
    before: float | None
    """The median of the values before it."""
    usual: list[float] | None
    """The range that holds 90% of those values."""


class Trends(TypedDict):
    """The values of small charts."""

    trends: list[Trend]


class Trial(TypedDict):
    """A job's canary: `version` takes `percent` of the runs, and `before` takes the rest."""

    version: int
    before: int
    percent: int


class TrialFault(TypedDict):
    """A fault that a chaos experiment injected, with its start and end times."""

    since: str | None
    until: str | None
    """When the fault ended, or the latest time at which it will end."""
    text: str


class TrialNote(TypedDict):
    """An event that occurred during a chaos experiment."""

    at: str | None
    text: str


class TrialPoint(TypedDict):
    """Outcomes of the runs that were due in one interval of a chaos experiment's timeline."""

    time: str
    runs: int
    failed: int
    missed: int
    skipped: int
    late_ms: float
    """The longest start delay among these runs, in milliseconds."""


class TrialRequest(TypedDict):
    """A request to try another time for half of a job's runs."""

    schedule: NotRequired[str]
    """The schedule to try. By default, the recommended one."""
    hours: NotRequired[str]
    """The hours in which the moved runs may start, such as 01:00-06:00."""
    runs: NotRequired[int]
    """The number of runs at each time after which the trial is judged."""


class TrialRuns(TypedDict):
    """Outcomes of the runs that were due in one period of a chaos experiment."""

    runs: int
    """Number of runs that succeeded or failed."""
    failed: int
    """Number of runs that failed permanently."""
    missed: int
    """Number of fire times that the cluster did not process in time."""
    skipped: int
    """Number of runs that were skipped or cancelled. They count as failed."""
    unrecorded: int
    """Number of fire times of which there is no record."""
    open: int
    """Number of runs that have not started or not finished."""
    excluded: int
    """Number of fire times that a pause, policy or region placement prevented from running."""
    retried: int
    """Number of runs that needed more than one attempt."""
    late_ms: float
    """99th percentile of how late the runs started, in milliseconds."""


class TrialSchedules(TypedDict):
    """The two schedules that a trial compares."""

    old_schedule: str
    new_schedule: str


class Trigger(TypedDict):
    """A trigger that starts a job for each matching event, or for a batch or sequence of
    events.
    """

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    namespace: str
    job: str
    """The job that the trigger starts. Its request can use event data, such as `${{
    event.data.id }}`.
    """
    event_types: NotRequired[list[str]]
    """The event types to accept, such as com.example.order.*. If empty, all types."""
    filter: NotRequired[str]
    """A CEL expression that selects events, such as event.data.total > 100 && event.source ==
    '/shop'.
    """
    key: NotRequired[str]
    """An expression, such as event.data.customer, that groups events: only those with the same
    value are batched together.
    """
    debounce: NotRequired[str]
    """Wait until no event has arrived for this long, then start one run with all events
    received.
    """
    batch: NotRequired[int]
    """Start a run as soon as this many events have arrived."""
    within: NotRequired[str]
    """Start a run at most this long after the first event, however many events have arrived."""
    throttle: NotRequired[str]
    """The minimum time between two runs. Events that arrive meanwhile start the next run."""
    sequence: NotRequired[list[str]]
    """Start a run once events that match these expressions have arrived in order, in the time
    set by `within`. For example: event.type == 'a', event.type == 'b'.
    """
    without: NotRequired[str]
    """An expression for events that cancel the sequence. If set, the run starts only when
    `within` has elapsed.
    """
    between: NotRequired[str]
    """Start runs only during this time of day, such as 02:00-03:00. Events at other times wait."""
    timezone: NotRequired[str]
    """The IANA time zone of `between`."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The webhook sender that calls this trigger's own URL, /hooks/NAMESPACE/NAME. With token,
    any caller that presents the secret as a bearer token. The trigger then accepts no other
    events.
    """
    secret: NotRequired[str]
    files: NotRequired[str]
    """Watch for new files, such as /data/in/*.csv, in a directory that the nodes' settings
    allow. The trigger then accepts no other events.
    """
    settle: NotRequired[str]
    """How long a file must stay unchanged before it counts as complete, such as 5s. The default
    is a minute.
    """
    connection: NotRequired[str]
    """The connection from which to read messages: Kafka, NATS, RabbitMQ, Redis, MQTT or S3. The
    trigger then accepts no other events.
    """
    topic: NotRequired[str]
    """What to read from the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis), or objects such as bucket/in/*.csv (S3).
    """
    silence: NotRequired[str]
    """Raise an alarm if the trigger receives no event for this long."""
    enabled: NotRequired[bool]
    """Whether the trigger accepts events."""
    description: NotRequired[str]
    """A free-text description."""
    unwatched: bool
    """Whether this node is not allowed to watch the trigger's files."""


class TriggerEvent(TypedDict):
    """An event that a trigger accepted or ignored."""

    at: str
    id: str
    source: str
    type: str
    key: str
    """The correlation key that groups this event with others."""
    execution_id: str
    """The run that the event started. Empty if the event was ignored."""
    state: str
    """The status of the event's run, `waiting` before the run exists, or `left` if the event
    was ignored.
    """
    reason: str
    """Why the trigger ignored the event."""
    event: dict[str, Any]
    """The event itself. Its data is omitted if it is large."""


class TriggerEvents(TypedDict):
    """The latest events of a trigger, newest first."""

    events: list[TriggerEvent]
    total: int


class TriggerRequest(TypedDict):
    """A trigger that starts a job for each matching event, or for a batch or sequence of
    events.
    """

    name: str
    namespace: NotRequired[str]
    job: str
    """The job that the trigger starts. Its request can use event data, such as `${{
    event.data.id }}`.
    """
    event_types: NotRequired[list[str]]
    """The event types to accept, such as com.example.order.*. If empty, all types."""
    filter: NotRequired[str]
    """A CEL expression that selects events, such as event.data.total > 100 && event.source ==
    '/shop'.
    """
    key: NotRequired[str]
    """An expression, such as event.data.customer, that groups events: only those with the same
    value are batched together.
    """
    debounce: NotRequired[str]
    """Wait until no event has arrived for this long, then start one run with all events
    received.
    """
    batch: NotRequired[int]
    """Start a run as soon as this many events have arrived."""
    within: NotRequired[str]
    """Start a run at most this long after the first event, however many events have arrived."""
    throttle: NotRequired[str]
    """The minimum time between two runs. Events that arrive meanwhile start the next run."""
    sequence: NotRequired[list[str]]
    """Start a run once events that match these expressions have arrived in order, in the time
    set by `within`. For example: event.type == 'a', event.type == 'b'.
    """
    without: NotRequired[str]
    """An expression for events that cancel the sequence. If set, the run starts only when
    `within` has elapsed.
    """
    between: NotRequired[str]
    """Start runs only during this time of day, such as 02:00-03:00. Events at other times wait."""
    timezone: NotRequired[str]
    """The IANA time zone of `between`."""
    webhook: NotRequired[
        Literal[""]
        | Literal[
            "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
        ]
    ]
    """The webhook sender that calls this trigger's own URL, /hooks/NAMESPACE/NAME. With token,
    any caller that presents the secret as a bearer token. The trigger then accepts no other
    events.
    """
    secret: NotRequired[str]
    """The secret that signs the webhook, as configured at the sender."""
    files: NotRequired[str]
    """Watch for new files, such as /data/in/*.csv, in a directory that the nodes' settings
    allow. The trigger then accepts no other events.
    """
    settle: NotRequired[str]
    """How long a file must stay unchanged before it counts as complete, such as 5s. The default
    is a minute.
    """
    connection: NotRequired[str]
    """The connection from which to read messages: Kafka, NATS, RabbitMQ, Redis, MQTT or S3. The
    trigger then accepts no other events.
    """
    topic: NotRequired[str]
    """What to read from the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis), or objects such as bucket/in/*.csv (S3).
    """
    silence: NotRequired[str]
    """Raise an alarm if the trigger receives no event for this long."""
    enabled: NotRequired[bool]
    """Whether the trigger accepts events."""
    description: NotRequired[str]
    """A free-text description."""


class TriggerRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """The status of a trigger's event source."""

    trigger: str
    """The trigger, as namespace/name."""
    up: bool | None
    """Whether the trigger's server can be read. Null if the trigger reads from no server."""
    error: str
    """Why the trigger's server cannot be read."""
    lag: int | None
    """Number of messages waiting on the server, if the server reports it."""
    silent: str
    """The trigger's `silence` duration, if no event has arrived for that long."""


class TriggerSources(TypedDict):
    """The status of triggers that read from a server or have stopped receiving events."""

    sources: list[TriggerSource]
    total: int


class TroubleshootRequest(TypedDict):
    """A failure to diagnose, given as a job or just as an error."""

    job_id: NotRequired[str]
    """The failing job, by ID or as namespace/name."""
    error_type: NotRequired[str]
    error_message: NotRequired[str]
    status_code: NotRequired[int]


class ConvertedCapture(TypedDict):
    """A captured request converted to another form, such as a job document."""

    text: str
    document: dict[str, Any] | None
    """The result as a document that can be applied, if the requested form is a document."""
    left_out: list[str]
    """Headers that were omitted because they hold credentials. Add them yourself."""


class UnchangedNamespace(TypedDict):
    """A namespace that an erasure leaves unchanged, since the person had no part in it."""

    namespace: str
    runs: int
    """Number of runs whose output contains the name as a word."""
    held_runs: int
    """How many of those are under a legal hold."""
    unread_logs: int
    """Number of logs that this node lacks or had no time to read, which may contain the name."""


class UnknownField(TypedDict):
    """A field that a policy refers to, but that no object of the policy's type has."""

    field: str
    hint: str


class UnknownKind(TypedDict):
    """A resource kind that only nodes with a newer release understand."""

    name: str
    total: int


class UnsavedChannel(TypedDict):
    """A request to test a notification channel that has not been saved."""

    channel: dict[str, Any]
    """The document that would create the channel."""


class UnsavedRepository(TypedDict):
    """A request to preview the first sync of a repository that has not been saved."""

    repository: dict[str, Any]
    """The document that would create the repository."""


class UnsearchableFile(TypedDict):
    """A stored file that may contain the text, because not all of it can be read."""

    run: str
    job: str
    name: str
    reason: str
    deleted: bool
    """Whether the file is deleted. A redaction deletes it, and an erasure keeps it."""


class UpgradeOrder(TypedDict):
    """Which clusters of the fleet can be upgraded now, and what the others are waiting for."""

    version: str
    next: list[str]
    done: bool
    """Whether all clusters have the new version and have stayed healthy for long enough."""
    clusters: list[ClusterPart]


class UpgradeRequest(TypedDict):
    """A request to upgrade a job to another template version or to other values.

    `resolve` decides which side wins each conflicting field. The key `*` applies to all fields.
    """

    version: NotRequired[str]
    values: NotRequired[dict[str, Any]]
    unset: NotRequired[list[str]]
    """Variables to clear, or to return to their defaults."""
    adopt_edits: NotRequired[bool]
    """Treat a manual edit of a variable's field as that variable's value."""
    dry_run: NotRequired[bool]
    resolve: NotRequired[dict[str, Literal["mine", "theirs"]]]


class UpstreamFile(TypedDict):
    """A file of earlier work, with its `path` in `CHRONOS_UPSTREAM`."""

    path: str
    execution_id: str
    """The run that wrote it."""
    name: str
    """Its name among the files of that run."""
    problem: str | None
    """Why the file was withheld."""


class UpstreamFiles(TypedDict):
    """The files of a run's earlier steps and dependencies, as far as the caller may read them."""

    files: list[UpstreamFile]


class User(TypedDict):
    """A person who can log in. Team membership grants additional roles."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    title: NotRequired[str]
    """The user's full name."""
    email: NotRequired[str]
    """The user's email address."""
    roles: NotRequired[list[str]]
    """The roles granted, such as viewer, developer or a custom role."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the roles apply. If empty, they apply everywhere."""
    certificate: NotRequired[str]
    """A client certificate that authenticates instead of an API key. Identify it by its common
    name, an alternative name (DNS, email, URI) or its SHA-256.
    """
    chat: NotRequired[list[str]]
    """The chat accounts from which the user runs Chronos commands, such as slack:T0123/U0456.
    Chronos replies to unknown chat users with the value to enter here.
    """
    sso_subject: NotRequired[str]
    """The user's ID at the identity provider. If it is empty, the user is bound to the ID that
    first logs in with this name. An administrator's first login needs it.
    """
    sso_binding_version: NotRequired[int]
    """Increase this number to reset the single sign-on binding, so that the next login with
    this name is bound.
    """
    enabled: NotRequired[bool]
    """Whether the user can log in and use their roles."""
    has_password: bool
    """Whether the user is a local account with a password."""
    sso_binding: SsoBinding | None
    """The user's identity provider account. Null until the first SSO login."""


class UserRequest(TypedDict):
    """A person who can log in. Team membership grants additional roles."""

    name: str
    title: NotRequired[str]
    """The user's full name."""
    email: NotRequired[str]
    """The user's email address."""
    roles: NotRequired[list[str]]
    """The roles granted, such as viewer, developer or a custom role."""
    namespaces: NotRequired[list[str]]
    """The namespaces in which the roles apply. If empty, they apply everywhere."""
    certificate: NotRequired[str]
    """A client certificate that authenticates instead of an API key. Identify it by its common
    name, an alternative name (DNS, email, URI) or its SHA-256.
    """
    chat: NotRequired[list[str]]
    """The chat accounts from which the user runs Chronos commands, such as slack:T0123/U0456.
    Chronos replies to unknown chat users with the value to enter here.
    """
    sso_subject: NotRequired[str]
    """The user's ID at the identity provider. If it is empty, the user is bound to the ID that
    first logs in with this name. An administrator's first login needs it.
    """
    sso_binding_version: NotRequired[int]
    """Increase this number to reset the single sign-on binding, so that the next login with
    this name is bound.
    """
    enabled: NotRequired[bool]
    """Whether the user can log in and use their roles."""


class UserRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    """An external secret store. Jobs refer to its secrets as `${secret:VAULT/PATH#FIELD}`."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: NotRequired[str]
    """Why the resource is suspended. Set while its owner lacks a required permission."""
    name: str
    provider: Literal["vault", "aws", "google", "azure", "kubernetes"]
    """The type of secret store. vault: HashiCorp Vault or OpenBao. aws: Secrets Manager.
    google: Secret Manager. azure: Key Vault. kubernetes: Kubernetes Secrets.
    """
    url: NotRequired[str]
    """The vault's URL, such as https://vault.example.com:8200 or https://NAME.vault.azure.net.
    The other providers have a default.
    """
    auth: NotRequired[Literal["token", "approle", "kubernetes", "node"]]
    """The authentication method. approle (vault): username is the role ID and password the
    secret ID. kubernetes (vault, aws): username is the role, or its ARN for aws, and
    password is a service account token. node (aws, google, azure): the node's own cloud
    identity; username may be the ARN of a role to assume (aws) or a client ID (azure).
    """
    username: NotRequired[str]
    """The login identity: a role (vault), an access key ID (aws) or a client ID (azure)."""
    password: NotRequired[str]
    session_token: NotRequired[str]
    mount: NotRequired[str]
    """The mount path of the authentication method (vault), if it differs from the method's
    name.
    """
    vault_namespace: NotRequired[str]
    """The namespace within HashiCorp Vault or OpenBao, such as admin."""
    region: NotRequired[str]
    """The AWS region of the secret store, such as eu-west-1."""
    project: NotRequired[str]
    """The Google Cloud project that contains the secrets."""
    ca: NotRequired[str]
    """Additional trusted certificate authorities, as PEM."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs may use the vault's secrets, or * for all."""
    hosts: NotRequired[list[str]]
    """The hosts to which the vault's secrets may be sent, in the same format as for a secret.
    If empty, any host.
    """
    refresh: NotRequired[str]
    """How long a value is cached before it is fetched from the vault again."""
    keep: NotRequired[str]
    """How much longer a cached value is used while the vault is not responding."""
    description: NotRequired[str]
    """A description of the vault."""


class VaultTestResult(TypedDict):
    """The result of testing one node's access to a secret vault."""

    vault: str
    node: str
    took_ms: float
    error: str
    """Why the node cannot use the vault. Empty if the login succeeded."""


class VaultTestResults(TypedDict):
    """The test results of all vaults that the caller may see, sorted by name."""

    vaults: list[VaultTestResult]


class VaultRequest(TypedDict):
    """An external secret store. Jobs refer to its secrets as `${secret:VAULT/PATH#FIELD}`."""

    name: str
    provider: Literal["vault", "aws", "google", "azure", "kubernetes"]
    """The type of secret store. vault: HashiCorp Vault or OpenBao. aws: Secrets Manager.
    google: Secret Manager. azure: Key Vault. kubernetes: Kubernetes Secrets.
    """
    url: NotRequired[str]
    """The vault's URL, such as https://vault.example.com:8200 or https://NAME.vault.azure.net.
    The other providers have a default.
    """
    auth: NotRequired[Literal["token", "approle", "kubernetes", "node"]]
    """The authentication method. approle (vault): username is the role ID and password the
    secret ID. kubernetes (vault, aws): username is the role, or its ARN for aws, and
    password is a service account token. node (aws, google, azure): the node's own cloud
    identity; username may be the ARN of a role to assume (aws) or a client ID (azure).
    """
    username: NotRequired[str]
    """The login identity: a role (vault), an access key ID (aws) or a client ID (azure)."""
    password: NotRequired[str]
    """The login credential: a token (vault, kubernetes), a secret access key (aws), a client
    secret (azure) or a service account JSON key (google). ${file:/path} or ${env:NAME} reads
    it on the sending node. Write-only.
    """
    session_token: NotRequired[str]
    """The session token of a temporary access key (aws). Write-only."""
    mount: NotRequired[str]
    """The mount path of the authentication method (vault), if it differs from the method's
    name.
    """
    vault_namespace: NotRequired[str]
    """The namespace within HashiCorp Vault or OpenBao, such as admin."""
    region: NotRequired[str]
    """The AWS region of the secret store, such as eu-west-1."""
    project: NotRequired[str]
    """The Google Cloud project that contains the secrets."""
    ca: NotRequired[str]
    """Additional trusted certificate authorities, as PEM."""
    namespaces: NotRequired[list[str]]
    """The namespaces whose jobs may use the vault's secrets, or * for all."""
    hosts: NotRequired[list[str]]
    """The hosts to which the vault's secrets may be sent, in the same format as for a secret.
    If empty, any host.
    """
    refresh: NotRequired[str]
    """How long a value is cached before it is fetched from the vault again."""
    keep: NotRequired[str]
    """How much longer a cached value is used while the vault is not responding."""
    description: NotRequired[str]
    """A description of the vault."""


class VaultRequestPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    provider: NotRequired[Literal["vault", "aws", "google", "azure", "kubernetes"] | None]
    url: NotRequired[str | None]
    auth: NotRequired[Literal["token", "approle", "kubernetes", "node"] | None]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    session_token: NotRequired[str | None]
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
    """A summary of how many of a job's runs were outside the expected range."""

    unusual: int
    """Number of runs outside the expected range."""
    latest: int
    """Number of consecutive most recent runs that were outside the expected range."""
    words: str
    """A summary of the verdict."""


class Violation(TypedDict):
    """A policy rule that a job or resource violates."""

    policy_id: str
    policy_name: str
    rule_name: str
    message: str
    severity: Literal["error", "warning", "info"]
    field: str
    actual_value: Any


class Webhook(TypedDict):
    """The HTTP request that a job sends."""

    url: str
    """The URL to call."""
    method: NotRequired[Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"]]
    """The HTTP method."""
    headers: NotRequired[dict[str, str]]
    """The request headers."""
    body: NotRequired[str]
    """The request body."""
    auth: NotRequired[WebhookAuth | None]
    """The credentials to send."""
    success_codes: NotRequired[list[int | str]]
    """Status codes and ranges that count as success, such as "200-204". Defaults to "200-299"."""
    status_url: NotRequired[str]
    """For the effect_once guarantee, a URL that contains {execution_id}. It must return 2xx if
    the target has seen that run, and 404 or 410 if not.
    """
    cloudevent: NotRequired[dict[str, str] | None]
    """Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, or
    mode (binary or structured). Setting any of them turns this on.
    """
    connection: NotRequired[str]
    """Connection that provides the server address and credentials. If set, url is a path on
    that server.
    """
    retry_codes: NotRequired[list[int | str]]
    """Status codes and ranges that cause a retry. By default, those that may be temporary do."""
    follow_redirects: NotRequired[bool | None]
    """Whether to follow HTTP redirects. Null uses the node's setting."""
    signing_keys: NotRequired[list[str]]
    """Secrets used to sign each request (Standard Webhooks), each as ${secret:NAME}."""
    accepted: NotRequired[Acceptance | None]
    """If set, a 202 response means that the target has not finished yet."""
    whole_response: NotRequired[bool | None]
    """Whether the response must end within the timeout. With false, only its start is read.
    With null, it must end unless it answers a GET, declares no length and exceeds 1 MiB.
    """


class WebhookAuth(TypedDict):
    """Credentials for a job's HTTP request.

    Secrets are returned as "***". Writing "***" keeps the stored value.
    """

    type: Literal["basic", "bearer", "api_key"]
    """The authentication method."""
    username: NotRequired[str]
    """The user name, for `basic`."""
    password: NotRequired[str]
    """The password, for `basic`."""
    token: NotRequired[str]
    """The token, for `bearer`."""
    api_key: NotRequired[str]
    """The key, for `api_key`."""
    header: NotRequired[str]
    """The header in which `api_key` is sent."""


class WebhookAuthPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    type: NotRequired[Literal["basic", "bearer", "api_key"] | None]
    username: NotRequired[str | None]
    password: NotRequired[str | None]
    token: NotRequired[str | None]
    api_key: NotRequired[str | None]
    header: NotRequired[str | None]


class WebhookPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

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
    whole_response: NotRequired[bool | None]


class WeekHour(TypedDict):
    """Statistics of a job's runs that were due in one hour of the week.

    Hours are in the job's time zone, and weekday 0 is Monday.
    """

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
    """A simulation of a job's last 30 days with the recommended schedule.

    `gone` and `added` list the fire times that would be removed and added.
    """

    job_id: str
    since: str
    until: str
    why: str
    today: Outlook
    suggested: Outlook | None
    gone: list[str]
    """The fire times that the change removes."""
    added: list[str]


Where = TypedDict(
    "Where",
    {
        "except": "NotRequired[list[str] | None]",
        "namespaces": "NotRequired[list[str] | None]",
        "everywhere": "NotRequired[bool | None]",
    },
)
"""The scope of a permission: the listed `namespaces`, or `everywhere` with exceptions."""


class WhoAmI(TypedDict):
    """The authenticated caller and their permissions."""

    name: str
    home_namespace: NotRequired[str]
    """The namespace that clients use if none is given: the caller's only one, or `default`."""
    timezone: str
    """The time zone of a new job that names none."""
    permissions: dict[str, Where]


class WhoCan(TypedDict):
    """The users and API keys that have a permission."""

    users: list[str]
    keys: list[str]


class Why(TypedDict):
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
    """The outcome of the fire time with its repeats: open, succeeded, failed, missed or
    skipped.
    """
    facts: list[WhyFact]
    before: str | None
    after: str | None


class WhyFact(TypedDict):
    """A recorded event, with its time, that helps explain why a job did or did not run."""

    at: str
    summary: str
    """A summary in plain English."""


class Work(TypedDict):
    """A fire time, manual start or event, with its outcome after all repeats."""

    work: str
    job_id: str
    job: str
    """The job as namespace/name; empty if it was deleted."""
    scheduled_time: str
    date: str
    """The first day of the period that the job `covers`, or else the date of `scheduled_time`
    in its time zone. Commands get it as `CHRONOS_DATE`.
    """
    timezone: str
    kind: Literal["fire_time", "request", "step"]
    fire_time: str
    """The original time, which differs from `scheduled_time` if a calendar or trial moved it."""
    fires: int
    """1, or the fire times that remain of a long range that ends at `last_fire_time`."""
    last_fire_time: str | None
    outcome: Literal["open", "succeeded", "failed", "missed", "skipped"]
    execution_id: str
    """The run that decided the outcome, or that is open."""
    is_repeated: bool
    is_out_of_date: bool
    """Whether the work succeeded, but is marked wrong, lost a file or used a replaced result."""
    reason: str
    completed_at: str | None


class WorkCell(TypedDict):
    """A job's work on one day."""

    state: (
        Literal[
            "failed", "missed", "out_of_date", "open", "queued", "skipped", "repaired", "succeeded"
        ]
        | None
    )
    """The worst state; null without work. `queued` work waits for its turn in a repair, and
    `repaired` work succeeded in a repeat or a backfill, or was marked as done. `out_of_date`
    work succeeded, but was marked as wrong or was built on a result that has been replaced.
    """
    counts: dict[str, int]
    """The number of pieces of work in each state, worst first."""


class WorkGrid(TypedDict):
    """Jobs by days. Chains come first, each in the order of its dependencies."""

    days: list[str]
    jobs: list[WorkRow]
    cells: list[WorkCell]
    """Each distinct cell, once."""
    total: int
    """The number of matching jobs, including those beyond `limit`."""
    unchecked_jobs: list[str]
    """Jobs whose chain has too much work between its repeats to find what is out of date."""


class WorkList(TypedDict):
    """Pieces of work, newest first."""

    work: list[Work]
    more: bool
    unchecked_jobs: list[str]
    """Jobs whose chain has too much work between its repeats to find what is out of date."""


class WorkRow(TypedDict):
    """A job's row in the grid."""

    job_id: str
    job: str
    timezone: str
    chain: int
    """The same for all jobs that dependencies connect."""
    depth: int
    """The length of the longest path of upstream jobs in the grid."""
    cells: list[int]
    """For each day, an index into the grid's `cells`."""


class WorkSelection(TypedDict):
    """A job's work on one day, or at one time."""

    job: str
    at: str
    """The work's `date`, or its `scheduled_time`."""
    through: NotRequired[str]
    """The last date or time, if the selection is longer."""


class WorkToSchedule(TypedDict):
    """A natural-language description of a task that needs a schedule."""

    description: str
    """What the job does, such as: nightly backup of the orders database."""
    timezone: NotRequired[str]


class Worker(TypedDict):
    """A worker: a machine that runs commands for the cluster."""

    name: str
    labels: dict[str, str]
    state: Literal["ready", "silent"]
    """`silent` means that the worker has not been heard from for 30 seconds, and its attempts
    are considered lost.
    """
    version: str
    slots: int
    """Number of commands that the worker can run concurrently."""
    running: int
    """Number of commands that the worker is running, including those you may not see."""
    runs: list[WorkerRun]
    """The first of the worker's current runs that you are allowed to see."""
    since: str | None
    last_seen: str | None
    users: NotRequired[list[str]]
    """Whom commands may run as. This and the following are empty until its first claim."""
    modes: NotRequired[list[str]]
    timezone: NotRequired[str]
    booted_at: NotRequired[str | None]
    boot_id: NotRequired[str]


class WorkerResult(TypedDict):
    """The result on one worker of a workflow step that has `every_worker` set."""

    worker: str
    status: (
        Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]
        | Literal["reused"]
    )
    execution_id: str
    error: str
    output: str
    """The last 1,000 characters of the output. The step's execution has the full log."""


class WorkerRun(TypedDict):
    """A run that a worker is currently executing."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    started_at: str | None


class Workers(TypedDict):
    """All workers sorted by name, and the runs that no available worker can take."""

    workers: list[Worker]
    missing: list[MissingWorker]


class Workflow(TypedDict):
    """A workflow stored in the cluster."""

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: str
    """The job's schedule, or that of its upstream."""
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program
    or workflow.
    """
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: dict[str, Any]
    """The inputs that were written as a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""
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
    health: NotRequired[
        Literal["healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"]
    ]
    """The job's current state."""
    paused: NotRequired[Pause | None]
    canary: NotRequired[Trial | None]
    ping: NotRequired[str | None]
    """The ping URL of a heartbeat job. Null unless you may run or edit the job."""
    waited_for_by: NotRequired[list[str]]
    """The jobs that depend on this job."""
    suspended_reason: NotRequired[str]
    """Why the job is suspended. Set while its owner lacks a required permission."""
    needs_review: NotRequired[bool]
    """Set while this version waits for another user's approval. Until then, it does not run."""
    authored_by: NotRequired[list[str]]
    """The users whose changes wait for approval."""
    approved_by: NotRequired[str]
    """The user who approved the job's current definition."""
    kind: NotRequired[Literal["workflow"]]
    declared_inputs: NotRequired[list[DeclaredInput]]
    """The inputs that were written as a list of declarations."""
    variables: dict[str, Any]
    nodes: dict[str, dict[str, Any]]
    edges: list[Edge]
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    after `complete` edges, for at most this long.
    """
    outputs: NotRequired[dict[str, Any]]
    """The outputs of a workflow run, by name. Strings may contain expressions over its steps.
    Numbers become metrics.
    """
    source: str


class WorkflowDocument(TypedDict):
    """The user-editable fields of a workflow: its steps, their order, and job settings."""

    name: str
    """The job's name, unique within its namespace."""
    namespace: NotRequired[str]
    """The namespace that the job belongs to."""
    renamed_from: NotRequired[str]
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: NotRequired[str]
    """A free-text description."""
    schedule: NotRequired[str]
    """Schedule of the workflow, in the same format as a job's. By default it only runs
    manually.
    """
    timezone: NotRequired[str]
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"]]
    """The cron dialect in which the schedule is written."""
    dst: NotRequired[Literal["debian", "skip", "shift", "both"]]
    """How to handle fire times affected by a daylight saving time change."""
    starts_at: NotRequired[str | None]
    """The job does not fire before this time (RFC 3339)."""
    ends_at: NotRequired[str | None]
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: NotRequired[str]
    """Name of the business calendar that the job follows."""
    on_closed: NotRequired[Literal["skip", "next", "previous"]]
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or
    moved to the next or previous open time.
    """
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    """The period that a run works on, in the job's time zone. Each period gets one scheduled
    run. `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: NotRequired[bool]
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: NotRequired[bool]
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: NotRequired[bool]
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: NotRequired[CodeReference]
    """The files and packages with which the job's commands run. In a file, write the path of
    their folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: NotRequired[bool]
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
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
    dispatch: NotRequired[Dispatch | None]
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: NotRequired[str]
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags
    instead.
    """
    values: NotRequired[dict[str, Any]]
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: NotRequired[RetryPolicy]
    """How failed attempts are retried."""
    timeout: NotRequired[str]
    """Timeout for the whole workflow run, including delays and approvals."""
    concurrency: NotRequired[Literal["allow", "forbid", "replace", "queue"]]
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid:
    it is skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: NotRequired[Literal["at_least_once", "at_most_once", "effect_once"]]
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is
    repeated. at_most_once: the run ends as unknown. effect_once: it is repeated only if
    `webhook.status_url` reports that the target has not seen it.
    """
    missed_run_policy: NotRequired[Literal["ignore", "execute_one", "execute_all"]]
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_window: NotRequired[str | None]
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: NotRequired[dict[str, str]]
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: NotRequired[list[str]]
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: NotRequired[Literal["wait", "skip"]]
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: NotRequired[Literal["keep", "delete"]]
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"]]
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any]]
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: NotRequired[dict[str, dict[str, Any]]]
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: NotRequired[int]
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: NotRequired[str]
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: NotRequired[dict[str, str | MetricEntry]]
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`.
    """
    as_cron: NotRequired[bool]
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy`
    while its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may
    end at a guard. By default it does, unless a label other than `host` selects a pool of
    workers.
    """
    mail_output: NotRequired[bool | str]
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: NotRequired[str]
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: NotRequired[bool]
    """Whether the log of a shell command tells standard error from standard output. Lines that
    it writes to both at the same moment can then change places.
    """
    keep_log: NotRequired[bool]
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: NotRequired[Dependencies | None]
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names
    is also accepted.
    """
    region_config: NotRequired[RegionConfig | None]
    """The regions in which the job may run, if several clusters share jobs."""
    window: NotRequired[str]
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: NotRequired[Literal["drawn", "fixed"]]
    """When in its window the job starts: at a random moment for each fire time (drawn), or at
    the fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: NotRequired[bool]
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""
    kind: NotRequired[Literal["workflow"]]
    variables: NotRequired[dict[str, Any]]
    """Variables that are available to all steps."""
    nodes: dict[str, dict[str, Any]]
    edges: NotRequired[list[Edge | str]]
    """The order of the steps. An edge can also be written as text, such as: extract -> load:
    failure.
    """
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    after `complete` edges, for at most this long.
    """
    outputs: NotRequired[dict[str, Any]]
    """The outputs of a workflow run, by name. Strings may contain expressions over its steps.
    Numbers become metrics.
    """
    source: NotRequired[str]
    """The workflow's source text including comments, as saved by the editor."""


class WorkflowDocumentPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    name: NotRequired[str | None]
    namespace: NotRequired[str | None]
    renamed_from: NotRequired[str | None]
    description: NotRequired[str | None]
    schedule: NotRequired[str | None]
    timezone: NotRequired[str | None]
    dialect: NotRequired[Literal["debian", "quartz", "robfig", "kubernetes", "aws"] | None]
    dst: NotRequired[Literal["debian", "skip", "shift", "both"] | None]
    starts_at: NotRequired[str | None]
    ends_at: NotRequired[str | None]
    calendar: NotRequired[str | None]
    on_closed: NotRequired[Literal["skip", "next", "previous"] | None]
    covers: NotRequired[
        Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"] | None
    ]
    follows_upstream: NotRequired[bool | None]
    inherits_covers: NotRequired[bool | None]
    latest_only: NotRequired[bool | None]
    code: NotRequired[CodeReferencePatch | None]
    fresh: NotRequired[bool | None]
    command: NotRequired[str | dict[str, Any] | None]
    host: NotRequired[str | None]
    image: NotRequired[str | None]
    container: NotRequired[str | dict[str, Any] | None]
    kubernetes: NotRequired[str | dict[str, Any] | None]
    url: NotRequired[str | None]
    webhook: NotRequired[WebhookPatch | None]
    dispatch: NotRequired[DispatchPatch | None]
    template: NotRequired[str | None]
    values: NotRequired[dict[str, Any] | None]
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
    anomaly_sensitivity: NotRequired[Literal["off", "low", "normal", "high"] | None]
    inputs: NotRequired[list[DeclaredInput] | dict[str, Any] | None]
    schedule_inputs: NotRequired[dict[str, dict[str, Any] | None] | None]
    pause_after_failures: NotRequired[int | None]
    success_condition: NotRequired[str | None]
    metrics: NotRequired[dict[str, str | MetricEntry | None] | None]
    as_cron: NotRequired[bool | None]
    mail_output: NotRequired[bool | str | None]
    schedule_seed: NotRequired[str | None]
    separate_streams: NotRequired[bool | None]
    keep_log: NotRequired[bool | None]
    dependencies: NotRequired[DependenciesPatch | None]
    region_config: NotRequired[RegionConfigPatch | None]
    window: NotRequired[str | None]
    window_start: NotRequired[Literal["drawn", "fixed"] | None]
    enabled: NotRequired[bool | None]
    kind: NotRequired[Literal["workflow"] | None]
    variables: NotRequired[dict[str, Any] | None]
    nodes: NotRequired[dict[str, dict[str, Any] | None] | None]
    edges: NotRequired[list[Edge | str] | None]
    cleanup_timeout: NotRequired[str | None]
    outputs: NotRequired[dict[str, Any] | None]
    source: NotRequired[str | None]


class WorkflowPlan(TypedDict):
    """The predicted timing of a workflow run, based on typical step durations."""

    begins: str
    ends: str
    critical: list[str]
    """The critical path: the steps that determine the end time, in order."""
    unknown: list[str]
    """Steps with no recent successful run, assumed to take no time."""
    steps: dict[str, StepPlan]
    by: str | None
    quicker: DeadlineOptions | None
    """How the run could meet the requested deadline. Null if no deadline was given."""
    warnings: NotRequired[list[str]]
    """The pauses, policies and dependencies that will block the run or a step. The predicted
    times ignore them.
    """


class WorkflowRun(TypedDict):
    """A run of a workflow. It is also available as an ordinary execution."""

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
    cause_line: NotRequired[str]
    """The line that explains a failure. It is that of the step that failed."""
    replay_of: str
    resumed_as: NotRequired[list[Resume]]
    """The runs that resumed this one, oldest first. Omitted in lists of runs."""
    cleaning_up: NotRequired[str]
    """Why an unfinished run is now running only its cleanup steps."""
    inputs: NotRequired[dict[str, Any]]
    node_states: NotRequired[dict[str, NodeState]]
    step_runs: NotRequired[list[StepRun]]
    """The runs of the steps, in the order in which they started. Only set if requested."""


class WorkflowRuns(TypedDict):
    """A page of workflow runs, newest first."""

    runs: list[WorkflowRun]
    total: int
    next_cursor: str | None


class WorkflowSteps(TypedDict):
    """A workflow's definition: its steps and the edges between them."""

    inputs: NotRequired[dict[str, Any]]
    """The inputs that a workflow run accepts, with their default values."""
    variables: NotRequired[dict[str, Any]]
    """Values that are available to all steps of the workflow."""
    nodes: dict[str, dict[str, Any]]
    """The workflow's steps, by ID."""
    edges: NotRequired[list[Edge]]
    """The dependencies between steps. An edge can also be written as "extract -> load" or "load
    -> report: failure".
    """
    cleanup_timeout: NotRequired[str]
    """If set, a run that is cancelled or times out first runs its compensations and the steps
    after `complete` edges, for at most this long.
    """
    outputs: NotRequired[dict[str, Any]]
    """The outputs of a workflow run, by name. Strings may contain expressions over its steps.
    Numbers become metrics.
    """
    source: NotRequired[str]
    """The workflow's source text with comments, as saved by an editor."""


class WorkflowStepsPatch(TypedDict):
    """The fields to change. A null value resets a field to its default (RFC 7396)."""

    inputs: NotRequired[dict[str, Any] | None]
    variables: NotRequired[dict[str, Any] | None]
    nodes: NotRequired[dict[str, dict[str, Any] | None] | None]
    edges: NotRequired[list[Edge] | None]
    cleanup_timeout: NotRequired[str | None]
    outputs: NotRequired[dict[str, Any] | None]
    source: NotRequired[str | None]


class Workflows(TypedDict):
    """A page of workflows."""

    workflows: list[Workflow]
    total: int


class WorkingConnection(TypedDict):
    """Confirmation that a node connected and logged in to a connection's server."""

    connection: str
    node: str
    took_ms: float
    warning: NotRequired[str]
    """A warning, set if the login to the server could not be checked."""


class WorkingFolder(TypedDict):
    """The files that a job's next run finds beside its code, and the code's deleted files."""

    files: list[FolderFile]
    deleted: list[str]


class WrittenReports(TypedDict):
    """Reports generated by jobs, newest first.

    Download one with `GET /executions/{execution_id}/report`.
    """

    reports: list[dict[str, Any]]
    total: int
    next_cursor: str | None

"""Definitions of the history tables, with the type, unit and meaning of every column.

The DDL is in the SQL migrations, and a test checks that the two agree. The SQL console and the
schema reference show these descriptions.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import pyarrow as pa

TIMESTAMPTZ: Final = "TIMESTAMP WITH TIME ZONE"


@dataclass(frozen=True, slots=True)
class Column:
    """A history column: its name, DuckDB type, and a description with unit and time zone."""

    name: str
    type: str
    description: str


@dataclass(frozen=True, slots=True)
class Table:
    """A history table or view that users' SQL queries can rely on."""

    name: str
    description: str
    columns: tuple[Column, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the table's columns, in order."""
        return tuple(column.name for column in self.columns)

    @property
    def arrow(self) -> pa.Schema:
        """The Arrow schema for a batch of the table's rows."""
        return _arrow_schema(self.columns)


@cache
def _arrow_schema(columns: tuple[Column, ...]) -> pa.Schema:
    import pyarrow as pa  # large, and not needed by an empty node

    types = {
        "VARCHAR": pa.string(),
        "JSON": pa.string(),
        "BIGINT": pa.int64(),
        "INTEGER": pa.int32(),
        "DOUBLE": pa.float64(),
        "BOOLEAN": pa.bool_(),
        "TIMESTAMP": pa.timestamp("us"),
        TIMESTAMPTZ: pa.timestamp("us", "UTC"),
        "DATE": pa.date32(),
    }
    return pa.schema([(column.name, types[column.type]) for column in columns])


_RAFT: Final = (
    Column("raft_index", "BIGINT", "Index of the Raft log entry that produced the row"),
    Column("raft_pos", "INTEGER", "Position of the row within its log entry, from 0"),
    Column("recorded_at", "TIMESTAMP", "Time of the log entry, UTC"),
)

EXECUTIONS: Final = Table(
    "executions",
    "One row per finished run, and one per range of skipped fire times",
    (
        *_RAFT,
        Column("id", "VARCHAR", "ID of the run; the Idempotency-Key that the target received"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("job_name", "VARCHAR", "Name of the job in the version that was run"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column(
            "job_version",
            "INTEGER",
            "Version of the job that sent the latest attempt; 0 if imported",
        ),
        Column("status", "VARCHAR", "Run status: success, failed, skipped, cancelled or unknown"),
        Column(
            "reason",
            "VARCHAR",
            "Why the run was skipped or did not succeed, and what it waited for",
        ),
        Column(
            "trigger",
            "VARCHAR",
            "What started the run: schedule, manual, replay, event, workflow or backfill",
        ),
        Column(
            "scheduled_time", "TIMESTAMP", "Fire time, UTC; the first one if a range was skipped"
        ),
        Column("scheduled_until", "TIMESTAMP", "Last fire time of a skipped range, UTC"),
        Column("started_at", "TIMESTAMP", "Start of the first attempt, UTC; null if none started"),
        Column("completed_at", "TIMESTAMP", "When the run reached its final status, UTC"),
        Column(
            "duration_ms", "DOUBLE", "Time from started_at to completed_at in ms, including retries"
        ),
        Column(
            "lateness_ms",
            "DOUBLE",
            "Delay in ms until started_at, counted from scheduled_time, from the random "
            "start chosen in the window, or from the end of the jobs that the run waited "
            "for",
        ),
        Column("attempts", "INTEGER", "Number of attempts made, including lost ones"),
        Column(
            "status_code", "INTEGER", "HTTP status of the last attempt; 0 if there was no response"
        ),
        Column("response", "VARCHAR", "Response body of the last attempt, truncated"),
        Column("error", "VARCHAR", "Error of the last attempt; empty if none"),
        Column("node_id", "VARCHAR", "Node of the last attempt; import:<label> if imported"),
        Column("replay_of", "VARCHAR", "ID of the run that this one replays; empty if none"),
        Column("url", "VARCHAR", "URL of the job's target, with secrets redacted"),
        Column("method", "VARCHAR", "HTTP method, or the verb of another protocol, such as RUN"),
        Column("tags", "JSON", "Tags of the job, as an object of strings"),
        Column("fires", "INTEGER", "Number of fire times; more than 1 only for a skipped range"),
        Column("failure_cause", "VARCHAR", "Why the run failed, as in runs.cause"),
        Column(
            "cause_line", "VARCHAR", "The original text of the cause, such as a line of the log"
        ),
        Column("cpu_ms", "DOUBLE", "CPU time of the last attempt in ms; null if not measured"),
        Column(
            "peak_memory_bytes", "BIGINT", "Peak memory of the last attempt; null if not measured"
        ),
        Column("warnings", "JSON", "Warnings of the last attempt, as a list; null if it has none"),
        Column(
            "run_outcome",
            "VARCHAR",
            "Outcome of the run; null in older rows, so prefer runs.outcome",
        ),
        Column(
            "reason_code",
            "VARCHAR",
            "Why it was skipped or cancelled, as a code; null in older rows",
        ),
        Column(
            "work_key", "VARCHAR", "Work of a repeat or step, or the lost work before a manual run"
        ),
        Column(
            "decides_work",
            "BOOLEAN",
            "Whether its outcome became that of its work; see the view work",
        ),
        Column(
            "fire_times",
            "JSON",
            "Pairs of fire time and original time in microseconds, if moved or a short range",
        ),
    ),
)

ATTEMPTS: Final = Table(
    "attempts",
    "One row per finished attempt",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "ID of the run"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("job_name", "VARCHAR", "Name of the job in the version that was sent"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("attempt", "INTEGER", "Number of the attempt, from 1"),
        Column(
            "outcome", "VARCHAR", "Attempt outcome: success, failed, timeout, cancelled or lost"
        ),
        Column("node_id", "VARCHAR", "Node that made the attempt"),
        Column("started_at", "TIMESTAMP", "Start of the attempt, UTC; null if unknown"),
        Column("completed_at", "TIMESTAMP", "End of the attempt, UTC"),
        Column("duration_ms", "DOUBLE", "Time from started_at to completed_at in ms"),
        Column("status_code", "INTEGER", "HTTP status; 0 if there was no response"),
        Column("error", "VARCHAR", "Error message of the attempt; empty if none"),
        Column("response", "VARCHAR", "Response body, truncated"),
        Column("trace", "JSON", "Steps as [kind, offset in us, detail]; see the steps table"),
    ),
)

JOB_VERSIONS: Final = Table(
    "job_versions",
    "One row per change to a job. Only creating or updating it produces a new version",
    (
        *_RAFT,
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("job_name", "VARCHAR", "Name of the job after the change"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("version", "INTEGER", "Version of the job after the change, from 1"),
        Column(
            "change", "VARCHAR", "Type of change: created, updated, enabled, disabled or deleted"
        ),
        Column("changed_by", "VARCHAR", "User or API key that made the change"),
        Column("comment", "VARCHAR", "Comment given with the change; often empty"),
        Column("config", "JSON", "The job's document after the change, with secrets redacted"),
    ),
)

AUDIT: Final = Table(
    "audit",
    "One row per user command (accepted or rejected), request refused before it became a "
    "command, use of a secret, time reset by the leader, and signed audit head",
    (
        *_RAFT,
        Column("actor", "VARCHAR", "User or API key that made the request"),
        Column("action", "VARCHAR", "Name of the action, such as create_jobs or update_job"),
        Column("target", "VARCHAR", "Subject of the action, such as a job or a run"),
        Column("outcome", "VARCHAR", "Whether the action was accepted or rejected"),
        Column("detail", "JSON", "Result of the action, or the code and message of the rejection"),
        Column(
            "namespace", "VARCHAR", "Namespace of the action; empty unless there is exactly one"
        ),
        Column("ip_address", "VARCHAR", "IP address that the request came from"),
        Column("times", "INTEGER", "Number of identical requests that the row counts"),
        Column("changes", "JSON", "Changed fields as {of, field, before, after}, secrets redacted"),
        Column("person", "VARCHAR", "Pseudonym of the actor in the audit proof"),
        Column(
            "who_salt",
            "VARCHAR",
            "Salt that hides the actor and address in the proof; after erasure, '=' followed by "
            "their hash",
        ),
        Column(
            "what_salt",
            "VARCHAR",
            "Salt that hides the target, detail and changes in the proof; after erasure, '=' "
            "followed by their hash",
        ),
        Column(
            "logged_at",
            "TIMESTAMP",
            "Original time of the log entry, if the log's time was corrected",
        ),
    ),
)

FINDINGS: Final = Table(
    "findings",
    "One row per change to an anomaly (reported, extended or changed state); the last "
    "row is current",
    (
        *_RAFT,
        Column("id", "VARCHAR", "ID of the anomaly"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("job_name", "VARCHAR", "Name of the job"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("detector", "VARCHAR", "Detector that found the anomaly"),
        Column("signal", "VARCHAR", "Unusual signal: duration, failures, cadence, metric or mixed"),
        Column("state", "VARCHAR", "Anomaly state: open, acknowledged, muted or resolved"),
        Column("first_at", "TIMESTAMP", "Fire time of the first unusual run, UTC"),
        Column("last_at", "TIMESTAMP", "Fire time of the latest unusual run, UTC"),
        Column("runs", "INTEGER", "Number of runs outside the expected range"),
        Column(
            "score",
            "DOUBLE",
            "Distance of the worst run in half-widths of the expected range; 1 is its edge",
        ),
        Column("value", "DOUBLE", "Measured value of the worst run, in unit"),
        Column("low", "DOUBLE", "Lower end of the expected range at that run, in unit"),
        Column("high", "DOUBLE", "Upper end of the expected range at that run, in unit"),
        Column("unit", "VARCHAR", "Unit of value, low and high"),
        Column("execution_id", "VARCHAR", "ID of the worst run"),
        Column("evidence", "VARCHAR", "Text description of the anomaly"),
        Column("changed_by", "VARCHAR", "User who last changed the state; empty if none"),
        Column("note", "VARCHAR", "Note given with the last state change"),
        Column("metric", "VARCHAR", "Name of the unusual metric; NULL for other signals"),
    ),
)

REPLAY_CHANGES: Final = Table(
    "replay_changes",
    "One row per replay that was started with a modified request, including unfinished ones",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "ID of the replay"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("replay_of", "VARCHAR", "ID of the run that it replays"),
        Column(
            "change", "JSON", "How the replay's request differs from the job's, secrets redacted"
        ),
    ),
)

RESOURCE_VERSIONS: Final = Table(
    "resource_versions",
    "One row per change to a resource other than a job: secrets, channels, alert rules, roles, ...",
    (
        *_RAFT,
        Column("kind", "VARCHAR", "Resource kind: secret, channel, rule, ..."),
        Column("namespace", "VARCHAR", "Namespace; empty for a cluster-wide resource"),
        Column("name", "VARCHAR", "Resource name, unique within its kind and namespace"),
        Column(
            "version",
            "INTEGER",
            "Version after the change; restarts at 1 if the resource is recreated",
        ),
        Column("change", "VARCHAR", "Type of change: created, updated or deleted"),
        Column("changed_by", "VARCHAR", "User or API key that made the change"),
        Column("comment", "VARCHAR", "Comment given with the change; often empty"),
        Column("fields", "JSON", "Names of the fields that differ from the previous version"),
        Column(
            "config", "JSON", "The document after the change, without defaults; secrets redacted"
        ),
        Column(
            "former_job_name",
            "VARCHAR",
            "Earlier name of the job whose rename or move caused the change; otherwise NULL",
        ),
    ),
)

INCIDENTS: Final = Table(
    "incidents",
    "One row per incident event: it was opened, a notification was sent, or it was "
    "acknowledged or resolved",
    (
        *_RAFT,
        Column("id", "VARCHAR", "ID of the incident"),
        Column(
            "kind",
            "VARCHAR",
            "Incident kind: failed, missed, not_done, long, budget, finding, forecast, "
            "alarm or experiment",
        ),
        Column(
            "change",
            "VARCHAR",
            "What happened: opened, reopened, delivered, undelivered, acknowledged, snoozed or "
            "resolved",
        ),
        Column("happened_at", "TIMESTAMP", "When it happened, UTC"),
        Column("title", "VARCHAR", "Title of the incident"),
        Column("cause", "VARCHAR", "Cause of the incident, as far as it was known"),
        Column(
            "namespace", "VARCHAR", "Namespace of the incident's jobs; empty if they have several"
        ),
        Column("jobs", "JSON", "The first few affected jobs, as namespace/name"),
        Column("jobs_total", "INTEGER", "Total number of affected jobs"),
        Column("execution_id", "VARCHAR", "ID of the latest affected run"),
        Column(
            "channel", "VARCHAR", "Notified channel, as namespace/name; empty for other changes"
        ),
        Column(
            "message",
            "VARCHAR",
            "Notification type: opened, updated, reminder, escalated or resolved",
        ),
        Column("attempts", "INTEGER", "Number of attempts to deliver the notification"),
        Column("error", "VARCHAR", "Why the last delivery attempt failed"),
        Column(
            "changed_by",
            "VARCHAR",
            "User who acknowledged or resolved it; empty if it ended by itself",
        ),
        Column("note", "VARCHAR", "Note given when it was acknowledged or resolved"),
    ),
)

WORKFLOW_STEPS: Final = Table(
    "workflow_steps",
    "One row per finished step of a workflow run, or per item of a fan-out step",
    (
        *_RAFT,
        Column("run_id", "VARCHAR", "ID of the workflow run"),
        Column("namespace", "VARCHAR", "Namespace of the step's job"),
        Column("step", "VARCHAR", "ID of the step in the workflow"),
        Column("item", "INTEGER", "Index in the fan-out list, from 0; null if there is no list"),
        Column(
            "execution_id", "VARCHAR", "ID of the step's own run; empty if it did not run a job"
        ),
        Column("status", "VARCHAR", "Step status: success, failed, cancelled or unknown"),
        Column("started_at", "TIMESTAMP", "When the step started, UTC"),
        Column("completed_at", "TIMESTAMP", "When the step ended, UTC"),
        Column(
            "output",
            "VARCHAR",
            "Output of the step; for a job run, only if another step refers to it",
        ),
        Column("error", "VARCHAR", "Why the step failed"),
        Column("changed_by", "VARCHAR", "User who approved or rejected the step"),
    ),
)

WORKFLOW_RECORDS: Final = Table(
    "workflow_records",
    "One row per workflow run that was given inputs or resumed another, and per fan-out list",
    (
        *_RAFT,
        Column("run_id", "VARCHAR", "ID of the workflow run"),
        Column("namespace", "VARCHAR", "Namespace of the workflow"),
        Column("step", "VARCHAR", "ID of the fan-out step; empty for the start of the run"),
        Column(
            "data",
            "JSON",
            "For a fan-out step, the hashes of its entries or the names of its workers; "
            "otherwise the run's inputs and reused outputs",
        ),
    ),
)

EVENTS: Final = Table(
    "events",
    "One row per event that a trigger accepted or ignored",
    (
        *_RAFT,
        Column("trigger", "VARCHAR", "Name of the trigger"),
        Column("namespace", "VARCHAR", "Namespace of the trigger and its job"),
        Column(
            "job_id", "VARCHAR", "ID of the job that the trigger starts; empty if there is none"
        ),
        Column("job_name", "VARCHAR", "Name of the job that the trigger starts"),
        Column("event_id", "VARCHAR", "ID of the event, unique within its source"),
        Column("source", "VARCHAR", "Source of the event"),
        Column("type", "VARCHAR", "Type of the event"),
        Column("key", "VARCHAR", "Key by which the event is grouped with related events"),
        Column("mark", "BIGINT", "Number that identifies the event at this trigger; 0 if ignored"),
        Column("execution_id", "VARCHAR", "ID of the run that the event started; empty if ignored"),
        Column("reason", "VARCHAR", "Why the event was ignored"),
        Column("event", "JSON", "The event, without its data if that is large"),
        Column(
            "problem",
            "VARCHAR",
            "error or missing_field, if the trigger could not decide on the event; otherwise NULL",
        ),
    ),
)

JOURNAL: Final = Table(
    "journal",
    "One row per published event, and per event that no other table records while a "
    "subscription or trigger listens for it",
    (
        *_RAFT,
        Column("namespace", "VARCHAR", "Namespace whose subscriptions receive the event"),
        Column("type", "VARCHAR", "Type of the event"),
        Column("job_id", "VARCHAR", "ID of the job that the event is about; empty if none"),
        Column("event", "JSON", "The complete event, as JSON"),
    ),
)

UNDELIVERED: Final = Table(
    "undelivered",
    "One row per event that was not delivered because its subscription's target rejected it",
    (
        *_RAFT,
        Column("subscription", "VARCHAR", "Name of the subscription"),
        Column("namespace", "VARCHAR", "Namespace of the subscription"),
        Column("event_id", "VARCHAR", "ID of the event, unique within its source"),
        Column("source", "VARCHAR", "Source of the event"),
        Column("type", "VARCHAR", "Type of the event"),
        Column("attempts", "INTEGER", "Number of failed delivery attempts"),
        Column("status_code", "INTEGER", "HTTP status of the last response; 0 if there was none"),
        Column("error", "VARCHAR", "Why the delivery failed"),
        Column("event", "JSON", "The complete event, as JSON"),
    ),
)

INJECTIONS: Final = Table(
    "injections",
    "One row per attempt, and one per run, that a chaos experiment affected",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "ID of the run"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("scheduled_time", "TIMESTAMP", "Fire time of the run, UTC"),
        Column("attempt", "INTEGER", "Number of the attempt; null for the run as a whole"),
        Column("experiment", "VARCHAR", "The chaos experiment, as namespace/name"),
        Column(
            "effect",
            "VARCHAR",
            "failure if only the experiment kept the run from succeeding, otherwise delay",
        ),
    ),
)

RUN_CONTEXTS: Final = Table(
    "run_contexts",
    "One row per finished run, except inline steps and scheduled runs that use no values",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "ID of the run"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("namespace", "VARCHAR", "Namespace in which the job ran"),
        Column("work", "VARCHAR", "Key that a run shares with all of its repeats"),
        Column("cause", "VARCHAR", "What started the first run, as in executions.trigger"),
        Column("initiator", "VARCHAR", "Who started the first run; empty for a schedule"),
        Column("requested_by", "VARCHAR", "Who asked for the repeat; empty for a first run"),
        Column("first_run", "VARCHAR", "ID of the first run; empty for that run itself"),
        Column("data", "JSON", "Inputs, events and previous fire time; partly encrypted"),
    ),
)

RUN_CONTEXT_PARTS: Final = Table(
    "run_context_parts",
    "The encrypted events and values of a run, in order, if they are too long for run_contexts",
    (*RUN_CONTEXTS.columns[:6], Column("text", "VARCHAR", "One part of the encrypted text")),
)

ATTEMPT_REPORTS: Final = Table(
    "attempt_reports",
    "One row per finished attempt that has a log or outputs",
    (
        *RUN_CONTEXTS.columns[:6],
        Column("attempt", "INTEGER", "Number of the attempt, from 1"),
        Column("log_bytes", "BIGINT", "Size of the log before compression; 0 if there is none"),
        Column("log_missing_bytes", "BIGINT", "Bytes of output that could not be stored"),
        Column("cause_line_number", "BIGINT", "Line of the log with the cause; null if none"),
        Column("outputs", "JSON", "The reported values, as an object of strings"),
    ),
)

RUN_METRICS: Final = Table(
    "run_metrics",
    "One row per number that the last attempt of a finished run reported",
    (
        *RUN_CONTEXTS.columns[:5],
        Column("job_name", "VARCHAR", "Name of the job in the version that was run"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("status", "VARCHAR", "Status of the run"),
        Column("scheduled_time", "TIMESTAMP", "Fire time of the run, UTC"),
        Column("name", "VARCHAR", "Name of the metric, such as rows"),
        Column("value", "DOUBLE", "Value of the metric"),
    ),
)

RUN_FILES: Final = Table(
    "run_files",
    "One row per file that a finished attempt has left in CHRONOS_FILES",
    (
        *ATTEMPT_REPORTS.columns[:7],
        Column("name", "VARCHAR", "Path of the file in that folder"),
        Column("size_bytes", "BIGINT", "Size of the file"),
        Column("digest", "VARCHAR", "SHA-256 hash of its content; null if it was never stored"),
        Column("problem", "VARCHAR", "Why the file was withheld; null if it can be read"),
        Column("row_count", "BIGINT", "Rows of a Parquet or CSV file; null if it was not read"),
        Column("columns", "JSON", "Its columns: name, type and number of missing values"),
        Column("csv_layout", "JSON", "Encoding, separator and other options of a CSV file"),
        Column("table_problem", "VARCHAR", "Why a Parquet or CSV file was not read"),
    ),
)

VERSION_ORIGINS: Final = Table(
    "version_origins",
    "One row per job version with a comment, which says what made it. Older versions have none",
    (
        *_RAFT,
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("version", "INTEGER", "Version of the job"),
        Column(
            "kind",
            "VARCHAR",
            "edit, recommendation, trial, kept_trial, bulk_edit, balance, plan or import",
        ),
        Column("batch", "VARCHAR", "ID of the bulk edit, balancing or plan; otherwise empty"),
        Column("origin", "JSON", "The same, with the reason and the predicted saving or peak"),
    ),
)

STORED: Final = (
    *(EXECUTIONS, ATTEMPTS, JOB_VERSIONS, AUDIT, FINDINGS, REPLAY_CHANGES),
    *(RESOURCE_VERSIONS, INCIDENTS, EVENTS, WORKFLOW_STEPS, JOURNAL, UNDELIVERED),
    *(WORKFLOW_RECORDS, INJECTIONS, RUN_CONTEXTS, RUN_CONTEXT_PARTS, ATTEMPT_REPORTS, RUN_METRICS),
    *(RUN_FILES, VERSION_ORIGINS),
)
"""The tables that are written from the Raft log: append-only, in (raft_index, raft_pos) order."""

JOBS: Final = Table(
    "jobs",
    "One row per current job",
    (
        Column("id", "VARCHAR", "ID of the job"),
        Column("name", "VARCHAR", "Name, unique within the namespace"),
        Column("namespace", "VARCHAR", "Namespace"),
        Column("description", "VARCHAR", "Description of the job"),
        Column("schedule", "VARCHAR", "Schedule expression as the user wrote it"),
        Column("timezone", "VARCHAR", "IANA time zone in which the schedule is evaluated"),
        Column("enabled", "BOOLEAN", "Whether the job is enabled"),
        Column("version", "INTEGER", "Current version, from 1"),
        Column("url", "VARCHAR", "URL of the target, with secrets redacted"),
        Column("method", "VARCHAR", "HTTP method, or the verb of another protocol, such as RUN"),
        Column("concurrency", "VARCHAR", "Concurrency policy: allow, forbid, replace or queue"),
        Column(
            "missed_run_policy", "VARCHAR", "Missed run policy: ignore, execute_one or execute_all"
        ),
        Column("tags", "JSON", "Tags of the job, as an object of strings"),
        Column("created_at", "TIMESTAMP", "When the job was created, UTC"),
        Column("updated_at", "TIMESTAMP", "When the job was last changed, UTC"),
        Column("updated_by", "VARCHAR", "User or API key that last changed the job"),
        Column("config", "JSON", "The job's document, with secrets redacted"),
        Column(
            "health",
            "VARCHAR",
            "State: healthy, failing, missed, waiting_for_approval, paused or disabled",
        ),
    ),
)

STEPS: Final = Table(
    "steps",
    "One row per recorded step of an attempt, expanded from attempts.trace",
    (
        Column("execution_id", "VARCHAR", "ID of the run"),
        Column("job_id", "VARCHAR", "ID of the job"),
        Column("attempt", "INTEGER", "Number of the attempt, from 1"),
        Column("step", "BIGINT", "Number of the step within its attempt, from 1"),
        Column(
            "kind", "VARCHAR", "Step type: schedule, prepare, auth, request, response, retry, ..."
        ),
        Column("happened_at", "TIMESTAMP", "When it happened, UTC"),
        Column("offset_ms", "DOUBLE", "Time since the attempt's start, ms"),
        Column("detail", "JSON", "Details of the step, with secrets redacted"),
        Column(
            "d",
            "DATE",
            "Day of recorded_at, or of an imported run's end, UTC; filter on it to read less data",
        ),
    ),
)

DAY: Final = Column(
    "d",
    "DATE",
    "Day of recorded_at, or of an imported run's end, UTC; filter on it to read less data",
)
"""The partition column of the exported segments. Every exported table except jobs has it."""

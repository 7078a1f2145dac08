"""The tables of the history: every column with its type, unit and meaning, in one place.

The DDL lives in `sql/migrations`; a test holds the two equal. The same descriptions are what the
SQL console shows and what `docs/reference/schema.md` is written from.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import pyarrow as pa

_ARROW: Final = {
    "VARCHAR": pa.string(),
    "JSON": pa.string(),
    "BIGINT": pa.int64(),
    "INTEGER": pa.int32(),
    "DOUBLE": pa.float64(),
    "BOOLEAN": pa.bool_(),
    "TIMESTAMP": pa.timestamp("us"),
    "DATE": pa.date32(),
}


@dataclass(frozen=True, slots=True)
class Column:
    """One column: its name, its DuckDB type, and what it says, with unit and zone."""

    name: str
    type: str
    description: str


@dataclass(frozen=True, slots=True)
class Table:
    """One table, or view, that ad hoc SQL can rely on."""

    name: str
    description: str
    columns: tuple[Column, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """The columns' names, in their order."""
        return tuple(column.name for column in self.columns)

    @property
    def arrow(self) -> pa.Schema:
        """The Arrow schema of a batch of rows."""
        return pa.schema([(column.name, _ARROW[column.type]) for column in self.columns])


_RAFT: Final = (
    Column("raft_index", "BIGINT", "Index of the log entry that the row comes from"),
    Column("raft_pos", "INTEGER", "Position of the row within its log entry, from 0"),
    Column("recorded_at", "TIMESTAMP", "Time of the log entry, UTC"),
)

EXECUTIONS: Final = Table(
    "executions",
    "One row per execution that is over, and one per stretch of fire times decided as not run",
    (
        *_RAFT,
        Column("id", "VARCHAR", "Execution id; the Idempotency-Key that the target received"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("job_name", "VARCHAR", "Name of the job in the version that was run"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column(
            "job_version",
            "INTEGER",
            "Version of the job that sent the latest attempt; 0 if imported",
        ),
        Column("status", "VARCHAR", "success, failed, skipped, cancelled or unknown"),
        Column(
            "reason",
            "VARCHAR",
            "Why it did not run or go well, and what it waited for",
        ),
        Column("trigger", "VARCHAR", "schedule, manual, replay, event, workflow or backfill"),
        Column("scheduled_time", "TIMESTAMP", "Fire time, UTC; the first one of a skipped stretch"),
        Column("scheduled_until", "TIMESTAMP", "Last fire time of a skipped stretch, UTC"),
        Column("started_at", "TIMESTAMP", "Start of the first attempt, UTC; null if none began"),
        Column("completed_at", "TIMESTAMP", "When it became final, UTC"),
        Column("duration_ms", "DOUBLE", "started_at to completed_at, retries included, ms"),
        Column(
            "lateness_ms",
            "DOUBLE",
            "scheduled_time, the start drawn in the window, or the end of jobs waited for, to "
            "started_at, ms",
        ),
        Column("attempts", "INTEGER", "Attempts made, lost ones included"),
        Column("status_code", "INTEGER", "HTTP status of the last attempt; 0 if none came"),
        Column("response", "VARCHAR", "Response body of the last attempt, cut to a bound"),
        Column("error", "VARCHAR", "Error of the last attempt; empty if none"),
        Column("node_id", "VARCHAR", "Node of the last attempt; import:<label> if imported"),
        Column("replay_of", "VARCHAR", "Id of the execution that this one replays; empty if none"),
        Column("url", "VARCHAR", "URL of the job's target, secrets hidden"),
        Column("method", "VARCHAR", "HTTP method of the job's target; WRITE for a report"),
        Column("tags", "JSON", "Tags of the job, an object of strings"),
        Column("fires", "INTEGER", "Fire times that the row stands for; above 1 only if skipped"),
    ),
)

ATTEMPTS: Final = Table(
    "attempts",
    "One row per attempt that is over",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "Id of the execution"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("job_name", "VARCHAR", "Name of the job in the version that was sent"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("attempt", "INTEGER", "Number of the attempt, from 1"),
        Column("outcome", "VARCHAR", "success, failed, timeout, cancelled or lost"),
        Column("node_id", "VARCHAR", "Node that made the attempt"),
        Column("started_at", "TIMESTAMP", "Start, UTC; null if unknown"),
        Column("completed_at", "TIMESTAMP", "End, UTC"),
        Column("duration_ms", "DOUBLE", "started_at to completed_at, ms"),
        Column("status_code", "INTEGER", "HTTP status; 0 if none came"),
        Column("error", "VARCHAR", "What went wrong; empty if nothing did"),
        Column("response", "VARCHAR", "Response body, cut to a bound"),
        Column("trace", "JSON", "Steps as [kind, offset in us, detail]; see the table steps"),
    ),
)

JOB_VERSIONS: Final = Table(
    "job_versions",
    "One row per change of a job; created and updated make a version",
    (
        *_RAFT,
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("job_name", "VARCHAR", "Name of the job after the change"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("version", "INTEGER", "Version of the job after the change, from 1"),
        Column("change", "VARCHAR", "created, updated, enabled, disabled or deleted"),
        Column("changed_by", "VARCHAR", "Who asked for it"),
        Column("comment", "VARCHAR", "What they said about it; often empty"),
        Column("config", "JSON", "The job's public document after the change, secrets hidden"),
    ),
)

AUDIT: Final = Table(
    "audit",
    "One row per command of a person, accepted or rejected; per call that was refused before it "
    "became one, and secret that was used; per time that the leader set back, and signed head",
    (
        *_RAFT,
        Column("actor", "VARCHAR", "Who asked"),
        Column("action", "VARCHAR", "create_jobs, update_job, delete_job, trigger_job, ..."),
        Column("target", "VARCHAR", "What it was about: a job, an execution"),
        Column("outcome", "VARCHAR", "accepted or rejected"),
        Column("detail", "JSON", "What came of it, or code and message of the refusal"),
        Column("namespace", "VARCHAR", "Namespace that it was about; empty if not one alone"),
        Column("ip_address", "VARCHAR", "Where the call came from"),
        Column("times", "INTEGER", "How often, where equal calls were counted"),
        Column("changes", "JSON", "Changed fields as {of, field, before, after}, secrets hidden"),
        Column("person", "VARCHAR", "What stands for the actor in the proof"),
        Column("who_salt", "VARCHAR", "Hides actor and address in the proof; = and a hash: erased"),
        Column("what_salt", "VARCHAR", "Hides target, detail and changes, likewise"),
        Column("logged_at", "TIMESTAMP", "Time of the entry before the log's time was set right"),
    ),
)

FINDINGS: Final = Table(
    "findings",
    "One row per change of a finding: reported, grown, or its state changed; the last one counts",
    (
        *_RAFT,
        Column("id", "VARCHAR", "Id of the finding"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("job_name", "VARCHAR", "Name of the job"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("detector", "VARCHAR", "Which detector found it"),
        Column("signal", "VARCHAR", "duration, failures, cadence or mixed"),
        Column("state", "VARCHAR", "open, acknowledged, muted or resolved"),
        Column("first_at", "TIMESTAMP", "Fire time of the first unusual run, UTC"),
        Column("last_at", "TIMESTAMP", "Fire time of the latest unusual run, UTC"),
        Column("runs", "INTEGER", "How many runs left the band"),
        Column("score", "DOUBLE", "The worst run's distance in halves of the band; 1 is its edge"),
        Column("value", "DOUBLE", "What the worst run measured, in unit"),
        Column("low", "DOUBLE", "Lower end of the band at that run, in unit"),
        Column("high", "DOUBLE", "Upper end of the band at that run, in unit"),
        Column("unit", "VARCHAR", "Unit of value, low and high"),
        Column("execution_id", "VARCHAR", "The worst run"),
        Column("evidence", "VARCHAR", "The same in words"),
        Column("changed_by", "VARCHAR", "Who changed the state last; empty if nobody did"),
        Column("note", "VARCHAR", "Why they did"),
    ),
)

REPLAY_CHANGES: Final = Table(
    "replay_changes",
    "One row per replay that was started with a change, open ones included",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "Id of the replay"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("replay_of", "VARCHAR", "Id of the execution that it replays"),
        Column("change", "JSON", "What it sends otherwise than its job, secrets hidden"),
    ),
)

RESOURCE_VERSIONS: Final = Table(
    "resource_versions",
    "One row per change of what people define besides jobs: secrets, channels, rules, roles, ...",
    (
        *_RAFT,
        Column("kind", "VARCHAR", "secret, channel, rule, ..."),
        Column("namespace", "VARCHAR", "Namespace; empty where it belongs to the whole cluster"),
        Column("name", "VARCHAR", "Name, unique within kind and namespace"),
        Column("version", "INTEGER", "Version after the change, from 1 each time it is created"),
        Column("change", "VARCHAR", "created, updated or deleted"),
        Column("changed_by", "VARCHAR", "Who asked for it"),
        Column("comment", "VARCHAR", "What they said about it; often empty"),
        Column("fields", "JSON", "Names of the fields that differ from the version before"),
        Column("config", "JSON", "The document after the change, without defaults; secrets hidden"),
    ),
)

INCIDENTS: Final = Table(
    "incidents",
    "One row per thing that happened to an incident: it began, one was told, or answered",
    (
        *_RAFT,
        Column("id", "VARCHAR", "Id of the incident"),
        Column(
            "kind",
            "VARCHAR",
            "failed, missed, not_done, long, budget, finding, forecast, alarm or experiment",
        ),
        Column(
            "change",
            "VARCHAR",
            "opened, reopened, delivered, undelivered, acknowledged or resolved",
        ),
        Column("happened_at", "TIMESTAMP", "When, UTC"),
        Column("title", "VARCHAR", "What was wrong"),
        Column("cause", "VARCHAR", "Why, as far as it was known"),
        Column("namespace", "VARCHAR", "Namespace of its jobs; empty if they are not of one"),
        Column("jobs", "JSON", "Its jobs as namespace/name, the first of them"),
        Column("jobs_total", "INTEGER", "How many jobs it was about"),
        Column("execution_id", "VARCHAR", "The latest run that it was about"),
        Column("channel", "VARCHAR", "Who was told, as namespace/name; empty of other changes"),
        Column("message", "VARCHAR", "opened, updated, reminder, escalated or resolved"),
        Column("attempts", "INTEGER", "Attempts to deliver it"),
        Column("error", "VARCHAR", "Why the last attempt failed"),
        Column("changed_by", "VARCHAR", "Who answered; empty if it ended by itself"),
        Column("note", "VARCHAR", "What they said about it"),
    ),
)

WORKFLOW_STEPS: Final = Table(
    "workflow_steps",
    "One row per step of a workflow's run that is over, or per entry of the list that it ran over",
    (
        *_RAFT,
        Column("run_id", "VARCHAR", "Id of the workflow's execution"),
        Column("namespace", "VARCHAR", "Namespace of the step's job"),
        Column("step", "VARCHAR", "Id of the node"),
        Column("item", "INTEGER", "Place in the list, from 0; null where it ran over none"),
        Column("execution_id", "VARCHAR", "Id of its own execution; empty if the cluster did it"),
        Column("status", "VARCHAR", "success, failed, cancelled or unknown"),
        Column("started_at", "TIMESTAMP", "When it began, UTC"),
        Column("completed_at", "TIMESTAMP", "When it ended, UTC"),
        Column("output", "VARCHAR", "Its output; for an execution, only if a step refers to it"),
        Column("error", "VARCHAR", "Why it failed"),
        Column("changed_by", "VARCHAR", "Who approved it, or did not"),
    ),
)

WORKFLOW_RECORDS: Final = Table(
    "workflow_records",
    "One row per workflow run that was given inputs or resumed another, and per fan-out list",
    (
        *_RAFT,
        Column("run_id", "VARCHAR", "Id of the workflow's execution"),
        Column("namespace", "VARCHAR", "Namespace of the workflow"),
        Column("step", "VARCHAR", "Id of the fan-out step; empty for the start of the run"),
        Column("data", "JSON", "Entry hashes, worker names, or the inputs and reused outputs"),
    ),
)

EVENTS: Final = Table(
    "events",
    "One row per event that a trigger took, or looked at and left",
    (
        *_RAFT,
        Column("trigger", "VARCHAR", "Name of the trigger"),
        Column("namespace", "VARCHAR", "Namespace of the trigger and its job"),
        Column("job_id", "VARCHAR", "Id of the job that it starts; empty if there is none"),
        Column("job_name", "VARCHAR", "Name of that job"),
        Column("event_id", "VARCHAR", "The event's id, unique with its source"),
        Column("source", "VARCHAR", "Where it came from"),
        Column("type", "VARCHAR", "What happened"),
        Column("key", "VARCHAR", "By which it belongs together with others"),
        Column("mark", "BIGINT", "Stands for the event at this trigger; 0 if it was left"),
        Column("execution_id", "VARCHAR", "Id of the run that it started; empty if it was left"),
        Column("reason", "VARCHAR", "Why it was left"),
        Column("event", "JSON", "The event; without its data where that is large"),
    ),
)

JOURNAL: Final = Table(
    "journal",
    "One row per event that was published, and per thing that happened that no other table tells, "
    "while a subscription or a trigger wants it",
    (
        *_RAFT,
        Column("namespace", "VARCHAR", "Namespace whose subscriptions hear of it"),
        Column("type", "VARCHAR", "What happened"),
        Column("job_id", "VARCHAR", "Id of the job that it is about; empty if it is about none"),
        Column("event", "JSON", "The event"),
    ),
)

UNDELIVERED: Final = Table(
    "undelivered",
    "One row per event that was given up, since its subscription's target refused it",
    (
        *_RAFT,
        Column("subscription", "VARCHAR", "Name of the subscription"),
        Column("namespace", "VARCHAR", "Its namespace"),
        Column("event_id", "VARCHAR", "The event's id, unique with its source"),
        Column("source", "VARCHAR", "Where it came from"),
        Column("type", "VARCHAR", "What happened"),
        Column("attempts", "INTEGER", "How often it was refused"),
        Column("status_code", "INTEGER", "HTTP status of the last answer; 0 if there was none"),
        Column("error", "VARCHAR", "Why it was refused"),
        Column("event", "JSON", "The event"),
    ),
)

INJECTIONS: Final = Table(
    "injections",
    "One row per attempt, and one per execution, that a chaos experiment affected",
    (
        *_RAFT,
        Column("execution_id", "VARCHAR", "Id of the execution"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("namespace", "VARCHAR", "Namespace of the job"),
        Column("scheduled_time", "TIMESTAMP", "Fire time of the execution, UTC"),
        Column("attempt", "INTEGER", "Number of the attempt; null for the execution as a whole"),
        Column("experiment", "VARCHAR", "The experiment, as namespace/name"),
        Column(
            "effect",
            "VARCHAR",
            "failure if only the experiment kept it from succeeding, otherwise delay",
        ),
    ),
)

STORED: Final = (
    *(EXECUTIONS, ATTEMPTS, JOB_VERSIONS, AUDIT, FINDINGS, REPLAY_CHANGES),
    *(RESOURCE_VERSIONS, INCIDENTS, EVENTS, WORKFLOW_STEPS, JOURNAL, UNDELIVERED),
    *(WORKFLOW_RECORDS, INJECTIONS),
)
"""What is projected from the log; append-only, ordered by (raft_index, raft_pos)."""

JOBS: Final = Table(
    "jobs",
    "The jobs as they are now",
    (
        Column("id", "VARCHAR", "Id of the job"),
        Column("name", "VARCHAR", "Name, unique within the namespace"),
        Column("namespace", "VARCHAR", "Namespace"),
        Column("description", "VARCHAR", "What people wrote about it"),
        Column("schedule", "VARCHAR", "Schedule as written"),
        Column("timezone", "VARCHAR", "IANA zone in which the schedule is read"),
        Column("enabled", "BOOLEAN", "Whether it fires"),
        Column("version", "INTEGER", "Current version, from 1"),
        Column("url", "VARCHAR", "URL of the target, secrets hidden"),
        Column("method", "VARCHAR", "HTTP method of the target; WRITE for a report"),
        Column("concurrency", "VARCHAR", "allow, forbid, replace or queue"),
        Column("missed_run_policy", "VARCHAR", "ignore, execute_one or execute_all"),
        Column("tags", "JSON", "Tags, an object of strings"),
        Column("created_at", "TIMESTAMP", "When it was created, UTC"),
        Column("updated_at", "TIMESTAMP", "When it was last changed, UTC"),
        Column("updated_by", "VARCHAR", "Who changed it last"),
        Column("config", "JSON", "The public document, secrets hidden"),
    ),
)

STEPS: Final = Table(
    "steps",
    "One row per recorded step of an attempt, unfolded from attempts.trace",
    (
        Column("execution_id", "VARCHAR", "Id of the execution"),
        Column("job_id", "VARCHAR", "Id of the job"),
        Column("attempt", "INTEGER", "Number of the attempt, from 1"),
        Column("step", "BIGINT", "Number of the step within its attempt, from 1"),
        Column("kind", "VARCHAR", "schedule, prepare, auth, request, response, retry, ..."),
        Column("happened_at", "TIMESTAMP", "When, UTC"),
        Column("offset_ms", "DOUBLE", "Time since the attempt's start, ms"),
        Column("detail", "JSON", "What happened, secrets redacted"),
        Column("d", "DATE", "Day of recorded_at, UTC; filter on it to read less"),
    ),
)

DAY: Final = Column("d", "DATE", "Day of recorded_at, UTC; filter on it to read less")
"""The partition of the exported segments, a column of every exported table but jobs."""

"""The table of limits. The code enforces them from here, and `docs/reference/limits.md` lists them.

A limit is an amount at which input is refused or work fails. Sizes of batches and caches, and how
much of a list is shown, are not limits. Neither are the rules of other systems, such as the length
of an MQTT topic.

The state machine enforces the limits of namespaces and of the cluster. Changing one of those
changes how the log is replayed, and so needs a new log level.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.core.limits.limit import BYTES, CHARACTERS, KIB, MIB, MICROSECONDS, Limit, Scope

_body = partial(
    Limit, unit=BYTES, scope=Scope.REQUEST, hint="send less in one request", code="TOO_LARGE"
)
_request = partial(Limit, scope=Scope.REQUEST)
_document = partial(Limit, scope=Scope.DOCUMENT)
_run = partial(Limit, scope=Scope.RUN, code="")
_namespace = partial(Limit, scope=Scope.NAMESPACE, code="CONFLICT")
_node = partial(Limit, scope=Scope.NODE)
_cluster = partial(Limit, scope=Scope.CLUSTER)

_ENTRY_VALUE: Final = 16 * MIB - KIB
"""The largest value that fits into a log entry, beside the entry's other fields."""

# Request bodies. A route declares a limit other than the first two with `app.api.body.accepts`.

ANONYMOUS_BODY: Final = _body(16 * KIB, subject="a request that needs no API key, such as a login")
REQUEST_BODY: Final = _body(4 * MIB, subject="a request body")
WEBHOOK_BODY: Final = _body(MIB, subject="an incoming webhook, callback or AWS request")
BULK_BODY: Final = _body(
    64 * MIB, subject="a request with jobs, resources, inputs, events or imports"
)
YAML_BODY: Final = _body(256 * KIB, subject="a request in YAML", hint="send it as JSON")
JSON_VALUES: Final = _body(2_000_000, unit="values", subject="a request in JSON")
"""A parsed value takes up to 100 bytes, which can be 30 times the size of its text."""

# Other input in requests

LIST_ROWS: Final = _request(1_000, "rows", "one page of a list")
BATCH_JOBS: Final = _request(10_000, "jobs", "creating jobs in one batch")
APPLIED_JOBS: Final = _request(1_000, "jobs", "one apply request")
APPLIED_DOCUMENTS: Final = _request(12_000, "documents", "one apply request")
BULK_JOBS: Final = _request(1_000, "jobs", "one bulk action")
EVENTS: Final = _request(1_000, "events", "one request", code="TOO_LARGE")
EVENT_SIZE: Final = _request(MIB, BYTES, "one event", code="TOO_LARGE")
"""CloudEvents requires only 64 KiB, but a Git push event can be larger."""
EVENT_DEPTH: Final = _request(250, "levels", "the nesting of an event")
"""orjson encodes 254 levels, and API responses wrap an event in four."""
EVENT_ATTRIBUTE: Final = _request(1_000, CHARACTERS, "an event's attribute")
EVENT_HOPS: Final = _request(25, "hops", "forwarding one event", code="CONFLICT")
IMPORT_SIZE: Final = _request(
    8 * MIB, BYTES, "the files of one import", hint="import them in parts"
)
IMPORT_FILES: Final = _request(20_000, "files", "one import", hint="import them in parts")
IMPORT_DEPTH: Final = _request(100, "levels", "the nesting of an imported file")
IMPORT_JOBS: Final = _request(5_000, "jobs", "one import")
"""All jobs of an import are created in one log entry."""
IMPORT_LINES: Final = _request(100_000, "lines", "the crontabs of one import")
IMPORT_RUNS: Final = _request(5_000, "runs", "one request to import history")
IMPORT_RUNS_SIZE: Final = _request(4 * MIB, BYTES, "the runs in one request to import history")
CSV_COLUMNS: Final = _request(2_000, "columns", "an imported CSV file", hint="remove unneeded ones")
YAML_ALIASES: Final = _request(200_000, "values", "what the aliases in a YAML file expand to")
SQL_LENGTH: Final = _request(100_000, BYTES, "a SQL query")
SQL_ROWS: Final = _request(100_000, "rows", "a SQL result that is not streamed")
SQL_RESULT: Final = _request(64 * MIB, BYTES, "a SQL result that is not streamed")
SQL_FILE_CALLS: Final = _request(20, "different calls of `run_file`", "a SQL query")
SQL_FILE_RUNS: Final = _request(100_000, "runs", "a job that `run_file` reads")
REPORT_RANGE: Final = _request(366 * DAY_US, MICROSECONDS, "the time range of a report or timeline")
BACKFILL_FIRES: Final = _request(1_000_000, "fire times", "one backfill")
BACKFILL_RANGES: Final = _request(1_000, "separate time ranges", "one backfill")
REDRIVE_RUNS: Final = _request(10_000, "runs", "one redrive")
REPAIR_WORK: Final = _request(10_000, "pieces of work", "one repair")
REPAIR_HISTORY: Final = _request(200_000, "pieces of work", "the history that one repair examines")
PAUSE_DURATION: Final = _request(5 * 366 * DAY_US, MICROSECONDS, "a pause with an end")
TARGET_OVERRIDE: Final = _request(30 * DAY_US, MICROSECONDS, "opening or closing a circuit by hand")
NOTE: Final = _request(500, BYTES, "the note of a pause, backfill, redrive, canary or circuit")
CANARY_RUNS: Final = _request(1_000, "runs", "one step of a canary")
CANARY_STEPS: Final = _request(10, "steps", "a canary")
COMMENT: Final = _request(4_000, CHARACTERS, "a comment")
COMMENT_RATE: Final = _request(
    10, "comments", "one person on one job or resource in a minute", code="RATE_LIMITED"
)
AUDIT_REASON: Final = _request(2_000, CHARACTERS, "the reason for resolving an audit alarm")
REDACTED_TEXT: Final = _request(10_000, CHARACTERS, "a text to redact")
REDACTED_RUNS: Final = _request(
    10_000,
    "runs",
    "the output that one redaction changes",
    hint="choose fewer jobs, or a shorter period with since and until",
)
KEY_OVERLAP: Final = _request(90 * DAY_US, MICROSECONDS, "how long a rotated key stays valid")
JOIN_TOKEN: Final = _request(365 * DAY_US, MICROSECONDS, "how long a join token is valid")
WORKER_SLOTS: Final = _request(10_000, "slots", "one worker")
PASSWORD: Final = _request(1_000, CHARACTERS, "a password")
SEARCH_TEXT: Final = _request(200, CHARACTERS, "a search")
ASSISTANT_QUESTION: Final = _request(500, CHARACTERS, "a question or schedule in words")
ASSISTANT_SENTENCE: Final = _request(2_000, CHARACTERS, "a job in words")
CAPTURED_BODY: Final = _request(25 * MIB, BYTES, "a request to a request bin", code="TOO_LARGE")
"""The limit of GitHub, whose webhooks are the largest."""
PLUGIN_MODULE: Final = _request(8 * MIB, BYTES, "a plugin's module", code="TOO_LARGE")
CONTENT_PIECE: Final = _request(8 * MIB, BYTES, "one piece of code or of a file", code="TOO_LARGE")

# Jobs and resources

CODE_SIZE: Final = _document(
    256 * MIB, BYTES, "a job's code", hint="list data and build products in .chronosignore"
)
CODE_FILES: Final = _document(20_000, "files", "a job's code", hint=CODE_SIZE.hint)
PIPELINE_SOURCE: Final = _document(
    MIB, BYTES, "a pipeline's Python file", hint="move its logic to other modules"
)
TEMPLATE_TEXT: Final = _document(64 * KIB, BYTES, "a template", code="TOO_LARGE")
EXPRESSION_LENGTH: Final = _document(
    10_000, CHARACTERS, "an expression", hint="split it over several steps or triggers"
)
SCHEDULE_LENGTH: Final = _document(1_000, CHARACTERS, "a schedule")
SCHEDULES: Final = _document(10, "schedules", "one job")
START_WINDOW: Final = _document(DAY_US, MICROSECONDS, "a job's start window")
CATCH_UP_WINDOW: Final = _document(366 * DAY_US, MICROSECONDS, "a job's catch-up window")
ATTEMPTS: Final = _document(200, "attempts", "a retry policy")
CALL_TIMEOUT: Final = _document(DAY_US, MICROSECONDS, "the timeout of a call, and a retry interval")
LONG_WAIT: Final = _document(
    366 * DAY_US, MICROSECONDS, "a command, container, callback, heartbeat or workflow step"
)
GRACE_PERIOD: Final = _document(HOUR_US, MICROSECONDS, "the grace period of a command")
SEMAPHORES: Final = _document(20, "semaphores", "one job")
DEPENDENCIES: Final = _document(100, "dependencies", "one job")
DEPENDENCY_TIMEOUT: Final = _document(31 * DAY_US, MICROSECONDS, "waiting for dependencies")
INPUTS: Final = _document(200, "inputs", "one job")
INPUT_VALUES: Final = _document(
    _ENTRY_VALUE, BYTES, "all inputs, or all variables", hint="pass a reference to the data instead"
)
PAYLOAD: Final = _document(
    64 * KIB, BYTES, "a job's body, message, statement, command or standard input"
)
PAIRS: Final = _document(200, "entries", "tags, HTTP headers or similar pairs")
PAIRS_SIZE: Final = _document(64 * KIB, BYTES, "tags, HTTP headers or similar pairs")
MESSAGE_HEADERS: Final = _document(100, "headers", "a message")
MESSAGE_HEADERS_SIZE: Final = _document(64 * KIB, BYTES, "the headers of a message")
COMMAND_OUTPUT: Final = _document(64 * KIB, BYTES, "the output that a command's run keeps")
SIGNING_KEYS: Final = _document(4, "signing keys", "one job")
CLOUDEVENT_ATTRIBUTES: Final = _document(50, "attributes", "a job's CloudEvent")
LIST_ITEMS: Final = _document(
    100, "items", "a field of variables, arguments, hosts, patterns or event types"
)
WORKFLOW_STEPS: Final = _document(10_000, "steps", "a workflow")
WORKFLOW_EDGES: Final = _document(50_000, "edges", "a workflow")
WORKFLOW_SOURCE: Final = _document(MIB, BYTES, "the YAML text that a workflow keeps")
PARALLEL_ITEMS: Final = _document(1_000, "items", "the parallelism of a fan-out step")
SECRET: Final = _document(16 * KIB, BYTES, "a secret")
"""Tokens that list an account's groups take several kilobytes."""
CERTIFICATE: Final = _document(64 * KIB, BYTES, "a connection's certificate or key")
GRPC_DESCRIPTORS: Final = _document(512 * KIB, BYTES, "a connection's gRPC descriptors")
CHANNEL_ADDRESS: Final = _document(4_096, CHARACTERS, "a channel's address")
CALENDAR_DATES: Final = _document(2_000, "dates", "a calendar")
CALENDAR_FILE: Final = _document(256 * KIB, BYTES, "a calendar's iCalendar text")
CALENDAR_CLOSURES: Final = _document(20_000, "closures", "the events of an iCalendar file")
EGRESS_RULES: Final = _document(200, "hosts", "a namespace's allowed or denied hosts")
POLICY_RULES: Final = _document(1_000, "rules", "a policy")
POLICY_DEPTH: Final = _document(20, "levels", "the nesting of a policy's condition")
TRIGGER_BATCH: Final = _document(1_000, "events", "a trigger's batch")
TRIGGER_STEPS: Final = _document(10, "steps", "a trigger's sequence")
TRIGGER_WAIT: Final = _document(DAY_US, MICROSECONDS, "a trigger's debounce or throttle")
BASELINE_DOCUMENTS: Final = _document(200, "documents", "a baseline")
BIN_CAPTURES: Final = _document(100_000, "requests", "what a request bin keeps")
BIN_RESPONSE: Final = _document(100_000, CHARACTERS, "a request bin's response")
PLUGIN_MEMORY: Final = _document(256, "MiB", "a plugin's memory")
PLUGIN_TIMEOUT: Final = _document(SECOND_US, MICROSECONDS, "one call of a plugin")
PLUGIN_SETTINGS: Final = _document(16_384, CHARACTERS, "a plugin's settings")
EXPERIMENT_DURATION: Final = _document(HOUR_US, MICROSECONDS, "a chaos experiment")
AUTOSCALED_WORKERS: Final = _document(100_000, "workers", "an autoscaler")
TEMPLATE_VARIABLES: Final = _document(40, "variables", "a template")
TEMPLATE_VALUE: Final = _document(4_096, CHARACTERS, "the value of a template's variable")
COMMENTS: Final = _document(200, "comments", "one job or resource", code="CONFLICT")
COMMENTS_LENGTH: Final = _document(
    100_000, CHARACTERS, "all comments on one job or resource", code="CONFLICT"
)
"""Each new comment writes all of them to the log."""

# Runs and other work in the background

EXPRESSION_MEMORY: Final = _run(
    128 * MIB, BYTES, "the memory of one evaluation", hint="process less data"
)
EXPRESSION_TIME: Final = _run(
    SECOND_US, MICROSECONDS, "the CPU time of one evaluation", hint="process less data"
)
EXPRESSIONS_TIME: Final = _run(
    5 * SECOND_US,
    MICROSECONDS,
    "the CPU time of all evaluations for a step, run or event",
    hint="process less data",
)
EXPRESSION_RESULT: Final = _run(
    _ENTRY_VALUE, BYTES, "a computed value", hint="select only the fields that you need"
)
EXPRESSION_RESULTS: Final = _run(
    64 * MIB, BYTES, "all values of a step or run", hint="select only the fields that you need"
)
EXPRESSION_ITERATIONS: Final = _run(
    9_999, "iterations", "the loops of one evaluation", hint="process less data"
)
"""The CEL library enforces this, and has no setting for it."""
OUTPUT_FILE: Final = _run(64 * KIB, BYTES, "the file `CHRONOS_OUTPUT`")
RUN_FILES: Final = _run(1_000, "files", "the folder `CHRONOS_FILES`")
RUN_FILES_SIZE: Final = _run(10_240 * MIB, BYTES, "the folder `CHRONOS_FILES`")
WORKING_FOLDER_FILES: Final = _run(50_000, "files", "what runs leave in a working folder")
WORKING_FOLDER_SIZE: Final = _run(10_240 * MIB, BYTES, "what runs leave in a working folder")
WATCHED_TABLES: Final = _run(20, "tables", "the profiles of an attempt")
WATCHED_COLUMNS: Final = _run(1_000, "columns", "the profile of a table")
TABLE_PROFILES: Final = _run(128 * KIB, BYTES, "the profiles of an attempt")
REPORTED_VALUES: Final = _run(100, "values", "the outputs and metrics of an attempt")
QUEUED_RUNS: Final = _run(
    100, "runs", "the queue of a job with `concurrency: queue`", code="CONFLICT"
)
RESPONSE: Final = _run(4 * MIB, BYTES, "a response that a condition, step or plugin reads")
REDIRECTS: Final = _run(10, "redirects", "one attempt")
STEP_OUTPUT: Final = _run(MIB, BYTES, "the output of a step's call or command")
VALUE_DEPTH: Final = _run(
    200, "levels", "the nesting of an input, variable or output", code="VALIDATION_ERROR"
)
"""Every encoder of the log, snapshots and responses can handle this, however deep its stack is."""
RUN_OUTPUTS: Final = _run(16 * MIB, BYTES, "all outputs of a workflow run")
FAN_OUT_ITEMS: Final = _run(50_000, "items", "a fan-out step")
NESTED_WORKFLOWS: Final = _run(20, "levels", "workflows that run workflows")
JOB_CHAIN: Final = _run(100, "runs", "a chain of jobs that trigger each other")
PLUGIN_MESSAGE: Final = _run(4 * MIB, BYTES, "the input or output of a plugin")
VAULT_VALUE: Final = _run(64 * KIB, BYTES, "a value from a secret store")
FORECAST_JOBS: Final = _run(1_000, "jobs", "the forecast of an alert rule's deadline")
WATCHED_FILES: Final = _run(250_000, "files", "a trigger that watches files")
ATTACHMENTS: Final = _run(20, "files", "the runs' files in one message")
ATTACHMENTS_SIZE: Final = _run(10 * MIB, BYTES, "the runs' files in one message")
REPORT_IMAGES: Final = _run(10 * MIB, BYTES, "the images that one report shows")
REPORT_FILE_TEXT: Final = _run(20 * KIB, BYTES, "the text of a file that a report shows")
REPOSITORY_FILES: Final = _run(20_000, "files", "one Git sync")
REPOSITORY_SIZE: Final = _run(64 * MIB, BYTES, "one Git sync")

# Namespaces

_waiting_events = partial(
    _namespace,
    subject="events that wait to start a run",
    hint="resume the trigger's job, delete the trigger, or group its events",
    code="RATE_LIMITED",
)
WAITING_EVENT_RUNS: Final = _waiting_events(20_000, "runs")
WAITING_EVENT_BYTES: Final = _waiting_events(64 * MIB, BYTES)
EVENT_RATE: Final = _namespace(
    3 * MIB, BYTES, "the events of a namespace each second, after a burst; more must wait", code=""
)
"""The log and the history hold several copies of each event in memory until they are compacted."""
RESOURCES: Final = _namespace(10_000, "resources", "a namespace", hint="delete some of them")
PAUSES: Final = _namespace(1_000, "pauses", "a namespace", hint="end some of them")
BACKFILLS: Final = _namespace(
    100, "running backfills", "a namespace", hint="wait for one, or cancel one"
)
REDRIVES: Final = _namespace(
    20, "running redrives", "a namespace", hint="wait for one, or cancel one"
)
REPAIRS: Final = _namespace(
    20, "running repairs", "a namespace", hint="wait for one, or cancel one"
)
TEMPLATES: Final = _namespace(200, "templates", "a namespace", hint="withdraw one")
WORKERS: Final = _namespace(10_000, "workers", "a namespace", hint="delete those that are gone")
WAITING_QUERIES: Final = _namespace(
    100, "waiting queries", "a team on one node", hint="wait for one to end", code="RATE_LIMITED"
)

# Nodes and the cluster

EVENT_STREAMS: Final = _node(200, "event streams", "one node", code="RATE_LIMITED")
CALLER_EVENT_STREAMS: Final = _node(100, "event streams", "one caller", code="RATE_LIMITED")
EDITORS: Final = _node(1_000, "connections", "editing together on one node", code="RATE_LIMITED")
LOG_ENTRY: Final = _cluster(16 * MIB, BYTES, "the changes of one request")
CIRCUITS: Final = _cluster(1_000, "circuits", "opening or closing by hand", code="CONFLICT")
ANOMALY_FEEDBACK: Final = _cluster(5_000, "anomalies", "feedback", code="CONFLICT")
TRAININGS: Final = _cluster(100, "requests", "waiting to train models", code="CONFLICT")
CALENDARS: Final = _cluster(200, "calendars", "the cluster", code="CONFLICT")

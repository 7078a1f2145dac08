"""Converts a committed Raft log entry to history rows.

The conversion is pure, so every node writes the same rows. It must not read a clock, a random
number or the node's own name; every value comes from the event.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, TypeAlias

import msgspec
import orjson
from msgspec import UNSET

from engine.core.ids import Instant, JobId
from engine.history.audit.rows import (
    changes_of,
    copy_rows,
    erased_records,
    noted_attempts,
    signed_head_detail,
    split_salt,
)
from engine.history.queries.events import event_rows
from engine.history.queries.journal import journal_rows, undelivered_rows, watched_rows
from engine.history.queries.workflow_records import record_row
from engine.history.storage.changes import incident_changes, resource_change
from engine.history.storage.schema import STORED
from engine.model.credentials.redaction import redacted_url
from engine.model.jobs.document import job_document
from engine.model.jobs.job import Job, JobSpec
from engine.model.runs.change import change_document, job_with_change
from engine.model.runs.execution import AttemptResult, Effect, Execution, Injection, Status
from engine.model.workflows.workflow import StepStatus
from engine.proof.record import SIGNING
from engine.state.messages import COMMANDS, Committed, Event, Rejected
from engine.state.messages.audit import AttemptsNoted, AuditSigned, PersonErased
from engine.state.messages.events import EventsLeft, EventsTaken
from engine.state.messages.executions import (
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
    RetryScheduled,
)
from engine.state.messages.findings import FindingChanged
from engine.state.messages.imports import ExecutionsImported
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.messages.subscriptions import EventsPublished, EventsUndelivered
from engine.state.messages.workflows import FlowPrepared, StepSettled, StepSpread

Row: TypeAlias = tuple[Any, ...]
Rows: TypeAlias = dict[str, list[Row]]
"""History rows by table name, each in the column order of the table's schema."""

_AUTOMATIC: Final = frozenset(name for name, kind in COMMANDS.items() if kind.IS_AUTOMATIC)
AUDIT_IDS_MAX: Final = 100
JOB_COLUMNS_CACHE_SIZE: Final = 16_384
"""Maximum number of jobs whose row columns are cached. The cache is cleared when it is full."""
_RARE: Final = frozenset(
    {
        FindingChanged,
        ExecutionsImported,
        ExecutionAdded,
        JobCreated,
        JobUpdated,
        JobSwitched,
        JobDeleted,
        ResourceSaved,
        ResourceDeleted,
        IncidentChanged,
        AttemptsNoted,
        AuditSigned,
        EventsLeft,
        EventsTaken,
        EventsPublished,
        EventsUndelivered,
        StepSettled,
        FlowPrepared,
        StepSpread,
    }
)
_ONE_ROW: Final = (_RARE | {AttemptEnded, ExecutionEnded, FiresSkipped}) - {
    ExecutionAdded,
    ExecutionsImported,
    IncidentChanged,
    AttemptsNoted,
    EventsLeft,
    EventsTaken,
    EventsPublished,
    EventsUndelivered,
    StepSettled,
    FlowPrepared,
    StepSpread,
}
_EVENT_ROW_BUILDERS: Final[dict[type[Event], tuple[str, Callable[[Any], Iterator[Row]]]]] = {
    EventsTaken: ("events", event_rows),
    EventsLeft: ("events", event_rows),
    EventsPublished: ("journal", journal_rows),
    EventsUndelivered: ("undelivered", undelivered_rows),
}
"""Log events that produce one row for each of their `events`, with the table and row builder."""
_SEVERAL_EVENTS: Final = (EventsTaken, EventsLeft, EventsPublished, EventsUndelivered)
_CAPITAL: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")
_RUNNING: Final = Status.RUNNING
_actions: dict[str, str] = {}


def empty_rows() -> Rows:
    """Return an empty list of rows for every history table."""
    return {table.name: [] for table in STORED}


class _JobColumns(msgspec.Struct, frozen=True, gc=False):
    """The job columns shared by the rows of all runs of one job version. `tags` is JSON."""

    spec: JobSpec
    name: str
    namespace: str
    url: str
    method: str
    tags: str


_job_columns_cache: dict[JobId, _JobColumns] = {}
_any_json: Final = msgspec.json.Decoder(msgspec.Raw)


def estimate_row_count(committed: Committed) -> int:
    """Estimate how many history rows a log entry produces, without building them; 0 if none."""
    kinds = list(map(type, committed.events))
    count = sum(map(_ONE_ROW.__contains__, kinds)) + _is_audited(committed)
    if ExecutionsImported in kinds:
        count += sum(
            len(event.runs) for event in committed.events if isinstance(event, ExecutionsImported)
        )
    if IncidentChanged in kinds:
        count += sum(
            len(incident_changes(event, committed.at))
            for event in committed.events
            if isinstance(event, IncidentChanged)
        )
    if not _EVENT_ROW_BUILDERS.keys().isdisjoint(kinds):
        count += sum(
            len(event.events) for event in committed.events if isinstance(event, _SEVERAL_EVENTS)
        )
    if committed.watched:
        count += len(watched_rows(committed))
    if StepSettled in kinds:
        count += sum(
            event.settled.status is not StepStatus.WAITING
            for event in committed.events
            if isinstance(event, StepSettled)
        )
    if FlowPrepared in kinds or StepSpread in kinds:
        count += sum(
            bool(event.namespace)
            for event in committed.events
            if isinstance(event, FlowPrepared | StepSpread)
        )
    if AttemptsNoted in kinds:
        count += sum(
            len(event.attempts) for event in committed.events if isinstance(event, AttemptsNoted)
        )
    return count


def project(committed: Committed, rows: Rows) -> int:
    """Append the history rows of one log entry to `rows`, and return how many were added."""
    head = (committed.index, committed.at)
    count = 0
    events = committed.events
    for index, event in enumerate(events):
        if type(event) is AttemptEnded:
            follows = events[index + 1] if index + 1 < len(events) else None
            rows["attempts"].append(_attempt(head, count, event, follows))
            count += 1
            if event.result.injected is not UNSET:
                count += _project_label(head, count, event, rows)
        elif type(event) is ExecutionEnded:
            rows["executions"].append(_execution(head, count, event))
            count += 1
            if event.execution.part is not None:
                rows["workflow_steps"].append(_step(head, count, event))
                count += 1
            if event.execution.exposure is not UNSET:
                count += _project_label(head, count, event, rows)
        elif type(event) is FiresSkipped:
            rows["executions"].append(_skipped(head, count, event))
            count += 1
            if event.experiment:
                count += _project_label(head, count, event, rows)
        elif type(event) in _RARE:
            count += _project_rare(head, count, event, committed.actor, rows)
    if _is_audited(committed):
        rows["audit"].append(_audit(head, count, committed))
        count += 1
        if committed.events and isinstance(erasure := committed.events[0], PersonErased):
            for values in copy_rows(erasure):
                rows["audit"].append(_row(head, count, values))
                count += 1
    if committed.watched:
        watched = watched_rows(committed)
        rows["journal"] += [
            _row(head, position, values) for position, values in enumerate(watched, count)
        ]
        count += len(watched)
    return count


def _project_label(
    head: tuple[int, Instant],
    position: int,
    event: AttemptEnded | ExecutionEnded | FiresSkipped,
    rows: Rows,
) -> int:
    """Append the row that records what a chaos experiment did to an attempt or a run."""
    attempt, label = None, None
    if isinstance(event, FiresSkipped):
        identity, fire_us = event.id, event.first_us
        label = Injection(experiment=event.experiment, effect=Effect.FAILURE)
    else:
        identity, fire_us = event.execution.id, event.execution.scheduled_us
        label = event.execution.injection
    if isinstance(event, AttemptEnded):
        attempt, label = event.result.attempt, event.result.injected or None
    assert label is not None
    run = identity, event.job.id, event.job.namespace, fire_us
    rows["injections"].append(_row(head, position, (*run, attempt, label.experiment, label.effect)))
    return 1


def _project_rare(
    head: tuple[int, Instant], position: int, event: Event, actor: str, rows: Rows
) -> int:
    """Append the rows of an event that does not occur with every run, and return the count."""
    if isinstance(event, ExecutionsImported):
        imported = _imported(head, position, event)
        rows["executions"] += imported
        return len(imported)
    if isinstance(event, IncidentChanged):
        changes = incident_changes(event, head[1])
        rows["incidents"] += [
            _row(head, row_position, values)
            for row_position, values in enumerate(changes, position)
        ]
        return len(changes)
    if isinstance(event, _SEVERAL_EVENTS):
        table, values_of = _EVENT_ROW_BUILDERS[type(event)]
        index, recorded_us = head
        rows[table] += [
            (index, row_position, recorded_us, *values)
            for row_position, values in enumerate(values_of(event), position)
        ]
        return len(event.events)
    if isinstance(event, AttemptsNoted):
        attempts = _noted_audit_rows(head, position, event)
        rows["audit"] += attempts
        return len(attempts)
    if isinstance(event, AuditSigned):
        columns = (actor, SIGNING, "", "accepted", signed_head_detail(event))
        salts = (event.salt, "")
        rows["audit"].append(_row(head, position, (*columns, "", "", 1, [], "", *salts, None)))
    elif isinstance(event, FindingChanged):
        rows["findings"].append(_finding(head, position, event))
    elif isinstance(event, ExecutionAdded):
        if event.execution.change is None or event.execution.part is not None:
            return 0
        rows["replay_changes"].append(_replay_change(head, position, event.execution))
    elif isinstance(event, StepSettled):
        if event.settled.status is StepStatus.WAITING:
            return 0
        rows["workflow_steps"].append(_settled_step(head, position, event))
    elif isinstance(event, FlowPrepared | StepSpread):
        if not event.namespace:
            return 0
        rows["workflow_records"].append(_row(head, position, record_row(event)))
    elif isinstance(event, ResourceSaved | ResourceDeleted):
        values = resource_change(event, actor)
        rows["resource_versions"].append(_row(head, position, values))
    elif isinstance(event, JobCreated):
        rows["job_versions"].append(_change(head, position, event.job, "created", actor))
    elif isinstance(event, JobUpdated):
        rows["job_versions"].append(
            _change(head, position, event.job, "updated", actor, event.comment)
        )
    elif isinstance(event, JobSwitched):
        change = "enabled" if event.job.enabled else "disabled"
        rows["job_versions"].append(_change(head, position, event.job, change, actor))
    else:
        assert isinstance(event, JobDeleted)
        rows["job_versions"].append(_change(head, position, event.job, "deleted", actor))
    return 1


def _is_audited(committed: Committed) -> bool:
    return committed.kind not in _AUTOMATIC and not committed.repeated


def action_of(kind: str) -> str:
    """Convert a command's kind to its snake_case action name in the audit log.

    >>> action_of("CreateJobs")
    'create_jobs'
    """
    action = _actions.get(kind)
    if action is None:
        action = _actions[kind] = _CAPITAL.sub("_", kind).lower()
    return action


def _cached_job_columns(job: Job) -> _JobColumns:
    """Return a job's cached columns. Edits replace the spec; enabling or disabling does not."""
    spec = job.spec
    columns = _job_columns_cache.get(job.id)
    if columns is None or columns.spec is not spec:
        if len(_job_columns_cache) >= JOB_COLUMNS_CACHE_SIZE:
            _job_columns_cache.clear()
        columns = _job_columns_cache[job.id] = _job_columns(spec)
    return columns


def _job_columns(spec: JobSpec) -> _JobColumns:
    url = _clean(redacted_url(spec.url))
    return _JobColumns(spec, spec.name, spec.namespace, url, spec.method, _json(spec.tags))


def _execution(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> Row:
    execution, job, result = event.execution, event.job, event.result
    columns = (
        _job_columns(job_with_change(job, execution.change).spec)
        if execution.change
        else _cached_job_columns(job)
    )
    started = execution.started_us or None
    return (
        head[0],
        position,
        head[1],
        execution.id,
        job.id,
        columns.name,
        columns.namespace,
        execution.job_version,
        event.status,  # already a str; `.value` would add a call to every run
        _clean(event.reason),
        execution.trigger,
        execution.scheduled_us,
        None,
        started,
        event.completed_us,
        None if started is None else (event.completed_us - started) / 1000,
        None if started is None else max(0, started - _planned(execution)) / 1000,
        execution.attempt if execution.status is _RUNNING else execution.attempt - 1,
        result.status_code if result else 0,
        _clean(result.response) if result else "",
        _clean(result.error) if result else "",
        execution.node,
        execution.replay_of,
        columns.url,
        columns.method,
        columns.tags,
        1,
    )


def _step(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> Row:
    """Return the row that links a run to the workflow run in which it was a step."""
    execution, part = event.execution, event.execution.part
    assert part is not None
    error = "" if event.status is Status.SUCCESS else event.reason
    item = None if part.item < 0 else part.item
    started = execution.started_us or None
    values = (part.run, event.job.namespace, part.node, item, execution.id, event.status.value)
    result = event.result if event.status is Status.SUCCESS else None
    output = _clean(result.output or "") if result else ""
    return _row(head, position, (*values, started, event.completed_us, output, error, ""))


def _settled_step(head: tuple[int, Instant], position: int, event: StepSettled) -> Row:
    """Return the row for a finished workflow step that did not run a job."""
    step = event.settled
    values = (step.run, event.job.namespace, step.node, None, "", step.status.value)
    return _row(
        head, position, (*values, event.started_us, event.at, step.output, step.error, event.by)
    )


def _planned(execution: Execution) -> Instant:
    """Return the time from which a run's start counts as late."""
    return execution.planned_us or execution.scheduled_us


def _skipped(head: tuple[int, Instant], position: int, event: FiresSkipped) -> Row:
    job, columns = event.job, _cached_job_columns(event.job)
    return (
        head[0],
        position,
        head[1],
        event.id,
        job.id,
        columns.name,
        columns.namespace,
        job.version,
        "skipped",
        _clean(event.reason),
        "schedule",
        event.first_us,
        event.last_us,
        None,
        head[1],
        None,
        None,
        0,
        0,
        "",
        "",
        "",
        "",
        columns.url,
        columns.method,
        columns.tags,
        event.fires,
    )


def _imported(head: tuple[int, Instant], position: int, event: ExecutionsImported) -> list[Row]:
    """Return the rows of imported runs with their original data; `node_id` names the import."""
    jobs = [
        (job.id, _clean(job.name), _clean(job.namespace), _json(job.tags)) for job in event.jobs
    ]
    source = imported_by(_clean(event.label))
    rows = []
    for row_position, run in enumerate(event.runs, position):
        identity, name, namespace, tags = jobs[run.job]
        started, completed = run.started_us, run.completed_us
        rows.append(
            (
                head[0],
                row_position,
                head[1],
                run.id,
                identity,
                name,
                namespace,
                0,
                run.status.value,
                _clean(run.error) if run.status is Status.SKIPPED else "",
                run.trigger.value,
                run.scheduled_us,
                None,
                started,
                completed,
                None if started is None else (completed - started) / 1000,
                None if started is None else (started - run.scheduled_us) / 1000,
                run.attempts,
                run.status_code,
                "",
                "" if run.status is Status.SKIPPED else _clean(run.error),
                source,
                "",
                "",
                "",
                tags,
                1,
            )
        )
    return rows


def imported_by(label: str) -> str:
    """Return the `node_id` value that marks runs imported under `label`.

    >>> imported_by("airflow-2026")
    'import:airflow-2026'
    """
    return f"import:{label}"


def _attempt(
    head: tuple[int, Instant], position: int, event: AttemptEnded, follows: Event | None
) -> Row:
    execution, result, columns = event.execution, event.result, _cached_job_columns(event.job)
    started = result.started_us or None
    trace = _trace(result.trace)
    if type(follows) is RetryScheduled:
        trace = _with_retry(trace, result, follows.execution)
    return (
        head[0],
        position,
        head[1],
        execution.id,
        execution.job_id,
        columns.name,
        columns.namespace,
        result.attempt,
        result.outcome,
        execution.node,
        started,
        result.finished_us,
        None if started is None else (result.finished_us - started) / 1000,
        result.status_code,
        _clean(result.error),
        _clean(result.response),
        trace,
    )


def _finding(head: tuple[int, Instant], position: int, event: FindingChanged) -> Row:
    finding, job = event.finding, event.job
    return (
        head[0],
        position,
        head[1],
        finding.id,
        finding.job_id,
        job.spec.name if job else _clean(finding.job_name),
        job.spec.namespace if job else _clean(finding.namespace),
        finding.detector,
        finding.signal,
        finding.state.value,
        finding.first_us,
        finding.last_us,
        finding.runs,
        finding.score,
        finding.value,
        finding.low,
        finding.high,
        finding.unit,
        finding.execution_id,
        _clean(finding.evidence),
        _clean(finding.by),
        _clean(finding.note),
    )


def _replay_change(head: tuple[int, Instant], position: int, execution: Execution) -> Row:
    return (
        head[0],
        position,
        head[1],
        execution.id,
        execution.job_id,
        execution.replay_of,
        _json(change_document(execution.change)),
    )


def _change(
    head: tuple[int, Instant], position: int, job: Job, change: str, actor: str, comment: str = ""
) -> Row:
    return (
        head[0],
        position,
        head[1],
        job.id,
        job.spec.name,
        job.spec.namespace,
        job.version,
        change,
        _clean(actor or job.updated_by),
        _clean(comment),
        _json(job_document(job)),
    )


def _audit(head: tuple[int, Instant], position: int, committed: Committed) -> Row:
    result = committed.result
    detail: dict[str, Any] = {}
    if isinstance(result, Rejected):
        outcome = "rejected"
        detail = {"code": result.code, "message": result.message}
        if result.field:
            detail["field"] = result.field
    else:
        outcome = "accepted"
        value = result.value
        if isinstance(value, str | int | float):
            detail = {"value": value}
        elif isinstance(value, list | tuple) and all(isinstance(item, str) for item in value):
            detail = {"count": len(value), "values": list(value[:AUDIT_IDS_MAX])}
        detail |= erased_records(committed)
    return (
        head[0],
        position,
        head[1],
        _clean(committed.actor),
        action_of(committed.kind),
        _clean(committed.target),
        outcome,
        _json(detail),
        _clean(committed.origin.namespace),
        _clean(committed.origin.address),
        1,
        _json(changes_of(committed)),
        committed.person,
        *split_salt(committed.origin.salt),
        None,
    )


def _row(head: tuple[int, Instant], position: int, values: Iterable[object]) -> Row:
    """Build a row of a low-volume table, with valid UTF-8 text and collections as JSON."""
    return (
        head[0],
        position,
        head[1],
        *(
            _clean(value)
            if isinstance(value, str)
            else _json(value)
            if isinstance(value, dict | list | tuple)
            else value
            for value in values
        ),
    )


def _noted_audit_rows(head: tuple[int, Instant], position: int, event: AttemptsNoted) -> list[Row]:
    """Return audit rows for requests refused before reaching the log, and for secret use."""
    return [
        _row(
            head,
            row_position,
            (
                *(
                    attempt.actor,
                    attempt.action,
                    attempt.target,
                    "rejected" if attempt.code else "accepted",
                ),
                *(detail, attempt.namespace, attempt.address, attempt.times, []),
                *(person, *split_salt(attempt.salt), None),
            ),
        )
        for row_position, (attempt, person, detail) in enumerate(noted_attempts(event), position)
    ]


def _clean(text: str) -> str:
    """Replace lone surrogates in a text, which cannot be UTF-8 and would stop the history."""
    if text.isascii():
        return text
    return text.encode("utf-8", "replace").decode()


def _json(value: object) -> str:
    try:
        return orjson.dumps(value).decode()
    except orjson.JSONEncodeError:  # a lone surrogate in a user's text
        return orjson.dumps(_cleaned(value), default=str).decode()


def _cleaned(value: object) -> object:
    if isinstance(value, str):
        return _clean(value)
    if isinstance(value, dict):
        return {_clean(str(key)): _cleaned(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_cleaned(item) for item in value]
    return value


def _with_retry(trace: str, result: AttemptResult, retry: Execution) -> str:
    """Return an attempt's trace with a `retry` step added, because a retry was scheduled."""
    waits_us = max(0, retry.due_us - result.finished_us)
    detail = {"next_attempt": retry.attempt, "wait_ms": waits_us / 1000}
    try:
        steps = orjson.loads(trace)
    except orjson.JSONDecodeError:  # a number too large for a double
        steps = []
    steps.append(["retry", max(0, result.finished_us - result.started_us), detail])
    return orjson.dumps(steps).decode()


def _trace(text: str) -> str:
    """Return a trace if it is valid JSON, otherwise "[]". Invalid JSON fails the whole batch."""
    if text == "[]":
        return text
    try:
        _any_json.decode(text)  # validates it without building objects
    except (msgspec.DecodeError, UnicodeEncodeError, RecursionError):
        return "[]"
    return text

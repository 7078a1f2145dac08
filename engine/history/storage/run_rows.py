"""Builds the history rows of runs, attempts and workflow steps.

The builders are pure, as `engine.history.storage.rows` requires. `head` is the index and the time
of the log entry, and `position` is the number of the row within that entry.
"""

from __future__ import annotations

from typing import Final

import msgspec
import orjson

from engine.core.ids import Instant
from engine.history.queries.events import EVENT_MAX
from engine.history.storage.row_values import Row, make_row, to_json
from engine.model.credentials.redaction import redacted_url
from engine.model.jobs.job import JobSpec
from engine.model.runs.cause import Cause, cause_of
from engine.model.runs.change import change_document, job_with_change
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.report import NO_REPORT, AttemptReport, StoredFile
from engine.state.messages import Event
from engine.state.messages.executions import (
    AttemptEnded,
    ExecutionEnded,
    FiresSkipped,
    RetryScheduled,
)
from engine.state.messages.imports import ExecutionsImported
from engine.state.messages.workflows import StepSettled

_RUNNING, _SUCCESS, _SCHEDULE = Status.RUNNING, Status.SUCCESS, Trigger.SCHEDULE
_PLAIN_SUCCESS: Final = (Outcome.SUCCEEDED.value, "", None, True, None)
_HAS_CAUSE: Final = (Status.FAILED, Status.UNKNOWN)
_NO_REPORT_COLUMNS: Final = (None,) * 5
_any_json: Final = msgspec.json.Decoder(msgspec.Raw)

PART_LENGTH: Final = 4_000
"""Checkpoints and exports fail unless thousands of consecutive values fit in memory at once."""


def _target_columns(spec: JobSpec) -> tuple[str, str, str]:
    """Return a run's URL, method and tags."""
    return redacted_url(spec.url), spec.method, to_json(spec.tags) if spec.tags else "{}"


def execution_row(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> Row:
    execution, job, result = event.execution, event.job, event.result
    spec = (job_with_change(job, execution.change) if execution.change else job).spec
    url, method, tags = _target_columns(spec)
    started = execution.started_us or None
    is_plain = event.status not in _HAS_CAUSE and not (result and result.report)
    return (
        head[0],
        position,
        head[1],
        execution.id,
        job.id,
        spec.name,
        spec.namespace,
        execution.job_version,
        event.status,  # already a str; `.value` would add a call to every run
        event.reason,
        execution.trigger,
        execution.scheduled_us,
        None,
        started,
        event.completed_us,
        None if started is None else (event.completed_us - started) / 1000,
        None if started is None else max(0, started - _planned(execution)) / 1000,
        execution.attempt if execution.status is _RUNNING else execution.attempt - 1,
        result.status_code if result else 0,
        result.response if result else "",
        result.error if result else "",
        execution.node,
        execution.replay_of,
        url,
        method,
        tags,
        1,
        *(_NO_REPORT_COLUMNS if is_plain else _report_columns(event, method)),
        *(
            _PLAIN_SUCCESS
            if event.status is _SUCCESS
            and execution.context is msgspec.UNSET
            and execution.trigger is _SCHEDULE
            else _work_columns(event)
        ),
    )


def _work_columns(event: ExecutionEnded) -> Row:
    """Return a run's outcome and reason, its work, whether it decides that, and its move."""
    run, context = event.execution, event.execution.full_context
    key = context.work if run.is_repeat or run.part else None
    is_stand_in = key is None and bool(context.stands_in_us)
    return (
        event.outcome,
        event.reason_code or "",
        fire_time_key(run.job_id, context.stands_in_us) if is_stand_in else key,
        event.decides_work and not is_stand_in,
        to_json([(context.fire_us, context.original_us)]) if context.original_us else None,
    )


def without_work_columns(row: Row) -> Row:
    """Return a row of `executions` as a node has it that ran an earlier release at the time."""
    return (*row[: -len(_PLAIN_SUCCESS)], *(None for _ in _PLAIN_SUCCESS))


def _report_columns(event: ExecutionEnded, method: str) -> Row:
    """Return a run's cause, its original line, CPU time, peak memory and warnings."""
    result, cause = event.result, None
    if event.status in _HAS_CAUSE:
        cause = cause_of(result, method) if result and result.error else Cause.of_line(event.reason)
    return *_cause_columns(cause), *_usage_columns((result and result.report) or NO_REPORT)


def _cause_columns(cause: Cause | None) -> Row:
    return (cause.masked, cause.line) if cause else (None, None)


def _usage_columns(report: AttemptReport) -> Row:
    """Return a run's CPU time, peak memory and warnings."""
    return (
        None if report.cpu_us is None else report.cpu_us / 1000,
        report.peak_memory_bytes,
        to_json(report.warnings) if report.warnings else None,
    )


def report_rows(head: tuple[int, Instant], position: int, event: AttemptEnded) -> list[Row]:
    """Return the row with an attempt's log size and outputs, if it has either."""
    run, report = event.execution, event.result.report or NO_REPORT
    attempt = run.id, run.job_id, event.job.namespace, event.result.attempt
    return _report_rows(head, position, attempt, report)


def _report_rows(
    head: tuple[int, Instant], position: int, attempt: Row, report: AttemptReport
) -> list[Row]:
    if not (report.log or report.outputs):
        return []
    sizes = (report.log.size_bytes, report.log.missing_bytes) if report.log else (0, 0)
    details = report.cause_line_number or None, to_json(report.outputs)
    return [make_row(head, position, (*attempt, *sizes, *details))]


def file_rows(head: tuple[int, Instant], position: int, event: AttemptEnded) -> list[Row]:
    """Return a row for each file of an attempt."""
    run, report = event.execution, event.result.report or NO_REPORT
    attempt = run.id, run.job_id, event.job.namespace, event.result.attempt
    files = map(_file_columns, report.files)
    return [make_row(head, number, attempt + file) for number, file in enumerate(files, position)]


def _file_columns(file: StoredFile) -> Row:
    table = file.table
    return (
        *(file.name, file.size_bytes, file.digest or None, file.problem or None),
        table.rows if table else None,
        msgspec.json.encode(table.columns).decode() if table else None,
        msgspec.json.encode(table.layout).decode() if table and table.layout else None,
        file.table_problem or None,
    )


def metric_rows(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> list[Row]:
    """Return a row for each metric of a finished run."""
    run, job = event.execution, event.job
    owner = run.id, job.id, job.name, job.namespace, event.status, run.scheduled_us
    metrics = ((event.result and event.result.report) or NO_REPORT).metrics
    return [
        make_row(head, number, (*owner, *metric))
        for number, metric in enumerate(metrics.items(), position)
    ]


def context_part_rows(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> list[Row]:
    """Return the rows with a finished run's encrypted values, if `context_row` leaves them out."""
    run, sealed = event.execution, event.execution.full_context.sealed
    starts = range(0, len(sealed), PART_LENGTH) if len(sealed) > PART_LENGTH else ()
    owner = run.id, run.job_id, event.job.namespace
    return [
        make_row(head, position + number, (*owner, sealed[start : start + PART_LENGTH]))
        for number, start in enumerate(starts)
    ]


def context_row(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> Row:
    """Return the row with a finished run's context. Fields without a column are in `data`."""
    run, context = event.execution, event.execution.full_context
    if any(len(text) > EVENT_MAX for text in context.events):  # it ended before they were encrypted
        context = msgspec.structs.replace(context.without_event_data(), is_partial=True)
    names = ("work", "cause", "initiator", "requested_by", "first_run")
    values = msgspec.to_builtins(context).items()
    data = {name: value for name, value in values if name not in (*names, "fire_us")}
    if len(context.sealed) > PART_LENGTH:
        data |= {"sealed": "", "has_parts": True}
    if run.captures_output and run.part is None and event.result and event.result.output:
        data["output"] = event.result.output.encode(errors="replace").decode()
    columns = (*(getattr(context, name) for name in names), msgspec.json.encode(data).decode())
    return make_row(head, position, (run.id, run.job_id, event.job.namespace, *columns))


def step_row(head: tuple[int, Instant], position: int, event: ExecutionEnded) -> Row:
    """Return the row that links a run to the workflow run in which it was a step."""
    execution, part = event.execution, event.execution.part
    assert part is not None
    error = "" if event.status is Status.SUCCESS else event.reason
    item = None if part.item < 0 else part.item
    started = execution.started_us or None
    values = (part.run, event.job.namespace, part.node, item, execution.id, event.status.value)
    result = event.result if event.status is Status.SUCCESS else None
    output = (result and result.output) or ""
    return make_row(head, position, (*values, started, event.completed_us, output, error, ""))


def settled_step_row(head: tuple[int, Instant], position: int, event: StepSettled) -> Row:
    """Return the row for a finished workflow step that did not run a job."""
    step = event.settled
    values = (step.run, event.job.namespace, step.node, None, "", step.status.value)
    return make_row(
        head, position, (*values, event.started_us, event.at, step.output, step.error, event.by)
    )


def _planned(execution: Execution) -> Instant:
    """Return the time from which a run's start counts as late."""
    return execution.planned_us or execution.scheduled_us


def skipped_row(head: tuple[int, Instant], position: int, event: FiresSkipped) -> Row:
    job = event.job
    return (
        head[0],
        position,
        head[1],
        event.id,
        job.id,
        job.name,
        job.namespace,
        job.version,
        "skipped",
        event.reason,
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
        *_target_columns(job.spec),
        event.fires,
        *_NO_REPORT_COLUMNS,
        event.outcome,
        event.reason_code,
        None,
        True,
        to_json(event.fire_times) if event.fire_times else None,
    )


def imported_rows(head: tuple[int, Instant], position: int, event: ExecutionsImported) -> list[Row]:
    """Return the rows of imported runs with their original data; `node_id` names the import."""
    jobs = [(job.id, job.name, job.namespace, to_json(job.tags)) for job in event.jobs]
    source, reports = imported_by(event.label), event.reports or {}
    rows = []
    for row_position, run in enumerate(event.runs, position):
        identity, name, namespace, tags = jobs[run.job]
        started, completed = run.started_us, run.completed_us
        report, cause = reports.get(run.id, NO_REPORT), None
        if run.status in _HAS_CAUSE:
            cause = Cause.of_line(report.cause_line or " ".join(run.error.split()))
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
                run.error if run.status is Status.SKIPPED else "",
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
                "" if run.status is Status.SKIPPED else run.error,
                source,
                "",
                "",
                "RUN" if report.log else "",
                tags,
                1,
                *_cause_columns(cause),
                *_usage_columns(report),
                *(None for _ in _PLAIN_SUCCESS),  # a file has its reasons only as text
            )
        )
    return rows


def imported_report_rows(
    head: tuple[int, Instant], position: int, event: ExecutionsImported
) -> tuple[list[Row], list[Row]]:
    """Return the rows of imported runs for `attempt_reports` and for `run_metrics`."""
    reports, attempts, metrics = event.reports or {}, list[Row](), list[Row]()
    for run in event.runs:
        if (report := reports.get(run.id)) is None:
            continue
        job = event.jobs[run.job]
        attempt = run.id, job.id, job.namespace, max(run.attempts, 1)
        attempts += _report_rows(head, position + len(attempts) + len(metrics), attempt, report)
        owner = run.id, job.id, job.name, job.namespace, run.status.value, run.scheduled_us
        first = position + len(attempts) + len(metrics)
        for number, metric in enumerate(report.metrics.items(), first):
            metrics.append(make_row(head, number, (*owner, *metric)))
    return attempts, metrics


def imported_attempt_rows(
    head: tuple[int, Instant], position: int, event: ExecutionsImported
) -> list[Row]:
    """Return an attempt for each imported run that has a log, because a log belongs to one."""
    reports, rows = event.reports or {}, list[Row]()
    for run in event.runs:
        if reports.get(run.id, NO_REPORT).log and run.started_us:
            job, took_ms = event.jobs[run.job], (run.completed_us - run.started_us) / 1000
            attempt = run.id, job.id, job.name, job.namespace, 1, run.status.value
            times = run.started_us, run.completed_us, took_ms
            values = *attempt, imported_by(event.label), *times, run.status_code, run.error
            rows.append(make_row(head, position + len(rows), (*values, "", "[]")))
    return rows


def imported_by(label: str) -> str:
    """Return the `node_id` value that marks runs imported under `label`.

    >>> imported_by("airflow-2026")
    'import:airflow-2026'
    """
    return f"import:{label}"


def attempt_row(
    head: tuple[int, Instant], position: int, event: AttemptEnded, follows: Event | None
) -> Row:
    execution, result, spec = event.execution, event.result, event.job.spec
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
        spec.name,
        spec.namespace,
        result.attempt,
        result.outcome,
        execution.node,
        started,
        result.finished_us,
        None if started is None else (result.finished_us - started) / 1000,
        result.status_code,
        result.error,
        result.response,
        trace,
    )


def replay_change_row(head: tuple[int, Instant], position: int, execution: Execution) -> Row:
    return (
        head[0],
        position,
        head[1],
        execution.id,
        execution.job_id,
        execution.replay_of,
        to_json(change_document(execution.change)),
    )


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
    except msgspec.DecodeError, UnicodeEncodeError, RecursionError:
        return "[]"
    return text

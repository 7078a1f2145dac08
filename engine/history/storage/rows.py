"""Converts a committed Raft log entry to history rows.

The conversion is pure, so every node writes the same rows. It must not read a clock, a random
number or the node's own name; every value comes from the event.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import Any, Final

from msgspec import UNSET

from engine.core.ids import Instant
from engine.history.audit.rows import (
    copy_rows,
    signed_head_detail,
)
from engine.history.queries.events import event_rows
from engine.history.queries.journal import journal_rows, undelivered_rows, watched_rows
from engine.history.queries.workflow_records import record_row
from engine.history.storage.change_rows import (
    audit_row,
    finding_row,
    job_version_row,
    noted_audit_rows,
    version_origin_row,
)
from engine.history.storage.changes import incident_changes, resource_change
from engine.history.storage.row_values import Row, Rows, make_row
from engine.history.storage.run_rows import (
    attempt_row,
    context_part_rows,
    context_row,
    execution_row,
    file_rows,
    imported_attempt_rows,
    imported_report_rows,
    imported_rows,
    metric_rows,
    replay_change_row,
    report_rows,
    settled_step_row,
    skipped_row,
    step_row,
    without_work_columns,
)
from engine.history.storage.schema import STORED
from engine.model.runs.execution import Effect, Injection
from engine.model.workflows.workflow import StepStatus
from engine.proof.record import SIGNING
from engine.state.messages import COMMANDS, Committed, Event
from engine.state.messages.audit import AttemptsNoted, AuditSigned, PersonErased
from engine.state.messages.events import EventsLeft, EventsTaken
from engine.state.messages.executions import (
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
    RunPrepared,
)
from engine.state.messages.findings import FindingChanged
from engine.state.messages.imports import ExecutionsImported, WorkflowRunsImported
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.messages.subscriptions import EventsPublished, EventsUndelivered
from engine.state.messages.workflows import FlowPrepared, StepSettled, StepSpread

_AUTOMATIC: Final = frozenset(name for name, kind in COMMANDS.items() if kind.IS_AUTOMATIC)
_RARE: Final = frozenset(
    {
        FindingChanged,
        ExecutionsImported,
        ExecutionAdded,
        RunPrepared,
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


def empty_rows() -> Rows:
    """Return an empty list of rows for every history table."""
    return {table.name: [] for table in STORED}


def _recorded_events(committed: Committed) -> Sequence[Event]:
    """Return the events of a log entry, with those of imported workflow runs unwrapped."""
    if WorkflowRunsImported not in committed.event_types:
        return committed.events
    events: list[Event] = []
    for event in committed.events:
        events += chain(*event.ends) if isinstance(event, WorkflowRunsImported) else (event,)
    return events


def estimate_row_count(committed: Committed) -> int:
    """Estimate how many history rows a log entry produces, without building them; 0 if none."""
    # An entry can have thousands of events, so they are read again only for a kind that occurs.
    kinds = list(map(type, _recorded_events(committed)))
    count = sum(map(_ONE_ROW.__contains__, kinds)) + is_audited(committed)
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
    # A row's key is the entry's index and `count`, so every node must add the rows in this order.
    head = (committed.index, committed.at)
    count = 0
    events, first_run = _recorded_events(committed), len(rows["executions"])
    for index, event in enumerate(events):
        if type(event) is AttemptEnded:
            follows = events[index + 1] if index + 1 < len(events) else None
            rows["attempts"].append(attempt_row(head, count, event, follows))
            count += 1
            if event.result.report is not UNSET:
                count += _add(rows, "attempt_reports", report_rows(head, count, event))
                if event.result.report.files:
                    count += _add(rows, "run_files", file_rows(head, count, event))
            if event.result.injected is not UNSET:
                count += _project_label(head, count, event, rows)
        elif type(event) is ExecutionEnded:
            rows["executions"].append(execution_row(head, count, event))
            count += 1
            if event.result is not None and event.result.report is not UNSET:
                count += _add(rows, "run_metrics", metric_rows(head, count, event))
            if event.execution.part is not None:
                rows["workflow_steps"].append(step_row(head, count, event))
                count += 1
            if event.execution.context is not UNSET:
                rows["run_contexts"].append(context_row(head, count, event))
                count += 1
                count += _add(rows, "run_context_parts", context_part_rows(head, count, event))
            if event.execution.exposure is not UNSET:
                count += _project_label(head, count, event, rows)
        elif type(event) is FiresSkipped:
            rows["executions"].append(skipped_row(head, count, event))
            count += 1
            if event.experiment:
                count += _project_label(head, count, event, rows)
        elif type(event) in _RARE:
            count += _project_rare(head, count, event, committed.actor, rows)
    # A replayed entry must give the rows that its peers wrote at the time.
    if not committed.records_work:
        rows["executions"][first_run:] = map(without_work_columns, rows["executions"][first_run:])
    if is_audited(committed):
        rows["audit"].append(audit_row(head, count, committed))
        count += 1
        if committed.events and isinstance(erasure := committed.events[0], PersonErased):
            for values in copy_rows(erasure):
                rows["audit"].append(make_row(head, count, values))
                count += 1
    if committed.watched:
        watched = watched_rows(committed)
        rows["journal"] += [
            make_row(head, position, values) for position, values in enumerate(watched, count)
        ]
        count += len(watched)
    return count


def _add(rows: Rows, table: str, new_rows: list[Row]) -> int:
    for row in new_rows:  # one by one, so that `BoundedRows` counts them
        rows[table].append(row)
    return len(new_rows)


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
    rows["injections"].append(
        make_row(head, position, (*run, attempt, label.experiment, label.effect))
    )
    return 1


def _project_rare(
    head: tuple[int, Instant], position: int, event: Event, actor: str, rows: Rows
) -> int:
    """Append the rows of an event that does not occur with every run, and return the count."""
    if isinstance(event, ExecutionsImported):
        count = _add(rows, "executions", imported_rows(head, position, event))
        if event.reports:
            attempts, metrics = imported_report_rows(head, position + count, event)
            count += _add(rows, "attempt_reports", attempts) + _add(rows, "run_metrics", metrics)
            count += _add(rows, "attempts", imported_attempt_rows(head, position + count, event))
        return count
    if isinstance(event, IncidentChanged):
        changes = incident_changes(event, head[1])
        rows["incidents"] += [
            make_row(head, row_position, values)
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
        attempts = noted_audit_rows(head, position, event)
        rows["audit"] += attempts
        return len(attempts)
    if isinstance(event, AuditSigned):
        columns = (actor, SIGNING, "", "accepted", signed_head_detail(event))
        salts = (event.salt, "")
        rows["audit"].append(make_row(head, position, (*columns, "", "", 1, [], "", *salts, None)))
    elif isinstance(event, FindingChanged):
        rows["findings"].append(finding_row(head, position, event))
    elif isinstance(event, ExecutionAdded | RunPrepared):
        # Only a replay with a changed request has a row, and its steps have none of their own.
        if event.execution.change is None or event.execution.part is not None:
            return 0
        rows["replay_changes"].append(replay_change_row(head, position, event.execution))
    elif isinstance(event, StepSettled):
        # A waiting step gets its row when it has a result.
        if event.settled.status is StepStatus.WAITING:
            return 0
        rows["workflow_steps"].append(settled_step_row(head, position, event))
    elif isinstance(event, FlowPrepared | StepSpread):
        # Events from earlier log levels do not name the namespace, and have no row.
        if not event.namespace:
            return 0
        rows["workflow_records"].append(make_row(head, position, record_row(event)))
    elif isinstance(event, ResourceSaved | ResourceDeleted):
        values = resource_change(event, actor)
        rows["resource_versions"].append(make_row(head, position, values))
    elif isinstance(event, JobCreated):
        rows["job_versions"].append(job_version_row(head, position, event.job, "created", actor))
    elif isinstance(event, JobUpdated):
        rows["job_versions"].append(
            job_version_row(head, position, event.job, "updated", actor, event.comment)
        )
        if event.origin:
            origin_row = version_origin_row(head, position, event.job, event.origin)
            rows["version_origins"].append(origin_row)
    elif isinstance(event, JobSwitched):
        rows["job_versions"].append(job_version_row(head, position, event.job, event.change, actor))
    else:
        assert isinstance(event, JobDeleted)
        rows["job_versions"].append(job_version_row(head, position, event.job, "deleted", actor))
    return 1


def is_audited(committed: Committed) -> bool:
    return committed.kind not in _AUTOMATIC and not committed.repeated

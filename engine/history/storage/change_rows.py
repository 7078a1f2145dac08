"""Builds the history rows that record changes: audit records, job versions and anomalies.

The builders are pure, as `engine.history.storage.rows` requires.
"""

from __future__ import annotations

import re
from typing import Any, Final

import msgspec

from engine.core.ids import Instant
from engine.history.audit.rows import (
    changes_of,
    erased_records,
    noted_attempts,
    split_salt,
)
from engine.history.migrations.job_documents import stored_document
from engine.history.storage.row_values import Row, make_row, to_json
from engine.model.jobs.job import Job
from engine.model.jobs.origin import VersionOrigin
from engine.state.messages import Committed, Rejected
from engine.state.messages.audit import AttemptsNoted
from engine.state.messages.findings import FindingChanged
from engine.state.messages.imports import DeleteHistory

AUDIT_IDS_MAX: Final = 100
_CAPITAL: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")
_actions: dict[str, str] = {}


def action_of(kind: str) -> str:
    """Convert a command's kind to its snake_case action name in the audit log.

    >>> action_of("CreateJobs")
    'create_jobs'
    """
    action = _actions.get(kind)
    if action is None:
        action = _actions[kind] = _CAPITAL.sub("_", kind).lower()
    return action


def finding_row(head: tuple[int, Instant], position: int, event: FindingChanged) -> Row:
    finding, job = event.finding, event.job
    return (
        head[0],
        position,
        head[1],
        finding.id,
        finding.job_id,
        job.spec.name if job else finding.job_name,
        job.spec.namespace if job else finding.namespace,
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
        finding.evidence,
        finding.by,
        finding.note,
        finding.metric or None,
    )


def job_version_row(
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
        actor or job.updated_by,
        comment,
        to_json(stored_document(job)),
    )


def version_origin_row(
    head: tuple[int, Instant], position: int, job: Job, origin: VersionOrigin
) -> Row:
    details = to_json(msgspec.to_builtins(origin))
    values = (job.id, job.namespace, job.version, origin.kind.value, origin.batch, details)
    return make_row(head, position, values)


def audit_row(head: tuple[int, Instant], position: int, committed: Committed) -> Row:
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
        if isinstance(value, str | int | float) or committed.kind == DeleteHistory.__name__:
            detail = {"value": value}
        elif isinstance(value, list | tuple) and all(isinstance(item, str) for item in value):
            detail = {"count": len(value), "values": list(value[:AUDIT_IDS_MAX])}
        detail |= erased_records(committed)
    return (
        head[0],
        position,
        head[1],
        committed.actor,
        action_of(committed.kind),
        committed.target,
        outcome,
        to_json(detail),
        committed.origin.namespace,
        committed.origin.address,
        1,
        to_json(changes_of(committed)),
        committed.person,
        *split_salt(committed.origin.salt),
        None,
    )


def noted_audit_rows(head: tuple[int, Instant], position: int, event: AttemptsNoted) -> list[Row]:
    """Return audit rows for requests refused before reaching the log, and for secret use."""
    return [
        make_row(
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

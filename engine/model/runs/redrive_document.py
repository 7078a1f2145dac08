"""Parses and formats the API documents of redrives, which resend permanently failed runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from engine.core import limits
from engine.core.clock import MINUTE_US, SECOND_US, rfc3339
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId, Instant
from engine.model.jobs.job import Document
from engine.model.runs.redrive import Redrive
from engine.model.validation.reader import Reader, shown

PER_MINUTE: Final = 60
PER_MINUTE_MAX: Final = 60_000


class DeadLetterSelection(NamedTuple):
    """A selection of permanently failed runs (dead letters), either by run ID or by filters."""

    since_us: Instant | None = None
    until_us: Instant | None = None
    target: str = ""
    namespace: str = ""
    job: str = ""
    recovered: bool | None = None
    executions: tuple[ExecutionId, ...] | None = None


class RedriveRequest(NamedTuple):
    """A request to send dead letters again: which ones, and at what rate."""

    chosen: DeadLetterSelection
    per_minute: int
    note: str


def parse_redrive(document: Mapping[str, Any]) -> RedriveRequest:
    """Parse and validate a request to send dead letters again.

    Raises:
        InvalidDocument: lists every problem in the document.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    chosen = DeadLetterSelection(
        since_us=reader.moment("since"),
        until_us=reader.moment("until"),
        target=reader.text("target"),
        namespace=reader.text("namespace"),
        job=reader.text("job"),
        recovered=None if reader.take("recovered") is None else reader.flag("recovered", False),
        executions=_executions(reader),
    )
    if chosen.executions is not None and chosen._replace(executions=None) != DeadLetterSelection():
        reader.add_problem(
            "executions", "cannot be combined with filters", "use either executions or filters"
        )
    if not problems and chosen == DeadLetterSelection():
        hint = 'such as {"target": "api.example.com:443"}, or {"since": "2027-01-01T00:00:00Z"}'
        reader.add_problem("executions", "are not listed, and no filter is given", hint)
    request = RedriveRequest(
        chosen=chosen,
        per_minute=reader.number("per_minute", PER_MINUTE, 1, PER_MINUTE_MAX, int),
        note=reader.text("note", most=limits.NOTE.maximum),
    )
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return request


def _executions(reader: Reader) -> tuple[ExecutionId, ...] | None:
    value = reader.take("executions")
    if value is None:
        return None
    is_list = isinstance(value, list) and all(isinstance(item, str) for item in value)
    if not is_list or not 1 <= len(value) <= limits.REDRIVE_RUNS.maximum:
        hint = f"give 1 to {limits.REDRIVE_RUNS.maximum:,} IDs from GET /api/v1/dead-letters"
        reader.add_problem("executions", f"{shown(value)} is not a list of executions", hint)
        return None
    return tuple(dict.fromkeys(value))


def redrive_document(redrive: Redrive) -> Document:
    """Return the API document of a redrive, which sends permanently failed runs again."""
    return {
        "id": redrive.id,
        "total": redrive.total,
        "begun": redrive.begun,
        "left": len(redrive.runs),
        "per_minute": round(MINUTE_US / redrive.every_us),
        "lasts": format_duration(len(redrive.runs) * redrive.every_us // SECOND_US * SECOND_US),
        "state": redrive.state.value,
        "namespaces": list(redrive.namespaces),
        "note": redrive.note,
        "by": redrive.by,
        "started_at": rfc3339(redrive.started_us or None),
        "ended_at": rfc3339(redrive.ended_us),
    }

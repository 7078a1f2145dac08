"""Parses and formats the API documents of redrives, which resend permanently failed runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, NamedTuple

from pydantic import BeforeValidator, Field

from engine.core import limits
from engine.core.clock import MINUTE_US, SECOND_US, rfc3339
from engine.core.durations import format_duration
from engine.core.ids import ExecutionId, Instant
from engine.model.jobs.job import Document
from engine.model.runs.redrive import Redrive
from engine.model.validation.document_model import (
    DocumentModel,
    Problems,
)
from engine.model.validation.field_types import (
    Flag,
    Moment,
    Note,
    Text,
    invalid_value,
    whole_number,
)
from engine.model.validation.hints import shown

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


def _read_executions(value: Any) -> tuple[ExecutionId, ...]:
    is_list = isinstance(value, list) and all(isinstance(item, str) for item in value)
    if not is_list or not 1 <= len(value) <= limits.REDRIVE_RUNS.maximum:
        hint = f"give 1 to {limits.REDRIVE_RUNS.maximum:,} IDs from GET /api/v1/dead-letters"
        raise invalid_value(f"{shown(value)} is not a list of executions", hint)
    return tuple(dict.fromkeys(value))


class RedriveRequest(DocumentModel):
    """The dead letters to run again: those in `executions`, or all that match the filters."""

    executions: Annotated[tuple[str, ...], BeforeValidator(_read_executions)] | None = None
    target: Text = ""
    namespace: Text = ""
    job: Text = ""
    """Only dead letters of this job, given by ID or as namespace/name."""
    since_us: Moment = Field(None, alias="since")
    """Start of the period (RFC 3339). Defaults to one week ago."""
    until_us: Moment = Field(None, alias="until")
    recovered: Flag | None = None
    """Filter by whether the dead letter's job has been succeeding since it failed."""
    per_minute: Annotated[int, whole_number(1, PER_MINUTE_MAX)] = PER_MINUTE
    """Maximum number of dead letters to run again per minute."""
    note: Note = ""

    @property
    def chosen(self) -> DeadLetterSelection:
        return DeadLetterSelection(*(getattr(self, name) for name in DeadLetterSelection._fields))


def parse_redrive(document: Mapping[str, Any]) -> RedriveRequest:
    """Parse and validate a request to send dead letters again.

    Raises:
        InvalidDocument: lists every problem in the document.
    """
    problems = Problems()
    request = problems.read(RedriveRequest, document)
    has_filters = request.chosen._replace(executions=None) != DeadLetterSelection()
    if request.executions and has_filters:
        hint = "use either executions or filters"
        problems.add("executions", "cannot be combined with filters", hint)
    if not (request.executions or has_filters or problems.found):
        hint = 'such as {"target": "api.example.com:443"}, or {"since": "2027-01-01T00:00:00Z"}'
        problems.add("executions", "are not listed, and no filter is given", hint)
    problems.raise_if_any()
    return request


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

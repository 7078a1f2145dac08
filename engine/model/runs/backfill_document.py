"""Parses backfill requests and formats backfills for the API."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Any, Final

from pydantic import Field

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.core.value import Value
from engine.model.jobs.job import Document
from engine.model.runs.backfill import Backfill
from engine.model.validation.document_model import (
    DocumentModel,
    Problems,
)
from engine.model.validation.field_types import (
    MOMENT,
    Choice,
    IfGiven,
    Moment,
    Note,
    whole_number,
)

PARALLEL_MAX: Final = 100


class Which(StrEnum):
    """Selects which fire times in a backfill's range are run.

    ALL: every fire time. SKIPPED: those that were skipped. FAILED: those whose run failed or has an
    unknown outcome. UNDONE: both skipped and failed ones.
    """

    ALL = "all"
    SKIPPED = "skipped"
    FAILED = "failed"
    UNDONE = "undone"


class BackfillRequest(DocumentModel):
    """A request to run a job for past fire times, computed from its current schedule."""

    REQUIRED = ("from",)

    since_us: IfGiven[Annotated[Instant, MOMENT]] = Field(None, alias="from")
    """Start of the period (RFC 3339)."""
    until_us: Moment = Field(None, alias="until")
    """End of the period (RFC 3339, exclusive). Defaults to now."""
    which: Choice[Which] = Which.UNDONE
    parallel: Annotated[int, whole_number(1, PARALLEL_MAX)] = 1
    """Number of runs at the same time. Must be 1 unless the job allows overlapping runs."""
    note: Note = ""


class BackfillOrder(Value, frozen=True, kw_only=True):
    """A valid request, from `since_us` up to but not including `until_us`."""

    since_us: Instant
    until_us: Instant
    which: Which
    parallel: int
    note: str


def parse_backfill(document: Mapping[str, Any], now_us: Instant) -> BackfillOrder:
    """Parse and validate a user's backfill request.

    Args:
        document: `from`, and optionally `until`, `which`, `parallel` and `note`.
        now_us: the current time in microseconds UTC. A backfill covers only earlier times.

    Raises:
        InvalidDocument: the request is invalid, with one problem for each error.
    """
    problems = Problems()
    request = problems.read(BackfillRequest, document)
    until_us = now_us if request.until_us is None else request.until_us
    if until_us > now_us:
        hint = "now or earlier; future fire times run on schedule"
        problems.add("until", "is in the future", hint)
    if request.since_us is None:
        problems.add("from", "is missing", "text such as 2026-11-01T00:00:00Z")
    elif request.since_us >= until_us:
        problems.add("from", "is not before until", "an earlier time")
    problems.raise_if_any()
    return request.to_stored(BackfillOrder, until_us=until_us)


def backfill_document(backfill: Backfill, job_name: str) -> Document:
    """Return a backfill as it appears in API responses."""
    return {
        "id": backfill.id,
        "job_id": backfill.job_id,
        "job_name": job_name,
        "from": rfc3339(backfill.spans[0][0]),
        "until": rfc3339(backfill.spans[-1][1]),
        "stretches": len(backfill.spans),
        "total": backfill.total,
        "begun": backfill.begun,
        "succeeded": backfill.succeeded,
        "failed": backfill.failed,
        "next": rfc3339(backfill.next_us),
        "parallel": backfill.parallel,
        "state": backfill.state.value,
        "reason": backfill.reason,
        "note": backfill.note,
        "by": backfill.by,
        "started_at": rfc3339(backfill.started_us),
        "ended_at": rfc3339(backfill.ended_us),
    }

"""Parses backfill requests and formats backfills for the API."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.model.runs.backfill import Backfill
from engine.model.validation.reader import Reader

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


@dataclass(frozen=True, slots=True, kw_only=True)
class BackfillRequest:
    """A request to backfill since_us (inclusive) to until_us (exclusive), in microseconds UTC."""

    since_us: Instant
    until_us: Instant
    which: Which
    parallel: int
    note: str


def parse_backfill(document: Mapping[str, Any], now_us: Instant) -> BackfillRequest:
    """Parse and validate a user's backfill request.

    Args:
        document: `from`, and optionally `until`, `which`, `parallel` and `note`.
        now_us: the current time in microseconds UTC. A backfill covers only earlier times.

    Raises:
        InvalidDocument: the request is invalid, with one problem for each error.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    since, until = reader.moment("from"), reader.moment("until")
    if since is None and not problems:
        reader.add_problem("from", "is missing", "text such as 2026-11-01T00:00:00Z")
    if until is not None and until > now_us:
        reader.add_problem(
            "until", "is in the future", "now or earlier; future fire times run on schedule"
        )
    until = now_us if until is None else until
    if since is not None and since >= until:
        reader.add_problem("from", "is not before until", "an earlier time")
    request = BackfillRequest(
        since_us=since or 0,
        until_us=until,
        which=reader.choice("which", Which, Which.UNDONE),
        parallel=reader.number("parallel", 1, 1, PARALLEL_MAX, int),
        note=reader.text("note", most=limits.NOTE.maximum),
    )
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return request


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

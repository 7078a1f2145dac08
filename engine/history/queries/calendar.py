"""Summarizes a year of runs in local time, by day and by hour of the week."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

import duckdb

from engine.core.clock import DAY_US, from_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, JobId
from engine.history.queries.load import LOAD_HOURS, LOAD_QUARTERS
from engine.history.queries.zone_offsets import wall_segments
from engine.history.readable import Readable
from engine.history.storage.derived import derived_progress, transaction, up_to_date_cte
from engine.history.storage.sqlfiles import sql
from engine.model.calendar import iso_date
from engine.model.jobs.job import Document
from engine.timing.zones import find_zone

SPAN_MAX_US: Final = 367 * DAY_US
"""A leap year, with room for a clock change."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CalendarScope:
    """The year, IANA time zone and optional job or namespace that a run heatmap covers.

    `since` and `until` replace the start and the end of the year.
    """

    year: int
    since: Instant | None = None
    until: Instant | None = None
    zone: str = "UTC"
    job_id: JobId | None = None
    namespace: str | None = None


def calendar(history: Readable, year: CalendarScope) -> Document:
    """Return runs, failures, skips and quantiles for each day and hour of the week with data.

    Quantiles are exact for one job or namespace. For all jobs they come from hourly aggregates and
    are off by less than 10%. In zones whose offset is not a whole hour, they are then for hours
    that begin up to 45 minutes earlier.

    Raises:
        InvalidDocument: the time zone does not exist, or the range is empty or too long.
    """
    find_zone(year.zone)  # reject an unknown zone before running any query
    since = _midnight(year.year, year.zone) if year.since is None else year.since
    until = _midnight(year.year + 1, year.zone) if year.until is None else year.until
    if not 0 < until - since <= SPAN_MAX_US:
        reason = "must be before until, and at most a year before it"
        raise InvalidDocument([Problem("since", reason, "use a range of up to 366 days")])
    wall = {"since": since, "until": until, **wall_segments(year.zone, since, until)}
    with history.cursor() as db:
        if year.job_id is None and year.namespace is None:
            rows = _all_jobs_rows(db, wall, history.watermark)
        else:
            parameters = {**wall, "namespace": year.namespace, "job_id": year.job_id}
            rows = db.execute(sql("calendar"), parameters).fetchall()
    days = [row for row in rows if row[0] is not None]
    return {
        "days": [{"date": iso_date(row[0]), **_numbers(row)} for row in days],
        "hours": [
            {"weekday": row[1], "hour": row[2], **_numbers(row)} for row in rows if row[0] is None
        ],
        "runs": sum(row[3] for row in days),
        "failed": sum(row[4] for row in days),
        "skipped": sum(row[5] for row in days),
    }


def _all_jobs_rows(
    db: duckdb.DuckDBPyConnection, wall: dict[str, Any], upto: int
) -> list[tuple[Any, ...]]:
    """Return the rows of the yearly run heatmap for all jobs, from the stored aggregates."""
    with transaction(db):
        counts = db.execute(
            up_to_date_cte(LOAD_QUARTERS) + sql("calendar_counts"),
            {**wall, "after": derived_progress(db, LOAD_QUARTERS), "upto": upto},
        ).fetchall()
        quantiles = db.execute(
            up_to_date_cte(LOAD_HOURS) + sql("calendar_quantiles"),
            {**wall, "after": derived_progress(db, LOAD_HOURS), "upto": upto},
        ).fetchall()
    p95 = {row[:3]: row[3:] for row in quantiles}
    return [(*row, *p95.get(row[:3], (None, None))) for row in counts]


def _midnight(year: int, zone: str) -> Instant:
    return from_datetime(datetime(year, 1, 1, tzinfo=ZoneInfo(zone)))


def _numbers(row: tuple[Any, ...]) -> Document:
    return {
        "runs": row[3],
        "failed": row[4],
        "skipped": row[5],
        "duration_p95_ms": row[6],
        "lateness_p95_ms": row[7],
    }

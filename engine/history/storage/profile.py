"""Statistics of each job by hour of the week, updated as runs finish."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import duckdb

from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.history.readable import ANY_TIME, Ended, Readable
from engine.history.storage.derived import (
    DerivedTable,
    derived_progress,
    transaction,
    up_to_date_cte,
)
from engine.history.storage.sqlfiles import sql
from engine.timing.zones import find_zone


@dataclass(frozen=True, slots=True, kw_only=True)
class SampleMoments:
    """Count, mean, sum of squared deviations, minimum and maximum of durations in ms."""

    count: int
    mean: float | None
    m2: float | None
    least: float | None
    most: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class HourOfWeek:
    """Statistics of a job's scheduled runs that were due in one hour of the week.

    Attributes:
        hour: 0 is Monday 00:00 in the job's time zone, and 167 is Sunday 23:00.
        runs: the number of runs that ended as success, failed or unknown.
        failed: the number of those that did not succeed.
        duration: the durations of the runs that started.
        lateness: the lateness of the runs that started; `least` is not stored.
    """

    hour: int
    runs: int
    failed: int
    duration: SampleMoments
    lateness: SampleMoments


def week_profile(history: Readable, job_id: JobId, ended: Ended = ANY_TIME) -> list[HourOfWeek]:
    """Return a job's statistics for each hour of the week with runs, from all durable rows.

    The stored totals are for all time, so those of a time range are computed from the runs.
    """
    is_stored = ended == ANY_TIME
    with history.cursor() as db, transaction(db):
        after = derived_progress(db, WEEK_PROFILES) if is_stored else -1
        values = _query_parameters(db, after, history.watermark, job_id) | ended._asdict()
        parts = up_to_date_cte(WEEK_PROFILES, "job_id = $job_id" if is_stored else "false")
        rows = db.execute(parts + sql("profile_merge"), values).fetchall()
    return [_hour(row) for row in rows]


def _query_parameters(
    db: duckdb.DuckDBPyConnection, after: int, upto: int, job_id: JobId | None = None
) -> dict[str, Any]:
    """Return the hour-of-week statistics query's parameters: log range and zone offsets.

    The time zone of each job version that ran is also stored in a temporary table.
    """
    chosen = {"after": after, "upto": upto, "job_id": job_id}
    first, last = db.execute(sql("profile_span"), chosen).fetchall()[0]
    db.execute(sql("profile_clocks"), chosen)
    names = db.execute("SELECT DISTINCT zone FROM temp.clocks WHERE zone IS NOT NULL").fetchall()
    stretches = [
        (name, *(seconds * SECOND_US for seconds in stretch))
        for name in sorted({"UTC", *(str(row[0]) for row in names)})
        for stretch in (_offset_periods(name, first, last) if first is not None else ())
    ]
    columns = [list(column) for column in zip(*stretches, strict=True)] or [[], [], [], []]
    zones = dict(zip(("zones", "starts", "ends", "offsets"), columns, strict=True))
    return {**chosen, **zones, **ANY_TIME._asdict()}


def _offset_periods(zone: str, first: Instant, last: Instant) -> list[tuple[int, int, int]]:
    try:
        time_zone = find_zone(zone)
    except InvalidDocument:  # this machine no longer knows the zone
        time_zone = find_zone("UTC")
    return time_zone.offset_periods(first // SECOND_US, last // SECOND_US)


def _hour(row: tuple[Any, ...]) -> HourOfWeek:
    return HourOfWeek(
        hour=row[1],
        runs=row[2],
        failed=row[3],
        duration=SampleMoments(count=row[4], mean=row[5], m2=row[6], least=row[7], most=row[8]),
        lateness=SampleMoments(count=row[9], mean=row[10], m2=row[11], least=None, most=row[12]),
    )


WEEK_PROFILES: Final = DerivedTable(
    table="week_profiles",
    values=_query_parameters,
    # trusted SQL
    merge_sql="WITH parts AS (SELECT * FROM week_profiles) " + sql("profile_merge"),  # noqa: S608
)

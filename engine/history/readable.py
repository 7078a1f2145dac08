"""Read interface to the history: a node's whole history, or the part a caller may see."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

import duckdb

from engine.core.ids import JobId
from engine.guard.visibility import Visibility
from engine.history.retention.cold_cache import ColdStorageCache
from engine.history.storage.schema import STORED, Table
from engine.history.storage.sqlfiles import sql

if TYPE_CHECKING:
    import pyarrow as pa

HIDDEN_TABLE_CONDITIONS: Final = {
    "load_quarters": "false",
    "load_hours": "false",
    "week_profiles": "false",
    "derived": "name NOT LIKE 'load%' AND name NOT LIKE 'week_profiles%'",
}
"""Row conditions that hide cluster-wide aggregates, which are recomputed from visible rows."""
FILTERED_TABLES: Final = tuple(table.name for table in STORED)
"""The history tables whose rows are filtered by what the caller may see."""
COLUMNS: Final = {"job_versions": "*, rowid"}
"""Select lists of views that need `rowid`, which a view only has if it selects it.

The `profile_clocks` query needs this one.
"""
_CREATING_VIEWS: Final = threading.Semaphore(max(1, (os.cpu_count() or 1) - 1))
"""Leaves a processor for the scheduler when a team sends many requests at once."""


class Readable(Protocol):
    """Read access to the history, as provided by `History`."""

    @property
    def watermark(self) -> int:
        """The Raft log index up to which the history has all rows."""
        ...

    @property
    def sizes(self) -> Mapping[str, int]:
        """The size in bytes of the stored run text of each namespace that has a history quota."""
        ...

    @property
    def cold_storage(self) -> ColdStorageCache:
        """The cache of the history that has moved from the local tables to cold storage."""
        ...

    def catch_up(self) -> None:
        """Have the rows written whose write was deferred."""
        ...

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Wait up to `timeout_s` for a log entry's rows, and return whether they arrived."""
        ...

    def cursor(self) -> AbstractContextManager[duckdb.DuckDBPyConnection]:
        """Provide a new database cursor for one thread and one unit of work."""
        ...


class VisibleHistory:
    """The part of the history that one caller may see.

    Each cursor has temporary views that filter and hide the real tables.

    Args:
        history: the node's whole history.
        visibility: what the caller may see.
    """

    def __init__(self, history: Readable, visibility: Visibility):
        self._full_history = history
        rows = {name: visibility.rows(name) for name in FILTERED_TABLES}
        self._views = ";".join(
            # trusted SQL
            f"CREATE TEMP VIEW {name} AS SELECT {COLUMNS.get(name, '*')} "  # noqa: S608
            f"FROM h.main.{name} WHERE {condition}"
            for name, condition in (rows | HIDDEN_TABLE_CONDITIONS).items()
        )

    @property
    def watermark(self) -> int:
        """The Raft log index up to which the history has all rows."""
        return self._full_history.watermark

    @property
    def sizes(self) -> Mapping[str, int]:
        """Stored text size by namespace. It is unfiltered, so look up only visible namespaces."""
        return self._full_history.sizes

    @property
    def cold_storage(self) -> ColdStorageCache:
        """The cold storage cache. It is unfiltered, so use it only for runs the caller may see."""
        return self._full_history.cold_storage

    def catch_up(self) -> None:
        """Have the rows written whose write was deferred."""
        self._full_history.catch_up()

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Wait up to `timeout_s` for a log entry's rows, and return whether they arrived."""
        return self._full_history.wait_for(index, timeout_s)

    @contextmanager
    def cursor(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """Provide a database cursor on which tables have only the rows the caller may see."""
        with self._full_history.cursor() as cursor:
            with _CREATING_VIEWS:
                cursor.execute(self._views)
            yield cursor


def fetch_all(history: Readable, query: str, parameters: object = None) -> list[tuple[Any, ...]]:
    """Run a query on a cursor of its own, and return all rows."""
    with history.cursor() as db:
        return db.execute(query, parameters).fetchall()


def fetch_one(history: Readable, query: str, parameters: object = None) -> tuple[Any, ...] | None:
    """Run a query on a cursor of its own, and return the first row, if there is one."""
    with history.cursor() as db:
        return db.execute(query, parameters).fetchone()


def fetch_table(history: Readable, query: str, parameters: object) -> pa.Table:
    """Run a query on a cursor of its own, and return the result as an Arrow table."""
    with history.cursor() as db:
        return db.sql(query, params=parameters).to_arrow_table()


def recorded_days(
    db: duckdb.DuckDBPyConnection, table: Table, condition: str, parameters: object = None
) -> list[str]:
    """Return the days, in order, on which the rows that meet a trusted condition were recorded."""
    query = f"SELECT DISTINCT recorded_at::DATE::VARCHAR FROM {table.name} WHERE {condition}"  # noqa: S608
    return sorted(day for (day,) in db.execute(query, parameters).fetchall())


class Ended(NamedTuple):
    """The range in which runs ended, in microseconds. The fields are SQL parameters."""

    ended_since: int | None = None
    ended_until: int | None = None


ANY_TIME: Final = Ended()


def read_job_runs(
    db: duckdb.DuckDBPyConnection,
    job_ids: Sequence[JobId],
    most: int,
    *,
    by_hour: bool = False,
    with_injected: bool = False,
    scheduled_only: bool = True,
    until_us: int | None = None,
    ended: Ended = ANY_TIME,
) -> pa.Table:
    """Return the latest `most` runs of each job as an Arrow table, oldest first.

    Args:
        db: a connection with the tables `executions` and `injections`.
        job_ids: the jobs to read.
        most: the number of rows for each job.
        by_hour: whether a row summarizes the runs of an hour.
        with_injected: whether to include the single runs that a chaos experiment affected.
        scheduled_only: whether to leave out the runs that events and workflows started. Forecasts
            and costs are about fire times, so only anomalies and statistics include those runs.
            They get `most` rows of their own, so that they cannot crowd out the scheduled ones.
        until_us: leave out the runs that were due later. It does not apply with `by_hour`.
        ended: leave out the runs that ended at other times. It does not apply with `by_hour`.
    """
    values = {"jobs": list(job_ids), "most": most, "scheduled_only": scheduled_only}
    if by_hour:
        return db.sql(sql("job_hours"), params=values).to_arrow_table()
    values |= {"with_injected": with_injected, "until": until_us, **ended._asdict()}
    return db.sql(sql("job_runs"), params=values).to_arrow_table()


def read_job_metrics(
    db: duckdb.DuckDBPyConnection,
    job_ids: Sequence[JobId],
    most: int,
    *,
    by_hour: bool = False,
    metric: str | None = None,
    until_us: int | None = None,
) -> pa.Table:
    """Return the latest `most` values of each metric of some jobs, as `job_metrics.sql` says."""
    values = {"jobs": list(job_ids), "most": most, "by_hour": by_hour, "metric": metric}
    return db.sql(sql("job_metrics"), params=values | {"until": until_us}).to_arrow_table()

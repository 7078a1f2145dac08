"""Reads finished runs from the exported Parquet segments, for processes outside the node."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import duckdb

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.export.manifest import live_paths
from engine.history.readable import read_job_metrics, read_job_runs
from engine.history.storage.memory_limits import QUERY_MB, memory_limit
from engine.history.storage.sqlfiles import sql
from engine.model.finding import Finding, FindingState

if TYPE_CHECKING:
    import pyarrow as pa

FAILURES_MAX: Final = 20_000
TABLES: Final = ("executions", "injections")
"""The exported tables that the reader opens, in the reverse of their export order."""
TRIES: Final = 3


class FailureRow(NamedTuple):
    """A failed run. `at_us` is its fire time, and `recovered_us` that of the next success.

    `has_only_status` marks a command or a ping whose output names no cause.
    """

    job_id: JobId
    execution_id: ExecutionId
    at_us: Instant
    cause: str
    cause_line: str
    recovered_us: Instant | None
    has_only_status: bool = False


type Rows = list[tuple[Any, ...]]


class SegmentReader:
    """Queries the exported history, which lags the node by a few seconds at most.

    It keeps no files open between queries.

    Args:
        export_dir: the node's `export/` directory.
    """

    def __init__(self, export_dir: Path):
        self._export_dir = export_dir

    def jobs_with_runs_after(self, raft_index: int) -> tuple[list[JobId], int]:
        """Return the jobs with runs that finished after a log entry, and the newest such entry."""
        values = {"after": raft_index}
        rows = self._query(lambda db: db.execute(sql("jobs_after"), values).fetchall())
        newest = max((int(row[1]) for row in rows), default=raft_index)
        return [str(row[0]) for row in rows], newest

    def runs(self, job_ids: Sequence[JobId], most: int, **options: Any) -> pa.Table:
        """Return the latest `most` runs of each job, with the options of `read_job_runs`."""
        return self._query(lambda db: read_job_runs(db, job_ids, most, **options))

    def job_hours(self, job_ids: Sequence[JobId], most: int, **options: Any) -> pa.Table:
        """Return the latest `most` hours in which each of the jobs ran, oldest first."""
        return self._query(lambda db: read_job_runs(db, job_ids, most, by_hour=True, **options))

    def metrics(self, job_ids: Sequence[JobId], most: int, **options: Any) -> pa.Table:
        """Return the latest `most` values of each metric, with `read_job_metrics`'s options."""

        def fetch_metrics(db: duckdb.DuckDBPyConnection) -> pa.Table:
            self._create_view(db, "run_metrics")
            self._create_view(db, "workflow_steps")
            return read_job_metrics(db, job_ids, most, **options)

        return self._query(fetch_metrics)

    def findings(self) -> list[Finding]:
        """Return every recorded anomaly, in the state that users or the detector last gave it."""
        paths = [str(path) for path in live_paths(self._export_dir, "findings")]
        if not paths:
            return []

        def fetch_findings(db: duckdb.DuckDBPyConnection) -> Rows:
            files = db.read_parquet(paths, union_by_name=True)
            has_metric = "metric" in files.columns  # not until old files are exported again
            files.select("*" if has_metric else "*, '' AS metric").create_view("findings")
            return db.execute(sql("findings_told")).fetchall()

        return [_finding(row) for row in self._query(fetch_findings)]

    def load_hours(
        self, job_ids: Sequence[JobId] | None, since: Instant, until: Instant, known_by: Instant
    ) -> pa.Table:
        """Return the runs and busy seconds of each hour, for some jobs or the whole cluster."""
        values = {
            "jobs": None if job_ids is None else list(job_ids),
            "since": since,
            "until": until,
            "known_by": known_by,
        }
        return self._query(lambda db: db.sql(sql("load_hours"), params=values).to_arrow_table())

    def busiest(self, since: Instant, until: Instant) -> list[JobId]:
        """Return the jobs that ran in a time window, those with the most runs first."""
        values = {"since": since, "until": until}
        rows = self._query(lambda db: db.execute(sql("busiest"), values).fetchall())
        return [str(row[0]) for row in rows]

    def failures(self, since_us: Instant) -> list[FailureRow]:
        """Return the failed runs due since a time, oldest first."""
        values = {"since": since_us, "most": FAILURES_MAX}
        rows = self._query(lambda db: db.execute(sql("failures"), values).fetchall())
        return [FailureRow(*row) for row in rows]

    def _query[T](self, question: Callable[[duckdb.DuckDBPyConnection], T]) -> T:
        """Run a query on the exported Parquet files, retrying if a merge removes some."""
        for _ in range(TRIES - 1):
            with contextlib.suppress(duckdb.IOException), self._open() as db:
                return question(db)
        with self._open() as db:
            return question(db)

    @contextlib.contextmanager
    def _open(self) -> Iterator[duckdb.DuckDBPyConnection]:
        with duckdb.connect(config={"threads": "1", "memory_limit": memory_limit(QUERY_MB)}) as db:
            for table in TABLES:
                self._create_view(db, table)
            yield db

    def _create_view(self, db: duckdb.DuckDBPyConnection, table: str) -> None:
        if paths := [str(path) for path in live_paths(self._export_dir, table)]:
            db.read_parquet(paths, union_by_name=True).create_view(table)
        else:
            db.execute(sql(f"no_{table}"))


def _finding(row: tuple[Any, ...]) -> Finding:
    *_, state, author, note = row
    names = (
        *("id", "job_id", "detector", "signal", "first_us", "last_us", "runs", "score"),
        *("value", "low", "high", "unit", "execution_id", "evidence", "metric"),
    )
    fields = dict(zip(names, row, strict=False))
    return Finding(**fields, state=FindingState(state), by=author, note=note)

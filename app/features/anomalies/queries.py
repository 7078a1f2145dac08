"""Queries on the exported history that only anomaly detection uses."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import duckdb

from app.node.worker_tasks import DETECTOR_RUNS_MIN
from engine.core.clock import HOUR_US
from engine.core.ids import Instant, JobId
from engine.history.export.manifest import live_paths
from engine.history.export.reader import Rows, SegmentReader
from engine.history.storage.sqlfiles import expand

SAMPLE_RUNS: Final = 250_000
"""The node reads at most this many runs to decide whether to start anomaly detection."""
FREQUENT_RUNS_MIN: Final = 20
SHORT_HISTORY_SPAN_US: Final = 2 * HOUR_US
"""No detector reports on fewer than `FREQUENT_RUNS_MIN` runs that span less time than this."""

_RUN_COUNTS: Final = """
SELECT job_id, count(*), count(*) FILTER (is_recent), count(*) FILTER (is_recent AND failed),
    coalesce(min(at_us) FILTER (NOT failed), 0), coalesce(max(at_us) FILTER (NOT failed), 0)
FROM (
    SELECT job_id, epoch_us(scheduled_time) AS at_us, at_us >= $since AS is_recent,
        is_failure AS failed
    FROM {analyzed_runs}
    WHERE id NOT IN (SELECT execution_id FROM injections)
)
GROUP BY job_id
"""
_JOBS_WITH_METRICS: Final = """
SELECT job_id FROM executions WHERE cpu_ms IS NOT NULL OR peak_memory_bytes IS NOT NULL
UNION SELECT job_id FROM run_metrics
"""
_HAS_ENOUGH_RUNS: Final = """
SELECT bool_or(runs >= $frequent_least OR (runs >= $least AND span_us >= $span))
    OR count(*) FILTER (has_failed) > 1 OR sum(runs) = $sample
FROM (
    SELECT count(*) AS runs, bool_or(is_failure) AS has_failed,
        max(at_us) - min(at_us) AS span_us
    FROM (
        SELECT job_id, is_failure, epoch_us(scheduled_time) AS at_us FROM {analyzed_runs}
        LIMIT $sample
    )
    GROUP BY job_id
)
"""
_IMPORTS: Final = """
SELECT job_id, arg_max(namespace, raft_index), arg_max(job_name, raft_index),
    substr(arg_max(node_id, raft_index), 8),
    epoch_us(min(scheduled_time)), epoch_us(max(scheduled_time))
FROM {analyzed_runs}
WHERE node_id LIKE 'import:%'
GROUP BY job_id
ORDER BY job_id
"""
_PAGE: Final = """
WITH runs AS NOT MATERIALIZED (
    SELECT scheduled_time AS due FROM {analyzed_runs}
    WHERE job_id = $job AND id NOT IN (SELECT execution_id FROM injections)
),
earlier AS (FROM runs WHERE due <= make_timestamp($after) ORDER BY due DESC LIMIT $before),
later AS (FROM runs WHERE due > make_timestamp($after) ORDER BY due LIMIT $most)
SELECT coalesce((SELECT epoch_us(min(due)) FROM earlier), $after),
    coalesce(epoch_us(max(due)), $after), count(*)
FROM later
"""


class RunCounts(NamedTuple):
    """Counts of a job's analyzed runs, and the fire times of its first and last success, or 0."""

    job_id: JobId
    runs: int
    recent: int
    recent_failures: int
    first_success_us: Instant
    last_success_us: Instant


class RunReader(SegmentReader):
    """Queries the exported runs on one connection, for the duration of a `with`.

    Opening a connection takes longer than a query on a few new runs.
    """

    def __init__(self, export_dir: Path):
        super().__init__(export_dir)
        self._condition = "true"
        self._db: duckdb.DuckDBPyConnection | None = None
        self._cleanup = contextlib.ExitStack()

    def __enter__(self) -> RunReader:
        return self

    def __exit__(self, *_: object) -> None:
        self._db = None
        self._cleanup.close()

    def limit_to(self, after: int, upto: int, condition: str = "true") -> None:
        """Limit further queries to the runs of some log entries that meet an SQL condition.

        DuckDB then skips the other files. Unlike `rows` in `SegmentReader`, this does not hide the
        labels of chaos experiments.
        """
        self._condition = f"raft_index > {after} AND raft_index <= {upto} AND {condition}"

    def limit_to_times(self, since_us: Instant, until_us: Instant) -> None:
        """Limit further queries to the runs that were due between two times, inclusive."""
        self._condition = (
            f"scheduled_time BETWEEN make_timestamp({since_us}) AND make_timestamp({until_us})"
        )

    def imports(self) -> list[tuple[JobId, str, str, str, Instant, Instant]]:
        """Return the jobs that have imported runs for the detectors to examine.

        Each row has the job's ID, namespace and name, the import's label, and the times of the
        first and last run.
        """
        return self._fetch(_IMPORTS)

    def page(
        self, job: JobId, after_us: Instant, before: int, most: int
    ) -> tuple[Instant, Instant, int]:
        """Find a job's `before` runs up to a time, and at most `most` runs after it.

        Returns the fire times of the first and the last of these runs, and the number after it.
        """
        [(since_us, until_us, count)] = self._fetch(
            _PAGE, job=job, after=after_us, before=before, most=most
        )
        return since_us, until_us, count

    def count(self) -> int:
        """Return the number of rows, whatever their trigger and status."""
        return int(self._fetch("SELECT count(*) FROM executions")[0][0])

    def run_counts(self, since_us: Instant) -> list[RunCounts]:
        """Count the runs that detectors examine. Those due since `since_us` are recent."""
        return [RunCounts(*row) for row in self._fetch(_RUN_COUNTS, since=since_us)]

    def jobs_with_metrics(self) -> set[JobId]:
        """Return the jobs whose runs have CPU time or a metric."""

        def fetch_jobs(db: duckdb.DuckDBPyConnection) -> Rows:
            self._create_view(db, "run_metrics")
            return db.execute(_JOBS_WITH_METRICS).fetchall()

        return {job for (job,) in self._query(fetch_jobs)}

    def jobs_in_experiments(self) -> set[JobId]:
        """Return the jobs that a chaos experiment has affected."""
        return {job for (job,) in self._fetch("SELECT DISTINCT job_id FROM injections")}

    def has_enough_runs(self) -> bool:
        """Return whether a job has enough runs, two jobs have failed, or the history is large."""
        rows = self._fetch(
            _HAS_ENOUGH_RUNS,
            least=DETECTOR_RUNS_MIN,
            span=SHORT_HISTORY_SPAN_US,
            frequent_least=FREQUENT_RUNS_MIN,
            sample=SAMPLE_RUNS,
        )
        return bool(rows[0][0])

    def _fetch(self, query: str, **parameters: int | str) -> Rows:
        return self._query(lambda db: db.execute(expand(query), parameters).fetchall())

    def _create_view(self, db: duckdb.DuckDBPyConnection, table: str) -> None:
        paths = [str(path) for path in live_paths(self._export_dir, table)]
        if table == "run_metrics" and paths:  # created for each query, so it has the latest limit
            db.read_parquet(paths).filter(self._condition).create_view(table)
        else:
            super()._create_view(db, table)

    @contextlib.contextmanager
    def _open(self) -> Iterator[duckdb.DuckDBPyConnection]:
        if self._db is None:
            self._db = self._cleanup.enter_context(super()._open())
            self._db.execute("ALTER VIEW executions RENAME TO all_executions")
        try:
            self._db.view("all_executions").filter(self._condition).create_view("executions")
            yield self._db
        except duckdb.IOException:  # a merge has removed a file, so the retry must list them again
            self.__exit__()
            raise

"""Examines the tables that runs have stored, including those of manual runs and repairs."""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import duckdb
import msgspec

from analytics.anomaly_groups import by_job
from analytics.findings import QUIET_US
from analytics.table_changes import NAME, RUNS_NEEDED, StoredTable, table_anomalies
from engine.core.ids import Instant, JobId
from engine.history.export.exporter import export_progress
from engine.history.export.manifest import live_paths
from engine.history.export.reader import Rows, SegmentReader
from engine.history.storage.sqlfiles import sql
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import MetricGoal
from engine.model.runs.tables import TableProfile

_LOG: Final = logging.getLogger(__name__)

JOBS_PER_READ: Final = 20
_JOBS_WITH_NEW_TABLES: Final = """
SELECT DISTINCT job_id FROM run_files
WHERE raft_index > $after AND recorded_at > make_timestamp($since) AND row_count IS NOT NULL
"""


class TableScanner(SegmentReader):
    """Finds the anomalies of the tables that were exported since its last scan."""

    def __init__(self, export_dir: Path):
        super().__init__(export_dir)
        self._index = 0

    def scan(
        self, now_us: Instant, goals: Mapping[JobId, Sequence[MetricGoal]]
    ) -> Iterator[Finding]:
        """Yield new anomalies, and those that have changed or ended."""
        index, _ = export_progress(self._export_dir)
        if index == self._index or not live_paths(self._export_dir, "run_files"):
            return
        after = self._index if self._index < index else 0  # setting the time back rewinds it
        rows = self._fetch(_JOBS_WITH_NEW_TABLES, after=after, since=now_us - QUIET_US)
        still_open = by_job(
            finding
            for finding in self.findings()
            if finding.detector == NAME and finding.state is not FindingState.RESOLVED
        )
        jobs = sorted({job for (job,) in rows} | still_open.keys())
        for start in range(0, len(jobs), JOBS_PER_READ):
            stored = self._stored_tables(batch := jobs[start : start + JOBS_PER_READ])
            for job in batch:
                try:
                    tables = [*map(_stored_table, stored[job])]
                    known = still_open.get(job, ())
                    yield from table_anomalies(job, tables, known, now_us, goals.get(job, ()))
                except Exception:  # a redaction may have changed a name or a profile
                    _LOG.exception("the tables of job %s could not be examined", job)
        self._index = index

    def _stored_tables(self, jobs: list[JobId]) -> dict[JobId, Rows]:
        rows = defaultdict[JobId, Rows](list)
        for job, *table in self._fetch(sql("stored_tables"), jobs=jobs, most=RUNS_NEEDED):
            rows[job].append(tuple(table))
        return rows

    def _fetch(self, query: str, **values: Any) -> Rows:
        def fetch_rows(db: duckdb.DuckDBPyConnection) -> Rows:
            self._create_view(db, "run_files")
            self._create_view(db, "workflow_steps")
            return db.execute(query, values).fetchall()

        return self._query(fetch_rows)


def _stored_table(row: tuple[Any, ...]) -> StoredTable:
    run, at_us, ended_us, name, text, item = row
    profile = msgspec.json.decode(text, type=TableProfile)
    return StoredTable(run, at_us, ended_us, name, profile, item)

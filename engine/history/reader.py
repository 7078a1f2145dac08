"""Reads the exported segments, for processes beside the node: finished runs as Arrow tables."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias, TypeVar

import duckdb
import pyarrow as pa

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.export import progress
from engine.history.imported import ImportedName, imported_names
from engine.history.segments import live_paths
from engine.history.sqlfiles import sql
from engine.model.finding import Finding, FindingState

MEMORY_MB: Final = 512
FAILURES_MAX: Final = 20_000
TABLES: Final = ("executions", "injections")
"""In the reverse order of their export."""
TRIES: Final = 3
T = TypeVar("T")


class FailureRow(NamedTuple):
    """A run that failed; `at_us` is its fire time."""

    job_id: JobId
    execution_id: ExecutionId
    at_us: Instant
    error: str


Rows: TypeAlias = list[tuple[Any, ...]]
Ask: TypeAlias = Callable[[str], Rows]
"""A named query over the chosen runs, as rows."""


class SegmentReader:
    """Questions over `export/`, at most some seconds behind the node; holds no file open.

    Args:
        export_dir: the node's `export/`.
        rows: the SQL condition of the executions that whoever asks may see.
    """

    def __init__(self, export_dir: Path, rows: str = "true"):
        self._export_dir = export_dir
        self._rows = rows

    def jobs_with_runs_after(self, raft_index: int) -> tuple[list[JobId], int]:
        """The jobs of which runs ended in entries after that one, and the newest entry there is."""
        values = {"after": raft_index}
        rows = self._ask(lambda db: db.execute(sql("jobs_after"), values).fetchall())
        newest = max((int(row[1]) for row in rows), default=raft_index)
        return [str(row[0]) for row in rows], newest

    def runs(self, job_ids: Sequence[JobId], most: int) -> pa.Table:
        """The latest `most` runs of each job that no experiment affected; see `job_runs.sql`."""
        values = {"jobs": list(job_ids), "most": most, "with_injected": False}
        return self._ask(lambda db: db.sql(sql("job_runs"), params=values).to_arrow_table())

    def job_hours(self, job_ids: Sequence[JobId], most: int) -> pa.Table:
        """The latest `most` hours in which each of the jobs ran, oldest first: `job_hours`."""
        values = {"jobs": list(job_ids), "most": most}
        return self._ask(lambda db: db.sql(sql("job_hours"), params=values).to_arrow_table())

    def findings(self) -> list[Finding]:
        """Every finding that was ever recorded, as people and the analyst left it."""
        paths = [str(path) for path in live_paths(self._export_dir, "findings")]
        if not paths:
            return []

        def told(db: duckdb.DuckDBPyConnection) -> Rows:
            db.read_parquet(paths, union_by_name=True).create_view("findings")
            return db.execute(sql("findings_told")).fetchall()

        return [_finding(row) for row in self._ask(told)]

    def load_hours(
        self, job_ids: Sequence[JobId] | None, since: Instant, until: Instant, known_by: Instant
    ) -> pa.Table:
        """Runs and busy seconds by hour, of jobs or of the cluster; see `sql/load_hours.sql`."""
        values = {
            "jobs": None if job_ids is None else list(job_ids),
            "since": since,
            "until": until,
            "known_by": known_by,
        }
        return self._ask(lambda db: db.sql(sql("load_hours"), params=values).to_arrow_table())

    def busiest(self, since: Instant, until: Instant) -> list[JobId]:
        """The jobs that ran, those with the most runs first."""
        values = {"since": since, "until": until}
        rows = self._ask(lambda db: db.execute(sql("busiest"), values).fetchall())
        return [str(row[0]) for row in rows]

    def failures(self, since_us: Instant) -> tuple[list[FailureRow], dict[JobId, float]]:
        """Scheduled runs due since then that failed, oldest first, and each job's failure rate."""
        since = {"since": since_us}
        values = {**since, "most": FAILURES_MAX}
        rows = self._ask(lambda db: db.execute(sql("failures"), values).fetchall())
        rates = self._ask(lambda db: db.execute(sql("failure_rates"), since).fetchall())
        return [FailureRow(*row) for row in rows], {str(job): float(rate) for job, rate in rates}

    def imported(self, job_ids: Sequence[JobId]) -> dict[JobId, ImportedName]:
        """Those of the jobs that only their imported executions know."""
        names = self._ask(lambda db: list(imported_names(db, job_ids)))
        return {one.id: one for one in names}

    def _ask(self, question: Callable[[duckdb.DuckDBPyConnection], T]) -> T:
        """The answer of segments that are there: a merge may take files away while one asks."""
        for _ in range(TRIES - 1):
            with contextlib.suppress(duckdb.IOException), self._open() as db:
                return question(db)
        with self._open() as db:
            return question(db)

    def choose(self, selection: Mapping[str, Any], tell: Callable[[Ask], T]) -> T:
        """Choose runs once and tell something of them: `report_runs.sql` names the keys."""

        def chosen(db: duckdb.DuckDBPyConnection) -> T:
            db.execute(sql("report_runs"), dict(selection))
            return tell(lambda name: db.execute(sql(name)).fetchall())

        return self._ask(chosen)

    def reached(self) -> tuple[int, Instant]:
        """The newest entry that the segments hold, and the moment that they show, us UTC."""
        return progress(self._export_dir)

    @contextlib.contextmanager
    def _open(self) -> Iterator[duckdb.DuckDBPyConnection]:
        with duckdb.connect(config={"threads": "1", "memory_limit": f"{MEMORY_MB}MB"}) as db:
            for table in TABLES:
                paths = [str(path) for path in live_paths(self._export_dir, table)]
                if paths:
                    found = db.read_parquet(paths, union_by_name=True)
                    found.filter(self._rows).create_view(table)
                else:
                    db.execute(sql(f"no_{table}"))
            yield db


def _finding(row: tuple[Any, ...]) -> Finding:
    *_, state, by, note = row
    names = (
        *("id", "job_id", "detector", "signal", "first_us", "last_us", "runs", "score"),
        *("value", "low", "high", "unit", "execution_id", "evidence"),
    )
    known = dict(zip(names, row, strict=False))
    return Finding(**known, state=FindingState(state), by=by, note=note)

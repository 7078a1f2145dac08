"""Looks up imported runs, and the jobs that exist only as the names on them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import duckdb

from engine.core.ids import ExecutionId, Instant, JobId, imported_job_id
from engine.history.retention.requests import read_deletions
from engine.history.storage.run_rows import imported_by
from engine.history.storage.sqlfiles import sql


class ImportedName(NamedTuple):
    """The job name that imported runs refer to. The cluster has no job with this id."""

    id: JobId
    namespace: str
    name: str


class StoredImport(NamedTuple):
    """An imported run in the history."""

    id: ExecutionId
    label: str
    job_id: JobId
    scheduled_us: Instant
    completed_us: Instant


def runs_of_other_imports(
    db: duckdb.DuckDBPyConnection, label: str, ends_us: Collection[Instant]
) -> Iterator[StoredImport]:
    """Yield the runs under other labels that ended at these times, except for deleted ones."""
    deletions, prefix = read_deletions(db), imported_by("")
    rows = db.execute(
        "SELECT id, node_id, job_id, epoch_us(scheduled_time), epoch_us(completed_at), namespace, "
        "raft_index FROM executions WHERE starts_with(node_id, ?) AND node_id != ? "
        "AND completed_at BETWEEN make_timestamp(?::BIGINT) AND make_timestamp(?::BIGINT) "
        "AND epoch_us(completed_at) IN (SELECT unnest(?))",
        [prefix, imported_by(label), min(ends_us), max(ends_us), list(ends_us)],
    ).fetchall()
    for run_id, node, job_id, scheduled_us, completed_us, namespace, index in rows:
        other = node.removeprefix(prefix)
        is_deleted = any(
            other in deletion.labels
            and deletion.namespace in ("", namespace)
            and index <= deletion.log_index
            for deletion in deletions
        )
        if not is_deleted:
            yield StoredImport(run_id, other, job_id, scheduled_us, completed_us)


def imported_names(
    db: duckdb.DuckDBPyConnection, jobs: Sequence[JobId], name: str = ""
) -> Iterator[ImportedName]:
    """Yield jobs that exist only in imported runs, latest import first.

    A job matches if its id is in `jobs` or it is named `name`.

    `name` is `namespace/name`. Runs that were imported into an existing job carry that job's id and
    are not included.
    """
    rows = db.execute(sql("imported_jobs"), {"jobs": list(jobs), "name": name}).fetchall()
    for job_id, namespace, job_name, label in rows:
        if job_id == imported_job_id(label, namespace, job_name):
            yield ImportedName(job_id, namespace, job_name)

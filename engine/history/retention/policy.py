"""Retention: deletes runs from the history once they are old enough.

Expired rows are removed from the tables, the derived tables and the exported files. If an archive
is configured, they are first written there as Parquet. Whole days are removed, by the day on which
a row was recorded.

Nothing is deleted until the clock has been stable, so that a clock that jumps ahead for an hour
cannot empty the history.

Each step is safe to repeat. Rows are archived first, then deleted, and their exported files are
rewritten last, so the files never lack a row that the tables still have.
"""

from __future__ import annotations

import contextlib
import logging
import shutil
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, fields
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final, Protocol

import duckdb
import orjson

from engine.core.clock import DAY_US
from engine.core.files import atomic_path, fsync_file, write_atomically
from engine.core.ids import Instant
from engine.history.readable import recorded_days
from engine.history.retention.expiry import (
    JOB_REFERENCES,
    OWNER_ID,
    OWNER_NAME,
    Condition,
    bind_condition,
    expired_incidents,
    expired_rows,
    held_runs,
)
from engine.history.retention.requests import Deletion
from engine.history.storage.memory_limits import parquet_options
from engine.history.storage.run_rows import imported_by
from engine.history.storage.schema import (
    ATTEMPT_REPORTS,
    EXECUTIONS,
    FINDINGS,
    RUN_FILES,
    RUN_METRICS,
    Table,
)
from engine.model.kinds.retention import RetentionSpec, days_of
from engine.model.parameter import quote_literal
from engine.model.resource import Resource

GRACE_US: Final = DAY_US
CHECK_GAP_MAX_US: Final = 2 * DAY_US
"""A longer gap between retention checks means that the node was down or the clock jumped."""
_ARCHIVE_FILE_NAME: Final = """
SELECT
    count(*),
    format('seg-{:012d}-{:012d}-{:016x}',
           coalesce(min(raft_index), 0), coalesce(max(raft_index), 0),
           coalesce(bit_xor(hash(raft_index, raft_pos)), 0)::UBIGINT)
FROM temp.pruned
"""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """Retention period in days for the runs of a namespace or a job.

    The job is given by its id or as `namespace/name`. If `days` is None, runs are kept forever.
    `result_days` applies instead to a period's current result, if that has files.
    """

    days: int | None
    result_days: int | None = None
    namespace: str = ""
    job: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Retention:
    """Retention settings for the history. The first rule that matches a run applies.

    `days` and `result_days` apply to all other runs; None keeps them forever. `incident_days`
    counts from the last change of a resolved incident or anomaly. After `local_days`, runs are
    only in cold storage. `changed_us` is when the cluster's policy was last edited or deleted.
    """

    days: int | None = None
    result_days: int | None = None
    incident_days: int | None = None
    rules: tuple[Rule, ...] = ()
    archive: Path | None = None
    local_days: int | None = None
    changed_us: Instant = 0
    deletions: tuple[Deletion, ...] = ()

    @property
    def is_on(self) -> bool:
        """Whether any retention limit is set."""
        limits = (self.days, self.incident_days, *(rule.days for rule in self.rules))
        return any(days is not None for days in limits)

    def applies_at(self, now_us: Instant) -> bool:
        """Return whether the policy is a day old. Until then, a mistake can still be corrected."""
        return now_us - self.changed_us >= GRACE_US

    def result_days_of(self, job_id: str, namespace: str, name: str) -> int | None:
        """Return how long a job's current results are kept, or None for forever."""
        for rule in self.rules:
            if rule.job in (job_id, f"{namespace}/{name}") or rule.namespace == namespace:
                return rule.result_days
        return self.result_days

    def kept_since(self, now_us: Instant) -> Instant:
        """Return the time from which no run or event has expired, or 0 if none ever does."""
        return int(self.expiry_condition(now_us)[1]["newest"])

    def expiry_condition(self, now_us: Instant) -> tuple[str, dict[str, Any]]:
        """Return the SQL condition for rows that are past their retention, and its parameters."""
        today = now_us - now_us % DAY_US

        def bound(days: int | None) -> Instant | None:
            return None if days is None else max(0, today - days * DAY_US)

        values: dict[str, Any] = {"bound": bound(self.days)}
        cases = []
        for number, rule in enumerate(self.rules):
            values[f"bound{number}"] = bound(rule.days)
            values[f"of{number}"] = rule.job or rule.namespace
            fits = (
                f"list_contains({JOB_REFERENCES}, $of{number})"
                if rule.job
                else f"namespace = $of{number}"
            )
            cases.append(f"WHEN {fits} THEN make_timestamp($bound{number})")
        end = "make_timestamp($bound::BIGINT)"
        kept_from = f"CASE {' '.join(cases)} ELSE {end} END" if cases else end
        bounds = [value for name, value in values.items() if name.startswith("bound") and value]
        values["newest"] = max(bounds, default=0)
        # The first part lets DuckDB skip rows that are newer than every limit.
        return (
            f"recorded_at < make_timestamp($newest) AND coalesce(recorded_at < {kept_from}, false)",
            values,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class LegalHoldScope:
    """The namespaces, jobs and runs that retention must not delete, whatever their age.

    Attributes:
        entries: the (field, entry) pairs of the legal holds. While they stay the same, whatever was
            held stays held.
        namespaces: the namespaces whose rows are held.
        jobs: the jobs whose rows are held, by id or namespace/name. A workflow includes its steps.
        runs: the held workflow runs and steps that are in progress, and so in no table yet.
        open_runs: all workflow runs and steps in progress, which keep their rows until they end,
            the runs whose files dependents still read, and the current results.
    """

    entries: frozenset[tuple[str, str]] = frozenset()
    namespaces: frozenset[str] = frozenset()
    jobs: frozenset[str] = frozenset()
    runs: frozenset[str] = frozenset()
    open_runs: frozenset[str] = frozenset()

    def __or__(self, other: LegalHoldScope) -> LegalHoldScope:
        """Return the union of two legal hold scopes."""
        names = (field.name for field in fields(self))
        return LegalHoldScope(
            **{name: getattr(self, name) | getattr(other, name) for name in names}
        )

    @property
    def condition(self) -> str:
        """The SQL condition for rows under legal hold, in a table with a namespace and a job."""
        if not (self.namespaces or self.jobs):
            return "false"
        namespaces = "namespace IN (SELECT unnest($held_namespaces::VARCHAR[]))"
        jobs = (
            f"{reference} IN (SELECT unnest($held_jobs::VARCHAR[]))"
            for reference in ("job_id", OWNER_ID, "namespace || '/' || job_name", OWNER_NAME)
        )
        return f"coalesce({' OR '.join((namespaces, *jobs))}, false)"

    @property
    def values(self) -> dict[str, Any]:
        """The parameter values for `condition` and for the SQL expiry conditions."""
        return {
            "held_namespaces": [*self.namespaces],
            "held_jobs": [*self.jobs],
            "open_runs": [*self.runs | self.open_runs],
        }

    def count_runs(self, db: duckdb.DuckDBPyConnection) -> int:
        """Return the number of finished runs that legal holds protect."""
        query = f"SELECT count(*) FROM ({held_runs(self.condition)})"  # noqa: S608  # trusted SQL
        return int(db.execute(*bind_condition(query, self.values)).fetchall()[0][0])


NOTHING_HELD: Final = LegalHoldScope()


class ClockStability:
    """Tracks whether the clock has run without jumps for a day, so that retention is safe.

    Args:
        path: the file that stores the check times across restarts.
    """

    def __init__(self, path: Path):
        self._path = path

    def check_stable(self, now_us: Instant) -> bool:
        """Record the current time, and return whether the clock has been stable for a day.

        The day restarts at the first check, after a clock jump, and after a long absence.
        """
        since, last = now_us, now_us
        with contextlib.suppress(OSError, ValueError, TypeError, KeyError):
            noted = orjson.loads(self._path.read_bytes())
            since, last = int(noted["since_us"]), int(noted["last_us"])
        if not 0 <= now_us - last <= CHECK_GAP_MAX_US:
            since = now_us
        write_atomically(self._path, orjson.dumps({"since_us": since, "last_us": now_us}))
        return now_us - since >= GRACE_US


class Prunable(Protocol):
    """The parts of `History` that retention uses."""

    export_dir: Path
    held: Callable[[], LegalHoldScope]
    kept_results: Callable[[Retention, Instant], LegalHoldScope]

    def cursor(self) -> AbstractContextManager[duckdb.DuckDBPyConnection]:
        """Provide a new database cursor for one thread and one unit of work."""
        ...

    def remove(
        self, statements: Sequence[tuple[str, dict[str, Any]]], days: Sequence[tuple[str, str]]
    ) -> int:
        """Delete history rows in one transaction, and return how many."""
        ...


def expiry_conditions(
    retention: Retention,
    now_us: Instant,
    held: LegalHoldScope,
    *,
    upto: int = 1 << 62,
    beyond: Mapping[str, Instant] = MappingProxyType({}),
) -> dict[Table, Condition]:
    """Return the condition for the rows to delete from each table, in the order of deletion."""
    of_runs, values = retention.expiry_condition(now_us)
    for number, (namespace, from_us) in enumerate(beyond.items()):
        if from_us:
            values |= {f"full{number}": namespace, f"from{number}": from_us}
            is_beyond = f"recorded_at < make_timestamp($from{number}::BIGINT)"
            of_runs = f"{of_runs} OR (namespace = $full{number} AND {is_beyond})"
    of_jobs, of_imports = ["false"], ["false"]
    for number, deletion in enumerate(retention.deletions):
        values |= {
            f"jobs{number}": deletion.jobs,
            f"nodes{number}": [*map(imported_by, deletion.labels)],
            f"only{number}": deletion.namespace,
        }
        is_covered = f"raft_index < {int(deletion.log_index)} AND $only{number} IN ('', namespace)"
        of_jobs.append(f"list_contains($jobs{number}::VARCHAR[], {OWNER_ID})")
        of_imports.append(f"({is_covered} AND list_contains($nodes{number}::VARCHAR[], node_id))")
    is_exported, of_deleted_job = f"raft_index <= {int(upto)}", " OR ".join(of_jobs)
    conditions = expired_rows(f"{is_exported} AND ({of_runs} OR {of_deleted_job})", held.condition)
    if retention.incident_days is not None:
        values["incidents_from"] = max(0, (now_us // DAY_US - retention.incident_days) * DAY_US)
        is_old = f"{is_exported} AND recorded_at < make_timestamp($incidents_from::BIGINT)"
        conditions |= expired_incidents(is_old, held.condition)
    if retention.deletions:
        for table, is_deleted in (
            (EXECUTIONS, " OR ".join(of_imports)),
            (FINDINGS, of_deleted_job),
        ):
            unheld = f"{is_exported} AND ({is_deleted}) AND NOT {held.condition}"
            conditions[table] = f"({conditions.get(table, 'false')}) OR ({unheld})"
        deleted_runs = f"SELECT id FROM executions WHERE {conditions[EXECUTIONS]}"  # noqa: S608  # trusted SQL
        for table in (ATTEMPT_REPORTS, RUN_METRICS, RUN_FILES):
            conditions[table] = f"({conditions[table]}) OR execution_id IN ({deleted_runs})"
    return {
        table: bind_condition(f"({sql})", values | held.values) for table, sql in conditions.items()
    }


def prune(
    history: Prunable,
    retention: Retention,
    upto: int,
    now_us: Instant,
    beyond: Mapping[str, Instant] = MappingProxyType({}),
) -> int:
    """Delete expired rows up to a log entry, except held ones and results. Return the count.

    Their exported files are marked to be rewritten. `beyond` has the namespaces that exceed their
    quota, each with the first day that it keeps.

    Raises:
        NotReady: the legal holds cannot be evaluated; nothing is deleted.
        OSError: the archive cannot be written; nothing is deleted.
    """
    expired = partial(expiry_conditions, retention, now_us, upto=upto, beyond=beyond)
    held = history.held() | history.kept_results(retention, now_us)
    days: dict[Table, list[str]] = {}
    with history.cursor() as db:
        for table, expiry in expired(held).items():
            days[table] = recorded_days(db, table, *expiry)
            if (archive := retention.archive) is not None:
                for day in days[table]:
                    archive_expired_rows(db, history.export_dir, table, day, *expiry, archive)
    if not any(days.values()):
        return 0
    held |= history.held()  # archiving can take long, and a hold may have been set meanwhile
    statements = [
        (f"DELETE FROM {table.name} WHERE {expiry.sql}", expiry.values)  # noqa: S608  # trusted SQL
        for table, expiry in expired(held).items()
        if days[table]
    ]
    removed = history.remove(
        statements, [(table.name, day) for table in days for day in days[table]]
    )
    if removed:
        _log.info("retention deleted %d rows from the history", removed)
    return removed


def archive_expired_rows(
    db: duckdb.DuckDBPyConnection,
    spare: Path,
    table: Table,
    day: str,
    expired_sql: str,
    values: dict[str, Any],
    archive: Path,
    source: str = "",
) -> None:
    """Write one day's expired rows of a table, read from `source`, to the archive.

    The rows pass through `spare`, a folder that DuckDB may write to. The file's name depends only
    on the rows, so it is the same whatever else was removed from that day before.
    """
    path = spare / f"pruned-{threading.get_ident()}.tmp"
    chosen = (
        # trusted SQL
        f"SELECT {', '.join(table.names)} FROM {source or table.name} "  # noqa: S608
        f"WHERE recorded_at::DATE = DATE '{day}' AND {expired_sql} ORDER BY raft_index, raft_pos"
    )
    db.execute(f"CREATE OR REPLACE TEMP TABLE pruned AS {chosen}", values)
    try:
        db.execute(f"COPY temp.pruned TO {quote_literal(str(path))} ({parquet_options()})")
        rows, name = db.execute(_ARCHIVE_FILE_NAME).fetchall()[0]
        fsync_file(path)
        if rows:
            folder = archive / table.name / f"d={day}"
            folder.mkdir(parents=True, exist_ok=True)
            with atomic_path(folder / f"{name}.parquet", fsync=True) as temporary:
                shutil.copyfile(path, temporary)  # the archive may be on another disk
    finally:
        db.execute("DROP TABLE temp.pruned")
        path.unlink(missing_ok=True)


def retention_of(resource: Resource | None) -> Retention | None:
    """Return the policy of the cluster's `retention` resource, if it has one."""
    if resource is None:
        return None
    spec = RetentionSpec.model_validate(resource.body)
    return Retention(
        days=days_of(spec.keep),
        result_days=days_of(spec.results),
        incident_days=days_of(spec.incidents),
        rules=tuple(
            Rule(
                days=days_of(rule.keep),
                result_days=days_of(rule.results),
                namespace=rule.namespace,
                job=rule.job,
            )
            for rule in spec.rules
        ),
        local_days=days_of(spec.keep_on_nodes),
    )


def describe_retention(retention: Retention) -> Sequence[str]:
    """Describe the retention settings, with one phrase for each rule.

    >>> describe_retention(Retention(days=90, rules=(Rule(days=None, namespace="audit"),)))
    ['namespace audit for ever', 'all others for 90 days']
    """
    phrases = [
        f"{f'job {rule.job}' if rule.job else f'namespace {rule.namespace}'} {_span(rule.days)}"
        for rule in retention.rules
    ]
    window = f" ({retention.local_days} days on the nodes)" if retention.local_days else ""
    return [*phrases, f"{'all others' if phrases else 'all runs'} {_span(retention.days)}{window}"]


def _span(days: int | None) -> str:
    return "for ever" if days is None else f"for {days} day{'s' * (days != 1)}"

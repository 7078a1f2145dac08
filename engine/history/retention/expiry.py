"""Which rows of each history table retention removes, as SQL conditions."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from engine.history.storage.schema import (
    ATTEMPT_REPORTS,
    ATTEMPTS,
    EVENTS,
    EXECUTIONS,
    FINDINGS,
    INCIDENTS,
    INJECTIONS,
    JOURNAL,
    REPLAY_CHANGES,
    RUN_CONTEXT_PARTS,
    RUN_CONTEXTS,
    RUN_FILES,
    RUN_METRICS,
    UNDELIVERED,
    WORKFLOW_RECORDS,
    WORKFLOW_STEPS,
    Table,
)

OWNER_ID: Final = "split_part(job_id, '.', 1)"
"""SQL for a row's job id, or a step's workflow id. It is the SQL form of `workflow_id`."""
OWNER_NAME: Final = (
    f"namespace || '/' || left(job_name, length(job_name) - length(job_id) + length({OWNER_ID}))"
)
"""SQL for a row's job or workflow as `namespace/name`. It is the SQL form of `owner_name`."""
JOB_REFERENCES: Final = f"[job_id, namespace || '/' || job_name, {OWNER_ID}, {OWNER_NAME}]"
"""SQL list of all the names by which a retention rule can refer to a row's job."""

_NO_JOB: Final = "'' AS job_id, '' AS job_name"
_UNDELIVERED_ROWS: Final = (
    # trusted SQL
    f"SELECT rowid AS row_id, raft_index, recorded_at, namespace, {_NO_JOB} FROM undelivered"  # noqa: S608
)
_EVENT_RUN: Final = "coalesce(event ->> '$.data.execution_id', '')"
"""SQL for the id of the run that an event is about, or an empty string."""
_INCIDENT_JOBS: Final = """
SELECT incident.id, coalesce(job.namespace, incident.namespace) AS namespace,
    coalesce(job.job_id, '') AS job_id, coalesce(job.job_name, '') AS job_name
FROM (
    SELECT id, namespace, unnest(list_append(jobs::VARCHAR[], '')) AS reference FROM incidents
) AS incident
LEFT JOIN (SELECT DISTINCT job_id, namespace, job_name FROM job_versions) AS job
    ON reference = job.namespace || '/' || job.job_name
"""


class Condition(NamedTuple):
    """An SQL condition and the values of its parameters."""

    sql: str
    values: dict[str, Any]


def bind_condition(sql: str, values: Mapping[str, Any]) -> Condition:
    """Return a SQL condition with only the values it uses, because DuckDB rejects others."""
    return Condition(sql, {name: values[name] for name in re.findall(r"\$(\w+)", sql)})


def _with_job_names(source: str, namespace: str) -> str:
    """Return SQL that gives rows with a `job_id` the columns that retention rules read."""
    return f"""
        SELECT row_id, raft_index, recorded_at,
            coalesce(job.namespace, entry.namespace) AS namespace,
            owner AS job_id, coalesce(job.name, '') AS job_name
        FROM (
            SELECT rowid AS row_id, raft_index, recorded_at, {namespace} AS namespace,
                {OWNER_ID} AS owner
            FROM {source}
        ) AS entry
        LEFT JOIN (
            SELECT job_id AS owner, arg_max(namespace, raft_index) AS namespace,
                arg_max(job_name, raft_index) AS name
            FROM job_versions GROUP BY job_id
        ) AS job USING (owner)
    """  # noqa: S608  # trusted SQL


def protected_runs(is_held: str) -> str:
    """Return SQL for the ids of unfinished or legally held workflow runs and their steps.

    Steps are included at any depth. The unfinished runs are given in the parameter `$open_runs`.
    """
    return f"""
        WITH RECURSIVE protected(run) AS (
            (SELECT id FROM executions WHERE {is_held} AND id IN (SELECT run_id FROM workflow_steps)
                UNION ALL SELECT unnest($open_runs::VARCHAR[]))
            UNION
            SELECT execution_id FROM workflow_steps JOIN protected ON run_id = run
            WHERE execution_id <> ''
        )
        FROM protected
    """  # noqa: S608  # trusted SQL


def held_runs(is_held: str) -> str:
    """Return SQL for the ids of finished runs under legal hold or in `protected_runs`."""
    # trusted SQL
    return f"SELECT id FROM executions WHERE {is_held} OR id IN ({protected_runs(is_held)})"  # noqa: S608


def expired_rows(is_old: str, is_held: str) -> dict[Table, str]:
    """Return the SQL expiry condition for each table that follows the retention of runs.

    Rows must be deleted in this order, because the first conditions read the later tables.

    Args:
        is_old: SQL for whether a row is past its retention. Like `is_held`, it reads the columns
            `raft_index`, `recorded_at`, `namespace`, `job_id` and `job_name`.
        is_held: SQL for whether a legal hold protects a row.
    """
    expired = f"({is_old}) AND NOT {is_held}"
    protected = protected_runs(is_held)
    runs = f"{expired} AND id NOT IN ({protected})"
    held = held_runs(is_held)

    def events(rows: str) -> str:
        # trusted SQL
        is_expired = f"rowid IN (SELECT row_id FROM ({rows}) WHERE {expired})"  # noqa: S608
        return f"{is_expired} AND {_EVENT_RUN} NOT IN ({held})"

    def with_their_run(table: Table) -> str:
        # Earlier releases removed runs and left their steps behind.
        return f"""
            (run_id IN (SELECT id FROM executions WHERE {expired}) OR rowid IN (
                SELECT row_id FROM (
                    SELECT rowid AS row_id, raft_index, recorded_at, namespace, {_NO_JOB}
                    FROM {table.name} WHERE run_id NOT IN (SELECT id FROM executions)
                ) WHERE {expired}
            )) AND run_id NOT IN ({protected})
        """  # noqa: S608  # trusted SQL

    def with_the_run(table: Table) -> str:
        # A run that is only in cold storage leaves these rows behind.
        orphans = f"""(
            SELECT rowid, * FROM {table.name} WHERE execution_id NOT IN (SELECT id FROM executions)
        )"""  # noqa: S608  # trusted SQL
        return f"""
            execution_id IN (SELECT id FROM executions WHERE {runs}) OR (
                rowid IN (SELECT row_id FROM ({_with_job_names(orphans, "''")}) WHERE {expired})
                AND execution_id NOT IN ({protected})
            )
        """  # noqa: S608  # trusted SQL

    return {
        **{
            table: with_the_run(table)
            for table in (REPLAY_CHANGES, INJECTIONS, RUN_CONTEXTS, RUN_CONTEXT_PARTS)
        },
        ATTEMPT_REPORTS: with_the_run(ATTEMPT_REPORTS),
        RUN_METRICS: with_the_run(RUN_METRICS),
        RUN_FILES: with_the_run(RUN_FILES),
        WORKFLOW_RECORDS: with_their_run(WORKFLOW_RECORDS),
        # The step that started a held job has the output of that run.
        WORKFLOW_STEPS: f"{with_their_run(WORKFLOW_STEPS)} AND execution_id NOT IN ({held})",
        JOURNAL: events(_with_job_names(JOURNAL.name, "namespace")),
        UNDELIVERED: events(_UNDELIVERED_ROWS),
        EVENTS: expired,
        ATTEMPTS: f"{expired} AND execution_id NOT IN ({protected})",
        EXECUTIONS: runs,
    }


def expired_incidents(is_old: str, is_held: str) -> dict[Table, str]:
    """Return the SQL expiry conditions for resolved incidents and anomalies.

    All rows of an incident or anomaly are removed together.

    Args:
        is_old: SQL for whether a row is past its retention; it reads `raft_index` and
            `recorded_at`.
        is_held: SQL for whether a legal hold protects a row, as in `expired_rows`.
    """

    def resolved(table: Table, is_change: str, state: str, jobs: str) -> str:
        return f"""
            id IN (
                SELECT id FROM {table.name} GROUP BY id HAVING bool_and({is_old})
                AND arg_max({state}, (raft_index, raft_pos)) FILTER ({is_change}) = 'resolved'
            ) AND id NOT IN (SELECT id FROM {jobs} WHERE {is_held})
            AND id NOT IN (
                SELECT id FROM {table.name} WHERE execution_id IN ({held_runs(is_held)})
            )
        """  # noqa: S608  # trusted SQL

    opens_or_resolves = "change IN ('opened', 'reopened', 'resolved')"
    return {
        INCIDENTS: resolved(INCIDENTS, opens_or_resolves, "change", f"({_INCIDENT_JOBS})"),
        FINDINGS: resolved(FINDINGS, "true", "state", FINDINGS.name),
    }

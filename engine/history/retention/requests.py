"""Users' requests to delete or prune history, which every node reads from its audit log."""

from __future__ import annotations

from typing import Final, NamedTuple

import duckdb

from engine.core.ids import Instant

_DELETIONS: Final = """
WITH deletions AS (
    SELECT raft_index AS idx, recorded_at AS until,
        (detail -> '$.value.labels')::VARCHAR[] AS labels,
        (detail -> '$.value.jobs')::VARCHAR[] AS jobs,
        coalesce(detail ->> '$.value.namespace', '') AS only_in
    FROM audit WHERE action = 'delete_history' AND outcome = 'accepted' AND labels IS NOT NULL
)
SELECT idx, labels, jobs, epoch_us(coalesce(least(
    (SELECT min(recorded_at) FROM audit
        WHERE action = 'import_executions' AND list_contains(labels, target)),
    (SELECT min(recorded_at) FROM job_versions WHERE list_contains(jobs, job_id))
), make_timestamp(0))), epoch_us(until), only_in
FROM deletions ORDER BY idx
"""
_LATEST: Final = """
SELECT action, max(raft_index), epoch_us(max(recorded_at)) FROM audit
WHERE raft_index > ? AND action IN ('delete_history', 'prune_history') AND outcome = 'accepted'
GROUP BY action
"""


class Request(NamedTuple):
    """The log entry and the time of a user's request."""

    log_index: int
    at_us: Instant


NO_REQUEST: Final = Request(0, 0)


class Deletion(NamedTuple):
    """A request to delete the runs that were imported under some labels, or belong to some jobs.

    It covers the rows before the log entry `log_index`, which were recorded between two times.
    """

    log_index: int
    labels: list[str]
    jobs: list[str]
    since_us: Instant
    until_us: Instant
    namespace: str = ""
    """The namespace of the labels, or "" for all."""


def read_deletions(db: duckdb.DuckDBPyConnection) -> tuple[Deletion, ...]:
    return tuple(Deletion(*row) for row in db.execute(_DELETIONS).fetchall())


def latest_requests(db: duckdb.DuckDBPyConnection, after: int) -> tuple[Request, Request]:
    """Return the latest requests after a log entry to delete and to prune, or `NO_REQUEST`."""
    latest = {action: Request(*row) for action, *row in db.execute(_LATEST, [after]).fetchall()}
    return latest.get("delete_history", NO_REQUEST), latest.get("prune_history", NO_REQUEST)

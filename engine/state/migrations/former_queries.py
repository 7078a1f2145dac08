"""Saves the queries that were built in up to release 0.2.0, where a report or a job names one.

Their successors have other columns, parameters and charts, so a new name would change the report.
"""

from __future__ import annotations

from collections.abc import Iterator
from copy import deepcopy
from typing import Any, Final

from engine.core.ids import Instant
from engine.model.resource import Resource
from engine.state.state import State

_DAYS: Final = {
    "name": "days",
    "type": "integer",
    "default": 90,
    "description": "Number of days to look back",
}
_QUERIES: Final[dict[str, dict[str, Any]]] = {
    "runs-per-day": {
        "title": "Runs per day",
        "sql": """SELECT completed_at::DATE AS day, status, sum(fires)::BIGINT AS runs
FROM runs WHERE d >= current_date - $days AND completed_at >= current_date - $days
GROUP BY ALL ORDER BY day, status
""",
        "parameters": [_DAYS],
        "chart": {"kind": "area", "x": "day", "y": "runs", "color": "status"},
    },
    "reasons-for-failure": {
        "title": "Reasons for failure",
        "sql": """SELECT cause AS why, status_code, count(*) AS runs,
  count(DISTINCT job_id) AS jobs, max(scheduled_time) AS latest
FROM runs WHERE is_failure
  AND d >= current_date - $days AND completed_at >= current_date - $days
GROUP BY ALL ORDER BY runs DESC LIMIT 50
""",
        "parameters": [_DAYS],
        "chart": {"kind": "bar", "x": "why", "y": "runs"},
    },
}

_Use = tuple[str, str, str, Instant]
"""A query's namespace and name, and who last edited what names it, and when."""


def save_former_queries(state: State) -> None:
    """Save each such query in the namespaces that use it and have no query of its name."""
    for namespace, name, editor, edited_us in [*_scheduled_uses(state), *_report_uses(state)]:
        if name in _QUERIES:
            query = Resource(
                kind="query",
                namespace=namespace,
                name=name,
                body=deepcopy(_QUERIES[name]),
                created_us=edited_us,
                updated_us=edited_us,
                updated_by=editor,
            )
            state.resources.setdefault(query.key, query)


def _scheduled_uses(state: State) -> Iterator[_Use]:
    """Yield the queries of report jobs, from the job that reads the most namespaces.

    A job runs a saved query over another namespace only if the query's editor may read that.
    """
    jobs = [(job.spec.report, job) for _, job in sorted(state.jobs.items()) if job.spec.report]
    jobs.sort(key=lambda pair: (bool(pair[0].scope), pair[0].kind.startswith(f"{pair[0].scope}/")))
    for order, job in jobs:
        namespace, _, name = order.kind.rpartition("/")
        if report := state.resources.get(f"report/{order.kind}"):
            yield from _uses_in(report)
        elif namespace:
            yield namespace, name, job.updated_by, job.updated_at


def _report_uses(state: State) -> Iterator[_Use]:
    for key in sorted(state.resources):
        if key.startswith("report/"):
            yield from _uses_in(state.resources[key])


def _uses_in(report: Resource) -> Iterator[_Use]:
    for part in report.body["queries"]:
        yield report.namespace, part.get("query", ""), report.updated_by, report.updated_us

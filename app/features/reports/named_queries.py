"""The named queries that the reports of released extensions call."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from analytics.reports.query import QueryResult, result_table, take_summary
from app.features.sql.saved_queries import KIND, Query, built_in_query
from engine.model.resource import Resource

RunQuery = Callable[[Query, Mapping[str, Any]], QueryResult]

_BUILT_IN: Final = {
    "report_days": "runs-by-day",
    "report_jobs": "runs-by-job",
    "report_hours": "load-by-hour",
    "report_minutes": "load-by-minute",
    "report_concurrency": "peak-concurrency",
    "report_failures_by_job": "failures-by-job",
}
_TOTALS: Final = """
SELECT completed_at >= $since AS is_current, count(*) FILTER (is_run), count(*) FILTER (is_success),
    count(*) FILTER (status = 'failed'), count(*) FILTER (status = 'unknown'),
    count(*) FILTER (status = 'cancelled'), sum(skipped), count(*) FILTER (is_run AND attempts > 1),
    count(DISTINCT job) FILTER (is_run), median(duration_ms), quantile_cont(duration_ms, 0.95),
    quantile_cont(lateness_ms, 0.95)
FROM named_runs WHERE completed_at >= $previous AND completed_at < $until
GROUP BY is_current ORDER BY is_current DESC
"""


def run_named_query(run: RunQuery, name: str) -> list[tuple[Any, ...]]:
    """Return the rows of a built-in saved query, or of a query as 0.1.2 named it."""
    if name == "report_totals":
        totals = Resource(kind=KIND, namespace="", name=name, body={"sql": _TOTALS}, version=0)
        return [*map(tuple, run(Query(totals), {}).rows)]
    if name == "report_failures":
        causes = ("cause", "host", "status_code")
        return [(by, *row) for by in causes for row in _rows(run, f"failures_by_{by}")[:50]]
    rows = _rows(run, _BUILT_IN.get(name, name))
    if name == "report_failures_by_job":
        return [(*row, len(rows)) for row in rows[:50]]
    return [row for row in rows if row[1] or row[4]] if name == "report_days" else rows


def _rows(run: RunQuery, name: str) -> list[tuple[Any, ...]]:
    query = built_in_query(name.replace("_", "-"))
    result, _ = take_summary(run(query, {}), query.spec.columns)
    return [*result_table(name, "", result, query.spec.columns).rows]

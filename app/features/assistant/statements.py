"""Generates SQL for a parsed question, short enough for a user to read and edit."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Final

from app.features.assistant.questions import ParsedQuestion

DEFAULT_ROW_LIMIT: Final = 100
_REASON_SQL: Final = "coalesce(nullif(error, ''), reason)"
_COLUMNS: Final = {
    "jobs": "namespace, job_name, count(*) AS runs, max(scheduled_time) AS latest",
    "runs": "scheduled_time, namespace, job_name, status, duration_ms, attempts, status_code, "
    f"{_REASON_SQL} AS why, id",
    "count": "count(*) AS runs, count(DISTINCT job_id) AS jobs",
    "duration": "job_name, count(*) AS runs, round(median(duration_ms)) AS median_ms, "
    "round(quantile_cont(duration_ms, 0.95)) AS p95_ms, max(duration_ms) AS longest_ms",
    "latest": "namespace, job_name, status, max(scheduled_time) AS latest",
    "reasons": (
        f"{_REASON_SQL} AS why, status_code, count(*) AS runs, max(scheduled_time) AS latest"
    ),
    "changes": "recorded_at, namespace, job_name, change, version, changed_by, comment",
}
_ORDERS: Final = {
    "jobs": "runs DESC, job_name",
    "runs": "scheduled_time DESC",
    "duration": "median_ms DESC",
    "latest": "latest DESC",
    "reasons": "runs DESC",
    "changes": "recorded_at DESC",
}
_GROUP_EXPRESSIONS: Final = {
    **{unit: f"date_trunc('{unit}', scheduled_time)" for unit in ("hour", "day", "week", "month")},
    "job": "job_name",
    "node": "node_id",
}


def question_to_sql(question: str, parsed: ParsedQuestion) -> str:
    """Return a SELECT on the history tables, with the question as a leading comment."""
    time = "recorded_at" if parsed.shows == "changes" else "scheduled_time"
    columns, order = _COLUMNS[parsed.shows], _ORDERS.get(parsed.shows, "")
    if parsed.by:
        columns = f"{_GROUP_EXPRESSIONS.get(parsed.by, parsed.by)} AS {parsed.by}, {columns}"
        order = parsed.by if parsed.by in ("hour", "day", "week", "month") else "runs DESC"
    conditions = [*parsed.where]
    if parsed.shows == "duration":
        conditions.append("duration_ms IS NOT NULL")
    if parsed.span:
        since, until = parsed.span
        # The tables are partitioned by day, so this condition avoids reading earlier files.
        conditions.append(f"d >= DATE '{since.astimezone(UTC):%Y-%m-%d}'")
        conditions.append(f"{time} >= {_timestamp_literal(since)}")
        conditions += [f"{time} < {_timestamp_literal(until)}"] if until else []
    lines = [
        f"-- {' '.join(question.split())}",
        f"SELECT {columns}",
        f"FROM {'job_versions' if parsed.shows == 'changes' else 'executions'}",
    ]
    if conditions:
        lines.append("WHERE " + "\n  AND ".join(conditions))
    if parsed.shows not in ("runs", "changes", "count") or parsed.by:
        lines.append("GROUP BY ALL")
    if order:
        lines.append(f"ORDER BY {order}")
        lines.append(f"LIMIT {parsed.limit or DEFAULT_ROW_LIMIT}")
    return "\n".join(lines)


def _timestamp_literal(moment: datetime) -> str:
    """Format a time as a SQL timestamp literal in UTC, which the history tables use."""
    return f"TIMESTAMP '{moment.astimezone(UTC):%Y-%m-%d %H:%M:%S}'"

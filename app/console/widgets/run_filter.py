"""The runs behind a figure or chart, as a request, as a link to the Runs page and as SQL."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import date
from typing import Any, Final

import streamlit as st

from analytics.charts.parts import Json
from app.console.session import Console
from app.console.widgets.time_range import TimeRange
from engine.model.jobs.tags import split_tag
from engine.model.parameter import quote_literal, tag_condition
from engine.model.runs.outcome import FAILED_OUTPUT_SQL

OUTCOMES: Final = ("failed", "missed")
"""The values of `RunFilter.status` that select by outcome, as every figure counts them."""
NOT_SKIPPED: Final = "not skipped"
"""The value of `RunFilter.status` for the finished runs, which a figure named Runs counts."""
_FINISHED_STATUSES: Final = "success,failed,cancelled,unknown"
IDS: Final = "executions_ids"
TAGS: Final = "executions_tags"
NAMESPACE: Final = "executions_namespace"
RUN_COLUMNS: Final = "id, job, status, scheduled_time, completed_at, duration_ms, error"
STARTED: Final = "coalesce(started_at, scheduled_time)"
BY_FIRST_COLUMN: Final = "GROUP BY 1\nORDER BY 1"


@dataclass(frozen=True, slots=True)
class RunFilter:
    """A set of runs in the namespace that the sidebar selects.

    Attributes:
        period: the time range in which the runs ended.
        job: the ID of a job, or its `namespace/name`.
        status: a run status, one of `OUTCOMES`, or `NOT_SKIPPED`.
        search: words in the job's name, the error or the output of a failed run.
        sort: the order of the Runs page, such as "-duration".
        ids: the IDs of certain runs, separated by commas.
        tags: the tags that a run's job must have had, separated by ", ".
        namespace: replaces the sidebar's namespace.
        where: further conditions. Like the next two attributes, it applies only to the SQL.
        times: the expressions that are compared with the start and the end of the period.
        with_steps: whether the inline steps of workflows are included in any case.
    """

    period: TimeRange
    job: str = ""
    status: str = ""
    search: str = ""
    sort: str = ""
    ids: str = ""
    tags: str = ""
    namespace: str = ""
    where: tuple[str, ...] = ()
    times: tuple[str, str] = ("completed_at", "completed_at")
    with_steps: bool = False

    @property
    def has_steps(self) -> bool:
        """Whether the inline steps of workflows are included. Figures do not count them."""
        return bool(self.job or self.search or self.ids)

    def query(self, console: Console) -> dict[str, Any]:
        """Return the parameters of `GET /api/v1/executions`."""
        status = _FINISHED_STATUSES if self.status == NOT_SKIPPED else self.status
        return {
            "q": self.search or None,
            "outcome" if self.status in OUTCOMES else "status": status or None,
            "job_id": self.job or None,
            "namespace": self._namespace(console) or None,
            "ids": self.ids or None,
            "tag": self.tags.split(", ") if self.tags else None,
            "steps": self.has_steps,
            "since": self.period.since,
            "until": self.period.until,
        }

    @property
    def params(self) -> dict[str, str]:
        """The URL parameters of the Runs page."""
        named = {
            "executions_job": self.job,
            "executions_status": self.status,
            "executions_q": self.search,
            IDS: self.ids,
            TAGS: self.tags,
            NAMESPACE: self.namespace,
            "sort": self.sort,
        }
        return {name: value for name, value in named.items() if value} | self.period.params

    def on_day(self, day: str) -> RunFilter:
        """Return the same filter for one day, given as in `2026-11-25`."""
        first = date.fromisoformat(day)
        return replace(self, period=TimeRange.of_days(first, first, self.period.zone))

    def sql(self, console: Console, columns: str = "", rest: str = "") -> str:
        """Return a query that lists the runs, or selects `columns` from them and ends in `rest`."""
        comparison = "outcome =" if self.status in OUTCOMES else "status ="
        status = (
            {"status <>": "skipped"} if self.status == NOT_SKIPPED else {comparison: self.status}
        )
        comparisons = {
            f"{self.times[0]} >=": self.period.since,
            f"{self.times[1]} <": self.period.until,
            "namespace =": self._namespace(console),
            "job =" if "/" in self.job else "job_id =": self.job,
            **status,
        }
        conditions = [
            *(f"{left} {quote_literal(value)}" for left, value in comparisons.items() if value),
            *(tag_condition(*split_tag(tag)) for tag in self.tags.split(", ") if tag),
            *self.where,
        ]
        conditions += map(_search_condition, self.search.lower().split())
        if self.ids:
            conditions.append(f"id IN ({', '.join(map(quote_literal, self.ids.split(',')))})")
        reads_steps = self.with_steps or self.search or "." in self.job  # a step's ID has a dot
        source = "(FROM runs UNION ALL FROM step_runs)" if reads_steps else "runs"
        clauses = [
            f"SELECT {columns or RUN_COLUMNS}",
            f"FROM {source}",
            "WHERE " + "\n  AND ".join(conditions) if conditions else "",
            rest if columns else "ORDER BY completed_at DESC",
        ]
        return "\n".join(filter(None, clauses))

    def _namespace(self, console: Console) -> str:
        return "" if self.job else self.namespace or console.namespace


def _search_condition(word: str) -> str:
    text = f"lower(concat_ws(' ', id, job_name, reason, error, cause_line, {FAILED_OUTPUT_SQL}))"
    return f"id IN (SELECT id FROM executions WHERE contains({text}, {quote_literal(word)}))"  # noqa: S608  # quoted


def open_in_sql(
    console: Console, sql: str, parameters: Json | None = None, label: str = "Open in SQL"
) -> None:
    """Show a link that opens a query in the SQL editor, with the values of its `$parameters`."""
    values = {f"p_{name}": str(value) for name, value in (parameters or {}).items()}
    console.link(label, "sql", sql=sql, **values)


def links_row() -> Any:
    """Return the container for the links below a chart."""
    return st.container(
        horizontal=True, horizontal_alignment="right", vertical_alignment="center", gap="small"
    )


def run_links(
    console: Console, runs: RunFilter, sql: str = "", parameters: Json | None = None
) -> None:
    """Show the links below a chart: to its runs, and to `sql` or else the query that lists them."""
    with links_row():
        console.link("Show runs", "executions", **runs.params)
        open_in_sql(console, sql or runs.sql(console), parameters)

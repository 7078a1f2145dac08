"""The statistics of a job's runs in a time range."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.console.session import Console
from app.console.widgets.format import percent
from app.console.widgets.run_filter import RunFilter, open_in_sql
from app.console.widgets.time_range import ALL_TIME, time_range_control
from app.console.widgets.view_chart import PeriodView, view_chart
from engine.model.run_view import RunView
from pages.jobs.metric_charts import draw_series, read_series

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COUNTED: Final = (
    "is_run",
    "trigger IN ('schedule', 'event', 'workflow')",
    "id NOT IN (SELECT execution_id FROM injections)",
)
"""The conditions for the runs that the statistics count: no manual ones, and no chaos."""
TOTALS: Final = (
    "count(*) AS runs, count(*) FILTER (is_failure) AS failed,"
    "\n  avg(duration_ms) AS mean_ms, median(duration_ms) AS median_ms,"
    "\n  quantile_cont(duration_ms, 0.99) AS p99_ms, max(duration_ms) AS longest_ms"
)
VIEWS: Final[dict[str, dict[str, Any]]] = {
    "job_durations": {},
    "job_failure_rate": {"measure": "failure_rate"},
    "job_week": {"kind": "heatmap"},
}


def run_statistics(console: Console, job: types.Job) -> None:
    """Show statistics of a job's runs in a time range: totals, durations, hours and failures."""
    with st.container(horizontal=True, vertical_alignment="center"):
        summary = st.container(width="stretch")
        period = time_range_control(console, ALL_TIME, all_time=True)
    stats = console.client.jobs.read_statistics(job["id"], since=period.since, until=period.until)
    if not stats["runs"]:
        summary.caption("No scheduled run has ended in this time range.")
        if job.get("covers"):  # its periods may all have been run by a repair
            draw_series(console, job, read_series(console, job["id"], period))
        return
    runs = RunFilter(period, job=job["id"], where=COUNTED)
    with summary.container(horizontal=True, vertical_alignment="center"):
        st.markdown(_summary(stats), width="content")
        open_in_sql(console, runs.sql(console, TOTALS))
    period = replace(period, zone=console.zone_of(job))
    for key, fields in VIEWS.items():
        with st.container(key=f"section_{key}", gap="xsmall"):
            view_chart(console, PeriodView(RunView(jobs=[job["id"]], **fields), period), key=key)
    if stats.get("metrics"):
        draw_series(console, job, read_series(console, job["id"], period))


def _summary(stats: types.JobStatistics) -> str:
    took = stats["duration_ms"]
    parts = [f"**{stats['runs']:,}** automatic runs, **{percent(stats['failure_rate'])}** failed"]
    if took["count"]:
        parts.append(
            f"mean **{milliseconds(took['mean'])}**, median {milliseconds(took['p50'])}, "
            f"p99 {milliseconds(took['p99'])}, longest {milliseconds(took['max'])}"
        )
    return " · ".join([*parts, stats["drift_words"]])

"""The job page's Statistics tab."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts import figures
from analytics.charts.units import milliseconds
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import clicked_point, explore
from app.console.widgets.format import percent
from app.console.widgets.heatmaps import choose_measure, week_heatmap
from app.console.widgets.layout import card
from app.console.widgets.run_filter import RunFilter, local_time, open_in_sql, run_links
from app.console.widgets.time_range import ALL_TIME, time_range_control
from pages.jobs.metric_charts import metric_charts

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LATEST_RUNS: Final = 200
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
FAILURE_RATE: Final = "scheduled_time, avg(is_failure::INTEGER) OVER latest AS failure_rate"
LATEST_TWENTY: Final = (
    "WINDOW latest AS (ORDER BY scheduled_time ROWS 19 PRECEDING)\n"
    "QUALIFY count(*) OVER latest = 20\nORDER BY scheduled_time DESC"
)


def statistics_tab(console: Console, job: types.Job) -> None:
    """Show statistics of a job's runs in a time range: totals, durations, hours and failures."""
    with st.container(horizontal=True, vertical_alignment="center"):
        summary = st.container(width="stretch")
        period = time_range_control(console, ALL_TIME, all_time=True)
    stats = console.client.jobs.read_statistics(job["id"], since=period.since, until=period.until)
    if not stats["runs"]:
        summary.caption("No scheduled run has ended in this time range.")
        return
    runs = RunFilter(period, job=job["id"], where=COUNTED)
    with summary.container(horizontal=True, vertical_alignment="center"):
        st.markdown(_summary(stats), width="content")
        open_in_sql(console, runs.sql(console, TOTALS))
    _durations(console, job, stats, replace(runs, where=()))
    if stats.get("metrics"):
        metric_charts(console, job, LATEST_RUNS, period.since, period.until)
    caption = f"scheduled, event and workflow runs, in the time zone {job['timezone']}"
    with card("Runs by hour of the week", caption, key="job_week"):
        measure = choose_measure("job_week_show", "Duration", "mean")
        due = local_time("scheduled_time", job["timezone"])
        week_heatmap(console, stats["week"], runs, measure, due)
    if len(stats["failure_rates"]) > 1:
        _failure_rate(console, job, stats, runs)


def _summary(stats: types.JobStatistics) -> str:
    took = stats["duration_ms"]
    parts = [f"**{stats['runs']:,}** runs, **{percent(stats['failure_rate'])}** failed"]
    if took["count"]:
        parts.append(
            f"mean **{milliseconds(took['mean'])}**, median {milliseconds(took['p50'])}, "
            f"p99 {milliseconds(took['p99'])}, longest {milliseconds(took['max'])}"
        )
    return " · ".join(parts)


def _durations(
    console: Console, job: types.Job, stats: types.JobStatistics, runs: RunFilter
) -> None:
    latest = console.client.executions.list(**runs.query(console), limit=LATEST_RUNS).first()
    timed: list[dict[str, Any]] = [
        {**run, "execution_id": run["id"], "duration_ms": run["duration"] / 1e6}
        for run in latest["executions"]
        if run["started_at"] and run["completed_at"]
    ]
    if not timed:
        return
    zone = console.zone_of(job)
    with card("Latest runs", f"{stats['drift_words']} · {console.times_of(job)}", key="job_latest"):
        figure, alt = figures.durations(timed, zone), descriptions.durations(timed, zone)
        if point := clicked_point(figure, key="job_durations", alt=alt):
            console.go("execution", id=point["customdata"][0])
        run_links(console, runs, f"{runs.sql(console)}\nLIMIT {LATEST_RUNS}")


def _failure_rate(
    console: Console, job: types.Job, stats: types.JobStatistics, runs: RunFilter
) -> None:
    rates, zone = stats["failure_rates"], console.zone_of(job)
    caption = f"over a rolling window of twenty runs · {console.times_of(job)}"
    with card("Failure rate", caption, key="job_failure_rate"):
        alt = descriptions.failure_rates(rates, zone)
        explore(figures.failure_rates(rates, zone), key="job_rates", alt=alt)
        evaluated = replace(runs, where=(*COUNTED, "(is_success OR is_failure)"))
        sql = evaluated.sql(console, FAILURE_RATE, f"{LATEST_TWENTY}\nLIMIT {len(rates)}")
        run_links(console, replace(runs, status="failed"), sql)

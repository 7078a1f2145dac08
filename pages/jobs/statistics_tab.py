"""The job page's Statistics tab."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

import pandas as pd
import streamlit as st

from analytics.charts import figures
from analytics.charts.units import milliseconds
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import explore, explore_runs
from app.console.widgets.format import clock, percent
from app.console.widgets.heatmaps import WEEK_MEASURES, format_peak_value, profile_map
from app.console.widgets.layout import card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def statistics_tab(console: Console, job: types.Job) -> None:
    """Show statistics of a job's runs: totals, latest runs and a weekly heatmap."""
    stats = console.client.jobs.read_statistics(job["id"])
    if not stats["runs"]:
        st.caption("No scheduled run has ended yet.")
        return
    st.markdown(_statistics_summary(stats))
    zone, times = console.zone_of(job), console.times_of(job)
    with card("Latest runs", f"{stats['drift_words']} · {times}", key="job_latest"):
        series = console.client.jobs.stats(job["id"], window="31d")["series"]
        if timed := [run for run in series if run["duration_ms"] is not None]:
            explore_runs(
                console,
                figures.durations(timed, zone),
                partial(_runs, timed, zone),
                key="job_durations",
                alt=descriptions.durations(timed, zone),
            )
        else:
            st.caption("No run has ended in the last 31 days.")
    with card(
        "Runs by hour of the week",
        f"scheduled, event and workflow runs, in the time zone {job['timezone']}",
        key="job_week",
    ):
        selected = st.segmented_control(
            "Show",
            list(WEEK_MEASURES),
            default="Duration",
            key="job_week_show",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
        measure = WEEK_MEASURES[selected or "Duration"]
        st.caption(f"The strongest colour represents {format_peak_value(stats['week'], measure)}.")
        st.echarts_chart(
            profile_map(stats["week"], measure),
            key=f"job_week_{job['id']}",
            height=230,
            alt=(
                f"{selected} by hour of the week of {job['name']}, in the time zone "
                f"{job['timezone']}: at most {format_peak_value(stats['week'], measure)}"
            ),
        )
    if len(stats["failure_rates"]) > 1:
        caption = f"over a rolling window of twenty runs · {times}"
        with card("Failure rate", caption, key="job_failure_rate"):
            explore(
                figures.failure_rates(stats["failure_rates"], zone),
                key="job_rates",
                alt=descriptions.failure_rates(stats["failure_rates"], zone),
            )


def _runs(series: list[dict[str, Any]], zone: str, ids: list[str]) -> pd.DataFrame:
    """Return a table of the runs that were selected in the chart."""
    by_id = {run["execution_id"]: run for run in series}
    return pd.DataFrame(
        {
            "scheduled": [clock(by_id[run_id]["scheduled_time"], zone) for run_id in ids],
            "duration": [milliseconds(by_id[run_id]["duration_ms"]) for run_id in ids],
            "status": [by_id[run_id]["status"] for run_id in ids],
        }
    )


def _statistics_summary(stats: types.JobStatistics) -> str:
    took = stats["duration_ms"]
    parts = [f"**{stats['runs']:,}** runs, **{percent(stats['failure_rate'])}** failed"]
    if took["count"]:
        parts.append(
            f"mean **{milliseconds(took['mean'])}**, median {milliseconds(took['p50'])}, "
            f"p99 {milliseconds(took['p99'])}, longest {milliseconds(took['max'])}"
        )
    return " · ".join(parts)

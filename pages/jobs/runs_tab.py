"""The job page's Runs tab, which lists the runs, sums them up and explains them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.layout import section
from app.console.widgets.live import showing_errors
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import ALL_TIME, time_range_control
from pages.executions.log_search import log_matches
from pages.executions.run_table import STATUSES, run_table
from pages.jobs.run_statistics import run_statistics
from pages.jobs.shown_job import ShownJob, selected_step_line
from pages.jobs.suggested_fixes import suggested_fixes
from pages.jobs.why import why

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

VIEWS: Final = ("List", "Statistics", "Troubleshoot")


def runs_tab(console: Console, shown: ShownJob) -> None:
    """Show the runs of a job, or of the selected step of a workflow."""
    job = shown.job
    with st.container(horizontal=True, vertical_alignment="center"):
        view = st.segmented_control(
            "View",
            VIEWS,
            default="List",
            required=True,
            key="runs_view",
            bind="query-params",
            label_visibility="collapsed",
        )
        if step_job := shown.step_jobs.get(shown.step):
            job = console.client.jobs.read(step_job)
            selected_step_line(console, shown, job_tab="Runs", runs_view=view)
    if view == "Statistics":
        run_statistics(console, job)
    elif view == "Troubleshoot":
        left, right = st.columns([3, 2])
        with right, section("Why did it run or not?", key="job_why"):
            why(console, shown.job)
        with left:
            suggested_fixes(console, job)
    else:
        _run_list(console, job)


def _run_list(console: Console, job: types.Job) -> None:
    """Show a job's runs with a status filter, and update them while the tab is open."""
    with st.container(horizontal=True, vertical_alignment="center"):
        status = st.pills(
            "Status", STATUSES, key="job_status", bind="query-params", label_visibility="collapsed"
        )
        st.space("stretch")
        text = st.text_input(
            "Search the logs",
            key="job_log_search",
            bind="query-params",
            type="search",
            placeholder="Search the logs",
            label_visibility="collapsed",
            width=200,
        )
        period = time_range_control(console, ALL_TIME, all_time=True)
    if text:
        with st.container(), showing_errors():
            log_matches(console, job, text, period)
    runs = RunFilter(period, job=job["id"], status=status or "")
    run_table(console, runs, of_one_job=True, with_dates=bool(job.get("covers")))

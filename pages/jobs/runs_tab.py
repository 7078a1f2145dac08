"""The job page's Runs tab, which lists the job's runs and searches their logs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.live import showing_errors
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import ALL_TIME, time_range_control
from pages.executions.log_search import log_matches
from pages.executions.run_table import STATUSES, run_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def runs_tab(console: Console, job: types.Job) -> None:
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

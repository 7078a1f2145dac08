"""The job page's Runs tab, which lists the job's runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import ALL_TIME, time_range_control
from pages.executions.run_table import STATUSES, run_table
from pages.jobs.definition import protocol_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def runs_tab(console: Console, job: types.Job) -> None:
    """Show a job's runs with a status filter, and update them while the tab is open."""
    with st.container(horizontal=True, vertical_alignment="center"):
        status = st.pills(
            "Status", STATUSES, key="job_status", bind="query-params", label_visibility="collapsed"
        )
        st.space("stretch")
        if protocol_of(job) != "heartbeat" and console.may("backfill:create", job["namespace"]):
            console.link("Start a backfill", "catch_up", job=f"{job['namespace']}/{job['name']}")
        period = time_range_control(console, ALL_TIME, all_time=True)
    run_table(console, RunFilter(period, job=job["id"], status=status or ""), of_one_job=True)

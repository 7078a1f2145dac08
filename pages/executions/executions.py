"""Console page that lists runs, newest first, filtered by time, status, job and text."""

from __future__ import annotations

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.groups import job_choice
from app.console.widgets.layout import header
from app.console.widgets.run_filter import IDS, RunFilter, open_in_sql
from app.console.widgets.time_range import ALL_TIME, time_range_control
from engine.core.english import counted
from pages.executions.run_table import OPEN, STATUSES, run_table

PAGE = Page("Runs", ":material/history:", 0, "Runs", keywords="executions history")


def render(console: Console) -> None:
    with header("Runs", console.times):
        period = time_range_control(console, ALL_TIME, all_time=True)
    with st.container(
        horizontal=True, vertical_alignment="bottom", wrap=False, key="filters_executions"
    ):
        search = st.text_input(
            "Search",
            key="executions_q",
            bind="query-params",
            placeholder="Job, error or a failed run's output",
            width=280,
        )
        status = st.selectbox(
            "Status",
            STATUSES,
            None,
            key="executions_status",
            bind="query-params",
            placeholder="Any",
            width=150,
        )
        job = job_choice(
            console, key="executions_job", bind="query-params", placeholder="Any", width=240
        )
        ids = st.query_params.get(IDS, "")
        runs = RunFilter(period, job=job, status=status or "", search=search, ids=ids)
        if ids:
            label = f"Only {counted(ids.count(',') + 1, 'run')}"
            st.button(label, icon=":material/close:", on_click=_show_all_runs)
        st.space("stretch")
        if status not in OPEN:  # the history has only finished runs
            open_in_sql(console, runs.sql(console))
    run_table(console, runs)


def _show_all_runs() -> None:
    st.query_params.pop(IDS, None)

"""Console page that lists runs, newest first, filtered by time, status, job and text."""

from __future__ import annotations

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.groups import job_choice
from app.console.widgets.layout import header
from app.console.widgets.run_filter import IDS, NAMESPACE, TAGS, RunFilter, open_in_sql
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
        ids, tags, namespace = (st.query_params.get(name, "") for name in (IDS, TAGS, NAMESPACE))
        runs = RunFilter(period, job, status or "", search, ids=ids, tags=tags, namespace=namespace)
        linked = {IDS: ids and counted(ids.count(",") + 1, "run"), TAGS: tags, NAMESPACE: namespace}
        for name in filter(linked.get, linked):
            st.button(
                f"Only {plain(linked[name])}",
                icon=":material/close:",
                key=f"clear_{name}",
                on_click=_clear_filter,
                args=(name,),
            )
        st.space("stretch")
        if status not in OPEN:  # the history has only finished runs
            open_in_sql(console, runs.sql(console))
    run_table(console, runs)


def _clear_filter(name: str) -> None:
    st.query_params.pop(name, None)

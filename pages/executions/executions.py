"""Console page that lists runs, newest first, filtered by time, status, job and text."""

from __future__ import annotations

from functools import partial
from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.groups import job_choice
from app.console.widgets.layout import answer_line, header, more_menu
from app.console.widgets.live import showing_errors
from app.console.widgets.run_filter import IDS, NAMESPACE, TAGS, RunFilter
from app.console.widgets.time_range import ALL_TIME, TimeRange, time_range_control
from engine.core.english import counted
from pages.executions.log_search import all_log_matches
from pages.executions.run_table import OPEN, STATUSES, run_table
from pages.overview.live import live_events

PAGE = Page("Runs", ":material/history:", 0, "Runs", keywords="executions history logs")
LIVE: Final = "executions_live"


def render(console: Console) -> None:
    with header("Runs", console.times):
        is_live = st.toggle("Live events", key=LIVE, bind="query-params")
        period = None if is_live else time_range_control(console, ALL_TIME, all_time=True)
        menu = st.container(width="content")
    show_answer = None if is_live else answer_line("runs")
    controls = st.container(
        horizontal=True, vertical_alignment="center", wrap=False, key="filters_executions"
    )
    if period is None:
        live_events(console, controls)
        return
    with controls:
        runs = _filters(console, period)
    if runs.status not in OPEN:  # the history has only finished runs
        with menu:
            more_menu(
                {"Open in SQL": partial(console.go, "sql", sql=runs.sql(console))}, key="runs"
            )
    run_table(console, runs, show_answer=show_answer)
    if runs.search.strip():
        with showing_errors():
            all_log_matches(console, runs)


def _filters(console: Console, period: TimeRange) -> RunFilter:
    search = st.text_input(
        "Search",
        key="executions_q",
        bind="query-params",
        placeholder="Search jobs, errors and logs",
        label_visibility="collapsed",
        width=280,
    )
    status = st.selectbox(
        "Status",
        STATUSES,
        None,
        key="executions_status",
        bind="query-params",
        placeholder="Any status",
        label_visibility="collapsed",
        width=150,
    )
    job = job_choice(
        console,
        key="executions_job",
        bind="query-params",
        placeholder="Any job",
        label_visibility="collapsed",
        width=240,
    )
    ids, tags, namespace = (st.query_params.get(name, "") for name in (IDS, TAGS, NAMESPACE))
    linked = {IDS: ids and counted(ids.count(",") + 1, "run"), TAGS: tags, NAMESPACE: namespace}
    for name in filter(linked.get, linked):
        st.button(
            f"Only {plain(linked[name])}",
            icon=":material/close:",
            key=f"clear_{name}",
            on_click=_clear_filter,
            args=(name,),
        )
    return RunFilter(period, job, status or "", search, ids=ids, tags=tags, namespace=namespace)


def _clear_filter(name: str) -> None:
    st.query_params.pop(name, None)

"""Console page that lists runs, newest first, filtered by status, namespace and job."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pandas as pd
import streamlit as st

from analytics.charts.units import duration
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import cause, format_time_range
from app.console.widgets.groups import job_choice
from app.console.widgets.layout import empty_state, header, tall
from app.console.widgets.moments import HELP, read_moment
from app.console.widgets.rows import linked_table
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Runs", ":material/history:", 0, "Runs", keywords="executions history")
STATUSES = ["running", "pending", "success", "failed", "skipped", "cancelled", "unknown"]
PAGE_SIZE = 50


def render(console: Console) -> None:
    namespace = console.namespace
    scope = f"namespace {namespace}" if namespace else "newest first"
    with header("Runs", f"{scope} · {console.times}"):
        if st.button("Refresh", icon=":material/refresh:"):
            st.rerun()
    filters = _filters(console, namespace)
    if filters is None:
        return
    filter_key = str(filters)
    if st.session_state.get("executions_filters") != filter_key:
        st.session_state["executions_filters"] = filter_key
        st.session_state["executions_cursors"] = [None]
    cursors = st.session_state["executions_cursors"]
    query = filters | {"limit": PAGE_SIZE, "cursor": cursors[-1]}
    # The SDK's list cannot start at a cursor.
    page: types.Executions = console.client.request("GET", "/api/v1/executions", query)
    rows = page["executions"]
    if not rows:
        empty_state("No runs found", "No run matches these filters yet.", key="executions")
        return
    table = pd.DataFrame(
        {
            "job": [row["job_name"] for row in rows],
            "status": [[row["status"]] for row in rows],
            "scheduled": [console.time_of(row, row["scheduled_time"]) for row in rows],
            "duration": [
                duration(row["duration"] if row["started_at"] and row["completed_at"] else None)
                for row in rows
            ],
            "reason": [cause(row, console.zone_of(row)) for row in rows],
            "attempts": [row["attempts"] for row in rows],
            "trigger": [row["trigger"] for row in rows],
            "started": [console.time_of(row, row["started_at"]) for row in rows],
            "namespace": [row["namespace"] for row in rows],
        }
    )
    with tall("executions"):
        linked_table(
            console,
            table,
            "execution",
            [row["id"] for row in rows],
            key=f"executions_table_{hash(filter_key)}_{cursors[-1]}",
            height="stretch",
            alt=f"{counted(len(rows), 'run')} of {page['total']:,}",
            column_config={
                "status": st.column_config.MultiselectColumn(
                    options=STATUSES,
                    color=["blue", "gray", "green", "red", "violet", "gray", "orange"],
                ),
                "reason": st.column_config.TextColumn(width=250),
            },
        )
    _paging(page, cursors)


def _filters(console: Console, namespace: str) -> dict[str, Any] | None:
    """Show the run filters and return their values, or None if a time is invalid."""
    with st.container(
        horizontal=True, vertical_alignment="bottom", wrap=False, key="filters_executions"
    ):
        search = st.text_input(
            "Search",
            key="executions_q",
            bind="query-params",
            placeholder="job, reason or error",
            width=210,
        )
        status = st.selectbox(
            "Status",
            STATUSES,
            None,
            key="executions_status",
            bind="query-params",
            placeholder="any",
            width=130,
        )
        job = job_choice(
            console, key="executions_job", bind="query-params", placeholder="any", width=200
        )
        ends = [
            st.text_input(
                label,
                key=f"executions_{end}",
                bind="query-params",
                placeholder=placeholder,
                help=HELP.format(zone=console.zone),
                width=165,
            )
            for end, label, placeholder in (
                ("since", "Since", "any time"),
                ("until", "Until", "now"),
            )
        ]
    since, until = (read_moment(text, console.zone) for text in ends)
    if since is None or until is None:
        return None
    if since and until:
        st.caption(f":material/date_range: {format_time_range(since, until, console.zone)}")
    return {
        "q": search or None,
        "status": status,
        "job_id": job or None,
        "namespace": namespace or None,
        "since": since or None,
        "until": until or None,
    }


def _paging(page: types.Executions, cursors: list[str | None]) -> None:
    with st.container(horizontal=True, vertical_alignment="center"):
        if st.button("Newer", disabled=len(cursors) == 1, icon=":material/chevron_left:"):
            cursors.pop()
            st.rerun()
        if st.button("Older", disabled=not page["next_cursor"], icon=":material/chevron_right:"):
            cursors.append(page["next_cursor"])
            st.rerun()
        st.caption(f"Page {len(cursors)} · {counted(page['total'], 'run')}")

"""Console page for searching jobs, checking their health and acting on several at once."""

from __future__ import annotations

from functools import partial
from typing import Any, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import Column, table
from app.console.widgets.format import plain
from app.console.widgets.layout import first_job, header
from app.console.widgets.live import live
from engine.model.jobs.tags import split_tag
from pages.jobs.bulk import job_actions, undoable_changes
from pages.jobs.job_columns import JobList, enabled_switch, identify_job

PAGE = Page("Jobs", ":material/list_alt:", 0, "Jobs", keywords="upcoming next scheduled soon due")
PAGE_SIZE: Final = 50
PACE_S: Final = 10.0
STATES: Final[dict[str, dict[str, Any]]] = {
    "enabled": {"enabled": True},
    "disabled": {"enabled": False},
    "healthy": {"health": "healthy"},
    "failing": {"failing": True},
    "missed": {"health": "missed"},
    "waiting for approval": {"health": "waiting_for_approval"},
    "paused": {"health": "paused"},
}
"""The choices of the State filter, and their API parameters."""


def render(console: Console) -> None:
    with header("Jobs", console.times):
        if console.may("job:update"):
            with st.popover("Undo", icon=":material/undo:", key="undo", on_change="rerun") as menu:
                if menu.open:
                    undoable_changes(console)
        if console.may("job:create") and st.button("Import", icon=":material/upload:"):
            console.go("import_wizard")
        if console.may("job:create") and st.button(
            "New job", type="primary", icon=":material/add:", shortcut="N"
        ):
            console.go("editor")
    if not console.client.jobs.list(limit=1).first()["total"]:
        first_job(console)
        return
    events = {"namespace": console.namespace or None}
    live("jobs_live", partial(_table, console, _filters()), pace_s=PACE_S, events=events)


def _filters() -> dict[str, Any]:
    """Show the job filters, and return the parameters of `GET /api/v1/jobs`."""
    with st.container(horizontal=True, wrap=False, key="filters_jobs"):
        search = st.text_input(
            "Search",
            key="jobs_q",
            bind="query-params",
            placeholder="Name, description or URL",
            width=280,
        )
        tag = st.text_input(
            "Tag", key="jobs_tag", bind="query-params", placeholder="team:data", width=180
        )
        state = st.selectbox(
            "State",
            list(STATES),
            None,
            key="jobs_state",
            bind="query-params",
            placeholder="Any",
            width=210,
        )
    tags = [part.strip() for part in tag.split(",") if part.strip()]
    for part in tags:
        if split_tag(part)[1] is None:
            st.caption(
                f":material/info: **Tag:** {plain(part)} has no colon, so any value of it matches. "
                f"Write {plain(part)}:value for one value."
            )
    return {"q": search or None, "tag": tags or None, **STATES.get(state or "", {})}


def _table(console: Console, filters: dict[str, Any]) -> None:
    jobs = JobList(console, filters)
    may_switch = console.may("job:enable") or console.may("job:disable")
    table(
        console,
        jobs.fetch,
        [*jobs.columns(), *[Column("On", enabled_switch, is_minor=True)] * may_switch],
        key="jobs",
        noun="job",
        identify=identify_job,
        actions=job_actions(console),
        filters=filters,
        empty="No job matches. Change the search, the filters or the namespace.",
        page_size=PAGE_SIZE,
        is_main=True,
    )

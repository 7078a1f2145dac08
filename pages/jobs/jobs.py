"""Console page for searching jobs, checking their health and acting on several at once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import HEALTH_COLORS, health_label, plain
from app.console.widgets.layout import empty_state, first_job, header, tall
from app.console.widgets.rows import link_column
from engine.core.english import counted
from pages.jobs.bulk import ACTIONS, confirm_bulk_action, last_action, undoable_changes
from pages.jobs.enable_switch import apply_clicked_switch, switch_column, switch_label
from pages.jobs.run_bars import RUNS, run_bars

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Jobs", ":material/list_alt:", 0, "Jobs")
PAGE_SIZE = 50
SELECTED_MAX: Final = 1_000
STATUSES = ["success", "failed", "skipped", "cancelled", "unknown", "none"]
SORTS = {
    "name": "Name",
    "next_run": "Next run",
    "-last_run": "Last run",
    "-created_at": "Newest",
}
COLORS = ["green", "red", "violet", "gray", "orange", "gray"]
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
        if console.may("job:create") and st.button("Import", icon=":material/upload:"):
            console.go("import_wizard")
        if console.may("job:create") and st.button(
            "New job", type="primary", icon=":material/add:", shortcut="N"
        ):
            console.go("editor")
    apply_clicked_switch(console)
    filters, sort = _filters(console)
    filter_key = f"{filters}|{sort}"
    if st.session_state.get("jobs_asked") != filter_key:
        st.session_state["jobs_asked"] = filter_key
        st.session_state["jobs_cursors"] = [None]
    cursors: list[str | None] = st.session_state["jobs_cursors"]
    try:
        # The SDK's method cannot start at a cursor.
        paging = {"sort": sort, "recent": RUNS, "limit": PAGE_SIZE, "cursor": cursors[-1]}
        page: types.Jobs = console.client.request("GET", "/api/v1/jobs", filters | paging)
    except ApiError as error:
        show_error(error)
        return
    if not page["jobs"]:
        if any(value is not None for value in filters.values()):
            empty_state(
                "No job matches", "Change the search, the filters or the namespace.", key="jobs"
            )
        else:
            first_job(console)
        return
    last_action(console)
    toolbar = st.container(
        horizontal=True, vertical_alignment="center", wrap=False, key="jobs_toolbar"
    )
    # The key depends on the exact rows. If another user adds or deletes jobs, a ticked position
    # would refer to a different job, so the selection is reset instead.
    rows = "".join(job["id"] for job in page["jobs"])
    chosen = _table(console, page["jobs"], f"jobs_table_{hash(rows)}")
    with toolbar:
        if chosen and page["total"] > len(chosen):
            chosen = _all_that_match(console, filters, page["total"], filter_key) or chosen
        _actions(console, chosen)
    _paging(page, cursors)


def _all_that_match(
    console: Console, filters: dict[str, Any], total: int, filter_key: str
) -> list[types.ListedJob]:
    """Offer to select the matching jobs on all pages, up to the limit for bulk changes."""
    most = min(total, SELECTED_MAX)
    if not st.checkbox(f"all {most:,}", key=f"jobs_all_{hash(filter_key)}"):
        return []
    page: types.Jobs = console.client.request("GET", "/api/v1/jobs", filters | {"limit": most})
    return page["jobs"]


def _filters(console: Console) -> tuple[dict[str, Any], str]:
    """Show the job filters, and return the `GET /api/v1/jobs` parameters and sort order."""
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
        st.space("stretch")
        sort = st.selectbox(
            "Sort by",
            list(SORTS),
            format_func=SORTS.__getitem__,
            key="jobs_sort",
            bind="query-params",
            width=140,
        )
    tags = [part.strip() for part in tag.split(",") if part.strip()]
    for part in tags:
        if ":" not in part:
            st.caption(
                f":material/info: **Tag:** {plain(part)} has no colon, so any value of it matches. "
                f"Write {plain(part)}:value for one value."
            )
    filters = {
        "q": search or None,
        "namespace": console.namespace or None,
        "tag": tags or None,
        **STATES.get(state or "", {}),
    }
    return filters, sort


def _table(console: Console, jobs: list[types.ListedJob], key: str) -> list[types.ListedJob]:
    """Show the job table and return the selected jobs, matched by position in these rows."""
    table = pd.DataFrame(
        {
            "job": [job["name"] for job in jobs],
            "enabled": [switch_label(job) for job in jobs],
            "health": [_health_labels(job) for job in jobs],
            "recent runs": [run_bars(job.get("recent_runs", [])) for job in jobs],
            "last result": [[latest_run(job)[0]] for job in jobs],
            "schedule": [_schedule_text(job) for job in jobs],
            "next run": [console.time_of(job, job["next_run"]) for job in jobs],
            "last run": [console.time_of(job, latest_run(job)[1]) for job in jobs],
            "namespace": [job["namespace"] for job in jobs],
            "cron": [job["schedule"] for job in jobs],
            "zone": [job["timezone"] for job in jobs],
            "tags": [[f"{key}:{value}" for key, value in job["tags"].items()] for job in jobs],
        }
    )
    moment = st.column_config.TextColumn(width=240 if console.by_job else 140)
    with tall("jobs_list"):
        event = st.dataframe(
            table,
            key=key,
            hide_index=True,
            on_select="rerun",
            selection_mode="multi-row",
            row_height=36,
            height="stretch",
            alt=f"{counted(len(jobs), 'job')} with their schedules and latest runs",
            column_config={
                "job": link_column(console, "job", [job["id"] for job in jobs], key="jobs"),
                "health": st.column_config.MultiselectColumn(
                    options=[*HEALTH_COLORS], color=[*HEALTH_COLORS.values()]
                ),
                "last result": st.column_config.MultiselectColumn(
                    options=STATUSES, color=COLORS, width=85
                ),
                "recent runs": st.column_config.ImageColumn(
                    width=125,
                    help=(
                        "The last 20 runs. A bar's height is the run's duration, and "
                        "failures are red."
                    ),
                ),
                "enabled": switch_column(jobs),
                "schedule": st.column_config.TextColumn(width=250),
                "next run": moment,
                "last run": moment,
                "tags": st.column_config.ListColumn(),
            },
        )
    return [jobs[position] for position in event["selection"]["rows"] if position < len(jobs)]


def _health_labels(job: types.ListedJob) -> list[str]:
    """Return a job's health, and also "paused" if a failure takes precedence over its pause."""
    label = health_label(job)
    if label == "failing" and job.get("paused"):
        return [label, "paused"]
    return [label] if label else []


def latest_run(job: types.ListedJob) -> tuple[str, str | None]:
    """Return the status and scheduled time of a job's latest run, or of an imported one."""
    if job["last_run"] or not job.get("recent_runs"):
        return job["last_status"] or "none", job["last_run"]
    latest = job["recent_runs"][-1]
    return "failed" if latest["failed"] else "success", latest["scheduled_time"]


def _schedule_text(job: types.ListedJob) -> str:
    """Return a job's schedule description without the time zone, which has its own column."""
    description = job.get("words") or job["schedule"]
    return description.replace(f", {job['timezone']}", "", 1)


def _actions(console: Console, chosen: list[types.ListedJob]) -> None:
    none = not chosen
    offered = [action for action in ACTIONS if console.may(action.needs)]
    st.markdown(f"**{len(chosen):,}** selected", width="content")
    if st.button("Open", icon=":material/open_in_new:", shortcut="O", disabled=len(chosen) != 1):
        console.go("job", id=chosen[0]["id"])
    for action in offered:
        if st.button(action.label, icon=action.icon, disabled=none, key=f"bulk_{action.do}"):
            if none:  # the list changed between the selection and the click
                console.flash("The list has changed. Select the jobs again.", ":material/info:")
                st.rerun()
            confirm_bulk_action(console, action, chosen)
    if not offered:
        return
    with st.popover("Undo", icon=":material/undo:", key="jobs_undo", on_change="rerun") as earlier:
        if earlier.open:
            undoable_changes(console)


def _paging(page: types.Jobs, cursors: list[str | None]) -> None:
    with st.container(horizontal=True, vertical_alignment="center"):
        if st.button("Previous", disabled=len(cursors) == 1, icon=":material/chevron_left:"):
            cursors.pop()
            st.rerun()
        if st.button("Next", disabled=not page["next_cursor"], icon=":material/chevron_right:"):
            cursors.append(page["next_cursor"])
            st.rerun()
        total = page["total"]
        st.caption(f"{counted(total, 'job')} · page {len(cursors)}")

"""Console page for searching jobs, checking their health and acting on several at once."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import Column, table
from app.console.widgets.format import plain
from app.console.widgets.layout import answer_line, first_job, header, more_menu
from app.console.widgets.live import live
from engine.core.english import counted
from engine.model.jobs.tags import split_tag
from pages.jobs.bulk import job_actions, undoable_changes
from pages.jobs.deleted_jobs import deleted_jobs_table
from pages.jobs.job_columns import TROUBLE_FIRST, JobList, enabled_switch, identify_job
from pages.pauses.pauses import show_pauses

PAGE = Page(
    "Jobs", ":material/list_alt:", 0, "Jobs", keywords="upcoming next scheduled soon due deleted"
)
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
    "deleted": {},
}
"""The choices of the State filter, and their API parameters. Deleted jobs have their own route."""
TYPES: Final = {"workflows": True, "single jobs": False}
"""The choices of the Type filter, and their value of the API parameter `workflow`."""


def render(console: Console) -> None:
    with header("Jobs", console.times):
        if console.may("job:create") and st.button(
            "New job", type="primary", shortcut="N", key="shortcut_new_job"
        ):
            console.go("editor")
        more_menu(_menu_actions(console), key="jobs")
    show_answer = answer_line("jobs")
    state, filters = _filters(console)
    if state == "deleted":
        deleted_jobs_table(console, filters["q"], show_answer)
        return
    if state == "paused":
        show_pauses(console)
    draw = partial(_table, console, filters, show_answer)
    live("jobs_live", draw, pace_s=PACE_S, events={"namespace": console.namespace or None})


def _menu_actions(console: Console) -> dict[str, Callable[[], object]]:
    undo_dialog = st.dialog("Undo a bulk change", width="medium")(undoable_changes)
    actions: dict[str, tuple[str, Callable[[], object]]] = {
        "New workflow": ("workflow:create", partial(console.go, "workflow")),
        "Import jobs": ("job:create", partial(console.go, "import_wizard")),
        "Pause jobs": ("pause:create", partial(console.go, "jobs", jobs_state="paused")),
        "Restore a deleted job": ("job:create", partial(console.go, "jobs", jobs_state="deleted")),
        "Undo a bulk change": ("job:update", partial(undo_dialog, console)),
    }
    return {label: action for label, (needs, action) in actions.items() if console.may(needs)}


def _filters(console: Console) -> tuple[str | None, dict[str, Any]]:
    """Show the job filters, and return the state and the parameters of `GET /api/v1/jobs`."""
    field: dict[str, Any] = {"bind": "query-params", "label_visibility": "collapsed"}
    with st.container(horizontal=True, wrap=False, key="filters_jobs"):
        search = st.text_input(
            "Search",
            key="jobs_q",
            placeholder="Search by name, description or URL",
            width=280,
            **field,
        )
        state = st.selectbox(
            "State",
            list(STATES),
            None,
            key="jobs_state",
            placeholder="Any state",
            width=190,
            **field,
        )
        # Deleted jobs cannot be filtered by type or tag.
        field["disabled"] = state == "deleted"
        kind = st.selectbox(
            "Type", list(TYPES), None, key="jobs_type", placeholder="Any type", width=160, **field
        )
        tag = st.text_input(
            "Tag", key="jobs_tag", placeholder="Tag, such as team:data", width=190, **field
        )
        may_draw = kind == "workflows" and console.may("workflow:create")
        if may_draw and st.button("New workflow"):
            console.go("workflow")
    tags = [part.strip() for part in tag.split(",") if part.strip()]
    for part in tags:
        if split_tag(part)[1] is None:
            st.caption(
                f":material/info: **Tag:** {plain(part)} has no colon, so any value of it matches. "
                f"Write {plain(part)}:value for one value."
            )
    filters = {"q": search or None, "tag": tags or None, "workflow": TYPES.get(kind or "")}
    return state, filters | STATES.get(state or "", {})


def _table(
    console: Console, filters: dict[str, Any], show_answer: Callable[[str, str], None]
) -> None:
    jobs = JobList(console, filters)
    may_switch = console.may("job:enable") or console.may("job:disable")
    is_filtered = console.namespace or any(value is not None for value in filters.values())
    table(
        console,
        jobs.fetch,
        [*jobs.columns(), *[Column("On", enabled_switch, is_minor=True)] * may_switch],
        key="jobs",
        noun="job",
        identify=identify_job,
        actions=job_actions(console),
        filters=filters,
        empty="No job matches. Change the search, the filters or the namespace."
        if is_filtered
        else "Jobs that you create or import are listed here.",
        page_size=PAGE_SIZE,
        default_sort=TROUBLE_FIRST,
        is_main=True,
    )
    if jobs.health_counts is not None:
        show_answer(*health_summary(jobs.health_counts))
        if not is_filtered and not any(jobs.health_counts.values()):
            first_job(console, is_primary=False)


def health_summary(counts: Mapping[str, int]) -> tuple[str, str]:
    """Return how many jobs are failing, and a second sentence about the other states.

    >>> health_summary({"healthy": 36, "failing": 2, "missed": 1, "paused": 2})
    ('3 of 41 jobs are failing.', '2 paused.')
    >>> health_summary({"healthy": 1})
    ('Your only job is healthy.', '')
    """
    total, healthy = sum(counts.values()), counts.get("healthy", 0)
    failing = counts.get("failing", 0) + counts.get("missed", 0)
    others = [
        f"{count:,} {state.replace('_', ' ')}"
        for state in ("waiting_for_approval", "paused", "disabled")
        if (count := counts.get(state))
    ]
    if not total:
        sentence = "There are no jobs yet."
    elif failing:
        sentence = (
            f"{failing:,} of {counted(total, 'job')} {'is' if failing == 1 else 'are'} failing."
        )
    elif healthy < total:
        sentence = "No job is failing."
    else:
        sentence = "Your only job is healthy." if total == 1 else f"All {total:,} jobs are healthy."
    return sentence, f"{', '.join(others)}." if others else ""

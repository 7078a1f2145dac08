"""Links to a job's upstream and downstream jobs, and editor fields for its dependencies."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.target import text_field

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CONDITIONS: Final = {
    "all_success": "all succeeded",
    "all_complete": "all finished",
    "any_success": "one succeeded",
    "any_complete": "one finished",
}
OPTIONS: Final = {
    "wait_for_repair": (
        "Wait for a repair",
        "If an upstream job fails, the run waits for its repair instead of being skipped.",
    ),
    "every_fire_time": (
        "Require every upstream fire time",
        "All upstream fire times since this job's previous one count, not only the latest.",
    ),
    "wait_for_previous": (
        "Wait for the previous fire time",
        "This job's own previous fire time must have succeeded.",
    ),
}
DEFAULT_DEPENDENCIES: Final[dict[str, Any]] = {
    "depends_on": [],
    "condition": "all_success",
    "timeout": "24h",
}


def dependency_links(console: Console, job: types.Job) -> None:
    """Show links to the jobs that a job depends on, and to the jobs that depend on it."""
    upstream = job.get("dependencies")
    if upstream and upstream["depends_on"]:
        namespace = job["namespace"]
        names = [name if "/" in name else f"{namespace}/{name}" for name in upstream["depends_on"]]
        _links(console, f"Starts once {CONDITIONS[upstream['condition']]}:", names, "awaited")
    if users := job.get("waited_for_by"):
        _links(console, "Dependent jobs:", users, "users")


def _links(console: Console, caption: str, names: list[str], key: str) -> None:
    with st.container(horizontal=True, vertical_alignment="center", gap="small", key=f"job_{key}"):
        st.caption(caption, width="content")
        for name in names:
            console.link(name, "job", id=name)


def dependencies(draft: Draft) -> dict[str, Any] | None:
    """Show the editor fields for a job's dependencies."""
    stored = draft.base.get("dependencies") or DEFAULT_DEPENDENCIES
    row = st.columns([2, 1, 1])
    names = text_field(
        row[0],
        draft,
        "Depends on jobs",
        "dependencies",
        ", ".join(stored["depends_on"]),
        placeholder="extract, billing/close",
        help="Each run waits for the runs of these jobs that correspond to its scheduled time.",
    )
    conditions = list(CONDITIONS)
    condition = row[1].selectbox(
        "Starts once",
        conditions,
        conditions.index(stored["condition"]),
        **draft.field("condition"),
        format_func=CONDITIONS.__getitem__,
    )
    timeout = row[2].text_input(
        "Maximum wait",
        stored["timeout"],
        **draft.field("patience"),
        help="A run is skipped if it has waited this long for the other jobs.",
    )
    job_names = [name.strip() for name in names.split(",") if name.strip()]
    with st.container(horizontal=True, gap="medium"):
        options = {
            name: True
            for name, (label, hint) in OPTIONS.items()
            if st.checkbox(label, bool(stored.get(name)), **draft.field(name), help=hint)
        }
    if not job_names and not options:
        return None
    return {"depends_on": job_names, "condition": condition, "timeout": timeout, **options}

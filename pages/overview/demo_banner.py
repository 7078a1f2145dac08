"""The overview's banner for the demo: a label, a short tour, and a button that removes the demo."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from engine.core.english import counted

DEMO_TAG: Final = "chronos-demo:true"
TOUR_TAG: Final = "demo-tour"
"""The tag of the demo company's jobs that the tour leads to."""


def demo_banner(console: Console) -> None:
    """Show the banner if there are demo jobs. Only the demo company has a tour."""
    jobs = console.client.jobs
    if not jobs.list(tag=[DEMO_TAG], limit=1).first()["total"]:
        return
    tour = jobs.list(tag=[DEMO_TAG, TOUR_TAG]).first()["jobs"]
    job_ids = {job["tags"][TOUR_TAG]: job["id"] for job in tour}
    text = (
        "**Example Outfitters** is a fictional company. Its jobs and history are synthetic."
        if tour
        else "The example jobs in the namespace `demo` and their history are synthetic."
    )
    with st.container(border=True, key="demo_banner", gap="xsmall"):
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(f":violet-badge[:material/science: Demo] {text}", width="stretch")
            if console.may("job:delete") and st.button(
                "Remove the demo", icon=":material/delete_sweep:", type="tertiary"
            ):
                st.dialog("Remove the demo?")(confirm_removal)(console)
        if tour:
            with st.container(horizontal=True, gap="xsmall", key="demo_tour"):
                for number, (label, page, params) in enumerate(_tour(console, job_ids), 1):
                    console.link(f"{number}\\. {label}", page, **params)


def _tour(console: Console, job_ids: dict[str, str]) -> Iterator[tuple[str, str, dict[str, str]]]:
    """Yield the label, page and parameters of each stop whose subject still exists."""
    if job_id := job_ids.get("failure"):
        failed = console.client.jobs.list_executions(job_id, status=["failed"], limit=1).first()
        for run in failed["executions"]:
            yield "See why the backup failed", "execution", {"id": run["id"]}
    if job_id := job_ids.get("pipeline"):
        yield "Debug a pipeline", "job", {"id": job_id}
    if job_id := job_ids.get("workflow"):
        yield "Approve a workflow run", "job", {"id": job_id}
    yield "Apply a recommendation", "schedules", {}
    yield "Find what got slower", "anomalies", {"type": "slowdown"}
    yield "Query the history", "sql", {"query": "demo-hours-by-namespace"}


def confirm_removal(console: Console) -> None:
    """Ask for confirmation, and then remove the demo."""
    st.markdown("This deletes the demo's jobs, their runs and its resources, and nothing else.")
    if not console.may("admin:cluster"):
        st.warning("The runs will stay, because only an administrator may delete history.")
    if not st.button("Remove", type="primary", icon=":material/delete_sweep:"):
        return
    cleared = console.carry_out(
        "remove_demo", lambda key: console.client.demo.clear(idempotency_key=key)
    )
    if cleared is None:
        return
    message = f"Demo removed: {counted(cleared['deleted'], 'job')} deleted."
    if cleared["history"] == "stays":
        message += " Its past runs are kept."
    if in_use := cleared.get("in_use"):
        message += f" Kept because you use them: {plain(', '.join(in_use))}."
    console.flash(message)
    st.rerun()

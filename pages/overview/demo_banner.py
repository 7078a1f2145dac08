"""The overview's banner for the demo: a label, a short tour, and a button that removes the demo."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from engine.core.english import counted

DEMO_TAG: Final = "chronos-demo:true"
JOBS_MAX: Final = 200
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
    if job_id := job_ids.get("workflow"):
        yield "Approve a workflow run", "workflow", {"id": job_id}
    yield "Apply a recommendation", "schedules", {}
    yield "Find what got slower", "anomalies", {"type": "slowdown"}
    yield "Query the history", "sql", {"query": "demo-hours-by-namespace"}


def confirm_removal(console: Console) -> None:
    """Ask for confirmation, and then remove the demo."""
    st.markdown("This deletes the jobs and resources that the demo created, and no others.")
    _history_notice(console)
    if not st.button("Remove", type="primary", icon=":material/delete_sweep:"):
        return
    cleared = console.carry_out(
        "remove_demo", lambda key: console.client.demo.clear(idempotency_key=key)
    )
    if cleared is None:
        return
    message = f"Demo removed: {counted(cleared['deleted'], 'job')} deleted. Its past runs are kept."
    if in_use := cleared.get("in_use"):
        message += f" Kept because you use them: {plain(', '.join(in_use))}."
    console.flash(message)
    st.rerun()


def _history_notice(console: Console) -> None:
    """Say that the demo's runs are not deleted, and show the settings that delete them."""
    st.warning(
        "**The demo's runs are not deleted.** They stay in Runs and SQL, and still count in "
        "Overview, reports and costs. By default, history is kept forever.",
        icon=":material/history:",
    )
    jobs = console.client.jobs.list(tag=[DEMO_TAG], limit=JOBS_MAX).first()["jobs"]
    namespaces = sorted({job["namespace"] for job in jobs})
    rules = "".join(f"\n      - {{namespace: {name}, keep: 1d}}" for name in namespaces)
    with st.expander("How to delete the runs"):
        st.markdown("Add these rules to the configuration file of every node, and restart it:")
        st.code(f"history:\n  retention:\n    rules:{rules}", language="yaml")
        st.caption(
            "The runs are deleted within about two days, unless a legal hold covers them. The "
            "rules also delete the runs of your own jobs in these namespaces."
        )

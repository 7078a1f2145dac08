"""Overview's tour of the demo, and the dialog that removes the demo."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import streamlit as st

from app.console.panel import element, panel, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from engine.core.english import counted

DEMO_TAG: Final = "chronos-demo:true"
TOUR_TAG: Final = "demo-tour"
"""The tag of the demo company's jobs that the tour leads to."""


def demo_tour(console: Console) -> bool:
    """Show the tour if the demo company is loaded, and return whether there are any demo jobs."""
    jobs = console.client.jobs
    tour = jobs.list(tag=[DEMO_TAG, TOUR_TAG]).first()["jobs"]
    if not tour:
        return jobs.list(tag=[DEMO_TAG], limit=1).first()["total"] > 0
    stops = _tour(console, {job["tags"][TOUR_TAG]: job["id"] for job in tour})
    lines = (
        element("p", parts.link(stop, f"{number}. {label}"))
        for number, (label, stop) in enumerate(stops, 1)
    )
    with st.popover("Take the demo's tour", icon=":material/explore:"):
        note = element("p.muted", "Example Outfitters is fictional.")
        panel(element("div.tour", note, *lines), key="demo_tour")
    return True


def _tour(console: Console, job_ids: dict[str, str]) -> Iterator[tuple[str, Link]]:
    """Yield the label and link of each stop whose subject still exists."""
    pipeline = job_ids.get("pipeline")
    if job_id := pipeline or job_ids.get("failure"):
        for run_id in _failed_run(console, job_id):
            yield "A failed run", Link("execution", {"id": run_id})
    yield "A repair", Link("work", {"work_unfinished": "true"})
    if pipeline:
        yield "A result", Link("job", {"id": pipeline})
    yield "An anomaly", Link("anomalies", {"type": "metric"})
    yield "The night's plan", Link("schedules", {})


def _failed_run(console: Console, job_id: str) -> list[str]:
    """Return the ID of a failed run, if the job has one. A session looks for it only once."""
    found: dict[str, list[str]] = st.session_state.setdefault("_demo_failures", {})
    if not found.get(job_id):
        failed = console.client.jobs.list_executions(job_id, status=["failed"], limit=1).first()
        found[job_id] = [run["id"] for run in failed["executions"]]
    return found[job_id]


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

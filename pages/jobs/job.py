"""Console page for one job or workflow: its overview, runs, code, definition and versions."""

from __future__ import annotations

from functools import partial
from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import ago, display_now, health_label, plain, status_badge
from app.console.widgets.layout import empty_state, header
from app.console.widgets.live import live
from app.console.widgets.pauses import pause_banner
from app.console.widgets.suspension import suspension_notice
from engine.core.ids import is_job_id
from engine.model.workflows.workflow import workflow_id
from pages.jobs.canaries import canary_card
from pages.jobs.code_tab import VERSION_PARAM, code_tab
from pages.jobs.definition import read_job
from pages.jobs.definition_tab import definition_tab
from pages.jobs.deleted_job import deleted_job_page
from pages.jobs.job_actions import job_actions
from pages.jobs.overview_tab import overview_tab
from pages.jobs.periods import describe_timing
from pages.jobs.review import review_notice
from pages.jobs.runs_tab import runs_tab
from pages.jobs.shown_job import read_shown_job
from pages.jobs.versions_tab import versions_tab

PAGE = Page("Job", ":material/work:", 10, "Jobs", hidden=True)
TAB_KEY: Final = "job_tab"
TABS: Final = {
    "Overview": overview_tab,
    "Runs": runs_tab,
    "Code": code_tab,
    "Definition": definition_tab,
    "Versions": versions_tab,
}


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No job chosen", "Open one from the Jobs page.", key="job")
        console.link("All jobs", "jobs")
        return
    shown = read_shown_job(console, identity)
    if shown is None:
        deleted_job_page(console, workflow_id(identity) if is_job_id(identity) else identity)
        return
    job = shown.job
    schedule_words = console.client.jobs.next_fires(job["id"], count=1)["words"]
    state = partial(_state, console, job["id"], describe_timing(job, schedule_words))
    with header(job["name"], partial(live, "job_state", state, events=shown.events)):
        job_actions(console, job)
    with st.container():  # always drawn, so that a notice does not rebuild the open tab
        suspension_notice(job)
        review_notice(console, job)
        pause_banner(console, job)
        canary_card(console, job)
    has_code = job.get("code") or VERSION_PARAM in st.query_params  # an earlier version had it
    views = {name: draw for name, draw in TABS.items() if name != "Code" or has_code}
    tabs = st.tabs(list(views), key=TAB_KEY, bind="query-params")
    for tab, draw in zip(tabs, views.values(), strict=True):
        if tab.open:  # only fetch and draw the open tab
            with tab:
                draw(console, shown)


def _state(console: Console, job_id: str, timing: str) -> None:
    """Show when a job runs, and its health unless that is good. Runs change both."""
    job = read_job(console, job_id)
    if job is None:
        st.rerun()
    text = plain(timing)
    if job["enabled"] and job["next_run"]:
        text += f" · next {ago(job['next_run'], display_now())}"
    if job["tags"].get("synthetic") == "true":  # the demo's jobs have this tag
        text += " · synthetic"
    health = health_label(job) or ("healthy" if job["enabled"] else "disabled")
    badge = "" if health == "healthy" else f" &nbsp; {status_badge(health)}"
    st.markdown(f":gray[{text}]{badge}")

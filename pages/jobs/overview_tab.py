"""The job page's Overview tab: what needs attention, the last days, charts, results and facts."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.panel import Element, element, panel, parts
from app.console.session import Console
from app.console.widgets.comments import comments
from app.console.widgets.format import ago, clock, display_now, plain
from app.console.widgets.layout import section
from app.console.widgets.live import live
from app.features.jobs.copies import (
    created_at,
    describe_copy,
    read_copies,
    restore_commands,
    shown_copy,
    unverified_warning,
)
from pages.jobs.day_grid import day_grid
from pages.jobs.failure_banner import failure_banner
from pages.jobs.heartbeat_instructions import heartbeat_instructions
from pages.jobs.job_facts import job_facts
from pages.jobs.job_results import job_results
from pages.jobs.metric_charts import STEPS_MAX, overview_charts
from pages.jobs.notices import job_notices, notice_line, notices_summary
from pages.jobs.prerequisites import blocking_prerequisite, show_prerequisite
from pages.jobs.recent_runs import RecentRuns
from pages.jobs.shown_job import ShownJob, selected_step_line
from pages.workflows.prerequisites import show_missing_prerequisites

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def overview_tab(console: Console, shown: ShownJob) -> None:
    """Show how a job's runs went, and below that what it does and its comments."""
    job, missing = shown.job, None
    # The past runs of a disabled workflow matter more than how to make it run.
    is_retired = not job["enabled"] and job["last_run"] is not None
    if not shown.workflow:
        if missing := blocking_prerequisite(console, job):
            show_prerequisite(missing)
    elif not is_retired:
        show_missing_prerequisites(console, shown.workflow)
    if job.get("ping"):
        heartbeat_instructions(console, job)
    recent = RecentRuns(job["timezone"])
    if console.may("execution:read", job["namespace"]):
        live("job_days", partial(_days, console, shown, recent), events=shown.events)
    selected_step_line(console, shown)
    results = st.container()
    if shown.workflow and is_retired:
        show_missing_prerequisites(console, shown.workflow, is_folded=True)
    job_facts(console, shown, can_run=not missing)
    comments(console, f"job/{job['id']}", job["namespace"])
    if recent.runs:
        with results:  # last, and not after every run, because each part queries the history
            overview_charts(console, shown, recent)
            job_results(console, shown)
            if copies := read_copies(console.client, job["id"]):
                _last_copy(console, copies, console.zone_of(job))


def _days(console: Console, shown: ShownJob, recent: RecentRuns) -> None:
    """Show the parts that change with each run, and leave the runs that they read in `recent`."""
    recent.refresh(console, shown)
    step_jobs = [*shown.step_jobs.values()][:STEPS_MAX]
    step_names = {job_id: name for name, job_id in shown.step_jobs.items()}
    notices = job_notices(console, [shown.job["id"], *step_jobs])
    incidents = [notice for notice in notices if notice["kind"] == "incident"]
    incident = incidents[0] if len(incidents) == 1 else None
    banner, is_failing = failure_banner(console, shown.job, recent, incident)
    others = [notice for notice in notices if not (is_failing and notice is incident)]
    urgent = [notice for notice in others if notice["kind"] in ("incident", "approval")]

    def lines(listed: Sequence[types.Notice]) -> Element | None:
        drawn = (notice_line(row, step_names.get(row["job_id"], "")) for row in listed)
        return element("div", *drawn) if listed else None

    with st.container():  # always drawn, so that a failure does not rebuild the grid
        if banner or urgent:
            panel(banner, lines(urgent), key="job_failure")
    day_grid(console, shown, recent)
    if calm := [notice for notice in others if notice not in urgent]:
        drawn = lines(calm)
        folded = parts.fold(parts.toned(notices_summary(calm)), drawn)
        panel(folded if calm[1:] else drawn, key="job_notices")
    if not recent.runs:
        st.caption("This job has not run yet.")


def _last_copy(console: Console, copies: types.BackupCopies, zone: str) -> None:
    heading, copy = shown_copy(copies)
    with section(heading, ago(created_at(copy), display_now()) if copy else "", key="job_copy"):
        if copy:
            st.text(f"{copy['location']}\n{describe_copy(copy, clock(created_at(copy), zone))}")
            for sentence, command in restore_commands(copy):
                st.caption(sentence)
                st.code(command, language="bash", wrap_lines=True)
        if newest := copies["unverified"]:
            st.warning(plain(unverified_warning(copies)), icon=":material/warning:")
            console.link(
                "Open the run of the unverified copy", "execution", id=newest["execution_id"]
            )

"""One sentence about a job's latest failure: its date, its step and its cause."""

from __future__ import annotations

from datetime import date, datetime
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import (
    cause,
    code_span,
    display_now,
    plain,
    short_day,
    short_time,
)
from pages.executions.run_table import FAILED
from pages.jobs.recent_runs import RecentRuns
from pages.workflows.states import first_failed_step, short_error

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CAUSE_SHOWN: Final = 200


def failure_banner(
    console: Console, job: types.Job, recent: RecentRuns, incident: types.Notice | None
) -> bool:
    """Show the latest failure with a link to the incident, and return whether the job is failing.

    Once a later run has succeeded, the failure is only a caption.
    """
    run = _latest_failure(console, job, recent)
    if run is None:
        return False
    zone, states = console.zone_of(job), recent.steps.get(run["id"], {})
    step = first_failed_step(states)
    if run.get("date"):
        subject = short_day(date.fromisoformat(run["date"]))
    else:
        subject = f"The run of {short_time(run['scheduled_time'], zone, display_now())}"
    verb = "failed" if run["status"] == "failed" else "has an unknown result"
    sentence = f"{subject} {verb} in {plain(step)}." if step else f"{subject} {verb}."
    error = short_error(states[step]) if step else cause(run, zone)
    reason = code_span((run.get("cause_line") or error)[:CAUSE_SHOWN])
    if not run.get("cause_line") and error.startswith("exit status"):
        reason += " Its output names no cause."
    if any(other["status"] == "success" and _end_of(other) > _end_of(run) for other in recent.runs):
        with st.container(horizontal=True, vertical_alignment="center", key="beside_recovered"):
            st.caption(f"{sentence} {reason} · A later run succeeded.", width="content")
            console.link("Open the run", "execution", id=run["id"])
        return False
    with st.container(horizontal=True, vertical_alignment="center", key="job_failure"):
        st.markdown(f":red[●] &nbsp; **{sentence}** &nbsp; {reason}", width="stretch")
        if incident:
            console.link("Open the incident", "notifications", incident=incident["id"])
        console.link("Open the run", "execution", id=run["id"])
    return True


def _latest_failure(console: Console, job: types.Job, recent: RecentRuns) -> types.Execution | None:
    """Return the latest failure, if it is among the recent runs or no run has succeeded since."""
    failures = [run for run in recent.runs if run["status"] in FAILED]
    has_success = any(run["status"] == "success" for run in recent.runs)
    if not failures and not has_success and recent.total > len(recent.runs):
        earlier = console.client.jobs.list_executions(job["id"], status=FAILED, limit=1)
        failures = earlier.first()["executions"]
    return max(failures, key=_end_of, default=None)


def _end_of(run: types.Execution) -> datetime:
    return datetime.fromisoformat(run["completed_at"] or run["scheduled_time"])

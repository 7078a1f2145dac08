"""Shows why a job fails and suggests fixes, which the user previews before applying."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, localize_timestamps, plain, status_badge
from app.console.widgets.layout import section
from engine.core.english import counted
from engine.core.failure_text import failure_text
from pages.jobs.plans import confirm_plan

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COLORS: Final = {"high": "red", "medium": "orange", "low": "gray"}


def suggested_fixes(console: Console, job: types.Job) -> None:
    """Show suggested fixes for a job's recent failures, most helpful first."""
    try:
        advice = console.client.assistant.troubleshoot({"job_id": job["id"]})
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        st.caption("This node cannot suggest fixes: it is too old, or lacks the assistant.")
        return
    _failures(console, job, advice)
    for index, suggestion in enumerate(advice["suggestions"]):
        with section(suggestion["title"], key=f"repair_{index}"):
            color = COLORS[suggestion["priority"]]
            share = (
                status_badge(f"{suggestion['seen']} of {suggestion['of']}", color) + " "
                if suggestion["of"]
                else ""
            )
            description = localize_timestamps(suggestion["description"], console.zone_of(job))
            st.markdown(f"{share}{plain(description)}")
            if suggestion["rollback_to"]:
                label = f"View version {suggestion['rollback_to']}"
                console.link(label, "job", id=job["id"], job_tab="Versions")
            may = console.may("job:update", job["namespace"])
            if (
                suggestion["change"]
                and may
                and st.button(
                    "Preview fix",
                    key=subject_key(f"repair_plan_{index}", job["id"], suggestion["change"]),
                )
            ):
                _plan(console, job, suggestion["change"])


def _failures(console: Console, job: types.Job, advice: types.Repairs) -> None:
    latest = advice["latest"]
    if latest is None:
        st.caption(f"None of this job's runs failed in the last {advice['days']} days.")
        return
    count = counted(advice["failures"], "failure")
    ended, why = clock(latest["ended_at"], console.zone_of(job)), plain(failure_text(latest))
    st.markdown(f"**{count}** in {advice['days']} days, the latest at {ended}: {why}")
    console.link("Open the failed run", "execution", id=latest["execution_id"])
    if since := advice.get("succeeded_since"):
        runs = f"{counted(since['count'], 'run')} {'has' if since['count'] == 1 else 'have'}"
        succeeded = clock(since["ended_at"], console.zone_of(job))
        st.success(f"{runs} succeeded since then, most recently at {succeeded}.")
    _errors(advice)


def _errors(advice: types.Repairs) -> None:
    """List the job's distinct errors, and point out those that no rule explains."""
    groups = advice["errors"]
    if len(groups) > 1:
        for group in groups:
            error = failure_text(group) or f"status {group['status_code']}"
            note = "" if group["has_rule"] else f" {status_badge('no rule matches')}"
            st.markdown(f"**{counted(group['count'], 'failure')}:** {plain(error)}{note}")
    elif groups and not groups[0]["has_rule"]:
        st.caption("No troubleshooting rule matches this error.")
    if shift := advice.get("level_shift"):
        st.caption(plain(f"This job's {shift}."))


@st.dialog("Change this job?")
def _plan(console: Console, job: types.Job, change: dict[str, Any]) -> None:
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    confirm_plan(console, console.client.assistant.plan_job({"document": change, "job": job["id"]}))

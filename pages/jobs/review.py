"""The notice on a job or workflow whose version waits for approval."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def review_notice(console: Console, job: types.Job | types.Workflow) -> None:
    """Show whose changes need approval, with a button that approves the displayed version."""
    if not job.get("needs_review"):
        return
    version, authors = job["version"], plain(", ".join(job["authored_by"]))
    st.warning(
        f"Version {version} has changes by {authors}. It does not run until another user "
        "approves it or enables the job.",
        icon=":material/rate_review:",
    )
    may_approve = console.may("job:enable", job["namespace"])
    if may_approve and st.button(
        f"Approve version {version}",
        icon=":material/check:",
        key=subject_key("approve_job", job["id"], version),
    ):
        approve = console.client.jobs.approve
        console.submit(
            f"approve_{job['id']}",
            lambda key: approve(job["id"], if_match=version, idempotency_key=key),
            f"Approved version {version} of {plain(job['name'])}",
        )

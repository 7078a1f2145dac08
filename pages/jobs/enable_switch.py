"""The column of the job table that enables or disables a job with one click."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CLICK_KEY: Final = "jobs_switch"
_CLICKED_JOB: Final = "_jobs_switched"


def switch_label(job: types.ListedJob) -> str:
    """Return the content of a job's cell."""
    return ":material/toggle_on: On" if job["enabled"] else ":material/toggle_off: Off"


def switch_column(jobs: Sequence[types.ListedJob]) -> Any:
    """Return the configuration of the column, for a table that shows these jobs."""
    return st.column_config.ButtonColumn(
        width=80,
        help="Click to enable or disable the job.",
        key=CLICK_KEY,
        on_click=partial(_store_clicked_job, tuple(jobs)),
    )


def _store_clicked_job(jobs: Sequence[types.ListedJob]) -> None:
    """Record the job as the user saw it, because the list may have changed since."""
    click = st.session_state[CLICK_KEY]
    if click and click["row"] < len(jobs):
        st.session_state[_CLICKED_JOB] = jobs[click["row"]]


def apply_clicked_switch(console: Console) -> None:
    """Enable or disable the job whose switch was just clicked, and show the result."""
    if job := st.session_state.pop(_CLICKED_JOB, None):
        toggle_enabled(console, job)
        console.show_flash()


def toggle_enabled(console: Console, job: types.Job) -> bool:
    """Disable an enabled job or enable a disabled one, and return whether that succeeded."""
    jobs = console.client.jobs
    verb, request = ("Disabled", jobs.disable) if job["enabled"] else ("Enabled", jobs.enable)
    changed = console.carry_out(
        f"{verb}_{job['id']}",
        lambda key: request(job["id"], idempotency_key=key),
        f"{verb} {plain(job['name'])}",
    )
    return changed is not None

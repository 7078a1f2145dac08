"""Links to the triggers that start a job, and warnings about what a trigger does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain


def started_by(console: Console, job: Mapping[str, Any]) -> None:
    """Show links to the triggers that start a job, if the user may read them."""
    ref = f"{job['namespace']}/{job['name']}"
    triggers = console.client.triggers.list() if console.may("trigger:read") else []
    triggers = [trigger for trigger in triggers if _job_of_trigger(trigger) == ref]
    names = [f"{trigger['namespace']}/{trigger['name']}" for trigger in triggers]
    if not names:
        return
    with st.container(horizontal=True, vertical_alignment="center", gap="small", key="started_by"):
        st.caption("Started by:", width="content")
        for name in names:
            console.link(plain(name), "triggers", trigger=name)
    if not job["enabled"] and any(trigger["enabled"] for trigger in triggers):
        _note_waiting_events(ref)


def note_if_job_disabled(console: Console, ref: str) -> None:
    """Say so if the job that a trigger starts, given as `namespace/name`, is disabled."""
    try:
        job = console.client.jobs.read(ref)
    except ApiError:  # it does not exist, or the user may not read it
        return
    if not job["enabled"]:
        _note_waiting_events(ref)


def _note_waiting_events(ref: str) -> None:
    st.info(f"{plain(ref)} is disabled, so events wait until you enable it.")


def unwatched_folder_warning(trigger: Mapping[str, Any]) -> None:
    """Warn that a file trigger receives no events, because the node may not watch its folder."""
    folder = trigger["files"].rpartition("/")[0]
    text = (
        "No file starts this trigger: the settings of this node do not let it watch "
        f"{plain(folder)}"
    )
    text += ", or that path is invalid, for example because of a symlink loop."
    st.warning(f"{text} `scheduler: {{watched_folders: [...]}}`", icon=":material/folder_off:")


def _job_of_trigger(trigger: Mapping[str, Any]) -> str:
    """Return the job that a trigger starts, as `namespace/name`."""
    name = str(trigger["job"])
    return name if "/" in name else f"{trigger['namespace']}/{name}"

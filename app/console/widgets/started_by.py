"""Links to the triggers that start a job, and warnings about what a trigger does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain
from engine.timing.parse import MANUALLY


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
    active = [trigger for trigger in triggers if trigger["enabled"]]
    if active and not job["enabled"]:
        _disabled_warning(job, watches_files=all(trigger["files"] for trigger in active))


def warn_if_job_disabled(console: Console, ref: str, *, watches_files: bool) -> None:
    """Warn if the job that a trigger starts, given as `namespace/name`, is disabled."""
    try:
        job = console.client.jobs.read(ref)
    except ApiError:  # it does not exist, or the user may not read it
        return
    if not job["enabled"]:
        _disabled_warning(job, watches_files=watches_files)


def _disabled_warning(job: Mapping[str, Any], *, watches_files: bool) -> None:
    ref = f"{job['namespace']}/{job['name']}"
    if watches_files and job["schedule"].strip().lower() != MANUALLY:
        st.info(f"{plain(ref)} is disabled, so new files wait until you enable it.")
        return
    st.warning(
        f"**{plain(ref)} is disabled, but triggers still start it.** Pause the job to stop them: "
        "their events wait until the pause ends.",
        icon=":material/warning:",
    )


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

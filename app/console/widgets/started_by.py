"""What starts a job besides its schedule: links to its triggers, and to a new one."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain


def started_by(console: Console, job: dict[str, Any]) -> None:
    """Draw the links, as far as whoever looks may see triggers, or write them."""
    ref = f"{job['namespace']}/{job['name']}"
    try:
        found = console.client.resources("triggers") if console.may("trigger:read") else []
    except ApiError:  # an older node has none
        return
    names = [f"{one['namespace']}/{one['name']}" for one in found if _started(one) == ref]
    may_add = console.may("trigger:create", job["namespace"])
    if not names and not may_add:
        return
    with st.container(horizontal=True, vertical_alignment="center", gap="small", key="started_by"):
        if names:
            st.caption("Started by:", width="content")
        for name in names:
            console.link(name, "triggers", trigger=name)
        if may_add:
            given = {"job": job["name"], "namespace": job["namespace"]}
            console.link("Start it by files or events", "resources", new="trigger", **given)


def unwatched(trigger: dict[str, Any]) -> None:
    """Say that a trigger gets no event, since no node may look for its files."""
    folder = trigger["files"].rpartition("/")[0]
    text = f"No file starts it: the settings of this node do not let it watch {plain(folder)}"
    text += ", or that path is invalid, for example because of a symlink loop."
    st.warning(f"{text} `scheduler: {{watched_folders: [...]}}`", icon=":material/folder_off:")


def _started(trigger: dict[str, Any]) -> str:
    """The job of a trigger, behind its namespace."""
    name = str(trigger["job"])
    return name if "/" in name else f"{trigger['namespace']}/{name}"

"""Widgets for pausing a job: the banner for an active pause, and the dialog that starts one."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.moments import read_moment

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAUSE_DURATIONS: Final = {
    "30m": "30 minutes",
    "1h": "1 hour",
    "4h": "4 hours",
    "1d": "1 day",
    "7d": "7 days",
}
CHOSEN_END: Final = "until a time"
OPEN_END: Final = "until resumed"


def pause_banner(console: Console, job: Mapping[str, Any]) -> None:
    """Show who paused a job, until when and why, with a Resume button."""
    pause = job.get("paused")
    if not pause:
        return
    zone = console.zone_of(job)
    until = f"until {clock(pause['until'], zone)}" if pause["until"] else OPEN_END
    scope = (
        "" if pause["scope"].startswith("job:") else f" with {plain(describe_pause_scope(pause))}"
    )
    note = f": {plain(pause['note'])}" if pause["note"] else ""
    with st.container(horizontal=True, vertical_alignment="center", key="pause_banner"):
        summary = f"Paused by {plain(pause['by'])}{scope}, {until}{note}"
        st.markdown(f"{status_badge('paused')} {summary}", width="stretch")
        if console.may("pause:delete", job["namespace"]) and st.button(
            "Resume", icon=":material/play_arrow:", key=subject_key("job_resume", pause["id"])
        ):
            end_pause(console, pause)


def describe_pause_scope(pause: Mapping[str, Any]) -> str:
    """Describe which jobs a pause applies to, writing a tag in the usual `key:value` form.

    >>> describe_pause_scope({"scope": "tag:team=data", "job_name": ""})
    'tag team:data'
    """
    kind, _, value = pause["scope"].partition(":")
    if kind == "tag":
        value = value.replace("=", ":", 1)
        value += f" in {pause['namespace']}" if pause.get("namespace") else ""
    return pause["job_name"] or (f"{kind} {value}" if value else "all jobs")


def end_pause(console: Console, pause: Mapping[str, Any]) -> None:
    """End an active pause or cancel a planned one. Show the error if that fails."""
    console.submit(
        f"resume_{pause['id']}",
        lambda key: console.client.pauses.end(pause["id"], idempotency_key=key),
        "Resumed" if pause["state"] == "active" else "Cancelled",
    )


def pause_jobs(console: Console, document: Mapping[str, Any]) -> None:
    """Create a pause and confirm it to the user. Show the error if that fails."""
    request = cast("types.PauseRequest", document)
    console.submit(
        f"pause_{sorted(document.items())}",
        lambda key: console.client.pauses.create(request, idempotency_key=key),
        "Paused",
    )


def length_and_note(name: str, zone: str) -> dict[str, str] | None:
    """Show a pause's length and note. Return its document fields, or None if they lack the end."""
    length = st.pills(
        "Duration",
        [*PAUSE_DURATIONS, CHOSEN_END, OPEN_END],
        default="1h",
        required=True,
        key=f"{name}_for",
    )
    until = None
    if length == CHOSEN_END:
        text = st.text_input(f"Until ({zone})", placeholder="Monday 09:00", key=f"{name}_until")
        until = read_moment(text, zone, looks_ahead=True)
    note = st.text_input(
        "Note", placeholder="The reason, visible to all users", key=f"{name}_note", max_chars=200
    )
    document = {"note": note} if note else {}
    if length == CHOSEN_END:
        return document | {"until": until} if until else None
    return document if length == OPEN_END else document | {"for": length}


def pause_label(document: Mapping[str, str] | None, zone: str) -> str:
    """Return the label of the button that creates a pause, which says when the pause ends.

    >>> pause_label({"for": "1h"}, "UTC"), pause_label({}, "UTC")
    ('Pause for 1 hour', 'Pause until resumed')
    """
    if document is None:
        return f"Pause {CHOSEN_END}"
    if "until" in document:
        return f"Pause until {clock(document['until'], zone)}"
    length = document.get("for")
    return f"Pause for {PAUSE_DURATIONS[length]}" if length else f"Pause {OPEN_END}"


@st.dialog("Pause this job")
def pause_dialog(console: Console, job: Mapping[str, Any]) -> None:
    """Ask how long to pause a job, and pause it."""
    zone = console.zone_of(job)
    document = length_and_note("job_pause", zone)
    label = pause_label(document, zone)
    is_clicked = st.button(label, type="primary", key="job_pause_now", disabled=document is None)
    if is_clicked and document is not None:
        pause_jobs(console, {"scope": f"job:{job['id']}", **document})

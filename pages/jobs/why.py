"""Explains why a job did or did not run at a given time."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, localize_timestamps, plain, status_badge
from app.console.widgets.moments import moment_choice
from app.console.widgets.reasons import link_reason

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FIRES_OFFERED: Final = 30
BADGES: Final = {
    "ran": ("blue", "ran"),
    "open": ("blue", "in progress"),
    "skipped": ("violet", "skipped"),
    "planned": ("blue", "planned"),
    "paused": ("orange", "paused"),
    "disabled": ("gray", "disabled"),
    "no_fire_time": ("gray", "not scheduled"),
    "closed": ("orange", "closed"),
    "not_created": ("gray", "not created yet"),
    "deleted": ("gray", "deleted"),
    "superseded": ("gray", "superseded"),
    "undecided": ("orange", "not decided"),
    "unrecorded": ("red", "not recorded"),
}


def why(console: Console, job: types.Job) -> None:
    """Let the user choose a time, by default the latest fire time, and explain what happened."""
    zone = console.zone_of(job)
    fires = console.client.jobs.next_fires(job["id"], count=1, past=FIRES_OFFERED).get("past", [])
    selected_time = moment_choice("Time", zone, fires, key="why_at")
    if selected_time is None:
        return
    explanation = console.client.jobs.explain(job["id"], at=selected_time or None)
    color, label = BADGES[explanation["verdict"]]
    st.markdown(f"**{clock(explanation['at'], zone)}** {status_badge(label, color)}")
    st.markdown(plain(localize_timestamps(explanation["summary"], zone)))
    if explanation["execution_id"] and explanation["verdict"] in ("ran", "open"):
        console.link("Open run", "execution", id=explanation["execution_id"])
    link_reason(console, explanation.get("reason_code", ""), job["id"])
    for fact in explanation["facts"]:
        st.caption(
            f"{clock(fact['at'], zone)} · {plain(localize_timestamps(fact['summary'], zone))}"
        )
    with st.container(horizontal=True):
        for label, fire in (("Before", explanation["before"]), ("After", explanation["after"])):
            if fire:
                console.link(
                    f"{label}: {clock(fire, zone)}",
                    "job",
                    id=job["id"],
                    job_tab="Runs",
                    runs_view="Troubleshoot",
                    why_at=fire,
                )

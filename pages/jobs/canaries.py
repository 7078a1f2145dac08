"""Widgets that start, compare and end a canary rollout of a new job version."""

from __future__ import annotations

import json
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Cell, static_table
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_EXAMPLE: Final = '{"timeout": "2m"}'


def canary_card(console: Console, job: types.Job) -> None:
    """Compare a job's canary version with the previous one, and offer to advance or end it."""
    if not job.get("canary"):
        return
    try:
        canary = console.client.jobs.read_canary(job["id"])
    except ApiError as error:
        if error.status != HTTPStatus.CONFLICT:
            raise
        st.rerun()  # the rollout ended while the page was open
    new, before = canary["new"], canary["before"]
    zone, trial = console.zone_of(job), canary["trial"]
    if trial:
        title, key = f"{plain(job['name'])} tries another time", f"trial_{job['id']}"
        progress = f"since {clock(canary['started_at'], zone)}"
    else:
        title, key = f"Version {new['version']} handles {canary['percent']} % of the runs", "canary"
        progress = _describe_progress(canary, zone)
    with section(title, progress, key=key):
        if trial:
            st.markdown(f"`{trial['old_schedule']}` → `{trial['new_schedule']}`")
        else:
            _versions_table(before, new)
        st.markdown(plain(canary["summary"]))
        if console.may("job:update", job["namespace"]):
            _action_buttons(console, job["id"], canary, key)


def _versions_table(before: types.CanarySide, new: types.CanarySide) -> None:
    sides: dict[str, list[Cell]] = {
        "version": [side["version"] for side in (before, new)],
        "runs": [side["runs"] for side in (before, new)],
        "failed": [side["failed"] for side in (before, new)],
        "success": [_interval(side["success_rate"], 100, "%") for side in (before, new)],
        "usual duration": [_interval(side["median_ms"], 1, "ms") for side in (before, new)],
    }
    static_table(sides, key="canary_sides", noun="version")


def _describe_progress(canary: types.Canary, zone: str) -> str:
    """Describe when a canary rollout started, and when its share increases next."""
    step, steps = canary["step"], canary["steps"]
    next_share = f"{steps[step]} %" if step < len(steps) else "all"
    ends = [f"{canary['after_runs']} good runs"] if canary["after_runs"] else []
    ends += [canary["after"]] if canary["after"] else []
    condition = f"after {' or '.join(ends)}" if ends else "when you advance it"
    since = clock(canary["started_at"], zone)
    return (
        f"version {canary['before']['version']} has handled the rest since {since}; next: "
        f"{next_share} {condition}"
    )


def _action_buttons(console: Console, job_id: str, canary: types.Canary, key: str) -> None:
    """Show the buttons that advance, promote or roll back a canary rollout."""
    client, version, step = console.client, canary["new"]["version"], canary["step"]
    actions = {}
    if step < len(canary["steps"]):
        share = f"{canary['steps'][step]} %"
        actions[f"Raise to {share}"] = (
            client.jobs.raise_canary,
            ":material/trending_up:",
            f"Now {share}",
        )
    is_trial = canary["trial"] is not None
    actions["Keep the new time" if is_trial else "Promote"] = (
        client.jobs.promote_canary,
        ":material/check:",
        "The new version now handles all runs",
    )
    actions["Stop the trial" if is_trial else "Roll back"] = (
        client.jobs.roll_back_canary,
        ":material/undo:",
        "Rolled back",
    )
    with st.container(horizontal=True, vertical_alignment="bottom"):
        reason = st.text_input(
            "Reason",
            key=f"{key}_reason",
            max_chars=500,
            placeholder="optional, saved with the change",
        )
        clicked = [
            name
            for name, (_, icon, _) in actions.items()
            if st.button(name, icon=icon, key=subject_key(f"{key}_{icon}", job_id, version, step))
        ]
    if not clicked:
        return
    act, _, message = actions[clicked[0]]
    console.submit(
        f"canary_{job_id}_{version}_{step}_{clicked[0]}_{reason}",
        lambda request: act(job_id, {"reason": reason}, idempotency_key=request),
        message,
    )


def _interval(estimate: types.Interval | None, times: int, unit: str) -> str:
    if estimate is None:
        return "not known"
    value, low, high = estimate["value"], estimate["low"], estimate["high"]
    return f"{value * times:,.0f} {unit} ({low * times:,.0f} to {high * times:,.0f})"


def canary_form(console: Console, job: types.Job) -> None:
    """Show the form that starts a canary rollout, unless one is already in progress."""
    if job.get("canary") or not console.may("job:update", job["namespace"]):
        return
    with (
        st.expander("Try a new version on some of the runs", icon=":material/science:"),
        st.form("canary_form", border=False),
    ):
        written = st.text_area(
            "Changed fields, as JSON",
            _EXAMPLE,
            key="canary_changes",
            help="The job fields that differ in the new version.",
        )
        steps = st.multiselect(
            "Share of runs at each step, %",
            range(1, 100),
            [10],
            key="canary_steps",
            help="After the last step, the new version handles all runs.",
        )
        runs = st.number_input(
            "Successful runs per step (0: advance manually)", 0, 1_000, 0, key="canary_runs"
        )
        rolls_back = st.checkbox("Roll back automatically if it is clearly worse", True)
        is_asked = st.form_submit_button(
            "Start canary",
            icon=":material/science:",
            key=subject_key("start_canary", job["id"], job["version"]),
        )
    if not is_asked:
        return
    try:
        changes = json.loads(written)
    except ValueError as error:
        st.error(f"The field contains no JSON document: {plain(str(error))}")
        return
    request: types.CanaryRequest = {
        "changes": changes,
        "steps": sorted(steps),
        "after_runs": runs,
        "roll_back": rolls_back,
    }
    console.submit(
        f"canary_{job['id']}_{job['version']}_{json.dumps(request)}",
        lambda key: console.client.jobs.start_canary(job["id"], request, idempotency_key=key),
        "The canary rollout starts at the next scheduled time",
    )

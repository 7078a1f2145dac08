"""Applies, tries, dismisses and undoes recommendations."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from app.console.session import Console

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

JUST_CHANGED: Final = "schedules_just_changed"
"""Session state key of the jobs whose recommendation was applied or dismissed last."""


def name_of(row: types.RankedRecommendation) -> str:
    """Return a name that differs as soon as the job or the recommended change does."""
    return f"{row['job_id']}_{row['part']}_{row['version']}_{hash(str(row['change']))}"


def can_be_applied(row: types.RankedRecommendation) -> bool:
    return bool(row["change"]) and not (row["managed_in_git"] or row["dismissed"])


def can_be_tried(row: types.RankedRecommendation) -> bool:
    schedule = row["schedule"]
    is_allowed = schedule is not None and schedule.get("allows_trial", True)
    return can_be_applied(row) and row["enabled"] and is_allowed


def needs_trial(row: types.RankedRecommendation) -> bool:
    """Return whether a trial is possible, and past runs cannot confirm the recommended time."""
    return can_be_tried(row) and row["schedule"] is not None and row["schedule"]["needs_trial"]


def apply(console: Console, rows: Sequence[types.RankedRecommendation]) -> None:
    """Save a new version of each recommendation's job."""
    st.session_state[JUST_CHANGED] = {row["job_id"] for row in rows}
    console.submit(
        f"apply_{hash(tuple(map(name_of, rows)))}",
        lambda key: [
            console.client.jobs.apply_recommendations(
                row["job_id"],
                part=cast(Any, row["part"]),
                if_match=row["version"],
                idempotency_key=f"{key}-{index}",
            )
            for index, row in enumerate(rows)
        ],
        "Recommendations applied" if rows[1:] else "Recommendation applied",
    )


def toggle_dismissed(console: Console, row: types.RankedRecommendation) -> None:
    """Dismiss a recommendation for all users, or restore a dismissed one."""
    st.session_state[JUST_CHANGED] = {row["job_id"]}
    verb = "restored" if row["dismissed"] else "dismissed"
    console.submit(
        f"{verb}_{name_of(row)}",
        lambda key: console.client.jobs.dismiss_recommendation(
            row["job_id"], part=row["part"], undo=row["dismissed"], idempotency_key=key
        ),
        f"Recommendation {verb}",
    )


def undo(console: Console, row: types.AppliedRecommendation) -> None:
    """Roll a job back to its version before a recommendation."""
    job_id, before = row["job_id"], row["previous_version"]
    console.submit(
        f"advice_undo_{job_id}_{row['version']}",
        lambda key: console.client.jobs.roll_back(job_id, before, idempotency_key=key),
        f"Rolled back to version {before}",
    )


def trial_form(console: Console, job_id: str, version: int, schedule: str) -> None:
    """Show the form for a trial of another time, starting from a schedule."""
    name = f"trial_{job_id}_{version}"
    with st.form(name, border=False):
        st.caption(
            "Half of the runs use the new time. Chronos keeps it if it is clearly better, and "
            "stops early if it is worse."
        )
        written = st.text_input("Schedule to try", schedule, key=f"{name}_schedule")
        hours = st.text_input(
            "Allowed hours",
            placeholder="such as 01:00-06:00",
            key=f"{name}_hours",
            help="If the recommended time is outside them, the best time within them is tried.",
        )
        if st.form_submit_button("Start trial", type="primary"):
            request: types.TrialRequest = {
                "schedule": "" if hours and written == schedule else written,
                "hours": hours,
            }
            console.submit(
                f"{name}_{request}",
                lambda key: console.client.jobs.start_trial(
                    job_id, request, if_match=version, idempotency_key=key
                ),
                "The trial begins after the next run",
            )

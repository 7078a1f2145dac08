"""Preview of a planned job change, for the user to review before confirming it."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.saving import apply_plan
from app.console.session import Console
from app.console.table import static_table
from app.console.widgets.differences import differences_table
from app.console.widgets.format import fire_times, plain, status_badge

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_VERBS: Final = {"create": "Create job", "update": "Update job"}


def show_plan(plan: types.JobPlan, *, can_run: bool = True) -> None:
    """Show what a planned job change would alter, and any policy warnings or violations.

    Unless the job `can_run`, nothing is shown that suggests that it will.
    """
    if plan["differences"]:
        differences_table(plan["differences"])
    for impact in (plan["effect"], plan["cost"]):
        if impact and can_run:
            st.caption(plain(impact["words"]))
    for item in plan["warnings"]:
        policy = f" ({item['policy_name']})" if item["policy_name"] else ""
        message = item["message"] + policy
        st.markdown(f":orange[:material/warning: {plain(message)}]")
    if plan["allowed"] and can_run:
        st.markdown(status_badge("All policies allow this", "green"))
    for item in plan["violations"]:
        message = f"{item['message']} ({item['policy_name']})"
        st.markdown(f":red[:material/gavel: {plain(message)}]")
    if not plan["violations"]:
        for problem in plan["against"]:
            field = problem["field"].replace("webhook.url", "the URL")
            st.caption(plain(f"Cannot be saved yet: {field} {problem['reason']}"))


def show_times(plan: types.JobPlan, zone: str) -> None:
    """Show the next fire times of a planned job, if it has a schedule."""
    if preview := plan["preview"]:
        st.markdown(f"**{plain(preview['words'])}**")
        times = fire_times(preview["next"], preview["timezone"], zone)
        static_table(times, key="plan_next", noun="scheduled time")
        if preview["clock_change"]:
            st.caption(f":material/schedule: {plain(preview['clock_change']['words'])}")


def confirm_plan(
    console: Console, plan: types.JobPlan, on_saved: Callable[[], None] = lambda: None
) -> None:
    """Show a planned job change with its fire times, and the button that applies it."""
    show_plan(plan)
    show_times(plan, console.zone)
    if not plan["allowed"] or plan["action"] == "none":
        return
    if st.button(_VERBS[plan["action"]], type="primary", key="plan_yes"):
        done = console.carry_out(
            f"plan_{plan['job_id']}_{plan['version']}_{plan['document']}",
            lambda key: apply_plan(console.client, plan, idempotency_key=key),
            "Job saved",
        )
        if done is not None:
            on_saved()
            console.go("job", id=done["id"])

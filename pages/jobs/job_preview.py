"""The job editor's previews of the schedule and of what saving would change."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.client.errors import ApiError, Unreachable, manual_topic
from app.console.session import Console
from app.console.table import static_table
from app.console.widgets.format import fire_times, manual_link, plain
from app.console.widgets.layout import section
from pages.jobs.definition import editable_fields
from pages.jobs.plans import show_plan


def show_schedule_preview(
    console: Console, timing: dict[str, Any], identity: str, *, can_run: bool
) -> None:
    """Show a schedule in words or its errors and, if the job can run, its next fire times."""
    with section("Schedule", key="preview"):
        # Empty fields get their defaults, but an empty schedule is sent so that its error is shown.
        fields = {name: text for name, text in timing.items() if text or name == "schedule"}
        try:
            preview = console.client.preview_schedule(**fields, job=identity or None)
        except ApiError as error:
            for detail in error.details:
                st.markdown(f":red[{plain(detail['reason'])}]")
                st.caption(plain(detail.get("hint", "")))
            if topic := manual_topic(error):
                st.caption(manual_link(topic))
            return
        except Unreachable:
            st.caption("The node is not responding.")
            return
        st.markdown(f"**{plain(preview['words'])}**")
        if not can_run:
            return
        effect = preview.get("effect")
        if effect and (effect["removed"] or effect["added"]):
            st.markdown(f":orange[:material/edit_calendar: {effect['words']}]")
        times = fire_times(preview["next"], timing["timezone"], console.zone)
        static_table(times, key="editor_next", noun="scheduled time")
        if preview["clock_change"]:
            st.caption(f":material/schedule: {preview['clock_change']['words']}")


def show_save_plan(
    console: Console, document: dict[str, Any], stored: Mapping[str, Any] | None, *, can_run: bool
) -> None:
    """Show what saving the job would change, if the node can compute that."""
    patch = _with_removals(document, editable_fields(stored or {}))
    identity = stored["id"] if stored else ""
    try:
        plan = console.client.assistant.plan_job({"document": patch, "job": identity})
    except ApiError, Unreachable:
        return
    if can_run or plan["differences"] or plan["warnings"] or not plan["allowed"]:
        with section("Effect of saving", key="plan"):
            show_plan(plan, can_run=can_run)


def _with_removals(document: Any, stored: Any) -> Any:
    """Return the merge patch that replaces a stored value: null for each key that was removed."""
    if not (isinstance(document, dict) and isinstance(stored, dict)):
        return document
    written = {name: _with_removals(value, stored.get(name)) for name, value in document.items()}
    return dict.fromkeys(stored) | written

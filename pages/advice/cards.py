"""The details of a job's recommendation and of an applied one, with their buttons."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st
import yaml

from analytics.charts.units import describe_gain
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import section
from app.console.widgets.run_filter import BY_FIRST_COLUMN, RunFilter, run_links
from app.console.widgets.time_range import ALL_TIME, TimeRange
from engine.core.english import counted
from pages.advice import actions
from pages.advice.evidence import evidence_chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

BY_ATTEMPTS: Final = "attempts, count(*) AS runs, count(*) FILTER (is_success) AS succeeded"


def recommendation_card(console: Console, row: types.RankedRecommendation) -> None:
    """Show one recommendation: the change, its gain and its buttons above the evidence."""
    name = f"{row['job_id']}_{row['part']}"
    with st.container(gap="xsmall", key=f"section_recommendation_{name}"):
        _summary(row)
        if console.may("job:update", row["namespace"]):
            with st.container(horizontal=True, vertical_alignment="center"):
                _buttons(console, row, name)
        if chart := evidence_chart(row):
            draw_chart(chart, key=f"chart_{name}", height=340)
            found, runs = row["evidence"], RunFilter(TimeRange.parse(ALL_TIME), job=row["job_id"])
            sql = found["sql"] if found else runs.sql(console, BY_ATTEMPTS, BY_FIRST_COLUMN)
            run_links(console, runs, sql)


def _summary(row: types.RankedRecommendation) -> None:
    state = "" if row["enabled"] else f" {status_badge('disabled')}"
    state += f" {status_badge('failing')}" if row.get("urgent") else ""
    state += f" {status_badge('dismissed')}" if row["dismissed"] else ""
    st.markdown(f"### {plain(sentence(row['title'])[:-1])}{state}", anchors=False)
    st.markdown(plain(sentence(row["reason"])))
    if any(row["gain"].values()):
        st.markdown(f"Predicted: **{describe_gain(row)}**.")
    if schedule := row["schedule"]:
        basis = (
            "Past runs cannot confirm this time, so try it first."
            if schedule["needs_trial"]
            else f"Verified on the latest {counted(schedule['tested_runs'], 'run')} at both times."
        )
        st.caption(f"`{schedule['current']}` → `{schedule['suggested']}` &nbsp; {basis}")
    if row["managed_in_git"] and row["change"]:
        st.caption("This job is managed in Git. Set these fields in its file:")
        st.code(yaml.safe_dump(row["change"]), language="yaml")
        if schedule:
            st.caption("Merging it between a day's old and new time repeats or skips that run.")


def _buttons(console: Console, row: types.RankedRecommendation, name: str) -> None:
    if row["schedule"] and actions.can_be_tried(row):
        with st.popover("Try it", type="primary" if actions.needs_trial(row) else "secondary"):
            actions.trial_form(console, row["job_id"], row["version"], row["schedule"]["suggested"])
    if actions.can_be_applied(row) and st.button(
        "Apply",
        type="secondary" if actions.needs_trial(row) else "primary",
        key=subject_key(f"apply_{name}", row["version"], row["change"]),
        help="Saves a new version of the job. You can undo it.",
    ):
        actions.apply(console, [row])
    label = "Restore" if row["dismissed"] else "Dismiss"
    if st.button(label, type="tertiary", key=f"{label}_{name}_{row['version']}"):
        actions.toggle_dismissed(console, row)


def applied_card(console: Console, row: types.AppliedRecommendation) -> None:
    """Show an applied recommendation with its predicted and its measured gain, and offer Undo."""
    job_id, at = row["job_id"], clock(row["at"], console.zone)
    with section("Applied", plain(f"by {row['by']}, {at}"), key=f"applied_{job_id}"):
        st.markdown(plain(sentence(row["reason"])))
        if row["predicted_gain"]:
            st.markdown(f"Predicted: {describe_gain(row, 'predicted_gain')}.")
        runs, measured = counted(row["measured_runs"], "run"), row["measured_gain"]
        st.markdown(
            f"Measured on {runs}: **{describe_gain(row, 'measured_gain')}**."
            if measured
            else ":gray[The real gain appears after three runs.]"
        )
        key = subject_key(f"advice_undo_{job_id}", row["version"])
        if console.may("job:update", row["namespace"]) and st.button("Undo", key=key):
            actions.undo(console, row)


def sentence(text: str) -> str:
    """Turn a reason from the API into a sentence."""
    return text[:1].upper() + text[1:] + "."

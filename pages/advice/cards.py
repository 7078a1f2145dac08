"""The cards of a recommendation and of an applied one, with their buttons."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st
import yaml

from analytics.charts.units import describe_gain
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import clock, plain
from app.console.widgets.run_filter import BY_FIRST_COLUMN, RunFilter, run_links
from app.console.widgets.time_range import ALL_TIME, TimeRange
from engine.core.english import counted
from pages.advice.evidence import evidence_chart

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COLUMNS: Final = (1, 1)
JUST_APPLIED: Final = "schedules_just_applied"
"""Session state key of the job whose recommendation was applied last."""
BY_ATTEMPTS: Final = "attempts, count(*) AS runs, count(*) FILTER (is_success) AS succeeded"


def recommendation_card(
    console: Console, row: types.RankedRecommendation, *, has_details: bool
) -> None:
    """Show one recommendation: the change, its gain and its buttons beside the evidence."""
    name = f"{row['job_id']}_{row['part']}_{row['version']}"
    with st.container(border=True, key=f"card_recommendation_{name}"):
        found, chart = row["evidence"], evidence_chart(row)
        columns = st.columns(COLUMNS if chart and has_details else 1, gap="medium")
        with columns[0], st.container(gap="xsmall"):
            _summary(row)
            with st.container(horizontal=True, vertical_alignment="center"):
                if console.may("job:update", row["namespace"]):
                    _buttons(console, row, name)
                if has_details and st.button("Show details", type="tertiary", key=f"more_{name}"):
                    console.go("schedules", job=row["job_id"])
        if chart:
            with columns[-1]:
                draw_chart(chart, key=f"chart_{name}", height=260 if has_details else 340)
                runs = RunFilter(TimeRange.parse(ALL_TIME), job=row["job_id"])
                sql = found["sql"] if found else runs.sql(console, BY_ATTEMPTS, BY_FIRST_COLUMN)
                run_links(console, runs, sql)


def group_card(console: Console, rows: list[types.RankedRecommendation]) -> None:
    """Show the same advice for several jobs as one entry, with a button that applies it to all."""
    title, jobs = rows[0]["group"], console.client.jobs
    with st.container(border=True, gap="xsmall", key=f"card_group_{title}"):
        st.markdown(f"**{len(rows)} jobs**\n#### {plain(sentence(title)[:-1])}", anchors=False)
        table = [
            {
                "job": f"{row['namespace']}/{row['job_name']}",
                "change": row["title"],
                "reason": row["reason"],
            }
            for row in rows
        ]
        with st.expander("Show jobs"):
            st.dataframe(table, key=f"group_{title}", alt=f"Jobs with the advice to {title}")
        own = [
            row
            for row in rows
            if console.may("job:update", row["namespace"]) and not row["managed_in_git"]
        ]
        name = subject_key(
            f"apply_{title}", [(row["job_id"], row["version"], row["change"]) for row in own]
        )
        if own and st.button(
            f"Apply to {counted(len(own), 'job')}", icon=":material/check:", key=name
        ):
            console.submit(
                name,
                lambda key: [
                    jobs.apply_recommendations(
                        row["job_id"],
                        part=cast(Any, row["part"]),
                        if_match=row["version"],
                        idempotency_key=f"{key}-{index}",
                    )
                    for index, row in enumerate(own)
                ],
                "Recommendations applied",
            )


def _summary(row: types.RankedRecommendation) -> None:
    state = "" if row["enabled"] else " :gray-badge[disabled]"
    state += " :red-badge[failing]" if row.get("urgent") else ""
    state += " :gray-badge[dismissed]" if row["dismissed"] else ""
    st.markdown(f"**{plain(row['job_name'])}** :gray[{plain(row['namespace'])}]{state}")
    st.markdown(f"#### {plain(sentence(row['title'])[:-1])}", anchors=False)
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
    jobs, job_id, part, schedule = console.client.jobs, row["job_id"], row["part"], row["schedule"]
    if row["change"] and not (row["managed_in_git"] or row["dismissed"]):
        may_try = schedule is not None and row["enabled"] and schedule.get("allows_trial", True)
        if schedule and may_try:
            is_primary = schedule["needs_trial"]
            trial_button(
                console, job_id, row["version"], schedule["suggested"], "Try it", is_primary
            )
        if st.button(
            "Apply",
            icon=":material/check:",
            type="secondary" if schedule and may_try and schedule["needs_trial"] else "primary",
            key=subject_key(f"apply_{job_id}_{part}", row["version"], row["change"]),
            help="Saves a new version of the job. You can undo it.",
        ):
            st.session_state[JUST_APPLIED] = job_id
            console.submit(
                f"apply_{name}",
                lambda key: jobs.apply_recommendations(
                    job_id, part=cast(Any, part), if_match=row["version"], idempotency_key=key
                ),
                "Recommendation applied",
            )
    label = "Restore" if row["dismissed"] else "Dismiss"
    if st.button(label, type="tertiary", key=f"{label}_{name}"):
        console.submit(
            f"{label}_{name}",
            lambda key: jobs.dismiss_recommendation(
                job_id, part=part, undo=row["dismissed"], idempotency_key=key
            ),
            f"Recommendation {'restored' if row['dismissed'] else 'dismissed'}",
        )


def trial_button(
    console: Console, job_id: str, version: int, schedule: str, label: str, is_primary: bool = False
) -> None:
    """Show the button that opens the form for a trial of another time, starting from a schedule."""
    name = f"trial_{job_id}_{version}"
    kind: Any = "primary" if is_primary else "secondary"
    with st.popover(label, icon=":material/science:", type=kind), st.form(name, border=False):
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


def applied_card(console: Console, row: types.AppliedRecommendation) -> None:
    """Show an applied recommendation with its predicted and its measured gain, and offer Undo."""
    job_id, before = row["job_id"], row["previous_version"]
    with st.container(border=True, gap="xsmall", key=f"card_applied_{job_id}"):
        st.markdown(
            f"**{plain(row['job_name'])}** :gray[{plain(row['namespace'])}] "
            ":green-badge[:material/check: applied] "
            f":gray[{plain(row['by'])}, {clock(row['at'], console.zone)}]"
        )
        st.markdown(plain(sentence(row["reason"])))
        if row["predicted_gain"]:
            st.markdown(f"Predicted: {describe_gain(row, 'predicted_gain')}.")
        runs, measured = counted(row["measured_runs"], "run"), row["measured_gain"]
        st.markdown(
            f"Measured on {runs}: **{describe_gain(row, 'measured_gain')}**."
            if measured
            else ":gray[The real gain appears after three runs.]"
        )
        name = f"advice_undo_{job_id}_{row['version']}"
        may_undo = console.may("job:update", row["namespace"])
        if may_undo and st.button(
            "Undo", icon=":material/undo:", key=subject_key(f"advice_undo_{job_id}", row["version"])
        ):
            console.submit(
                name,
                lambda key: console.client.jobs.roll_back(job_id, before, idempotency_key=key),
                f"Rolled back to version {before}",
            )


def sentence(text: str) -> str:
    """Turn a reason from the API into a sentence."""
    return text[:1].upper() + text[1:] + "."

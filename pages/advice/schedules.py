"""Console page for recommendations: the ranked list, one job's analysis and crowded minutes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pandas as pd
import streamlit as st

from analytics.charts import figures
from analytics.charts.units import milliseconds
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets import descriptions
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, percent, plain
from app.console.widgets.layout import card, empty_state, header
from pages.advice.balancing import crowded_minutes
from pages.advice.cards import applied_card, recommendation_card, trial_button
from pages.advice.ranked_list import ranked_list
from pages.jobs.canaries import canary_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Recommendations", ":material/schedule:", 0, "Insights", keywords="smart schedules")
VIEWS = ["All jobs", "Crowded minutes"]
JOBS_MAX = 1000


def render(console: Console) -> None:
    with header("Recommendations"):
        selector = st.container(width=320)
    if ref := st.query_params.get("job", ""):
        _job_advice(console, ref)
    elif _selected_view() == VIEWS[1]:
        crowded_minutes(console)
        return
    else:
        ranked_list(console)
    with selector:  # drawn last, so that listing the jobs does not delay the recommendations
        _job_selector(console, ref)


def _selected_view() -> str:
    return st.segmented_control(
        "View",
        VIEWS,
        default=VIEWS[0],
        key="schedules_view",
        bind="query-params",
        required=True,
        label_visibility="collapsed",
    )


def _job_selector(console: Console, ref: str) -> None:
    """Show the selector that opens the analysis of one job. A name can also be typed."""
    jobs = console.client.jobs.list(
        namespace=console.namespace or None, limit=JOBS_MAX, sort="name"
    ).first()["jobs"]
    names = {job["id"]: f"{job['namespace']}/{job['name']}" for job in jobs}
    options = list(names.values())
    current = names.get(ref, ref)
    key = f"schedules_job_{ref}"
    st.selectbox(
        "Job",
        options,
        options.index(current) if current in options else None,
        key=key,
        placeholder="Analyze one job",
        label_visibility="collapsed",
        accept_new_options=len(jobs) == JOBS_MAX,
        on_change=lambda: st.query_params.update(job=st.session_state[key] or ""),
    )


def _job_advice(console: Console, ref: str) -> None:
    links = st.container(horizontal=True, vertical_alignment="center")
    if links.button("All recommendations", icon=":material/arrow_back:"):
        console.go("schedules")
    try:
        job = console.client.jobs.read(ref)
        advice = console.client.jobs.recommendations(job["id"])
    except ApiError as error:
        show_error(error)
        return
    if links.button("Open job", icon=":material/work:"):
        console.go("job", id=job["id"])
    canary_card(console, job)
    if advice["applied"]:
        applied_card(console, advice["applied"])
    for row in advice["recommendations"]:
        recommendation_card(console, row, has_details=False)
    if not advice["enough"]:
        empty_state("Not enough data", plain(advice["why"]), key="no_data")
    has_charts = len(advice["optimal_time_slots"]) > 1 or advice["suggested_schedule"]
    left, right = st.columns([2, 1]) if has_charts else (st.empty(), st.container())
    with left:
        if len(advice["optimal_time_slots"]) > 1:
            _slots(advice)
        if advice["suggested_schedule"]:
            _what_if(
                console.client.jobs.preview_recommendations(advice["job_id"]),
                advice["timezone"],
            )
    with right:
        if advice["enough"]:
            _schedule(console, job, advice)
            _insights(advice)


def _slots(advice: types.Recommendations) -> None:
    best = advice["optimal_time_slots"][0]
    caption = f"hours in {advice['timezone']} · the higher, the better"
    with card("Performance by hour of the day", caption, key="slots"):
        explore(
            figures.slots(advice), key=f"slots_{advice['job_id']}", alt=descriptions.slots(advice)
        )
        st.caption(
            f"{best['hour']:02}:00 scores best: {percent(best['success_rate'])} of runs "
            f"succeeded, and a run takes {milliseconds(best['duration_ms'])} and starts "
            f"{milliseconds(best['lateness_ms'])} late."
        )


def _schedule(console: Console, job: types.Job, advice: types.Recommendations) -> None:
    """Show the job's schedule with the next fire times, or why no other is recommended."""
    with card("Schedule", key="suggestion"):
        st.markdown(f"Current &nbsp; `{advice['schedule']}`")
        if ending := advice["last_trial"]:
            st.caption(f"Last trial: {plain(ending)}.")
        if not advice["suggested_schedule"]:
            st.caption(plain(f"No change is suggested: {advice['why']}."))
            if console.may("job:update", job["namespace"]) and not job.get("canary"):
                trial_button(
                    console, job["id"], job["version"], job["schedule"], "Try another time"
                )
            return
        zone = advice["timezone"]
        times = {
            "current schedule": [clock(fire["utc"], zone) for fire in advice["next_today"]],
            "suggested schedule": [clock(fire["utc"], zone) for fire in advice["next_suggested"]],
        }
        st.dataframe(
            pd.DataFrame({name: pd.Series(fires) for name, fires in times.items()}),
            hide_index=True,
            key="schedules_next",
            row_height=30,
            height=190,
            alt="The next fire times under the current schedule and under the suggested one",
        )


def _insights(advice: types.Recommendations) -> None:
    confidence = f"confidence {advice['confidence']:.2f} · " if advice["confidence"] else ""
    caption = f"{confidence}{advice['runs']} runs"
    with card("Insights", caption, key="insights"):
        for text in advice["insights"]:
            st.markdown(f"* {plain(text)}")
        if not advice["retry"]["suggested"]:
            st.caption(f"Retries: {plain(advice['retry']['why'])}.")


def _what_if(preview: types.WhatIf, zone: str) -> None:
    if preview["suggested"] is None:
        return
    today, after = preview["today"], preview["suggested"]
    with card("Simulation of the last 30 days", key="what_if"):
        explore(figures.what_if(preview), key="what_if_chart", alt=descriptions.what_if(preview))
        st.dataframe(
            pd.DataFrame(
                {
                    "": ["current", "suggested"],
                    "schedule": [today["schedule"], after["schedule"]],
                    "fires": [today["fires"], after["fires"]],
                    "expected to fail": [percent(variant["failing"]) for variant in (today, after)],
                    "from fire time to end": [
                        milliseconds(variant["turnaround_ms"]) for variant in (today, after)
                    ],
                }
            ),
            hide_index=True,
            key="what_if_table",
            alt=(
                "The current and the suggested schedule: fire times, failures and time from "
                "fire time to end"
            ),
        )
        with st.expander(
            f"{len(preview['gone'])} fire times removed, {len(preview['added'])} added",
            key="what_if_fires",
        ):
            fires = [(at, "removed") for at in preview["gone"]] + [
                (at, "added") for at in preview["added"]
            ]
            moves = {
                f"fire, {zone}": [clock(at, zone) for at, _ in sorted(fires)],
                "": [change for _, change in sorted(fires)],
            }
            st.dataframe(
                pd.DataFrame(moves),
                hide_index=True,
                key="what_if_moves",
                height=240,
                alt="Fire times that would be removed and added, in time order",
            )

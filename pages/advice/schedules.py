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
from pages.advice.actions import apply_button, sentence, undo_button
from pages.advice.balancing import crowded_minutes
from pages.advice.ranked_list import ranked_list

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Recommendations", ":material/schedule:", 0, "Insights", keywords="smart schedules")
VIEWS = ["All jobs", "Crowded minutes"]
JOBS_MAX = 1000
ADVICE_COMMENT_PREFIX = "advice: "
"""The prefix of the comment on a job version that applied a recommendation."""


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
    may_apply = console.may("job:update", job["namespace"])
    if links.button("Open job", icon=":material/work:"):
        console.go("job", id=job["id"])
    _undo(console, job)
    if not advice["enough"]:
        empty_state("Not enough data", plain(advice["why"]), key="no_data")
    left, right = st.columns([2, 1])
    with left:
        if advice["optimal_time_slots"]:
            _slots(advice)
        if advice["suggested_schedule"]:
            _what_if(
                console.client.jobs.preview_recommendations(advice["job_id"]),
                advice["timezone"],
            )
    with right:
        if advice["enough"]:
            _suggestion(console, advice, may_apply)
            _insights(advice)
            _retries(console, advice, may_apply)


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


def _suggestion(console: Console, advice: types.Recommendations, may_apply: bool) -> None:
    with card("Schedule", key="suggestion"):
        st.markdown(f"Current &nbsp; `{advice['schedule']}`")
        suggested = advice["suggested_schedule"]
        st.markdown(f"Suggested &nbsp; `{suggested}`" if suggested else "No change is suggested")
        st.caption(plain(sentence(advice["why"])))
        _verdict(advice["backtest"])
        if not suggested:
            return
        zone = advice["timezone"]
        times = {
            "current schedule": [clock(fire["utc"], zone) for fire in advice["next_today"]],
            "suggested schedule": [clock(fire["utc"], zone) for fire in advice["next_suggested"]],
        }
        st.dataframe(
            pd.DataFrame(times),
            hide_index=True,
            key="schedules_next",
            row_height=30,
            height=190,
            alt="The next fire times under the current schedule and under the suggested one",
        )
        if may_apply:
            apply_button(console, advice["job_id"], advice["version"], "schedule")


def _verdict(test: types.AdviceBackTest | None) -> None:
    if test is None:
        return
    if not test["holds"]:
        st.markdown(":orange-badge[:material/rule: did not hold on later runs]")
        return
    st.markdown(":green-badge[:material/verified: held on later runs]")
    st.caption(
        f"Trained on {test['learned']} runs and tested on {test['judged']} later ones: "
        f"{percent(test['time_saved'])} less time from fire time to end, and "
        f"{percent(test['failures_saved'])} fewer failures. It beat the current schedule "
        f"in {percent(test['agreement'])} of resamples."
    )


def _insights(advice: types.Recommendations) -> None:
    caption = f"confidence {advice['confidence']:.2f} · {advice['runs']} runs"
    with card("Insights", caption, key="insights"):
        for text in advice["insights"]:
            st.markdown(f"* {plain(text)}")


def _retries(console: Console, advice: types.Recommendations, may_apply: bool) -> None:
    retry = advice["retry"]
    with card("Retries", key="retries"):
        st.caption(plain(sentence(retry["why"])))
        policy = retry["suggested"]
        if not policy:
            return
        st.markdown(
            f"{policy['max_attempts']} attempts, with an initial retry delay of "
            f"{policy['initial_interval']}"
        )
        if may_apply:
            apply_button(console, advice["job_id"], advice["version"], "retry")


def _what_if(preview: types.WhatIf, zone: str) -> None:
    if preview["suggested"] is None:
        return
    today, after = preview["today"], preview["suggested"]
    with card("Simulation of the last 30 days", key="what_if"):
        explore(figures.what_if(preview), key="what_if_chart", alt=descriptions.what_if(preview))
        st.dataframe(
            pd.DataFrame(
                {
                    "": ["today", "suggested"],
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


def _undo(console: Console, job: types.Job) -> None:
    """Offer to undo an applied recommendation while it is the job's newest version."""
    versions = console.client.jobs.list_versions(job["id"])["versions"]
    if len(versions) < 2 or not versions[0]["comment"].startswith(ADVICE_COMMENT_PREFIX):
        return
    newest = versions[0]["version"]
    with st.container(horizontal=True, vertical_alignment="center", key="schedules_undo"):
        st.markdown(f":material/check: Version {newest} applied the recommendation.")
        if console.may("job:update", job["namespace"]):
            undo_button(console, job["id"], newest)

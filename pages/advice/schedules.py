"""Console page for recommendations: the ranked list, one job's analysis and the night's plan."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, section
from pages.advice.cards import applied_card, recommendation_card, trial_button
from pages.advice.night_plan import night_plan
from pages.advice.ranked_list import ranked_list
from pages.jobs.canaries import canary_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Schedules", ":material/schedule:", 0, "Schedules", keywords="smart recommendations plan"
)
VIEWS = ["All jobs", "Plan the night"]
JOBS_MAX = 1000


def render(console: Console) -> None:
    with header("Recommendations"):
        selector = st.container(width=320)
    if ref := st.query_params.get("job", ""):
        _job_advice(console, ref)
    elif _selected_view() == VIEWS[1]:
        night_plan(console)
        return
    else:
        ranked_list(console)
    with selector:  # drawn last, so that listing the jobs does not delay the recommendations
        _job_selector(console, ref)


def _selected_view() -> str | None:
    # It is not bound to the URL, which would drop the name that earlier releases gave the view.
    is_plan = st.query_params.get("schedules_view", VIEWS[0]) != VIEWS[0]
    st.session_state["schedules_tab"] = VIEWS[is_plan]
    return st.segmented_control(
        "View",
        VIEWS,
        key="schedules_tab",
        on_change=lambda: st.query_params.update(schedules_view=st.session_state["schedules_tab"]),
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
    if not advice["enough"] and not job.get("follows_upstream"):  # more data would change nothing
        empty_state("Not enough data", plain(advice["why"]), key="no_data")
    elif not advice["suggested_schedule"]:
        _unchanged_schedule(console, job, advice)
    if advice["last_trial"] not in advice["why"]:
        st.caption(f"Last trial: {plain(advice['last_trial'])}.")


def _unchanged_schedule(console: Console, job: types.Job, advice: types.Recommendations) -> None:
    """Show why no other schedule is recommended, and offer a trial."""
    with section("Schedule", key="suggestion"):
        st.markdown(f"Current &nbsp; `{advice['schedule']}`")
        st.caption(plain(f"No change is suggested: {advice['why']}."))
        may_try = advice.get("allows_trial", True) and not job.get("canary")
        if may_try and console.may("job:update", job["namespace"]):
            trial_button(console, job["id"], job["version"], job["schedule"], "Try another time")

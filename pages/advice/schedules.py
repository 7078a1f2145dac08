"""Console page with the plan of the night, and the recommendations for single jobs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.background import in_background
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, first_job, header, more_menu, section
from pages.advice.actions import trial_form
from pages.advice.cards import applied_card, recommendation_card
from pages.advice.night_plan import night_plan
from pages.advice.plan_options import (
    finish_by_control,
    job_names,
    options_dialog,
    plan_fields,
    reset_fields,
)
from pages.advice.ranked_list import ranked_list
from pages.jobs.canaries import canary_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Plan", ":material/schedule:", 0, "Schedules", keywords="smart schedules recommendations night"
)


def render(console: Console) -> None:
    if ref := st.query_params.get("job", ""):
        _job_advice(console, ref)
    elif console.client.jobs.list(namespace=console.namespace or None, limit=1).first()["total"]:
        _all_jobs(console)
    else:
        with header("Schedules"):
            pass
        first_job(console)
        console.link("Import history to get recommendations at once", "import_history")


def _all_jobs(console: Console) -> None:
    fields = plan_fields()
    menu: dict[str, Callable[[], object]] = {
        "Change the plan's options": partial(options_dialog, console),
        **({"Reset the plan's options": reset_fields} if fields else {}),
        "Analyze one job": partial(_job_dialog, console),
    }
    with header("Schedules", f"the week's busiest night · {console.shared_axis_zone_caption()}"):
        finish_by_control(fields.get("finish_by", ""))
        button_place = st.container(width="content")
        more_menu(menu, key="schedules")
    plan_place, list_place = st.container(), st.container(key="section_advice")
    request = partial(
        console.client.list_recommendations, namespace=console.namespace or None, all_parts=True
    )
    pending = in_background(request)  # a first analysis can take far longer than the plan
    with plan_place:
        night_plan(console, button_place)
    with list_place:
        with st.spinner("Analyzing the run history, which takes minutes with thousands of jobs"):
            ranking = pending.result()
            while ranking["truncated"] and not ranking["recommendations"]:  # it is still running
                st.empty()  # lets Streamlit stop this script if the user has left the page
                ranking = request()
        ranked_list(console, ranking)


@st.dialog("Analyze one job")
def _job_dialog(console: Console) -> None:
    if ref := st.selectbox("Job", job_names(console), None, accept_new_options=True):
        console.go("schedules", job=ref)


def _job_advice(console: Console, ref: str) -> None:
    job = console.client.jobs.read(ref)
    with header(
        job["name"], job["namespace"], parent=("Schedules", partial(console.go, "schedules"))
    ):
        if st.button("Open job"):
            console.go("job", id=job["id"])
    advice = console.client.jobs.recommendations(job["id"])
    canary_card(console, job)
    if advice["applied"]:
        applied_card(console, advice["applied"])
    for row in advice["recommendations"]:
        recommendation_card(console, row)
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
            with st.popover("Try another time"):
                trial_form(console, job["id"], job["version"], job["schedule"])

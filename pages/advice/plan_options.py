"""The options of the night's plan, which are in the URL, and the controls that change them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final
from urllib.parse import unquote

import streamlit as st

from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import plain
from app.console.widgets.view_chart import join_jobs
from app.features.advice.plan_calls import MEASURES

PARAMS: Final = {
    "jobs": "plan_jobs",
    "tag": "plan_tag",
    "pinned": "plan_keep",
    "hours": "plan_hours",
    "finish_by": "plan_finish_by",
    "measure": "plan_measure",
    "peak": "plan_peak",
    "include_disabled": "schedules_off",
    "reorder": "plan_reorder",
}
"""The URL parameter of each field of the request."""
LISTED_JOBS_MAX: Final = 1_000


def plan_fields() -> dict[str, Any]:
    """Return the fields of the request that the URL sets. The node checks their values."""
    given = {field: st.query_params.get(name, "") for field, name in PARAMS.items()}
    fields: dict[str, Any] = {field: text for field, text in given.items() if text}
    for field in fields.keys() & {"jobs", "pinned"}:
        fields[field] = [*map(unquote, given[field].split(","))]
    for field in fields.keys() & {"include_disabled", "reorder"}:
        fields[field] = True
    if given["peak"].replace(".", "", 1).isdecimal():
        fields["peak"] = float(given["peak"])
    return fields


def toggle_kept(kept: Sequence[str], job: str) -> Link:
    """Return the link that keeps a job's time, or lets a kept job move again."""
    return Link("", {PARAMS["pinned"]: join_jobs(sorted({*kept} ^ {job}))})


def set_fields(**fields: Any) -> None:
    """Put fields into the URL. Empty ones are removed from it."""
    for field, value in fields.items():
        if not value:
            st.query_params.pop(PARAMS[field], None)
        elif isinstance(value, list):
            st.query_params[PARAMS[field]] = join_jobs(value)
        else:
            st.query_params[PARAMS[field]] = "true" if value is True else str(value)


def reset_fields() -> None:
    """Plan with the default options."""
    set_fields(**dict.fromkeys(PARAMS))
    st.rerun()


def finish_by_control(finish_by: str) -> None:
    """Show the control for the time by which the jobs must have ended."""
    key = f"finish_by_{finish_by}"
    label = f"Finish by {plain(finish_by)}" if finish_by else "Set a deadline"
    with st.popover(label, key=f"open_{key}"):
        st.text_input(
            "Finish by",
            finish_by,
            key=key,
            placeholder="06:00",
            on_change=lambda: set_fields(finish_by=st.session_state[key].strip()),
        )
        st.caption("In each job's time zone. Jobs without a window may then move too.")


def job_names(console: Console) -> list[str]:
    """Return the names to offer in a selector of jobs, in which others can be typed."""
    namespace = console.namespace or None
    listed = console.client.jobs.list(namespace=namespace, limit=LISTED_JOBS_MAX).first()
    return sorted(f"{job['namespace']}/{job['name']}" for job in listed["jobs"])


@st.dialog("Options of the plan")
def options_dialog(console: Console) -> None:
    """Show the form for all options but the finish time."""
    given, names = plan_fields(), job_names(console)

    def choose_jobs(label: str, field: str, placeholder: str) -> list[str]:
        chosen = given.get(field, [])
        options = sorted({*names, *chosen})
        return st.multiselect(
            label, options, chosen, placeholder=placeholder, accept_new_options=True
        )

    measures, peak = [*MEASURES], given.get("peak")
    with st.form("night", border=False):
        fields = {
            "jobs": choose_jobs("Jobs", "jobs", "All jobs"),
            "tag": st.text_input("Tag", given.get("tag", ""), placeholder="team:data").strip(),
            "pinned": choose_jobs("Jobs that keep their time", "pinned", "None"),
            "hours": st.text_input(
                "Start between",
                given.get("hours", ""),
                placeholder="Each job's window",
                help="Such as 01:00-05:00, in each job's time zone",
            ).strip(),
            "measure": st.selectbox(
                "Load",
                measures,
                measures.index(given["measure"]) if given.get("measure") in measures else 0,
                format_func=MEASURES.__getitem__,
            ),
            "peak": st.number_input(
                "Peak",
                0.1,
                value=max(peak, 0.1) if isinstance(peak, float) else None,
                placeholder="The lowest",
                help="With a peak, the plan finishes as early as that allows.",
            ),
            "include_disabled": st.checkbox("Include disabled jobs", "include_disabled" in given),
            "reorder": st.checkbox(
                "Allow another order",
                "reorder" in given,
                help="Otherwise, a job that now ends before another one starts still does.",
            ),
        }
        if st.form_submit_button("Plan", type="primary"):
            set_fields(**fields | ({"measure": ""} if fields["measure"] == measures[0] else {}))
            st.rerun()

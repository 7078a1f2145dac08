"""Console page that lists the jobs that run next, with their scheduled times."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import ago
from app.console.widgets.layout import empty_state, header
from app.console.widgets.rows import linked_table
from engine.core.english import counted
from pages.jobs.jobs import COLORS, STATUSES, latest_run

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Upcoming", ":material/upcoming:", 1, "Jobs", keywords="next scheduled soon due")
JOBS_SHOWN: Final = 50


def render(console: Console) -> None:
    with header("Upcoming", f"The next run of each job · {console.times}"):
        st.button("Refresh", icon=":material/refresh:")
    query = {
        "namespace": console.namespace or None,
        "enabled": True,
        "sort": "next_run",
        "recent": 1,  # also adds the description of each schedule
        "limit": JOBS_SHOWN,
    }
    page: types.Jobs = console.client.request("GET", "/api/v1/jobs", query)
    jobs = [job for job in page["jobs"] if job["next_run"]]
    if not jobs:
        text = "A job appears here if it is enabled and has a schedule that is not paused."
        empty_state("No upcoming runs", text, key="upcoming")
        return
    _table(console, jobs)
    if len(jobs) == JOBS_SHOWN:
        console.link("All jobs by next run", "jobs", jobs_sort="Next run", jobs_state="enabled")


def _table(console: Console, jobs: list[types.ListedJob]) -> None:
    now = datetime.now(UTC)  # noqa: TID251  # only for display, as in "in 2 min"
    table = pd.DataFrame(
        {
            "job": [job["name"] for job in jobs],
            "starts": [ago(job["next_run"], now) for job in jobs],
            "scheduled time": [console.time_of(job, job["next_run"]) for job in jobs],
            "schedule": [job.get("words") or job["schedule"] for job in jobs],
            "last result": [[latest_run(job)[0]] for job in jobs],
            "namespace": [job["namespace"] for job in jobs],
        }
    )
    linked_table(
        console,
        table,
        "job",
        [job["id"] for job in jobs],
        key="upcoming_table",
        height="content",
        alt=f"The next {counted(len(jobs), 'job')} to run, the earliest first",
        column_config={
            "last result": st.column_config.MultiselectColumn(options=STATUSES, color=COLORS)
        },
    )

"""Console page that lists the jobs that run next, with their scheduled times."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from app.console.page import Page
from app.console.session import Console
from app.console.table import table
from app.console.widgets.layout import header
from app.console.widgets.live import live
from pages.jobs.job_columns import JobList, identify_job
from pages.jobs.jobs import PACE_S

PAGE = Page("Upcoming", ":material/upcoming:", 1, "Jobs", keywords="next scheduled soon due")


def render(console: Console) -> None:
    with header("Upcoming", f"The next run of each enabled job · {console.times}"):
        pass
    live("upcoming_live", partial(_table, console), pace_s=PACE_S)


def _table(console: Console) -> None:
    jobs = JobList(console, {"enabled": True, "sort": "next_run"})
    name, health, *_, schedule, next_run = (replace(column, sort="") for column in jobs.columns())
    table(
        console,
        jobs.fetch,
        [next_run, name, schedule, health],
        key="upcoming",
        noun="job",
        identify=identify_job,
        empty="No job is enabled.",
    )

"""Redirects the former Upcoming page to the enabled jobs, sorted by their next run."""

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Jobs", ":material/list_alt:", 23, "Jobs", hidden=True)


def render(console: Console) -> None:
    console.go("jobs", jobs_state="enabled", sort="next_run")

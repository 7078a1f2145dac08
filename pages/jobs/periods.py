"""Describes the period that a job covers, and the jobs whose fire times it has."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from app.console.session import Console
from engine.core.clock import from_datetime
from engine.model.jobs.short_form import lacks_own_schedule
from engine.timing.periods import Covers, Dates

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COVERS: Final = {
    "day": "the same day",
    "previous-hour": "the previous hour",
    "previous-day": "the previous day",
    "previous-week": "the previous week",
    "previous-month": "the previous month",
}
MOVED_RUNS_MAX: Final = 1_000


def has_periods(document: Mapping[str, Any]) -> bool:
    """Return whether `PERIOD_DEFAULTS` apply to a job."""
    return bool(document.get("covers")) or lacks_own_schedule(document)


def after_upstream(job: Mapping[str, Any]) -> str:
    """Return when a job without its own schedule runs, such as "after extract"."""
    names = (
        name.removeprefix(f"{job['namespace']}/") for name in job["dependencies"]["depends_on"]
    )
    return f"after {', '.join(names)}"


def describe_timing(job: types.Job, schedule_words: str) -> str:
    """Return one line that says when a job runs, and what it covers."""
    dialect = "" if job["dialect"] == "debian" else f" ({job['dialect']})"
    if job.get("follows_upstream"):
        parts = [after_upstream(job), schedule_words]
    else:
        parts = [schedule_words, f"{job['schedule']}{dialect}"]
    if covers := job.get("covers"):
        parts.append(f"covers {COVERS[covers]}")
    return " · ".join(parts)


def run_dates(console: Console, job: types.Job) -> Callable[[types.Execution], str] | None:
    """Return a function that gives the date that a run is for, or None without `covers`."""
    if not (covers := job.get("covers")):
        return None
    known = {}
    if job["calendar"] and job["on_closed"] != "skip":  # a moved run keeps its original period
        listed = console.client.work.list(job=[job["id"]], since="3650d", limit=MOVED_RUNS_MAX)
        known = {work["scheduled_time"]: work["date"] for work in listed["work"]}

    def date_of(run: types.Execution) -> str:
        dates = Dates(Covers(covers), run.get("timezone") or job["timezone"])
        times = filter(None, (run["scheduled_time"], run.get("scheduled_until")))
        days = (
            known.get(time) or str(dates.date_of(from_datetime(datetime.fromisoformat(time))))
            for time in times
        )
        return " to ".join(dict.fromkeys(days))

    return date_of

"""Describes the period that a job covers, and the jobs whose fire times it has."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from engine.model.jobs.following import lacks_own_schedule

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COVERS: Final = {
    "day": "the same day",
    "previous-hour": "the previous hour",
    "previous-day": "the previous day",
    "previous-week": "the previous week",
    "previous-month": "the previous month",
}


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
    text = schedule_words
    if job.get("follows_upstream"):
        text = f"{after_upstream(job)} · {text}"
    if covers := job.get("covers"):
        text += f", for {COVERS[covers]}"
    return text

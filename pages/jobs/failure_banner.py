"""One sentence about a job's latest failure: its date, its step and its cause."""

from __future__ import annotations

from datetime import date, datetime
from typing import TYPE_CHECKING, Final

from app.console.panel import Element, parts
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.format import (
    cause,
    clock,
    short_day,
)
from pages.executions.run_table import FAILED
from pages.jobs.notices import notice_link
from pages.jobs.recent_runs import RecentRuns
from pages.workflows.states import first_failed_step, short_error

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CAUSE_SHOWN: Final = 200


def failure_banner(
    console: Console, job: types.Job, recent: RecentRuns, incident: types.Notice | None
) -> tuple[Element | None, bool]:
    """Return the latest failure with a link to the incident, and whether the job is failing.

    Once a later run has succeeded, the failure is only a quiet line.
    """
    run = _latest_failure(console, job, recent)
    if run is None:
        return None, False
    zone, states = console.zone_of(job), recent.steps.get(run["id"], {})
    step = first_failed_step(states)
    if run.get("date"):
        subject = short_day(date.fromisoformat(run["date"]))
    else:
        subject = f"The run of {clock(run['scheduled_time'], zone)}"
    verb = "failed" if run["status"] == "failed" else "has an unknown result"
    sentence = f"{subject} {verb} in {step}." if step else f"{subject} {verb}."
    error = short_error(states[step]) if step else cause(run, zone)
    reason = parts.code((run.get("cause_line") or error)[:CAUSE_SHOWN])
    has_no_cause = not run.get("cause_line") and error.startswith("exit status")
    note = parts.toned("Its output names no cause." if has_no_cause else "")
    to_run = parts.link(Link("execution", {"id": run["id"]}), "Open the run")
    if any(other["status"] == "success" and _end_of(other) > _end_of(run) for other in recent.runs):
        recovery = parts.toned("A later run succeeded.")
        return parts.row(parts.toned(sentence), reason, note, recovery, to_run), False
    to_incident = parts.link(notice_link(incident), "Open the incident") if incident else None
    return parts.notice("bad", sentence, reason, note, last=parts.row(to_incident, to_run)), True


def _latest_failure(console: Console, job: types.Job, recent: RecentRuns) -> types.Execution | None:
    """Return the latest failure, if it is among the recent runs or no run has succeeded since."""
    failures = [run for run in recent.runs if run["status"] in FAILED]
    has_success = any(run["status"] == "success" for run in recent.runs)
    if not failures and not has_success and recent.total > len(recent.runs):
        earlier = console.client.jobs.list_executions(job["id"], status=FAILED, limit=1)
        failures = earlier.first()["executions"]
    return max(failures, key=_end_of, default=None)


def _end_of(run: types.Execution) -> datetime:
    return datetime.fromisoformat(run["completed_at"] or run["scheduled_time"])

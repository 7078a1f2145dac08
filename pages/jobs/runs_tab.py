"""The job page's Runs tab, which lists the job's latest runs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from analytics.charts.units import duration
from app.console.session import Console
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import cause, clock
from app.console.widgets.rows import linked_table
from engine.core.english import counted
from pages.jobs.definition import protocol_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PACE_S: Final = 4.0
RUNS_SHOWN: Final = 50
STATUSES: Final = ["success", "failed", "running", "pending", "skipped", "cancelled", "unknown"]
COLORS: Final = ["green", "red", "blue", "gray", "violet", "gray", "orange"]


def follow_runs(job: types.Job) -> None:
    """Redraw the calling fragment when one of a job's runs changes."""
    redraw_on_changes(
        "job_changes", pace_s=PACE_S, filters={"q": job["name"], "namespace": job["namespace"]}
    )


def latest_runs(
    console: Console, job: types.Job, statuses: list[str] | None = None, limit: int = RUNS_SHOWN
) -> types.Executions:
    """Return a job's latest runs, newest first."""
    return console.client.jobs.list_executions(job["id"], status=statuses, limit=limit).first()


def duration_ns(run: types.Execution) -> int | None:
    """Return a run's duration in nanoseconds, or None if it has not both started and ended."""
    return run["duration"] if run["started_at"] and run["completed_at"] else None


@st.fragment(key="job_runs")
def runs_tab(console: Console, job: types.Job) -> None:
    """Show a job's latest runs with a status filter, and update them while the tab is open."""
    with st.container(horizontal=True, vertical_alignment="center"):
        status = st.pills(
            "Status", STATUSES, key="job_status", bind="query-params", label_visibility="collapsed"
        )
        st.space("stretch")
        if protocol_of(job) != "heartbeat" and console.may("backfill:create", job["namespace"]):
            console.link("Start a backfill", "catch_up", job=f"{job['namespace']}/{job['name']}")
    page = latest_runs(console, job, [status] if status else None)
    if rows := page["executions"]:
        _table(console, job, rows)
        st.caption(f"{len(rows)} of {counted(page['total'], 'run')} · {console.times_of(job)}")
    else:
        st.caption("No run has this status." if status else "This job has not run yet.")
    follow_runs(job)


def _table(console: Console, job: types.Job, rows: list[types.Execution]) -> None:
    zone = console.zone_of(job)
    table = pd.DataFrame(
        {
            "scheduled": [clock(row["scheduled_time"], zone) for row in rows],
            "status": [[row["status"]] for row in rows],
            "duration": [duration(duration_ns(row)) for row in rows],
            "attempts": [row["attempts"] for row in rows],
            "trigger": [row["trigger"] for row in rows],
            "version": [row.get("job_version") or None for row in rows],
            "reason": [cause(row, zone) for row in rows],
        }
    )
    linked_table(
        console,
        table,
        "execution",
        [row["id"] for row in rows],
        key=f"job_history_{job['id']}",
        height="content",
        placeholder="–",
        alt=f"The latest {counted(len(rows), 'run')} of {job['name']}",
        column_config={
            "status": st.column_config.MultiselectColumn(options=STATUSES, color=COLORS)
        },
    )

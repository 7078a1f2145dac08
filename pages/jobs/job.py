"""Console page for one job: its runs, statistics, next fire times and versions."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from analytics.charts import figures
from analytics.charts.units import duration, milliseconds
from app.console.page import Page
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.comments import comments
from app.console.widgets.explore import explore, explore_runs
from app.console.widgets.format import cause, clock, counted, fire_times, percent, plain
from app.console.widgets.heatmaps import WEEK_MEASURES, format_peak_value, profile_map
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.pauses import pause_banner, pause_button
from app.console.widgets.rows import linked_table
from app.console.widgets.started_by import started_by
from app.console.widgets.suspension import suspension_notice
from app.console.widgets.versions import earlier_version
from pages.jobs.canaries import canary_card, canary_form
from pages.jobs.dependencies import dependency_links
from pages.jobs.heartbeat_instructions import heartbeat_instructions
from pages.jobs.placement import show_placement
from pages.jobs.prerequisites import missing_prerequisite, show_prerequisite
from pages.jobs.repairs import repairs
from pages.jobs.why import why

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Job", ":material/work:", 10, "Jobs", hidden=True)
ANONYMOUS_USER: Final = "anonymous"
"""The name recorded for changes made on a node without authentication."""
PACE_S: Final = 4.0
STATUSES = ["success", "failed", "running", "pending", "skipped", "cancelled", "unknown"]
COLORS = ["green", "red", "blue", "gray", "violet", "gray", "orange"]
VOLATILE_FIELDS = (
    "version",
    "updated_at",
    "updated_by",
    "next_run",
    "last_run",
    "last_status",
    "ping",
)


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No job chosen", "Open one from the Jobs page.", key="job")
        return
    job = console.client.jobs.read(identity)
    state = "enabled" if job["enabled"] else "disabled"
    schedule_text = console.client.jobs.next_fires(job["id"], count=1)["words"]
    dialect = "" if job["dialect"] == "debian" else f" ({job['dialect']})"
    caption = f"{schedule_text} · {job['schedule']}{dialect} · in {job['namespace']} · {state}"
    with header(job["name"], caption):
        _actions(console, job)
    if job["description"]:
        st.caption(plain(job["description"]))
    _last_change(console, job)
    dependency_links(console, job)
    show_placement(console, job)
    if _protocol(job) != "heartbeat":
        started_by(console, job)
    suspension_notice(job)
    pause_banner(console, job)
    if job.get("ping"):
        heartbeat_instructions(console, job)
    _facts(console, job)
    comments(console, f"job/{job['id']}", job["namespace"])


def _protocol(job: types.Job) -> str:
    dispatch = job.get("dispatch")
    return dispatch["type"] if dispatch else "http"


def _last_change(console: Console, job: types.Job) -> None:
    """Show who last changed the job, unless anonymous, with a link to its audit records."""
    if not console.person and job["updated_by"] == ANONYMOUS_USER:
        return
    label = (
        f"Changed by {plain(job['updated_by'])}, {clock(job['updated_at'], console.zone_of(job))}"
    )
    if console.may("admin:audit", job["namespace"]):
        console.link(label, "audit", audit_on=job["id"])
    else:
        st.caption(label)


@st.fragment(key="job_facts")
def _facts(console: Console, job: types.Job) -> None:
    """Show a job's metrics and tabs. The history tab updates while it is open."""
    canary_card(console, job)
    _metrics(console, job)
    tabs = st.tabs(list(TABS), key="job_tab", bind="query-params")
    for tab, draw in zip(tabs, TABS.values(), strict=True):
        if tab.open:  # only fetch and draw the open tab
            with tab:
                draw(console, job)


def _actions(console: Console, job: types.Job) -> None:
    """Show the job's action buttons that the user has permission for."""
    ref, namespace = job["id"], job["namespace"]
    if console.may("job:update", namespace) and st.button(
        "Edit", icon=":material/edit:", shortcut="E"
    ):
        if _protocol(job) == "workflow":
            console.go("workflow", id=ref, workflow_tab="Editor")
        console.go("editor", id=ref)
    if job["enabled"]:
        if console.may("job:disable", namespace) and st.button(
            "Disable", icon=":material/toggle_off:"
        ):
            _switch(console, "disable", ref, console.client.jobs.disable)
    elif console.may("job:enable", namespace) and st.button("Enable", icon=":material/toggle_on:"):
        _switch(console, "enable", ref, console.client.jobs.enable)
    if not job.get("paused") and console.may("pause:create", namespace):
        pause_button(console, job)
    if console.may("job:delete", namespace) and st.button("Delete", icon=":material/delete:"):
        _confirm_delete(console, job)
    if (
        _protocol(job) != "heartbeat"
        and console.may("job:trigger", namespace)
        and st.button("Run now", type="primary", icon=":material/play_arrow:", shortcut="X")
    ):
        _confirm_run(console, job)


def _switch(console: Console, verb: str, ref: str, act: Callable[..., Any]) -> None:
    """Enable or disable a job. If that is refused, the error stays on the page."""
    done = console.carry_out(
        f"{verb}_{ref}", lambda key: act(ref, idempotency_key=key), f"Job {verb}d"
    )
    if done is not None:
        st.rerun()


@st.dialog("Run this job now?")
def _confirm_run(console: Console, job: types.Job) -> None:
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    st.caption("The job runs once now. Its schedule is not affected.")
    if st.button("Run", type="primary", icon=":material/play_arrow:", key="really_run"):
        started = console.carry_out(
            f"run_{job['id']}",
            lambda key: console.client.jobs.trigger(job["id"], idempotency_key=key),
            "Started",
        )
        if started is not None:
            console.go("execution", id=started["id"])


@st.dialog("Delete this job?")
def _confirm_delete(console: Console, job: types.Job) -> None:
    st.markdown(f"**{plain(job['name'])}** in {plain(job['namespace'])}")
    st.caption("The job stops firing and its open runs are cancelled. Its history is retained.")
    if st.button("Delete", type="primary", key="really_delete"):
        deleted = console.carry_out(
            f"delete_{job['id']}",
            lambda key: console.client.jobs.delete(job["id"], idempotency_key=key),
            "Job deleted",
        )
        if deleted is not None:
            console.go("jobs")


def _metrics(console: Console, job: types.Job) -> None:
    stats = console.client.jobs.stats(job["id"], window="24h")
    row = st.columns(4)
    row[0].metric("Runs, 24 h", stats["runs"], border=True)
    row[1].metric("Success rate", percent(stats["success_rate"]), border=True)
    row[2].metric("Duration p95", milliseconds(stats["duration_ms"]["p95"]), border=True)
    row[3].metric("Lateness p95", milliseconds(stats["lateness_ms"]["p95"]), border=True)


def _history(console: Console, job: types.Job) -> None:
    zone = console.zone_of(job)
    redraw_on_changes(
        "job_changes", pace_s=PACE_S, filters={"q": job["name"], "namespace": job["namespace"]}
    )
    rows = console.client.jobs.list_executions(job["id"], limit=50).first()["executions"]
    if not rows:
        if missing := missing_prerequisite(console, job):
            show_prerequisite(missing)
            return
        coming = f" Its first run is at {clock(job['next_run'], zone)}." if job["next_run"] else ""
        st.caption(f"It has not run yet.{coming}")
        return
    table = pd.DataFrame(
        {
            "scheduled": [clock(row["scheduled_time"], zone) for row in rows],
            "status": [[row["status"]] for row in rows],
            "duration": [
                duration(row["duration"] if row["started_at"] and row["completed_at"] else None)
                for row in rows
            ],
            "attempts": [row["attempts"] for row in rows],
            "trigger": [row["trigger"] for row in rows],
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
        alt=f"The latest {counted(len(rows), 'run')} of {job['name']}",
        column_config={
            "status": st.column_config.MultiselectColumn(options=STATUSES, color=COLORS)
        },
    )


def _statistics(console: Console, job: types.Job) -> None:
    """Show statistics of a job's scheduled runs: totals, latest runs and a weekly heatmap."""
    stats = console.client.jobs.read_statistics(job["id"])
    if not stats["runs"]:
        st.caption("No scheduled run has ended yet.")
        return
    st.markdown(_statistics_summary(stats))
    zone, times = console.zone_of(job), console.times_of(job)
    with card("Latest runs", f"{stats['drift_words']} · {times}", key="job_latest"):
        series = console.client.jobs.stats(job["id"], window="31d")["series"]
        if timed := [run for run in series if run["duration_ms"] is not None]:
            explore_runs(
                console,
                figures.durations(timed, zone),
                partial(_runs, timed, zone),
                key="job_durations",
                alt=descriptions.durations(timed, zone),
            )
        else:
            st.caption("No run has ended in the last 31 days.")
    with card(
        "Runs by hour of the week",
        f"all scheduled runs, in the time zone {job['timezone']}",
        key="job_week",
    ):
        selected = st.segmented_control(
            "Show",
            list(WEEK_MEASURES),
            default="Duration",
            key="job_week_show",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
        measure = WEEK_MEASURES[selected or "Duration"]
        st.caption(f"The strongest colour represents {format_peak_value(stats['week'], measure)}.")
        st.echarts_chart(
            profile_map(stats["week"], measure),
            key=f"job_week_{job['id']}",
            height=230,
            alt=(
                f"{selected} by hour of the week of {job['name']}, in the time zone "
                f"{job['timezone']}: at most {format_peak_value(stats['week'], measure)}"
            ),
        )
    if len(stats["failure_rates"]) > 1:
        caption = f"over a rolling window of twenty runs · {times}"
        with card("Failure rate", caption, key="job_failure_rate"):
            explore(
                figures.failure_rates(stats["failure_rates"], zone),
                key="job_rates",
                alt=descriptions.failure_rates(stats["failure_rates"], zone),
            )


def _runs(series: list[dict[str, Any]], zone: str, ids: list[str]) -> pd.DataFrame:
    """Return a table of the runs that were selected in the chart."""
    by_id = {run["execution_id"]: run for run in series}
    return pd.DataFrame(
        {
            "scheduled": [clock(by_id[run_id]["scheduled_time"], zone) for run_id in ids],
            "took": [milliseconds(by_id[run_id]["duration_ms"]) for run_id in ids],
            "status": [by_id[run_id]["status"] for run_id in ids],
        }
    )


def _statistics_summary(stats: types.JobStatistics) -> str:
    took = stats["duration_ms"]
    parts = [f"**{stats['runs']:,}** scheduled runs, **{percent(stats['failure_rate'])}** failed"]
    if took["count"]:
        parts.append(
            f"mean **{milliseconds(took['mean'])}**, half within {milliseconds(took['p50'])}, "
            f"99 % within {milliseconds(took['p99'])}, longest {milliseconds(took['max'])}"
        )
    return " · ".join(parts)


def _next_runs(console: Console, job: types.Job) -> None:
    coming = console.client.jobs.next_fires(job["id"])
    st.markdown(f"**{coming['words']}**")
    if not job["enabled"]:
        st.caption("The job is disabled. If it were enabled, it would run at these times.")
    table = pd.DataFrame(fire_times(coming["next"], job["timezone"], console.zone))
    alt_text = f"The next {counted(len(table), 'fire time')} of {job['name']}"
    st.dataframe(table, hide_index=True, key="job_next", alt=alt_text)
    if coming["clock_change"]:
        st.caption(f":material/schedule: {coming['clock_change']['words']}")


def _versions(console: Console, job: types.Job) -> None:
    canary_form(console, job)
    versions = console.client.jobs.list_versions(job["id"])["versions"]
    number = earlier_version(versions, _version_lines, key="job", zone=console.zone_of(job))
    if not number:
        return
    rolled = console.carry_out(
        f"rollback_{job['id']}_{job['version']}_{number}",
        lambda key: console.client.jobs.roll_back(job["id"], number, idempotency_key=key),
        f"Rolled back to version {number}",
    )
    if rolled is not None:
        st.rerun()


def _version_lines(config: Mapping[str, Any]) -> list[str]:
    """Return a job version's JSON lines, without the fields that change in every version."""
    fields = {key: value for key, value in config.items() if key not in VOLATILE_FIELDS}
    return json.dumps(fields, indent=2).splitlines()


def _definition(_: Console, job: types.Job) -> None:
    st.code(json.dumps(job, indent=2), language="json")


TABS: Final[dict[str, Callable[[Console, types.Job], None]]] = {
    "History": _history,
    "Statistics": _statistics,
    "Next runs": _next_runs,
    "Why": why,
    "Repairs": repairs,
    "Versions": _versions,
    "Definition": _definition,
}

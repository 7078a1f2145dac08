"""The job page's Overview tab: what the job runs, when, how its runs went and who is alerted."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.plot import plot
from analytics.charts.units import milliseconds
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.comments import comments
from app.console.widgets.explore import clicked_point
from app.console.widgets.format import (
    ago,
    cause,
    clock,
    localize_timestamps,
    percent,
    plain,
    status_badge,
)
from app.console.widgets.layout import card
from app.console.widgets.live import live
from app.console.widgets.run_filter import RunFilter, run_links
from app.console.widgets.started_by import started_by
from app.console.widgets.time_range import TimeRange
from app.features.jobs.copies import describe_copy, read_copies, unverified_warning
from engine.core.english import counted
from pages.executions.run_table import FAILED, failure_line
from pages.jobs.definition import protocol_of, target_card
from pages.jobs.dependencies import dependency_links
from pages.jobs.duration_chart import duration_chart
from pages.jobs.heartbeat_instructions import heartbeat_instructions
from pages.jobs.metric_charts import metric_charts
from pages.jobs.notices import notices_card
from pages.jobs.placement import show_placement
from pages.jobs.prerequisites import blocking_prerequisite, show_prerequisite
from pages.triggers.job_trigger import new_trigger_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NEXT_RUNS: Final = 5
RUNS_SHOWN: Final = 50
FIGURES_SQL: Final = """count(*) FILTER (is_run) AS runs,
  count(*) FILTER (is_success) / nullif(sum(evaluated), 0) AS success_rate,
  quantile_cont(duration_ms, 0.95) AS duration_p95_ms,
  quantile_cont(lateness_ms, 0.95) AS lateness_p95_ms"""


def overview_tab(console: Console, job: types.Job) -> None:
    """Show the summary of a job, its triggers and its comments."""
    missing = blocking_prerequisite(console, job)
    if missing:
        show_prerequisite(missing)
    if job.get("ping"):
        heartbeat_instructions(console, job)
    if console.may("execution:read", job["namespace"]):
        notices_card(console, job)
    events = {"q": job["name"], "namespace": job["namespace"]}
    runs: list[types.Execution] = []
    live("job_summary", partial(_summary, console, job, runs, can_run=not missing), events=events)
    metrics = st.container()
    left, right = st.columns([2, 1])
    with left:
        comments(console, f"job/{job['id']}", job["namespace"])
    with right, card("Triggers and dependencies", key="job_related"):
        dependency_links(console, job)
        show_placement(console, job)
        if protocol_of(job) == "heartbeat":
            st.caption("Triggers cannot start a heartbeat monitor.")
        else:
            started_by(console, job)
            new_trigger_button(console, job)
    if starts := [run["started_at"] for run in runs if run["started_at"]]:
        with metrics:  # last, and not after every run, because each chart queries the history
            first = datetime.fromisoformat(min(starts))
            recent = TimeRange(first, _now(), is_live=True, zone=console.zone_of(job))
            metric_charts(console, job, recent)


def _summary(
    console: Console, job: types.Job, runs: list[types.Execution], *, can_run: bool
) -> None:
    """Show the cards that change with each run. Those that query the history are drawn last.

    The recent runs are left in `runs`, because each request for them counts all of the job's runs.
    """
    left, right = st.columns([2, 1])
    with left:
        backup = st.container()
        target_card(console, job)
    with right:
        _next_run(console, job, can_run=can_run)
        _alerts(console, job)
    with left:
        if console.may("execution:read", job["namespace"]):
            page = console.client.jobs.list_executions(job["id"], limit=RUNS_SHOWN).first()
            runs[:] = page["executions"]
            _last_error(console, job, page)
            _recent_runs(console, job, runs)
            _figures(console, job)
            if runs and (copies := read_copies(console.client, job["id"])):
                with backup:
                    _last_copy(console, copies, console.zone_of(job))


def _last_copy(console: Console, copies: types.BackupCopies, zone: str) -> None:
    copy = copies["verified"]
    with card(
        "Last verified copy", ago(copy["reported_at"], _now()) if copy else "", key="job_copy"
    ):
        if copy:
            st.text(f"{copy['location']}\n{describe_copy(copy, clock(copy['reported_at'], zone))}")
            if copy["restore_command"]:
                st.caption("To restore it, run this command on that machine, as the job's user:")
                st.code(copy["restore_command"], language="bash", wrap_lines=True)
        if newest := copies["unverified"]:
            st.warning(plain(unverified_warning(copies)), icon=":material/warning:")
            console.link(
                "Open the run of the unverified copy", "execution", id=newest["execution_id"]
            )


def _now() -> datetime:
    return datetime.now(UTC)  # noqa: TID251  # only for display, as in "2 min ago"


def _next_run(console: Console, job: types.Job, *, can_run: bool) -> None:
    zone = console.zone_of(job)
    with card("Next run", console.times_of(job), key="job_next"):
        if not can_run:
            st.markdown("None until the job can run.")
            return
        if (
            protocol_of(job) == "heartbeat"
            and job["schedule"].startswith("@every")
            and "from" not in job["schedule"].lower()
            and job["next_run"]
        ):
            due = job["next_run"]  # each ping moves it, so later times are not known yet
            st.markdown(f"**{clock(due, zone)}** :blue-badge[{ago(due, _now())}]")
            st.caption("The next ping is expected at this time.")
            return
        schedule = console.client.jobs.next_fires(job["id"], count=NEXT_RUNS)
        if not schedule["enabled"]:
            st.markdown("None: the job is disabled.")
        elif not schedule["next"]:
            st.markdown("No run is scheduled.")
        for position, fire in enumerate(schedule["next"]):
            start = fire.get("start") or fire["utc"]
            if not schedule["enabled"]:
                st.caption(f"{clock(start, zone)}, if enabled")
            elif held := fire.get("held"):
                st.caption(f"~~{clock(start, zone)}~~ {plain(localize_timestamps(held, zone))}")
            elif position:
                st.caption(clock(start, zone))
            else:
                st.markdown(f"**{clock(start, zone)}** :blue-badge[{ago(start, _now())}]")
        if change := schedule.get("clock_change"):
            st.caption(f":material/schedule: {plain(change['words'])}")


def _alerts(console: Console, job: types.Job) -> None:
    try:
        alerted = console.client.rules.list_recipients(job=job["id"])
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return
    with card("Alerts", "when a run fails", key="job_alerts"):
        for recipient in alerted["recipients"]:
            after = recipient["after"]
            threshold = f" :gray[after {after} failures in a row]" if after > 1 else ""
            st.markdown(f":material/notifications: {plain(recipient['channel'])}{threshold}")
        if alerted["hidden"]:
            st.markdown(f"{counted(alerted['hidden'], 'channel')} that you may not view")
        elif not alerted["recipients"]:
            st.markdown(":orange[:material/notifications_off:] No alerts are sent.")
        if console.may("channel:read"):
            console.link("Manage alerts", "notifications")


def _last_error(console: Console, job: types.Job, page: types.Executions) -> None:
    """Show the latest failure, if it is among the recent runs or no run has succeeded since."""
    runs = page["executions"]
    failures = [run for run in runs if run["status"] in FAILED]
    if not failures and page["total"] > len(runs) and not _has_success(runs):
        earlier = console.client.jobs.list_executions(job["id"], status=FAILED, limit=1)
        failures = earlier.first()["executions"]
    if not failures:
        return
    run, zone = failures[0], console.zone_of(job)
    ended = run["completed_at"] or run["scheduled_time"]
    has_recovered = run in runs and _has_success(runs[: runs.index(run)])
    with card("Last error", f"{clock(ended, zone)} · {ago(ended, _now())}", key="job_error"):
        badge = (
            ":green-badge[a later run succeeded]" if has_recovered else status_badge(run["status"])
        )
        st.markdown(f"{plain(cause(run, zone))} &nbsp; {badge}")
        if line := failure_line(run):
            st.code(line, language=None, wrap_lines=True)
        console.link("Open the failed run", "execution", id=run["id"])


def _has_success(runs: list[types.Execution]) -> bool:
    return any(run["status"] == "success" for run in runs)


def _recent_runs(console: Console, job: types.Job, runs: list[types.Execution]) -> None:
    if not runs:
        with card("Recent runs", key="job_recent"):
            st.caption("This job has not run yet.")
        return
    zone = console.zone_of(job)
    span = f"{counted(len(runs), 'run')} since {clock(runs[-1]['scheduled_time'], zone)}"
    failed = sum(run["status"] == "failed" for run in runs)
    chart, layers = duration_chart(runs, zone)
    with card("Recent runs", f"{span} · click a dot to open its run", key="job_recent"):
        figure = plot(chart, 190)
        figure["layout"]["showlegend"] = True  # also names the status if there is only one
        # A run may have been added between drawing and the click, so positions do not identify it.
        for trace, own in zip(figure["data"], layers, strict=True):
            trace["customdata"] = [[run["id"]] for run in own]
        alt = f"The durations of {span}, of which {failed} failed. The Runs tab lists them."
        if point := clicked_point(figure, key=f"job_runs_{job['id']}", alt=alt):
            console.go("execution", id=point["customdata"][0])


def _figures(console: Console, job: types.Job) -> None:
    runs = RunFilter(TimeRange.parse("30d", "", "UTC"), job=job["id"])
    stats = console.client.jobs.stats(job["id"], window=runs.period.window)
    with card("Last 30 days", key="job_figures"):
        row = st.columns(4)
        row[0].metric("Runs", stats["runs"])
        row[1].metric("Success rate", percent(stats["success_rate"]))
        row[2].metric("Duration p95", milliseconds(stats["duration_ms"]["p95"]))
        row[3].metric("Lateness p95", milliseconds(stats["lateness_ms"]["p95"]))
        run_links(console, runs, runs.sql(console, FIGURES_SQL))

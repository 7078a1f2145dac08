"""One anomaly: its sentence, its chart, what changed at that time, and its runs."""

from __future__ import annotations

from collections import Counter
from datetime import datetime
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import ApiError, Unreachable
from app.console.panel import Element, element, panel, parts
from app.console.session import Console, show_error
from app.console.table import Column, Link, badge, table, text, when
from app.console.widgets.comments import comments
from app.console.widgets.format import local_time, plain
from app.console.widgets.layout import section
from app.console.widgets.view_chart import PREFIX
from app.sdk.chronos_client.errors import NotFound
from engine.core.english import counted
from engine.core.failure_text import failure_text
from engine.model.workflows.workflow import workflow_id
from pages.anomalies import feedback
from pages.anomalies.charts import (
    DETECTOR,
    anomaly_chart,
    detection_method,
    marked_view,
    scored_runs,
)
from pages.anomalies.evidence import Evidence, read_evidence
from pages.anomalies.panel_charts import hour_chart, level_chart, shows_level
from pages.anomalies.responses import SECTION, is_measured, response_buttons
from pages.anomalies.wording import anomaly_summary, anomaly_title, hour_sentence, usual_sentence
from pages.changes.changes import OTHER, read_changes, show_changes

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CAUSES_MAX: Final = 3


def show_linked_anomaly(console: Console, identity: str) -> None:
    """Show an anomaly that is not in the page's list."""
    try:
        anomaly = console.client.findings.read(identity)
    except ApiError as error:
        show_error(error)
        return
    show_anomaly(console, anomaly, read_evidence(console, [anomaly]))


def show_anomaly(console: Console, anomaly: types.Finding, evidence: Evidence) -> None:
    """Show an anomaly. Its runs, its detector and the field for a comment appear on request."""
    trend, runs = evidence.trends.get(anomaly["id"]), evidence.runs.get(anomaly["id"])
    chart = None
    if runs:
        chart = hour_chart(anomaly, runs["hours"])
    elif trend and shows_level(anomaly, trend):
        chart = level_chart(trend, _explore_link(trend), _edits(console, anomaly))
    heading = _heading(console, anomaly, trend, runs)
    panel(heading, chart, _causes(anomaly, runs) if runs else None, key="anomaly")
    if is_measured(anomaly) and not chart:
        anomaly_chart(console, anomaly)
    changes = None if runs else st.container()  # the hour is what sets those runs apart
    response_buttons(console, anomaly)
    if members := anomaly.get("members"):
        _members(console, anomaly, members)
    if st.query_params.get(SECTION) == "runs":
        _affected_runs(console, anomaly)
    if is_measured(anomaly) and DETECTOR in st.query_params:
        _detection(console, anomaly)
    if st.query_params.get(SECTION) == "comments" or _has_comments(console, anomaly):
        comments(console, f"finding/{anomaly['id']}", anomaly["namespace"])
    if changes is not None:
        with changes:  # last, because comparing runs can take seconds
            _changes(console, anomaly)


def _heading(
    console: Console,
    anomaly: types.Finding,
    trend: types.Trend | None,
    runs: types.AnomalyRuns | None,
) -> Element:
    first, last = (console.time_of(anomaly, at) for at in (anomaly["first_at"], anomaly["last_at"]))
    period = first if first == last else f"{first} to {last}"
    if runs:
        facts = [hour_sentence(anomaly, runs["hours"])]
    elif trend and shows_level(anomaly, trend):
        facts = [usual_sentence(trend) or anomaly["evidence"], f"times in {console.zone}"]
    elif anomaly_summary(anomaly, trend) == anomaly["evidence"]:
        facts = [period]
    else:
        facts = [anomaly["evidence"], period]
    state = "" if anomaly["state"] == "open" else feedback.state_label(anomaly)
    facts += (
        anomaly["namespace"],
        f"{state} by {anomaly['by']}" if state and anomaly["by"] else state,
        anomaly["note"],
    )
    caption = parts.toned(" · ".join(filter(None, facts)))
    return element("div", parts.answer(anomaly_title(anomaly, trend)), caption)


def _explore_link(trend: types.Trend) -> Link:
    view = {"kind": "series", "jobs": trend["job_id"], "measure": trend["measure"]}
    params = {PREFIX + name: value for name, value in view.items()}
    return Link("explore", params | {"since": trend["times"][0][:10]})


def _edits(console: Console, anomaly: types.Finding) -> list[tuple[datetime, str]]:
    """Return the local time and the name of the edit that is nearest to the anomaly, if any."""
    try:
        versions = console.client.jobs.list_versions(workflow_id(anomaly["job_id"]))["versions"]
    except ApiError:  # the job was imported or deleted, or the user may read only its runs
        return []
    began = datetime.fromisoformat(anomaly["first_at"])
    edits = [
        (local_time(version["created_at"], console.zone), f"version {version['version']}")
        for version in versions
        if version["version"] > 1
    ]
    return sorted(edits, key=lambda edit: abs(edit[0] - began))[:1]


def _causes(anomaly: types.Finding, affected: types.AnomalyRuns) -> Element | None:
    """Return the most common errors of a failing hour, each with a link to its latest run."""
    latest = {failure_text(run): run["execution_id"] for run in reversed(affected["runs"])}
    lines = [
        parts.line(
            counted(count, "run"),
            parts.code(text) or parts.toned("No error was recorded"),
            parts.link(Link("execution", {"id": latest[text]}), "Open the latest"),
            tone="warn",
        )
        for text, count in Counter(map(failure_text, affected["runs"])).most_common(CAUSES_MAX)
    ]
    if not anomaly["imported"]:
        advice = parts.link(Link("schedules", {"job": anomaly["job_id"]}), "Find a better time")
        text = parts.toned("Another start time may avoid these failures")
        lines.append(parts.line("Schedule", text, advice, tone="muted"))
    return parts.section("What failed", "", *lines) if lines else None


def _has_comments(console: Console, anomaly: types.Finding) -> bool:
    if not console.may("discussion:read", anomaly["namespace"]):
        return False
    try:
        return bool(console.client.comments.list(about=f"finding/{anomaly['id']}")["comments"])
    except NotFound:  # an anomaly that is only in the history takes no comments
        return False


def _changes(console: Console, anomaly: types.Finding) -> None:
    """Show what distinguishes the anomaly's run from an earlier one, if anything does."""
    run = anomaly["execution_id"]
    if anomaly["imported"] or not run:
        return
    try:
        is_of_interest = OTHER in st.query_params or read_changes(console, run)["changes"]
    except ApiError, Unreachable:  # the run's own page says why
        return
    if is_of_interest:
        show_changes(console, {"id": run, "job_id": anomaly["job_id"]})


def _detection(console: Console, anomaly: types.Finding) -> None:
    until, metric = marked_view(console, anomaly)[0].period.until, anomaly.get("metric", "")
    with section("Detection method", key="detection"):
        if data := scored_runs(console, anomaly["job_id"], anomaly["detector"], metric, until):
            detection_method(console, data, until)


def _members(console: Console, group: types.Finding, members: list[types.AnomalyMember]) -> None:
    st.caption(
        f"The listed runs are those of {plain(group['job_name'])}. Responses apply to all jobs."
    )
    columns: list[Column[types.AnomalyMember]] = [
        Column("Job", lambda row: text(row["job_name"], Link("anomalies", {"finding": row["id"]}))),
        Column("State", lambda row: badge(row["state"], "gray")),
        Column("Evidence", itemgetter("evidence"), style="prose"),
    ]
    table(
        console,
        members,
        columns,
        key="members",
        noun="anomaly",
        identify=itemgetter("id", "job_name"),
        filters=group["id"],
        page_size=10,
    )


def _affected_runs(console: Console, anomaly: types.Finding) -> None:
    affected = console.client.findings.list_anomaly_runs(anomaly["id"])
    runs, total = affected["runs"], affected["total"]
    label = counted(total, "failed run" if anomaly["signal"] == "failures" else "run")
    with section(label, key="affected_runs"):
        zone = console.zone_of(anomaly)
        columns: list[Column[types.AnomalyRun]] = [
            Column(
                "Scheduled",
                lambda run: when(
                    run["scheduled_time"], zone, Link("execution", {"id": run["execution_id"]})
                ),
            ),
            Column("Status", lambda run: badge(run["status"])),
            Column(
                "Duration",
                lambda run: milliseconds(run["duration_ms"]),
                order=itemgetter("duration_ms"),
                style="number",
            ),
            Column("Error", failure_text, style="prose"),
        ]
        identify = itemgetter("execution_id", "scheduled_time")
        table(
            console,
            runs,
            columns,
            key="affected",
            noun="run",
            identify=identify,
            filters=anomaly["id"],
            page_size=10,
        )
        if total > len(runs):
            st.caption(f"The latest {len(runs):,} are shown.")

"""One anomaly: its sentence, its chart, what changed at that time, and its runs."""

from __future__ import annotations

from collections.abc import Mapping
from operator import itemgetter
from typing import TYPE_CHECKING

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import ApiError, Unreachable
from app.console.panel import element, panel, parts
from app.console.session import Console, show_error
from app.console.table import Column, Link, badge, table, text, when
from app.console.widgets.comments import comments
from app.console.widgets.format import plain
from engine.core.english import counted
from engine.core.failure_text import failure_text
from pages.anomalies import feedback
from pages.anomalies.charts import DETECTOR, anomaly_chart, detection_method, scored_runs
from pages.anomalies.responses import response_buttons
from pages.anomalies.wording import anomaly_summary, anomaly_title, usual_sentence
from pages.changes.changes import OTHER, read_changes, show_changes
from pages.explore.trend_tiles import read_anomaly_trends

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def show_anomaly(
    console: Console, identity: str, trends: Mapping[str, types.Trend] | None = None
) -> None:
    """Show an anomaly. `trends` are those of the list, if the anomaly is in it."""
    try:
        anomaly = console.client.findings.read(identity)
    except ApiError as error:
        show_error(error)
        return
    trends = read_anomaly_trends(console, [identity]) if trends is None else trends
    _heading(console, anomaly, trends.get(identity))
    is_measured = anomaly["signal"] != "table"  # a change of columns has nothing to chart
    spec = anomaly_chart(console, anomaly, trends.get(identity)) if is_measured else None
    changes = st.container()
    response_buttons(console, anomaly, spec)
    if members := anomaly.get("members"):
        _members(console, anomaly, members)
    _affected_runs(console, anomaly)
    if spec:
        _detection(console, anomaly, spec.period.until)
    comments(console, f"finding/{identity}", anomaly["namespace"])
    with changes:  # last, because comparing runs can take seconds
        _changes(console, anomaly)


def _heading(console: Console, anomaly: types.Finding, trend: types.Trend | None) -> None:
    first, last = (console.time_of(anomaly, at) for at in (anomaly["first_at"], anomaly["last_at"]))
    period = first if first == last else f"{first} to {last}"
    has_own_words = anomaly_summary(anomaly, trend) != anomaly["evidence"]
    state = "" if anomaly["state"] == "open" else feedback.state_label(anomaly)
    facts = (
        (usual_sentence(trend) or anomaly["evidence"]) if has_own_words else "",
        "" if anomaly["detector"] == "failing_hour" else period,  # its evidence has the dates
        anomaly["namespace"],
        f"{state} by {anomaly['by']}" if state and anomaly["by"] else state,
        anomaly["note"],
    )
    caption = parts.toned(" · ".join(filter(None, facts)))
    panel(element("div", parts.answer(anomaly_title(anomaly, trend)), caption), key="anomaly")


def _changes(console: Console, anomaly: types.Finding) -> None:
    """Show what distinguishes the anomaly's run from an earlier one, if anything does."""
    run = anomaly["execution_id"]
    if anomaly["imported"] or not run:
        return
    try:
        is_of_interest = OTHER in st.query_params or read_changes(console, run)["changes"]
    except (ApiError, Unreachable):  # the run's own page says why
        return
    if is_of_interest:
        show_changes(console, {"id": run, "job_id": anomaly["job_id"]})


def _detection(console: Console, anomaly: types.Finding, until: str | None) -> None:
    is_linked = DETECTOR in st.query_params
    box = st.expander(
        "Detection method", is_linked, key=f"detectors_{is_linked}", on_change="rerun"
    )
    if box.open:  # only then are the runs scored
        with box:
            metric = anomaly.get("metric", "")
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
    """List the runs that an anomaly is about, unless a button already leads to the only one."""
    affected = console.client.findings.list_anomaly_runs(anomaly["id"])
    runs, total = affected["runs"], affected["total"]
    if total < 2:
        return
    label = counted(total, "failed run" if anomaly["signal"] == "failures" else "run")
    with st.expander(f"Show the {label}", key=f"runs_{anomaly['id']}"):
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

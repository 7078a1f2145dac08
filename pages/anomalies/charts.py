"""Charts of a job's runs as a detector judges them, and the choice of the detector."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import streamlit as st

from analytics.charts import figures
from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.table import (
    Column,
    Link,
    badge,
    table,
    when,
)
from app.console.widgets import descriptions
from app.console.widgets.explore import explore, explore_runs
from app.console.widgets.format import plain
from pages.anomalies import hours

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DETECTOR = "detector"
"""The URL parameter that names the detector."""
LONG_CHART_RUNS = 1_500
"""The runs to chart when an anomaly began long ago, so that the time before it is visible."""
LEVEL_LEGEND = (
    "Each point is the mean of an hour's runs. The grey band is the expected range of their level"
)


def _chart_detector(finding: types.Finding) -> str:
    """Return the detector whose chart shows an anomaly.

    An anomaly that several jobs share is charted for the first of them.
    """
    found_by = finding["detector"]
    return {"shared_failure": "failure_spike", "shared_gap": "cadence"}.get(found_by, found_by)


def detector_chart(
    console: Console, job_id: str, finding: types.Finding | None = None
) -> types.Anomalies | None:
    """Chart a job's runs with the URL's detector, or else the anomaly's, and return the data."""
    name = st.query_params.get(DETECTOR) or (_chart_detector(finding) if finding else None)
    is_old = finding is not None and finding["state"] == "resolved"
    is_long = is_old or name in ("lasting_change", "failing_hour")
    try:
        data = console.client.jobs.anomalies(
            job_id,
            detector=name,
            runs=LONG_CHART_RUNS if is_long else None,
            metric=(finding and finding.get("metric")) or None,
        )
    except ApiError as error:
        show_error(error)
        return None
    if not data["enough"]:
        count = len(data["runs"])
        reason = (
            f"it needs {data['least']} runs, there are {count}"
            if count < data["least"]
            else f"{count} runs do not yet give an expected range"
        )
        st.caption(f"Not enough data: {reason}.")
    elif data["detector"] == "failing_hour":
        zone = data.get("timezone") or "UTC"
        hours_chart(hours.count_by_hour(data["runs"], zone), zone)
    else:
        # The verdict counts all charted runs, which would seem to contradict an anomaly's claim.
        words = "" if finding else f" :gray[{data['verdict']['words']}]"
        st.markdown(_badge(data["verdict"]) + words)
        _runs_chart(console, data)
    return data


def hours_chart(by_hour: list[types.HourFailures], zone: str) -> None:
    """Chart failures by hour in the job's time zone, which the anomaly's evidence also uses."""
    if rates := {hour["hour"]: hour["failed"] / hour["runs"] for hour in by_hour}:
        explore(hours.failures_figure(rates), key="hours", alt=hours.describe_failures(rates, zone))
        st.caption(f"Failures by hour of the day · times in {zone}")


def _runs_chart(console: Console, data: types.Anomalies) -> None:
    zone, title = console.zone_of(data), _detector_titles(data)[data["detector"]]
    is_level = data["detector"] == "lasting_change"
    if is_level:
        data = _with_durations(data)
    figure = figures.runs_with_expected_range(data, zone)
    if data["unit"] == "share":
        figure["layout"]["yaxis"] |= {"tickformat": ".0%", "title": {"text": "failure rate"}}
    explore_runs(
        console,
        figure,
        partial(_runs, console, data, zone),
        key=f"judged_{data['job_id']}_{data['detector']}",
        alt=descriptions.anomaly_chart(data, title, zone),
    )
    versions = ", and a dashed line marks a new job version" if data["deploys"] else ""
    legend = LEVEL_LEGEND if is_level else "The grey band is the expected range"
    st.caption(f"{legend}{versions} · {console.times_of(data)}")


def _with_durations(data: types.Anomalies) -> types.Anomalies:
    """Return the result of the slowdown detector, whose values are levels, with real values."""
    runs = [
        run | {"level": run["value"], "value": _measured(run)} if run["value"] is not None else run
        for run in data["runs"]
    ]
    return {**data, "runs": runs}


def _measured(run: Mapping[str, Any]) -> float | None:
    # Nodes of earlier releases return only the later of these fields.
    value: float | None = run.get("measured", run.get("duration_ms", run["value"]))
    return value


def _runs(console: Console, data: types.Anomalies, zone: str, ids: list[str]) -> None:
    """Show a table of the runs that were selected in the chart."""
    columns: list[Column[Mapping[str, Any]]] = [
        Column(
            "Scheduled",
            lambda run: when(
                run["scheduled_time"], zone, Link("execution", {"id": run["execution_id"]})
            ),
            order=itemgetter("scheduled_time"),
        ),
        Column(
            "Value" if data["unit"] == "number" else f"Value ({data['unit']})",
            lambda run: None if run["value"] is None else f"{round(run['value'], 2):,}",
            order=itemgetter("value"),
            style="number",
        ),
        Column("Verdict", lambda run: badge("unusual", "red") if run["flagged"] else "as usual"),
    ]
    table(
        console,
        [run for run in data["runs"] if run["execution_id"] in ids],
        columns,
        key="selected_runs",
        noun="run",
        identify=itemgetter("execution_id", "scheduled_time"),
        filters=ids,
        page_size=10,
    )


def _detector_titles(data: types.Anomalies) -> dict[str, str]:
    titles = {detector["name"]: detector["title"] for detector in data["detectors"]}
    return titles if data.get("metric") else titles | {"lasting_change": "Slowdown or speedup"}


def detector_choice(data: types.Anomalies, *, expanded: bool = False) -> None:
    """Show the detector selector, whose value is stored in the URL, and its explanation."""
    titles = _detector_titles(data)
    key = f"detector_{data['job_id']}"
    st.session_state[key] = data["detector"]
    with st.expander("Detection method", expanded, key=f"detectors_{expanded}"):
        st.selectbox(
            "Detector",
            list(titles),
            format_func=lambda name: titles[name],
            key=key,
            on_change=lambda: st.query_params.update({DETECTOR: st.session_state[key]}),
            width=320,
        )
        explanations = {detector["name"]: detector["explanation"] for detector in data["detectors"]}
        st.markdown(plain(explanations[data["detector"]]))


def _badge(verdict: types.Verdict) -> str:
    if verdict["latest"]:
        return ":red-badge[:material/warning: latest run unusual]"
    return ":green-badge[:material/check: latest run as usual]"

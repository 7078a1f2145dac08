"""Shows the chart of an anomaly, and how a detector of the user's choice rates a job's runs."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec
import streamlit as st

from analytics.charts.model_charts import detector_chart
from analytics.charts.plot import DOTS
from analytics.reports.document import Annotation
from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import display_now, plain, status_badge
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import PeriodView, show_chart, view_chart
from engine.model.run_view import RunView, measure_named
from pages.anomalies.anomaly_view import anomaly_view, failures_by_hour

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DETECTOR = "detector"
"""The URL parameter that names the detector."""
RUNS_SAMPLED = 15
"""The number of runs that show how often a job runs."""
_SINGLE_JOB_DETECTORS = {"shared_failure": "failure_spike", "shared_gap": "cadence"}


def scored_runs(
    console: Console, job: str, detector: str = "", metric: str = "", until: str | None = None
) -> types.Anomalies | None:
    """Return a job's latest runs as the URL's detector scores them, or else the given one."""
    name = st.query_params.get(DETECTOR) or _SINGLE_JOB_DETECTORS.get(detector, detector)
    try:
        return console.client.jobs.anomalies(
            job, detector=name or None, metric=metric or None, until=until
        )
    except ApiError as error:
        show_error(error)
        return None


def marked_view(console: Console, anomaly: types.Finding) -> tuple[PeriodView, Annotation]:
    """Return the view of an anomaly and the time around it, and the anomaly's mark in that view."""
    times, ended_at = [], None
    with suppress(ApiError):  # retention may have deleted the runs
        runs = console.client.executions.list(job_id=anomaly["job_id"], limit=RUNS_SAMPLED).first()
        times = sorted(run["scheduled_time"] for run in runs["executions"])
        ended_at = console.client.executions.read(anomaly["execution_id"]).get("completed_at")
    return anomaly_view(anomaly, times, display_now(), console.zone_of(anomaly), ended_at)


def anomaly_chart(console: Console, anomaly: types.Finding) -> None:
    """Show an anomaly, the time around it and what was expected, as a full chart."""
    spec, mark = marked_view(console, anomaly)
    try:
        drawn: types.RunChart = spec.request(console, "chart")
    except ApiError as error:  # the user can still respond to the anomaly
        show_error(error)
        return
    if spec.view.kind == "series":
        _mark_only(drawn["chart"], mark)
    with st.container(gap="xsmall"):
        gesture = show_chart(console, spec, drawn, key=f"anomaly_{anomaly['id']}", height=320)
    if gesture:
        console.go("explore", **gesture.spec.params(console, gesture.selection))


def _mark_only(chart: dict[str, Any], anomaly: Annotation) -> None:
    """Make an anomaly the only one that a chart marks. Its incidents and edits stay."""
    events = [mark for mark in chart.get("annotations", ()) if mark["kind"] != "anomaly"]
    if chart.pop("marks_only", False):  # only this anomaly concerns all of the jobs
        events = [mark | {"end": mark["start"]} for mark in events]
    chart["annotations"] = [msgspec.to_builtins(anomaly), *events]


def detection_method(console: Console, data: types.Anomalies, until: str | None = None) -> None:
    """Show the detector selector, whose value is stored in the URL, and the detector's chart.

    The runs in `data` end at `until`, or else are the latest ones.
    """
    detectors = {detector["name"]: detector for detector in data["detectors"]}
    titles = {name: detector["title"] for name, detector in detectors.items()}
    if not data.get("metric"):
        titles["lasting_change"] = "Slowdown or speedup"
    key = f"detector_{data['job_id']}"
    st.session_state[key] = data["detector"]
    st.selectbox(
        "Detector",
        list(titles),
        format_func=lambda name: titles[name],
        key=key,
        on_change=lambda: st.query_params.update({DETECTOR: st.session_state[key]}),
        width=320,
    )
    st.markdown(plain(detectors[data["detector"]]["explanation"]))
    if data["enough"]:
        _scores(console, data, titles[data["detector"]], until or "")
    elif (count := len(data["runs"])) < data["least"]:
        st.caption(f"Not enough data: it needs {data['least']} runs, there are {count}.")
    else:
        st.caption(f"Not enough data: {count} runs do not yet give an expected range.")


def _scores(console: Console, data: types.Anomalies, title: str, until: str) -> None:
    since, zone = data["runs"][0]["scheduled_time"], console.zone_of(data)
    if data["detector"] == "failing_hour":
        period = TimeRange.parse(since, until, zone=data.get("timezone") or "UTC")
        view_chart(console, PeriodView(failures_by_hour(data["job_id"]), period), key="hours")
        return
    st.markdown(f"{'' if until else _badge(data)} :gray[{data['verdict']['words']}]")
    chart, runs = detector_chart(data, title, zone)
    point = draw_chart(chart, key=f"scores_{data['job_id']}_{title}", height=320, is_clickable=True)
    layer, index, position = point.get("customdata") or ("", 0, 0)
    if layer == DOTS:
        console.go("execution", id=runs[index][position]["execution_id"])
    dot = "the mean of an hour's runs" if "level" in chart.series else "a run"
    unit = f" · unit: {plain(data['unit'])}" if chart.unit == "exact" else ""
    st.caption(f"Each dot is {dot}. Click it to open the run{unit} · times in {zone}")
    view = RunView(jobs=[data["job_id"]], measure=measure_named(data.get("metric", "")))
    spec = PeriodView(view, TimeRange.parse(since, until, zone=zone))
    console.link("Explore these runs", "explore", **spec.params(console))


def _badge(data: types.Anomalies) -> str:
    if data["verdict"]["latest"]:
        return status_badge("latest run unusual", "red")
    return status_badge("latest run as usual", "green")

"""Charts of a job's metrics, CPU time and peak memory."""

from __future__ import annotations

from datetime import datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import msgspec
import streamlit as st

from analytics.charts.clock import chart_clock_for
from analytics.charts.plot import plot
from analytics.charts.units import metric_title
from analytics.reports.document import Chart, Unit
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import clicked_point
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from app.console.widgets.run_filter import links_row
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import ChartSpec, view_chart
from engine.core.clock import from_datetime, rfc3339
from engine.model.run_view import RunView, measure_named
from engine.timing.periods import Covers, Dates

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHARTS_MAX: Final = 6
"""With more metrics than this, the user chooses which ones are charted."""
VALUES_MAX: Final = 500
HEIGHT_PX: Final = 220
_UNITS: Final[dict[str, Unit]] = {"s": "ms", "ms": "ms", "bytes": "bytes"}


def metric_charts(console: Console, job: types.Job, period: TimeRange) -> None:
    """Chart each of a job's metrics over a period. A job without any shows nothing."""
    try:
        listed = console.client.jobs.list_metrics(
            job["id"], since=period.since, until=period.until, runs=VALUES_MAX
        )
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return
    metrics = {metric["name"]: metric for metric in listed["metrics"]}
    names = [*metrics]
    if not names:
        return
    is_dated = any(_is_dated(job, metric) for metric in metrics.values())
    label = period.label(period.zone)
    with card(
        "Metrics", f"of the runs that ended: {label}" if is_dated else label, key="job_metrics"
    ):
        if len(names) > CHARTS_MAX:
            names = st.multiselect(
                "Metrics",
                names,
                names[:CHARTS_MAX],
                format_func=metric_title,
                key=f"job_metrics_{job['id']}",
                label_visibility="collapsed",
            )
        for first in range(0, len(names), 2):
            for column, name in zip(st.columns(min(2, len(names))), names[first:], strict=False):
                with column:
                    _metric_chart(console, job, metrics[name], period)


def _is_dated(job: types.Job, metric: types.MetricSummary) -> bool:
    """Return whether a metric is charted by period or fire time, not by when its runs ended."""
    is_complete = len(metric["latest"]) == metric["count"]
    has_repeats = any(value.get("is_repeat") for value in metric["latest"])
    return bool(job.get("covers")) or (has_repeats and is_complete)


def _metric_chart(
    console: Console, job: types.Job, metric: types.MetricSummary, period: TimeRange
) -> None:
    name, values = metric["name"], metric["latest"]
    spec = ChartSpec(RunView(jobs=[job["id"]], measure=measure_named(name)), period)
    if not _is_dated(job, metric):
        view_chart(console, spec, key=f"job_metric_{name}", height=HEIGHT_PX)
        return
    chart, runs = current_values_chart(job, metric, period.zone)
    scope = f"latest success of each {_step(job)}"
    scope += "" if len(values) == metric["count"] else f" · the last {len(values):,}"
    st.markdown(f"**{plain(chart.title)}** &nbsp; :gray[{scope}]")
    figure = plot(chart, HEIGHT_PX)
    figure["data"][0]["customdata"] = [[run] for run in runs]
    alt = descriptions.report_chart(msgspec.to_builtins(chart))
    if point := clicked_point(figure, key=f"job_metric_{name}", alt=alt):
        console.go("execution", id=point["customdata"][0])
    with links_row():
        console.link("Explore", "explore", **spec.params(console))


def _step(job: types.Job) -> str:
    covers = job.get("covers")
    return Covers(covers).unit if covers else "fire time"


def current_values_chart(
    job: types.Job, metric: types.MetricSummary, zone: str
) -> tuple[Chart, list[str]]:
    """Return a chart with one value for each period or fire time, and the run of each value."""
    values, step = metric["latest"][::-1], _step(job)
    if step in ("hour", "fire time"):
        dates = Dates(Covers.PREVIOUS_HOUR if step == "hour" else None, job["timezone"])
        times = [_start_of(dates, value["scheduled_time"]) for value in values]
        labels = [*map(chart_clock_for(times, zone).position, times)]
    else:
        labels = [value["date"] for value in values]
    current = dict(zip(labels, values, strict=True))
    title, factor = metric_title(metric["name"]), 1000 if metric["unit"] == "s" else 1
    chart = Chart(
        title=title,
        shape="line",
        unit=_UNITS.get(metric["unit"], "exact"),
        axis="time",
        labels=(*current,),
        series={title: tuple(factor * value["value"] for value in current.values())},
        tones=("calm",),
    )
    return chart, [value["execution_id"] for value in current.values()]


def _start_of(dates: Dates, fire_time: str) -> str:
    """Return the start of the period that a fire time covers, or else the fire time itself."""
    period = dates.period_of(from_datetime(datetime.fromisoformat(fire_time)))
    return rfc3339(period.start_us) if period else fire_time

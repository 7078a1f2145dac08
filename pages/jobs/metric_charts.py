"""Charts of a job's metrics, CPU time and peak memory."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts import figures
from analytics.charts.units import format_metric, metric_title
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.explore import clicked_point
from app.console.widgets.format import plain
from app.console.widgets.layout import card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHARTS_MAX: Final = 6
"""With more metrics than this, the user chooses which ones are charted."""


def metric_charts(
    console: Console, job: types.Job, runs: int, since: str | None = None, until: str | None = None
) -> None:
    """Chart each metric over a job's latest successful runs. A job without any shows nothing."""
    try:
        listed = console.client.jobs.list_metrics(job["id"], runs=runs, since=since, until=until)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return
    metrics = {metric["name"]: metric for metric in listed["metrics"]}
    if not metrics:
        return
    with card("Metrics", f"successful runs · {console.times_of(job)}", key="job_metrics"):
        names = list(metrics)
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
                    _chart(console, metrics[name], console.zone_of(job))


def _chart(console: Console, metric: types.MetricSummary, zone: str) -> None:
    title = metric_title(metric["name"])
    latest, median, lowest, highest = (
        format_metric(value, metric["unit"])
        for value in (metric["latest"][0]["value"], metric["p50"], metric["min"], metric["max"])
    )
    st.markdown(f"{plain(title)} **{latest}** :gray[median {median}]")
    alt = f"{title} of the latest runs: last {latest}, median {median}, from {lowest} to {highest}."
    figure = figures.metric_values(metric, zone)
    if point := clicked_point(figure, key=f"job_metric_{metric['name']}", alt=alt):
        console.go("execution", id=point["customdata"][0])

"""Charts of a job's metrics, CPU time and peak memory."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import metric_title
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.layout import card
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import ChartSpec, view_chart
from engine.model.run_view import RunView, measure_named

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHARTS_MAX: Final = 6
"""With more metrics than this, the user chooses which ones are charted."""


def metric_charts(console: Console, job: types.Job, period: TimeRange) -> None:
    """Chart each of a job's metrics over a period. A job without any shows nothing."""
    try:
        listed = console.client.jobs.list_metrics(job["id"], since=period.since, until=period.until)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return
    names = [metric["name"] for metric in listed["metrics"]]
    if not names:
        return
    with card("Metrics", period.label(period.zone), key="job_metrics"):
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
                    view = RunView(jobs=[job["id"]], measure=measure_named(name))
                    view_chart(
                        console, ChartSpec(view, period), key=f"job_metric_{name}", height=220
                    )

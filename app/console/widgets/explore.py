"""Interactive Plotly charts that support zooming, saving as an image and selecting runs."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec

from analytics.charts.parts import Figure, Json
from analytics.charts.plot import parse_day_labels, plot
from analytics.reports.document import Chart
from app.console.chart import plotly_figure
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.run_filter import RunFilter


def explore(figure: Figure, *, key: str, alt: str) -> None:
    """Show an interactive Plotly figure."""
    plotly_figure(figure, key=key, alt=alt)


def draw_chart(chart: Chart, *, key: str, height: int = 280) -> None:
    """Show a chart, with its description for screen readers."""
    explore(plot(chart, height), key=key, alt=descriptions.report_chart(msgspec.to_builtins(chart)))


def clicked_point(figure: Figure, *, key: str, alt: str) -> dict[str, Any]:
    """Show a figure, and return the bar or point that the user clicked, or an empty dict."""
    return plotly_figure(figure, key=key, alt=alt, reports=["point"]).get("point", {})


def explore_days(
    console: Console, chart: Json, runs: RunFilter, *, key: str, height: int = 260
) -> None:
    """Show a report's chart. If its labels are days, a click opens the runs of that day."""
    figure, alt = plot(msgspec.convert(chart, Chart), height), descriptions.report_chart(chart)
    if not parse_day_labels(chart["labels"]):
        explore(figure, key=key, alt=alt)
    elif point := clicked_point(figure, key=key, alt=alt):
        is_failures = [*chart["series"]][point["curve_number"]].lower() == "failed"
        shown = replace(runs, status="failed") if is_failures else runs
        console.go("executions", **shown.on_day(point["x"][:10]).params)

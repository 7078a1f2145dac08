"""Interactive Plotly charts that support zooming, saving as an image and selecting runs."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from analytics.charts.plot import parse_day_labels, plot
from analytics.reports.document import Chart
from app.console.chart import plotly_figure
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.run_filter import RunFilter


def draw_chart(
    chart: Chart, *, key: str, height: int = 280, is_clickable: bool = False
) -> dict[str, Any]:
    """Show a chart. Return the bar or point that the user clicked, or an empty dict."""
    figure, alt = plot(chart, height), descriptions.report_chart(chart)
    event = plotly_figure(figure, key=key, alt=alt, reports=["point"] if is_clickable else [])
    return event.get("point", {})


def explore_days(console: Console, chart: Chart, runs: RunFilter, *, key: str, height: int) -> None:
    """Show a report's chart. If its labels are days, a click opens the runs of that day."""
    has_days = bool(parse_day_labels(chart.labels))
    if point := draw_chart(chart, key=key, height=height, is_clickable=has_days):
        is_failures = [*chart.series][point["curve_number"]].lower() == "failed"
        shown = replace(runs, status="failed") if is_failures else runs
        console.go("executions", **shown.on_day(point["x"][:10]).params)

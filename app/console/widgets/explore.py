"""Interactive Plotly charts that support zooming, saving as an image and selecting runs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

import msgspec
import streamlit as st

from analytics.charts.parts import CONFIG, Figure, Json
from analytics.charts.plot import parse_day_labels, plot
from analytics.reports.document import Chart
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.run_filter import RunFilter

USAGE_HINT: Final = (
    "Click a run to open it, or drag over a range to list its runs. Zoom and save with the "
    "buttons above."
)


def explore(figure: Figure, *, key: str, alt: str) -> None:
    """Show an interactive Plotly figure."""
    st.plotly_chart(figure, key=key, alt=alt, config=CONFIG)


def clicked_point(figure: Figure, *, key: str, alt: str) -> dict[str, Any]:
    """Show a figure, and return the bar or point that the user clicked, or an empty dict."""
    event: Any = st.plotly_chart(
        figure, key=key, alt=alt, config=CONFIG, on_select="rerun", selection_mode="points"
    )
    return dict(next(iter(event["selection"]["points"]), {}))


def explore_days(console: Console, chart: Json, runs: RunFilter, *, key: str) -> None:
    """Show a report's chart. If its labels are days, a click opens the runs of that day."""
    figure, alt = plot(msgspec.convert(chart, Chart)), descriptions.report_chart(chart)
    if not parse_day_labels(chart["labels"]):
        explore(figure, key=key, alt=alt)
    elif point := clicked_point(figure, key=key, alt=alt):
        is_failures = [*chart["series"]][point["curve_number"]].lower() == "failed"
        shown = replace(runs, status="failed") if is_failures else runs
        console.go("executions", **shown.on_day(point["x"][:10]).params)


def explore_runs(
    console: Console,
    figure: Figure,
    show_runs: Callable[[list[str]], None],
    *,
    key: str,
    alt: str,
) -> None:
    """Show a chart of runs. Clicking a run opens it, and selecting a range lists its runs.

    Args:
        console: the context of the current page run.
        figure: a figure whose points carry run IDs.
        show_runs: shows the table of the runs with the selected IDs.
        key: the Streamlit key of the chart.
        alt: a description of the chart for screen readers.
    """
    event: Any = st.plotly_chart(
        figure, key=key, alt=alt, config=CONFIG, on_select="rerun", selection_mode=["points", "box"]
    )
    chosen = event["selection"]
    ids = [point["customdata"][0] for point in chosen["points"] if point.get("customdata")]
    if not ids:
        st.caption(USAGE_HINT)
    elif chosen.get("box"):
        show_runs(ids)
    else:
        console.go("execution", id=ids[0])

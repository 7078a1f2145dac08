"""Pure building blocks for Plotly figures: traces, axes and layouts."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from html import escape
from typing import Any, Final

from analytics.charts.colors import GRID

Figure = dict[str, Any]
Json = Mapping[str, Any]

CONFIG: Final[Figure] = {
    "displaylogo": False,
    "showSendToCloud": False,  # a plotly.js button that uploads the chart
    "plotlyServerURL": "",
    "modeBarButtonsToRemove": ["lasso2d", "autoScale2d"],
    "toImageButtonOptions": {"format": "png", "scale": 2, "filename": "chronos"},
}
"""Plotly configuration shared by all figures."""
LEGEND: Final = {
    "orientation": "h",
    "y": 1.02,
    "yanchor": "bottom",
    "x": 0,
    "traceorder": "normal",
}
DAY_MS: Final = 86_400_000
MAX_DAYS_WITH_DAILY_TICKS: Final = 5
"""Time spans of up to this many days get one tick per day. Plotly picks ticks for longer spans."""
DATE_AXIS: Final[Figure] = {
    "type": "date",
    "tickangle": 0,
    "tickformatstops": [
        {"dtickrange": [None, 59_999], "value": "%H:%M:%S\n%-d %b"},
        {"dtickrange": [60_000, DAY_MS - 1], "value": "%H:%M\n%-d %b"},
        {"dtickrange": [DAY_MS, 27 * DAY_MS], "value": "%-d %b"},
        {"dtickrange": ["M1", None], "value": "%b %Y"},
    ],
}
"""A time axis with ticks such as "4 Nov". Below a time, the day appears only where it changes."""


def escape_for_plotly(text: str) -> str:
    """Escape user-supplied text so that Plotly does not interpret tags and links in it."""
    return escape(text, quote=False)


def layout(height: int) -> Figure:
    """Return the base layout for all figures. Fonts and text color come from the page."""
    axis: Figure = {"gridcolor": GRID, "zeroline": False, "automargin": True}
    return {
        "height": height,
        "margin": {"l": 8, "r": 8, "t": 8, "b": 8},
        "legend": LEGEND,
        "hoverlabel": {"align": "left"},
        "selectdirection": "h",
        "xaxis": dict(axis),
        "yaxis": dict(axis),
    }


def category_figure(traces: list[Figure], *, height: int) -> Figure:
    """Build a figure with a categorical x-axis and one combined tooltip per category."""
    frame: dict[str, Any] = layout(height) | {"hovermode": "x unified", "bargap": 0.3}
    frame["xaxis"] |= {"type": "category", "showgrid": False, "showspikes": False}
    frame["yaxis"] |= {"rangemode": "tozero", "nticks": 6}
    return {"data": traces, "layout": frame}


def day_axis(first: date, last: date) -> Figure:
    """Return axis settings for whole days. Over a few days, Plotly would otherwise mark hours."""
    axis = DATE_AXIS | {"hoverformat": "%a %-d %b %Y"}
    return axis | ({"dtick": DAY_MS} if (last - first).days < MAX_DAYS_WITH_DAILY_TICKS else {})


def count_axis(most: float) -> Figure:
    """Return axis settings for counts, which prevent fractional ticks."""
    return {"tickformat": ",d"} | ({"dtick": 1} if most < 5 else {})


def curve(x: Iterable[str], y: Iterable[float | None], color: str) -> Figure:
    """Build a line trace without a tooltip or legend entry."""
    line = {"color": color, "width": 1.5}
    shape = {"type": "scatter", "mode": "lines", "x": list(x), "y": list(y), "line": line}
    return shape | {"hoverinfo": "skip", "showlegend": False}


def band(
    x: Sequence[str], low: Sequence[float | None], high: Sequence[float | None], color: str
) -> list[Figure]:
    """Build a shaded band from two invisible lines and the area between them."""
    edge = curve(x, (), color) | {"line": {"width": 0}}
    return [
        edge | {"y": list(low)},
        edge | {"y": list(high), "fill": "tonexty", "fillcolor": color},
    ]

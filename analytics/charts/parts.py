"""Pure building blocks for Plotly figures: traces, axes and layouts."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from html import escape
from typing import Any, Final

from analytics.charts.clock import ChartClock
from analytics.charts.colors import GRID, SUCCESS_OPACITY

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
_MUTED_SERIES: Final = ("success", "usual")
"""Series that are drawn semi-transparent, so that the others stand out."""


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


def time_figure(traces: list[Figure], clock: ChartClock, unit: str, *, height: int) -> Figure:
    """Build a figure whose x-axis is time."""
    frame = layout(height)
    frame["xaxis"]["type"] = "date"
    for axis, title in (("xaxis", clock.title), ("yaxis", unit)):
        if title:  # even an empty title takes up space
            frame[axis]["title"] = {"text": title}
    return {"data": traces, "layout": frame}


def category_figure(traces: list[Figure], *, height: int) -> Figure:
    """Build a figure with a categorical x-axis and one combined tooltip per category."""
    frame = layout(height) | {"hovermode": "x unified", "bargap": 0.3}
    frame["xaxis"] |= {"type": "category", "showgrid": False, "showspikes": False}
    frame["yaxis"]["rangemode"] = "tozero"
    return {"data": traces, "layout": frame}


def day_axis(first: date, last: date) -> Figure:
    """Return axis settings for whole days. Over a few days, Plotly would otherwise mark hours."""
    axis: Figure = {"type": "date", "hoverformat": "%a %-d %b %Y"}
    return axis | ({"dtick": DAY_MS} if (last - first).days < MAX_DAYS_WITH_DAILY_TICKS else {})


def count_axis(most: float) -> Figure:
    """Return axis settings for counts, which prevent fractional ticks."""
    return {"tickformat": ",d"} | ({"dtick": 1} if most < 5 else {})


def run_markers(
    name: str,
    x: list[str],
    y: list[float],
    *,
    color: str,
    ids: list[str],
    words: list[str],
    size: int = 6,
) -> Figure:
    """Build a scatter trace of selectable runs. Each marker carries its execution ID."""
    return {
        "type": "scatter",
        "mode": "markers",
        "name": name,
        "x": x,
        "y": y,
        "marker": {
            "color": color,
            "size": size,
            "opacity": SUCCESS_OPACITY if name in _MUTED_SERIES else 1,
        },
        "customdata": [[execution_id] for execution_id in ids],
        "text": words,
        "hovertemplate": "%{text}<extra></extra>",
    }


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


def rule(*, x: str | None = None, y: float | None = None, color: str) -> Figure:
    """Build a dashed line across a chart: vertical at time `x`, or horizontal at value `y`."""
    line: Figure = {"type": "line", "line": {"color": color, "width": 1, "dash": "dash"}}
    if x is not None:
        return line | {"x0": x, "x1": x, "yref": "paper", "y0": 0, "y1": 1}
    return line | {"y0": y, "y1": y, "xref": "paper", "x0": 0, "x1": 1}

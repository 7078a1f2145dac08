"""Draws a chart as a Plotly figure, for the console and for HTML reports.

Each point's `customdata` says what it stands for: its layer, and its indexes in the chart.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import date, datetime, timedelta
from math import inf
from textwrap import shorten, wrap
from typing import Final

from analytics.charts.colors import ANNOTATION_COLOR, BAND_OPACITY, GREY, STATUS_COLOR, translucent
from analytics.charts.parts import (
    DATE_AXIS,
    Figure,
    band,
    category_figure,
    count_axis,
    day_axis,
    escape_for_plotly,
)
from analytics.charts.units import axis_unit, format_cell
from analytics.reports.document import Annotation, Chart

SERIES, DOTS, ANNOTATIONS = "series", "dots", "annotations"
MARKERS_MAX: Final = 60
EXPECTED_MARGIN: Final = 0.03
"""The share of the time axis by which an expected range extends beyond its anomaly."""
SHADED_SHARE_MAX: Final = 0.9
CELL_SIZE: Final = 0.88
TICK_LENGTH_MAX: Final = 32
NAMES_MAX: Final = 40
UPRIGHT_CHARACTERS_MAX: Final = 36
"""The room for names below upright bars, in a chart as narrow as a report's tile."""
ROW_HEIGHT: Final = 20
_LOG_TICKS: Final = {
    1: "1 ms",
    10: "10 ms",
    100: "100 ms",
    1_000: "1 s",
    10_000: "10 s",
    60_000: "1 min",
    600_000: "10 min",
    3_600_000: "1 h",
    36_000_000: "10 h",
}
_SYMBOLS: Final = {
    "competing job": "circle-open",
    "anomaly": "diamond",
    "incident": "triangle-down",
    "edit": "square",
    "fault": "cross",
}


def plot(chart: Chart, height: int = 260) -> Figure:
    """Build the figure of a chart."""
    if chart.shape == "heatmap":
        return _heatmap(chart, height)
    x_size, y_size = scales(chart)

    def xs(labels: Iterable[str], step_s: int = 0) -> list[str] | list[float]:
        if step_s:  # a value is drawn in the middle of its interval
            return [
                str(datetime.fromisoformat(at) + timedelta(seconds=step_s / 2)) for at in labels
            ]
        if chart.axis == "number":
            return [float(label) / x_size for label in labels]
        return [*map(escape_for_plotly, labels)]

    def ys(values: Iterable[float | None]) -> list[float | None]:
        floor = min(_LOG_TICKS) if chart.is_logarithmic else -inf  # zero has no logarithm
        return [None if value is None else max(floor, value) / y_size for value in values]

    x, traces = xs(chart.labels, chart.step_s), []
    for index, dots in enumerate(chart.dots):
        traces.append(_dots(chart, index) | {"x": xs(dots.x), "y": ys(dots.y)})
    for depth, shaded in enumerate(chart.bands, 1):
        color = translucent(shaded.color, depth * BAND_OPACITY)
        low, high = band([*map(str, x)], ys(shaded.low), ys(shaded.high), color)
        traces += [
            low | {"connectgaps": True},
            high | {"connectgaps": True, "name": shaded.name, "showlegend": True},
        ]
    for index, values in enumerate(chart.series.values()):
        traces.append(_series(chart, index) | {"x": x, "y": ys(values)})
    figure = category_figure([*traces, *_annotation_markers(chart)], height=height)
    frame = figure["layout"]
    frame |= {
        "barmode": "group" if chart.shape == "grouped_bars" else "relative",
        "bargap": 0.08 if chart.edges else 0.3,
        "showlegend": len(figure["data"]) > 1,
        "hovermode": "closest",
        "shapes": [*_annotation_shapes(chart, y_size)],
    }
    frame["xaxis"] |= _x_axis(chart)
    largest = _largest(chart)[1]
    frame["yaxis"] |= (
        _log_axis(y_size) if chart.is_logarithmic else _value_axis(largest, chart.unit)
    )
    has_runs = chart.joins_runs or (chart.bands and chart.dots)
    if has_runs and largest and not chart.is_logarithmic:
        # After a volatile period, a detector's band is so wide that it would flatten the runs.
        frame["yaxis"]["autorangeoptions"] = {"clipmax": 1.5 * largest / y_size}
    if chart.annotations:  # they have a strip of their own
        frame["yaxis"]["domain"] = [0, 1 - 18 / height]
        frame["yaxis2"] = {"domain": [1 - 16 / height, 1], "visible": False, "fixedrange": True}
    if is_horizontal(chart):
        _turn_sideways(figure, len(chart.labels))
    return figure


def is_horizontal(chart: Chart) -> bool:
    """Return whether a chart has bars for names that would not fit beside each other."""
    has_only_bars = chart.shape == "grouped_bars" or (chart.shape == "bars" and not chart.faint)
    has_overlays = chart.edges or chart.annotations or chart.bands or chart.dots
    if chart.axis != "category" or not has_only_bars or has_overlays:
        return False
    if not 1 < len(chart.labels) <= NAMES_MAX:
        return False
    # Weekdays and numbers have a natural order, and read best from left to right.
    has_names = any(label[:1].isalpha() and len(label) > len("Mon") for label in chart.labels)
    return has_names and len(chart.labels) * max(map(len, chart.labels)) > UPRIGHT_CHARACTERS_MAX


def _turn_sideways(figure: Figure, rows: int) -> None:
    """Exchange the axes of a bar chart, so that its names are listed from top to bottom."""
    for trace in figure["data"]:
        trace |= {"x": trace["y"], "y": trace["x"], "orientation": "h"}
    frame = figure["layout"]
    frame |= {
        "xaxis": frame["yaxis"],
        "yaxis": frame["xaxis"] | {"autorange": "reversed", "dtick": 1},
        "selectdirection": "v",
        "height": max(frame["height"], 60 + ROW_HEIGHT * rows),
    }


def scales(chart: Chart) -> tuple[float, float]:
    """Return how many of the chart's units are one unit of the x axis, and of the y axis."""
    x, y = _largest(chart)
    return axis_unit(x, chart.x_unit)[0], axis_unit(y, chart.unit)[0]


def _largest(chart: Chart) -> tuple[float, float]:
    columns = (*chart.series.values(), *(dots.y for dots in chart.dots))
    labels = chart.labels if chart.axis == "number" else ()
    return (
        max((abs(float(label)) for label in labels), default=0),
        max((abs(value or 0) for values in columns for value in values), default=0),
    )


def _value_axis(largest: float, unit: str) -> Figure:
    if unit in ("ms", "bytes"):
        return {"ticksuffix": f" {axis_unit(largest, unit)[1]}"}
    axes: dict[str, Figure] = {
        "count": count_axis(largest),
        "share": {"tickformat": ".2~%"} | ({} if largest else {"range": [0, 1]}),
        "money": {"tickprefix": "$", "exponentformat": "none"},
    }
    return axes.get(unit, {})


def _log_axis(y_size: float) -> Figure:
    ticks = {"tickvals": [ms / y_size for ms in _LOG_TICKS], "ticktext": [*_LOG_TICKS.values()]}
    return ticks | {"type": "log", "title": {"text": "logarithmic scale"}}


def _x_axis(chart: Chart) -> Figure:
    axis: Figure = {"title": {"text": escape_for_plotly(chart.x_title)}} if chart.x_title else {}
    if days := parse_day_labels(chart.labels):
        return axis | day_axis(min(days), max(days))
    if chart.axis == "time":
        axis |= {"type": "date", "tickformat": chart.x_format} if chart.x_format else DATE_AXIS
        return axis | ({"range": chart.x_range} if chart.x_range else {})
    if chart.axis == "number":
        return axis | {"type": "linear"} | _value_axis(_largest(chart)[0], chart.x_unit)
    if chart.edges:
        return axis | {"nticks": 10}
    return axis | {
        "labelalias": {escape_for_plotly(label): name_tick(label) for label in chart.labels}
    }


def name_tick(label: str) -> str:
    """Return a name for an axis or a legend. A long one loses its middle."""
    is_long = len(label) > TICK_LENGTH_MAX
    return escape_for_plotly(f"{label[: TICK_LENGTH_MAX - 13]}…{label[-12:]}" if is_long else label)


def _hover(*lines: str) -> str:
    wrapped = (
        part
        for line in lines
        for part in (wrap(shorten(line, 300), 60) if len(line) > 60 else [line])
    )
    return "<br>".join(map(escape_for_plotly, filter(None, wrapped)))


def _series(chart: Chart, index: int) -> Figure:
    (name, values), color = [*chart.series.items()][index], chart.series_colors()[index]
    is_faint = name in chart.faint
    trace: Figure = {
        "name": name_tick(name),
        "legendgroup": name,
        "marker": {"color": color},
        "customdata": [[SERIES, index, position] for position in range(len(values))],
        "hovertext": [
            _hover(label, f"{name}: {format_cell(value, chart.unit)}", *_ranges(chart, position))
            for position, (label, value) in enumerate(
                zip(chart.short_labels(), values, strict=True)
            )
        ],
        # A click must reach the dot under the line, which opens the run.
        "hoverinfo": "skip" if chart.joins_runs and not is_faint else "text",
    }
    if not chart.is_in_legend(name):
        trace["showlegend"] = False
    if chart.shape == "grouped_bars" or (chart.shape == "bars" and not is_faint):
        # The outline keeps a bar visible that is less than a pixel high.
        trace["marker"]["line"] = {"color": color, "width": [1 if value else 0 for value in values]}
        return trace | {"type": "bar", "opacity": 0.5 if is_faint else 1}
    count = sum(value is not None for value in values)
    has_markers = chart.shape == "points" or (count <= MARKERS_MAX and not chart.dots)
    trace["marker"]["size"] = 6 if has_markers else 1
    return (
        trace
        | {
            "type": "scatter",
            "mode": "markers" if chart.shape == "points" else "lines+markers",
            "line": {"color": color, "width": 1.6, "dash": "dot" if is_faint else "solid"},
            "connectgaps": bool(chart.colors),
            "cliponaxis": False,
        }
        | ({"stackgroup": "total"} if chart.shape == "area" else {})
    )


def _ranges(chart: Chart, position: int) -> list[str]:
    return [
        f"{shaded.name}: {format_cell(shaded.low[position], chart.unit)} to "
        f"{format_cell(shaded.high[position], chart.unit)}"
        for shaded in chart.bands
        if shaded.high[position] is not None
    ]


def _dots(chart: Chart, index: int) -> Figure:
    dots = chart.dots[index]
    is_failed = dots.color == STATUS_COLOR["failed"]
    is_crowded = sum(len(layer.x) for layer in chart.dots) > 300
    return {
        "type": "scatter",
        "mode": "markers",
        "name": name_tick(dots.name),
        "legendgroup": dots.name,
        "showlegend": dots.name not in chart.series,
        "cliponaxis": False,
        "marker": {
            "color": dots.color,
            "symbol": "x" if is_failed else "circle",
            "size": 7 if is_failed or not is_crowded else 4,
            "opacity": 1 if is_failed else 0.55,
        },
        "customdata": [[DOTS, index, position] for position in range(len(dots.x))],
        "hovertext": [
            _hover(
                datetime.fromisoformat(x).strftime(chart.x_format or "%Y-%m-%d %H:%M:%S")
                if chart.axis == "time"
                else format_cell(float(x), chart.x_unit),
                f"{dots.name}: {format_cell(y, chart.unit)}",
                f"and {count - 1:,} more here" if count > 1 else "",
            )
            for x, y, count in zip(dots.x, dots.y, dots.counts, strict=True)
        ],
        "hoverinfo": "text",
    }


def _time_span(chart: Chart) -> timedelta:
    if not chart.joins_runs:
        return timedelta(seconds=chart.step_s * len(chart.labels))
    start, end = map(datetime.fromisoformat, chart.x_range)
    return end - start


def _fills_axis(chart: Chart, event: Annotation) -> bool:
    """Return whether an event lasts so long that shading it would only tint the whole plot."""
    length = datetime.fromisoformat(event.end) - datetime.fromisoformat(event.start)
    return timedelta() < SHADED_SHARE_MAX * _time_span(chart) < length


def _annotation_markers(chart: Chart) -> Iterator[Figure]:
    for kind, color in ANNOTATION_COLOR.items():
        if own := {i: event for i, event in enumerate(chart.annotations) if event.kind == kind}:
            yield {
                "type": "scatter",
                "mode": "markers",
                "name": kind,
                "yaxis": "y2",
                "x": [event.start for event in own.values()],
                "y": [0] * len(own),
                "marker": {
                    "color": color,
                    "symbol": _SYMBOLS.get(kind, "triangle-down"),
                    "size": 9,
                },
                "cliponaxis": False,
                "customdata": [[ANNOTATIONS, index, 0] for index in own],
                "hovertext": [_hover(event.text) for event in own.values()],
                "hoverinfo": "text",
            }


def _annotation_shapes(chart: Chart, y_size: float) -> Iterator[Figure]:
    is_named = False
    for event in chart.annotations:
        color = ANNOTATION_COLOR[event.kind]
        span = {"type": "rect", "x0": event.start, "x1": event.end, "layer": "below"}
        if chart.shades(event) and not _fills_axis(chart, event):
            yield span | {
                "yref": "paper",
                "y0": 0,
                "y1": 1,
                "fillcolor": translucent(color, 0.07),
                "line": {"color": translucent(color, 0.3), "width": 1},
            }
        if event.low is not None and event.high is not None:
            # The range of a single run would have no width.
            margin = EXPECTED_MARGIN * _time_span(chart)
            yield span | {
                "x0": str(datetime.fromisoformat(event.start) - margin),
                "x1": str(datetime.fromisoformat(event.end) + margin),
                "y0": event.low / y_size,
                "y1": event.high / y_size,
                "fillcolor": translucent(GREY, 2 * BAND_OPACITY),
                "line": {"width": 0},
                "name": "expected",
                "showlegend": not is_named,
            }
            is_named = True


def _heatmap(chart: Chart, height: int) -> Figure:
    """Draw the cells as bars, because Plotly cannot select the cells of its own heatmaps."""
    names, color = [*chart.series], chart.series_colors()[0]
    cells = [
        (row, column, value)
        for row, name in enumerate(names)
        for column, value in enumerate(chart.series[name])
    ]
    size, values = scales(chart)[1], [value or 0 for *_, value in cells]
    low, high = min(0, *values), max(values)
    lowest = translucent(GREY if low == 0 else color, 0.16)  # zero is neutral
    scale = {
        "color": [value / size for *_, value in cells if value is not None],
        "colorscale": [[0, lowest], [1e-6, translucent(color, 0.2)], [1, color]],
        "cmin": low / size,
        "cmax": high / size if high > low else 1,
        "colorbar": {"thickness": 10, "outlinewidth": 0}
        | _value_axis(max(high, -low) or 1, chart.unit),
    }
    traces = []
    for is_empty, marker in ((True, {"color": translucent(GREY, 0.04)}), (False, scale)):
        own = [cell for cell in cells if (cell[2] is None) is is_empty]
        traces.append(
            {
                "type": "bar",
                "x": [chart.labels[column] for _, column, _ in own],
                "base": [row - CELL_SIZE / 2 for row, *_ in own],
                "y": [CELL_SIZE] * len(own),
                "width": CELL_SIZE,
                "marker": {**marker, "cornerradius": 2, "line": {"width": 0}},
                "customdata": [[SERIES, row, column] for row, column, _ in own],
                "hovertext": [
                    _hover(
                        names[row],
                        f"{chart.x_title} {chart.labels[column]}".strip(),
                        format_cell(value, chart.unit),
                    )
                    for row, column, value in own
                ],
                "hoverinfo": "text",
            }
        )
    figure = category_figure(traces, height=max(height, 60 + 16 * len(names)))
    frame = figure["layout"]
    frame |= {"barmode": "overlay", "hovermode": "closest", "showlegend": False}
    frame["xaxis"] |= {"categoryorder": "array", "categoryarray": chart.labels, "nticks": 8}
    frame["yaxis"] |= {
        "tickvals": [*range(len(names))],
        "ticktext": [*map(name_tick, names)],
        "range": [len(names) - 0.5, -0.5],
        "showgrid": False,
    }
    return figure


def parse_day_labels(labels: Sequence[str]) -> list[date]:
    """Parse chart labels as ISO dates, or return an empty list if any label is not a date."""
    try:
        days = [date.fromisoformat(label) for label in labels]
    except ValueError:
        return []
    return days if [day.isoformat() for day in days] == list(labels) else []

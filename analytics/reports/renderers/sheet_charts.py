"""Adds a report's charts to an Excel workbook as native charts, with a sheet for their data."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from xlsxwriter.workbook import Workbook
from xlsxwriter.worksheet import Worksheet

from analytics.charts.colors import ANNOTATION_COLOR, GREY, STATUS_COLOR
from analytics.charts.plot import MARKERS_MAX
from analytics.reports.chart_values import band_edges
from analytics.reports.document import Chart

DATA_SHEET: Final = "chart data"
SIZE_PX: Final = {"width": 900, "height": 380}
ROWS_PER_CHART: Final = 20
GRID: Final = {"visible": True, "line": {"color": "#E2E6EE"}}
AXIS_FORMATS: Final = {
    "share": "0.0%",
    "money": '"$"General',
    "ms": '[>=1000]#,##0.0," s";General" ms"',
    "bytes": '[>=1000000]#,##0.0,," MB";[>=1000]0.0," kB";0" bytes"',
}


class _Layer(NamedTuple):
    """A column of the data sheet, whose values begin at the chart's row `offset`."""

    name: str
    values: Sequence[float | None]
    style: dict[str, Any]
    offset: int = 0


def add_charts(book: Workbook, sheet: Worksheet, row: int, charts: Sequence[Chart]) -> None:
    """Insert charts into `sheet`, from `row` down. A heatmap is a link to its colored cells."""
    if not charts:
        return
    data, top = book.add_worksheet(DATA_SHEET), 0
    data.set_column(0, 0, 28)
    for chart in charts:
        labels, layers = _layers(chart)
        _write_data(book, data, top, chart, labels, layers)
        if chart.shape == "heatmap":
            scale = {
                "type": "2_color_scale",
                "min_color": "#FFFFFF",
                "max_color": chart.series_colors()[0],
            }
            data.conditional_format(top + 1, 1, top + len(labels), len(layers), scale)
            sheet.write_url(row, 0, f"internal:'{DATA_SHEET}'!A{top + 1}", string=chart.title)
            row += 1
        else:
            drawn = _native_chart(book, top, chart, layers)
            sheet.insert_chart(row, 0, drawn, {"description": chart.title})
            row += ROWS_PER_CHART
        if chart.note:
            sheet.write_string(row, 0, chart.note)
        row, top = row + 2, top + len(labels) + 2


def title_with_unit(title: str, unit: str) -> str:
    """Add a unit to a title, if the format of its cells does not show it."""
    return f"{title} ({unit})" if unit in ("ms", "bytes") else title


def _layers(chart: Chart) -> tuple[list[str], list[_Layer]]:
    """Return the labels of a chart's rows, and its columns. Dots have rows of their own."""
    labels = [*chart.labels]
    if chart.step_s and chart.dots:  # a value is drawn in the middle of its interval's runs
        half = timedelta(seconds=chart.step_s / 2)
        labels = [str(datetime.fromisoformat(label) + half) for label in labels]
    layers = [
        _Layer(name, values, _series_style(chart, color, is_faint=name in chart.faint))
        for (name, values), color in zip(chart.series.items(), chart.series_colors(), strict=True)
    ]
    layers += [_Layer(name, values, _line(GREY, width=0.5)) for name, values in band_edges(chart)]
    for kind, color in ANNOTATION_COLOR.items():  # an event is marked on the axis, in its interval
        starts = (event.start for event in chart.annotations if event.kind == kind)
        if rows := {max(0, bisect_right(chart.labels, start) - 1) for start in starts}:
            marks = [0 if row in rows else None for row in range(len(chart.labels))]
            layers.append(_Layer(kind, marks, _markers(color, "triangle", 8)))
    for dots in chart.dots:
        layers.append(_Layer(dots.name, dots.y, _markers(dots.color, "circle", 3), len(labels)))
        labels += dots.x
    for event in chart.annotations:
        if event.low is not None and chart.shape == "line":
            corners = event.low, event.low, event.high, event.high, event.low
            layers.append(_Layer("expected", corners, _line(STATUS_COLOR["success"]), len(labels)))
            labels += event.start, event.end, event.end, event.start, event.start
    return labels, layers


def _has_only_days(chart: Chart) -> bool:
    return chart.axis == "time" and all(len(label) == 10 for label in chart.short_labels())


def _x_format(chart: Chart) -> str:
    if chart.axis != "time":
        return AXIS_FORMATS.get(chart.x_unit, "General")
    return "yyyy-mm-dd" if _has_only_days(chart) else "yyyy-mm-dd hh:mm"


def _x_value(chart: Chart, label: str) -> datetime | float:
    return (
        datetime.fromisoformat(label).replace(tzinfo=None) if chart.axis == "time" else float(label)
    )


def _write_data(
    book: Workbook,
    sheet: Worksheet,
    top: int,
    chart: Chart,
    labels: list[str],
    layers: list[_Layer],
) -> None:
    """Write a chart's title, series names and axis title in the row `top`, and its values below."""
    bold = book.add_format({"bold": True, "bottom": 1})
    x_format = book.add_format({"num_format": _x_format(chart)})
    names = [title_with_unit(chart.title, chart.unit), *(layer.name for layer in layers)]
    for column, name in enumerate([*names, chart.x_title] if chart.x_title else names):
        sheet.write_string(top, column, name, bold)
    for row, label in enumerate(labels, top + 1):
        if chart.axis == "category":
            sheet.write_string(row, 0, label)
        else:
            sheet.write(row, 0, _x_value(chart, label), x_format)
    for column, layer in enumerate(layers, 1):
        sheet.write_column(top + 1 + layer.offset, column, layer.values)


def _native_chart(book: Workbook, top: int, chart: Chart, layers: list[_Layer]) -> Any:
    """Build a chart. Names are cell references, because a literal name can become a formula."""
    native: Any = book.add_chart(_chart_type(chart))
    lines = native
    if len({"fill" in layer.style for layer in layers}) > 1:  # lines or markers in front of bars
        lines = book.add_chart({"type": "line"})
        native.combine(lines)
    for column, layer in enumerate(layers, 1):
        first, last = top + layer.offset + 1, top + layer.offset + len(layer.values)
        (native if "fill" in layer.style else lines).add_series(
            {
                "name": [DATA_SHEET, top, column],
                "categories": [DATA_SHEET, first, 0, last, 0],
                "values": [DATA_SHEET, first, column, last, column],
                **layer.style,
            }
        )
    native.set_title({"name": [DATA_SHEET, top, 0], "name_font": {"size": 12}})
    native.set_legend({"position": "bottom"} if len(layers) > 1 else {"none": True})
    x_axis: dict[str, Any] = {
        "num_format": _x_format(chart),
        "label_position": "low",
        "name": [DATA_SHEET, top, len(layers) + 1] if chart.x_title else None,
    }
    if _chart_type(chart)["type"] != "scatter":  # a date axis would merge the times of one day
        x_axis["date_axis" if _has_only_days(chart) and not chart.step_s else "text_axis"] = True
    elif chart.x_range:
        x_axis["min"], x_axis["max"] = (_x_value(chart, end) for end in chart.x_range)
    native.set_x_axis(x_axis)
    native.set_y_axis(
        {"major_gridlines": GRID, "num_format": AXIS_FORMATS.get(chart.unit, "General")}
    )
    native.show_blanks_as("span" if chart.shape == "line" else "gap")
    native.set_size(SIZE_PX)
    return native


def _chart_type(chart: Chart) -> dict[str, str]:
    lines = {"type": "scatter", "subtype": "straight_with_markers"}
    return {
        "bars": {"type": "column", "subtype": "stacked"},
        "grouped_bars": {"type": "column"},
        "area": {"type": "area", "subtype": "stacked"},
    }.get(chart.shape, {"type": "line"} if chart.axis == "category" else lines)


def _series_style(chart: Chart, color: str, *, is_faint: bool) -> dict[str, Any]:
    if chart.shape == "grouped_bars" or (chart.shape in ("bars", "area") and not is_faint):
        fill = {"color": color, "transparency": 50 if is_faint else 0}
        return {"fill": fill, "gap": 8 if chart.edges else 50}
    markers = _markers(color, "circle", 5)
    if chart.shape == "points":
        return markers
    line = _line(color, width=1.75, dash_type="dash" if is_faint else "solid")
    has_markers = len(chart.labels) <= MARKERS_MAX and not chart.dots
    return line | {"marker": markers["marker"]} if has_markers else line


def _line(color: str, **options: Any) -> dict[str, Any]:
    return {"line": {"color": color, **options}, "marker": {"type": "none"}}


def _markers(color: str, symbol: str, size: int) -> dict[str, Any]:
    marker = {"type": symbol, "size": size, "fill": {"color": color}, "border": {"color": color}}
    return {"line": {"none": True}, "marker": marker}

"""Adds a report's charts to an Excel workbook as native charts, with a sheet for their data."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Final

from xlsxwriter.workbook import Workbook
from xlsxwriter.worksheet import Worksheet

from analytics.reports.document import Chart

DATA_SHEET: Final = "chart data"
SIZE_PX: Final = {"width": 900, "height": 380}
ROWS_PER_CHART: Final = 20
MARKERS_MAX: Final = 60
GRID: Final = {"visible": True, "line": {"color": "#E2E6EE"}}


def add_charts(book: Workbook, sheet: Worksheet, first_row: int, charts: Sequence[Chart]) -> None:
    """Insert charts into `sheet`, one below the other."""
    if not charts:
        return
    data, top = book.add_worksheet(DATA_SHEET), 0
    data.set_column(0, 0, 28)
    for index, chart in enumerate(charts):
        _write_data(book, data, top, chart)
        drawn = _native_chart(book, top, chart)
        sheet.insert_chart(
            first_row + index * ROWS_PER_CHART, 0, drawn, {"description": chart.title}
        )
        top += len(chart.labels) + 2


def _has_only_days(chart: Chart) -> bool:
    return chart.axis == "time" and all(len(label) == 10 for label in chart.short_labels())


def _x_format(chart: Chart) -> str:
    if chart.axis != "time":
        return "General"
    return "yyyy-mm-dd" if _has_only_days(chart) else "yyyy-mm-dd hh:mm"


def _write_data(book: Workbook, sheet: Worksheet, top: int, chart: Chart) -> None:
    """Write a chart's title and series names in the row `top`, and its values below."""
    bold = book.add_format({"bold": True, "bottom": 1})
    time_format = book.add_format({"num_format": _x_format(chart)})
    title = f"{chart.title} (ms)" if chart.unit == "ms" else chart.title
    for column, name in enumerate([title, *chart.series]):
        sheet.write_string(top, column, name, bold)
    for row, label in enumerate(chart.labels, top + 1):
        if chart.axis == "time":
            moment = datetime.fromisoformat(label).replace(tzinfo=None)
            sheet.write_datetime(row, 0, moment, time_format)
        elif chart.axis == "number":
            sheet.write_number(row, 0, float(label))
        else:
            sheet.write_string(row, 0, label)
    for column, values in enumerate(chart.series.values(), 1):
        for row, value in enumerate(values, top + 1):
            if value is not None:
                sheet.write_number(row, column, value)


def _native_chart(book: Workbook, top: int, chart: Chart) -> Any:
    """Build a chart. Names are cell references, because a literal name can become a formula."""
    native: Any = book.add_chart(_chart_type(chart))
    first, last = top + 1, top + len(chart.labels)
    for column, color in enumerate(chart.series_colors(), 1):
        native.add_series(
            {
                "name": [DATA_SHEET, top, column],
                "categories": [DATA_SHEET, first, 0, last, 0],
                "values": [DATA_SHEET, first, column, last, column],
                **_series_style(chart, color),
            }
        )
    native.set_title({"name": [DATA_SHEET, top, 0], "name_font": {"size": 12}})
    native.set_legend({"position": "bottom"} if len(chart.series) > 1 else {"none": True})
    x_axis: dict[str, Any] = {"num_format": _x_format(chart), "label_position": "low"}
    is_scatter = _chart_type(chart)["type"] == "scatter"
    if not is_scatter:  # Excel's date axis would merge the times of one day
        x_axis["date_axis" if _has_only_days(chart) else "text_axis"] = True
    native.set_x_axis(x_axis)
    y_format = "0%" if chart.unit == "share" else "General"
    native.set_y_axis({"major_gridlines": GRID, "num_format": y_format})
    native.show_blanks_as("span" if chart.shape == "line" else "gap")
    native.set_size(SIZE_PX)
    return native


def _chart_type(chart: Chart) -> dict[str, str]:
    if chart.shape in ("bars", "area"):
        return {"type": "column" if chart.shape == "bars" else "area", "subtype": "stacked"}
    if chart.axis == "category":
        return {"type": "line"}
    return {"type": "scatter", "subtype": "straight_with_markers"}


def _series_style(chart: Chart, color: str) -> dict[str, Any]:
    fill = {"color": color}
    if chart.shape in ("bars", "area"):
        return {"fill": fill, "gap": 50}
    has_markers = chart.shape == "points" or len(chart.labels) <= MARKERS_MAX
    marker = {"type": "circle", "size": 5, "fill": fill, "border": fill}
    return {
        "line": {"none": True} if chart.shape == "points" else {"color": color, "width": 1.75},
        "marker": marker if has_markers else {"type": "none"},
    }

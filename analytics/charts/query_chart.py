"""Builds charts from the result of an SQL query, for reports and for the SQL page."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from analytics.charts.colors import series_colors
from analytics.charts.query_options import NO_CHART, complete_options, numeric_columns, y_columns
from analytics.charts.query_summary import ROWS_MAX, Points, QuerySummary, RunQuery
from analytics.reports.document import Axis, Chart, Column, Shape
from analytics.reports.query import INFINITE_YEARS, QueryResult, is_time, result_table
from engine.model.kinds.query import QueryChart, QueryColumn
from engine.model.parameter import as_subquery

SHAPES: Final[dict[str, Shape]] = {
    "bar": "bars",
    "grouped_bar": "grouped_bars",
    "histogram": "bars",
    "line": "line",
    "area": "area",
    "point": "points",
}
STACKED: Final = ("bar", "area", "histogram")


def query_charts(
    run: RunQuery,
    sql: str,
    options: QueryChart | None,
    formats: Sequence[QueryColumn] = (),
    *,
    result: QueryResult | None = None,
    limit: int | None = None,
) -> tuple[Chart, ...]:
    """Return the chart of a query's whole result: one for each panel, or none without values.

    Args:
        run: runs untrusted SQL with the query's parameters.
        sql: the query.
        options: how to draw it. By default, they are chosen from the result.
        formats: the titles and units of its columns.
        result: the query's result, if the caller has it already.
        limit: draws only this many of the first rows.

    Raises:
        InvalidDocument: the options name a column that does not exist or cannot be drawn.
    """
    result = result or run(sql)
    if not result.rows:
        return ()
    is_large = not limit and (result.truncated or len(result.rows) > ROWS_MAX)
    result = result._replace(rows=result.rows[: limit or ROWS_MAX], truncated=is_large)
    summaries = [column.name for column in formats if column.unit == "summary"]
    options = complete_options(options or QueryChart(), result, summaries)
    if options == NO_CHART:
        return ()
    columns = {c.name: c for c in result_table("", "", result._replace(rows=[]), formats).columns}
    axis: Axis = "number" if options.x in numeric_columns(result) else "category"
    if any(c["name"] == options.x and is_time(c["type"]) for c in result.columns):
        axis = "time"
    if not (is_large or options.aggregate):
        rows = [dict(zip(columns, row, strict=True)) for row in result.rows]
        points = [
            (row[options.x], row[y], row.get(options.color), row.get(options.panels), index)
            for index, y in enumerate(y_columns(options.y, columns))
            for row in rows
        ]
        return _charts(Points(points), options, columns, axis)
    source = f"FROM {as_subquery(sql)} LIMIT {limit}" if limit else sql
    summary = QuerySummary(run, source, result, options, axis)
    if options.kind == "histogram":
        unit = columns[options.x].unit
        unit = "ms" if unit == "exact" and options.x.endswith("_ms") else unit
        return _charts(summary.histogram(unit), options, columns, "category")
    if options.aggregate or options.kind in STACKED:
        return _charts(summary.aggregated(options.aggregate or "total"), options, columns, axis)
    return _charts(summary.extremes(), options, columns, axis)


def _charts(
    points: Points, options: QueryChart, columns: Mapping[str, Column], axis: Axis
) -> tuple[Chart, ...]:
    heights = [columns[y] for y in y_columns(options.y, columns)] or [Column("rows", "Rows")]
    panels: dict[str, list[tuple[Any, str, float]]] = defaultdict(list)
    color_keys: dict[str, str] = {}
    for x, value, color, panel, index in points.rows:
        name = _label(color) if options.color else heights[index].title
        color_keys[name] = name if options.color else heights[index].name
        is_infinite = axis == "time" and str(x).startswith(INFINITE_YEARS)
        if x is not None and value is not None and not is_infinite:
            panels[options.panels and f", {options.panels} {_label(panel)}"].append(
                (x, name, value)
            )
    colors = series_colors(color_keys.values())
    subject = " and ".join(height.title for height in heights)
    if options.aggregate and options.y:
        subject = f"{options.aggregate.capitalize()} of {subject}"
    groups = " and ".join(filter(None, (columns[options.x].title.lower(), options.color)))
    charts = []
    for panel, own in panels.items():
        bins = [(label, own[0][1], 0.0) for label in points.labels]
        labels, series = _pivot(bins + own, axis, is_stacked=options.kind in STACKED)
        charts.append(
            Chart(
                title=f"{subject} by {groups}{panel}",
                shape=SHAPES[options.kind],
                unit=heights[0].unit,
                labels=labels,
                series=series,
                tones=(),
                colors=tuple(colors[color_keys[name]] for name in series),
                axis=axis,
                edges=points.edges,
                note=points.note,
            )
        )
    return tuple(charts)


def _pivot(
    points: Sequence[tuple[Any, str, float]], axis: Axis, *, is_stacked: bool
) -> tuple[tuple[str, ...], dict[str, tuple[float | None, ...]]]:
    """Arrange (x, series, y) points as labels and series.

    Points of one series with the same x are added up if stacked. Otherwise the label is repeated.
    """
    if axis != "category":
        position = datetime.fromisoformat if axis == "time" else float
        points = sorted(points, key=lambda point: position(point[0]))
    slots: dict[tuple[str, int], dict[str, float]] = defaultdict(dict)
    seen: Counter[tuple[str, str]] = Counter()
    for x, name, y in points:
        label = _label(x)
        slot = slots[label, 0 if is_stacked else seen[label, name]]
        slot[name] = slot.get(name, 0.0) + y
        seen[label, name] += 1
    names = dict.fromkeys(name for _, name, _ in points)
    series = {name: tuple(slot.get(name) for slot in slots.values()) for name in names}
    return tuple(label for label, _ in slots), series


def _label(value: Any) -> str:
    return "NULL" if value is None else str(value)

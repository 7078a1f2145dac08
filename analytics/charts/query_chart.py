"""Builds charts from the result of an SQL query, for reports and for the SQL page.

The SQL that summarizes a large result contains the user's, so it must run as untrusted SQL too.
"""

# ruff: noqa: S608
from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from math import isqrt
from typing import Any, Final, NamedTuple

from analytics.charts.aggregation import MONDAY, STATISTICS, Aggregator, Rows
from analytics.charts.bins import histogram_edges, time_step
from analytics.charts.colors import series_colors
from analytics.charts.query_options import (
    NO_CHART,
    complete_options,
    group_problems,
    numeric_columns,
    y_columns,
)
from analytics.charts.units import round_step
from analytics.reports.document import Axis, Chart, Column, Shape
from analytics.reports.query import INFINITE_YEARS, QueryResult, is_time, result_table
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.kinds.query import QueryChart, QueryColumn
from engine.model.parameter import as_subquery

ROWS_MAX: Final = 10_000
"""Up to this many rows are drawn one by one. A summary has roughly as many points at most."""
INTERVALS_MAX: Final = 400
SHAPES: Final[dict[str, Shape]] = {
    "bar": "bars",
    "grouped_bar": "grouped_bars",
    "histogram": "bars",
    "line": "line",
    "area": "area",
    "point": "points",
}
STACKED: Final = ("bar", "area", "histogram")

RunQuery = Callable[[str], QueryResult]


class Points(NamedTuple):
    """The rows `(x, color, panel, index of the y column, value)` of a chart.

    A histogram also has the `labels` and `edges` of all its bins, including the empty ones.
    """

    rows: Sequence[Sequence[Any]]
    note: str = ""
    labels: tuple[str, ...] = ()
    edges: tuple[float, ...] = ()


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
            (row[options.x], row.get(options.color), row.get(options.panels), index, row[y])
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


class QuerySummary(Aggregator):
    """Computes the points of one chart. Creating it already runs a query, to measure each series.

    Args:
        run: runs SQL with the parameters of the user's query.
        sql: the user's query.
        result: its first rows.
        options: the chart, with its defaults filled in.
        axis: the type of its x column.

    Raises:
        InvalidDocument: a column has too many distinct values, or the query failed.
    """

    def __init__(
        self, run: RunQuery, sql: str, result: QueryResult, options: QueryChart, axis: Axis
    ):
        self._run_query, self._options, self._axis = run, options, axis
        points = _points_sql(sql, result, options, axis)
        # The values keep the order of the query's result.
        super().__init__(self._all_rows, points, ("color", "panel", "y"), "y, min(number), 5")
        series = self.select(
            f"color, panel, series, count(*) FROM points GROUP BY ALL LIMIT {ROWS_MAX}"
        )
        problems = group_problems("color", options.color, (row[0] for row in series))
        if problems := problems + group_problems("panels", options.panels, (r[1] for r in series)):
            raise InvalidDocument(problems)
        self._count = sum(count for *_, count in series)
        self._points_per_series = max(8, ROWS_MAX // max(1, len(series)))
        self._rare = [key for *_, key, count in series if count <= self._points_per_series // 2]

    def histogram(self, unit: str) -> Points:
        """Count the values of x in bins, which are the same for all panels."""
        ((low, median, high),) = self.select(
            "min(position), approx_quantile(position, 0.5), max(position) FROM points"
        )
        edges = histogram_edges(low or 0, median or 0, high or 0, unit, self._count)
        labels, rows = self.bins("position", edges, unit)
        note = f"The chart counts {counted(self._count, 'value')}."
        return Points(rows, note, tuple(labels), tuple(edges))

    def aggregated(self, aggregate: str) -> Points:
        """Combine the values for each x, or for each interval if there are too many."""
        distinct, width, _ = self._extent()
        x, cell, each = "min(x)", "x", self._options.x
        intervals = min(INTERVALS_MAX, self._points_per_series)
        if distinct > intervals and self._axis == "time":
            step_s = time_step(width, intervals)
            x = f"time_bucket(INTERVAL {step_s} SECOND, min(x))"
            cell = f"floor((position - {MONDAY.replace(tzinfo=UTC).timestamp()}) / {step_s})"
            each = f"interval of {format_duration(step_s * 1_000_000)}"
        elif distinct > intervals and self._axis == "number":
            step = round_step(width / intervals or 1)
            cell = f"floor(position / {step} + 1e-9)"
            x = f"{cell}::HUGEINT * {step}"
            each = f"interval of {step:,.12g}"
        note = f"The chart covers {counted(self._count, 'value')}: the {aggregate} for each {each}."
        return Points(self.values(x, STATISTICS[aggregate], cell), note)

    def extremes(self) -> Points:
        """Keep each series' lowest and highest row in each cell of a grid, and a rare one whole."""
        _, width, height = self._extent()
        cells = self._points_per_series // 2
        columns, row = min(INTERVALS_MAX, cells), "0"
        if self._options.kind == "point":
            columns = 2 * isqrt(cells)
            row = f"floor(value / {height * columns / cells or 1:e})"
        column = "x" if self._axis == "category" else f"floor(position / {width / columns or 1:e})"
        rare = f"if(series IN {self._rare}::UBIGINT[], number, 0)"
        rows = self.values(
            "unnest([arg_min(x, value), arg_max(x, value)])",
            "unnest(if(count(*) = 1, [min(value)], [min(value), max(value)]))",
            f"struct_pack(x := {column}, y := {row}, rare := {rare})",
        )
        note = (
            f"The chart covers {counted(self._count, 'value')}. Where those of a series are close "
            "together, it shows the lowest and the highest."
        )
        return Points(rows, note)

    def _extent(self) -> tuple[int, float, float]:
        """Return roughly how many distinct values x has, and the ranges of x and y."""
        ((distinct, width, height),) = self.select(
            "approx_count_distinct(x), max(position) - min(position), max(value) - min(value) "
            "FROM points"
        )
        if self._axis == "category" and distinct > ROWS_MAX:
            raise self._too_many_points()
        return distinct, width or 0, height or 0

    def _all_rows(self, sql: str) -> Rows:
        result = self._run_query(sql)
        if result.truncated or len(result.rows) > 3 * ROWS_MAX:
            raise self._too_many_points()
        return result.rows

    def _too_many_points(self) -> InvalidDocument:
        reason = f"the column {self._options.x[:60]!r} has too many distinct values to draw"
        return InvalidDocument([Problem("chart.x", reason, "choose a time or a numeric column")])


def _points_sql(sql: str, result: QueryResult, options: QueryChart, axis: Axis) -> str:
    """Return the query for a chart's values. It renames the columns, whose names may repeat."""
    aliases = [f"c{index}" for index in range(len(result.columns))]
    columns = {
        column["name"]: f"epoch({alias})" if column["type"] == "INTERVAL" else alias
        for column, alias in zip(result.columns, aliases, strict=True)
    }
    values = [f"{columns[name]}::DOUBLE" for name in y_columns(options.y, columns)] or ["1"]
    value = f"{values[0]} AS value, 0 AS y"
    if len(values) > 1:
        value = f"unnest([{', '.join(values)}]) AS value, unnest(range({len(values)})) AS y"
    position = {"time": "epoch_us(x) / 1e6", "number": "x::DOUBLE", "category": "0"}[axis]
    return f"""SELECT *, {position} AS position, hash(color, panel, y) AS series FROM (
        SELECT {columns[options.x]} AS x, {value}, row_number() OVER () AS number,
            {columns.get(options.color, "0")} AS color, {columns.get(options.panels, "0")} AS panel
        FROM {as_subquery(sql)} AS result({", ".join(aliases)})
    ) WHERE x IS NOT NULL AND isfinite(position) AND isfinite(value)"""


def _charts(
    points: Points, options: QueryChart, columns: Mapping[str, Column], axis: Axis
) -> tuple[Chart, ...]:
    heights = [columns[y] for y in y_columns(options.y, columns)] or [Column("rows", "Rows")]
    panels: dict[str, list[tuple[Any, str, float]]] = defaultdict(list)
    color_keys: dict[str, str] = {}
    for x, color, panel, index, value in points.rows:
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

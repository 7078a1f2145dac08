"""Builds charts from the result of an SQL query, for reports and for the SQL page.

The SQL that summarizes a large result contains the user's, so it must run as untrusted SQL too.
"""

# ruff: noqa: S608
from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from analytics.charts.aggregation import ROWS_MAX, Aggregator, too_many_points
from analytics.charts.query_options import NO_CHART, complete_options, numeric_columns, y_columns
from analytics.charts.spec import ChartSpec, Method, Rows, arrange, empty_chart
from analytics.reports.document import Axis, Chart, Column, Shape
from analytics.reports.query import QueryResult, is_time, result_table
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

RunQuery = Callable[[str], QueryResult]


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
    spec = _compile_options(options, result, columns)

    def all_rows(summary_sql: str) -> Rows:
        summary = run(summary_sql)
        if summary.truncated or len(summary.rows) > 3 * ROWS_MAX:
            raise too_many_points(spec)
        return summary.rows

    if is_large or options.aggregate:
        source = f"FROM {as_subquery(sql)} LIMIT {limit}" if limit else sql
        points = _points_sql(source, result, options, spec.frame.axis)
        charts = Aggregator(all_rows, points, spec).draw()
    else:
        rows = [dict(zip(columns, row, strict=True)) for row in result.rows]
        values = [
            (row[options.x], row.get(options.color), False, row[y.name], row.get(options.panels), i)
            for i, y in enumerate(spec.heights)
            for row in rows
        ]
        charts = tuple(arrange(spec, values))
    return tuple(chart for chart in charts if chart.series)


def _compile_options(
    options: QueryChart, result: QueryResult, columns: Mapping[str, Column]
) -> ChartSpec:
    """Return the specification for a query's options, whose defaults are filled in."""
    x, shape = columns[options.x], SHAPES[options.kind]
    heights = [columns[y] for y in y_columns(options.y, columns)] or [Column("rows", "Rows")]
    subject = " and ".join(height.title for height in heights)
    if options.aggregate and options.y:
        subject = f"{options.aggregate.capitalize()} of {subject}"
    title = f"{subject} by {' and '.join(filter(None, (x.title.lower(), options.color)))}"
    axis: Axis = "number" if x.name in numeric_columns(result) else "category"
    if any(c["name"] == x.name and is_time(c["type"]) for c in result.columns):
        axis = "time"
    method: Method = "intervals" if options.aggregate or shape in ("bars", "area") else "extremes"
    if options.kind == "histogram":
        method, axis = "histogram", "category"
    if x.unit == "exact" and x.name.endswith("_ms"):
        x = Column(x.name, x.title, "ms")
    return ChartSpec(
        empty_chart(shape, heights[0].unit, title=title, axis=axis),
        method,
        heights,
        options.aggregate or "total",
        x="x",
        x_column=x,
        by=options.color,
        panels=options.panels,
        order="min(y), min(number), 4",  # that of the query's result, and then the height
        is_result=True,
    )


def _points_sql(sql: str, result: QueryResult, options: QueryChart, axis: Axis) -> str:
    """Return the query for a chart's values. It renames the columns, whose names may repeat."""
    aliases = [f"c{index}" for index in range(len(result.columns))]
    columns = {
        column["name"]: f"epoch({alias})" if column["type"] == "INTERVAL" else alias
        for column, alias in zip(result.columns, aliases, strict=True)
    }
    names = [options.x] if options.kind == "histogram" else y_columns(options.y, columns)
    values = [f"{columns[name]}::DOUBLE" for name in names] or ["1"]
    value = f"{values[0]} AS value, 0 AS y"
    if len(values) > 1:
        value = f"unnest([{', '.join(values)}]) AS value, unnest(range({len(values)})) AS y"
    position = {"time": "epoch_us(x) / 1e6", "number": "x::DOUBLE", "category": "0"}[axis]
    return f"""SELECT *, {position} AS position, false AS is_previous FROM (
        SELECT {columns[options.x]} AS x, {value}, row_number() OVER () AS number,
            {columns.get(options.color, "0")} AS series, {columns.get(options.panels, "0")} AS panel
        FROM {as_subquery(sql)} AS result({", ".join(aliases)})
    ) WHERE x IS NOT NULL AND isfinite(position) AND isfinite(value)"""

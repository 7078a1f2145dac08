"""Summarizes all rows of a user's query as a bounded number of points, in DuckDB.

The SQL that this module writes contains the user's, so it must run as untrusted SQL too.
"""

# ruff: noqa: S608
from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from math import isqrt
from typing import Any, Final, NamedTuple

from analytics.charts.aggregation import STATISTICS, Rows
from analytics.charts.bins import bin_label, histogram_edges, time_step
from analytics.charts.query_options import group_problems, y_columns
from analytics.charts.units import round_step
from analytics.reports.document import Axis
from analytics.reports.query import QueryResult
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.kinds.query import QueryChart
from engine.model.parameter import as_subquery

ROWS_MAX: Final = 10_000
"""Up to this many rows are drawn one by one. A summary has roughly as many points at most."""
INTERVALS_MAX: Final = 400
_AGGREGATES: Final = STATISTICS | {"count": "count(*)", "min": "min(value)"}
_MONDAY_S: Final = 946_857_600
"""The Unix time from which DuckDB's `time_bucket` counts."""

RunQuery = Callable[[str], QueryResult]


class Points(NamedTuple):
    """The rows `(x, value, color, panel, index of the y column)` of a chart.

    A histogram also has the `labels` and `edges` of all its bins, including the empty ones.
    """

    rows: Sequence[Sequence[Any]]
    note: str = ""
    labels: tuple[str, ...] = ()
    edges: tuple[float, ...] = ()


class QuerySummary:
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
        self._run, self._options, self._axis = run, options, axis
        self._points = _points_sql(sql, result, options, axis)
        series = self._select(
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
        ((low, median, high),) = self._select(
            "min(position), approx_quantile(position, 0.5), max(position) FROM points"
        )
        edges = histogram_edges(low or 0, median or 0, high or 0, unit, self._count)
        labels = tuple(bin_label(start, end, unit) for start, end in pairwise(edges))
        cases = " ".join(f"WHEN position < {end:.17e} THEN {i}" for i, end in enumerate(edges[1:]))
        rows = self._grouped("min(cell)", "count(*)", f"CASE {cases} END")
        note = f"The chart counts {counted(self._count, 'value')}."
        return Points([(labels[index], *rest) for index, *rest in rows], note, labels, tuple(edges))

    def aggregated(self, aggregate: str) -> Points:
        """Combine the values for each x, or for each interval if there are too many."""
        distinct, width, _ = self._extent()
        x, cell, each = "min(x)", "x", self._options.x
        intervals = min(INTERVALS_MAX, self._points_per_series)
        if distinct > intervals and self._axis == "time":
            step_s = time_step(width, intervals)
            x = f"time_bucket(INTERVAL {step_s} SECOND, min(x))"
            cell = f"floor((position - {_MONDAY_S}) / {step_s})"
            each = f"interval of {format_duration(step_s * 1_000_000)}"
        elif distinct > intervals and self._axis == "number":
            step = round_step(width / intervals or 1)
            x, cell = f"min(cell)::HUGEINT * {step}", f"floor(position / {step} + 1e-9)"
            each = f"interval of {step:,.12g}"
        note = f"The chart covers {counted(self._count, 'value')}: the {aggregate} for each {each}."
        return Points(self._grouped(x, _AGGREGATES[aggregate], cell), note)

    def extremes(self) -> Points:
        """Keep each series' lowest and highest row in each cell of a grid, and a rare one whole."""
        _, width, height = self._extent()
        cells = self._points_per_series // 2
        columns, row = min(INTERVALS_MAX, cells), "0"
        if self._options.kind == "point":
            columns = 2 * isqrt(cells)
            row = f"floor(value / {height * columns / cells or 1:e})"
        column = "x" if self._axis == "category" else f"floor(position / {width / columns or 1:e})"
        rows = self._grouped(
            "unnest([arg_min(x, value), arg_max(x, value)])",
            "unnest(if(count(*) = 1, [min(value)], [min(value), max(value)]))",
            f"row({column}, {row}, if(series IN {self._rare}::UBIGINT[], number, 0))",
        )
        note = (
            f"The chart covers {counted(self._count, 'value')}. Where those of a series are close "
            "together, it shows the lowest and the highest."
        )
        return Points(rows, note)

    def _extent(self) -> tuple[int, float, float]:
        """Return roughly how many distinct values x has, and the ranges of x and y."""
        ((distinct, width, height),) = self._select(
            "approx_count_distinct(x), max(position) - min(position), max(value) - min(value) "
            "FROM points"
        )
        if self._axis == "category" and distinct > ROWS_MAX:
            raise self._too_many_points()
        return distinct, width or 0, height or 0

    def _grouped(self, x: str, value: str, cell: str) -> Rows:
        """Return the rows of `Points` for each cell of each series, in the order of the result."""
        return self._select(
            f"{x}, {value}, color, panel, y FROM (SELECT *, {cell} AS cell FROM points) "
            "GROUP BY cell, color, panel, y ORDER BY y, min(number), 2"
        )

    def _select(self, clauses: str) -> Rows:
        result = self._run(f"WITH points AS NOT MATERIALIZED ({self._points})\nSELECT {clauses}")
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

"""Turns the result of a user's SQL query into a report with a chart and a table."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec

from analytics.charts.query_options import ChartOptions
from analytics.reports.document import Cell, Column, Report, Section, table
from analytics.reports.query_chart import query_charts
from engine.core.english import counted

EXACT_INTEGER_MAX: Final = 2**53
"""Larger integers are written as text, because a spreadsheet would round them."""


class QueryResult(NamedTuple):
    """The rows of a query as JSON values, with the `name` and `type` of each column.

    `as_of` is the RFC 3339 time of the history that was queried, or "" if there was none yet.
    """

    columns: Sequence[Mapping[str, str]]
    rows: Sequence[Sequence[Any]]
    truncated: bool
    as_of: str


def query_report(
    title: str, sql: str, parameters: Mapping[str, Any], result: QueryResult, chart: ChartOptions
) -> Report:
    """Build the report of a query. A truncated result is marked in the title and the summary.

    Raises:
        InvalidDocument: the result cannot be drawn as `chart` specifies.
    """
    rows = [tuple(map(_cell, row)) for row in result.rows]
    columns = tuple(
        Column(column["name"], column["name"], "text" if _has_text(rows, index) else "exact")
        for index, column in enumerate(result.columns)
    )
    count = counted(len(rows), "row")
    summary, table_title = f"The query returned {count}.", count
    if result.truncated:
        title, table_title = f"{title} (truncated)", f"The first {count}"
        summary = (
            f"This report is incomplete: it covers only the first {count} of the result. "
            "Narrow the query, or download the result as CSV or Parquet."
        )
    section = Section(
        title="Result",
        charts=query_charts(result.columns, result.rows, chart),
        tables=(table("result", table_title, columns, rows),),
    )
    return Report(
        kind="query",
        title=title,
        summary=summary,
        since="",
        until=result.as_of,
        zone="UTC",
        upto=None,
        filters={f"${name}": _parameter_text(value) for name, value in parameters.items()},
        figures=(),
        sections=(section, Section(title="Query", code=sql)),
    )


def _cell(value: Any) -> Cell:
    if value is None or isinstance(value, str | float):
        return value
    if type(value) is int and abs(value) <= EXACT_INTEGER_MAX:
        return value
    return msgspec.json.encode(value).decode()


def _has_text(rows: Sequence[Sequence[Cell]], index: int) -> bool:
    return any(isinstance(row[index], str) for row in rows)


def _parameter_text(value: Any) -> str:
    return str(_cell(value.get("value") if isinstance(value, dict) else value))

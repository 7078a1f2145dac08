"""Turns the results of SQL queries into the tables, figures and sections of a report."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple, get_args
from zoneinfo import ZoneInfo

import msgspec

from analytics.reports.document import (
    Cell,
    Chart,
    Column,
    Figure,
    Report,
    Section,
    Table,
    Unit,
    table,
)
from analytics.reports.wording import comparison_note
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.kinds.query import QueryColumn

EXACT_INTEGER_MAX: Final = 2**53
"""Larger integers are written as text, because a spreadsheet would round them."""
INFINITE_YEARS: Final = ("0001", "9999")
"""The years that stand for `-infinity` and `infinity` in a result."""
_UNITS: Final[dict[str, Unit]] = {unit: unit for unit in get_args(Unit)}

_ZONE_CONVERSION: Final = re.compile(r"\bAT\s+TIME\s+ZONE\b|\btimezone\s*\(", re.IGNORECASE)


class QueryResult(NamedTuple):
    """The rows of a query as JSON values, with the `name` and `type` of each column.

    `as_of` is the RFC 3339 time of the history that was queried, or "" if there was none yet.
    """

    columns: Sequence[Mapping[str, str]]
    rows: Sequence[Sequence[Any]]
    truncated: bool
    as_of: str


def is_time(column_type: str) -> bool:
    """Return whether a DuckDB type is a date or a timestamp."""
    return column_type.startswith(("TIMESTAMP", "DATE")) and not column_type.endswith("]")


def query_report(
    title: str,
    sql: str,
    parameters: Mapping[str, Any],
    result: QueryResult,
    charts: tuple[Chart, ...],
) -> Report:
    """Build the report of one query. A truncated result is marked in the title and the summary."""
    count = counted(len(result.rows), "row")
    summary, table_title = f"The query returned {count}.", count
    if result.truncated:
        title, table_title = f"{title} (truncated)", f"The first {count}"
        summary = (
            f"This report is incomplete: it covers only the first {count} of the result. "
            "Narrow the query, or download the result as CSV or Parquet."
        )
    section = Section(
        title="Result",
        charts=charts,
        tables=(result_table("result", table_title, result),),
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


def in_zone(result: QueryResult, zone: str, sql: str) -> QueryResult:
    """Return a result whose instants are local times in a zone.

    If the SQL converts between time zones itself, its times without a zone are local already.
    """
    times = {
        i: column["type"] for i, column in enumerate(result.columns) if is_time(column["type"])
    }
    tz, converts_zones = ZoneInfo(zone), bool(_ZONE_CONVERSION.search(sql))

    def local(text: str | None, type_: str) -> str | None:
        if text is None or not text.endswith("Z") or text.startswith(INFINITE_YEARS):
            return text
        if converts_zones and "TIME ZONE" not in type_:
            return text.removesuffix("Z")
        return datetime.fromisoformat(text).astimezone(tz).replace(tzinfo=None).isoformat()

    rows = [
        [local(v, times[i]) if i in times else v for i, v in enumerate(row)] for row in result.rows
    ]
    return result._replace(rows=rows)


def take_summary(result: QueryResult, formats: Sequence[QueryColumn]) -> tuple[QueryResult, str]:
    """Remove a result's summary columns, and return the text that they have in the first row.

    Raises:
        InvalidDocument: a format names a column that the result does not have.
    """
    names = [column["name"] for column in result.columns]
    for unknown in (column.name for column in formats if column.name not in names):
        reason = f"the result has no column named {unknown[:60]!r}"
        raise InvalidDocument([Problem("columns", reason, "one of " + ", ".join(names))])
    summaries = [names.index(column.name) for column in formats if column.unit == "summary"]
    text = " ".join(str(row[i]) for row in result.rows[:1] for i in summaries if row[i])
    columns, *rows = (
        [value for i, value in enumerate(row) if i not in summaries]
        for row in (result.columns, *result.rows)
    )
    return result._replace(columns=columns, rows=rows), text


def result_table(
    name: str, title: str, result: QueryResult, formats: Sequence[QueryColumn] = ()
) -> Table:
    """Return a result as a table. A column without a format is text, a time or an exact number."""
    by_name = {column.name: column for column in formats}
    columns, cells = [], []
    for index, source in enumerate(result.columns):
        format_ = by_name.get(source["name"]) or QueryColumn(name=source["name"])
        values = [_cell(row[index]) for row in result.rows]
        has_times = is_time(source["type"]) or format_.unit == "time"
        if is_time(source["type"]):
            values = [value and str(value)[:19].replace("T", " ") for value in values]
        unit = _UNITS.get(format_.unit, "exact")
        if has_times or unit == "text" or any(isinstance(value, str) for value in values):
            unit, values = "text", [value if value is None else str(value) for value in values]
        columns.append(Column(source["name"], format_.title or source["name"], unit, has_times))
        cells.append(values)
    return table(name, title, tuple(columns), [*zip(*cells, strict=True)])


def result_figures(result: QueryResult, formats: Sequence[QueryColumn]) -> list[Figure]:
    """Return a figure for each column of the first row. A second row is the previous period.

    Raises:
        InvalidDocument: the result has more rows.
    """
    if len(result.rows) > 2:
        hint = "return one row, and optionally a second one for the previous period"
        raise InvalidDocument([Problem("show", f"{len(result.rows)} rows are not figures", hint)])
    values = result_table("", "", result, formats)
    names = [column.name for column in values.columns]
    rows = (dict(zip(names, row, strict=True)) for row in values.rows)
    now, before = next(rows, {}), next(rows, {})
    notes = {column.name: column.note for column in formats}
    figures = []
    for column in values.columns:
        value, note = now.get(column.name), notes.get(column.name, "")
        if column.name in notes.values() or (column.unit == "money" and value is None):
            continue
        if note:
            note = str(now[note] or "") if note in now else note
        elif before:
            note = comparison_note(value, before[column.name], column.unit)
        figures.append(Figure(title=column.title, value=value, unit=column.unit, note=note))
    return figures


def _cell(value: Any) -> Cell:
    if value is None or isinstance(value, str | float):
        return value
    if type(value) is int and abs(value) <= EXACT_INTEGER_MAX:
        return value
    return msgspec.json.encode(value).decode()


def _parameter_text(value: Any) -> str:
    return str(_cell(value.get("value") if isinstance(value, dict) else value))

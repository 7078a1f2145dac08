"""Shows the rows of a report or of a query in the console's table."""

from __future__ import annotations

import re
from datetime import datetime
from functools import partial
from typing import Final

from analytics.charts.units import format_cell
from analytics.reports import document
from app.console.session import Console
from app.console.table import Cell, Column, Link, table, text
from app.console.widgets.format import display_now

type Row = tuple[int, tuple[document.Cell, ...]]
"""A row's position in the result, and its values."""
_LINKED_IDS: Final = {
    "execution": re.compile("exe_[0-9a-f]{20}"),
    "job": re.compile("job_[0-9a-f]{20}"),
}
_JOB_COLUMNS: Final = ("job", "latest_job")
_JOB_NAME: Final = re.compile(r"[\w.-]+/[\w.-]+")
_PROSE_LENGTH_MIN: Final = 40
_GROUPED_MIN: Final = 10_000
"""Smaller numbers without a unit have no separator, because they may be years or ports."""


def result_table(console: Console, result: document.Table, *, key: str, page_size: int) -> None:
    """Show rows that sort by their values. The IDs of runs and jobs link to their pages."""
    columns: list[Column[Row]] = []
    for index, column in enumerate(result.columns):
        is_prose = any(len(str(row[index])) > _PROSE_LENGTH_MIN for row in result.rows)
        columns.append(
            Column(
                column.title,
                partial(_cell, column, index),
                sort=f"column_{index}",
                order=partial(_value, index),
                style="number" if column.unit != "text" else "prose" if is_prose else "",
            )
        )
    table(
        console,
        [*enumerate(result.rows)],
        columns,
        key=key,
        noun="row",
        identify=lambda row: (str(row[0]), f"row {row[0] + 1}"),
        filters=hash(result),
        page_size=page_size,
    )


def format_value(value: document.Cell, unit: str) -> str:
    """Format a value of a report or a query.

    >>> [format_value(value, "exact") for value in (2027, 1234567, 12345.6789, 0.25)]
    ['2027', '1,234,567', '12,345.679', '0.25']
    """
    if unit == "exact" and isinstance(value, int | float) and abs(value) >= _GROUPED_MIN:
        return f"{value:,}" if isinstance(value, int) else f"{round(value, 3):,.15g}"
    return format_cell(value, unit)


def _value(index: int, row: Row) -> document.Cell:
    return row[1][index]


def _cell(column: document.Column, index: int, row: Row) -> Cell:
    value = _value(index, row)
    if not isinstance(value, str):
        return None if value is None else format_value(value, column.unit)
    if column.is_time:
        return _time(value)
    if column.name in _JOB_COLUMNS and _JOB_NAME.fullmatch(value):
        return text(value, Link("job", {"id": value}))
    page = next((page for page, pattern in _LINKED_IDS.items() if pattern.fullmatch(value)), None)
    return text(value, Link(page, {"id": value})) if page else value


def _time(value: str) -> str:
    """Format a date or a local time, with its year unless that is the current one."""
    try:
        moment = datetime.fromisoformat(value)
    except ValueError:  # such as a year after 9999
        return value
    day = f"{moment:%a %-d %b}" + ("" if moment.year == display_now().year else f" {moment.year}")
    if len(value) == len("2027-01-01"):
        return day
    return f"{day}, {moment:%H:%M:%S}" if moment.second else f"{day}, {moment:%H:%M}"

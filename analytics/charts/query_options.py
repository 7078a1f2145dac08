"""The options of a chart of an SQL result, and their defaults, for the console and reports."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

KINDS: Final = ("bar", "line", "area", "point")
NO_CHART: Final = "none"
GROUPS_MAX: Final = 20
"""Most distinct values that a column may have to be readable as a colour or a panel."""


class ChartOptions(NamedTuple):
    """The type of a query's chart, and the columns that it shows.

    Empty fields are chosen from the result. Once `x` is given, no `color` means a single series.
    """

    kind: str = ""
    x: str = ""
    y: str = ""
    color: str = ""
    panels: str = ""


def is_time(column_type: str) -> bool:
    """Return whether a DuckDB type is a date or a timestamp."""
    return column_type.startswith(("TIMESTAMP", "DATE")) and not column_type.endswith("]")


def default_kind(type_of_x: str) -> str:
    """Return the default chart type: a line for a time axis, and bars for any other.

    >>> default_kind("TIMESTAMP"), default_kind("VARCHAR")
    ('line', 'bar')
    """
    return "line" if is_time(type_of_x) else "bar"


def default_axes(types: Mapping[str, str], numbers: Sequence[str]) -> tuple[str, str, str | None]:
    """Return the default columns for a chart's x axis, y axis and colour.

    The x axis is the first time column, or else the first text column. The next text column is the
    colour.

    >>> default_axes({"week": "DATE", "job": "VARCHAR", "p50": "DOUBLE"}, ["p50"])
    ('week', 'p50', 'job')
    >>> default_axes({"job": "VARCHAR", "runs": "BIGINT"}, ["runs"])
    ('job', 'runs', None)
    """
    times = [name for name, kind in types.items() if is_time(kind)]
    texts = [name for name in types if name not in numbers and name not in times]
    x = next(iter([*times, *texts, *types]))
    y = next((name for name in numbers if name != x), numbers[0])
    return x, y, next((name for name in texts if name != x), None)

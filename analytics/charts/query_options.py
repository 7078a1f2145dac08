"""Checks the options of a query's chart against its result, and chooses their defaults."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Any, Final

from analytics.reports.query import QueryResult, is_time
from engine.core.errors import InvalidDocument, Problem
from engine.model.kinds.query import QueryChart

NO_CHART: Final = QueryChart(kind="none")
GROUPS_MAX: Final = 20
"""Most distinct values that a column may have to be readable as a color or a panel."""
_NUMERIC_TYPE: Final = re.compile(r"U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|FLOAT|DOUBLE|DECIMAL\(.*\)")


def complete_options(
    options: QueryChart, result: QueryResult, ignored: Collection[str] = ()
) -> QueryChart:
    """Return a chart's options with their defaults. A chart that counts rows has no `y`.

    The x axis is the first time column, or else the first text column. The next text column is the
    color. The `ignored` columns are never chosen.

    Raises:
        InvalidDocument: the options name a column that does not exist or cannot be drawn.
    """
    values = {c["name"]: [row[i] for row in result.rows] for i, c in enumerate(result.columns)}
    types = {c["name"]: c["type"] for c in result.columns if c["name"] not in ignored}
    numbers = [name for name in numeric_columns(result) if name in types]
    is_automatic = not options.model_dump(exclude_defaults=True)
    if options.kind == "none" or not types or (is_automatic and (not numbers or len(types) < 2)):
        return NO_CHART
    times = [name for name in types if is_time(types[name])]
    texts = [name for name in types if name not in (*numbers, *times)]
    default_x = [*times, *texts, *types][0]
    x, color, aggregate = options.x or default_x, options.color, options.aggregate
    candidates = [name for name in numbers if name != default_x][:1] + numbers
    y = options.y or next((name for name in candidates if name != x), x)
    if options.kind == "histogram":
        x, aggregate = options.x or options.y or next(iter(numbers), x), "count"
    text = next((name for name in texts if name != x), "")
    if text and not (options.x or color or group_problems("color", text, values[text])):
        color = text
    y = "" if aggregate == "count" else y
    problems = []
    heights = (("y", name) for name in y_columns(y, types))
    for field, name in (("x", x), *heights, ("color", color), ("panels", options.panels)):
        needs_numbers = field == "y" or (field == "x" and options.kind == "histogram")
        if name and name not in types:
            reason = f"the result has no column named {name[:60]!r}"
            problems.append(Problem(f"chart.{field}", reason, "one of " + ", ".join(types)))
        elif needs_numbers and name not in numbers:
            reason = f"the column {name[:60]!r} has no numbers"
            problems.append(Problem(f"chart.{field}", reason, "choose a numeric column"))
        elif name and field in ("color", "panels"):
            problems += group_problems(field, name, values[name])
    if problems:
        raise InvalidDocument(problems)
    kind = options.kind or ("line" if x in times else "bar")
    return QueryChart(kind=kind, x=x, y=y, color=color, panels=options.panels, aggregate=aggregate)


def numeric_columns(result: QueryResult) -> list[str]:
    """Return the columns that have numbers, or may have some after a truncated result's rows."""
    return [
        column["name"]
        for index, column in enumerate(result.columns)
        if {type(row[index]) for row in result.rows} - {type(None)}
        in ({int}, {float}, {int, float})
        or (result.truncated and _NUMERIC_TYPE.fullmatch(column["type"]))
    ]


def y_columns(y: str, names: Iterable[str]) -> list[str]:
    """Split a list of columns at the commas that are not part of a name.

    >>> y_columns("round(a, 1), b", ["round(a, 1)"])
    ['round(a, 1)', 'b']
    """
    known = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    pairs = re.findall(rf"\s?({known})(?:,|$)|([^,]+)", y)
    return [name or other.strip() or other for name, other in pairs]


def group_problems(field: str, column: str, values: Iterable[Any]) -> list[Problem]:
    """Return a problem if a column has too many values for a chart's `color` or `panels`."""
    if len({str(value) for value in values if value is not None}) <= GROUPS_MAX:
        return []
    reason = f"the column {column[:60]!r} has more than {GROUPS_MAX} distinct values"
    return [Problem(f"chart.{field}", reason, "choose a column with fewer values")]

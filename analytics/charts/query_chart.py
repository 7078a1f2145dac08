"""Builds charts from the result of an SQL query, for reports and for the SQL page."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from analytics.charts.colors import series_colors
from analytics.charts.query_options import (
    GROUPS_MAX,
    NO_CHART,
    ChartOptions,
    default_axes,
    default_kind,
    is_time,
)
from analytics.reports.document import Axis, Chart, Column, Shape, Unit
from engine.core.errors import InvalidDocument, Problem

SHAPES: Final[dict[str, Shape]] = {"bar": "bars", "line": "line", "area": "area", "point": "points"}
INFINITE_YEARS: Final = ("0001", "9999")
"""The years that stand for `-infinity` and `infinity` in a result."""

Columns = Mapping[str, Sequence[Any]]
"""The values of each column of a result, by name."""


def query_charts(
    columns: Sequence[Mapping[str, str]],
    rows: Sequence[Sequence[Any]],
    options: ChartOptions,
    formats: Sequence[Column] = (),
) -> tuple[Chart, ...]:
    """Return the chart of a result, one for each panel, or none if there is nothing to draw.

    `options.y` may name several columns, separated by commas. `formats` have titles and units.

    Raises:
        InvalidDocument: the options name a column that does not exist or cannot be drawn.
    """
    if options.kind == NO_CHART or not rows:
        return ()
    types = {column["name"]: column["type"] for column in columns}
    values = {column["name"]: [row[i] for row in rows] for i, column in enumerate(columns)}
    numbers = [name for name in types if _is_numeric(values[name])]
    if options == ChartOptions() and (not numbers or len(types) < 2):
        return ()
    heights = [options.y] if options.y in values else [y.strip() for y in options.y.split(",")]
    for height in heights:
        _check(options._replace(y=height), values, numbers)
    x, y, color = default_axes(types, numbers)
    x = options.x or x
    y = heights[0] or next((name for name in (y, *numbers) if name != x), y)
    if options.x or options.color or not color or _count(values[color]) > GROUPS_MAX:
        color = options.color
    shape = SHAPES[options.kind or default_kind(types[x])]
    axis: Axis = "time" if is_time(types[x]) else "number" if x in numbers else "category"
    titles = {name: name for name in types} | {column.name: column.title for column in formats}
    unit: Unit = next((column.unit for column in formats if column.name == y), "exact")
    panels: dict[str, list[tuple[Any, str, float]]] = defaultdict(list)
    color_keys: dict[str, str] = {}
    for height in heights if options.y else [y]:
        for index, (x_value, y_value) in enumerate(zip(values[x], values[height], strict=True)):
            key = _label(values[color][index]) if color else height
            name = key if color else titles[height]
            color_keys[name] = key
            is_infinite = axis == "time" and str(x_value).startswith(INFINITE_YEARS)
            if x_value is not None and y_value is not None and not is_infinite:
                panel = (
                    options.panels and f", {options.panels} {_label(values[options.panels][index])}"
                )
                panels[panel].append((x_value, name, y_value))
    colors = series_colors(color_keys.values())
    subject = " and ".join(titles[height] for height in (heights if options.y else [y]))
    charts = []
    for panel, points in panels.items():
        labels, series = _pivot(points, axis, is_stacked=shape in ("bars", "area"))
        charts.append(
            Chart(
                title=f"{subject} by {titles[x].lower()}{f' and {color}' if color else ''}{panel}",
                shape=shape,
                unit=unit,
                labels=labels,
                series=series,
                tones=(),
                colors=tuple(colors[color_keys[name]] for name in series),
                axis=axis,
            )
        )
    return tuple(charts)


def _check(options: ChartOptions, values: Columns, numbers: Sequence[str]) -> None:
    problems = []
    for field in ("x", "y", "color", "panels"):
        name = getattr(options, field)
        if name and name not in values:
            reason = f"the result has no column named {name[:60]!r}"
            problems.append(Problem(f"chart.{field}", reason, "one of " + ", ".join(values)))
        elif name and field == "y" and name not in numbers:
            reason = f"the column {name[:60]!r} has no numbers"
            problems.append(Problem("chart.y", reason, "choose a numeric column"))
        elif name and field in ("color", "panels") and _count(values[name]) > GROUPS_MAX:
            reason = f"the column {name[:60]!r} has more than {GROUPS_MAX} distinct values"
            problems.append(Problem(f"chart.{field}", reason, "choose a column with fewer values"))
    if not numbers and not problems:
        hint = f"select a numeric column, or use the chart kind {NO_CHART}"
        problems.append(Problem("chart", "the result has no numbers to draw", hint))
    if problems:
        raise InvalidDocument(problems)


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


def _is_numeric(values: Iterable[Any]) -> bool:
    types = {type(value) for value in values if value is not None}
    return bool(types) and types <= {int, float}


def _count(values: Iterable[Any]) -> int:
    return len({_label(value) for value in values if value is not None})


def _label(value: Any) -> str:
    return "NULL" if value is None else str(value)

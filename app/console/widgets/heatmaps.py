"""Heatmaps of runs by day and by hour of the week, in which a click opens a cell's runs.

One hue at several opacities works in both light and dark themes. The cells are drawn as bars,
because Plotly cannot select the cells of its own heatmaps.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final, Literal, NamedTuple

import streamlit as st

from analytics.charts.colors import GRID, STATUS_COLOR
from analytics.charts.parts import Figure, Json, layout
from analytics.charts.units import milliseconds
from app.console.session import Console
from app.console.widgets.explore import clicked_point
from app.console.widgets.run_filter import BY_FIRST_COLUMN, RunFilter, run_links
from engine.core.english import SHORT_WEEKDAYS
from engine.model.parameter import quote_literal

WEEKDAYS: Final = tuple(day.title() for day in SHORT_WEEKDAYS)
CELL_SIZE: Final = 0.86
"""The share of its row and of its column that a cell fills."""
OPACITY_MIN: Final = 0.2
WEEKS_MIN: Final = 27
"""The fewest columns of a heatmap of days, so that a short range does not get wide cells."""


class Measure(NamedTuple):
    """A heatmap's metric: a field of its cells, its SQL, and the status of the runs behind it."""

    title: str
    field: str
    aggregate: str
    color: str
    status: str = ""

    @property
    def sql(self) -> str:
        """The measure as a column of a query."""
        return f"{self.aggregate} AS {self.field}"

    def peak(self, cells: Sequence[Json]) -> str:
        """Format the value that the strongest colour represents."""
        value = max((cell[self.field] or 0 for cell in cells), default=0)
        return milliseconds(value) if self.field.endswith("_ms") else f"{value:,}"


class Cell(NamedTuple):
    """A cell's column and weekday, the start of its tooltip, and its numbers from the API."""

    column: int
    weekday: int
    title: str
    numbers: Json


def choose_measure(key: str, default: str, statistic: Literal["p95", "mean"]) -> Measure:
    """Show the choice of a measure. `statistic` says how times are summarized."""
    aggregate = "avg({})" if statistic == "mean" else "quantile_cont({}, 0.95)"
    measures = {
        "Runs": Measure("Runs", "runs", "count(*) FILTER (is_run)", STATUS_COLOR["success"]),
        "Failures": Measure(
            "Failures", "failed", "count(*) FILTER (is_failure)", STATUS_COLOR["failed"], "failed"
        ),
    } | {
        name.title(): Measure(
            f"{name.title()} ({statistic})",
            f"{name}_{statistic}_ms",
            aggregate.format(f"{name}_ms"),
            STATUS_COLOR[status],
        )
        for name, status in (("duration", "running"), ("lateness", "unknown"))
    }
    label = st.segmented_control(
        "Show",
        list(measures),
        default=default,
        key=key,
        bind="query-params",
        label_visibility="collapsed",
        required=True,
    )
    return measures[label]


def week_heatmap(
    console: Console, hours: Sequence[Json], runs: RunFilter, measure: Measure, local_time: str
) -> None:
    """Show a heatmap of the hours of the week, with links to its runs and its query.

    A click opens the cell's runs in SQL, because the Runs page cannot filter by the hour.
    `local_time` is the SQL expression that places a run in its cell.
    """
    most, hour = measure.peak(hours), f"strftime({local_time}, '%a %H')"
    alt = f"{measure.title} by hour of the week: at most {most}"
    if point := clicked_point(week_map(hours, measure), key="week_heatmap", alt=alt):
        where = (*runs.where, f"{hour} = {quote_literal(point['customdata'][0])}")
        console.go("sql", sql=replace(runs, status=measure.status, where=where).sql(console))
    st.caption(f"The strongest colour represents {most}.")
    sql = runs.sql(console, f"{hour} AS hour,\n  {measure.sql}", BY_FIRST_COLUMN)
    run_links(console, replace(runs, status=measure.status), sql)


def day_map(days: Sequence[Json], first: date, last: date, measure: Measure) -> Figure:
    """Build a heatmap of days, with a column per week. A cell's `customdata` is its date."""
    monday, by_date = first - timedelta(first.weekday()), {day["date"]: day for day in days}
    dates = [first + timedelta(offset) for offset in range((last - first).days + 1)]
    cells = {
        str(day): Cell(
            (day - monday).days // 7, day.weekday(), f"{day:%a %-d %b}", by_date.get(str(day), {})
        )
        for day in dates
    }
    months = {cells[str(day)].column: f"{day:%b}" for day in dates if day.day == 1 or day == first}
    return _heatmap(cells, measure, months, max(cells[str(last)].column + 1, WEEKS_MIN), 170)


def week_map(hours: Sequence[Json], measure: Measure) -> Figure:
    """Build a heatmap of the hours of the week. `customdata` is as in "Mon 09"."""
    by_hour = {(hour["weekday"], hour["hour"]): hour for hour in hours}
    cells = {
        f"{name} {hour:02}": Cell(
            hour, weekday, f"{name} {hour:02}:00", by_hour.get((weekday, hour), {})
        )
        for weekday, name in enumerate(WEEKDAYS)
        for hour in range(24)
    }
    return _heatmap(cells, measure, {hour: f"{hour:02}" for hour in range(0, 24, 3)}, 24, 230)


def _heatmap(
    cells: dict[str, Cell], measure: Measure, ticks: dict[int, str], columns: int, height: int
) -> Figure:
    values = [cell.numbers.get(measure.field) or 0 for cell in cells.values()]
    peak = max(values)
    opacities = [1 - (1 - OPACITY_MIN) * (1 - value / peak) if value else 1 for value in values]
    bars = {
        "type": "bar",
        "x": [cell.column for cell in cells.values()],
        "base": [cell.weekday - CELL_SIZE / 2 for cell in cells.values()],
        "y": [CELL_SIZE] * len(cells),
        "width": CELL_SIZE,
        "marker": {
            "color": [measure.color if value else GRID for value in values],
            "opacity": opacities,
            "cornerradius": 2,
            "line": {"width": 0},
        },
        "customdata": [[name] for name in cells],
        "hovertext": [*map(_tooltip, cells.values())],
        "hoverinfo": "text",
    }
    frame = layout(height) | {"barmode": "overlay", "hovermode": "closest"}
    for axis, labels, ends in (
        ("xaxis", ticks, [-0.5, columns - 0.5]),
        ("yaxis", dict(enumerate(WEEKDAYS)), [6.5, -0.5]),
    ):
        frame[axis] |= {"tickvals": [*labels], "ticktext": [*labels.values()], "range": ends}
        frame[axis] |= {"showgrid": False, "fixedrange": True}
    return {"data": [bars], "layout": frame}


def _tooltip(cell: Cell) -> str:
    """Describe a cell, as in "Tue 24 Nov<br>12 runs<br>1 failed<br>duration p95 1.5 s"."""
    numbers = cell.numbers
    counts = [
        f"{numbers[name]:,} {name}" for name in ("runs", "failed", "skipped") if numbers.get(name)
    ]
    times = [
        f"{name.removesuffix('_ms').replace('_', ' ')} {milliseconds(value)}"
        for name, value in numbers.items()
        if name.endswith(("_p95_ms", "_mean_ms")) and value is not None
    ]
    return "<br>".join([cell.title, *(counts or ["no runs"]), *times])

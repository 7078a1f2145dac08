"""Aggregates any number of points to a chart of bounded size, in DuckDB.

A view of runs and a user's SQL both compile to a query with one row for each point.
"""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import date, datetime, timedelta
from itertools import pairwise
from math import log1p
from typing import Any, Final

from analytics.charts.bins import bin_label, histogram_edges, time_step
from analytics.charts.colors import ACCENT, GREY, STATUS_COLOR, series_colors
from analytics.reports.document import Band, Chart, Dots, Shape
from engine.core.english import WEEKDAYS, counted
from engine.model.parameter import quote_literal
from engine.model.run_view import GROUPINGS, Measure

SERIES_MAX: Final = 8
CATEGORIES_MAX: Final = 24
"""Further groups are combined as `OTHERS`."""
INTERVALS_MAX: Final = 200
DOT_COLUMNS, DOT_ROWS = 160, 40
EXACT_DOTS_MAX: Final = 2_500
"""Up to this many runs each have their own dot."""
RERUN_ALLOWANCE: Final = 1.25
"""The most runs a day, on average, that a line joins instead of summarizing them."""
_DAY_S: Final = 86_400
LINEAR_RANGE_MAX: Final = 25
"""If the longest run takes this many times as long as a typical one, a linear axis hides those."""
OTHERS: Final = "(others)"
PREVIOUS: Final = "previous period"
FAILED: Final = "failed"
STATISTICS: Final = {
    "median": "median(value)",
    "mean": "avg(value)",
    "p95": "quantile_cont(value, 0.95)",
    "max": "max(value)",
    "total": "sum(value)",
    "min": "min(value)",
    "count": "count(*)",
}
HOURS: Final = tuple(f"{hour:02}:00" for hour in range(24))
DAYS: Final = tuple(day.title() for day in WEEKDAYS)
MONDAY: Final = datetime.fromisoformat("2000-01-03")
"""The time from which DuckDB's `time_bucket` counts."""

Rows = Sequence[Sequence[Any]]
RunSql = Callable[[str], Rows]
"""Runs a query, and returns its rows as JSON values."""


class Aggregator:
    """Groups the points of a query, whose heights are in the column `value`.

    Args:
        series: the SQL for the columns that identify a point's series.
        order: the SQL for the order of the rows of `values`.

    Attributes:
        sql: the query for the last `values`.
    """

    def __init__(self, run: RunSql, points: str, series: Sequence[str], order: str = "ALL"):
        self._run, self._series, self._order, self.sql = run, series, order, points
        self._select = f"WITH points AS NOT MATERIALIZED (\n{points}\n)\nSELECT "

    def select(self, clauses: str) -> Rows:
        """Run a `SELECT` that can read the table `points`."""
        return self._run(self._select + clauses)

    def values(self, x: str, value: str, cell: str = "1") -> Rows:
        """Return `(x, *series, value)` for each x, or for each `cell` if x is an aggregate."""
        keys = [*filter(None, (x, *self._series))]
        groups = ", ".join([cell, *map(str, range(2, len(keys) + 1))])
        source = f"FROM points\nGROUP BY {groups}\nORDER BY {self._order}"
        self.sql = f"{self._select}{', '.join(keys)},\n  {value}\n{source}"
        return self._run(self.sql)

    def bins(self, column: str, edges: Sequence[float], unit: str) -> tuple[list[str], Rows]:
        """Return the labels of a histogram's bins, and the `values` that count their points."""
        labels = {low: bin_label(low, high, unit) for low, high in pairwise(edges)}
        cases = (f"\n  WHEN {column} < '{b}' THEN '{a}'::DOUBLE" for a, b in pairwise(edges))
        rows = self.values(f"CASE{''.join(cases)}\nEND AS bin_start", "count(*) AS value")
        return [*labels.values()], [(labels[low], *rest) for low, *rest in rows]


class ViewAggregator(Aggregator):
    """Draws the runs of a view. Creating it already runs a query, so that `count` is known.

    Single runs are drawn as dots. Runs that would overlap share a dot, but a failed run shares it
    only with other failures, so every failure and every outlier is visible.

    Args:
        points: a query with the columns `value`, `series` and `is_previous`. Depending on the type
            of chart, it also needs `job_id`, `time`, `local_start`, `against` and
            `is_failure`.
        measure: describes `value`.
        by: the name of the grouping in `series`, or "".
        groups_max: the number of groups to show.

    Attributes:
        groups: the groups that are shown, in order.
    """

    def __init__(self, run: RunSql, points: str, measure: Measure, by: str, groups_max: int):
        super().__init__(run, points, ("series", "is_previous"))
        self._measure, self._by, self._note = measure, by, ""
        self._statistic = STATISTICS[measure.statistic]
        is_ranked = by and by != "weekday"
        order = f"ORDER BY {self._statistic} FILTER (NOT is_previous) DESC, 1" if is_ranked else ""
        top = self.select(
            "series, sum(count(*) FILTER (NOT is_previous)) OVER ()::BIGINT, "
            "min(min(value)) OVER (), max(max(value)) OVER (), count(*) OVER (), "
            "exp(avg(avg(ln(if(value > 0, value, NULL)))) OVER ()) "
            f"FROM points GROUP BY 1 {order} LIMIT {groups_max}"
        )
        summary: Sequence[Any] = top[0] if top else ("", 0, 0, 0, 0, 0)
        _, self.count, self._low, self._high, total, self._geometric_mean = summary
        self.groups: list[str] = in_natural_order([name for name, *_ in top], by)
        if total > groups_max:
            shown = ", ".join(map(quote_literal, self.groups))  # a join is faster than a long IN
            group = f"if(series IN (SELECT unnest([{shown}])), series, '{OTHERS}') AS series"
            self._series = (group, "is_previous")
            self._note = f"{OTHERS} combines the {counted(total - groups_max, 'lowest group')}."
            self.groups.append(OTHERS)
        is_bad = measure.is_tally and "is_failure" in measure.sql
        self._color = STATUS_COLOR[FAILED] if is_bad else ACCENT

    def series(
        self,
        start: datetime,
        end: datetime,
        *,
        mixes_jobs: bool = False,
        step_s: int = 0,
        scale: str = "",
    ) -> Chart:
        """Draw the measure over time: totals as bars, and otherwise a line above the runs.

        Without `step_s` and `scale`, the interval and the axis follow from the runs.
        """
        is_total, span_s = self._measure.statistic == "total", (end - start).total_seconds()
        has_dots = not (is_total or self._measure.is_tally)
        is_wide = 0 < LINEAR_RANGE_MAX * (self._geometric_mean or 0) < self._high
        is_durations = has_dots and self._measure.unit == "ms" and self._low >= 0
        is_logarithmic = scale == "log" if scale else mixes_jobs and is_durations and is_wide
        fields: dict[str, Any] = {
            "axis": "time",
            "x_range": (start.isoformat(), end.isoformat()),
            "dots": self._dots("time", "epoch(time)", span_s, is_logarithmic=is_logarithmic)
            if has_dots
            else (),
            "is_logarithmic": is_logarithmic,
            "marks_only": mixes_jobs,
        }
        if has_dots and not step_s and self._has_daily_runs(span_s):
            rows = self._statistics("time::VARCHAR AS time")
            rows = [(at.replace(" ", "T"), *rest) for at, *rest in rows]
            labels = sorted({row[0] for row in rows})
            return self._chart("line", labels, rows, joins_runs=True, **fields)
        runs_per_group = self.count // max(1, len(self.groups))
        least = 16 if has_dots else 100  # without dots, long intervals would hide a short outage
        wanted = runs_per_group if is_total else runs_per_group // 5
        step_s = step_s or time_step(span_s, min(INTERVALS_MAX, max(least, wanted)))
        step = timedelta(seconds=step_s)
        first = start - (start - MONDAY) % step
        labels = [(first + index * step).isoformat() for index in range(-((first - end) // step))]
        interval = f"time_bucket(INTERVAL {step_s} SECOND, time)"
        has_bands = has_dots and not self._by
        quantiles = ", quantile_cont(value, [0.05, 0.25, 0.75, 0.95]) AS quantiles" * has_bands
        rows = [(x[:19], *rest) for x, *rest in self._statistics(f"{interval} AS time", quantiles)]
        labels = sorted({*labels, *(row[0] for row in rows)})  # a clock change can add an interval
        ranges = {row[0]: row[4] for row in rows if has_bands and not row[2]}
        p05, p25, p75, p95 = (
            tuple(ranges[label][i] if label in ranges else None for label in labels)
            for i in range(4)
        )
        bands = (Band("middle 90 %", GREY, p05, p95), Band("middle 50 %", GREY, p25, p75))
        return self._chart(
            "bars" if is_total else "line",
            labels,
            rows,
            step_s=step_s,
            bands=bands if has_bands else (),
            **fields,
        )

    def _has_daily_runs(self, span_s: float) -> bool:
        """Return whether each group is one job that runs at most about once a day."""
        runs_max = RERUN_ALLOWANCE * (span_s / _DAY_S + 1)
        if not 0 < self.count <= min(EXACT_DOTS_MAX, runs_max * len(self.groups)):
            return False
        ((jobs, runs),) = self.select(
            "max(jobs), max(runs) FROM (SELECT count(DISTINCT job_id) AS jobs, count(*) AS runs "
            f"FROM (SELECT {', '.join(self._series)}, job_id FROM points) "
            "GROUP BY series, is_previous)"
        )
        return bool(jobs == 1 and runs <= runs_max)

    def bars(self) -> Chart:
        """Draw one bar for each group."""
        rows = [(group, "", *rest) for group, *rest in self._statistics("")]
        return self._chart("grouped_bars", self.groups, rows, groups=[""])

    def distribution(self) -> Chart:
        """Draw a histogram, in which the groups are stacked."""
        unit = "count" if self._measure.sql == "attempts" else self._measure.unit
        edges = histogram_edges(self._low, self._geometric_mean or 0, self._high, unit, self.count)
        labels, rows = self.bins("value", edges, unit)
        return self._chart("bars", labels, rows, name="runs", unit="count", edges=tuple(edges))

    def heatmap(self) -> Chart:
        """Draw a row for each group, and a column for each hour of the day."""
        return self._heatmap(HOURS, self._statistics(f"{GROUPINGS['hour']} AS hour"))

    def calendar(self, first: date, last: date) -> Chart:
        """Draw a row for each weekday, and a column for each week."""
        monday = first - timedelta(first.weekday())
        weeks = {str(monday + timedelta(days)) for days in range(0, (last - monday).days + 1, 7)}
        rows = self._statistics("date_trunc('week', local_start)::DATE AS week")
        return self._heatmap(sorted(weeks | {row[0] for row in rows}), rows, x_title="Week of")

    def scatter(self, against: Measure) -> Chart:
        """Draw the measure against another, with the line of least squares."""
        ((low, high, slope, intercept, r),) = self.select(
            "min(against), max(against), regr_slope(value, against), "
            "regr_intercept(value, against), corr(value, against) FROM points"
        )
        ends = sorted({low or 0, high or 0})
        has_fit = len(ends) > 1 and isinstance(r, float)
        fit = (
            f"The correlation is {r:.2f} (R² = {r * r:.2f})."
            if has_fit
            else "One measure does not vary."
        )
        return self._chart(
            "line",
            [*map(str, ends)],
            [(str(x), "", False, intercept + slope * x) for x in ends if has_fit],
            groups=[""],
            name="fitted line",
            axis="number",
            x_title=against.title,
            x_unit=against.unit,
            dots=self._dots("against", "against", ends[-1] - ends[0]),
            note=f"{fit} {self._note}".strip(),
        )

    def _statistics(self, x: str, more: str = "") -> Rows:
        """Return the rows `(x, series, is_previous, value, *more)`. An empty `x` is left out."""
        return self.values(x, f"{self._statistic} AS value{more}")

    def _heatmap(self, labels: Sequence[str], rows: Rows, **fields: Any) -> Chart:
        groups = DAYS if self._by == "weekday" else self.groups
        rows = [*(("", group, False, None) for group in groups), *rows]
        return self._chart(
            "heatmap", labels, rows, groups, colors=(self._color,) * len(groups), **fields
        )

    def _chart(
        self,
        shape: Shape,
        labels: Sequence[str],
        rows: Rows,
        groups: Sequence[str] = (),
        name: str = "",
        **fields: Any,
    ) -> Chart:
        """Arrange rows as series. `name` is that of the only series, if there are no groups."""
        measure, groups = self._measure, groups or self.groups
        name = name or (measure.title.lower() if measure.is_tally else measure.statistic)
        values: dict[tuple[str, bool], dict[str, float]] = defaultdict(dict)
        for label, group, is_previous, value, *_ in rows:
            values[group, is_previous][label] = value
        keys = sorted(values, key=lambda key: (key[1], [*groups, key[0]].index(key[0])))
        names = {
            (group, is_previous): ", ".join(filter(None, (group, PREVIOUS)))
            if is_previous
            else group or name
            for group, is_previous in keys
        }
        if shape == "bars":  # the previous period is a line, which must not bridge empty intervals
            values |= {key: dict.fromkeys(labels, 0.0) | values[key] for key in keys if key[1]}
        colors = self._colors()
        defaults: dict[str, Any] = {
            "unit": measure.unit,
            "colors": tuple(colors.get(group, GREY if old else self._color) for group, old in keys),
            "note": self._note,
        }
        return Chart(
            title=measure.title,
            shape=shape,
            labels=tuple(labels) if self.groups else (),
            series={names[key]: tuple(map(values[key].get, labels)) for key in keys if self.groups},
            tones=(),
            faint=tuple(names[key] for key in keys if key[1]),
            **defaults | fields,
        )

    def _colors(self) -> dict[str, str]:
        return series_colors(self.groups) | {OTHERS: GREY} if self._by else {}

    def _dots(
        self, x: str, position: str, width: float, *, is_logarithmic: bool = False
    ) -> tuple[Dots, ...]:
        """Return the highest run in each cell of a grid over the chart."""
        cell = f"{x}, value, series"
        if self.count > EXACT_DOTS_MAX:
            x_step, y_step = width / DOT_COLUMNS or 1, (self._high - self._low) / DOT_ROWS or 1
            y = "ln(1 + value)" if is_logarithmic else "value"
            if is_logarithmic:
                y_step = (log1p(self._high) - log1p(self._low)) / DOT_ROWS
            cell = f"floor({position} / {x_step}), floor({y} / {y_step})"
        rows = self.select(
            f"arg_max({x}, value)::VARCHAR, max(value), count(*), is_failure, "
            f"arg_max(series, value) FROM points WHERE NOT is_previous GROUP BY {cell}, is_failure "
            "ORDER BY 4, 1, 2"
        )
        colors = self._colors()
        dots: dict[str, list[tuple[str, float, int]]] = defaultdict(list)
        for at, value, count, is_failure, group in rows:
            name = (group if group in colors else OTHERS) if self._by else "runs"
            dots[FAILED if is_failure else name].append((at.replace(" ", "T"), value, count))
        colors[FAILED] = STATUS_COLOR[FAILED]
        return tuple(
            Dots(name, colors.get(name, GREY), *zip(*own, strict=True))
            for name, own in dots.items()
        )


def in_natural_order(groups: Iterable[str], by: str) -> list[str]:
    """Sort weekdays, hours and versions. Other groups keep their order."""
    if by == "weekday":
        return sorted(groups, key=DAYS.index)
    return (
        sorted(groups, key=lambda name: (len(name), name))
        if by in ("hour", "version")
        else [*groups]
    )

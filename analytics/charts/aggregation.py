"""Aggregates any number of points to a chart of bounded size, in DuckDB."""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from math import isqrt, log1p
from typing import Any, Final

from msgspec.structs import replace

from analytics.charts.bins import bin_label, histogram_edges, time_step
from analytics.charts.colors import GREY, STATUS_COLOR
from analytics.charts.query_options import group_problems
from analytics.charts.spec import OTHERS, ChartSpec, Rows, arrange
from analytics.charts.units import round_step
from analytics.reports.document import Band, Chart, Dots
from engine.core.durations import format_duration
from engine.core.english import WEEKDAYS, counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.parameter import quote_literal

ROWS_MAX: Final = 10_000
"""Up to this many rows are drawn one by one. A summary has roughly as many points at most."""
PERIOD_INTERVALS_MAX, INTERVALS_MAX = 200, 400
DOT_COLUMNS, DOT_ROWS = 160, 40
EXACT_DOTS_MAX: Final = 2_500
"""Up to this many runs each have their own dot."""
RERUN_ALLOWANCE: Final = 1.25
"""The most runs a day, on average, that a line joins instead of summarizing them."""
_DAY_S: Final = 86_400
LINEAR_RANGE_MAX: Final = 25
"""If the longest run takes this many times as long as a typical one, a linear axis hides those."""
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

RunSql = Callable[[str], Rows]
"""Runs a query, and returns its rows as JSON values."""


class Aggregator:
    """Draws the points of a query as a specification describes.

    Args:
        points: a query with the columns `value`, `series` and `is_previous`. Panels and several
            heights need `panel` and `y`, dots need `job_id` and `is_failure`, and the methods
            `intervals` and `extremes` need x as the number `position`, and the row's `number`.

    Attributes:
        sql: the query for the values that were computed last.
        count: the number of points that were drawn, without those of the previous period.
    """

    def __init__(self, run: RunSql, points: str, spec: ChartSpec):
        self._run, self._spec, self.sql, self.count = run, spec, points, 0
        self._with_points = f"WITH points AS NOT MATERIALIZED (\n{points}\n)\nSELECT "
        self._statistic, self._group = STATISTICS[spec.statistic], "series"
        self._parts = ", panel, y" if spec.panels or len(spec.heights) > 1 else ""

    def draw(self) -> tuple[Chart, ...]:
        """Return a chart for each panel. Without points, a chart has no labels.

        Raises:
            InvalidDocument: a column has too many distinct values, or the query failed.
        """
        self._measure_series()
        values = {
            "period": self._over_period,
            "labels": self._at_labels,
            "groups": self._of_groups,
            "intervals": self._in_intervals,
            "extremes": self._extremes,
            "histogram": self._histogram,
            "fit": self._fitted_line,
        }[self._spec.method]()
        if not self._sizes:
            self._update(labels=())
        return tuple(arrange(self._spec, values if self._sizes else ()))

    def totals(self) -> Rows:
        """Return `(is_previous, statistic, points)` for each period that has points."""
        self._group = ""
        return self._values("", f"{self._statistic} AS value, count(*) AS runs")

    def _select(self, clauses: str) -> Rows:
        return self._run(self._with_points + clauses)

    def _values(self, x: str, value: str = "", cell: str = "1") -> Rows:
        """Return the rows that `arrange` takes: one for each x, or each `cell` if x aggregates."""
        keys = [*filter(None, (x, self._group, "is_previous"))]
        groups = ", ".join([cell, *map(str, range(2, len(keys) + 1))])
        self.sql = (
            f"{self._with_points}{', '.join(keys)},\n  {value or f'{self._statistic} AS value'}"
            f"{self._parts}\nFROM points\nGROUP BY {groups}{self._parts}\n"
            f"ORDER BY {self._spec.order}"
        )
        return self._run(self.sql)

    def _update(self, **fields: Any) -> None:
        """Set fields of the chart that follow from its points."""
        self._spec = self._spec._replace(frame=replace(self._spec.frame, **fields))

    def _measure_series(self) -> None:
        """Find the range of the values and the size of each series, and limit the groups."""
        spec, key = self._spec, f"series{self._parts}"
        is_ranked = spec.top and spec.by
        order = f"ORDER BY {self._statistic} FILTER (NOT is_previous) DESC, series"
        rows = self._select(
            "sum(count(*) FILTER (NOT is_previous)) OVER ()::BIGINT, "
            "min(min(value)) OVER (), max(max(value)) OVER (), count(*) OVER (), "
            f"exp(avg(avg(ln(if(value > 0, value, NULL)))) OVER ()), hash({key}), count(*), {key} "
            f"FROM points GROUP BY {key} {order if is_ranked else ''} LIMIT {spec.top or ROWS_MAX}"
        )
        summary: Sequence[Any] = rows[0][:5] if rows else (0, 0, 0, 0, 0)
        self.count, self._low, self._high, total, self._geometric_mean = summary
        self._sizes = {row[5]: row[6] for row in rows}
        self._points_per_series = max(8, ROWS_MAX // max(1, len(rows)))
        groups, panels = [row[7] for row in rows], [row[8] for row in rows if spec.panels]
        if spec.top:
            self._show_groups(in_natural_order(groups, spec.by), total - spec.top)
        elif problems := [
            *group_problems("color", spec.by, groups),
            *group_problems("panels", spec.panels, panels),
        ]:
            raise InvalidDocument(problems)

    def _show_groups(self, groups: list[str], others: int) -> None:
        """Set the order of the groups, and combine the `others` that are not among them."""
        if others > 0:
            shown = ", ".join(map(quote_literal, groups))  # a join is faster than a long IN
            self._group = f"if(series IN (SELECT unnest([{shown}])), series, '{OTHERS}') AS series"
            self._update(note=f"{OTHERS} combines the {counted(others, 'lowest group')}.")
            groups.append(OTHERS)
        self._spec = self._spec._replace(groups=[*dict.fromkeys([*self._spec.groups, *groups])])

    def _over_period(self) -> Rows:
        """Combine the values in each interval of the frame's `x_range`, above any dots."""
        spec, frame = self._spec, self._spec.frame
        start, end = map(datetime.fromisoformat, frame.x_range)
        span_s = (end - start).total_seconds()
        if spec.has_dots:
            is_wide = 0 < LINEAR_RANGE_MAX * (self._geometric_mean or 0) < self._high
            if spec.has_auto_scale and is_wide and self._low >= 0:
                self._update(is_logarithmic=True)
            self._add_dots(f"epoch({spec.x})", span_s)
            if not frame.step_s and self._has_daily_runs(span_s):
                self._update(joins_runs=True)
                rows = self._values(f"{spec.x}::VARCHAR AS time")
                return self._add_labels([(at.replace(" ", "T"), *rest) for at, *rest in rows])
        runs_per_group = self.count // max(1, len(spec.groups))
        least = 16 if spec.has_dots else 100  # without dots, long intervals would hide an outage
        wanted = runs_per_group if spec.statistic == "total" else runs_per_group // 5
        step_s = frame.step_s or time_step(span_s, min(PERIOD_INTERVALS_MAX, max(least, wanted)))
        step = timedelta(seconds=step_s)
        first = start - (start - MONDAY) % step
        labels = [(first + index * step).isoformat() for index in range(-((first - end) // step))]
        self._update(step_s=step_s, labels=labels)
        has_bands = spec.has_dots and not spec.by
        quantiles = ", quantile_cont(value, [0.05, 0.25, 0.75, 0.95]) AS quantiles" * has_bands
        interval = f"time_bucket(INTERVAL {step_s} SECOND, {spec.x}) AS time"
        rows = self._values(interval, f"{self._statistic} AS value{quantiles}")
        values = self._add_labels([(x[:19], *rest[:3]) for x, *rest in rows])
        if has_bands:
            ranges = {x[:19]: own for x, _, is_previous, _, own in rows if not is_previous}
            columns = (ranges.get(label, [None] * 4) for label in self._spec.frame.labels)
            p05, p25, p75, p95 = zip(*columns, strict=True)
            bands = (Band("middle 90 %", GREY, p05, p95), Band("middle 50 %", GREY, p25, p75))
            self._update(bands=bands)
        return values

    def _has_daily_runs(self, span_s: float) -> bool:
        """Return whether each group is one job that runs at most about once a day."""
        runs_max = RERUN_ALLOWANCE * (span_s / _DAY_S + 1)
        if not 0 < self.count <= min(EXACT_DOTS_MAX, runs_max * len(self._spec.groups)):
            return False
        ((jobs, runs),) = self._select(
            "max(jobs), max(runs) FROM (SELECT count(DISTINCT job_id) AS jobs, count(*) AS runs "
            f"FROM (SELECT {self._group}, is_previous, job_id FROM points) "
            "GROUP BY series, is_previous)"
        )
        return bool(jobs == 1 and runs <= runs_max)

    def _add_labels(self, values: Rows) -> Rows:
        """Give the frame the labels that it lacks, such as one that a clock change adds."""
        self._update(labels=sorted({*self._spec.frame.labels, *(row[0] for row in values)}))
        return values

    def _at_labels(self) -> Rows:
        """Combine the values for each of the frame's labels. An empty group is a series too."""
        empty = [(None, group, False, None) for group in self._spec.groups]
        return [*empty, *self._add_labels(self._values(self._spec.x))]

    def _of_groups(self) -> Rows:
        """Combine all values of each group, which becomes a label."""
        self._update(labels=self._spec.groups)
        return [(group, group, *rest) for group, *rest in self._values("")]

    def _in_intervals(self) -> Rows:
        """Combine the values for each x, or for each interval if there are too many."""
        spec, (distinct, width, _) = self._spec, self._extent()
        x, cell, each = f"min({spec.x})", spec.x, spec.x_column.name
        intervals = min(INTERVALS_MAX, self._points_per_series)
        if distinct > intervals and spec.frame.axis == "time":
            step_s = time_step(width, intervals)
            x = f"time_bucket(INTERVAL {step_s} SECOND, {x})"
            cell = f"floor((position - {MONDAY.replace(tzinfo=UTC).timestamp()}) / {step_s})"
            each = f"interval of {format_duration(step_s * 1_000_000)}"
        elif distinct > intervals and spec.frame.axis == "number":
            step = round_step(width / intervals or 1)
            cell = f"floor(position / {step} + 1e-9)"
            x = f"{cell}::HUGEINT * {step}"
            each = f"interval of {step:,.12g}"
        covered = counted(self.count, "value")
        self._update(note=f"The chart covers {covered}: the {spec.statistic} for each {each}.")
        return self._values(x, cell=cell)

    def _extremes(self) -> Rows:
        """Keep each series' lowest and highest row in each cell of a grid, and a rare one whole."""
        x, frame, (_, width, height) = self._spec.x, self._spec.frame, self._extent()
        cells = self._points_per_series // 2
        columns, row = min(INTERVALS_MAX, cells), "0"
        if frame.shape == "points":
            columns = 2 * isqrt(cells)
            row = f"floor(value / {height * columns / cells or 1:e})"
        column = x if frame.axis == "category" else f"floor(position / {width / columns or 1:e})"
        rare_series = [key for key, size in self._sizes.items() if size <= cells]
        rare = f"if(hash(series{self._parts}) IN {rare_series}::UBIGINT[], number, 0)"
        self._update(
            note=f"The chart covers {counted(self.count, 'value')}. Where those of a series are "
            "close together, it shows the lowest and the highest."
        )
        return self._values(
            f"unnest([arg_min({x}, value), arg_max({x}, value)])",
            "unnest(if(count(*) = 1, [min(value)], [min(value), max(value)]))",
            f"struct_pack(x := {column}, y := {row}, rare := {rare})",
        )

    def _extent(self) -> tuple[int, float, float]:
        """Return roughly how many distinct values x has, and the ranges of x and y."""
        ((distinct, width, height),) = self._select(
            f"approx_count_distinct({self._spec.x}), max(position) - min(position), "
            "max(value) - min(value) FROM points"
        )
        if self._spec.frame.axis == "category" and distinct > ROWS_MAX:
            raise too_many_points(self._spec)
        return distinct, width or 0, height or 0

    def _histogram(self) -> Rows:
        """Count the values in bins, which are the same for all series and panels."""
        typical, unit = self._geometric_mean, self._spec.x_column.unit
        if self._spec.is_result:
            ((typical,),) = self._select("approx_quantile(value, 0.5) FROM points")
            self._update(note=f"The chart counts {counted(self.count, 'value')}.")
        edges = histogram_edges(self._low, typical or 0, self._high, unit, self.count)
        labels = {low: bin_label(low, high, unit) for low, high in pairwise(edges)}
        self._update(labels=tuple(labels.values()), edges=tuple(edges))
        cases = (f"\n  WHEN value < '{b}' THEN '{a}'::DOUBLE" for a, b in pairwise(edges))
        rows = self._values(f"CASE{''.join(cases)}\nEND AS bin_start", "count(*) AS value")
        return [(labels[low], *rest) for low, *rest in rows]

    def _fitted_line(self) -> Rows:
        """Return the ends of the line of least squares, above the dots."""
        x = self._spec.x
        ((low, high, slope, intercept, r),) = self._select(
            f"min({x}), max({x}), regr_slope(value, {x}), regr_intercept(value, {x}), "
            f"corr(value, {x}) FROM points"
        )
        ends = sorted({low or 0, high or 0})
        has_fit = len(ends) > 1 and isinstance(r, float)
        fit = "One measure does not vary."
        if has_fit:
            fit = f"The correlation is {r:.2f} (R² = {r * r:.2f})."
        self._update(labels=tuple(map(str, ends)), note=f"{fit} {self._spec.frame.note}".strip())
        self._add_dots(x, ends[-1] - ends[0])
        return [(end, "", False, intercept + slope * end) for end in ends if has_fit]

    def _add_dots(self, position: str, width: float) -> None:
        """Add the highest run in each cell of a grid over the chart.

        A failed run shares its dot only with other failures, so every failure and every outlier is
        visible.
        """
        spec = self._spec
        cell = f"{spec.x}, value, series"
        if self.count > EXACT_DOTS_MAX:
            x_step, y_step = width / DOT_COLUMNS or 1, (self._high - self._low) / DOT_ROWS or 1
            y = "value"
            if spec.frame.is_logarithmic:
                y, y_step = "ln(1 + value)", (log1p(self._high) - log1p(self._low)) / DOT_ROWS
            cell = f"floor({position} / {x_step}), floor({y} / {y_step})"
        rows = self._select(
            f"arg_max({spec.x}, value)::VARCHAR, max(value), count(*), is_failure, "
            f"arg_max(series, value) FROM points WHERE NOT is_previous GROUP BY {cell}, is_failure "
            "ORDER BY 4, 1, 2"
        )
        colors = spec.palette() if spec.by else {"runs": GREY}
        dots: dict[str, list[tuple[str, float, int]]] = defaultdict(list)
        for at, value, count, is_failure, group in rows:
            name = (group if group in colors else OTHERS) if spec.by else "runs"
            dots[FAILED if is_failure else name].append((at.replace(" ", "T"), value, count))
        colors[FAILED] = STATUS_COLOR[FAILED]
        layers = (Dots(name, colors[name], *zip(*own, strict=True)) for name, own in dots.items())
        self._update(dots=tuple(layers))


def too_many_points(spec: ChartSpec) -> InvalidDocument:
    """Return the error for a chart whose x has more values than it can draw."""
    reason = f"the column {spec.x_column.name[:60]!r} has too many distinct values to draw"
    return InvalidDocument([Problem("chart.x", reason, "choose a time or a numeric column")])


def in_natural_order(groups: Iterable[str], by: str) -> list[str]:
    """Sort weekdays, hours and versions. Other groups keep their order."""
    if by == "weekday":
        return sorted(groups, key=DAYS.index)
    return (
        sorted(groups, key=lambda name: (len(name), name))
        if by in ("hour", "version")
        else [*groups]
    )

"""Draws a view of runs for a period: as a chart with the events in it, or as a single number."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta
from functools import partial
from typing import Final, NamedTuple

from msgspec.structs import replace

from analytics.charts.aggregation import DAYS, FAILED, HOURS, Aggregator, RunSql
from analytics.charts.colors import ACCENT, STATUS_COLOR
from analytics.charts.period import Period
from analytics.charts.spec import ChartSpec, empty_chart
from analytics.charts.units import format_cell
from analytics.charts.view_sql import (
    grouping_of,
    job_conditions,
    measure_of,
    points_sql,
    view_measure,
)
from analytics.reports.document import Annotation, Chart, Column, Figure
from analytics.reports.wording import comparison_note
from engine.core.clock import SECOND_US
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.run_view import (
    GROUPINGS,
    INTERVALS_S,
    KINDS_OF_SINGLE_RUNS,
    RunView,
    measure_named,
)

SERIES_MAX: Final = 8
CATEGORIES_MAX: Final = 24
"""Groups along an axis can be more numerous than groups that each need a color."""
ANNOTATIONS_MAX: Final = 60
CHOSEN_INTERVALS_MAX: Final = 2_200
_ANNOTATIONS: Final = """
FROM (
  SELECT 'anomaly', id, job_name || ': ' || evidence,
    epoch_us(first_at) - if(type = 'irregular' AND unit = 's', 1e6 * value, 0)::BIGINT AS first_us,
    epoch_us(last_at) AS last_us, low, high,
    CASE WHEN metric <> '' THEN metric
      WHEN unit = if(type = 'failures', 'share', 'ms') THEN '' END, unit,
    if(harm = 'low', NULL, row_number() OVER (
      ORDER BY state = 'resolved', list_position(['high', 'medium'], harm), score DESC, id
    ))
  FROM anomalies WHERE {jobs}
  UNION ALL
  SELECT 'edit', job_id, concat(job_name, ': version ', version, ' by ', changed_by),
    epoch_us(recorded_at), epoch_us(recorded_at), NULL, NULL, NULL, '', NULL
  FROM job_versions WHERE change = 'updated' AND {jobs}
  UNION ALL
  SELECT 'incident', id, arg_max(title || ': ' || cause, happened_at), epoch_us(min(happened_at)),
    coalesce(epoch_us(max(happened_at) FILTER (change = 'resolved')), {until}),
    NULL, NULL, NULL, '', NULL
  FROM incidents WHERE kind <> 'finding' AND list_has_any(
    jobs::VARCHAR[], (SELECT list(namespace || '/' || job_name) FROM job_versions WHERE {jobs})
  )
  GROUP BY id
)
WHERE first_us < {until} AND last_us >= {since} ORDER BY first_us DESC, 2 LIMIT {limit}
"""
_INTERVALS: Final = (
    (604_800, "week"),
    (86_400, "day"),
    (3_600, "hour"),
    (60, "minute"),
    (1, "second"),
)


class DrawnView(NamedTuple):
    """The chart or the number of a view, the query for its values, and the number of its runs."""

    content: Chart | Figure
    sql: str
    runs: int


def compile_view(view: RunView, period: Period) -> tuple[str, ChartSpec]:
    """Return the query for a view's points, and the specification of its chart."""
    measure, by = view_measure(view), grouping_of(view)
    is_bad = measure.is_tally and "is_failure" in measure.sql
    name = measure.title.lower() if measure.is_tally else measure.statistic
    name = {"distribution": "runs", "scatter": "fitted line"}.get(view.kind, name)
    chart_of = partial(
        ChartSpec,
        heights=[Column("value", name)],
        statistic=measure.statistic,
        by=by,
        top=view.top or (CATEGORIES_MAX if view.kind in ("bars", "heatmap") else SERIES_MAX),
        color=STATUS_COLOR[FAILED] if is_bad else ACCENT,
    )
    start, end = period.position(period.since_us), period.position(period.until_us)
    match view.kind:
        case "series":
            is_total, mixes_jobs = measure.statistic == "total", len(view.jobs) != 1
            frame = empty_chart(
                "bars" if is_total else "line",
                measure.unit,
                axis="time",
                x_range=(start.isoformat(), end.isoformat()),
                x_title=period.clock.title,
                step_s=chosen_step(view, period),
                is_logarithmic=view.scale == "log",
                marks_only=mixes_jobs,
            )
            has_dots = not (is_total or measure.is_tally)
            is_auto = mixes_jobs and measure.unit == "ms" and not view.scale
            spec = chart_of(frame, "period", x="time", has_dots=has_dots, has_auto_scale=is_auto)
        case "bars":
            spec = chart_of(empty_chart("grouped_bars", measure.unit), "groups")
        case "distribution":
            x = Column("value", "", "count" if view.measure == "attempts" else measure.unit)
            spec = chart_of(empty_chart("bars", "count"), "histogram", x_column=x)
        case "heatmap":
            frame = empty_chart("heatmap", measure.unit, labels=HOURS)
            groups = DAYS if by == "weekday" else ()
            spec = chart_of(frame, "labels", x=f"{GROUPINGS['hour']} AS hour", groups=groups)
        case "calendar":
            monday = start.date() - timedelta(start.weekday())
            days = (period.position(period.until_us - 1).date() - monday).days
            weeks = tuple(str(monday + timedelta(day)) for day in range(0, days + 1, 7))
            frame = empty_chart("heatmap", measure.unit, labels=weeks, x_title="Week of")
            week = "date_trunc('week', local_start)::DATE AS week"
            spec = chart_of(frame, "labels", x=week, groups=DAYS)
        case "scatter":
            title, _, unit, *_ = measure_of(view.against)
            frame = empty_chart("line", measure.unit, axis="number", x_title=title, x_unit=unit)
            spec = chart_of(frame, "fit", x="against")
    return points_sql(view, period), spec


def view_chart(run: RunSql, view: RunView, period: Period) -> DrawnView:
    """Draw a view that names its jobs by their IDs. Without runs, the chart has no labels."""
    points = Aggregator(run, *compile_view(view, period))
    (chart,), sql = points.draw(), points.sql
    notes = [chart.note]
    annotations = [*_annotations(run, view, period)] if view.kind == "series" else []
    if len(annotations) > ANNOTATIONS_MAX:
        notes.append(f"Only the latest {ANNOTATIONS_MAX} events are marked.")
    if view.previous and chart.labels:
        unit = view_measure(view).unit
        texts = {is_previous: format_cell(value, unit) for is_previous, value, _ in points.totals()}
        now, before = texts.get(False, "none"), texts.get(True, "none")
        notes.insert(0, f"Overall: {now}, compared with {before} in the previous period.")
    chart = replace(
        chart,
        title=_title(view, chart),
        note=" ".join(filter(None, notes)),
        annotations=tuple(annotations[:ANNOTATIONS_MAX]),
    )
    return DrawnView(chart, sql, points.count)


def view_figure(run: RunSql, view: RunView, period: Period) -> DrawnView:
    """Return a view's measure over the whole period, compared with the previous period."""
    measure = view_measure(view)
    whole = {"kind": "series", "by": "", "against": "", "interval": "", "previous": True}
    points = Aggregator(run, *compile_view(view.model_copy(update=whole), period))
    nothing = 0 if measure.is_tally and measure.statistic == "total" else None
    totals = points.totals()
    values = {is_previous: value for is_previous, value, _ in totals}
    now, before = values.get(False, nothing), values.get(True, nothing)
    figure = Figure(
        title=measure.title if measure.is_tally else f"{measure.title} ({measure.statistic})",
        value=now,
        unit=measure.unit,
        note=comparison_note(now, before, measure.unit),
    )
    return DrawnView(figure, points.sql, sum(runs for is_old, _, runs in totals if not is_old))


def chosen_step(view: RunView, period: Period) -> int:
    """Return the seconds in a view's interval, or 0 if it has none.

    Raises:
        InvalidDocument: the period has too many of them.
    """
    step_s = INTERVALS_S.get(view.interval, 0)
    if step_s and period.until_us - period.since_us > CHOSEN_INTERVALS_MAX * step_s * SECOND_US:
        reason = f"the period has more than {counted(CHOSEN_INTERVALS_MAX, view.interval)}"
        hint = "choose a longer interval or a shorter period"
        raise InvalidDocument([Problem("interval", reason, hint)])
    return step_s


def _title(view: RunView, chart: Chart) -> str:
    measure = view_measure(view)
    by, title = grouping_of(view).replace(":", " ", 1), measure.title
    grouped = f", by {by}" if by else ""
    if chart.joins_runs:
        return f"{title} of each run{grouped}"
    if not (measure.is_tally or view.kind in KINDS_OF_SINGLE_RUNS):
        title += f" ({measure.statistic})"
    size, name = next(pair for pair in _INTERVALS if chart.step_s % pair[0] == 0)
    interval = counted(chart.step_s // size, name).removeprefix("1 ")
    return {
        "series": f"{title} per {interval}{grouped}",
        "bars": f"{title} by {by}",
        "distribution": f"{title}: distribution{grouped}",
        "heatmap": f"{title} by {by} and hour",
        "calendar": f"{title} by day",
        "scatter": f"{title} against {chart.x_title}{grouped}",
    }[view.kind]


def _annotations(run: RunSql, view: RunView, period: Period) -> Iterator[Annotation]:
    sql = _ANNOTATIONS.format(
        jobs=" AND ".join(job_conditions(view, tags_in="jobs")) or "true",
        since=period.since_us,
        until=period.until_us,
        limit=ANNOTATIONS_MAX + 1,
    )
    for kind, key, text, first_us, last_us, low, high, measured, unit, rank in run(sql):
        start = period.position(max(first_us, period.since_us)).isoformat()
        end = period.position(min(last_us, period.until_us)).isoformat()
        has_range = (
            measured is not None
            and view.measure == ("failure_rate" if unit == "share" else measure_named(measured))
            and len(view.jobs) == 1
            and view.statistic != "total"
        )
        factor = 1000 if unit == "s" else 1
        mark = Annotation(kind, key, text, start, end, rank=rank)
        if has_range and None not in (low, high):
            mark = replace(mark, low=low * factor, high=high * factor)
        yield mark

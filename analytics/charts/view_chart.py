"""Draws a view of runs for a period: as a chart with the events in it, or as a single number."""

# users' text is quoted
from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from msgspec.structs import replace

from analytics.charts.aggregation import (
    CATEGORIES_MAX,
    SERIES_MAX,
    STATISTICS,
    Aggregator,
    Rows,
    RunSql,
    ViewAggregator,
)
from analytics.charts.period import Period
from analytics.charts.units import format_cell
from analytics.charts.view_sql import (
    grouping_of,
    job_conditions,
    measure_of,
    points_sql,
    view_measure,
)
from analytics.reports.document import Annotation, Chart, Figure
from analytics.reports.wording import comparison_note
from engine.core.clock import SECOND_US
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.run_view import INTERVALS_S, KINDS_OF_SINGLE_RUNS, Measure, RunView, measure_named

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


class ViewChart(NamedTuple):
    """The chart of a view, the query for its values, and the number of runs in it."""

    chart: Chart
    sql: str
    runs: int


class ViewFigure(NamedTuple):
    """The number of a view, the query for it, and the number of runs in it."""

    figure: Figure
    sql: str
    runs: int


def view_chart(run: RunSql, view: RunView, period: Period) -> ViewChart:
    """Draw a view that names its jobs by their IDs. Without runs, the chart has no labels."""
    measure = view_measure(view)
    # Groups along an axis can be more numerous than groups that each need a colour.
    groups_max = CATEGORIES_MAX if view.kind in ("bars", "heatmap") else SERIES_MAX
    groups_max = view.top or groups_max
    sql = points_sql(view, period)
    points = ViewAggregator(run, sql, measure, grouping_of(view), groups_max)
    start, end = period.position(period.since_us), period.position(period.until_us)
    match view.kind:
        case "series":
            step_s = chosen_step(view, period)
            chart = points.series(
                start, end, mixes_jobs=len(view.jobs) != 1, step_s=step_s, scale=view.scale
            )
            annotations = [*_annotations(run, view, period)]
            if len(annotations) > ANNOTATIONS_MAX:
                note = f"{chart.note} Only the latest {ANNOTATIONS_MAX} events are marked."
                chart = replace(chart, note=note.strip())
            chart = replace(
                chart, annotations=(*annotations[:ANNOTATIONS_MAX],), x_title=period.clock.title
            )
        case "bars":
            chart = points.bars()
        case "distribution":
            chart = points.distribution()
        case "heatmap":
            chart = points.heatmap()
        case "calendar":
            chart = points.calendar(start.date(), period.position(period.until_us - 1).date())
        case "scatter":
            chart = points.scatter(measure_of(view.against))
    if view.previous and chart.labels:
        totals = _by_period(Aggregator(run, sql, ["is_previous"]), measure)
        texts = {is_previous: format_cell(value, measure.unit) for is_previous, value, _ in totals}
        now, before = texts.get(False, "none"), texts.get(True, "none")
        note = f"Overall: {now}, compared with {before} in the previous period. {chart.note}"
        chart = replace(chart, note=note.strip())
    return ViewChart(replace(chart, title=_title(view, measure, chart)), points.sql, points.count)


def view_figure(run: RunSql, view: RunView, period: Period) -> ViewFigure:
    """Return a view's measure over the whole period, compared with the previous period."""
    measure = view_measure(view)
    whole = view.model_copy(update={"kind": "series", "by": "", "against": "", "previous": True})
    points = Aggregator(run, points_sql(whole, period), ["is_previous"])
    nothing = 0 if measure.is_tally and measure.statistic == "total" else None
    totals = _by_period(points, measure)
    values = {is_previous: value for is_previous, value, _ in totals}
    now, before = values.get(False, nothing), values.get(True, nothing)
    figure = Figure(
        title=measure.title if measure.is_tally else f"{measure.title} ({measure.statistic})",
        value=now,
        unit=measure.unit,
        note=comparison_note(now, before, measure.unit),
    )
    return ViewFigure(figure, points.sql, sum(runs for is_old, _, runs in totals if not is_old))


def _by_period(points: Aggregator, measure: Measure) -> Rows:
    """Return `(is_previous, statistic, runs)` for each period that has runs."""
    return points.values("", f"{STATISTICS[measure.statistic]} AS value, count(*) AS runs")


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


def _title(view: RunView, measure: Measure, chart: Chart) -> str:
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

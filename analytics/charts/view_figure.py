"""Summarizes a view of runs as a single number."""

from __future__ import annotations

from typing import NamedTuple

from analytics.charts.aggregation import SERIES_MAX, Aggregator, RunSql
from analytics.charts.period import Period
from analytics.charts.view_sql import points_sql, view_measure
from analytics.reports.document import Figure
from analytics.reports.wording import comparison_note
from engine.model.run_view import RunView


class ViewFigure(NamedTuple):
    """The number of a view, the query for it, and the number of runs in it."""

    figure: Figure
    sql: str
    runs: int


def view_figure(run: RunSql, view: RunView, period: Period) -> ViewFigure:
    """Return a view's measure over the whole period, compared with the previous period."""
    measure = view_measure(view)
    whole = view.model_copy(update={"kind": "series", "by": "", "against": "", "previous": True})
    points = Aggregator(run, points_sql(whole, period), measure, "", SERIES_MAX)
    nothing = 0 if measure.is_tally and measure.statistic == "total" else None
    values = points.overall()
    now, before = values.get(False, nothing), values.get(True, nothing)
    figure = Figure(
        title=measure.title if measure.is_tally else f"{measure.title} ({measure.statistic})",
        value=now,
        unit=measure.unit,
        note=comparison_note(now, before, measure.unit),
    )
    return ViewFigure(figure, points.sql, points.count)

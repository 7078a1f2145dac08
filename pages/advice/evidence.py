"""Pure functions that chart the evidence for a recommendation."""

from __future__ import annotations

import re
from statistics import median
from typing import TYPE_CHECKING

import msgspec

from analytics.charts.units import format_cell
from analytics.reports.document import Chart
from app.console.panel import Element
from app.console.panel.small_bars import Bar, compared_bars

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def small_evidence(row: types.RankedRecommendation) -> Element | None:
    """Return the two figures that a recommendation compares, as bars. The first is marked."""
    chart = evidence_chart(row)
    figures, unit = _compared_figures(row, chart) if chart else ({}, "")
    bars = [
        Bar(value, not index, name, f"{value:.0%}" if unit == "share" else format_cell(value, unit))
        for index, (name, value) in enumerate(figures.items())
    ]
    return compared_bars(bars) if bars else None


def _compared_figures(
    row: types.RankedRecommendation, chart: Chart
) -> tuple[dict[str, float], str]:
    """Return two values by their labels, and their unit. Some charts have no such pair."""
    if not row.get("chart"):
        cured, failed = (sum(filter(None, values)) for values in chart.series.values())
        share = cured / (cured + failed or 1)
        return {"retry works": share, "retry fails": 1 - share}, "share"
    hour = re.match(r"at \d\d:\d\d", row["evidence"]["condition"] if row["evidence"] else "")
    then = hour[0] if hour else "then"
    if chart.unit == "share" and row["evidence"]:
        groups = {
            then: row["evidence"]["affected"],
            "otherwise": row["evidence"]["others"],
        }
        return {
            name: runs["failed"] / (runs["runs"] or 1) for name, runs in groups.items()
        }, "share"
    layers = [dots.y for dots in chart.dots if dots.y]
    if layers and (limits := [*filter(None, chart.series.get("limit", ()))]):
        return {"longest run": max(map(max, layers)), "limit": limits[0]}, chart.unit
    if row["schedule"] and layers[1:]:  # the first layer has the runs that the move would avoid
        others = [value for layer in layers[1:] for value in layer]
        return {then: median(layers[0]), "otherwise": median(others)}, chart.unit
    return {}, ""


def evidence_chart(row: types.RankedRecommendation) -> Chart | None:
    """Return the chart of a recommendation's runs, or else of its retries, if any."""
    if chart := row.get("chart"):
        return msgspec.convert(chart, Chart)
    return _attempts_chart(row["retry"]) if row["retry"] and row["retry"]["attempts"] else None


def _attempts_chart(change: types.RecommendedRetries) -> Chart:
    """Chart the results of each retry. First attempts say nothing about what retries recover."""
    retries = change["attempts"]
    return Chart(
        title="Results of retries",
        shape="bars",
        unit="count",
        labels=tuple(f"Attempt {row['attempt']}" for row in retries),
        series={
            "succeeded": tuple(row["cured"] for row in retries),
            "failed": tuple(row["tried"] - row["cured"] for row in retries),
        },
        tones=("good", "bad"),
        x_title="Retries of runs whose first attempt failed",
    )

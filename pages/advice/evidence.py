"""Pure functions that chart the evidence for a recommendation."""

from __future__ import annotations

from collections import defaultdict
from statistics import median
from typing import TYPE_CHECKING, Final

import msgspec

from analytics.reports.document import Chart
from app.console.panel import Element
from app.console.panel.small_bars import Bar, small_bars

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

BARS_MAX: Final = 24
HOURS_MIN: Final = 4
"""A job that runs at fewer hours of the day gets a bar for each run, not for each hour."""


def small_evidence(row: types.RankedRecommendation) -> Element | None:
    """Return the evidence as a few bars, of which those that the advice is about are marked."""
    chart = evidence_chart(row)
    if chart is None:
        return None
    if not row.get("chart"):
        cured, failed = (sum(filter(None, values)) for values in chart.series.values())
        share = cured / (cured + failed or 1)
        label = f"{share:.0%} of retries succeed"
        parts = [Bar(1, index < round(share * BARS_MAX)) for index in range(BARS_MAX)]
        parts[BARS_MAX // 2] = parts[BARS_MAX // 2]._replace(label=label)
        return small_bars(parts, label, top=4)
    bars = _run_bars(chart, row) if chart.dots else _series_bars(chart)
    return small_bars(bars, chart.title) if bars else None


def _series_bars(chart: Chart) -> list[Bar]:
    """Return a bar for each label. Those of the first series are marked."""
    columns = zip(*chart.series.values(), strict=True)
    bars = [
        Bar(max(value or 0 for value in values), values[0] is not None, label)
        for label, values in zip(chart.labels, columns, strict=True)
    ]
    return _with_one_label(bars[:BARS_MAX])


def _run_bars(chart: Chart, row: types.RankedRecommendation) -> list[Bar]:
    """Return the median of each hour of the day, or else a sample of single runs."""
    by_hour: dict[int, list[float]] = defaultdict(list)
    for dots in chart.dots if row["schedule"] and chart.axis == "time" else ():
        for at, value in zip(dots.x, dots.y, strict=True):
            by_hour[int(at[11:13])].append(value)
    if row["schedule"] and len(by_hour) >= HOURS_MIN:
        marked = row["schedule"]["removed_hours"]
        hours = sorted(by_hour)
        return _with_one_label([Bar(median(by_hour[h]), h in marked, f"{h:02}:00") for h in hours])
    first, *others = chart.dots
    if row["schedule"]:  # the first layer has the runs that the move would avoid
        runs = [Bar(value) for dots in others for value in dots.y]
        runs += (Bar(value, is_marked=True) for value in first.y)
    else:
        points = sorted(point for dots in chart.dots for point in zip(dots.x, dots.y, strict=True))
        runs = [Bar(value) for _, value in points]
    return runs[:: -(-len(runs) // BARS_MAX)]


def _with_one_label(bars: list[Bar]) -> list[Bar]:
    first = next((bar for bar in bars if bar.is_marked), None)
    return [bar if bar is first else bar._replace(label="") for bar in bars]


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

"""Pure functions that describe charts in one sentence, for screen readers.

Streamlit exposes the text as the chart's accessible name (`alt`). It gives the main values and
where they occur, as a person describing the chart would.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from operator import itemgetter
from typing import Any

from analytics.charts.clock import format_in_zone
from analytics.charts.units import format_metric
from analytics.reports.document import Chart
from app.console.widgets.format import percent
from engine.core.english import counted


def board(board: Mapping[str, Any], span: str) -> str:
    """Describe the Gantt chart of the runs in a time window."""
    lanes = board["lanes"]
    runs, failed = (sum(lane[name] for lane in lanes) for name in ("runs", "failed"))
    extent = f"{counted(len(lanes), 'lane')}, {span}"
    return (
        f"{counted(runs, 'run')}, {failed:,} failed, in {extent}; the table below has the same data"
    )


def batch_chart(ends: Sequence[Mapping[str, Any]], zone: str) -> str:
    """Describe the chart of a batch forecast, which has one bar per run."""
    last = max(ends, key=itemgetter("p50"))
    until = (
        f"the last is {last['job_name']}, "
        f"with a median finish time of {format_in_zone(last['p50'], zone)}"
    )
    return f"{counted(len(ends), 'job')} in the batch, with one bar per run; {until}"


def report_chart(chart: Chart) -> str:
    """Describe a chart in a report, giving the highest and last value of each series."""
    labels = [label[:19] if chart.axis == "time" else label for label in chart.labels]
    parts = []
    for name, values in chart.series.items():
        pairs = zip(values, labels, strict=True)
        points = [(value, label) for value, label in pairs if value is not None]
        if points:
            most, peak_label = max(points, key=itemgetter(0))
            last = _value(points[-1][0], chart.unit)
            parts.append(f"{name} at most {_value(most, chart.unit)} ({peak_label}), latest {last}")
    for dots in chart.dots:
        if dots.y:
            highest = _value(max(dots.y), chart.unit)
            parts.append(f"{dots.name}: {sum(dots.counts):,}, at most {highest}")
    extent = f", {labels[0]} to {labels[-1]}" if labels else ""
    return f"{chart.title}{extent}: {'; '.join(parts) or 'nothing'}"


def _value(value: float, unit: str) -> str:
    if unit in ("ms", "bytes"):
        return format_metric(value, unit)
    if unit == "share":
        return percent(value)
    return f"{value:,.2f}" if value % 1 else f"{value:,.0f}"

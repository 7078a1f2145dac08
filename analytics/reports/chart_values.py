"""Lists the values that a chart draws, for workbooks, CSV, Parquet and messages."""

from __future__ import annotations

from msgspec.structs import replace

from analytics.charts.units import format_cell
from analytics.reports.document import Chart, Column, Report, Section, Table, table


def band_edges(chart: Chart) -> list[tuple[str, tuple[float | None, ...]]]:
    """Return the name and the values of both edges of each band."""
    return [
        (f"{band.name}, {edge}", values)
        for band in chart.bands
        for edge, values in (("low", band.low), ("high", band.high))
    ]


def chart_table(name: str, title: str, chart: Chart) -> Table:
    """Return a row for each point. Only a dot has `runs`, the number of runs that it covers."""
    rows: list[tuple[str, str, float, int | None]] = [
        (label, series, value, None)
        for series, values in (*chart.series.items(), *band_edges(chart))
        for label, value in zip(chart.labels, values, strict=False)  # without runs, no labels
        if value is not None
    ]
    rows += [
        (x, dots.name, y, count)
        for dots in chart.dots
        for x, y, count in zip(dots.x, dots.y, dots.counts, strict=True)
    ]
    is_number = chart.axis == "number"
    columns = (
        Column(
            "x",
            chart.x_title or chart.axis.title(),
            chart.x_unit if is_number else "text",
            chart.axis == "time",
        ),
        Column("series", "Series", "text"),
        Column("value", chart.title, "exact" if chart.unit == "count" else chart.unit),
        Column("runs", "Runs in the dot"),
    )
    return table(
        name, title, columns, [(float(row[0]), *row[1:]) if is_number else row for row in rows]
    )


def with_highlights(report: Report) -> Report:
    """Add a last table with each chart's highest value, for a message that has no other rows."""
    rows = []
    for section in report.sections:
        for chart in section.charts if section.tile else ():
            points = [
                (value, f"{label}, {name}")
                for name, values in chart.series.items()
                for label, value in zip(chart.short_labels(), values, strict=False)
                if value is not None and name not in chart.faint
            ]
            highest, at = max(points, default=(None, ""))
            rows.append((section.title, chart.title, format_cell(highest, chart.unit), at))
    columns = tuple(
        Column(name.lower(), name, "text") for name in ("Tile", "Chart", "Highest", "At")
    )
    last = Section(title="Charts", tables=(table("charts", "Charts", columns, rows),))
    return replace(report, sections=(*report.sections, last))

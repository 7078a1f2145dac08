"""Draws a report's chart for a PDF, with its axes and legend."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from math import floor, log10
from typing import Final, Literal

from reportlab.graphics.shapes import Circle, Drawing, Group, Line, Polygon, PolyLine, Rect, String
from reportlab.lib import colors
from reportlab.pdfbase.pdfmetrics import stringWidth

from analytics.charts.units import format_cell
from analytics.reports.document import Chart
from analytics.reports.renderers.pdf_text import REGULAR, font_runs

GREY: Final = colors.HexColor("#5b6678")
RULE: Final = colors.HexColor("#e2e6ee")
FONT_SIZE: Final = 6.5
PLOT_HEIGHT: Final = 130.0
LINE_HEIGHT: Final = 11.0
LABEL_LENGTH_MAX: Final = 32
BAR_WIDTH_MAX: Final = 24.0
MARKERS_MAX: Final = 60
"""Lines with up to this many points get markers, so that a single point is visible."""
SLANT_DEGREES: Final = 30

Point = tuple[float, float]


def chart_drawing(chart: Chart, width: float) -> Drawing:
    """Draw a chart that has at least one label. `width` is in points."""
    spans = _spans(chart)
    ticks = _ticks([end for series in spans for span in series.values() for end in span])
    tick_labels = [format_cell(tick, chart.unit) for tick in ticks]
    labels = [_shortened(label) for label in chart.short_labels()]
    widest = max(map(_text_width, labels))
    is_slanted = chart.axis == "category" and (widest + 6) * len(set(labels)) > width - 40
    left = max(max(map(_text_width, tick_labels)) + 8, widest * (0.8 if is_slanted else 0.5))
    bottom = 14 + (widest / 2 if is_slanted else 0)
    xs, step = _x_coordinates(chart.positions(), left, width - (0 if is_slanted else widest / 2))

    def y_of(value: float) -> float:
        return bottom + (value - ticks[0]) / (ticks[-1] - ticks[0]) * PLOT_HEIGHT

    drawing = Drawing(width, bottom + PLOT_HEIGHT + 8)
    for tick, text in zip(ticks, tick_labels, strict=True):
        drawing.add(Line(left, y_of(tick), width, y_of(tick), strokeColor=RULE, strokeWidth=0.5))
        drawing.add(_text(left - 4, y_of(tick) - 2, text, "end"))
    free_from = 0.0
    for x, label in sorted(zip(xs, labels, strict=True)):
        if x >= free_from:
            free_from = x + (14 if is_slanted else widest + 6)
            group = Group(_text(0, 0, label, "end" if is_slanted else "middle"))
            group.translate(x, bottom - 10)
            group.rotate(SLANT_DEGREES if is_slanted else 0)
            drawing.add(group)
    for color, series in zip(chart.series_colors(), spans, strict=True):
        bases = [(xs[index], y_of(base)) for index, (base, _) in series.items()]
        tops = [(xs[index], y_of(top)) for index, (_, top) in series.items()]
        _draw_series(drawing, chart, color, bases, tops, min(step * 0.7, BAR_WIDTH_MAX))
    if len(chart.series) > 1:
        _add_legend(drawing, chart, left)
    return drawing


def _spans(chart: Chart) -> list[dict[int, tuple[float, float]]]:
    """Return, for each series, the values at which its marks begin and end, by label index."""
    stacks: dict[tuple[int, bool], float] = {}
    result = []
    for values in chart.series.values():
        spans = {}
        for index, value in enumerate(values):
            if value is None and chart.shape != "area":
                continue
            stack = index, chart.shape == "bars" and (value or 0) < 0
            base = stacks.get(stack, 0.0) if chart.shape in ("bars", "area") else 0.0
            stacks[stack] = base + (value or 0)
            spans[index] = base, stacks[stack]
        result.append(spans)
    return result


def _ticks(values: Sequence[float]) -> list[float]:
    """Return round values for the y axis that cover zero and all values.

    >>> _ticks([3, 17]), _ticks([-4, 4])
    ([0, 5, 10, 15, 20], [-4, -2, 0, 2, 4])
    """
    low, high = min([0, *values]), max([0, *values])
    high = high if high > low else 1
    rough = (high - low) / 4
    power = 10 ** floor(log10(rough))
    step = next(factor * power for factor in (1, 2, 5, 10) if factor * power >= rough)
    return [index * step for index in range(floor(low / step), -floor(-high / step) + 1)]


def _x_coordinates(
    positions: Sequence[float], left: float, right: float
) -> tuple[list[float], float]:
    """Scale positions to the plot. Also return the smallest distance between two of them."""
    distinct = sorted(set(positions))
    gap = min((b - a for a, b in pairwise(distinct)), default=1.0)
    scale = (right - left) / (distinct[-1] - distinct[0] + gap)
    return [left + (at - distinct[0] + gap / 2) * scale for at in positions], max(gap * scale, 0.7)


def _draw_series(
    drawing: Drawing,
    chart: Chart,
    hex_color: str,
    bases: Sequence[Point],
    tops: Sequence[Point],
    bar_width: float,
) -> None:
    color = colors.HexColor(hex_color)
    if chart.shape == "bars":
        for (x, base), (_, top) in zip(bases, tops, strict=True):
            if top != base:  # a bar of zero height would be drawn as a line
                bar = Rect(x - bar_width / 2, min(base, top), bar_width, abs(top - base))
                bar.fillColor, bar.strokeColor = color, None
                drawing.add(bar)
        return
    if chart.shape == "area":
        outline = _flat([*tops, *reversed(bases)])
        drawing.add(Polygon(outline, fillColor=color, fillOpacity=0.45, strokeColor=None))
    if chart.shape != "points" and len(tops) > 1:
        drawing.add(PolyLine(_flat(tops), strokeColor=color, strokeWidth=1.2))
    if chart.shape == "points" or len(tops) <= MARKERS_MAX:
        for x, y in tops:
            drawing.add(Circle(x, y, 1.5, fillColor=color, strokeColor=None))


def _add_legend(drawing: Drawing, chart: Chart, left: float) -> None:
    """Name the series above the plot, and make the drawing taller to fit them."""
    entries, x, row = [], left, 0
    for name, color in zip(map(_shortened, chart.series), chart.series_colors(), strict=True):
        if x + 10 + _text_width(name) > drawing.width:
            x, row = left, row + 1
        entries.append((x, row, name, color))
        x += 22 + _text_width(name)
    drawing.height += (row + 1) * LINE_HEIGHT
    for x, row, name, color in entries:
        y = drawing.height - (row + 1) * LINE_HEIGHT + 2
        swatch = Rect(x, y, 6, 6)
        swatch.fillColor, swatch.strokeColor = colors.HexColor(color), None
        drawing.add(swatch)
        drawing.add(_text(x + 10, y + 0.5, name, "start"))


def _flat(points: Sequence[Point]) -> list[float]:
    return [coordinate for point in points for coordinate in point]


def _shortened(label: str) -> str:
    text = " ".join(label.split())
    return text if len(text) <= LABEL_LENGTH_MAX else f"{text[: LABEL_LENGTH_MAX - 3]}..."


def _text_width(text: str) -> float:
    return sum(stringWidth(part, font, FONT_SIZE) for part, font in font_runs(text, REGULAR))


def _text(x: float, y: float, text: str, anchor: Literal["start", "middle", "end"]) -> Group:
    x -= _text_width(text) * {"start": 0, "middle": 0.5, "end": 1}[anchor]
    group = Group()
    for part, font in font_runs(text, REGULAR):
        group.add(String(x, y, part, fontName=font, fontSize=FONT_SIZE, fillColor=GREY))
        x += stringWidth(part, font, FONT_SIZE)
    return group

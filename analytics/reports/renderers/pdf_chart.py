"""Draws a report's chart for a PDF, with its axes and legend."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from math import radians, sin
from typing import Final, Literal

from reportlab.graphics.shapes import Circle, Drawing, Group, Line, Polygon, PolyLine, String
from reportlab.lib import colors
from reportlab.pdfbase.pdfmetrics import stringWidth

from analytics.charts.colors import ANNOTATION_COLOR, BAND_OPACITY, STATUS_COLOR
from analytics.charts.plot import CELL_SIZE, MARKERS_MAX
from analytics.reports.document import Chart
from analytics.reports.renderers.pdf_text import REGULAR, font_runs
from analytics.reports.renderers.ticks import time_ticks, value_ticks
from engine.core.clock import DAY_S

GREY: Final = colors.HexColor("#5b6678")
RULE: Final = colors.HexColor("#e2e6ee")
FONT_SIZE: Final = 6.5
LINE_HEIGHT: Final = 11.0
LABEL_LENGTH_MAX: Final = 32
BAR_WIDTH_MAX: Final = 24.0
SLANT_DEGREES: Final = 30

Point = tuple[float, float]
Range = tuple[float, float]
Ticks = dict[float, str]


def chart_drawing(chart: Chart, width: float, height: float) -> Drawing:
    """Draw a chart that has at least one label. Its width and its plot's height are in points."""
    plot = _Plot(chart, width, height)
    if chart.shape == "heatmap":
        plot.draw_cells()
    else:
        plot.draw_annotations()
        plot.draw_runs()
        plot.draw_series()
    plot.draw_legend()
    return plot.drawing


class _Plot:
    """A drawing with the axes of a chart, to which its layers are added."""

    def __init__(self, chart: Chart, width: float, height: float):
        self._chart, self._spans = chart, _spans(chart)
        self._legend: dict[str, colors.Color] = {}
        positions = [at + chart.step_s / 2 for at in chart.positions()]
        gap = chart.step_s or min((b - a for a, b in pairwise(sorted({*positions}))), default=1.0)
        x_ticks, self._x_ends = _x_axis(chart, positions, gap)
        y_ticks, self._y_ends = _y_axis(chart, self._spans)
        widest = max(map(_text_width, x_ticks.values()), default=0)
        has_names = chart.axis == "category" and chart.shape != "heatmap" and not chart.edges
        y_margin = max(map(_text_width, y_ticks.values())) + 8
        room = width - max(y_margin, widest / 2) - widest / 2
        is_slanted = has_names and (widest + 6) * len(x_ticks) > room
        degrees, spacing, margin = 0, widest + 6, widest / 2
        if is_slanted:
            is_crowded = 14 * len(x_ticks) > room
            degrees, spacing, margin = (
                (90, 4.5, 0) if is_crowded else (SLANT_DEGREES, 14, 0.85 * widest)
            )
        self._left = max(y_margin, margin)
        self._right = width - (0 if is_slanted else widest / 2)
        self._bottom = 14 + widest * sin(radians(degrees)) + (LINE_HEIGHT if chart.x_title else 0)
        self._top = self._bottom + max(height, (FONT_SIZE + 1) * len(y_ticks))
        self._xs, self._step = [*map(self._x, positions)], max(self._x(gap) - self._x(0), 0.7)
        self.drawing = Drawing(width, self._top + 10)
        self._draw_axes(x_ticks, y_ticks, spacing, degrees)

    def _x(self, position: float) -> float:
        low, high = self._x_ends
        return self._left + (position - low) / (high - low or 1) * (self._right - self._left)

    def _y(self, value: float) -> float:
        low, high = self._y_ends
        return self._bottom + (value - low) / (high - low) * (self._top - self._bottom)

    def _draw_axes(self, x_ticks: Ticks, y_ticks: Ticks, spacing: float, degrees: int) -> None:
        for y, text in zip(map(self._y, y_ticks), y_ticks.values(), strict=True):
            self.drawing.add(_text(self._left - 4, y - 2, text, "end"))
            if self._chart.shape != "heatmap":
                self.drawing.add(
                    Line(self._left, y, self._right, y, strokeColor=RULE, strokeWidth=0.5)
                )
        free_from = 0.0
        for x, label in zip(map(self._x, x_ticks), x_ticks.values(), strict=True):
            if x >= free_from:
                free_from = x + spacing
                group = _text(0, 0, label, "end" if degrees else "middle")
                group.translate(x, self._bottom - 10)
                group.rotate(degrees)
                if degrees == 90:  # smaller letters let every bar keep its name
                    size = max(min(self._step, FONT_SIZE), spacing) / FONT_SIZE
                    group.scale(size, size)
                    group.translate(6, -FONT_SIZE / 3)
                self.drawing.add(group)
        self.drawing.add(_text((self._left + self._right) / 2, 3, self._chart.x_title, "middle"))

    def _fill(self, outline: Sequence[Point], color: colors.Color) -> None:
        self.drawing.add(Polygon(_flat(outline), fillColor=color, strokeColor=None))

    def _box(self, x: float, width: float, base: float, top: float, color: colors.Color) -> None:
        """Draw a rectangle that is large enough to be seen."""
        right, top = x + max(width, 0.5), top if abs(top - base) > 0.5 else base + 0.5
        self._fill([(x, base), (right, base), (right, top), (x, top)], color)

    def draw_cells(self) -> None:
        """Draw a heatmap. Its legend is the color scale."""
        chart, width = self._chart, self._step * CELL_SIZE
        values = [0, *(value or 0 for row in chart.series.values() for value in row)]
        ticks = value_ticks(min(values), max(values), chart.unit)

        def shade(value: float) -> colors.Color:
            if value == min(ticks) == 0:  # zero is neutral
                return RULE
            share = (value - min(ticks)) / (max(ticks) - min(ticks))
            return _color(chart.series_colors()[0], min(0.2 + 0.8 * share, 1))

        self._legend = {text: shade(tick) for tick, text in ticks.items()}
        for row, cells in enumerate(chart.series.values()):
            ends = self._y(row - CELL_SIZE / 2), self._y(row + CELL_SIZE / 2)
            for x, value in zip(self._xs, cells, strict=True):
                self._box(
                    x - width / 2,
                    width,
                    *ends,
                    colors.whitesmoke if value is None else shade(value),
                )

    def draw_annotations(self) -> None:
        """Mark events above the plot, and shade their periods and expected ranges."""
        for event in self._chart.annotations:
            start, end = map(self._x, self._chart.positions((event.start, event.end)))
            color = self._legend[event.kind] = _color(ANNOTATION_COLOR[event.kind])
            self._fill(
                [(start, self._top + 2), (start - 2, self._top + 6), (start + 2, self._top + 6)],
                color,
            )
            if self._chart.shades(event):
                self._box(
                    start,
                    end - start,
                    self._bottom,
                    self._top,
                    _color(ANNOTATION_COLOR[event.kind], 0.1),
                )
            if event.low is not None and event.high is not None:
                color = self._legend["expected"] = _color(STATUS_COLOR["success"], 0.3)
                self._box(start, end - start, self._y(event.low), self._y(event.high), color)

    def draw_runs(self) -> None:
        """Draw the bands and the dots. Failed runs are larger and opaque."""
        for depth, band in enumerate(self._chart.bands, 1):
            edges = zip([*self._xs, *self._xs[::-1]], [*band.low, *band.high[::-1]], strict=True)
            if outline := [(x, self._y(value)) for x, value in edges if value is not None]:
                self._legend[band.name] = _color(band.color, depth * BAND_OPACITY)
                self._fill(outline, self._legend[band.name])
        for dots in self._chart.dots:
            stands_out = self._chart.joins_runs or dots.color == STATUS_COLOR["failed"]
            radius, opacity = (1.4, 1.0) if stands_out else (0.9, 0.55)
            color = self._legend[dots.name] = _color(dots.color, opacity)
            for x, y in zip(self._chart.positions(dots.x), dots.y, strict=True):
                self.drawing.add(
                    Circle(self._x(x), self._y(y), radius, fillColor=color, strokeColor=None)
                )

    def draw_series(self) -> None:
        """Draw the bars, areas, lines or points."""
        chart, is_grouped = self._chart, self._chart.shape == "grouped_bars"
        slots = len(chart.series) if is_grouped else 1
        width = self._step * 0.92 if chart.edges else min(self._step * 0.7 / slots, BAR_WIDTH_MAX)
        for slot, (name, hex_color) in enumerate(
            zip(chart.series, chart.series_colors(), strict=True)
        ):
            is_faint, spans = name in chart.faint, self._spans[slot]
            color = _color(hex_color, 0.5 if is_faint else 1)
            if chart.is_in_legend(name):
                self._legend[name] = color
            bases = [(self._xs[index], self._y(base)) for index, (base, _) in spans.items()]
            tops = [(self._xs[index], self._y(top)) for index, (_, top) in spans.items()]
            # Among stacked bars, a faint series is only for comparison, and is drawn as a dashed
            # line.
            if is_grouped or (chart.shape == "bars" and not is_faint):
                for (x, base), (_, top) in zip(bases, tops, strict=True):
                    if top != base:
                        self._box(x + (slot % slots - slots / 2) * width, width, base, top, color)
                continue
            if chart.shape == "area":
                self._fill([*tops, *reversed(bases)], _color(hex_color, 0.45))
            if chart.shape != "points" and len(tops) > 1:
                self.drawing.add(
                    PolyLine(
                        _flat(tops),
                        strokeColor=color,
                        strokeWidth=1.2,
                        strokeLineJoin=1,
                        strokeDashArray=[2, 2] if is_faint else [],
                    )
                )
            # A line has markers only if they are few, and the chart has no dots of its own.
            if chart.shape == "points" or (len(tops) <= MARKERS_MAX and not chart.dots):
                for x, y in tops:
                    self.drawing.add(Circle(x, y, 1.5, fillColor=color, strokeColor=None))

    def draw_legend(self) -> None:
        """Name the layers above the plot if there are several, and make the drawing taller."""
        if len(self._legend) < 2:
            return
        entries, x, row = [], 0.0, 0
        for name, color in zip(map(_shortened, self._legend), self._legend.values(), strict=True):
            if x + 9 + _text_width(name) > self.drawing.width:
                x, row = 0, row + 1
            entries.append((x, row, name, color))
            x += 17 + _text_width(name)
        self.drawing.height += (row + 1) * LINE_HEIGHT
        for x, row, name, color in entries:
            y = self.drawing.height - (row + 1) * LINE_HEIGHT + 2
            self._box(x, 6, y, y + 6, color)
            self.drawing.add(_text(x + 9, y + 0.5, name, "start"))


def _spans(chart: Chart) -> list[dict[int, Range]]:
    """Return, for each series, the values at which its marks begin and end, by label index."""
    stacks: dict[tuple[int, bool], float] = {}
    result = []
    for name, values in chart.series.items():
        spans = {}
        own = stacks if chart.shape in ("bars", "area") and name not in chart.faint else {}
        for index, value in enumerate(values):
            if value is not None or chart.shape == "area":
                stack = index, chart.shape == "bars" and (value or 0) < 0
                base = own.get(stack, 0.0)
                own[stack] = base + (value or 0)
                spans[index] = base, own[stack]
        result.append(spans)
    return result


def _x_axis(chart: Chart, positions: Sequence[float], gap: float) -> tuple[Ticks, Range]:
    """Return the ticks and the ends of the x axis. `gap` is the least distance of two labels."""
    shown = [*positions, *chart.positions([*chart.x_range, *(x for d in chart.dots for x in d.x)])]
    low, high = min(shown), max(shown)
    if chart.axis == "category" or low == high:
        labels = map(_shortened, chart.short_labels())
        return dict(zip(positions, labels, strict=True)), (low - gap / 2, high + gap / 2)
    if chart.axis == "time":
        ticks = time_ticks(low, high, DAY_S if gap >= DAY_S else 1)
    else:
        ticks = value_ticks(low, high, chart.x_unit)
    margin = gap / 2 if chart.shape in ("bars", "grouped_bars") else 0
    shown += [*ticks, min(positions) - margin, max(positions) + margin]
    return ticks, (min(shown), max(shown))


def _y_axis(chart: Chart, spans: list[dict[int, Range]]) -> tuple[Ticks, Range]:
    """Return the ticks of the y axis, and its values at the bottom and at the top."""
    if chart.shape == "heatmap":
        return dict(enumerate(map(_shortened, chart.series))), (len(chart.series) - 0.5, -0.5)
    layers: list[Sequence[float | None]] = [
        *(span for series in spans for span in series.values()),
        *(band.low + band.high for band in chart.bands),
        *(dots.y for dots in chart.dots),
        *((event.low, event.high) for event in chart.annotations),
    ]
    values = [0, *(value or 0 for layer in layers for value in layer)]
    ticks = value_ticks(min(values), max(values), chart.unit)
    return ticks, (min(ticks), max(ticks))


def _color(hex_color: str, opacity: float = 1) -> colors.Color:
    return colors.Color(*colors.HexColor(hex_color).rgb(), alpha=opacity)


def _flat(points: Sequence[Point]) -> list[float]:
    return [coordinate for point in points for coordinate in point]


def _shortened(label: str) -> str:
    text = " ".join(label.split())
    return (
        text if len(text) <= LABEL_LENGTH_MAX else f"{text[: LABEL_LENGTH_MAX - 13]}…{text[-12:]}"
    )


def _text_width(text: str) -> float:
    return sum(stringWidth(part, font, FONT_SIZE) for part, font in font_runs(text, REGULAR))


def _text(x: float, y: float, text: str, anchor: Literal["start", "middle", "end"]) -> Group:
    x -= _text_width(text) * {"start": 0, "middle": 0.5, "end": 1}[anchor]
    group = Group()
    for part, font in font_runs(text, REGULAR):
        group.add(String(x, y, part, fontName=font, fontSize=FONT_SIZE, fillColor=GREY))
        x += stringWidth(part, font, FONT_SIZE)
    return group

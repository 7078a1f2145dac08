"""A small line chart in plain SVG, which fills the width of its tile or row."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from typing import Final, NamedTuple

from app.console.panel.elements import Element, element
from app.console.panel.parts import Tone, link
from app.console.table import Link

HEADROOM: Final = 1.08


class Point(NamedTuple):
    """A value at a position, such as a day's number. Its label is its tooltip."""

    x: float
    y: float
    label: str = ""
    target: Link | None = None


class Label(NamedTuple):
    """A text at a position on an axis."""

    at: float
    text: str


@dataclass(frozen=True, kw_only=True)
class SmallChart:
    """A line whose axis includes zero.

    Attributes:
        points: at least one, from left to right.
        description: the chart in words, for screen readers.
        height: the height of the plot in pixels.
        usual: the lowest and highest usual value, for a grey band.
        changed_at: the position from which the line has its tone. Without it, all of the line does.
        ended_at: the last position with that tone, unless it lasts.
        marks: events, which are named above the plot.
    """

    points: Sequence[Point]
    description: str
    height: int = 72
    tone: Tone = ""
    usual: tuple[float, float] | None = None
    changed_at: float | None = None
    ended_at: float | None = None
    x_labels: Sequence[Label] = ()
    y_labels: Sequence[Label] = ()
    marks: Sequence[Label] = ()


class _Axis(NamedTuple):
    start: float
    end: float

    def percent(self, value: float) -> float:
        """Return how far along the axis a value is. An axis without a length has it at its end."""
        length = self.end - self.start
        return round(100 * (value - self.start) / length, 2) if length else 100.0


def small_chart(chart: SmallChart) -> Element:
    """Return the element that draws a chart."""
    values = [0.0, *(point.y for point in chart.points), *(chart.usual or ())]
    across = _Axis(chart.points[0].x, chart.points[-1].x)
    down = _Axis(max(values) * HEADROOM, min(values) * HEADROOM)
    drawing = element(
        "svg",
        *_background(chart, across, down),
        *_lines(chart, across, down),
        viewBox="0 0 100 100",
        preserveAspectRatio="none",
        role="img",
        aria_label=chart.description,
    )
    labels = (
        *(_label("y", f"top:{down.percent(at)}%", text) for at, text in chart.y_labels),
        *(_label("x", f"--at:{across.percent(at)}%", text) for at, text in chart.x_labels),
        *(_label("event", f"--at:{across.percent(at)}%", text) for at, text in chart.marks),
    )
    plot = element(
        "div.plot", drawing, *labels, *_tooltips(chart, across), style=f"height:{chart.height}px"
    )
    margins = {"has-x": chart.x_labels, "has-y": chart.y_labels, "has-marks": chart.marks}
    return element(".".join(["div.chart", *filter(margins.get, margins)]), plot)


def _label(kind: str, position: str, text: str) -> Element:
    return element(f"span.tick.{kind}", text, style=position)


def _background(chart: SmallChart, across: _Axis, down: _Axis) -> list[Element]:
    shapes = [element("path.rule", d=f"M0 {down.percent(at)}H100") for at, _ in chart.y_labels]
    shapes += (element("path.mark", d=f"M{across.percent(at)} 0V100") for at, _ in chart.marks)
    if chart.usual:
        bottom, top = map(down.percent, chart.usual)
        shapes.append(element("path.band", d=f"M0 {top}H100V{bottom}H0Z"))
    return shapes


def _lines(chart: SmallChart, across: _Axis, down: _Axis) -> list[Element]:
    """Return the line before, during and after the change, and a dot for the latest value."""
    corners = [f"{across.percent(point.x)} {down.percent(point.y)}" for point in chart.points]
    since = -inf if chart.changed_at is None else chart.changed_at
    until = inf if chart.ended_at is None else chart.ended_at
    start = max(0, sum(point.x < since for point in chart.points) - 1)
    end = max(1, sum(point.x <= until for point in chart.points))
    tone = chart.tone or "calm"
    pieces = (
        ("calm", corners[: start + 1]),
        (tone, corners[start:end]),
        ("calm", corners[end - 1 :]),
    )
    lines = [
        element(f"path.series.{look}", d="M" + "L".join(piece))
        for look, piece in pieces
        if piece[1:]
    ]
    latest = tone if end == len(corners) else "calm"
    return [*lines, element(f"path.series.latest.{latest}", d=f"M{corners[-1]}h0")]


def _tooltips(chart: SmallChart, across: _Axis) -> list[Element]:
    """Return a strip over each point that has a target. The keyboard has other ways to it."""
    width = round(100 / len(chart.points), 2)
    return [
        link(
            point.target,
            look="strip",
            title=point.label,
            tabindex="-1",
            aria_hidden="true",
            style=f"left:{across.percent(point.x)}%;width:{width}%",
        )
        for point in chart.points
        if point.target
    ]

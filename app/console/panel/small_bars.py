"""Bar charts in plain HTML, in which some bars stand out."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from app.console.panel.elements import Element, element
from app.console.panel.small_chart import Label


class Bar(NamedTuple):
    """A value of at least zero. A marked bar has a color.

    Attributes:
        label: what the bar stands for, such as an hour.
        text: the value in words.
    """

    value: float
    is_marked: bool = False
    label: str = ""
    text: str = ""


def small_bars(bars: Sequence[Bar], description: str) -> Element:
    """Return upright bars without any text, for the end of a row."""
    highest = _highest(bars)
    drawn = (_bar(bar, f"height:{bar.value / highest:.0%}") for bar in bars)
    return element("div.bars", *drawn, role="img", aria_label=description)


def bar_chart(bars: Sequence[Bar], description: str, y_labels: Sequence[Label]) -> Element:
    """Return upright bars with both axes. The marked ones show their value."""
    highest = max([_highest(bars), *(label.at for label in y_labels)])
    rules = (
        element("div.level", element("span.tick.y", text), style=f"bottom:{at / highest:.1%}")
        for at, text in y_labels
    )
    drawn = (
        _bar(
            bar,
            f"height:{bar.value / highest:.1%}",
            element("span.tick", bar.label),
            element("b", bar.text) if bar.is_marked else None,
        )
        for bar in bars
    )
    return element("div.bars.large", *rules, *drawn, role="img", aria_label=description)


def compared_bars(bars: Sequence[Bar]) -> Element:
    """Return a few horizontal bars, each between its label and its value."""
    highest = _highest(bars)
    cells = (
        cell
        for bar in bars
        for cell in (
            element("span.muted", bar.label),
            _bar(bar, f"width:{bar.value / highest:.0%}"),
            element("span", bar.text),
        )
    )
    return element("div.compared", *cells)


def _highest(bars: Sequence[Bar]) -> float:
    return max(bar.value for bar in bars) or 1


def _bar(bar: Bar, size: str, *texts: Element | None) -> Element:
    tooltip = f"{bar.label}: {bar.text}"
    return element("i.marked" if bar.is_marked else "i", *texts, style=size, title=tooltip)

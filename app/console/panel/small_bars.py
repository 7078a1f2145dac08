"""A small bar chart for a row, in which some bars stand out."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from app.console.panel.elements import Element, element


class Bar(NamedTuple):
    """A value of at least zero. A marked bar has a color, and a label is shown below its bar."""

    value: float
    is_marked: bool = False
    label: str = ""


def small_bars(bars: Sequence[Bar], description: str, *, top: float = 0) -> Element:
    """Return the element that draws bars from zero. The axis reaches at least `top`."""
    highest = max(top, *(bar.value for bar in bars)) or 1
    drawn = (
        element(
            "i.marked" if bar.is_marked else "i",
            element("span.tick", bar.label) if bar.label else None,
            style=f"height:{bar.value / highest:.0%}",
        )
        for bar in bars
    )
    return element("div.bars", *drawn, role="img", aria_label=description)

"""The contents of table cells. The browser renders all of them as text, never as markup."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from app.console.widgets.format import clock, exact_time, status_color

type Part = dict[str, Any]
type Cell = str | int | Part | Sequence[Cell] | None
"""Text, one of the parts below, or several cells side by side. An empty cell shows a dash."""


class Link(NamedTuple):
    """A page of the console and its URL parameters.

    Without a page, the parameters are changed in the current URL, and an empty one is removed.
    """

    page: str
    params: Mapping[str, str]


def text(value: str, link: Link | None = None, *, tooltip: str = "") -> Part:
    """Return text that may be a link. By default, a long text is its own tooltip."""
    part = {"type": "text", "text": value, "link": link and link._asdict()}
    return part | {"tooltip": tooltip} if tooltip else part


def badge(label: str, color: str = "", link: Link | None = None, *, tooltip: str = "") -> Part:
    """Return a label, by default in the colour of its status. A green one is only a quiet dot."""
    return text(label, link, tooltip=tooltip) | {
        "type": "badge",
        "color": color or status_color(label),
    }


def lines(first: Cell, second: Cell) -> Cell:
    """Return a cell that is followed on its line by a quieter note, if there is one."""
    return {"type": "lines", "first": first, "second": second} if second else first


def when(
    time: str | None, zone: str, link: Link | None = None, *, is_relative: bool = True
) -> Cell:
    """Return a time as "5 min ago", which the browser keeps current, or else as "02:00 today".

    The tooltip has the exact time.
    """
    if not time:
        return None
    shown = {"time": time, "exact": f"{exact_time(time, zone)} {zone}", "relative": is_relative}
    return text(clock(time, zone), link) | {"type": "time", **shown}


def bars(label: str, values: Sequence[tuple[float, bool, Link]], slots: int) -> Cell:
    """Return a small bar chart. Each bar has a height, whether it is a failure, and a link."""
    if not values:
        return None
    highest = max(height for height, _, _ in values) or 1
    drawn = [
        {"height": round(height / highest, 2), "failed": failed, "link": link._asdict()}
        for height, failed, link in values
    ]
    return {"type": "bars", "text": label, "bars": drawn, "slots": slots}


def switch(label: str, *, is_on: bool, action: str) -> Part:
    """Return a switch that starts the table's action with this label, for its own row."""
    return {"type": "switch", "text": label, "on": is_on, "action": action}


def button(action: str) -> Part:
    """Return a button that starts an action for its row. Its first letter is its shortcut."""
    return {"type": "button", "text": action}

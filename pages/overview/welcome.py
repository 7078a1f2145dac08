"""The page of a cluster without jobs: the ways to start, and what Overview will look like."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from app.console.panel import Element, element, panel, parts
from app.console.panel.small_chart import Point, SmallChart, small_chart
from app.console.session import Console
from app.console.widgets.layout import first_job, header

_WIGGLE: Final = (100, 104, 97, 102, 95, 101, 106, 98, 100, 103)
"""The relative values of a steady example."""


def show_welcome(console: Console) -> None:
    """Show the ways to get started, above an example that is labelled as one."""
    can_start = console.may("job:create")
    with header("Welcome", "There are no jobs yet." if can_start else ""):
        pass
    if can_start:
        aside = "It shows you what ran, what did not, and why."
        panel(parts.answer("Chronos runs your jobs on time.", aside), key="welcome")
    first_job(console)
    if can_start:
        title, caption = "Your mornings will look like this", "an example with made-up jobs"
        panel(parts.section(title, caption, _example()), key="example")


def _example() -> Element:
    problems = parts.items(
        parts.item(
            "sales failed, and blocks 2 jobs",
            parts.code("KeyError: 'amount'"),
            parts.toned("6 h ago"),
            tone="bad",
        ),
        parts.item(
            "stock-load: rows dropped to zero",
            "It is usually 112,000 to 137,000",
            parts.toned("2 d ago"),
            tone="warn",
        ),
    )
    next_runs = {"08:15": "price-feed", "08:30": "address-check", "09:00": "finance-mail"}
    lines = (parts.line(parts.toned(time), name) for time, name in next_runs.items())
    tiles = parts.tiles(
        3,
        _tile("stock-load", "rows", "0", "was 124,000", [0, 0]),
        _tile("churn-model", "auc", "0.66", "was 0.91", [72, 73, 71, 73, 72]),
        _tile("index-rebuild", "duration", "3.1 min", "+55%", [1.55 * value for value in _WIGGLE]),
    )
    top = parts.columns("aside", problems, parts.section("Coming up", "", *lines))
    return element("div.stack", top, tiles)


def _tile(job: str, measure: str, value: str, note: str, latest: Sequence[float]) -> Element:
    earlier = _WIGGLE * 4
    chart = SmallChart(
        points=[Point(*point) for point in enumerate((*earlier, *latest))],
        description=f"Example: {measure} of {job} is {value}, {note}",
        tone="warn",
        usual=(min(earlier), max(earlier)),
        changed_at=len(earlier),
    )
    return parts.tile(job, measure, value, parts.toned(note, "warn"), small_chart(chart))

"""Renders a job's latest runs as a small SVG bar chart for a table cell."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from analytics.charts.colors import STATUS_COLOR

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS: Final = 20
WIDTH_PX: Final = 5
HEIGHT_PX: Final = 22
PADDING_PX: Final = 7
"""Padding above and below the bars, needed because an image fills its whole cell."""
BAR_HEIGHT_MIN_PX: Final = 3
SUCCESS_OPACITY: Final = 0.6
"""Opacity of successful runs, reduced so that failures stand out."""


def run_bars(runs: Sequence[types.RecentRun]) -> str:
    """Return a bar chart of run durations, with failures in red and the latest at the right.

    Args:
        runs: a job's `recent_runs`, oldest first.

    Returns:
        An SVG data URL, or "" if there are no runs.
    """
    if not runs:
        return ""
    longest = max((run["duration_ms"] or 0 for run in runs), default=0) or 1
    first = RUNS - len(runs)
    bars = []
    for index, run in enumerate(runs[-RUNS:]):
        height = (
            BAR_HEIGHT_MIN_PX
            + (HEIGHT_PX - BAR_HEIGHT_MIN_PX) * (run["duration_ms"] or 0) / longest
        )
        color = STATUS_COLOR["failed" if run["failed"] else "success"]
        opacity = 1 if run["failed"] else SUCCESS_OPACITY
        bars.append(
            f"<rect x='{(max(0, first) + index) * WIDTH_PX}' "
            f"y='{PADDING_PX + HEIGHT_PX - height:.1f}' "
            f"width='{WIDTH_PX - 1}' height='{height:.1f}' fill='{color}' opacity='{opacity}'/>"
        )
    size = f"width='{RUNS * WIDTH_PX}' height='{HEIGHT_PX + 2 * PADDING_PX}'"
    svg = f"<svg xmlns='http://www.w3.org/2000/svg' {size}>{''.join(bars)}</svg>"
    return f"data:image/svg+xml;utf8,{quote(svg)}"

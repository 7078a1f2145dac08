"""Chart colors: mid tones that are legible on both light and dark backgrounds."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

STATUS_COLOR: Final = {
    "success": "#1FA971",
    "failed": "#E5484D",
    "running": "#0B8FE0",
    "pending": "#7C8794",
    "skipped": "#A855F7",
    "missed": "#E93D9B",
    "cancelled": "#B5A800",
    "unknown": "#E07B0A",
}
"""One color for each status. `status_color` in the console gives badges the same hues."""
SUCCESS_OPACITY: Final = 0.55
"""Opacity of successful runs, reduced so that failures stand out."""
BAND_OPACITY: Final = 0.12
"""Opacity of a chart's outer band. The band inside it has twice as much."""
GREY: Final = "#7C8794"
GRID: Final = "#7C879422"
ACCENT: Final = "#6366F1"
FORECAST_FILL: Final = "rgba(99, 102, 241, 0.2)"
TONES: Final = {"calm": ACCENT, "bad": STATUS_COLOR["failed"], "good": STATUS_COLOR["success"]}
"""Series colors, keyed by the tone that a report assigns to each series."""
ANNOTATION_COLOR: Final = {
    "anomaly": "#C77E05",
    "incident": STATUS_COLOR["failed"],
    "edit": GREY,
    "fault": GREY,
    "current time": GREY,
    "proposed time": ACCENT,
    "competing job": "#C77E05",
}
PALETTE: Final = (
    *(ACCENT, "#F99101", "#11C989", "#920D6F", "#BDA8DB"),
    *("#3345B3", "#758FFF", "#584E00", "#0E9AA7", GREY),
)
"""Series colors. With each kind of color blindness, the first eight differ from one another, from
the red of failures and from the grey of the remaining groups.
"""


def series_colors(names: Iterable[str]) -> dict[str, str]:
    """Assign a color to each distinct series name. A run status has its usual color."""
    return {
        name: STATUS_COLOR.get(name, PALETTE[index % len(PALETTE)])
        for index, name in enumerate(dict.fromkeys(names))
    }


def translucent(color: str, opacity: float) -> str:
    """Return a color that is given as `#RRGGBB` with an opacity."""
    red, green, blue = bytes.fromhex(color[1:])
    return f"rgba({red}, {green}, {blue}, {opacity})"

"""The component that draws a figure with Plotly's cartesian bundle."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, Literal, TypedDict

import orjson
import streamlit as st

from analytics.charts.parts import CONFIG, Figure
from app.console.bundles import bundle_url

TRACE_TYPES: Final = frozenset(
    (
        *("bar", "box", "contour", "heatmap", "histogram", "histogram2d", "histogram2dcontour"),
        *("image", "pie", "scatter", "scatterternary", "violin"),
    )
)
"""The types of trace that the bundle can draw."""
DEFAULT_HEIGHT: Final = 340
_VIEW: Final = Path(__file__).parent / "view"

_chart = st.components.v2.component(
    "chronos_chart",
    html='<div class="chart-frame" role="figure"></div>',
    js=(_VIEW / "chart.js").read_text(encoding="utf-8"),
    isolate_styles=False,  # Plotly adds its styles to the document
)


class ChartEvent(TypedDict, total=False):
    """A user's click or drag in a chart. It is empty if there was none.

    Attributes:
        point: the `x`, `y`, `customdata`, `curve_number` and `point_number` of a clicked point.
        box: the ranges `x` and `y` of a dragged box, and in `yref` the name of its y axis.
    """

    point: dict[str, Any]
    box: dict[str, Any]


def plotly_url() -> str:
    """Return the URL of Plotly's bundle."""
    return bundle_url("plotly")


def plotly_figure(
    figure: Figure, *, key: str, alt: str, reports: Sequence[Literal["point", "box"]] = ()
) -> ChartEvent:
    """Draw a figure, and return the user's click or box once.

    Args:
        figure: the traces and the layout.
        key: the chart's name, which is unique on its page.
        alt: the chart in words, for screen readers.
        reports: the events that run the page again. With "box", dragging selects.
    """
    height = int(figure["layout"].get("height") or DEFAULT_HEIGHT)
    layout, config = figure["layout"] | {"height": height}, CONFIG
    if "box" in reports:
        layout["dragmode"] = "select"
        # Plotly's own zoom is left out, because the URL would not have its range.
        config = CONFIG | {"modeBarButtons": [["toImage"]]}
    # As one string, the browser can compare it with what it has drawn. NaN becomes null.
    text = orjson.dumps(
        figure | {"layout": layout, "config": config}, option=orjson.OPT_SERIALIZE_NUMPY
    ).decode()
    _chart(
        data={"figure": text, "alt": alt, "reports": [*reports], "script": plotly_url()},
        key=key,
        height=height,
        on_event_change=partial(_store_event, key),
    )
    event: ChartEvent = st.session_state.pop(f"_{key}_event", {})
    return event


def _store_event(key: str) -> None:
    """Keep an event until it is handled, because a rerun that is interrupted would drop it."""
    if event := st.session_state[key].get("event"):
        st.session_state[f"_{key}_event"] = event

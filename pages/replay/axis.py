"""Builds the Vega-Lite spec and alt text for the timeline of a replay session's steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from analytics.charts.colors import ACCENT, STATUS_COLOR
from engine.core.english import counted

LINE_PX: Final = 46
AROUND_PX: Final = 64
ABOVE_PX: Final = 18
"""Space above the first row for a step's label."""
_GREY: Final = "#7C8794"

Json = Mapping[str, Any]


def axis(steps: Sequence[Json], cursor: int) -> dict[str, Any]:
    """Return a Vega-Lite chart with a row for each attempt and a point for each step.

    A click sets `number` in the selection `chosen`. The time axis is logarithmic and starts at
    zero, because steps are fractions of a millisecond apart while responses take seconds.
    """
    values = [
        {
            "number": step["number"],
            "attempt": f"attempt {step['attempt']}",
            "ms": max(0.0, step["offset_ms"]),
            "what": step["kind"],
            "after": f"{step['offset_ms']:,.1f} ms",
            "state": _state(step, cursor),
            "is_current": step["number"] == cursor,
            "label": step["kind"] if step["number"] == cursor else "",
        }
        # A retry has the same time as its error, so failed steps are drawn last to stay visible.
        for step in sorted(steps, key=lambda step: (step["attempt"], step["failed"]))
    ]
    lines = len({point["attempt"] for point in values})
    x = {
        "field": "ms",
        "type": "quantitative",
        "title": "ms since the attempt started",
        "scale": {"type": "symlog", "constant": 1, "domainMin": 0},
        "axis": {
            "labelColor": _GREY,
            "titleColor": _GREY,
            "titleFontWeight": "normal",
            "gridColor": "#7C879422",
            "domain": False,
            "tickCount": 6,
        },
    }
    y = {
        "field": "attempt",
        "type": "nominal",
        "title": None,
        "sort": None,
        "scale": {"paddingOuter": 0.4},
        "axis": {
            "labelColor": _GREY,
            "ticks": False,
            "domain": False,
            "grid": True,
            "gridColor": "#7C879444",
        },
    }
    states = {
        "failed": STATUS_COLOR["failed"],
        "succeeded": STATUS_COLOR["success"],
        "taken": ACCENT,
        "upcoming": _GREY,
    }
    return {
        "height": LINE_PX * lines + AROUND_PX,
        "padding": {"top": ABOVE_PX, "right": 5, "bottom": 5, "left": 5},
        "data": {"values": values},
        "encoding": {"x": x, "y": y},
        "layer": [
            {
                "params": [{"name": "chosen", "select": {"type": "point", "fields": ["number"]}}],
                "mark": {"type": "point", "filled": True, "opacity": 1, "cursor": "pointer"},
                "encoding": {
                    "color": {
                        "field": "state",
                        "type": "nominal",
                        "scale": {"domain": list(states), "range": list(states.values())},
                        "legend": None,
                    },
                    "size": {
                        "condition": {"test": "datum.is_current", "value": 320},
                        "value": 110,
                    },
                    "tooltip": [
                        {"field": "number", "title": "Step"},
                        {"field": "what", "title": "What"},
                        {"field": "after", "title": "After"},
                    ],
                },
            },
            {
                "mark": {"type": "text", "dy": -14, "color": _GREY, "fontSize": 11},
                "encoding": {"text": {"field": "label"}},
            },
        ],
        "config": {"view": {"stroke": None}},
    }


def _state(step: Json, cursor: int) -> str:
    """Return the state that colors a step. Only the end of a successful attempt is green."""
    if step["failed"]:
        return "failed"
    if step["kind"] == "complete":
        return "succeeded"
    return "taken" if step["number"] <= cursor else "upcoming"


def describe_axis(steps: Sequence[Json], cursor: int) -> str:
    """Describe the replay timeline in words, for screen readers."""
    failed = [str(step["number"]) for step in steps if step["failed"]]
    first, last = steps[0]["attempt"], steps[-1]["attempt"]
    attempts = f"attempt {first}" if first == last else f"attempts {first} to {last}"
    text = (
        f"Timeline of {counted(len(steps), 'step')} of {attempts}; the replay is positioned after "
        f"step {cursor}"
    )
    return text + (f"; failed: step {', '.join(failed)}" if failed else "")

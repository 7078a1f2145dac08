"""A bar chart of the durations of a job's latest runs, coloured by their results."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from analytics.charts.colors import GREY, GRID, STATUS_COLOR, SUCCESS_OPACITY
from analytics.charts.units import duration
from app.console.widgets.format import clock
from pages.executions.run_table import duration_ns

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS_SHOWN: Final = 50
SELECTION: Final = "chosen"
BAR_SHARE_MIN: Final = 0.06
"""The smallest bar as a share of the tallest, so that short and open runs can be clicked too."""
UNITS_NS: Final = {"h": 3_600e9, "min": 60e9, "s": 1e9, "ms": 1e6}


def duration_chart(runs: Sequence[types.Execution], zone: str) -> dict[str, Any]:
    """Return a Vega-Lite chart with one bar for each run. `runs` are given newest first."""
    longest_ns = max(duration_ns(run) or 0 for run in runs) or UNITS_NS["ms"]
    unit = next((name for name, size in UNITS_NS.items() if longest_ns >= 3 * size), "ms")
    values = [
        {
            "id": run["id"],
            "position": position,
            "height": max(duration_ns(run) or 0, BAR_SHARE_MIN * longest_ns) / UNITS_NS[unit],
            "status": run["status"],
            "scheduled": clock(run["scheduled_time"], zone),
            "duration": duration(duration_ns(run)),
        }
        for position, run in enumerate(reversed(runs))
    ]
    statuses = [status for status in STATUS_COLOR if any(run["status"] == status for run in runs)]
    return {
        "height": 190,
        "data": {"values": values},
        "params": [{"name": SELECTION, "select": {"type": "point", "fields": ["id"]}}],
        "mark": {"type": "bar", "cornerRadiusEnd": 2, "cursor": "pointer"},
        "encoding": {
            "x": {
                "field": "position",
                "type": "ordinal",
                "axis": None,
                "scale": {"domain": list(range(RUNS_SHOWN)), "paddingInner": 0.25},
            },
            "y": {
                "field": "height",
                "type": "quantitative",
                "title": None,
                "axis": {
                    "labelExpr": f"datum.label + ' {unit}'",
                    "tickCount": 4,
                    "labelColor": GREY,
                    "gridColor": GRID,
                },
            },
            "color": {
                "field": "status",
                "type": "nominal",
                "scale": {"domain": statuses, "range": [STATUS_COLOR[name] for name in statuses]},
                "legend": {"orient": "top", "title": None, "labelColor": GREY},
            },
            "opacity": {
                "condition": {"test": "datum.status == 'success'", "value": SUCCESS_OPACITY},
                "value": 1,
            },
            "tooltip": [{"field": name} for name in ("scheduled", "status", "duration")],
        },
        "config": {"view": {"stroke": None}},
    }

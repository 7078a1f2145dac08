"""Builds the chart of run lateness and failures over time during a chaos experiment."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import BAND, STATUS_COLOR
from analytics.charts.parts import Figure, Json, count_axis, curve, time_figure
from analytics.charts.units import milliseconds
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LATE: Final = "latest start"
BARS: Final = {status: STATUS_COLOR[status] for status in ("failed", "missed", "skipped")}
LATENESS_AXIS: Final = {
    "overlaying": "y",
    "side": "right",
    "title": {"text": "ms late"},
    "rangemode": "tozero",
    "tickmode": "auto",
    "showgrid": False,
    "zeroline": False,
    "automargin": True,
}
FAULT: Final[Figure] = {
    "type": "rect",
    "yref": "paper",
    "y0": 0,
    "y1": 1,
    "fillcolor": BAND,
    "line": {"width": 0},
    "layer": "below",
    "label": {"text": "fault", "textposition": "top center"},
}


def experiment_chart(timeline: types.ExperimentTimeline, zone: str) -> Figure:
    """Build a chart of run lateness, unsuccessful runs and the injected faults."""
    points: Sequence[Json] = timeline["points"]
    faults: Sequence[Json] = timeline["faults"]
    ends = [*filter(None, (timeline["since"], timeline["until"]))]
    clock = chart_clock_for(ends, zone)
    x = [clock.position(point["time"]) for point in points]
    late = curve(x, [point["late_ms"] for point in points], STATUS_COLOR["running"])
    late |= {"name": LATE, "showlegend": True, "hoverinfo": "y+name", "yaxis": "y2"}
    bars = [
        {
            "type": "bar",
            "name": name,
            "x": x,
            "y": [point.get(name, 0) for point in points],
            "marker": {"color": color},
        }
        for name, color in BARS.items()
    ]
    figure = time_figure([late, *bars], clock, "runs", height=260)
    figure["layout"]["xaxis"]["range"] = [*map(clock.position, ends)]  # a fault may end later
    most = max((sum(point.get(name, 0) for name in BARS) for point in points), default=0)
    figure["layout"]["yaxis"] |= count_axis(most) | {"range": [0, max(most, 1) * 1.1]}
    figure["layout"] |= {
        "barmode": "stack",
        "hovermode": "x unified",
        "yaxis2": LATENESS_AXIS,
        "shapes": [
            FAULT | {"x0": clock.position(fault["since"]), "x1": clock.position(fault["until"])}
            for fault in faults
        ],
    }
    return figure


def describe_experiment_chart(timeline: types.ExperimentTimeline) -> str:
    """Describe the chaos experiment chart in one sentence, for screen readers."""
    points: Sequence[Json] = timeline["points"]
    runs, failed, missed, skipped = (
        sum(point.get(name, 0) for point in points) for name in ("runs", *BARS)
    )
    late = max((point["late_ms"] for point in points), default=0.0)
    return (
        f"{counted(runs, 'run')} before and during the experiment, {failed:,} failed, "
        f"{missed:,} missed, {skipped:,} skipped; the latest began {milliseconds(late)} late"
    )

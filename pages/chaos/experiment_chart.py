"""Builds the chart of run lateness and failures over time during a chaos experiment."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import moment
from analytics.charts.colors import BAND, GREY, GRID, STATUS_COLOR
from analytics.charts.units import milliseconds
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LATE: Final = "latest start"
BARS: Final = {
    "failed": STATUS_COLOR["failed"],
    "missed": STATUS_COLOR["missed"],
    "skipped": STATUS_COLOR["cancelled"],
}
AXIS: Final = {"axisLabel": {"color": GREY}, "nameTextStyle": {"color": GREY}}


def experiment_chart(timeline: types.ExperimentTimeline, zone: str) -> dict[str, Any]:
    """Return ECharts options for run lateness, unsuccessful runs and the injected faults."""
    since, until = _moment(timeline["since"]), _moment(timeline["until"])
    step = timedelta(seconds=timeline["step_seconds"])
    count = int((until - since) / step) + 1
    labels = [(since + step * index).astimezone(ZoneInfo(zone)) for index in range(count)]
    points = {round((_moment(point["time"]) - since) / step): point for point in timeline["points"]}

    def of(name: str) -> list[Any]:
        return [points[index].get(name) if index in points else None for index in range(count)]

    def place(text: str | None) -> int:
        return max(0, min(count - 1, round((_moment(text) - since) / step)))

    bars = [
        {
            "name": name,
            "type": "bar",
            "stack": "all",
            "yAxisIndex": 1,
            "barMaxWidth": 10,
            "itemStyle": {"color": color},
            "data": of(name),
        }
        for name, color in BARS.items()
    ]
    late = {
        "name": LATE,
        "type": "line",
        "showSymbol": False,
        "connectNulls": True,
        "itemStyle": {"color": STATUS_COLOR["running"]},
        "data": of("late_ms"),
        "markArea": {
            "silent": True,
            "itemStyle": {"color": BAND},
            "label": {"color": GREY, "position": "insideTop"},
            "data": [
                [
                    {"name": "fault", "xAxis": place(window["since"])},
                    {"xAxis": place(window["until"])},
                ]
                for window in timeline["faults"]
            ],
        },
    }
    return {
        "animation": False,
        "aria": {"enabled": True},
        "grid": {"left": 56, "right": 40, "top": 44, "bottom": 24},
        "legend": {"top": 0, "left": 0, "itemWidth": 12, "textStyle": {"color": GREY}},
        "tooltip": {"trigger": "axis"},
        "xAxis": {"type": "category", "data": [f"{label:%H:%M:%S}" for label in labels], **AXIS},
        "yAxis": [
            {"type": "value", "name": "ms", "splitLine": {"lineStyle": {"color": GRID}}, **AXIS},
            {"type": "value", "name": "runs", "minInterval": 1, "splitLine": {"show": False}}
            | AXIS,
        ],
        "series": [late, *bars],
    }


def describe_experiment_chart(timeline: types.ExperimentTimeline) -> str:
    """Describe the chaos experiment chart in one sentence, for screen readers."""
    points: Sequence[Mapping[str, Any]] = timeline["points"]
    runs, failed, missed, skipped = (
        sum(point.get(name, 0) for point in points) for name in ("runs", *BARS)
    )
    late = max((point["late_ms"] for point in points), default=0.0)
    return (
        f"{counted(runs, 'run')} before and during the experiment, {failed:,} failed, "
        f"{missed:,} missed, {skipped:,} skipped; the latest began {milliseconds(late)} late"
    )


def _moment(text: str | None) -> datetime:
    instant = moment(text)
    assert instant is not None
    return instant

"""Lateness and failures over time while something was broken on purpose. Pure, as `charts`."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import moment
from analytics.charts.colors import BAND, GREY, GRID, STATUS_COLOR
from analytics.charts.units import milliseconds
from app.console.widgets.format import counted

Json = Mapping[str, Any]
LATE: Final = "latest start"
BARS: Final = {
    "failed": STATUS_COLOR["failed"],
    "missed": STATUS_COLOR["missed"],
    "skipped": STATUS_COLOR["cancelled"],
}
AXIS: Final = {"axisLabel": {"color": GREY}, "nameTextStyle": {"color": GREY}}


def trial_chart(found: Json, zone: str) -> dict[str, Any]:
    """ECharts options: a line of lateness, bars of unsuccessful runs, and the fault."""
    since, until = _moment(found["since"]), _moment(found["until"])
    step = timedelta(seconds=found["step_seconds"])
    count = int((until - since) / step) + 1
    labels = [(since + step * place).astimezone(ZoneInfo(zone)) for place in range(count)]
    points = {round((_moment(one["time"]) - since) / step): one for one in found["points"]}

    def of(name: str) -> list[Any]:
        return [points[place].get(name) if place in points else None for place in range(count)]

    def place(text: str) -> int:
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
                [{"name": "fault", "xAxis": place(one["since"])}, {"xAxis": place(one["until"])}]
                for one in found["faults"]
            ],
        },
    }
    return {
        "animation": False,
        "aria": {"enabled": True},
        "grid": {"left": 56, "right": 40, "top": 44, "bottom": 24},
        "legend": {"top": 0, "left": 0, "itemWidth": 12, "textStyle": {"color": GREY}},
        "tooltip": {"trigger": "axis"},
        "xAxis": {"type": "category", "data": [f"{at:%H:%M:%S}" for at in labels], **AXIS},
        "yAxis": [
            {"type": "value", "name": "ms", "splitLine": {"lineStyle": {"color": GRID}}, **AXIS},
            {"type": "value", "name": "runs", "minInterval": 1, "splitLine": {"show": False}}
            | AXIS,
        ],
        "series": [late, *bars],
    }


def in_words(found: Json) -> str:
    """The same in a sentence."""
    runs, failed, missed, skipped = (
        sum(point.get(name, 0) for point in found["points"]) for name in ("runs", *BARS)
    )
    late = max((point["late_ms"] for point in found["points"]), default=0.0)
    return (
        f"{counted(runs, 'run')} before and during the experiment, {failed:,} failed, "
        f"{missed:,} missed, {skipped:,} skipped; the latest began {milliseconds(late)} late"
    )


def _moment(text: str) -> datetime:
    found = moment(text)
    assert found is not None
    return found

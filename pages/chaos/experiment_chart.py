"""Builds the charts of unsuccessful runs and of lateness during a chaos experiment."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import ACCENT, STATUS_COLOR
from analytics.charts.parts import Json
from analytics.reports.document import Annotation, Chart

STATUSES: Final = ("failed", "missed", "skipped")


def experiment_charts(timeline: Json, zone: str) -> tuple[Chart, Chart]:
    """Return the two charts of an experiment's timeline, with the injected faults marked."""
    points, ends = timeline["points"], [*filter(None, (timeline["since"], timeline["until"]))]
    clock = chart_clock_for(ends, zone)
    at = clock.position
    runs = Chart(
        title="Unsuccessful runs",
        shape="bars",
        unit="count",
        axis="time",
        x_title=clock.title,
        x_range=tuple(map(at, ends)),  # a fault may end later
        labels=tuple(at(point["time"]) for point in points),
        series={name: tuple(point.get(name, 0) for point in points) for name in STATUSES},
        tones=(),
        colors=tuple(STATUS_COLOR[name] for name in STATUSES),
        annotations=tuple(
            Annotation("fault", "", fault["text"], at(fault["since"]), at(fault["until"]))
            for fault in timeline["faults"]
        ),
    )
    late = {"highest lateness": tuple(point["late_ms"] for point in points)}
    return runs, replace(
        runs, title="Lateness", shape="line", unit="ms", series=late, colors=(ACCENT,)
    )

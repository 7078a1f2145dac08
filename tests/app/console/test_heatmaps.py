"""Tests for the heatmaps: the positions, colours and tooltips of their cells."""

from __future__ import annotations

from datetime import date
from typing import Any

from app.console.widgets.heatmaps import Measure, day_map, week_map

RUNS = Measure("Runs", "runs", "count(*)", "#00FF00")
DURATION = Measure("Duration", "duration_p95_ms", "max(duration_ms)", "#0000FF")
DAYS: list[dict[str, Any]] = [
    {"date": "2026-11-24", "runs": 1234, "failed": 0, "duration_p95_ms": 1500.0},
    {"date": "2026-11-30", "runs": 3, "failed": 2, "skipped": 4, "duration_p95_ms": None},
]


def test_days_are_placed_by_week_and_weekday() -> None:
    (cells,) = day_map(DAYS, date(2026, 11, 24), date(2026, 11, 30), RUNS)["data"]
    assert cells["x"] == [0, 0, 0, 0, 0, 0, 1]
    assert [round(base + 0.5) for base in cells["base"]] == [1, 2, 3, 4, 5, 6, 0]
    assert cells["customdata"][-1] == ["2026-11-30"]
    assert [cells["hovertext"][index] for index in (0, 1, 6)] == [
        "Tue 24 Nov<br>1,234 runs<br>duration p95 1.5 s",
        "Wed 25 Nov<br>no runs",
        "Mon 30 Nov<br>3 runs<br>2 failed<br>4 skipped",
    ]


def test_only_hours_with_a_value_have_the_colour_of_the_measure() -> None:
    (cells,) = week_map([{"weekday": 1, "hour": 9, "runs": 5}], RUNS)["data"]
    colors = zip(cells["customdata"], cells["marker"]["color"], strict=True)
    assert [name for (name,), color in colors if color == RUNS.color] == ["Tue 09"]
    assert RUNS.color not in week_map([], RUNS)["data"][0]["marker"]["color"]


def test_peak_value_is_formatted() -> None:
    assert (RUNS.peak(DAYS), DURATION.peak(DAYS), RUNS.peak([])) == ("1,234", "1.5 s", "0")

"""Tests for the heat maps: cells, tooltips and click handling."""

from __future__ import annotations

from typing import Any

import pytest

from app.console.widgets.heatmaps import MEASURES, format_peak_value, picked_day, week_map, year_map


def numbers(runs: int, failed: int = 0, **fields: Any) -> dict[str, Any]:
    blank = {"skipped": 0, "duration_p95_ms": None, "lateness_p95_ms": None}
    return {"runs": runs, "failed": failed, **blank, **fields}


YEAR = {
    "year": 2026,
    "days": [
        {"date": "2026-11-24", **numbers(1234, duration_p95_ms=1500.0)},
        {"date": "2026-11-25", **numbers(3, failed=2, skipped=4)},
    ],
    "hours": [{"weekday": 1, "hour": 9, **numbers(5, failed=1)}],
}


def test_day_tooltip_summarizes_its_runs() -> None:
    (series,) = year_map(YEAR, "runs")["series"]
    assert [cell["name"] for cell in series["data"]] == [
        "Tue 24 Nov: 1,234 runs, 0 failed, p95 1.5 s",
        "Wed 25 Nov: 3 runs, 2 failed, 4 skipped",
    ]


def test_week_map_positions_cells_by_hour_and_weekday() -> None:
    (series,) = week_map(YEAR, "failed")["series"]
    assert series["data"][0]["value"] == [9, 1, 1]
    assert series["data"][0]["name"].startswith("Tue 09:00: 5 runs")


@pytest.mark.parametrize("measure", MEASURES.values())
def test_measure_without_data_gives_an_empty_map(measure: str) -> None:
    nothing = {"year": 2026, "days": [], "hours": []}
    assert year_map(nothing, measure)["series"][0]["data"] == []
    assert week_map(nothing, measure)["visualMap"]["max"] == 1


def test_click_selects_the_day_drawn_there() -> None:
    click = {"selected": [{"data_indices": [0]}]}
    assert picked_day(YEAR, "runs", click) == "2026-11-24"
    assert picked_day(YEAR, "failed", click) == "2026-11-25"
    assert picked_day(YEAR, "failed", {"selected": [{"data_indices": [7]}]}) is None
    assert picked_day(YEAR, "runs", {"selected": []}) is None


def test_peak_value_is_formatted() -> None:
    # a list in this case
    assert format_peak_value(YEAR["days"], "runs") == "1,234"  # type: ignore[arg-type]
    assert format_peak_value(YEAR["days"], "duration_p95_ms") == "1.5 s"  # type: ignore[arg-type]  # as above
    assert format_peak_value([], "failed") == "0"

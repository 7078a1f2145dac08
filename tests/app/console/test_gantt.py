"""Tests for the Gantt chart: mark positions, links and axis labels."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

from pages.overview.gantt import LEVELS_MAX, gantt

SINCE = datetime(2026, 11, 25, 12, tzinfo=UTC)
HOUR_MS = 3_600_000


def at(minutes: float) -> str:
    return (SINCE + timedelta(minutes=minutes)).isoformat()


def mark(begin: float | None, end: float | None, **fields: Any) -> dict[str, Any]:
    return {
        "kind": "run",
        "runs": 1,
        "from": None if begin is None else at(begin),
        "to": None if end is None else at(end),
        "status": "success",
        "execution_id": "exe_a",
        "job_id": "job_a",
        "job_name": "a",
        "fire": None,
        "lateness_ms": None,
        "counts": {"success": 1},
        **fields,
    }


def draw_gantt(*marks: dict[str, Any], label: str = "ns/a", **lane: Any) -> dict[str, Any]:
    row = {"label": label, "cell_s": 0.0, "planned_more": False, "marks": list(marks), **lane}
    board = {"since": at(0), "until": at(60), "now": at(50), "lanes": [row]}
    return gantt(board, "UTC")


def values(spec: dict[str, Any], layer: int) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = spec["layer"][layer]["data"]["values"]
    return rows


LEADS, BARS, MORE, PLANNED, NOW = range(5)


def test_only_overlapping_bars_are_stacked() -> None:
    apart = values(draw_gantt(mark(1, 5), mark(6, 9)), BARS)
    assert apart[0]["y"] == apart[1]["y"]
    over = values(draw_gantt(mark(1, 5), mark(3, 9), mark(6, 7)), BARS)
    first, second, third = over
    assert first["y2"] <= second["y"]
    assert third["y"] == first["y"]


def test_many_overlapping_bars_fit_in_the_lane() -> None:
    bars = values(draw_gantt(*(mark(1, 30) for _ in range(20))), BARS)
    assert len({bar["y"] for bar in bars}) == LEVELS_MAX
    assert all(0 < bar["y"] < bar["y2"] < 1 for bar in bars)


def test_very_short_bar_gets_a_minimum_width() -> None:
    (bar,) = values(draw_gantt(mark(10, 10)), BARS)
    assert bar["end"] - bar["begin"] > HOUR_MS / 1000


def test_running_bar_extends_to_now_and_pending_run_has_a_lead_in() -> None:
    running = mark(20, None, kind="open", status="running")
    (bar,) = values(draw_gantt(running), BARS)
    assert (bar["begin"], bar["end"]) == (20 * 60_000, 50 * 60_000)
    waiting = mark(None, None, kind="open", status="pending", fire=at(30))
    (lead,) = values(draw_gantt(waiting), LEADS)
    assert (lead["begin"], lead["end"]) == (30 * 60_000, 50 * 60_000)


def test_a_late_start_has_a_lead_in_from_its_fire_time() -> None:
    (lead,) = values(draw_gantt(mark(11, 12, fire=at(10))), LEADS)
    assert (lead["begin"], lead["end"]) == (10 * 60_000, 11 * 60_000)
    assert values(draw_gantt(mark(10, 12, fire=at(10))), LEADS) == []
    assert values(draw_gantt(mark(-5, 12, fire=at(-6))), LEADS) == []


def test_merged_bar_shows_each_outcome_and_links_to_a_zoom() -> None:
    counts = {"success": 998, "failed": 2, "skipped": 0}
    bars = values(
        draw_gantt(mark(10, 12, runs=1000, status="failed", counts=counts), cell_s=60.0), BARS
    )
    assert [bar["status"] for bar in bars] == ["failed", "success"]
    assert bars[0]["y2"] - bars[0]["y"] > 0.05
    assert bars[0]["end"] == 11 * 60_000
    assert bars[0]["go"] == f"zoom:{10 * 60_000}:{12 * 60_000}"
    assert bars[0]["what"] == "1000 runs: 998 success, 2 failed"


def test_planned_fire_times_are_rings_unless_there_are_too_many() -> None:
    fires = [mark(minute, minute, kind="planned", fire=at(minute)) for minute in (51, 53, 55)]
    spec = draw_gantt(*fires)
    assert [ring["go"] for ring in values(spec, PLANNED)] == ["job:job_a"] * 3
    assert values(spec, MORE) == []
    spec = draw_gantt(*fires, planned_more=True)
    assert values(spec, MORE)[0]["end"] == HOUR_MS
    dense = [mark(minute, minute, kind="planned", fire=at(minute)) for minute in (51, 51.1, 51.2)]
    spec = draw_gantt(*dense)
    assert len(values(spec, PLANNED)) == 1
    assert values(spec, MORE)[0]["end"] == 51.2 * 60_000


def test_now_marker_is_drawn_only_inside_the_window() -> None:
    assert len(draw_gantt(mark(1, 2))["layer"]) == 5
    past = {"since": at(0), "until": at(60), "now": at(90), "lanes": []}
    assert len(gantt(past, "UTC")["layer"]) == 4


def test_lane_label_is_escaped() -> None:
    evil = "'] + alert(1) + ['\"\u2028"
    axis = draw_gantt(mark(1, 2), label=evil)["encoding"]["y"]["axis"]
    assert axis["labelExpr"].isascii()
    assert '\\"\\u2028"' in axis["labelExpr"]
    assert draw_gantt(mark(1, 2), label="")["encoding"]["y"]["axis"]["labelExpr"].startswith(
        '["none"]'
    )


def test_the_most_lanes_fit_on_one_screen_below_the_time_axis() -> None:
    lane = {"label": "a", "cell_s": 0.0, "planned_more": False, "marks": [mark(1, 2)]}
    spec = gantt({"since": at(0), "until": at(60), "now": at(50), "lanes": [lane] * 40}, "UTC")
    assert spec["height"] <= 800
    assert spec["encoding"]["x"]["axis"]["orient"] == "top"


def test_missed_fire_times_are_not_drawn_as_skipped() -> None:
    lost = mark(1, 2, status="skipped", counts={"skipped": 3}, missed={"skipped": 3})
    (bar,) = values(draw_gantt(lost), BARS)
    assert (bar["status"], bar["what"]) == ("missed", "3 fires missed")
    merged = draw_gantt(lost | {"runs": 2, "counts": {"skipped": 4}})
    assert [bar["status"] for bar in values(merged, BARS)] == ["missed", "skipped"]

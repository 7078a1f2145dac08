"""Tests for the Gantt chart: mark positions, links and axis labels."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

from pages.overview.gantt import LEVELS_MAX, frame_of, gantt

SINCE = datetime(2026, 11, 25, 12, tzinfo=UTC)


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


def traces(figure: dict[str, Any]) -> dict[str, Any]:
    return {trace["name"]: trace for trace in figure["data"]}


def minutes(*positions: str | None) -> list[float]:
    """Return how long after the start of the window some values of the time axis are."""
    times = (datetime.fromisoformat(x).replace(tzinfo=UTC) for x in positions if x)
    return [(time - SINCE) / timedelta(minutes=1) for time in times]


def test_only_overlapping_bars_are_stacked() -> None:
    assert traces(draw_gantt(mark(1, 5), mark(6, 9)))["success"]["y"] == [0.5, 0.5]
    bars = traces(draw_gantt(mark(1, 5), mark(3, 9), mark(6, 7)))["success"]
    first, second, third = bars["y"]
    assert first + bars["width"][0] <= second
    assert third == first


def test_many_overlapping_bars_fit_in_the_lane() -> None:
    bars = traces(draw_gantt(*(mark(1, 30) for _ in range(20))))["success"]
    assert len({*bars["y"]}) == LEVELS_MAX
    assert all(bars["width"][0] < y < 1 - bars["width"][0] for y in bars["y"])


def test_very_short_bar_gets_a_minimum_width() -> None:
    assert traces(draw_gantt(mark(10, 10)))["success"]["x"][0] > 3_600


def test_running_bar_extends_to_now_and_pending_run_has_a_lead_in() -> None:
    bars = traces(draw_gantt(mark(20, None, kind="open", status="running")))["running"]
    assert (minutes(*bars["base"]), bars["x"]) == ([20], [30 * 60_000])
    waiting = mark(None, None, kind="open", status="pending", fire=at(30))
    assert minutes(*traces(draw_gantt(waiting))["late start"]["x"]) == [30, 50]


def test_a_late_start_has_a_line_from_its_fire_time_which_is_in_the_legend() -> None:
    figure = draw_gantt(mark(11, 12, fire=at(10)))
    assert minutes(*traces(figure)["late start"]["x"]) == [10, 11]
    assert figure["layout"]["showlegend"]
    assert [*traces(draw_gantt(mark(10, 12, fire=at(10)), mark(-5, 2, fire=at(-6))))] == ["success"]


def test_failures_are_opaque_and_drawn_over_later_successes() -> None:
    figure = draw_gantt(mark(1, 2, status="failed"), mark(1.1, 3), cell_s=1.0)
    assert [*traces(figure)] == ["success", "failed"]
    assert traces(figure)["failed"]["opacity"] == 1


def test_merged_bar_shows_each_outcome_and_links_to_a_zoom() -> None:
    counts = {"success": 998, "failed": 2, "skipped": 0}
    merged = mark(10, 12, runs=1000, status="failed", counts=counts)
    _, failed = draw_gantt(merged, cell_s=60.0)["data"]
    assert failed["width"][0] > 0.05
    ((kind, *ends),) = failed["customdata"]
    assert (kind, minutes(*ends)) == ("zoom", [10, 12])
    assert "1000 runs: 998 success, 2 failed" in failed["hovertext"][0]


def test_bars_of_a_merged_lane_are_even() -> None:
    two_runs = mark(10, 12, runs=2, counts={"success": 2})
    first, second = traces(draw_gantt(two_runs, mark(14, 14), cell_s=180.0))["success"]["x"]
    assert first == second


def test_planned_fire_times_are_rings_unless_there_are_too_many() -> None:
    fires = [mark(minute, minute, kind="planned", fire=at(minute)) for minute in (51, 53, 55)]
    (rings,) = draw_gantt(*fires)["data"]
    assert rings["customdata"] == [["job", "job_a"]] * 3
    assert minutes(*traces(draw_gantt(*fires, planned_more=True))["more planned"]["x"]) == [55, 60]
    dense = [mark(minute, minute, kind="planned", fire=at(minute)) for minute in (51, 51.1, 51.5)]
    rings, more = draw_gantt(*dense)["data"]
    assert (minutes(*rings["x"]), minutes(*more["x"])) == ([51], [51, 51.5])


def test_now_marker_is_drawn_only_inside_the_window() -> None:
    assert minutes(draw_gantt(mark(1, 2))["layout"]["shapes"][0]["x0"]) == [50]
    past = {"since": at(0), "until": at(60), "now": at(90), "lanes": []}
    assert "shapes" not in gantt(past, "UTC")["layout"]


def test_lane_label_is_escaped() -> None:
    for label, shown in (("<b>a", "&lt;b&gt;a"), ("", "none")):
        assert draw_gantt(mark(1, 2), label=label)["layout"]["yaxis"]["ticktext"] == [shown]


def test_the_most_lanes_fit_on_one_screen_below_the_time_axis() -> None:
    lane = {"label": "a", "cell_s": 0.0, "planned_more": False, "marks": [mark(1, 2)]}
    figure = gantt({"since": at(0), "until": at(60), "now": at(50), "lanes": [lane] * 40}, "UTC")
    assert figure["layout"]["height"] <= 800
    assert figure["layout"]["xaxis"]["side"] == "top"


def test_missed_fire_times_are_not_drawn_as_skipped() -> None:
    lost = mark(1, 2, status="skipped", counts={"skipped": 3}, missed={"skipped": 3})
    assert "3 fires missed" in traces(draw_gantt(lost))["missed"]["hovertext"][0]
    merged = draw_gantt(lost | {"runs": 2, "counts": {"skipped": 4}})
    assert [*traces(merged)] == ["skipped", "missed"]


def test_the_repeated_hour_of_a_clock_change_is_drawn_as_two_hours() -> None:
    times = ["2026-11-01T05:30:00Z", "2026-11-01T06:30:00Z"]  # both are 01:30 in New York
    marks = [mark(0, 0) | {"from": time, "to": time} for time in times]
    lane = {"label": "a", "marks": marks, "cell_s": 0.0, "planned_more": False}
    end = "2026-11-01T08:00:00Z"
    board = {"since": "2026-11-01T05:00:00Z", "until": end, "now": end, "lanes": [lane]}
    (bars,) = gantt(board, "America/New_York")["data"]
    assert [base[11:16] for base in bars["base"]] == ["01:30", "02:30"]
    assert "01:30:00 EDT" in bars["hovertext"][0]
    assert "01:30:00 EST" in bars["hovertext"][1]
    clicked = map(frame_of(board, "America/New_York").time_at, bars["base"])
    assert [*clicked] == [*map(datetime.fromisoformat, times)]

"""Tests for the text alternatives of charts, which state their main numbers."""

from __future__ import annotations

from typing import Any

from app.console.widgets import descriptions

ZONE = "America/New_York"
FIRST, SECOND = "2026-11-25T14:30:00Z", "2026-11-25T15:30:00Z"


def run(at: str, milliseconds: float, status: str = "success") -> dict[str, Any]:
    return {"scheduled_time": at, "duration_ms": milliseconds, "status": status}


def test_board_description_has_lanes_and_failures() -> None:
    lanes = [{"runs": 1200, "failed": 3}, {"runs": 4, "failed": 0}]
    description = descriptions.board({"lanes": lanes}, "Wed 25 Nov 2026, 14:00 – 15:00")
    assert description.startswith(
        "1,204 runs, 3 failed, in 2 lanes, Wed 25 Nov 2026, 14:00 – 15:00"
    )


def test_duration_description_has_the_range_and_the_latest_run_in_the_zone() -> None:
    assert descriptions.durations([run(SECOND, 1500), run(FIRST, 90_000, "failed")], ZONE) == (
        "Durations of 2 runs, 1 success, 1 failed: from 1.5 s to 90 s, "
        "the latest 1.5 s at 2026-11-25 10:30:00 EST"
    )


def test_failure_rate_description_has_the_latest_and_highest_rate() -> None:
    points = [
        {"scheduled_time": FIRST, "failure_rate": 0.4},
        {"scheduled_time": SECOND, "failure_rate": 0.05},
    ]
    assert descriptions.failure_rates(points, "UTC") == (
        "Failure rate over a rolling window of twenty runs: latest 5.0%, "
        "highest 40.0% at 2026-11-25 14:30:00 UTC"
    )


def test_anomaly_description_has_the_verdict_and_the_last_flagged_run() -> None:
    usual = {"scheduled_time": SECOND, "flagged": False, "value": 1.0, "low": None, "high": None}
    flagged = {
        "scheduled_time": FIRST,
        "flagged": True,
        "value": 4000.0,
        "low": 500.0,
        "high": 2000.0,
    }
    data = {
        "job_name": "nightly",
        "unit": "ms",
        "runs": [flagged, usual],
        "verdict": {"words": "1 of 2 runs left the band"},
    }
    assert descriptions.anomaly_chart(data, "Duration outlier", ZONE) == (
        "nightly, Duration outlier: 1 of 2 runs left the band; the last of them at "
        "2026-11-25 09:30:00 EST, 4 s, expected 500 ms to 2 s"
    )
    calm = descriptions.anomaly_chart({**data, "runs": [usual]}, "Duration outlier", ZONE)
    assert calm.endswith("left the band")
    share = descriptions.anomaly_chart(
        {**data, "unit": "%", "runs": [{**flagged, "low": None}]}, "x", ZONE
    )
    assert share.endswith("EST, 4000 %")


def test_load_description_has_past_and_forecast_peaks() -> None:
    measure = {
        "unit": "runs an hour",
        "history": [{"at": FIRST, "value": 3.0}],
        "points": [{"at": SECOND, "mean": 4.25}],
    }
    assert descriptions.load(measure, "UTC") == (
        "Load in runs an hour: 1 past hour, at most 3.0 at 2026-11-25 14:30:00 UTC; "
        "1 coming hour, at most 4.2 at 2026-11-25 15:30:00 UTC"
    )


def test_forecast_description_has_the_range_and_the_next_interval() -> None:
    runs = [
        {"at": FIRST, "mean": 2000.0, "low": 1000.0, "high": 3000.0},
        {"at": SECOND, "mean": 4000.0, "low": 1000.0, "high": 5000.0},
    ]
    assert descriptions.upcoming_runs(runs, "UTC") == (
        "2 coming runs, expected to take 2 s to 4 s; "
        "the next, at 2026-11-25 14:30:00 UTC, takes 1 s to 3 s with 90% probability"
    )


def test_calibration_description_has_the_largest_gap() -> None:
    numbers = {
        "reliability_predicted": [0.1, 0.4],
        "reliability_observed": [0.1, 0.0],
        "reliability_runs": [190.0, 2.0],
    }
    description = descriptions.reliability(numbers)
    assert description == (
        "Calibration on 192 runs in 2 groups: the largest gap is 40.0% predicted and 0.0% observed"
    )
    none: dict[str, list[float]] = {name: [] for name in numbers}
    assert descriptions.reliability(none) == "Calibration on 0 runs"


def test_report_chart_description_covers_each_series() -> None:
    chart = {
        "title": "Runs by day",
        "unit": "count",
        "labels": ["24 Nov", "25 Nov"],
        "series": {"succeeded": [1300, 4], "late": [None, None], "failed": [0, 1.5]},
    }
    assert descriptions.report_chart(chart) == (
        "Runs by day, 24 Nov to 25 Nov: succeeded at most 1,300 (24 Nov), latest 4; "
        "failed at most 1.50 (25 Nov), latest 1.50"
    )
    empty = {**chart, "unit": "share", "series": {"late": [None, None]}}
    assert descriptions.report_chart(empty).endswith("nothing")


def test_advice_descriptions_have_the_best_and_worst_values() -> None:
    ranked = [{"hour": 5, "score": 0.9}, {"hour": 14, "score": 0.4}]
    assert descriptions.slots({"optimal_time_slots": ranked, "timezone": "Asia/Tokyo"}) == (
        "Score of 2 hours of the day in Asia/Tokyo: best 05:00 with 0.90, worst 14:00 with 0.40"
    )
    today = {"fires": 3, "by_hour": [1, 2, 0]}
    after = {"fires": 3, "by_hour": [1, 0, 2]}
    assert descriptions.what_if({"today": today, "suggested": after}) == (
        "Fires by hour, 3 now and 3 as suggested; changed at 01:00 2 to 0, 02:00 0 to 2"
    )
    plan = {"before": {"per_minute": [0] * 120 + [15]}, "after": {"per_minute": [4, 1]}}
    assert descriptions.herd(plan) == (
        "Starts per minute over the day, UTC: at most 15 now, at 02:00; "
        "at most 4 as suggested, at 00:00"
    )

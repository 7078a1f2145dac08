"""Tests for the timeline chart of a chaos experiment."""

from __future__ import annotations

from pages.chaos.experiment_chart import describe_experiment_chart, experiment_chart

TIMELINE = {
    "since": "2026-03-01T12:00:00Z",
    "until": "2026-03-01T12:00:20Z",
    "step_seconds": 2.0,
    "points": [
        {"time": "2026-03-01T12:00:02Z", "runs": 4, "failed": 0, "missed": 0, "late_ms": 3.0},
        {"time": "2026-03-01T12:00:12Z", "runs": 3, "failed": 2, "missed": 1, "late_ms": 900.0},
    ],
    "faults": [
        {"since": "2026-03-01T12:00:10Z", "until": "2026-03-01T12:00:16Z", "text": "n2 is cut off"}
    ],
}


def test_points_and_faults_are_plotted_at_their_times() -> None:
    chart = experiment_chart(TIMELINE, "Europe/Berlin")
    late, failed, missed, _ = chart["data"]
    assert [time[11:19] for time in late["x"]] == ["13:00:02", "13:00:12"]
    assert (late["y"], failed["y"], missed["y"]) == ([3.0, 900.0], [0, 2], [0, 1])
    (fault,) = chart["layout"]["shapes"]
    assert (fault["x0"][11:19], fault["x1"][11:19]) == ("13:00:10", "13:00:16")


def test_chart_has_a_text_description() -> None:
    assert describe_experiment_chart(TIMELINE) == (
        "7 runs before and during the experiment, 2 failed, 1 missed, 0 skipped; "
        "the latest began 900 ms late"
    )

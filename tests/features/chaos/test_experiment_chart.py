"""Tests for the timeline chart of a chaos experiment."""

from __future__ import annotations

from analytics.charts.plot import plot
from pages.chaos.experiment_chart import experiment_charts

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
    chart, lateness = map(plot, experiment_charts(TIMELINE, "Europe/Berlin"))
    (failed, missed, *_), late = chart["data"], lateness["data"][0]
    assert [time[11:19] for time in late["x"]] == ["13:00:02", "13:00:12"]
    assert (late["y"], failed["y"], missed["y"]) == ([3.0, 900.0], [0, 2], [0, 1])
    (fault,) = chart["layout"]["shapes"]
    assert (fault["x0"][11:19], fault["x1"][11:19]) == ("13:00:10", "13:00:16")

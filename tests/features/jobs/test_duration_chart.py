"""Tests for the chart of a job's latest runs."""

from analytics.charts.colors import STATUS_COLOR
from pages.jobs.duration_chart import duration_chart


def test_missed_skipped_and_waiting_runs_have_their_own_colors():
    due = {"scheduled_time": "2026-06-01T10:00:00Z", "started_at": None, "duration": 0}
    runs = [
        due | {"status": status, "outcome": outcome, "completed_at": None}
        for status, outcome in (("skipped", "skipped"), ("pending", None), ("skipped", "missed"))
    ]
    chart, layers = duration_chart(runs, "Asia/Tokyo")
    colors = [STATUS_COLOR[status] for status in ("skipped", "pending", "missed")]
    assert [dots.color for dots in chart.dots] == colors
    assert layers == [[run] for run in runs]
    assert chart.x_range[0] < chart.dots[0].x[0] < chart.x_range[1]

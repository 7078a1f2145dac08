"""Tests for formatting values for display."""

from __future__ import annotations

from app.console.widgets import format as formats
from pages.overview import charts


def test_running_execution_extends_to_now() -> None:
    bar = {
        "job_name": "a",
        "status": "running",
        "started_at": "2026-01-01T00:00:00Z",
        "completed_at": None,
        "execution_id": "e",
    }
    (drawn,) = charts.timeline([bar], "2026-01-01T00:01:00Z", "UTC")["data"]["values"]
    assert (drawn["end"] - drawn["begin"], drawn["to"]) == (60_000, "now")


def test_short_history_fills_its_sparkline() -> None:
    none = {"success": 0, "failed": 0, "other": 0}
    series = [none] * 40 + [{**none, "success": 1}] + [none] * 19
    assert len(charts.trim_leading_empty_buckets(series)) == 20
    assert len(charts.trim_leading_empty_buckets([none] * 60)) == charts.SPARKLINE_BUCKETS_MIN
    assert charts.trim_leading_empty_buckets([]) == []


def test_fire_times_in_a_repeated_hour_are_separate_rows() -> None:
    fires = [{"utc": "2026-10-25T00:30:00Z"}, {"utc": "2026-10-25T01:30:00Z"}]
    columns = formats.fire_times(fires, "Europe/Berlin", "UTC")
    assert columns["in Europe/Berlin"] == ["2026-10-25 02:30:00"] * 2
    assert columns["your time, UTC"] == ["2026-10-25 00:30:00", "2026-10-25 01:30:00"]
    assert "will not run" not in columns
    with_holds = [fires[0] | {"held": ""}, fires[1] | {"held": "policy a: b"}]
    assert formats.fire_times(with_holds, "UTC", "UTC")["will not run"] == ["", "policy a: b"]

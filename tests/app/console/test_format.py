"""Tests for formatting values for display."""

from __future__ import annotations

from app.console.widgets import format as formats


def test_fire_times_in_a_repeated_hour_are_separate_rows() -> None:
    fires = [{"utc": "2026-10-25T00:30:00Z"}, {"utc": "2026-10-25T01:30:00Z"}]
    columns = formats.fire_times(fires, "Europe/Berlin", "UTC")
    assert columns["in Europe/Berlin"] == ["Sun 25 Oct 2026, 02:30"] * 2
    assert columns["your time, UTC"] == ["Sun 25 Oct 2026, 00:30", "Sun 25 Oct 2026, 01:30"]
    assert "will not run" not in columns
    with_holds = [fires[0] | {"held": ""}, fires[1] | {"held": "policy a: b"}]
    assert formats.fire_times(with_holds, "UTC", "UTC")["will not run"] == ["", "policy a: b"]

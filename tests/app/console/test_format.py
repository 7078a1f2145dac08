"""Tests for formatting values for display."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from app.console.widgets import format as formats
from app.console.widgets.format import clock
from engine.core.clock import from_datetime
from engine.timing.moments import parse_moment


def test_fire_times_in_a_repeated_hour_are_separate_rows() -> None:
    fires = [{"utc": "2026-10-25T00:30:00Z"}, {"utc": "2026-10-25T01:30:00Z"}]
    columns = formats.fire_times(fires, "Europe/Berlin", "UTC")
    assert columns["in Europe/Berlin"] == ["Sun 25 Oct 2026, 02:30"] * 2
    assert columns["your time, UTC"] == ["Sun 25 Oct 2026, 00:30", "Sun 25 Oct 2026, 01:30"]
    assert "will not run" not in columns
    with_holds = [fires[0] | {"held": ""}, fires[1] | {"held": "policy a: b"}]
    assert formats.fire_times(with_holds, "UTC", "UTC")["will not run"] == ["", "policy a: b"]


@pytest.mark.parametrize("days", [-400, -9, -1, 0, 1, 9, 400])
def test_a_displayed_time_can_be_typed_into_a_field(days: int) -> None:
    now = datetime(2027, 1, 4, 9, 30, 5, tzinfo=UTC)
    instant = now + timedelta(days=days)
    shown = clock(instant.isoformat(), "Europe/Berlin", now)
    assert parse_moment(shown, "Europe/Berlin", from_datetime(now)) == from_datetime(instant)

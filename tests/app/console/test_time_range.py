"""Tests for the time range control and its form in the URL."""

from __future__ import annotations

from datetime import date, timedelta
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.console.widgets.time_range import TimeRange
from tests.kit.page_node import field, press, unescaped_texts

ZONE = "Europe/Berlin"


def _script() -> None:
    from types import SimpleNamespace

    import streamlit as st

    from app.console.widgets.time_range import time_range_control

    console = SimpleNamespace(zone="Europe/Berlin")
    st.session_state["chosen"] = time_range_control(console, "1h").params  # type: ignore[arg-type]  # it reads only the zone


def control(**params: Any) -> AppTest:
    at = AppTest.from_function(_script, default_timeout=90)
    at.query_params.update(params)
    assert not at.run().exception
    return at


@pytest.mark.parametrize(
    ("params", "chosen"),
    [
        ({}, {"since": "1h"}),
        ({"since": "previous-month"}, {"since": "previous-month"}),
        ({"since": "90m"}, {"since": "90m"}),
        (
            {"since": "2025-11-20", "until": "2025-11-23"},
            {"since": "2025-11-19T23:00:00Z", "until": "2025-11-22T23:00:00Z"},
        ),
    ],
)
def test_range_is_read_from_the_url(params: dict[str, Any], chosen: dict[str, str]) -> None:
    assert control(**params).session_state["chosen"] == chosen


@pytest.mark.parametrize("since", ["after lunch", "0s", "tomorrow", "all", "0001-01-01"])
def test_invalid_range_is_reported_and_ignored(since: str) -> None:
    at = control(since=since)
    assert "The link's time range is ignored" in unescaped_texts(at)
    assert at.session_state["chosen"] == {"since": "1h"}


def test_preset_replaces_a_range_of_dates() -> None:
    at = press(control(since="2025-01-01", until="2025-01-02"), "Last 7 days")
    assert dict(at.query_params) == {"since": "7d"}


def test_typed_range_is_validated_and_stored_in_utc() -> None:
    at = control()
    field(at, "From").set_value("2025-07-02 10:00")
    field(at, "To").set_value("2025-07-01 10:00")
    assert "the range ends before it begins" in unescaped_texts(press(at, "Apply range"))
    field(at, "To").set_value("2025-07-02")  # the whole day is included
    stored = {"since": "2025-07-02T08:00:00Z", "until": "2025-07-02T22:00:00Z"}
    assert dict(press(at, "Apply range").query_params) == stored


def test_whole_days_follow_the_time_zone() -> None:
    clock_change = date(2026, 10, 25)
    day = TimeRange.of_days(clock_change, clock_change, ZONE)
    assert (day.length, day.days) == (timedelta(hours=25), (clock_change, clock_change))
    first, last = TimeRange.parse("7d", zone=ZONE).days
    assert (last - first).days == 6
    assert TimeRange.parse("month", zone=ZONE).current().days[0].day == 1


@pytest.mark.parametrize(
    ("since", "until", "span"),
    [
        ("2026-10-01", "2026-11-01", "previous-month"),
        ("2026-10-02", "2026-11-01", "30d"),
        ("previous-quarter", "", "previous-quarter"),
        ("week", "", "previous-week"),
    ],
)
def test_a_calendar_period_is_scheduled_as_one(since: str, until: str, span: str) -> None:
    assert TimeRange.parse(since, until, ZONE).recurring_span == span

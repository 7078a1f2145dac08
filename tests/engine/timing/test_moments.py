"""Tests for parsing and formatting human-readable times."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from analytics.charts.clock import format_in_zone
from app.console.widgets.format import ago, clock
from engine.core.clock import from_datetime, rfc3339, to_datetime
from engine.core.errors import InvalidDocument
from engine.timing.moments import parse_moment, parse_time

NOW = from_datetime(datetime(2026, 11, 25, 14, 30, tzinfo=UTC))  # a Wednesday
BERLIN = "Europe/Berlin"
ZONES = (BERLIN, "UTC", "America/Sao_Paulo", "Asia/Kathmandu", "Australia/Lord_Howe")


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("02:00", "2026-11-25T01:00:00Z"),
        ("2:00", "2026-11-25T01:00:00Z"),
        ("yesterday 02:00", "2026-11-24T01:00:00Z"),
        ("Yesterday", "2026-11-23T23:00:00Z"),
        ("tomorrow 2:00", "2026-11-26T01:00:00Z"),
        ("2026-07-18 02:00", "2026-07-18T00:00:00Z"),
        ("2026-07-18T02:00:30.5", "2026-07-18T00:00:30.500000Z"),
        ("2026-07-18T02:00:00Z", "2026-07-18T02:00:00Z"),
        ("2026-07-18 02:00+05:30", "2026-07-17T20:30:00Z"),
        ("Mon 02:00", "2026-11-23T01:00:00Z"),
        ("wednesday 02:00", "2026-11-25T01:00:00Z"),
        ("Wed 25 Nov 2026, 14:30", "2026-11-25T13:30:00Z"),
        ("26 Nov", "2025-11-25T23:00:00Z"),
        ("Nov 24, 2026, 14:30", "2026-11-24T13:30:00Z"),
        ("Nov 24 02:00", "2026-11-24T01:00:00Z"),
        ("2 Nov 02:00", "2026-11-02T01:00:00Z"),
        ("2 min ago", "2026-11-25T14:28:00Z"),
        ("2 hours ago", "2026-11-25T12:30:00Z"),
        ("in 3 d", "2026-11-28T14:30:00Z"),
        ("now", "2026-11-25T14:30:00Z"),
        ("2026-10-25 02:30 CEST", "2026-10-25T00:30:00Z"),
        ("2026-10-25 02:30 CET", "2026-10-25T01:30:00Z"),
        ("2026-10-25 02:30", "2026-10-25T00:30:00Z"),
        ("2026-11-25 02:00:00 Asia/Tokyo", "2026-11-24T17:00:00Z"),
        ("02:00 UTC", "2026-11-25T02:00:00Z"),
    ],
)
def test_human_readable_time_is_parsed(written: str, meant: str) -> None:
    assert rfc3339(parse_moment(written, BERLIN, NOW)) == meant


@pytest.mark.parametrize(
    "written",
    [
        *("", "soon", "25:00", "02:61", "2026-02-30", "31 Nov", "2 min", "in 2 h ago", "12"),
        *("02:00 XYZ", "Mon 25 Nov 2026", "2026-07-18 02:00 CET", "02:00 Mars/Base"),
    ],
)
def test_invalid_time_is_rejected_with_examples(written: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        parse_moment(written, BERLIN, NOW, "from")
    assert refused.value.problems[0].field == "from"
    assert "yesterday 02:00" in refused.value.problems[0].hint


@given(st.integers(0, 4_000_000_000), st.sampled_from(ZONES))
def test_formatted_time_can_be_parsed_back(second: int, zone: str) -> None:
    instant = second * 1_000_000
    timestamp = rfc3339(instant)
    assert parse_moment(format_in_zone(timestamp, zone), zone, NOW) == instant
    assert clock(rfc3339(parse_moment(clock(timestamp, zone), zone, NOW)), zone) == clock(
        timestamp, zone
    )
    away = ago(timestamp, to_datetime(NOW))
    assert ago(rfc3339(parse_moment(away, zone, NOW)), to_datetime(NOW)) == away


@pytest.mark.parametrize(
    ("text", "past", "start", "end"),
    [
        ("1d", "01-03T12:00", "01-05T12:00", "01-05T12:00"),
        ("1h30m", "01-04T10:30", "01-04T13:30", "01-04T13:30"),
        ("2 days", "01-02T12:00", "01-06T12:00", "01-06T12:00"),
        ("1h30m ago", "01-04T10:30", "01-04T10:30", "01-04T10:30"),
        ("06:00", "01-04T06:00", "01-04T06:00", "01-05T06:00"),
        ("Monday", "01-04T00:00", "01-04T00:00", "01-11T00:00"),
        ("Monday 18:00", "01-04T18:00", "01-04T18:00", "01-04T18:00"),
        ("Saturday", "01-02T00:00", "01-09T00:00", "01-09T00:00"),
        ("yesterday", "01-03T00:00", "01-03T00:00", "01-03T00:00"),
    ],
)
def test_a_time_is_read_in_the_direction_of_its_purpose(text, past, start, end):
    monday_noon = 1_799_064_000_000_000
    for direction, expected in (("past", past), ("start", start), ("end", end)):
        at_us = parse_time(text, "UTC", monday_noon, direction=direction)
        assert rfc3339(at_us) == f"2027-{expected}:00Z", direction

"""Tests for chart time axes: positions and tick labels."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

import pytest

from pages.overview.time_axis import TimeAxis, ticks

SINCE = datetime(2026, 11, 25, 12, tzinfo=UTC)
HOUR_MS = 3_600_000
AUTUMN = datetime(2026, 10, 24, 22, tzinfo=UTC)
"""Midnight in Berlin on the day when clocks go back from 03:00 to 02:00."""


def labels(since: datetime, length: timedelta, zone: str) -> list[str]:
    return [label for _, label in ticks(TimeAxis(since, since + length, zone))]


def test_axis_shows_round_times_in_the_zone() -> None:
    assert labels(SINCE, timedelta(hours=1), "Asia/Kathmandu")[:2] == ["17:50", "18:00"]
    assert labels(SINCE, timedelta(seconds=30), "UTC")[:2] == ["12:00:00", "12:00:05"]
    assert labels(SINCE, timedelta(days=1), "Europe/Berlin")[:5] == [
        "15:00",
        "18:00",
        "21:00",
        "26 Nov",
        "03:00",
    ]


def test_axis_repeats_the_hour_when_dst_ends() -> None:
    axis_ticks = ticks(TimeAxis(AUTUMN, AUTUMN + timedelta(hours=6), "Europe/Berlin"))
    assert [label for _, label in axis_ticks] == [
        *("25 Oct", "01:00", "02:00", "02:00", "03:00", "04:00", "05:00"),
    ]
    assert [x // HOUR_MS for x, _ in axis_ticks] == list(range(7))


def test_points_in_the_repeated_hour_have_distinct_positions() -> None:
    axis = TimeAxis(AUTUMN, AUTUMN + timedelta(hours=6), "Europe/Berlin")
    assert [axis.x(f"2026-10-25T0{hour}:30:00Z") for hour in (0, 1)] == [
        2.5 * HOUR_MS,
        3.5 * HOUR_MS,
    ]


def test_day_ticks_are_at_local_midnight() -> None:
    since = datetime(2026, 3, 27, 23, tzinfo=UTC)
    axis = TimeAxis(since, since + timedelta(days=4), "Europe/Berlin")
    midnights = [(since + timedelta(milliseconds=x)).hour for x, label in ticks(axis) if label]
    assert midnights[0] == 23
    assert {23, 22} >= set(midnights) - set(range(22))


def test_long_range_has_few_labels() -> None:
    for days in (1, 7, 30, 90, 366, 2_000, 9_000):
        assert 3 <= len(labels(SINCE, timedelta(days=days), "America/New_York")) <= 13


def test_short_ranges_show_weekdays_and_long_ranges_show_years() -> None:
    assert labels(SINCE, timedelta(days=8), "UTC")[0] == "Thu 26 Nov"
    assert labels(SINCE, timedelta(days=500), "UTC")[0].endswith(" 2026")
    assert labels(SINCE, timedelta(days=90), "UTC")[0] == "6 Dec"


@pytest.mark.parametrize("zone", ["UTC", "America/New_York", "Asia/Kathmandu"])
def test_position_does_not_depend_on_the_time_zone(zone: str) -> None:
    times = ["2026-11-25T12:00:00Z", "2026-11-25T13:00:00+00:00"]
    axis = TimeAxis(SINCE - timedelta(hours=1), SINCE + timedelta(hours=2), zone)
    first, last = (axis.x(text) for text in times)
    assert 0 < first < last < axis.span_ms
    assert last - first == HOUR_MS
    assert axis.time_at(first) == SINCE


def test_vega_gets_a_numeric_axis_with_precomputed_labels() -> None:
    channel = TimeAxis(SINCE, SINCE + timedelta(hours=10), "America/New_York").channel()
    assert (channel["type"], channel["scale"]["domain"]) == ("quantitative", [0, 10 * HOUR_MS])
    labels_json, _, lookup = channel["axis"]["labelExpr"].rpartition("[")
    assert lookup == "datum.value]"
    by_value = json.loads(labels_json)
    assert [by_value[str(x)] for x in channel["axis"]["values"]] == [
        f"{7 + n:02}:00" for n in range(11)
    ]

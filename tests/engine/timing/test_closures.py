"""Tests for fire times that fall on weekends, holidays and blackouts."""

from __future__ import annotations

from datetime import UTC, date, datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from engine.timing.closures import CalendarSchedule, ClosedRule, Closures, closed_at
from engine.timing.parse import parse_schedule
from engine.timing.zones import find_zone

WEEKEND = (0, 6)
EPOCH = date(1970, 1, 1)


def day(text: str) -> int:
    return (date.fromisoformat(text) - EPOCH).days


def at(text: str) -> int:
    moment = datetime.fromisoformat(text)
    return int(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() * 1_000_000)


def fires(
    text: str, closures: Closures, rule: ClosedRule, start: str, count: int = 3, zone: str = "UTC"
) -> list[str]:
    """Return the next fire times in the zone's local time, with their weekday."""
    fire_times = calendar_schedule(text, closures, rule, zone).between(
        at(start), at("2060-01-01"), count
    )
    info = ZoneInfo(zone)
    return [
        f"{datetime.fromtimestamp(fire / 1e6, info):%a %Y-%m-%d %H:%M:%S}" for fire in fire_times
    ]


def calendar_schedule(
    text: str, closures: Closures, rule: ClosedRule, zone: str = "UTC"
) -> CalendarSchedule:
    return CalendarSchedule(parse_schedule(text, zone, "job_1"), closures, rule, find_zone(zone))


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (ClosedRule.SKIP, ["Thu 2026-01-01", "Fri 2026-01-02", "Mon 2026-01-05"]),
        (ClosedRule.NEXT, ["Thu 2026-01-01", "Fri 2026-01-02", "Mon 2026-01-05"]),
        (ClosedRule.PREVIOUS, ["Thu 2026-01-01", "Fri 2026-01-02", "Mon 2026-01-05"]),
    ],
)
def test_moved_fire_merges_with_a_daily_jobs_regular_fire(
    rule: ClosedRule, expected: list[str]
) -> None:
    closures = Closures.from_parts(weekend=WEEKEND)
    actual = fires("0 2 * * *", closures, rule, "2025-12-31T12:00")
    assert actual == [f"{date_text} 02:00:00" for date_text in expected]


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (ClosedRule.SKIP, ["Mon 2026-06-01", "Wed 2026-07-01", "Tue 2026-09-01"]),
        (ClosedRule.NEXT, ["Mon 2026-06-01", "Wed 2026-07-01", "Mon 2026-08-03"]),
        (ClosedRule.PREVIOUS, ["Mon 2026-06-01", "Wed 2026-07-01", "Fri 2026-07-31"]),
    ],
)
def test_the_first_of_a_month_moves_off_the_weekend(rule: ClosedRule, expected: list[str]) -> None:
    closures = Closures.from_parts(weekend=WEEKEND)
    actual = fires("30 6 1 * *", closures, rule, "2026-05-10", zone="Europe/Berlin")
    assert actual == [f"{date_text} 06:30:00" for date_text in expected]


def test_a_holiday_beside_a_weekend_makes_the_move_longer() -> None:
    closures = Closures.from_parts(weekend=WEEKEND, days=[(day("2026-08-03"),) * 2])
    actual = fires("0 9 1 8 *", closures, ClosedRule.NEXT, "2026-05-10", 1)
    assert actual == ["Tue 2026-08-04 09:00:00"]


def test_open_day_overrides_weekends_and_holidays() -> None:
    closures = Closures.from_parts(
        weekend=WEEKEND,
        days=[(day("2026-08-03"), day("2026-08-05"))],
        open_days=[day("2026-08-01"), day("2026-08-04")],
    )
    actual = fires("0 9 * * *", closures, ClosedRule.SKIP, "2026-07-31T12:00")
    assert [fire[:14] for fire in actual] == ["Sat 2026-08-01", "Tue 2026-08-04", "Thu 2026-08-06"]


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (ClosedRule.SKIP, ["21:00:00", "23:00:00"]),
        (ClosedRule.NEXT, ["21:00:00", "22:15:00", "23:00:00"]),
        (ClosedRule.PREVIOUS, ["21:00:00", "21:29:59", "23:00:00"]),
    ],
)
def test_fire_in_a_blackout_moves_to_its_end_or_just_before_its_start(
    rule: ClosedRule, expected: list[str]
) -> None:
    closures = Closures.from_parts(spans=[(at("2026-06-01T21:30"), at("2026-06-01T22:15"))])
    actual = fires("0 * * * *", closures, rule, "2026-06-01T20:30", len(expected))
    assert [fire[-8:] for fire in actual] == expected


def test_blackout_includes_its_start_and_excludes_its_end() -> None:
    closures = Closures.from_parts(spans=[(100, 200)])
    utc = find_zone("UTC")
    assert [closed_at(closures, utc, moment) for moment in (99, 100, 199, 200)] == [0, 1, 1, 0]


def test_fire_moved_from_a_blackout_also_avoids_the_weekend() -> None:
    closures = Closures.from_parts(
        weekend=WEEKEND, spans=[(at("2026-07-31T22:00"), at("2026-08-01T06:00"))]
    )
    moved = fires("0 23 31 7 *", closures, ClosedRule.NEXT, "2026-07-01", 1)
    assert moved == ["Mon 2026-08-03 06:00:00"]


def test_a_closed_day_is_the_local_day_of_the_zone() -> None:
    closures = Closures.from_parts(days=[(day("2026-06-10"),) * 2])
    actual = fires("0 */12 * * *", closures, ClosedRule.SKIP, "2026-06-09T00:00", 4, "Asia/Tokyo")
    assert [fire[4:16] for fire in actual] == [
        "2026-06-09 1",
        "2026-06-11 0",
        "2026-06-11 1",
        "2026-06-12 0",
    ]


def test_fire_moved_into_a_dst_gap_runs_after_the_gap() -> None:
    closures = Closures.from_parts(days=[(day("2026-03-28"),) * 2])
    actual = fires("30 2 28 3 *", closures, ClosedRule.NEXT, "2026-03-01", 1, "Europe/Berlin")
    assert actual == ["Sun 2026-03-29 03:00:00"]


def test_fire_moved_into_a_repeated_hour_runs_at_the_first_occurrence() -> None:
    closures = Closures.from_parts(days=[(day("2026-10-24"),) * 2])
    moved = calendar_schedule("30 2 24 10 *", closures, ClosedRule.NEXT, "Europe/Berlin")
    assert moved.next_after(at("2026-10-01")) == at("2026-10-25T02:30+02:00")


def test_fire_is_not_moved_to_a_day_that_the_zone_skipped() -> None:
    closures = Closures.from_parts(days=[(day("2011-12-29"),) * 2])
    actual = fires("0 10 29 12 *", closures, ClosedRule.NEXT, "2011-12-01", 1, "Pacific/Apia")
    assert actual == ["Sat 2011-12-31 10:00:00"]


def test_job_that_only_matches_closed_days_never_fires_under_skip() -> None:
    sundays = calendar_schedule("0 0 * * 0", Closures.from_parts(weekend=WEEKEND), ClosedRule.SKIP)
    assert sundays.next_after(at("2026-01-01")) is None
    assert sundays.last_before(at("2026-01-01")) is None
    assert sundays.between(at("2026-01-01"), at("2030-01-01")) == []
    assert sundays.count(at("2026-01-01"), at("2030-01-01")) == 0


def test_fire_that_would_move_more_than_400_days_is_dropped() -> None:
    closures = Closures.from_parts(days=[(day("2026-01-01"), day("2027-06-30"))])
    actual = fires("0 0 1 * *", closures, ClosedRule.NEXT, "2025-12-15", 2)
    assert actual == ["Thu 2027-07-01 00:00:00", "Sun 2027-08-01 00:00:00"]
    lone = calendar_schedule("@at 2026-01-05T00:00:00Z", closures, ClosedRule.NEXT)
    assert lone.next_after(at("2025-01-01")) is None
    near = calendar_schedule("@at 2027-01-05T00:00:00Z", closures, ClosedRule.NEXT)
    assert near.next_after(at("2025-01-01")) == at("2027-07-01")


def test_one_off_fire_is_moved_and_not_repeated() -> None:
    closures = Closures.from_parts(weekend=WEEKEND)
    saturday, monday = at("2026-08-01T09:00"), at("2026-08-03T09:00")
    once = calendar_schedule("@at 2026-08-01T09:00:00Z", closures, ClosedRule.NEXT)
    assert once.between(saturday - 1, at("2030-01-01")) == [monday]
    assert once.next_after(monday) is None
    assert once.last_before(at("2030-01-01")) == monday
    assert once.last_before(monday) is None


@pytest.mark.parametrize("rule", [ClosedRule.NEXT, ClosedRule.PREVIOUS])
def test_fire_in_the_far_future_is_moved(rule: ClosedRule) -> None:
    closures = Closures.from_parts(weekend=WEEKEND)
    once = calendar_schedule("@at 2090-08-05T09:00:00Z", closures, rule)
    moved = {ClosedRule.NEXT: at("2090-08-07T09:00"), ClosedRule.PREVIOUS: at("2090-08-04T09:00")}
    assert once.next_after(at("1970-01-01")) == moved[rule]
    assert once.last_before(at("2290-01-01")) == moved[rule]


@pytest.mark.slow
def test_per_second_job_skips_a_closed_week() -> None:
    closures = Closures.from_parts(days=[(day("2026-06-08"), day("2026-06-14"))])
    for rule in ClosedRule:
        job = calendar_schedule("* * * * * *", closures, rule)
        assert job.next_after(at("2026-06-07T23:59:59")) == at("2026-06-15")
        assert job.last_before(at("2026-06-15")) == at("2026-06-07T23:59:59")
        assert job.count(at("2026-06-07T23:59:59"), at("2026-06-15T23:59:59")) == 86_400


@pytest.mark.parametrize(
    ("parts", "fault"),
    [
        ({"weekend": frozenset(range(7))}, "no day of the week is open"),
        ({"weekend": frozenset({7})}, "a weekday must be a number from 0"),
        ({"days": ((3, 2),)}, "ends before it begins"),
        ({"days": ((1, 2), (3, 4))}, "or touch"),
        ({"open_days": (2, 2)}, "out of order"),
        ({"spans": ((5, 5),)}, "ends before it begins"),
        ({"spans": ((1, 5), (4, 6))}, "overlapping"),
    ],
)
def test_invalid_closures_are_rejected(parts: dict[str, Any], fault: str) -> None:
    with pytest.raises(ValueError, match=fault):
        Closures(**parts)


def test_no_closures_change_nothing() -> None:
    plain = parse_schedule("*/7 * * * *", "UTC")
    for rule in ClosedRule:
        same = CalendarSchedule(plain, Closures(), rule, find_zone("UTC"))
        start, end = at("2026-01-01"), at("2026-01-03")
        assert same.between(start, end) == plain.between(start, end)
        assert same.count(start, end) == plain.count(start, end)

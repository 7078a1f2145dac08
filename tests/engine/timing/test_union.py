"""Tests for schedules that combine several cron expressions."""

from __future__ import annotations

from datetime import datetime

import pytest

from engine.core.clock import from_datetime, rfc3339
from engine.core.errors import InvalidDocument
from engine.timing.clock_changes import next_change
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.explain import explain
from engine.timing.parse import Timing, parse_schedule, schedule_of
from engine.timing.shift import hours_of, moved
from tests.kit.jobs import DAY, SECOND, spec


def at(text: str) -> int:
    return from_datetime(datetime.fromisoformat(text))


def test_a_time_that_two_expressions_name_fires_once() -> None:
    schedule = parse_schedule("0 9 * * MON-FRI; 30 11 * * SAT;0 9 1 * *")
    friday = at("2027-01-01T00:00Z")
    fires = schedule.between(friday, friday + 4 * DAY)
    expected = ["2027-01-01T09:00:00Z", "2027-01-02T11:30:00Z", "2027-01-04T09:00:00Z"]
    assert [rfc3339(fire) for fire in fires] == expected
    assert (schedule.next_after(fires[0]), schedule.last_before(fires[2])) == (fires[1], fires[1])


@pytest.mark.parametrize("dst", DstPolicy)
@pytest.mark.parametrize("change", ["2027-03-28T01:00Z", "2027-10-31T01:00Z"])
def test_fires_are_counted_exactly_around_clock_changes(dst: DstPolicy, change: str) -> None:
    text = "30 2 * * *; */20 * * * SUN; 0,15 0,30 2,3 * * *; @daily"
    schedule = schedule_of(Timing(text=text, timezone="Europe/Berlin", dst=dst))
    offsets = (-9 * DAY, -1800 * SECOND, -1, 0, 1800 * SECOND, 3600 * SECOND, 2 * DAY + 7)
    instants = [at(change) + offset for offset in offsets]
    for start in instants:
        for end in instants:
            assert schedule.count(start, end) == len(schedule.between(start, end))


def test_a_year_of_seconds_is_counted_without_listing_it() -> None:
    schedule = parse_schedule("*/2 * * * * *; */3 * * * * *")
    assert schedule.count(0, 365 * DAY) == 365 * 86_400 * 2 // 3


def test_each_expression_is_read_like_a_single_one() -> None:
    drawn, aws = "0 H 9 * * *", "cron(0 9 ? * 2 *)"
    assert parse_schedule(f"@yearly;{drawn}", key="job_a").next_after(0) == (
        parse_schedule(drawn, key="job_a").next_after(0)
    )
    timing = Timing(text=f"{aws}; cron(0 10 ? * 3 *)", dialect=Dialect.AWS)
    assert explain(timing) == "Every Monday at 09:00; also every Tuesday at 10:00, UTC"


def test_a_clock_change_is_described_for_all_expressions() -> None:
    schedule = parse_schedule("0 9 * * *; 15 2 * * *; 45 2 * * *", "Europe/Berlin")
    change = next_change(schedule, at("2027-01-01T00:00Z"))
    assert change is not None
    assert "2 times of this job (02:15, 02:45) do not exist" in change.summary


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"schedule": "@daily; 61 * * * *"}, "expression 2: minute"),
        ({"schedule": "@daily;"}, "expression 2: is empty"),
        ({"schedule": "@every 1h; @daily"}, "expression 1: '@every 1h' cannot be combined"),
        ({"schedule": ";".join(["@daily"] * 11)}, "has 11 expressions"),
        ({"schedule": "0 9 * * *; 5 9 * * *", "window": "10m"}, "reaches the next fire"),
    ],
)
def test_errors_name_the_expression(fields: dict[str, str], message: str) -> None:
    with pytest.raises(InvalidDocument, match=message):
        spec(**fields)


def test_several_schedules_are_not_moved() -> None:
    job = spec(schedule="0 1 * * *; @weekly")
    assert (moved(job.timing, range(24), 300), hours_of(job.timing)) == (None, None)

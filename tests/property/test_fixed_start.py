"""Compares intervals that have a fixed start with a model that uses only `zoneinfo`."""

from __future__ import annotations

import random
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument
from engine.model.targets.heartbeat import period_of
from engine.timing.clock_changes import next_change
from engine.timing.cron import DstPolicy
from engine.timing.explain import explain
from engine.timing.interval import shortest_interval
from engine.timing.parse import Timing, schedule_of
from engine.timing.shift import moved
from tests.kit.jobs import spec

DAY_US = 86_400_000_000
FRIDAYS = "@every 2w from 2027-01-08 09:00"
CHANGES = [
    ("Europe/Berlin", "2027-03-28 02:00"),
    ("Europe/Berlin", "2027-10-31 02:00"),
    ("Australia/Lord_Howe", "2027-10-03 02:00"),
    ("America/Santiago", "2027-09-05 00:00"),
]


def instants(wall, zone, dst):
    first, second = (from_datetime(wall.replace(tzinfo=zone, fold=fold)) for fold in (0, 1))
    if first <= second:
        return {first, second} if dst is DstPolicy.BOTH else {first}
    if dst is DstPolicy.DEBIAN:
        return instants(wall + timedelta(minutes=15), zone, dst)
    return {first} if dst is DstPolicy.SHIFT else set()


@pytest.mark.parametrize("dst", DstPolicy)
@pytest.mark.parametrize(("name", "change"), CHANGES)
def test_fire_times_match_the_model(name, change, dst):
    rng, zone = random.Random(f"{change}{dst}"), ZoneInfo(name)
    wall = datetime.fromisoformat(change)
    change_us = from_datetime(wall.replace(tzinfo=UTC))
    for _ in range(12):
        texts, expected = [], set()
        for days in rng.choices([1, 2, 3, 14, 45], k=rng.randint(1, 3)):
            start = wall + timedelta(-days * rng.randint(0, 3), minutes=15 * rng.randint(-1, 4))
            texts.append(f"@every {days}d from {start}")
            for day in range(0, 60 + 5 * days, days):
                expected |= instants(start + timedelta(day), zone, dst)
        schedule = schedule_of(Timing("; ".join(texts), name, dst=dst), "job_a")
        fires = sorted(expected)
        near = [0, change_us, *(fire for fire in fires if fire < change_us + 10 * DAY_US)]
        for _ in range(10):
            low, high = sorted(rng.choice(near) + rng.randint(-1, 1) for _ in range(2))
            inside = [fire for fire in fires if low < fire <= high]
            assert schedule.between(low, high) == inside, texts
            assert schedule.count(low, high) == len(inside), texts
            assert schedule.next_after(low) == min(fire for fire in fires if fire > low)
            earlier = [fire for fire in fires if fire < high]
            assert schedule.last_before(high) == max(earlier, default=None)


def test_a_shorter_interval_is_elapsed_time():
    schedule = schedule_of(Timing("@every 6h from 2027-03-28", "Europe/Berlin"), "job_a")
    first = from_datetime(datetime(2027, 3, 27, 23, tzinfo=UTC))
    assert schedule.between(0, first + DAY_US) == [first + n * DAY_US // 4 for n in range(5)]


def test_other_features_read_the_interval():
    timing = Timing(FRIDAYS, "Europe/Berlin")
    assert explain(timing) == "Every 2 weeks on Friday at 09:00, starting 2027-01-08, Europe/Berlin"
    assert "; also every 2 weeks" in explain(Timing(f"@monthly; {FRIDAYS}"))
    assert shortest_interval(schedule_of(timing)) // DAY_US in (13, 14)
    assert moved(timing, range(24), 300) is None
    heartbeat = spec(schedule=FRIDAYS, webhook=None, dispatch={"type": "heartbeat"})
    assert period_of(heartbeat, schedule_of(timing)) is None
    skipped = schedule_of(Timing("@every 1w from 2027-03-21 02:30", "Europe/Berlin"))
    assert next_change(skipped, skipped.next_after(0)).times == 1


@pytest.mark.parametrize(
    "text",
    [
        "2w from",
        "from 2027-01-08",
        "0w from 2027-01-08",
        "99999w from 2027-01-08",
        "2w from 2027-02-30",
        "2w from 2027-01-08T09:00Z",
        "2w from 2027-01-08 09:00:00.5",
        "5h from 2027-01-08; @daily",
    ],
)
def test_an_invalid_interval_is_refused(text):
    with pytest.raises(InvalidDocument):
        schedule_of(Timing(f"@every {text}"))

"""Tests that every period gets exactly one run while a job alternates between two schedules."""

from __future__ import annotations

import random
from collections import Counter

import pytest

from engine.core.clock import DAY_US, HOUR_US
from engine.timing.local_days import day_at
from engine.timing.moves import AlternatingSchedule, SplicedSchedule, find_move, switch_time
from engine.timing.originals import original_time
from engine.timing.parse import Timing
from engine.timing.zones import find_zone

NOW = 20_900 * DAY_US  # a week before the clocks change in Berlin
ZONE = "Europe/Berlin"
MOVES = [
    ("30 2 * * *", "30 5 * * *", 1),
    ("0 23 * * *", "0 1 * * *", 1),
    ("0 */6 * * *", "0 0,5,12,18 * * *", 4),
    ("15 3,9 * * *", "15 3 * * *; 45 9 * * *", 2),
]


def move_of(old, new):
    return find_move(Timing(old, ZONE), Timing(new, ZONE), "", NOW)


@pytest.mark.parametrize(("old", "new", "daily"), MOVES)
def test_an_alternating_schedule_agrees_with_its_list_of_fire_times(old, new, daily):
    schedule = AlternatingSchedule(
        move_of(old, new), lambda start: random.Random(start).random() < 0.5
    )
    fires, chance = schedule.between(NOW, NOW + 30 * DAY_US), random.Random(0)
    days = Counter(day_at(find_zone(ZONE), fire) for fire in fires)
    assert set(list(days.values())[1:-1]) == {daily}
    originals = [original_time(schedule, fire) for fire in fires]
    assert fires != originals == schedule.move.old.between(originals[0] - 1, originals[-1])
    for _ in range(200):
        start, end = sorted(
            chance.choice(fires[1:-1]) + chance.choice((-HOUR_US, -1, 0, 1)) for _ in "ab"
        )
        assert schedule.count(start, end) == sum(start < fire <= end for fire in fires)
        assert schedule.next_after(start) == min(fire for fire in fires if fire > start)
        assert schedule.last_before(end) == max(fire for fire in fires if fire < end)


@pytest.mark.parametrize(("old", "new", "daily"), MOVES)
@pytest.mark.parametrize("is_reversed", [False, True])
def test_a_change_at_any_time_of_day_neither_repeats_nor_skips_a_run(old, new, daily, is_reversed):
    move = move_of(new, old) if is_reversed else move_of(old, new)
    for now in range(NOW + 2 * DAY_US, NOW + 9 * DAY_US, HOUR_US // 2):
        spliced = SplicedSchedule(
            move.old, switch_time(move.old, move.new, move.zone, now), move.new
        )
        fires = spliced.between(NOW, NOW + 12 * DAY_US)
        assert spliced.between(NOW, now) == move.old.between(NOW, now)
        assert spliced.count(NOW, NOW + 12 * DAY_US) == len(fires)
        assert [spliced.next_after(fire) for fire in fires[:-1]] == fires[1:]
        assert [spliced.last_before(fire) for fire in fires[1:]] == fires[:-1]
        days = Counter(day_at(find_zone(ZONE), fire) for fire in fires)
        assert set(list(days.values())[1:-1]) == {daily}


@pytest.mark.parametrize("new", ["0 2 * * 1-5", "0 2,3 * * *", "0 2 * * *", "@manually"])
def test_a_schedule_with_other_periods_is_no_move(new):
    assert move_of("0 2 * * *", new) is None


def test_a_schedule_that_would_lose_the_repeated_hour_is_no_move():
    assert move_of("0 * * * *", "0 0-13,15-23 * * *; 30 14 * * *") is None

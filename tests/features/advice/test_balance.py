"""Spreads out starts through the API."""

import pytest

from engine.core.durations import parse_duration
from tests.kit.pipeline import open_pipeline

FIXED = {"window": "1h", "window_start": "fixed"}


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened


@pytest.mark.slow
async def test_jobs_of_different_targets_are_spread_once_within_their_windows(pipeline):
    for name in "abcdef":
        await pipeline.add(name, "0 2 * * *", webhook={"url": f"http://{name}.invalid"}, **FIXED)
    await pipeline.add("late", "0 9 * * *", namespace="other", **FIXED)
    plan = await pipeline.call("balance?namespace=default")
    assert (plan["jobs"], plan["before"]["starts"], plan["after"]["starts"]) == (6, 6, 1)
    assert (plan["before"]["load"], plan["after"]["load"]) == (6, 1)
    assert plan["before"]["per_minute"][120] == sum(plan["after"]["per_minute"]) == 6
    for move in plan["moves"]:
        assert move["new_schedule"] == f"{move['minutes']} 2 * * *"
        assert parse_duration(move["new_window"]) == parse_duration(f"{60 - move['minutes']}m")
    done = await pipeline.call("balance/apply", {"namespace": "default"})
    assert [job["schedule"] for job in done["changed"]] == [
        move["new_schedule"] for move in plan["moves"]
    ]
    again = await pipeline.call("balance")
    assert (again["moves"], again["before"]["starts"]) == ([], 1)
    assert "too little" in again["why"]


@pytest.mark.slow
async def test_no_move_leaves_its_window_when_the_clocks_are_set_back(pipeline):
    """01:59 to 02:00 is a minute, but 61 minutes on the night when 01:59 occurs twice."""
    window = {"window": "30m", "window_start": "fixed", "timezone": "America/New_York"}
    for name in "abcd":
        await pipeline.add(name, "58 1 * * *", **window)
    moves = (await pipeline.call("balance"))["moves"]
    assert {move["new_schedule"] for move in moves} == {"59 1 * * *"}


async def test_without_windows_nothing_moves_and_frequent_jobs_are_a_steady_load(pipeline):
    assert (await pipeline.call("balance"))["before"]["at"] is None
    for name in "abc":
        await pipeline.add(name, "0 2 * * *")
    await pipeline.add("often", "@every 5s")
    plan = await pipeline.call("balance")
    assert (plan["moves"], plan["before"]["starts"], plan["after"]["starts"]) == ([], 3, 3)
    assert plan["steady_per_minute"] == 12
    assert "window_start: fixed" in plan["why"]

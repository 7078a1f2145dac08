"""Weeks of edits, outages and repeats lose, double and mix no day of a chain."""

import random
from itertools import pairwise

import pytest

from tests.kit.pipeline import days

ZONES = ("UTC", "Europe/Berlin", "America/New_York")
"""The last two change their clocks in these weeks."""
JOBS = ("extract", "load", "report")


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 8))]
)
async def test_every_day_ends_with_one_current_result(pipeline, seed):
    rng = random.Random(seed)
    await pipeline.add_followers()
    pipeline.failing = {f"{rng.choice(JOBS)}/{day}" for day in rng.sample(range(10, 28), 3)}
    failed, repeated = {*pipeline.failing}, set()
    for day in range(11, 30):
        now = f"{day} {rng.randrange(24):02}:30"
        pipeline.down_until(now) if rng.random() < 0.3 else pipeline.run_until(now)
        choice = rng.random()
        if choice < 0.4:
            await pipeline.edit("extract", schedule=f"0 {rng.randrange(24)} * * *")
        elif choice < 0.55:
            await pipeline.edit("extract", timezone=rng.choice(ZONES))
        elif choice < 0.75 and day > 13 and (request := f"extract/{day - 3}") not in failed:
            scheduled = [*pipeline.done]
            await pipeline.run_date("extract", day - 3)
            assert pipeline.done == [request]
            pipeline.done = scheduled
            repeated.add(day - 3)
    pipeline.run_until("31 23:00")

    extracted = [int(request[-2:]) for request in pipeline.done if request.startswith("extract")]
    lost = {int(request[-2:]) for request in failed if request.startswith("extract")}
    assert extracted == [day for day in range(10, extracted[-1] + 1) if day not in lost]
    assert extracted[-1] >= 29
    assert_days_do_not_mix(pipeline.done)

    pipeline.failing = set()
    await pipeline.repair("extract", downstream=True, since="2027-03-01")
    assert_days_do_not_mix(pipeline.done)
    assert {*pipeline.done} >= {*failed, *days(*repeated, jobs=JOBS[1:])}
    assert await pipeline.outstanding() == []
    for cells in (await pipeline.grid("days=20&through=2027-03-29")).values():
        assert all(cell in ({"succeeded": 1}, {"repaired": 1}) for cell in cells)


def assert_days_do_not_mix(requests):
    order = [(int(request[-2:]), JOBS.index(request[:-3])) for request in requests]
    assert all(before < after for before, after in pairwise(order)), requests

"""A dependent without a schedule has the fire times and the periods of its upstream."""

import pytest

from tests.kit.pipeline import TARGET, days


def document(name, **fields):
    return {"name": name, "url": TARGET + name + "/${{ run.period.date }}", **fields}


CHAIN = [
    document("report", dependencies=["load"]),
    document("load", dependencies=["extract"]),
    document("extract", schedule="H 2 * * *", timezone="Europe/Berlin", covers="previous-day"),
]


async def apply(pipeline, documents):
    applied = await pipeline.call("jobs/apply", {"jobs": documents})
    return [job["result"] for job in applied["jobs"]]


async def test_a_chain_in_one_file_runs_in_order_and_applies_again_unchanged(pipeline):
    assert await apply(pipeline, CHAIN) == ["created"] * 3
    pipeline.run_until("12 09:00")
    assert pipeline.done == days(10, 11)
    assert await apply(pipeline, CHAIN) == ["unchanged"] * 3
    listed = (await pipeline.call("jobs?compact=true"))["jobs"]
    assert len({job["next_run"] for job in listed}) == 1
    compact = {job["name"]: job["compact"] for job in listed}
    assert compact["load"].keys() == {"name", "url", "dependencies"}
    assert await apply(pipeline, [*compact.values()]) == ["unchanged"] * 3
    read_back = await pipeline.call("jobs/default/load")
    assert (await pipeline.call("jobs/default/load", read_back, method="PUT"))["version"] == 1


async def test_followers_move_with_their_upstream_also_when_both_are_edited(pipeline):
    await apply(pipeline, CHAIN)
    pipeline.run_until("11 09:00")
    edited = [CHAIN[0] | {"description": "new"}, CHAIN[1], CHAIN[2] | {"schedule": "0 20 * * *"}]
    assert await apply(pipeline, edited) == ["updated", "unchanged", "updated"]
    assert (await pipeline.call("jobs/default/report"))["schedule"] == "0 20 * * *"
    pipeline.run_until("12 18:00")
    assert pipeline.done == days(10)
    pipeline.run_until("12 20:00")
    assert pipeline.done == days(10, 11)


async def test_two_nights_of_downtime_catch_up_one_day_at_a_time(pipeline):
    await pipeline.add_followers()
    pipeline.slow = {"report/10"}
    pipeline.down_until("13 09:00")
    assert pipeline.done == days(10)[:2]
    pipeline.slow = set()
    pipeline.settle()
    assert pipeline.done == days(10, 11, 12)


async def test_a_failed_day_does_not_hold_up_the_later_ones(pipeline):
    await pipeline.add_followers()
    for job in ("load", "report"):
        await pipeline.edit(job, dependencies={"wait_for_repair": True})
    pipeline.failing = {"extract/10"}
    pipeline.down_until("12 09:00")
    assert pipeline.done == days(11)


async def test_of_several_upstreams_it_follows_the_last_of_the_rarest(pipeline):
    for name, schedule in (("early", "0 2 * * *"), ("late", "0 3 * * *"), ("often", "@hourly")):
        await pipeline.add(name, schedule)
    added = await pipeline.add("join", None, dependencies=["early", "often", "late"])
    assert added["schedule"] == "0 3 * * *"
    await pipeline.edit("early", schedule="0 4 * * *")
    assert (await pipeline.call("jobs/default/join"))["schedule"] == "0 4 * * *"


async def test_a_patch_gives_a_follower_its_own_schedule_or_takes_it_away(pipeline):
    await pipeline.add_followers()
    await pipeline.edit("load", schedule="0 5 * * *")
    await pipeline.edit("extract", schedule="0 3 * * *")
    assert (await pipeline.call("jobs/default/report"))["schedule"] == "0 5 * * *"
    await pipeline.edit("load", schedule=None)
    assert (await pipeline.call("jobs/default/report"))["schedule"] == "0 3 * * *"
    edited = await pipeline.call("jobs/default/load") | {"timezone": "Asia/Tokyo"}
    assert "cannot be set" in str(await pipeline.call("jobs/apply", {"jobs": [edited]}, status=400))


async def test_a_follower_is_rolled_back_with_today_s_fire_times(pipeline):
    await pipeline.add_followers()
    await pipeline.edit("extract", schedule="0 3 * * *")
    await pipeline.edit("load", description="edited")
    await pipeline.call("jobs/default/load/rollback/1", {})
    load = await pipeline.call("jobs/default/load")
    assert (load["schedule"], load["description"]) == ("0 3 * * *", "")


@pytest.mark.parametrize(
    ("documents", "expected"),
    [
        ([document("a", dependencies=["b"]), document("b", dependencies=["a"])], "a -> default/b"),
        ([document("a", schedule="@manually"), document("b", dependencies=["a"])], "trigger"),
        ([document("a", dependencies={"wait_for_previous": True})], "no dependencies"),
    ],
)
async def test_a_follower_without_fire_times_is_refused(pipeline, documents, expected):
    assert expected in str(await pipeline.call("jobs/apply", {"jobs": documents}, status=400))
    assert not pipeline.view.jobs()


@pytest.mark.parametrize("saved_again", ["never", "as read", "patched"])
async def test_only_inherited_covers_change_with_the_upstream(pipeline, saved_again):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    await pipeline.add_periods("states", dependencies=["extract"], covers="previous-day")
    await pipeline.add_periods("inherits", dependencies=["extract"])
    for name in ("states", "inherits"):
        if saved_again == "as read":
            path = f"jobs/default/{name}"
            await pipeline.call(path, await pipeline.call(path), method="PUT")
        elif saved_again == "patched":
            await pipeline.edit(name, description="new")
    await pipeline.edit("extract", covers="day")
    covers = {job.name: job.spec.covers for job in pipeline.view.jobs()}
    assert covers == {"extract": "day", "states": "previous-day", "inherits": "day"}


async def test_a_follower_can_state_its_covers_later_and_give_them_up_again(pipeline):
    await pipeline.add_followers()
    await pipeline.edit("report", covers="previous-day")
    await pipeline.edit("extract", covers="day")
    assert (await pipeline.call("jobs/default/report"))["covers"] == "previous-day"
    await pipeline.edit("report", covers=None)
    assert (await pipeline.call("jobs/default/report"))["covers"] == "day"


async def test_an_edit_names_the_followers_that_lose_days(pipeline):
    await pipeline.add_followers()
    assert "gets no run" not in await pipeline.edit("extract", schedule="0 23 * * *")
    warnings = await pipeline.edit("extract", schedule="0 2 * * 1-5")
    assert "report: it follows its upstream, and so gets no run for" in warnings

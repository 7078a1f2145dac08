"""Plans nights through the API, and judges them by the requests that the target receives."""

import pytest

from tests.kit.pipeline import open_pipeline


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened


async def planned_chains(pipeline, hours):
    for name in "abc":
        await pipeline.add(f"{name}1", "0 2 * * *")
        await pipeline.add(f"{name}2", "0 2 * * *", dependencies=[f"{name}1"])
    return {"moves": (await pipeline.call("night/plan", {"hours": hours}))["moves"]}


@pytest.mark.parametrize("hours", ["00:30-01:30", "03:00-04:00"])
async def test_chains_keep_their_order_and_days_through_a_plan_and_its_undo(pipeline, hours):
    done = await pipeline.call("night/apply", await planned_chains(pipeline, hours))
    assert len(done["changed"]) == 6
    pipeline.run_until("12 12:00")
    outcome = await pipeline.call(f"night/{done['batch']}")
    assert outcome["predicted"] == dict.fromkeys(outcome["measured"], 1) != {}
    await pipeline.call("balance/undo", {"batch": done["batch"]})
    pipeline.run_until("13 12:00")
    for name in "abc":
        expected = [f"{name}{step}/{day}" for day in (11, 12, 13) for step in (1, 2)]
        assert [request for request in pipeline.done if request[0] == name] == expected


async def test_a_plan_waits_if_only_the_dependent_could_still_move_tonight(pipeline):
    await pipeline.add_chain()
    move = {
        "version": 1,
        "current": "",
        "window": "0s",
        "timezone": "",
        "measure": "jobs",
        "peak": 1,
    }
    times = {"extract": "0 1 * * *", "load": "30 1 * * *"}
    body = {"moves": [move | {"job": job, "schedule": text} for job, text in times.items()]}
    pipeline.run_until("11 01:15")
    assert "after tonight" in (await pipeline.call("night/apply", body, status=409))["message"]
    pipeline.run_until("11 07:00")
    await pipeline.call("night/apply", body)


async def test_an_undo_does_not_tear_a_chain_apart(pipeline):
    done = await pipeline.call("night/apply", await planned_chains(pipeline, "03:00-04:00"))
    await pipeline.call("jobs/default/a1", {"schedule": "0 3 * * 1-6"}, method="PATCH")
    await pipeline.call("balance/undo", {"batch": done["batch"]}, status=409)


async def test_a_refused_move_undoes_the_others(pipeline):
    body = await planned_chains(pipeline, "03:00-04:00")
    body["moves"][-1]["window"] = "soon"
    await pipeline.call("night/apply", body, status=409)
    assert {job.spec.schedule for job in pipeline.view.jobs()} == {"0 2 * * *"}


async def test_jobs_stay_in_their_own_night_and_before_their_deadline(pipeline):
    for name in "abcd":
        await pipeline.add(name, "0 0 * * *")
    await pipeline.call("channels", {"name": "ops", "address": "https://target.test/"})
    await pipeline.call("rules", {"name": "morning", "channels": ["ops"], "done_by": "00:03"})
    plan = await pipeline.call("night/plan", {"hours": "23:30-00:30", "pinned": ["a"]})
    assert {move["schedule"] for move in plan["moves"]} == {"1 0 * * *"}
    assert "default/a" not in {move["job"] for move in plan["moves"]}
    assert [*plan["after"]["deadlines"].values()] == [1]


async def test_a_daytime_job_moves_into_the_night_only_if_it_is_named(pipeline):
    await pipeline.add("noon", "0 12 * * *")
    assert not (await pipeline.call("night/plan", {"hours": "01:00-05:00"}))["moves"]
    assert (await pipeline.call("night/plan", {"hours": "01:00-05:00", "jobs": ["noon"]}))["moves"]


async def test_balance_delays_no_job_past_its_dependent(pipeline):
    for name in "abc":
        await pipeline.add(name, "0 2 * * *", window="1h", window_start="fixed")
    await pipeline.add("report", "0 2 * * *", dependencies=["a", "b"])
    assert [move["job_name"] for move in (await pipeline.call("balance"))["moves"]] == ["c"]


async def test_a_job_that_starts_another_stays_and_a_heartbeat_is_no_load(pipeline):
    for name in "ab":
        await pipeline.add(name, "0 2 * * *")
    await pipeline.add("publish", "@manually")
    trigger = {"event_types": ["chronos.job.*"], "filter": "event.data.job == 'a'"}
    await pipeline.call("triggers", trigger | {"name": "after-a", "job": "publish"})
    external = {"schedule": "0 2 * * *", "dispatch": {"type": "heartbeat"}, "enabled": True}
    await pipeline.call("jobs", external | {"name": "external"})
    plan = await pipeline.call("night/plan", {"hours": "03:00-04:00"})
    assert [move["job"] for move in plan["moves"]] == ["default/b"]
    assert [*plan["before"]["peaks"].values()] == [2]


async def add_crowd_and_report(pipeline):
    for name in "abc":
        await pipeline.add(name, "0 23 * * *")
    await pipeline.add("report", "1 0 1 * *")
    return {"hours": "23:59-00:00", "jobs": [*"abc"]}


async def test_a_plan_keeps_the_order_across_midnight_with_a_monthly_job(pipeline):
    plan = await pipeline.call("night/plan", await add_crowd_and_report(pipeline))
    assert (plan["moves"], plan["reversed"]) == ([], [])
    assert [*plan["notes"].values()][-1] == ["default/a", "default/b", "default/c"]


async def test_a_rare_job_keeps_its_local_time_after_the_clocks_change(pipeline):
    berlin = {"timezone": "Europe/Berlin"}
    await pipeline.add("close", "0 5 1 1,4,7,10 *", **berlin)
    for name in "abc":
        await pipeline.add(name, "30 6 * * *", **berlin)
    plan = await pipeline.call("night/plan", {"hours": "05:00-05:30", "jobs": [*"abc"]})
    assert plan["moves"] == []


async def test_jobs_in_order_do_not_move_into_the_hour_that_the_clocks_skip(pipeline):
    berlin = {"timezone": "Europe/Berlin"}
    await pipeline.add("extract", "0 0 * * *", **berlin)
    for name in "abc":
        await pipeline.add(name, "10 0 * * *", **berlin)
    plan = await pipeline.call("night/plan", {"hours": "02:00-04:00"})
    hours = {move["job"]: move["schedule"].split()[1] for move in plan["moves"]}
    assert [hours[f"default/{name}"] for name in "abc"] == ["3"] * 3


async def test_a_job_that_runs_at_intervals_has_no_place_in_the_order(pipeline):
    for name in "abc":
        await pipeline.add(name, "0 2 * * *")
    await pipeline.add("sweep", "@every 6h")
    assert (
        len(
            (await pipeline.call("night/plan", {"hours": "09:00-10:00", "jobs": [*"abc"]}))["moves"]
        )
        == 3
    )


async def test_a_freed_plan_lists_what_it_reverses(pipeline):
    body = await add_crowd_and_report(pipeline)
    plan = await pipeline.call("night/plan", body | {"reorder": True})
    assert len(plan["moves"]) == plan["reversed_total"] == 3
    assert plan["reversed"][0] == {"job": "default/report", "after": "default/a"}


async def test_balance_moves_no_chain_that_shares_one_schedule(pipeline):
    window = {"window": "1h", "window_start": "fixed"}
    await pipeline.add("extract", "0 2 * * *", **window)
    for name in "abcdef":
        await pipeline.add(f"{name}-follower", None, dependencies=["extract"], **window)
        await pipeline.add(f"{name}-single", "0 2 * * *", **window)
    moves = (await pipeline.call("balance"))["moves"]
    assert {move["job_name"].partition("-")[2] for move in moves} == {"single"}

"""A dependency asks for specific upstream work."""

import pytest


@pytest.mark.parametrize(
    ("inputs", "releases"),
    [
        ({"day": "2027-03-01"}, False),
        ({"day": "2027-03-11"}, True),
        ({}, True),
    ],
)
async def test_only_a_manual_run_of_the_same_work_releases_a_dependent(pipeline, inputs, releases):
    await pipeline.add_chain()
    pipeline.failing = {"extract/11"}
    pipeline.run_until("11 02:30")
    pipeline.failing.clear()
    await pipeline.call("jobs/default/extract/trigger", {"inputs": inputs})
    pipeline.run_until("11 09:00")
    assert ("load/11" in pipeline.done, await pipeline.health("extract")) == (releases, "healthy")


@pytest.mark.parametrize(
    ("options", "health"), [({}, "healthy"), ({"every_fire_time": True}, "missed")]
)
async def test_a_manual_run_for_another_date_leaves_the_work_outstanding(pipeline, options, health):
    await pipeline.add_chain("run.previous_date", **options)
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/load/trigger", {})
    assert "chronosctl repair default/load" in str(pipeline.last_response.headers)
    assert (pipeline.done, await pipeline.health("load")) == (["load/11"], health)
    assert "load/11" in await pipeline.outstanding()


async def test_an_upstream_without_a_schedule_must_succeed_since_the_previous_fire_time(pipeline):
    await pipeline.add("upload", "@manually", enabled=False)
    await pipeline.call("jobs/default/upload/trigger", {})
    await pipeline.add("load", "0 3 * * *", dependencies=["upload"])
    pipeline.failing = {"upload/12"}
    for day in (12, 13):
        pipeline.run_until(f"{day} 12:00")
        await pipeline.call("jobs/default/upload/trigger", {})
    pipeline.run_until("15 12:00")
    assert pipeline.done == ["upload/10", "load/11", "upload/13", "load/14"]


async def test_runs_that_wait_for_a_repair_start_with_their_own_dates(pipeline):
    await pipeline.add_chain(wait_for_repair=True, timeout="5d")
    pipeline.failing = {"extract/11", "extract/12"}
    pipeline.run_until("14 09:00")
    assert {request[-2:] for request in pipeline.done} == {"13", "14"}
    assert len(pipeline.done) == 6
    pipeline.failing.clear()
    await pipeline.repair("extract")
    assert sorted(pipeline.done) == [
        f"{job}/{day}" for job in ("extract", "load", "report") for day in (11, 12)
    ]


async def test_a_rerun_overtakes_a_run_that_waits_for_its_dependency(pipeline):
    await pipeline.add_chain()
    pipeline.failing, pipeline.slow = {"load/11"}, {"extract/12"}
    pipeline.run_until("12 04:00")
    pipeline.failing.clear()
    (letter,) = (await pipeline.call("dead-letters"))["dead_letters"]
    await pipeline.call(f"executions/{letter['execution_id']}/replay", {})
    await pipeline.call(
        "jobs/default/load/backfill",
        {"from": "2027-03-09T00:00:00Z", "until": "2027-03-10T00:00:00Z", "which": "all"},
    )
    assert pipeline.done == ["extract/11", "load/11", "load/09"]


async def test_every_fire_time_since_the_previous_one_can_be_required(pipeline):
    await pipeline.add("hourly", "0 * * * *", "run.scheduled_time.substring(8, 13)")
    await pipeline.add(
        "daily", "30 0 * * *", dependencies={"depends_on": ["hourly"], "every_fire_time": True}
    )
    pipeline.failing = {"hourly/11T05"}
    pipeline.run_until("13 01:00")
    assert await pipeline.outstanding() == ["hourly/11", "daily/12"]
    assert len(pipeline.view._state.work.records) < 10
    pipeline.failing.clear()
    await pipeline.repair("hourly", downstream=True)
    assert pipeline.done == ["hourly/11T05", "daily/12"]


@pytest.mark.parametrize("limit", ["1h", "9d"])
async def test_a_job_can_wait_for_its_own_previous_fire_time(pipeline, limit):
    await pipeline.add(
        "sum", "0 2 * * *", dependencies={"wait_for_previous": True, "timeout": limit}
    )
    pipeline.failing = {"sum/12"}
    pipeline.run_until("15 09:00")
    assert pipeline.done == ["sum/11"]
    pipeline.failing.clear()
    await pipeline.repair(selection=[{"job": "sum", "at": "2027-03-12"}], downstream=True)
    pipeline.run_until("16 09:00")
    assert pipeline.done == [f"sum/{day}" for day in range(12, 17)]


async def test_a_dependent_reads_the_outputs_of_its_own_upstream_work(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    await pipeline.add(
        "load",
        "0 3 * * *",
        "run.upstream.extract.outputs.file",
        dependencies=["extract"],
        missed_run_policy="ignore",
    )
    pipeline.failing = {"extract/11"}
    pipeline.run_until("12 02:30")
    pipeline.down_until("12 09:00")
    pipeline.run_until("17 09:00")
    await pipeline.call("jobs/default/load/trigger", {})
    assert pipeline.done[-2:] == ["load/extract_17"] * 2
    pipeline.failing.clear()
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == ["extract/11", "load/extract_11", "load/extract_12"]


async def test_outputs_of_a_job_that_is_no_dependency_are_refused(pipeline):
    with pytest.raises(AssertionError, match="other is missing"):
        await pipeline.add("load", "0 3 * * *", "run.upstream.other.outputs.file")


@pytest.mark.parametrize(
    ("schedule", "warns"),
    [("30 2 * * *", True), ("0 2 * * *", False), ("0 23 * * *", False), ("5 * * * *", False)],
)
async def test_an_upstream_that_is_due_just_after_its_dependent_gets_a_warning(
    pipeline, schedule, warns
):
    await pipeline.add("extract", schedule)
    await pipeline.add("load", "0 2 * * *", dependencies=["extract"])
    assert ("after this job" in str(pipeline.last_response.headers)) == warns


async def test_a_repair_does_not_plan_work_whose_previous_fire_time_is_left_undone(pipeline):
    await pipeline.add_chain(wait_for_previous=True)
    pipeline.failing = {"extract/11", "extract/12"}
    pipeline.run_until("12 09:00")
    pipeline.failing.clear()
    repair = await pipeline.repair("extract", since="2027-03-12", downstream=True)
    assert [work["code"] for work in repair["left_out"]] == ["blocked", "blocked"]
    assert pipeline.done == ["extract/12"]


async def test_in_a_repair_a_manual_run_does_not_replace_the_previous_fire_time(pipeline):
    options = {"wait_for_previous": True, "timeout": "1h"}
    await pipeline.add("load", "0 3 * * *", dependencies=options, concurrency="allow")
    pipeline.failing = {"load/11"}
    pipeline.run_until("12 01:00")
    await pipeline.call("jobs/default/load/trigger", {})
    pipeline.run_until("12 09:00")
    pipeline.slow = {"load/11"}
    await pipeline.repair("load", until="2027-03-12")
    await pipeline.repair("load", since="2027-03-12")
    assert pipeline.done == []
    pipeline.slow, pipeline.failing = set(), set()
    pipeline.settle()
    assert pipeline.done == ["load/11", "load/12"]


async def test_a_dependent_gets_the_latest_outputs_of_its_upstream_work(pipeline):
    await pipeline.add("extract", "0 2 11 * *")
    pipeline.run_until("11 09:00")
    await pipeline.add(
        "load", "0 3 * * *", "run.upstream.extract.outputs.file", dependencies=["extract"]
    )
    pipeline.failing = {"load/extract_11"}
    pipeline.run_until("12 09:00")
    assert (await pipeline.call("work?job=load"))["work"][0]["reason"] == "HTTP 500"
    await pipeline.call(
        "jobs/default/extract", {"webhook": {"url": "https://target.test/fixed"}}, method="PATCH"
    )
    await pipeline.repair("extract", which="all")
    (letter,) = (await pipeline.call("dead-letters"))["dead_letters"]
    await pipeline.call(f"executions/{letter['execution_id']}/replay", {})  # keeps the old file
    await pipeline.repair("load")
    assert pipeline.done == ["load/fixed"]


async def test_a_step_may_read_the_outputs_of_its_workflows_dependency(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    step = {
        "type": "http",
        "config": {"url": "https://a.test/${{ run.upstream.extract.outputs.file }}"},
    }
    await pipeline.call(
        "workflows",
        {
            "name": "flow",
            "schedule": "0 3 * * *",
            "dependencies": ["extract"],
            "nodes": {"a": step},
        },
    )
    assert pipeline.view.job("default/flow").spec.reads_upstream


@pytest.mark.parametrize("waits", [True, False])
async def test_a_late_start_of_an_upstream_serves_only_one_fire_time(pipeline, waits):
    await pipeline.add("upload", "@manually", enabled=False)
    await pipeline.add(
        "load", "0 3 * * *", dependencies={"depends_on": ["upload"], "wait_for_repair": waits}
    )
    pipeline.failing = {"upload/10"}
    await pipeline.call("jobs/default/upload/trigger", {})
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/upload/trigger", {})
    await pipeline.call("repairs", {"jobs": ["load"]})
    pipeline.run_until("13 09:00")
    await pipeline.call("repairs", {"jobs": ["load"]})
    assert pipeline.done == ["upload/11", "load/11"]


async def test_a_manual_run_for_the_next_day_is_not_the_awaited_repair(pipeline):
    await pipeline.add_chain("run.previous_date", wait_for_repair=True)
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/extract/trigger", {})
    assert pipeline.done == ["extract/11"]

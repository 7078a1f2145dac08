"""The nights that owners plan most often, through the API, up to the week after."""

import pytest

from tests.kit.pipeline import TARGET, at, open_pipeline


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened


async def plan_and_apply(pipeline, **request):
    plan = await pipeline.call("night/plan", request)
    assert plan["moves"], (plan["why"], plan["notes"])
    return plan, (await pipeline.call("night/apply", {"moves": plan["moves"]}))["batch"]


def days_of(pipeline, job):
    return [int(request[-2:]) for request in pipeline.done if request.startswith(f"{job}/")]


def hour_of(move):
    return int(move["schedule"].split()[1])


async def test_a_finish_time_is_enough_to_spread_jobs_without_windows(pipeline):
    for name in "abcd":
        await pipeline.add(name, "0 2 * * *")
    plan, _ = await plan_and_apply(pipeline, finish_by="02:02")
    assert [*plan["after"]["peaks"].values()] == [2]
    assert plan["after"]["deadlines"] == {"02:02": 1}


async def test_a_plan_warns_if_the_order_keeps_a_job_past_the_finish_time(pipeline):
    for name, hour in (("early", 2), ("pinned", 6), ("late", 7)):
        await pipeline.add(name, f"0 {hour} * * *")
    request = {"hours": "01:00-05:00", "finish_by": "06:00", "pinned": ["pinned"]}
    why = (await pipeline.call("night/plan", request))["why"]
    assert "would end after 06:00, because of jobs that cannot move, such as default/late" in why


async def test_a_finish_time_that_is_no_time_is_refused(pipeline):
    error = await pipeline.call("night/plan", {"finish_by": "dawn"}, status=400)
    assert "06:00" in str(error)


async def test_the_week_after_a_plan_needs_no_other_and_offers_no_order(pipeline):
    for name in "abcd":
        await pipeline.add(name, "0 2 * * *")
    await plan_and_apply(pipeline, hours="02:00-04:00")
    pipeline.run_until("18 12:00")
    plan = await pipeline.call("night/plan", {"hours": "02:00-04:00"})
    assert (plan["moves"], plan["dependencies"]) == ([], [])


async def test_chains_with_one_schedule_move_with_their_first_jobs(pipeline):
    for name in "abc":
        await pipeline.add(f"{name}1", "0 2 * * *")
        await pipeline.add(f"{name}2", None, dependencies=[f"{name}1"])
    await pipeline.add("report", None, dependencies=["a2", "b2", "c2"])
    plan, batch = await plan_and_apply(pipeline, hours="03:00-04:00", jobs=["a1", "b1", "c1"])
    assert len(plan["moves"]) == 3
    assert [*plan["after"]["peaks"].values()] == [1]
    pipeline.run_until("12 12:00")
    await pipeline.call(f"night/{batch}/undo", {})
    pipeline.run_until("13 12:00")
    assert {job.spec.schedule for job in pipeline.view.jobs()} == {"0 2 * * *"}
    assert pipeline.done[6::7] == ["report/11", "report/12", "report/13"]


async def test_a_plan_waits_if_a_follower_would_pass_one_of_its_upstream_jobs_tonight(pipeline):
    for name in "ab":
        await pipeline.add(name, "0 2 * * *")
    await pipeline.add("report", None, dependencies=["a", "b"])
    moves = (await pipeline.call("night/plan", {"hours": "01:00-01:30"}))["moves"]
    moves[0]["schedule"], moves[1]["schedule"] = "0 1 * * *", "29 1 * * *"
    pipeline.run_until("11 01:15")
    await pipeline.call("night/apply", {"moves": moves}, status=409)


async def test_workflows_move_with_the_load_of_their_steps(pipeline):
    for name in "abc":
        step = {"type": "http", "config": {"url": TARGET + name}}
        workflow = {"type": "workflow", "workflow": {"nodes": {"load": step}}}
        document = {"name": name, "schedule": "0 2 * * *", "enabled": True, "dispatch": workflow}
        await pipeline.call("jobs", document)
    pipeline.run_until("12 12:00")
    plan, batch = await plan_and_apply(pipeline, hours="02:00-03:00")
    assert [*plan["before"]["peaks"].values(), *plan["after"]["peaks"].values()] == [3, 1]
    assert (await pipeline.call(f"night/{batch}"))["predicted"] == plan["after"]["peaks"]
    # The steps' recorded runs are still at the former time.
    again = await pipeline.call("night/plan", {"hours": "02:00-03:00"})
    assert (again["moves"], again["before"]["peaks"]) == ([], plan["after"]["peaks"])


@pytest.mark.parametrize("undone_at", ["13 00:30", "13 12:00"])
@pytest.mark.parametrize(
    ("weekdays", "days"), [("*", range(10, 17)), ("1-5", [10, 11, 12, 15, 16])]
)
async def test_no_period_is_lost_or_doubled_across_midnight(pipeline, weekdays, days, undone_at):
    for name in "ab":
        await pipeline.add_periods(name, f"0 23 * * {weekdays}", covers="day")
    await pipeline.add_periods("follower", dependencies=["a"])
    plan, batch = await plan_and_apply(pipeline, hours="01:00-02:00")
    assert {(hour_of(move), move["covers"]) for move in plan["moves"]} == {(1, "previous-day")}
    pipeline.run_until("11 00:59")
    assert pipeline.done == []
    pipeline.run_until(undone_at)
    await pipeline.call(f"night/{batch}/undo", {})
    pipeline.run_until("17 12:00")
    assert [days_of(pipeline, job) for job in ("a", "b", "follower")] == [[*days]] * 3


async def test_a_monthly_job_may_move_into_the_evening_before(pipeline):
    await pipeline.add_periods("close", "0 0 14 * *", covers="previous-month")
    plan, _ = await plan_and_apply(pipeline, hours="22:00-23:00")
    assert plan["moves"][0]["schedule"].endswith(" 22 13 * *")
    assert [*pipeline.view.next_fires().values()] < [at("13 23:00")]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({}, "they have no covers"),
        ({"covers": "previous-day"}, "they would start before their period has ended"),
        ({"covers": "previous-day", "day": "run.date"}, "they read run.date"),
    ],
)
async def test_a_plan_says_which_hours_it_cannot_use(pipeline, fields, reason):
    for name in "abc":
        day = "run.period.date" if fields else "run.date"
        await pipeline.add(name, "0 0 * * *", **{"day": day} | fields)
    plan = await pipeline.call("night/plan", {"hours": "21:00-02:00"})
    assert {hour_of(move) for move in plan["moves"]} == {0}
    assert plan["why"].startswith("3 of the 5 hours, those before midnight, are not used.")
    assert reason in plan["why"]


async def test_a_move_that_would_change_a_period_is_refused(pipeline):
    await pipeline.add_periods("a", "0 23 * * *", covers="day")
    (move,) = (await pipeline.call("night/plan", {"hours": "01:00-02:00"}))["moves"]
    error = await pipeline.call("night/apply", {"moves": [move | {"covers": "day"}]}, status=409)
    assert "another period" in error["message"]


async def test_the_orders_of_adopted_chains_are_offered_as_dependencies(pipeline):
    for source in ("sales", "stock"):
        for step, hour in (("extract", 1), ("transform", 2), ("report", 4)):
            await pipeline.add(f"{step}-{source}", f"0 {hour} * * *")
    await pipeline.add("backup", "0 5 * * *")
    pipeline.run_until("12 12:00")
    offers = (await pipeline.call("night/plan", {}))["dependencies"]
    assert [(offer["job"], offer["after"]) for offer in offers] == [
        (f"default/{step}-{source}", f"default/{earlier}-{source}")
        for step, earlier in (("report", "transform"), ("transform", "extract"))
        for source in ("sales", "stock")
    ]


async def apply_times(pipeline, status=None, **times):
    """Apply a plan that moves jobs to these times, such as extract="01:30"."""
    fields = {"current": "", "window": "0s", "timezone": "", "measure": "jobs", "peak": 1}
    moves = [
        fields | {"job": job, "version": 1, "schedule": f"{int(time[3:])} {int(time[:2])} * * *"}
        for job, time in times.items()
    ]
    return await pipeline.call("night/apply", {"moves": moves}, status=status)


def schedules_of(pipeline):
    return {job.name: job.spec.schedule for job in pipeline.view.jobs()}


async def test_a_plan_waits_if_its_first_night_would_reverse_two_jobs(pipeline):
    await pipeline.add("extract", "0 22 * * *")
    await pipeline.add("report", "30 23 * * *")
    pipeline.run_until("10 19:30")
    error = await apply_times(pipeline, 409, extract="19:00", report="20:55")
    assert "default/report: its next run would not follow default/extract" in error["message"]
    pipeline.run_until("10 21:00")
    await apply_times(pipeline, extract="19:00", report="20:55")
    pipeline.run_until("11 23:59")
    assert pipeline.done == ["extract/10", "report/10", "extract/11", "report/11"]


async def test_an_undo_waits_if_it_would_start_ordered_jobs_at_once(pipeline):
    await pipeline.add_periods("extract", "0 20 * * *", covers="day")
    await pipeline.add_periods("report", "0 21 * * *", covers="day")
    batch = (await apply_times(pipeline, extract="22:00", report="23:00"))["batch"]
    pipeline.run_until("11 21:30")
    await pipeline.call(f"night/{batch}/undo", {}, status=409)
    pipeline.run_until("11 23:30")
    await pipeline.call(f"night/{batch}/undo", {})


async def planned_pair(pipeline):
    await pipeline.add("extract", "0 1 * * *")
    await pipeline.add("report", "0 2 * * *")
    return (await apply_times(pipeline, extract="02:10", report="02:55"))["batch"]


async def test_an_undo_restores_the_times_of_edited_jobs_and_keeps_their_edits(pipeline):
    batch = await planned_pair(pipeline)
    await pipeline.edit("extract", description="edited")
    assert [each["undoable"] for each in (await pipeline.call("balance"))["batches"]] == [2]
    assert (await pipeline.call(f"night/{batch}/undo", {}))["skipped"] == []
    assert schedules_of(pipeline) == {"extract": "0 1 * * *", "report": "0 2 * * *"}
    assert (await pipeline.call("jobs/default/extract"))["description"] == "edited"
    assert (await pipeline.call("balance"))["batches"] == []
    skipped = (await pipeline.call(f"night/{batch}/undo", {}))["skipped"]
    assert [job["reason"] for job in skipped] == ["it already has its former time"] * 2


async def test_moves_that_keep_all_periods_cause_no_warnings(pipeline):
    await pipeline.add_periods("a", "0 23 * * *", covers="day")
    await pipeline.add_periods("follower", dependencies=["a"])
    _, batch = await plan_and_apply(pipeline, hours="01:00-02:00")
    assert pipeline.warnings == ""
    await pipeline.call(f"night/{batch}/undo", {})
    assert pipeline.warnings == ""


async def test_a_plan_without_windows_or_hours_asks_for_them(pipeline):
    await pipeline.add("a", "0 2 * * *")
    assert "Give the hours" in (await pipeline.call("night/plan", {}))["why"]


async def test_an_undo_moves_no_job_past_one_that_was_rescheduled_since(pipeline):
    batch = await planned_pair(pipeline)
    await pipeline.edit("extract", schedule="15 2 * * *")
    error = await pipeline.call(f"night/{batch}/undo", {}, status=409)
    assert "default/extract was rescheduled" in error["message"]
    await pipeline.edit("extract", schedule="30 0 * * *")
    assert len((await pipeline.call(f"night/{batch}/undo", {}))["skipped"]) == 1
    assert schedules_of(pipeline) == {"extract": "30 0 * * *", "report": "0 2 * * *"}


@pytest.mark.parametrize("limit", [{}, {"peak": 1}])
async def test_a_busy_afternoon_does_not_hide_the_peak_of_the_night(pipeline, limit):
    for name in "abc":
        await pipeline.add(name, "0 1 * * *")
    for name in "uvwxyz":
        await pipeline.add(name, "0 15 * * *")
    plan, batch = await plan_and_apply(pipeline, hours="01:00-05:00", jobs=[*"abc"], **limit)
    assert [*plan["before"]["peaks"].values(), *plan["after"]["peaks"].values()] == [3, 1]
    pipeline.run_until("12 18:00")
    outcome = await pipeline.call(f"night/{batch}")
    assert outcome["predicted"] == outcome["measured"] == plan["after"]["peaks"]


@pytest.mark.parametrize("jobs", [[], ["single"]])
async def test_a_workflow_whose_steps_have_no_runs_counts_as_one_job(pipeline, jobs):
    step = {"type": "http", "config": {"url": TARGET + "load"}}
    workflow = {"type": "workflow", "workflow": {"nodes": {"load": step}}}
    document = {"name": "flow", "schedule": "0 2 * * *", "enabled": True, "dispatch": workflow}
    await pipeline.call("jobs", document)
    await pipeline.add("single", "0 2 * * *")
    plan, _ = await plan_and_apply(pipeline, hours="02:00-03:00", jobs=jobs)
    assert [*plan["before"]["peaks"].values(), *plan["after"]["peaks"].values()] == [2, 1]


async def test_a_job_that_covers_the_current_day_is_not_moved_earlier(pipeline):
    for name in "abc":
        await pipeline.add_periods(name, "55 23 * * *", covers="day")
    plan = await pipeline.call("night/plan", {"hours": "22:00-23:56"})
    assert all(move["schedule"] == "56 23 * * *" for move in plan["moves"])
    assert len(plan["notes"]["Not moved earlier, because they would see less of their day"]) == 3


@pytest.mark.parametrize("window", ["0s", "30m"])
async def test_a_plan_names_the_jobs_that_start_after_the_finish_time(pipeline, window):
    await pipeline.add("extract", "0 1 * * *")
    await pipeline.add("report", "0 5 * * *", window=window)
    why = (await pipeline.call("night/plan", {"finish_by": "04:00"}))["why"]
    assert "The nights done by 04:00 leave out 1 job with a later start" in why
    assert "default/report" in why

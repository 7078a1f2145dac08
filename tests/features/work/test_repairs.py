"""A repair does outstanding work once, for its own date, and in the order of dependencies."""

import pytest

from engine.state.messages.executions import CancelExecution

NIGHT = ["extract/11", "load/11", "report/11"]


@pytest.fixture
async def broken(pipeline):
    """A chain whose first job failed on the 11th and 12th, and works again."""
    await pipeline.add_chain()
    pipeline.failing = {"extract/11", "extract/12"}
    pipeline.run_until("12 09:00")
    pipeline.failing.clear()
    return pipeline


def states(repair):
    return [item["state"] for item in repair["items"]]


async def run_of(pipeline, job, index=-1):
    return (await pipeline.call(f"work?job={job}"))["work"][index]["execution_id"]


@pytest.mark.main_path
async def test_one_repair_does_each_day_in_order_and_a_second_does_nothing(broken):
    expected = [*NIGHT, "extract/12", "load/12", "report/12"]
    assert await broken.outstanding() == expected
    preview = await broken.call("repairs?dry_run=true", {"jobs": ["extract"], "downstream": True})
    assert [item["action"] for item in preview["items"]] == ["rerun", "run", "run"] * 2
    assert preview["items"][1]["inputs"] == {"day": "2027-03-11"}
    assert not broken.done

    repair = await broken.repair("extract", downstream=True, parallel=1, plan=preview["plan"])
    assert (repair["state"], broken.done) == ("succeeded", expected)
    assert broken.sql("SELECT outcome, count(*) FROM work GROUP BY ALL") == [("succeeded", 6)]
    assert [await broken.health(job) for job in ("extract", "load", "report")] == ["healthy"] * 3
    assert {row["repaired"] for row in (await broken.call("missed"))["missed"]} == {1}
    assert not (await broken.call("dead-letters"))["dead_letters"]

    assert (await broken.repair("extract", downstream=True))["total"] == 0
    assert not broken.done


async def test_a_failure_stops_only_its_branch(broken):
    broken.failing = {"load/11"}
    repair = await broken.repair("extract", downstream=True)
    assert states(repair) == ["succeeded", "failed", "blocked", *["succeeded"] * 3]
    assert await broken.outstanding() == NIGHT[1:]
    broken.failing.clear()
    await broken.repair("extract", downstream=True)
    assert broken.done == NIGHT[1:]


async def test_a_dependent_alone_is_not_run_without_its_data(broken):
    repair = await broken.repair("load")
    assert [work["code"] for work in repair["left_out"]] == ["blocked"] * 2
    assert not broken.done


async def test_a_selected_day_reaches_dependents_after_midnight(pipeline):
    await pipeline.add("extract", "0 23 * * *")
    await pipeline.add("load", "0 1 * * *", dependencies=["extract"])
    pipeline.failing = {"extract/10", "extract/11", "extract/12"}
    pipeline.run_until("13 09:00")
    pipeline.failing.clear()
    await pipeline.repair(selection=[{"job": "extract", "at": "2027-03-11"}], downstream=True)
    assert pipeline.done == ["extract/11", "load/12"]


async def test_a_repair_leaves_out_what_another_does_and_can_be_cancelled(broken):
    broken.slow = {"extract/11"}
    first = await broken.repair("extract", downstream=True)
    second = await broken.repair("extract", downstream=True)
    assert [work["code"] for work in second["left_out"]] == ["open"] * 6
    broken.slow.clear()
    await broken.call(f"repairs/{first['id']}", method="DELETE")
    assert broken.done == ["extract/11"]
    assert states(await broken.call(f"repairs/{first['id']}")) == ["succeeded", *["cancelled"] * 5]


async def test_work_that_is_rerun_meanwhile_is_not_repeated(broken):
    broken.slow = {"extract/11"}
    await broken.repair("extract", downstream=True)
    await broken.call(f"executions/{await run_of(broken, 'extract', 0)}/replay", {})
    broken.slow.clear()
    broken.settle()
    assert len(broken.done) == len({*broken.done}) == 6


async def test_an_outdated_preview_or_page_starts_nothing(broken):
    preview = await broken.call("repairs?dry_run=true", {"jobs": ["extract"]})
    failed = await run_of(broken, "extract")
    await broken.call(f"executions/{failed}/replay", {"run_anyway": False})
    await broken.call("repairs", {"jobs": ["extract"], "plan": preview["plan"]}, status=409)
    await broken.call(f"executions/{failed}/replay", {"run_anyway": False}, status=409)
    assert broken.done == ["extract/11"]
    work = await broken.call(f"executions/{failed}/work")
    assert (work["outcome"], work["is_repeated"]) == ("succeeded", True)


async def test_a_failed_rerun_leaves_a_success_in_place(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    pipeline.run_until("11 09:00")
    pipeline.failing = {"extract/11"}
    await pipeline.call(f"executions/{await run_of(pipeline, 'extract')}/replay", {})
    assert (await pipeline.outstanding(), await pipeline.health("extract")) == ([], "healthy")


async def test_marks_send_nothing_and_release_dependents(broken):
    await broken.repair("extract", mark_done=True, note="by hand")
    assert (broken.done, await broken.health("extract")) == ([], "healthy")
    await broken.repair("extract", downstream=True, until="2027-03-12")
    assert broken.done == NIGHT[1:]


async def test_a_pause_is_the_reason_why_a_repair_or_backfill_waits(broken):
    await broken.call("pauses", {"scope": "all", "for": "1h"})
    assert "pause" in (await broken.repair("extract"))["items"][0]["reason"]
    backfill = await broken.call("jobs/default/extract/backfill", {"from": "2027-03-11T00:00:00Z"})
    assert "paused" in backfill["reason"]
    broken.run_until("12 11:00")
    assert broken.done == ["extract/11", "extract/12"]


@pytest.mark.parametrize(("schedule", "fires"), [("0 2 * * *", 3), ("*/2 2 * * *", 90)])
async def test_each_day_of_an_outage_is_repaired_separately(pipeline, schedule, fires):
    await pipeline.add("extract", schedule, missed_run_policy="ignore")
    pipeline.down_until("13 09:00")
    await pipeline.repair("extract", since="2027-03-12", until="2027-03-13")
    assert pipeline.done == ["extract/12"] * (fires // 3)
    assert sum(row["repaired"] for row in (await pipeline.call("missed"))["missed"]) == fires // 3
    assert await pipeline.health("extract") == "missed"
    await pipeline.repair("extract")
    assert ({*pipeline.done}, await pipeline.health("extract")) == (
        {"extract/11", "extract/13"},
        "healthy",
    )
    assert pipeline.sql("SELECT outcome, count(*) FROM work GROUP BY ALL") == [("succeeded", fires)]


async def test_work_keeps_its_dates_after_the_schedule_has_moved(pipeline):
    await pipeline.add("extract", "0 2 * * *", "run.previous_date", missed_run_policy="ignore")
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 09:00")
    pipeline.down_until("13 09:00")
    pipeline.run_until("14 09:00")
    pipeline.failing.clear()
    await pipeline.call("jobs/default/extract", {"schedule": "30 1 * * *"}, method="PATCH")
    refusal = await pipeline.call(
        "jobs/default/extract/backfill", {"from": "2027-03-11T00:00:00Z"}, status=400
    )
    assert "3 fire times of an earlier schedule" in str(refusal)
    await pipeline.repair("extract", since="2027-03-11", which="incomplete")
    assert pipeline.done == ["extract/10", "extract/11", "extract/12"]


async def test_incomplete_work_includes_days_that_were_never_scheduled(pipeline):
    await pipeline.add_chain()
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/extract/disable", {})
    pipeline.run_until("13 09:00")
    await pipeline.call("jobs/default/extract/enable", {})
    assert not (await pipeline.repair("extract", downstream=True))["items"]
    await pipeline.repair(
        "extract", since="2027-03-10", which="incomplete", downstream=True, parallel=1
    )
    assert pipeline.done == [
        work.replace("11", day) for day in ("10", "12", "13") for work in NIGHT
    ]


async def test_running_everything_again_also_stops_at_a_failure(pipeline):
    await pipeline.add_chain()
    pipeline.run_until("12 09:00")
    pipeline.failing = {"extract/12"}
    await pipeline.repair("extract", since="2027-03-11", which="all", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (
        NIGHT,
        ["extract/12", "load/12", "report/12"],
    )
    pipeline.failing.clear()
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == ["extract/12", "load/12", "report/12"]


async def test_dates_are_read_in_the_time_zone_of_the_job(pipeline):
    await pipeline.add("extract", "0 2 * * *", timezone="Asia/Tokyo")
    await pipeline.repair("extract", since="2027-03-01", until="2027-03-03", which="all")
    assert pipeline.done == ["extract/01", "extract/02"]
    await pipeline.repair("extract", since="2027-03-02", until="2027-03-04", which="incomplete")
    assert pipeline.done == ["extract/03"]


@pytest.mark.parametrize("is_down", [False, True])
async def test_moved_work_keeps_its_original_time(pipeline, is_down):
    await pipeline.call("calendars", {"name": "bank", "dates": ["2027-03-11"]})
    await pipeline.add(
        "close",
        "0 6 11 * *",
        "run.original_date",
        calendar="bank",
        on_closed="next",
        missed_run_policy="ignore",
    )
    pipeline.failing = {"close/11"}
    (pipeline.down_until if is_down else pipeline.run_until)("12 09:00")
    pipeline.failing.clear()
    await pipeline.repair("close")
    assert pipeline.done == ["close/11"]
    assert pipeline.sql("SELECT day(fire_time), day(scheduled_time), outcome FROM work") == [
        (11, 12, "succeeded")
    ]


async def test_a_skip_does_not_undo_the_recovery_of_a_dead_letter(broken):
    broken.run_until("13 09:00")
    await broken.call("pauses", {"scope": "all", "for": "20h"})
    broken.run_until("14 09:00")
    assert [run["recovered"] for run in (await broken.call("dead-letters"))["dead_letters"]] == [
        True,
        True,
    ]


@pytest.mark.parametrize(("since", "limit"), [("3h", "10,000"), ("30d", "200,000")])
async def test_too_much_work_is_refused(pipeline, since, limit):
    await pipeline.add("tick", "* * * * * *")
    request = {"jobs": ["tick"], "since": since, "which": "incomplete"}
    assert limit in str(await pipeline.call("repairs", request, status=400))


async def test_failed_manual_attempts_add_no_work(broken):
    broken.failing = {"extract/12", "load/12"}
    for job in ("extract", "extract", "load"):
        await broken.call(f"jobs/default/{job}/trigger", {})
    broken.failing.clear()
    await broken.repair("extract", "load", downstream=True)
    assert len(broken.done) == len({*broken.done}) == 6
    assert (await broken.outstanding(), await broken.health("extract")) == ([], "healthy")


@pytest.mark.parametrize("job", ["extract", "load"])
async def test_a_manual_run_for_the_same_date_is_not_repeated(broken, job):
    await broken.call("jobs/default/extract/trigger", {})
    broken.run_until("18 09:00")
    await broken.repair(job, since="2027-03-12", downstream=True)
    assert broken.done == ["load/12", "report/12"]


async def test_a_manual_run_before_its_upstream_was_repaired_does_not_count(broken):
    await broken.call("jobs/default/load/trigger", {})
    await broken.repair("extract", since="2027-03-12", downstream=True)
    assert broken.done == ["extract/12", "load/12", "report/12"]


async def test_unscheduled_days_run_once_and_not_for_a_disabled_dependent(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    await pipeline.add("draft", "0 3 * * *", dependencies=["extract"], enabled=False)
    request = {"since": "2027-03-09", "which": "incomplete", "downstream": True}
    await pipeline.repair("extract", **request)
    assert pipeline.done == ["extract/09", "extract/10"]
    await pipeline.call("jobs/default/extract", {"schedule": "30 1 * * *"}, method="PATCH")
    await pipeline.repair("extract", **request)
    assert not pipeline.done


async def test_a_payment_is_only_repeated_by_force(pipeline):
    await pipeline.add("pay", "0 2 * * *", guarantee="at_most_once")
    pipeline.run_until("11 09:00")
    for force in (False, True):
        await pipeline.repair("pay", since="2027-03-11", which="all", force=force)
        assert pipeline.done == ["pay/11"] * force


async def test_days_that_were_run_by_hand_are_neither_repeated_nor_assumed_done(broken):
    broken.run_until("13 09:00")
    for day in ("11", "12"):
        await broken.call("jobs/default/extract/trigger", {"inputs": {"day": f"2027-03-{day}"}})
    left_out = (await broken.repair("extract"))["left_out"]
    assert ([work["code"] for work in left_out], broken.done) == (["needs_force"] * 2, [])
    assert {"extract/11", "extract/12"} <= {*await broken.outstanding()}
    await broken.repair("extract", mark_done=True, note="run by hand")
    await broken.repair("extract", downstream=True, parallel=1)
    assert broken.done == ["load/11", "report/11", "load/12", "report/12"]


async def test_a_failed_manual_run_leaves_the_scheduled_run_to_be_redriven(broken):
    scheduled, broken.failing = await run_of(broken, "extract", 0), {"extract/12"}
    await broken.call("jobs/default/extract/trigger", {})
    letters = (await broken.call("dead-letters"))["dead_letters"]
    assert scheduled in [letter["execution_id"] for letter in letters]


async def test_a_payment_that_a_manual_run_may_have_made_needs_force(pipeline):
    await pipeline.add("pay", "0 2 * * *", "'all'", guarantee="at_most_once")
    pipeline.failing = {"pay/all"}
    pipeline.run_until("11 09:00")
    pipeline.slow = {"pay/all"}
    await pipeline.call("jobs/default/pay/trigger", {})
    pipeline.api_node.store.apply(CancelExecution(id=pipeline.view.open_executions()[0].id))
    assert [work["code"] for work in (await pipeline.repair("pay"))["left_out"]] == ["needs_force"]


async def test_a_dependent_waits_for_work_that_a_repair_does_again(pipeline):
    await pipeline.add_chain()
    pipeline.run_until("11 02:50")
    pipeline.slow = {"extract/11"}
    await pipeline.repair("extract", since="2027-03-11", which="all")
    pipeline.run_until("11 03:10")
    pipeline.slow.clear()
    pipeline.settle()
    assert pipeline.done == NIGHT[:2]


async def test_failed_attempts_at_an_older_day_are_not_each_repeated(broken):
    broken.run_until("13 09:00")
    broken.failing = {"extract/11"}
    for _ in range(2):
        await broken.call("jobs/default/extract/trigger", {"inputs": {"day": "2027-03-11"}})
    broken.failing.clear()
    for expected in (["extract/11", "extract/12"], []):
        repair = await broken.repair("extract")
        assert (broken.done, len(repair["left_out"])) == (expected, 2)


async def test_a_repair_ends_if_the_rerun_that_it_waits_for_is_cancelled(broken):
    broken.run_until("17 09:00")
    broken.slow = {"extract/11"}
    rerun = await broken.call(f"executions/{await run_of(broken, 'extract')}/replay", {})
    repair = await broken.repair("load", until="2027-03-12")
    broken.api_node.store.apply(CancelExecution(id=rerun["replay_execution_id"]))
    broken.settle()
    assert states(await broken.call(f"repairs/{repair['id']}")) == ["blocked"]
    broken.slow.clear()
    await broken.repair("extract", until="2027-03-12", downstream=True)
    assert broken.done == NIGHT


async def test_the_list_of_missed_fire_times_counts_the_repaired_ones(broken):
    await broken.repair("extract", since="2027-03-12", downstream=True)
    missed = (await broken.call("missed?job=load"))["missed"]
    assert [(row["first"][8:10], row["repaired"]) for row in missed] == [("12", 1), ("11", 0)]


async def test_marking_upstream_work_does_not_repeat_a_dependent_that_was_run_by_hand(broken):
    for job in ("extract", "load"):
        await broken.call(f"jobs/default/{job}/trigger", {"inputs": {"day": "2027-03-11"}})
    await broken.repair("extract", mark_done=True, note="run by hand")
    await broken.repair("load")
    assert broken.done == ["load/12"]


async def test_a_job_without_dates_is_repeated_after_run_now_only_by_force(pipeline):
    await pipeline.add("dump", "0 2 * * *", "'all'")
    pipeline.failing = {"dump/all"}
    pipeline.run_until("11 09:00")
    pipeline.failing.clear()
    await pipeline.call("jobs/default/dump/trigger", {})
    pipeline.run_until("12 09:00")
    for force in (False, True):
        await pipeline.repair("dump", force=force)
        assert pipeline.done == ["dump/all"] * force


async def test_a_failed_repair_does_not_count_towards_an_automatic_pause(pipeline):
    await pipeline.add("extract", "0 2 * * *", pause_after_failures=2)
    pipeline.failing = {"extract/11", "extract/12"}
    pipeline.run_until("11 09:00")
    assert states(await pipeline.repair("extract")) == ["failed"]
    assert not pipeline.view.pauses()
    pipeline.run_until("12 09:00")
    assert len(pipeline.view.pauses()) == 1


async def test_a_replaced_request_needs_no_repair_but_a_replaced_fire_time_does(pipeline):
    retries = {"max_attempts": 2, "initial_interval": "5m", "max_interval": "5m"}
    await pipeline.add("extract", "0,1 2 * * *", concurrency="replace", retry_policy=retries)
    pipeline.failing = {"extract/first", "extract/11"}  # each is replaced before its retry
    for day in ("first", "second"):
        await pipeline.call("jobs/default/extract/trigger", {"inputs": {"day": day}})
    pipeline.run_until("11 02:00")
    pipeline.failing.clear()
    pipeline.run_until("11 09:00")
    assert pipeline.done == ["extract/second", "extract/11"]
    repair = await pipeline.repair("extract")
    assert (states(repair), pipeline.done) == (["succeeded"], ["extract/11"])

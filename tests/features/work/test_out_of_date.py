"""Work that was built on a replaced result is outstanding until it is done again."""

import pytest

from engine.core import limits
from engine.history.queries.current_results import current_results
from tests.kit.pipeline import TARGET, days


@pytest.fixture(params=["add_chain", "add_followers"])
async def chain(pipeline, request):
    await getattr(pipeline, request.param)()
    pipeline.run_until("14 09:00")


async def rerun(pipeline, job, day):
    listed = (await pipeline.call(f"work?job={job}"))["work"]
    (run,) = (work["execution_id"] for work in listed if work["date"].endswith(day))
    await pipeline.call(f"executions/{run}/replay", {})


async def test_a_rerun_leaves_its_dependents_out_of_date(pipeline, chain):
    await rerun(pipeline, "extract", "12")
    assert "repair default/extract --downstream" in pipeline.warnings
    assert sorted(await pipeline.outstanding()) == ["load/12", "report/12"]
    rows = await pipeline.grid("days=2&through=2027-03-12")
    assert rows["report"] == [{"succeeded": 1}, {"out_of_date": 1}]
    selection = [{"job": "extract", "at": "2027-03-12"}]
    everything = {"selection": selection, "which": "all", "downstream": True}
    preview = await pipeline.call("repairs?dry_run=true", everything)
    assert [item["is_out_of_date"] for item in preview["items"]] == [False, True, True]
    repair = await pipeline.repair("extract", downstream=True)
    assert pipeline.done == ["load/12", "report/12"]
    assert repair["state"] == "succeeded"
    assert await pipeline.outstanding() == []


async def test_a_day_that_is_marked_as_wrong_is_redone_with_its_dependents(pipeline, chain):
    selection = [{"job": "extract", "at": "2027-03-12"}]
    await pipeline.repair(selection=selection, mark_wrong=True, note="no rows")
    assert pipeline.done == []
    listed = (await pipeline.call("work?outstanding=true"))["work"]
    assert {(work["outcome"], work["reason"]) for work in listed} == {
        ("succeeded", "marked as wrong: no rows"),
        ("succeeded", "extract was marked as wrong"),
        ("succeeded", "load is out of date"),
    }
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == days(12)
    assert await pipeline.outstanding() == []


async def test_a_failed_repeat_replaces_nothing(pipeline, chain):
    pipeline.failing = {"extract/12"}
    await rerun(pipeline, "extract", "12")
    assert await pipeline.outstanding() == []


async def test_marking_it_as_done_accepts_it_with_what_was_built_on_it(pipeline, chain):
    await rerun(pipeline, "extract", "12")
    await pipeline.repair("load", mark_done=True, note="the rows were the same")
    assert (pipeline.done, await pipeline.outstanding()) == ([], [])


async def test_a_result_that_is_replaced_while_a_dependent_runs_counts(pipeline):
    await pipeline.add_chain()
    pipeline.slow = {"load/11"}
    pipeline.run_until("11 03:01")
    await rerun(pipeline, "extract", "11")
    pipeline.slow = set()
    pipeline.settle()
    assert await pipeline.outstanding() == ["load/11"]


async def test_repairing_a_day_also_redoes_what_ran_without_it(pipeline):
    await pipeline.add_chain(condition="all_complete")
    pipeline.failing = {"extract/11"}
    pipeline.run_until("12 09:00")
    pipeline.failing = set()
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == days(11)


async def test_it_is_not_repeated_on_work_that_stays_out_of_date(pipeline, chain):
    await rerun(pipeline, "extract", "12")
    (left_out,) = (await pipeline.repair("report"))["left_out"]
    assert left_out["reason"] == "it depends on default/load, which is out of date"
    assert pipeline.done == []


async def test_a_day_is_built_on_the_previous_one_if_the_job_waits_for_that(pipeline):
    await pipeline.add("ledger", "0 2 * * *", dependencies={"wait_for_previous": True})
    pipeline.run_until("14 09:00")
    await rerun(pipeline, "ledger", "12")
    await pipeline.repair("ledger")
    assert pipeline.done == days(13, 14, jobs=["ledger"])


async def test_running_a_period_by_hand_leaves_its_dependents_out_of_date(pipeline):
    await pipeline.add_followers()
    pipeline.run_until("12 09:00")
    await pipeline.call("jobs/default/extract/trigger", {})
    assert "--date 2027-03-11" in pipeline.warnings
    assert sorted(await pipeline.outstanding()) == ["load/11", "report/11"]
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (["load/11", "report/11"], [])


async def add_reader(pipeline):
    """Add a job whose request names the URL that `extract` had, which is that job's output."""
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    output = "run.upstream.extract.outputs.file"
    await pipeline.add("load", "0 3 * * *", output, covers="previous-day", dependencies=["extract"])


async def correct_extract(pipeline):
    await pipeline.edit("extract", webhook={"url": f"{TARGET}fixed"})


@pytest.mark.parametrize("time", ["11 02:30", "11 09:00"])
async def test_a_repair_passes_on_the_result_of_a_run_by_hand(pipeline, time):
    await add_reader(pipeline)
    pipeline.run_until(time)
    await correct_extract(pipeline)
    await pipeline.call("jobs/default/extract/trigger", {})
    pipeline.run_until("11 10:00")
    assert await pipeline.outstanding() == ["load/10"]
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (["load/fixed"], [])


async def run_now(pipeline, **body):
    await correct_extract(pipeline)
    return await pipeline.call("jobs/default/extract/trigger", body)


async def mark(pipeline, job, **marks):
    await pipeline.repair(selection=[{"job": job, "at": "2027-03-10"}], note="a note", **marks)


async def test_work_that_was_done_by_hand_and_marked_passes_on_that_result(pipeline):
    await add_reader(pipeline)
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 09:00")
    await run_now(pipeline)
    await mark(pipeline, "extract", mark_done=True)
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (["load/fixed"], [])


async def test_the_rerun_of_a_failed_run_by_hand_replaces_the_result(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    pipeline.failing = {"fixed"}
    failed = await run_now(pipeline)
    pipeline.failing = set()
    await pipeline.call(f"executions/{failed['id']}/replay", {})
    assert await pipeline.outstanding() == ["load/10"]


async def test_a_wrong_day_that_was_corrected_by_hand_leaves_dependents_out_of_date(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await mark(pipeline, "extract", mark_wrong=True)
    await run_now(pipeline)
    await mark(pipeline, "extract", mark_done=True)
    assert await pipeline.outstanding() == ["load/10"]


async def test_a_wrong_mark_that_is_taken_back_restores_the_result(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await mark(pipeline, "extract", mark_wrong=True)
    await mark(pipeline, "extract", mark_done=True)
    assert await pipeline.outstanding() == []
    await pipeline.run_date("load", 10)
    assert pipeline.done == ["load/extract_10"]


async def test_a_wrong_result_stays_withdrawn_after_a_failed_repeat_is_marked_as_done(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await mark(pipeline, "extract", mark_wrong=True)
    pipeline.failing = {"extract/10"}
    await pipeline.repair("extract")
    assert sorted(await pipeline.outstanding()) == ["extract/10", "load/10"]
    await mark(pipeline, "extract", mark_done=True)
    assert await pipeline.outstanding() == ["load/10"]


async def test_a_rerun_by_hand_that_brings_back_replaced_values_is_out_of_date(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    by_hand = await pipeline.call("jobs/default/load/trigger", {})
    pipeline.run_until("11 10:00")
    await correct_extract(pipeline)
    await pipeline.run_date("extract", 10, downstream=True)
    assert await pipeline.outstanding() == []
    pipeline.run_until("11 11:00")
    await pipeline.call(f"executions/{by_hand['id']}/replay", {})
    assert (pipeline.done[-1], await pipeline.outstanding()) == ("load/extract_10", ["load/10"])


async def test_a_wrong_mark_withdraws_the_result_of_a_run_by_hand(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await run_now(pipeline)
    await mark(pipeline, "extract", mark_wrong=True)
    node = pipeline.api_node
    assert node.history.wait_for(pipeline.view.applied_index, 10)
    (result,) = current_results(node.history, pipeline.view.job("default/extract"))
    assert not result.succeeded


async def test_a_run_by_hand_with_other_inputs_replaces_nothing(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/extract/trigger", {"inputs": {"day": "paris"}})
    assert (pipeline.done[-1], await pipeline.outstanding()) == ("extract/paris", [])


async def test_a_trial_run_is_the_result_of_a_failed_day_only_after_a_mark(pipeline):
    await add_reader(pipeline)
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/extract/trigger", {"inputs": {"day": "sample"}})

    def has_result():
        history = pipeline.api_node.history
        assert history.wait_for(pipeline.view.applied_index, 10)
        return current_results(history, pipeline.view.job("default/extract"))[0].succeeded

    assert not has_result()
    await mark(pipeline, "extract", mark_done=True)
    assert has_result()


async def test_accepting_a_job_keeps_what_was_built_on_its_earlier_result_out_of_date(pipeline):
    await pipeline.add_followers()
    pipeline.run_until("11 09:00")
    for job in ("extract", "load", "extract"):
        await pipeline.run_date(job, 10)
    await mark(pipeline, "load", mark_done=True)
    assert await pipeline.outstanding() == ["report/10"]


async def test_a_rerun_that_keeps_replaced_outputs_stays_out_of_date(pipeline):
    await add_reader(pipeline)
    pipeline.run_until("11 09:00")
    await correct_extract(pipeline)
    await rerun(pipeline, "extract", "10")
    pipeline.run_until("11 10:00")
    await rerun(pipeline, "load", "10")
    assert (pipeline.done[-1], await pipeline.outstanding()) == ("load/extract_10", ["load/10"])
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (["load/fixed"], [])


async def test_a_resume_that_reuses_steps_from_before_a_repeat_is_out_of_date(pipeline):
    await pipeline.add("extract", "0 2 * * *")
    nodes = {
        name: {
            "type": "http",
            "config": {"url": TARGET + name},
            "retry_policy": {"max_attempts": 1},
        }
        for name in ("read", "send")
    }
    flow = {"name": "flow", "schedule": "0 3 * * *", "dependencies": ["extract"], "enabled": True}
    await pipeline.call(
        "workflows",
        flow | {"nodes": nodes, "edges": [{"source_node": "read", "target_node": "send"}]},
    )
    pipeline.failing = {"send"}
    pipeline.run_until("11 09:00")
    pipeline.failing = set()
    await rerun(pipeline, "extract", "11")
    pipeline.run_until("11 10:00")
    (failed,) = (await pipeline.call("work?job=flow"))["work"]
    await pipeline.call(f"workflows/default/flow/runs/{failed['execution_id']}/restart", {})
    assert (pipeline.done[-1], await pipeline.outstanding()) == ("send", ["flow/11"])
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (["read", "send"], [])


async def test_it_keeps_its_success_if_the_repair_of_its_upstream_fails(pipeline):
    await pipeline.add_chain()
    pipeline.failing = {"extract/11"}
    pipeline.run_until("11 09:00")
    await pipeline.call("jobs/default/load/backfill", {"from": "2027-03-11T00:00:00Z"})
    await pipeline.repair("extract", downstream=True)
    assert await pipeline.outstanding() == ["extract/11", "report/11"]


@pytest.mark.parametrize("waits", [False, True])
async def test_a_dependent_does_not_start_on_a_day_that_is_marked_as_wrong(pipeline, waits):
    await pipeline.add_chain(wait_for_repair=waits)
    pipeline.run_until("11 02:30")
    selection = [{"job": "extract", "at": "2027-03-11"}]
    await pipeline.repair(selection=selection, mark_wrong=True, note="no rows")
    pipeline.run_until("11 09:00")
    assert pipeline.done == []
    listed = (await pipeline.call("work?job=load"))["work"]
    assert "was marked as wrong" in listed[0]["reason"]
    await pipeline.repair("extract", downstream=True)
    assert (pipeline.done, await pipeline.outstanding()) == (days(11), [])


async def test_lists_name_a_chain_that_is_too_large_to_check(pipeline, chain, monkeypatch):
    await rerun(pipeline, "extract", "12")
    monkeypatch.setattr(limits, "REPAIR_HISTORY", limits.REPAIR_HISTORY._replace(maximum=2))
    for path in ("work?outstanding=true&job=load", "work/grid"):
        assert "default/load" in (await pipeline.call(path))["unchecked_jobs"]

"""A repair finishes one day of a chain before the next, unless its options say otherwise."""

from itertools import pairwise
from types import SimpleNamespace

import pytest

from app.features.work import ordering
from tests.kit.pipeline import TARGET, days


@pytest.fixture
async def three_lost_days(pipeline):
    await pipeline.add_chain()
    await lose_three_days(pipeline)


async def lose_three_days(pipeline):
    pipeline.failing = {"extract/11", "extract/12", "extract/13"}
    pipeline.run_until("13 09:00")
    pipeline.failing = set()


async def test_a_slow_last_job_holds_back_the_next_day(pipeline, three_lost_days):
    pipeline.slow = {"report/11"}
    repair = await pipeline.repair("extract", downstream=True)
    assert pipeline.done == days(11)[:2]
    pipeline.slow = set()
    pipeline.settle()
    planned = [f"{item['job'][8:]}/{item['date'][-2:]}" for item in repair["items"]]
    assert pipeline.done == planned == days(11, 12, 13)


async def test_days_can_overlap(pipeline, three_lost_days):
    pipeline.slow = {"load/11"}
    await pipeline.repair("extract", downstream=True, overlap=True)
    assert pipeline.done == days(11, 12, 13, jobs=["extract"])


async def test_the_newest_day_can_come_first(pipeline, three_lost_days):
    await pipeline.repair("extract", downstream=True, newest_first=True)
    assert pipeline.done == days(13, 12, 11)


async def test_branches_of_a_day_and_other_chains_run_side_by_side(pipeline):
    await pipeline.add_chain()
    await pipeline.add("archive", "0 4 * * *", dependencies=["extract"])
    await pipeline.add("other", "0 5 * * *")
    await lose_three_days(pipeline)
    pipeline.slow = {"load/11"}
    await pipeline.repair("extract", "other", downstream=True, which="all", since="2027-03-11")
    assert {*pipeline.done} == {"extract/11", "archive/11", *days(11, 12, 13, jobs=["other"])}


async def test_runs_that_wait_for_the_repair_take_turns_too(pipeline):
    await pipeline.add_chain(wait_for_repair=True, timeout="7d")
    await lose_three_days(pipeline)
    pipeline.slow = {"report/11"}
    await pipeline.repair("extract")
    assert pipeline.done == days(11)[:2]
    pipeline.slow = set()
    pipeline.settle()
    assert pipeline.done == days(11, 12, 13)


async def test_waiting_runs_take_turns_if_the_newest_day_comes_first(pipeline):
    await pipeline.add_chain(wait_for_repair=True, timeout="7d")
    await lose_three_days(pipeline)
    pipeline.slow = {"report/13"}
    await pipeline.repair("extract", newest_first=True)
    assert pipeline.done == days(13)[:2]
    pipeline.slow = set()
    pipeline.settle()
    assert pipeline.done == days(13, 12, 11)


async def test_a_day_does_not_wait_for_an_earlier_day_of_another_branch(pipeline):
    await pipeline.add_periods("left", "0 2 * * *", covers="day")
    await pipeline.add_periods("right", "0 2 * * *", covers="day")
    await pipeline.add_periods("join", dependencies=["left", "right"])
    pipeline.failing = {"right/11", "left/12", "left/13"}
    pipeline.run_until("13 09:00")
    pipeline.failing = set()
    await pipeline.repair("left", "right", downstream=True, newest_first=True)
    assert pipeline.done == [*days(13, 12, jobs=["left", "join"]), "right/11", "join/11"]


async def test_a_catch_up_waits_for_a_dependent_that_is_busy_with_a_repair(pipeline):
    await pipeline.add_followers()
    pipeline.run_until("11 09:00")
    pipeline.slow = {"extract/11"}
    pipeline.down_until("13 09:00")
    pipeline.slow |= {"report/10"}
    await pipeline.run_date("report", 10)
    pipeline.slow = {"report/10"}
    pipeline.settle()
    assert pipeline.done == days(11)[:2]
    pipeline.slow = set()
    pipeline.settle()
    assert [each for each in pipeline.done if each != "report/10"] == days(11, 12)


async def test_days_that_may_wait_for_a_repair_catch_up_in_turn_after_their_hours(pipeline):
    waits = {"wait_for_repair": True, "timeout": "7d"}
    await pipeline.add_periods("hourly", "0 * * * *", covers="previous-hour")
    await pipeline.add_periods(
        "load", covers="previous-day", dependencies={"depends_on": ["hourly"], **waits}
    )
    await pipeline.add_periods("report", dependencies={"depends_on": ["load"], **waits})
    pipeline.slow = {"report/10"}
    pipeline.down_until("12 01:30")
    assert "load/10" in pipeline.done
    assert "load/11" not in pipeline.done
    pipeline.slow = set()
    pipeline.settle()
    assert pipeline.done[-3:] == ["report/10", "load/11", "report/11"]


async def test_a_job_can_be_left_out(pipeline, three_lost_days):
    await pipeline.repair("extract", downstream=True, exclude=["report"])
    assert pipeline.done == days(11, 12, 13, jobs=["extract", "load"])
    assert await pipeline.outstanding() == days(11, 12, 13, jobs=["report"])


async def test_a_job_can_repeat_only_its_latest_day(pipeline, three_lost_days):
    await pipeline.edit("report", latest_only=True)
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == [*days(11, 12, jobs=["extract", "load"]), *days(13)]
    assert await pipeline.outstanding() == []
    await pipeline.run_date("report", 11)
    assert pipeline.done == ["report/11"]


async def test_a_rate_spaces_the_starts(pipeline, three_lost_days):
    await pipeline.repair("extract", per_minute=1)
    pipeline.run_until("13 09:00:59")
    assert pipeline.done == ["extract/11"]
    pipeline.run_until("13 09:01")
    assert pipeline.done == ["extract/11", "extract/12"]


async def test_the_preview_marks_jobs_that_may_ignore_their_date(pipeline):
    for name, command in (("dated", 'load "$CHRONOS_DATE"'), ("by-clock", "load $(date +%F)")):
        await pipeline.call("jobs", {"name": name, "schedule": "0 2 * * *", "command": command})
    request = {"namespace": "default", "since": "2027-03-09", "which": "all"}
    items = (await pipeline.call("repairs?dry_run=true", request))["items"]
    marked = [(item["job"], item["date"]) for item in items if item["may_ignore_date"]]
    assert (len(items), marked) == (4, [("default/by-clock", "2027-03-09")])


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"exclude": ["report"]}, "report is not part of this repair"),
        ({"from_steps": ["load"]}, "applies only to workflows"),
        ({"mark_wrong": True, "note": "empty"}, "say which days are wrong"),
    ],
)
async def test_an_option_without_effect_is_refused(pipeline, three_lost_days, options, expected):
    error = await pipeline.call("repairs", {"jobs": ["extract"]} | options, status=400)
    assert expected in str(error)


async def test_a_workflow_can_be_repeated_from_a_step(pipeline):
    nodes = {
        step: {"type": "http", "config": {"url": TARGET + step + "/${{ run.period.date }}"}}
        for step in ("extract", "load", "report")
    }
    edges = [{"source_node": before, "target_node": after} for before, after in pairwise(nodes)]
    dispatch = {"type": "workflow", "workflow": {"nodes": nodes, "edges": edges}}
    timing = {"schedule": "0 2 * * *", "covers": "previous-day", "enabled": True}
    await pipeline.call("jobs", {"name": "nightly", "dispatch": dispatch} | timing)
    pipeline.run_until("12 09:00")
    assert pipeline.done == days(10, 11)
    await pipeline.repair("nightly", which="all", since="2027-03-10", from_steps=["load"])
    assert pipeline.done == days(10, 11, jobs=["load", "report"])


async def test_the_preview_warns_if_a_later_day_may_have_overwritten_what_it_needs(pipeline):
    await pipeline.add_followers()
    pipeline.failing = {"load/10"}
    for time, warns in (("11 09:00", False), ("12 09:00", True)):
        pipeline.run_until(time)
        await pipeline.call("repairs?dry_run=true", {"jobs": ["extract"], "downstream": True})
        assert ("default/extract --date 2027-03-10 --which all" in pipeline.warnings) == warns


def test_a_result_is_not_overwritten_before_another_job_has_read_it():
    def item(job, day, hour, needs=()):
        needed = [(name, (f"{name}{day}",)) for name in needs]
        return SimpleNamespace(
            work=f"{job}{day}", job_id=job, fire_us=day * 24 + hour, needs=needed
        )

    items = [
        each
        for day in (1, 2)
        for each in (
            item("orders", day, 1),
            item("rates", day, 31),
            item("report", day, 32, ("orders", "rates")),
        )
    ]
    ancestors = {"orders": set(), "rates": set(), "report": {"orders", "rates"}}
    blockers = ordering._blockers(items, ancestors, (), newest_first=False)
    order = [each.work for each in ordering._depth_first(items, blockers, newest_first=False)]
    assert order.index("report1") < order.index("orders2")

"""Tests that jobs move between regions only when confirmed, and missed runs are recorded."""

from __future__ import annotations

import random
from asyncio import sleep

import pytest
from msgspec import structs

from app.features.pauses.writes import PauseWrites
from app.features.regions.coordinator import Regions
from app.writes.policies import REQUEST_WARNINGS
from app.writes.refused import Refused
from engine.core.clock import SECOND_US
from engine.federation import reports
from engine.scheduler import handoffs, planner
from engine.scheduler.regions import WAIT, RegionRouter
from tests.simulation.federation import Federation
from tests.simulation.handoffs import IN_GERMANY, JOBS

PREFER_US = {"mode": "failover", "runs": "preferred", "regions": ["us", "eu", "ap"]}
TWO_REGIONS = ("eu", "us")


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr(planner, "PAUSED_STRETCH_US", 3 * SECOND_US)
    monkeypatch.setattr(handoffs, "RECHECK_US", 5 * SECOND_US)
    monkeypatch.setattr(handoffs, "OVERDUE_US", 15 * SECOND_US)
    monkeypatch.setattr(handoffs, "MISPLACED_US", 5 * SECOND_US)


def run_scenario(scenario, names=("ap", "eu", "us")):
    federation = Federation(random.Random(0), names).run(scenario)
    assert federation.false_reports() == []
    return federation


async def outcomes(federation, name, seconds=8):
    """Return the regions in which a job runs during the next few seconds."""
    first = federation.second + 2
    await sleep(seconds + 6)
    return federation.ran_in(name, range(first, first + seconds))


def test_existing_jobs_follow_a_new_placement_without_losing_a_run(monkeypatch):
    monkeypatch.setattr(reports, "PAGE_MAX", 2)

    async def scenario(federation):
        eu = federation.regions["eu"]
        for number in range(6):
            await eu.create_job(f"job-{number}")
        first = federation.second + 2
        await sleep(3)
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(15)
        for number in range(6):
            assert federation.ran_in(f"job-{number}", range(first, first + 12)) == {"eu", "us"}
        assert federation.skips["job-0", first + 9] == {"eu": "handled in region us"}

    run_scenario(scenario, TWO_REGIONS)


def test_a_late_scheduler_loses_no_run_that_was_due_before_the_copy_arrived(monkeypatch):
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(5)
        federation.cuts |= {("us", "eu"), ("eu", "us")}
        with monkeypatch.context() as late:
            late.setattr(RegionRouter, "runs_elsewhere", lambda *_: WAIT)
            await eu.create_job("plain")
            first = federation.second + 1
            await sleep(1.5)
            federation.cuts.clear()
            await sleep(4)
        await sleep(15)
        assert federation.ran_in("plain", range(first, first + 15)) == {"eu", "us"}

    run_scenario(scenario, TWO_REGIONS)


def test_a_workflow_runs_in_a_region_that_allows_its_steps():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(3)
        await eu.create_job("step", schedule="@manually", **IN_GERMANY)
        await eu.create_job("workflow", **JOBS["workflow"])
        assert await outcomes(federation, "workflow") == {"eu"}
        reason = federation.regions["us"].choice("workflow").reason
        assert "us cannot run it: step default/step: it may run in DE only" in reason

    run_scenario(scenario, TWO_REGIONS)


def test_a_job_with_an_inline_secret_stays_in_its_region_even_if_isolated():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.create_job("inline", **JOBS["inline"])
        await eu.apply("placement", "all", **PREFER_US)
        assert await outcomes(federation, "inline") == {"eu"}
        assert eu.choice("inline")[::2] == (("eu",), "us does not have the job")
        federation.isolate("eu")
        assert await outcomes(federation, "inline", 15) == {"eu"}

    run_scenario(scenario)


def test_a_job_moves_once_the_other_region_has_its_secret():
    async def scenario(federation):
        _, eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await eu.apply("secret", "token", value="s3cr3t")
        await eu.create_job("stored", **JOBS["stored"])
        assert await outcomes(federation, "stored") == {"eu"}
        await us.apply("secret", "token", value="s3cr3t")
        await sleep(8)
        assert await outcomes(federation, "stored") == {"us"}

    run_scenario(scenario)


def test_losing_the_only_region_with_a_secret_raises_an_alarm_and_claims_no_run():
    async def scenario(federation):
        ap, eu, _ = federation.regions.values()
        await ap.apply("placement", "all", **PREFER_US)
        await sleep(3)
        await ap.apply("secret", "token", value="s3cr3t")
        await ap.create_job("stored", **JOBS["stored"])
        assert await outcomes(federation, "stored") == {"ap"}
        await ap.stop()
        lost = federation.second + 2
        await sleep(25)
        assert [alarm for alarm in eu.alarms if "no other region has 1 of its jobs" in alarm]
        ap.start()
        await sleep(10)
        assert federation.is_missed("stored", lost)
        assert await outcomes(federation, "stored") == {"ap"}

    run_scenario(scenario)


@pytest.mark.parametrize("secret", ["inline", "stored"])
def test_a_job_moves_back_when_an_edit_cannot_be_replicated(secret):
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await eu.apply("secret", "token", value="s3cr3t")
        await eu.create_job("plain")
        await sleep(5)
        await eu.edit_job("plain", **JOBS[secret])
        assert await outcomes(federation, "plain", 14) == {"us", "eu"}
        assert eu.choice("plain").reason == "us does not have the job's latest edit"

    run_scenario(scenario, TWO_REGIONS)


def test_runs_that_no_region_can_take_over_are_recorded_as_missed():
    async def scenario(federation):
        _, eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("resident", **IN_GERMANY)
        await sleep(6)
        await eu.stop()
        lost = federation.second + 2
        await sleep(25)
        assert federation.skips["resident", lost][us.name].startswith("missed: no available region")

    run_scenario(scenario)


def test_a_job_is_not_handed_to_a_region_that_has_stopped_responding():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", mode="failover", regions=["eu", "us"])
        await eu.create_job("plain")
        await sleep(5)
        await us.stop()
        await eu.apply("placement", "all", **PREFER_US)
        assert await outcomes(federation, "plain", 15) == {"eu"}
        us.start()
        await sleep(5)
        assert await outcomes(federation, "plain") == {"us"}

    run_scenario(scenario, TWO_REGIONS)


def test_runs_waiting_for_an_unresponsive_region_raise_an_alarm():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("plain")
        await sleep(25)
        assert eu.alarms == us.alarms == []
        await us.stop()
        await sleep(25)
        assert [alarm for alarm in eu.alarms if "no region has confirmed them" in alarm]

    run_scenario(scenario, TWO_REGIONS)


@pytest.mark.parametrize("placement", [{"regions": ["us"]}, {"runs": "all_clusters"}])
def test_a_job_that_cannot_run_where_its_placement_requires_is_an_alarm(placement):
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **placement)
        await eu.create_job("inline", **JOBS["inline"])
        assert await outcomes(federation, "inline", 12) == {"eu"}
        assert [alarm for alarm in eu.alarms if "that their placement requires" in alarm]

    run_scenario(scenario, TWO_REGIONS)


def test_a_run_that_is_due_before_an_edit_arrives_is_recorded_as_missed():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("plain", enabled=False)
        await sleep(5)
        federation.cuts.add(("us", "eu"))
        await eu.edit_job("plain")
        due = federation.second + 2
        await sleep(3)
        federation.cuts.clear()
        await sleep(20)
        assert federation.runs["plain", due] == []
        assert federation.is_missed("plain", due)
        assert await outcomes(federation, "plain") == {"us"}

    run_scenario(scenario, TWO_REGIONS)


def test_a_job_survives_a_rename_while_it_runs_outside_its_placement():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", regions=["us"])
        await eu.create_job("resident", **IN_GERMANY)
        await sleep(5)
        await us.edit_job("resident", renamed="renamed", **IN_GERMANY)
        await sleep(5)
        assert eu.view.job("default/renamed").id == us.view.job("default/renamed").id

    run_scenario(scenario, TWO_REGIONS)


def test_jobs_that_depend_on_each_other_move_only_together():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("secret", "token", value="s3cr3t")
        await eu.create_job("first", schedule="@daily")
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(5)
        assert eu.choice("first").regions == ("us",)
        after = {"schedule": "@daily", "dependencies": {"depends_on": ["first"]}}
        await eu.create_job("second", **JOBS["stored"], **after)
        await sleep(8)
        assert eu.choice("first").regions == eu.choice("second").regions == ("eu",)
        await us.apply("secret", "token", value="s3cr3t")
        await sleep(10)
        assert eu.choice("first").regions == eu.choice("second").regions == ("us",)

    run_scenario(scenario, TWO_REGIONS)


def test_a_partition_keeps_dependent_jobs_together():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.create_job("parent", schedule="@daily")
        children = [f"child-{number}" for number in range(6)]
        for name in children:
            await eu.create_job(name, schedule="@daily", dependencies={"depends_on": ["parent"]})
        await eu.apply("placement", "all", mode="partition")
        await sleep(8)
        assert {eu.choice(name).regions for name in children} == {eu.choice("parent").regions}
        assert "confirmed" not in eu.choice("parent").reason

    run_scenario(scenario)


def test_a_heartbeat_job_is_not_moved_to_a_region_that_receives_no_pings():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.create_job("backup", schedule="@daily", dispatch={"type": "heartbeat"})
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(15)
        assert eu.choice("backup").regions == ("eu",)
        assert eu.choice("backup").reason == "us cannot run it: it receives no pings there"
        assert eu.alarms == []

    run_scenario(scenario, TWO_REGIONS)


def test_a_shared_job_must_be_disabled_before_it_leaves_its_placement():
    async def scenario(federation):
        eu, us = federation.regions.values()
        tags = {"shared": "yes"}
        await eu.apply("placement", "all", tags=tags, **PREFER_US)
        await eu.create_job("plain", tags=tags)
        await sleep(5)
        for change in (
            eu.delete("placement//all"),
            us.apply("placement", "all", namespaces=["other"]),
            eu.edit_job("plain", tags={}),
        ):
            with pytest.raises(Refused, match=r"default/plain.*every region would run"):
                await change
        await eu.edit_job("plain", tags=tags, enabled=False)
        await sleep(5)
        await eu.delete("placement//all")
        await sleep(5)
        assert us.view.resource("placement//all") is None
        await eu.edit_job("plain", tags=tags, enabled=True)
        assert await outcomes(federation, "plain") == {"eu"}

    run_scenario(scenario, TWO_REGIONS)


def test_a_pause_warns_that_it_is_local_and_no_catch_up_follows_a_handoff():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", mode="failover", regions=["eu", "us"])
        await eu.create_job("plain")
        await sleep(5)
        REQUEST_WARNINGS.set(warnings := {})
        await eu.gate.writer(PauseWrites).pause({"scope": "all"}, actor="test", request_id="pause")
        assert ["only in the region eu" in warning.message for warning in warnings.values()] == [
            True
        ]
        paused = range(federation.second + 1, federation.second + 6)
        await sleep(6)
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(8)
        assert federation.ran_in("plain", paused) == {""}

    run_scenario(scenario, TWO_REGIONS)


def test_after_an_edit_skips_still_name_the_assigned_region(monkeypatch):
    monkeypatch.setattr(planner, "PAUSED_STRETCH_US", 60 * SECOND_US)

    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("plain")
        await sleep(12)
        await eu.edit_job("plain", enabled=False)
        assert federation.skips["plain", federation.second - 2]["eu"].startswith("assigned to us")

    run_scenario(scenario, TWO_REGIONS)


def test_a_takeover_lasts_although_the_lost_region_had_a_later_edit():
    async def scenario(federation):
        _, eu, us = federation.regions.values()
        await us.apply("placement", "all", **PREFER_US)
        await us.create_job("plain")
        await sleep(6)
        await us.edit_job("plain", **JOBS["inline"])
        await sleep(1)
        await us.stop()
        await sleep(12)
        assert await outcomes(federation, "plain") == {eu.name}

    run_scenario(scenario)


def test_a_region_that_lacks_a_job_loses_it_unless_it_is_being_deleted():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("deleted")
        await eu.create_job("lost")
        await sleep(6)
        await us.delete_job("deleted")
        assert await outcomes(federation, "deleted", 3) == {""}
        us.tasks[-1].cancel()  # stop replication, so the next deletion stays local
        await us.delete_job("lost")
        await sleep(30)
        assert await outcomes(federation, "lost") == {"eu"}

    run_scenario(scenario, TWO_REGIONS)


def test_a_copy_of_another_regions_data_does_not_make_its_jobs_local():
    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all")
        await eu.create_job("plain")
        await sleep(2)
        job = eu.view.job("default/plain")
        assert eu.view.replicated.is_local(job, "eu")
        assert not eu.view.replicated.is_local(job, "restored")

    run_scenario(scenario, TWO_REGIONS)


def test_a_region_that_leaves_runs_its_copies():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("plain")
        await sleep(5)
        await eu.delete("region//us")
        await us.delete("region//eu")
        await sleep(10)
        assert await outcomes(federation, "plain") == {"eu us"}

    run_scenario(scenario, TWO_REGIONS)


def test_regions_switch_to_handoffs_when_the_last_one_is_upgraded(monkeypatch):
    describe, outdated = Regions._own_member, {"us"}

    def about(regions):
        member = describe(regions)
        return structs.replace(member, hands_off=member.name not in outdated)

    monkeypatch.setattr(Regions, "_own_member", about)

    async def scenario(federation):
        eu = federation.regions["eu"]
        await eu.apply("placement", "all", **PREFER_US)
        await eu.create_job("inline", **JOBS["inline"])
        await eu.create_job("plain")
        await sleep(5)
        first = federation.second
        await sleep(8)
        assert (
            "unconfirmed until all regions are upgraded" in federation.skips["plain", first]["eu"]
        )
        outdated.clear()
        await sleep(20)
        seconds = range(first, federation.second - 5)
        assert federation.ran_in("inline", seconds) == {"eu"}
        assert federation.ran_in("plain", seconds) <= {"eu", "us"}
        assert federation.skips["plain", seconds[-1]]["eu"] == "handled in region us"

    run_scenario(scenario, TWO_REGIONS)


def test_a_manual_run_is_refused_where_data_residency_forbids_it():
    async def scenario(federation):
        eu, us = federation.regions.values()
        await eu.apply("placement", "all", **PREFER_US)
        await sleep(3)
        await eu.create_job("resident", **IN_GERMANY)
        await sleep(5)
        with pytest.raises(Refused, match="this cluster is in US; run it in eu"):
            await us.gate.executions.trigger("default/resident", actor="test", request_id="manual")

    run_scenario(scenario, TWO_REGIONS)

"""Tests for what the agenda plans, and when it wants the scheduler to wake."""

import pytest

from engine.scheduler import agenda as agenda_module
from engine.scheduler.advance_plans import AHEAD_US
from engine.scheduler.agenda import POLICY_CHECK_BUSY_PAUSE_US, POLICY_CHECK_PAUSE_US, Agenda
from engine.scheduler.backlog import OVERLAP
from engine.scheduler.regions import RegionRouter
from engine.state.messages.events import HearJobs
from engine.state.messages.executions import CancelExecution, FiresSkipped
from engine.state.messages.time import AimJobs, NextFireTime, SetTimeBack
from tests.engine.state.machine import HOUR, HTTP, MINUTE, NOW
from tests.kit.item_failures import REASON
from tests.kit.jobs import SECOND


@pytest.fixture
def agenda(leader):
    regions = RegionRouter(leader.view, leader, lambda: None)
    agenda = Agenda(leader.view, leader, on_planned=list, regions=regions)
    agenda.begin(leader.view.epoch)
    agenda.check_clock()
    leader.subscribe(lambda entry: entry.events and agenda.on_committed(entry))
    return agenda


def claim_due(leader, agenda):
    """Plan and apply what is due, and return the command."""
    due = agenda.plan_due(agenda.check_clock(), leader.now, 100)
    if due is None:
        return None
    agenda.record_plan(*due)
    leader.ok(due[1].command)
    return due[1].command


@pytest.mark.parametrize(("step_us", "is_jump"), [(10 * SECOND, False), (10 * SECOND + 1, True)])
def test_only_a_large_clock_step_makes_fire_times_missed(leader, agenda, step_us, is_jump):
    leader.add(missed_run_policy="ignore")
    leader.wait(60)
    leader.now += step_us
    assert bool(claim_due(leader, agenda).skips) == bool(agenda.steps) == is_jump


@pytest.mark.parametrize("is_new_epoch", [False, True])
def test_only_a_new_epoch_makes_fire_times_missed(leader, agenda, is_new_epoch):
    leader.add(missed_run_policy="ignore")
    leader.wait(60)
    if is_new_epoch:
        leader.take_over()
    agenda.begin(leader.view.epoch)
    assert bool(claim_due(leader, agenda).skips) == is_new_epoch


def test_the_minute_before_a_time_correction_is_late_rather_than_missed(leader, agenda):
    leader.add(missed_run_policy="ignore")
    leader.now -= HOUR
    leader.lead(SetTimeBack, to_us=leader.now)
    leader.lead(AimJobs, left=1, done=1, aims=(NextFireTime("job_a", leader.now - 2 * MINUTE, ()),))
    assert claim_due(leader, agenda).fires[0].fire_us == leader.now - 70 * SECOND


@pytest.mark.parametrize("cause", ["edit", "resource", "clock", "rebuild"])
def test_a_discarded_advance_plan_is_planned_again_when_due(leader, agenda, cause):
    leader.add()
    assert agenda.plan_ahead(NOW - AHEAD_US)
    leader.ok(HearJobs(upto=1))
    assert agenda.wait_us(NOW - 5, NOW) == 5
    assert not agenda.advance_plans.is_empty
    match cause:
        case "edit":
            leader.edit(description="new")
        case "resource":
            leader.save("semaphore/default/db")
        case "clock":
            leader.now -= MINUTE
        case "rebuild":
            agenda.rebuild()
    agenda.check_clock()
    assert agenda.advance_plans.is_empty
    assert agenda.plan_due(NOW, NOW, 9)[0] == ["job_a"]


def test_the_scheduler_sleeps_until_it_can_plan_ahead(leader, agenda):
    assert agenda.idle_time_us(NOW, HOUR, bool) == HOUR
    leader.add(next_us=NOW + MINUTE)
    assert agenda.idle_time_us(NOW, HOUR, bool) == MINUTE - AHEAD_US
    assert agenda.idle_time_us(NOW + MINUTE - AHEAD_US, HOUR, bool) == HOUR


def test_pending_policy_checks_shorten_the_sleep(leader, agenda, monkeypatch):
    leader.add(next_us=NOW + HOUR)
    leader.deny()
    with monkeypatch.context() as patch:
        patch.setattr(agenda_module, "POLICY_CHECK_BUDGET_US", 0)
        assert agenda.idle_time_us(NOW, SECOND, lambda: False) == POLICY_CHECK_PAUSE_US
        assert agenda.idle_time_us(NOW, SECOND, lambda: True) == POLICY_CHECK_BUSY_PAUSE_US
    assert agenda.idle_time_us(NOW, SECOND, bool) == SECOND


def test_policies_hold_back_every_kind_of_run_until_they_are_deleted(leader, agenda):
    leader.add()
    leader.backfill()
    leader.redrive()
    leader.workflow({"load": HTTP})
    leader.begin()
    leader.deny()
    assert claim_due(leader, agenda).skips[0].reason.startswith("policy stop")
    assert agenda.plan_repeats(NOW) == []
    assert leader.call(agenda.plan_steps(NOW, None)) is None
    leader.wait(10)
    claim_due(leader, agenda)
    leader.delete(*leader.state.resources)
    assert claim_due(leader, agenda).fires
    assert len(agenda.plan_repeats(NOW)) == 2
    assert leader.call(agenda.plan_steps(NOW, None)).going


def test_a_job_that_cannot_be_planned_is_tried_again_after_a_minute(
    leader, agenda, injector, monkeypatch
):
    leader.add()
    leader.backfill()
    injector.fail(leader.view, "fires", lambda _: True)
    claim_due(leader, agenda)
    agenda.plan_repeats(NOW)
    assert (agenda.errors, injector.reported) == ({"job_a": REASON}, [("job", "job_a")] * 2)
    assert agenda.wait_us(NOW, NOW) == MINUTE
    monkeypatch.undo()
    leader.wait(60)
    assert claim_due(leader, agenda).fires
    assert agenda.errors == {}


def test_rejected_work_is_suspended_for_a_minute(leader, agenda, injector):
    leader.add()
    leader.backfill()
    leader.redrive()
    agenda.plan_due(NOW, NOW, 9)
    agenda.suspend_job("job_a", RuntimeError())
    for command in agenda.plan_repeats(NOW):
        agenda.suspend_repeats(command, RuntimeError())
    assert injector.reported == [("job", "job_a"), ("backfill", "bf"), ("redrive", "rd")]
    assert agenda.wait_us(NOW, NOW) == MINUTE
    assert agenda.plan_repeats(NOW + MINUTE - 1) == []
    assert len(agenda.plan_repeats(NOW + MINUTE)) == 2
    agenda.begin(leader.view.epoch)
    assert agenda.errors == {}


def test_a_backlog_that_falls_further_behind_skips_overlapping_fire_times(leader, agenda):
    leader.add(next_us=NOW - MINUTE, concurrency="forbid", missed_run_policy="execute_all")
    claim_due(leader, agenda)
    assert not claim_due(leader, agenda).in_line
    leader.wait(100)
    leader.report(*leader.runs)
    leader.ok(CancelExecution(id=leader.trigger()))  # says nothing about the job's duration
    command = claim_due(leader, agenda)
    assert [(skip.fires, skip.reason) for skip in command.skips] == [(9, OVERLAP)]
    assert command.in_line[0].fire_us == NOW + 40 * SECOND


def test_a_job_that_has_caught_up_follows_its_concurrency_policy_again(leader, agenda):
    leader.add(concurrency="forbid", missed_run_policy="execute_all")
    leader.wait(1)
    assert claim_due(leader, agenda).in_line
    leader.report(*leader.runs)
    leader.wait(9)
    assert claim_due(leader, agenda).fires
    leader.wait(10)
    claim_due(leader, agenda)
    assert "still open" in leader.events(FiresSkipped)[0].reason


def test_nothing_is_planned_long_before_it_is_due(leader, agenda):
    assert agenda.plan_due(NOW, NOW, 9) is None
    leader.add(next_us=NOW + SECOND)
    assert (agenda.plan_due(NOW, NOW, 9), agenda.plan_ahead(NOW)) == (None, False)


def test_policies_are_checked_ahead_for_new_and_edited_jobs_and_by_a_new_leader(
    leader, agenda, monkeypatch
):
    def checked_jobs():
        jobs, find_job = [], leader.view.job
        with monkeypatch.context() as patch:
            patch.setattr(leader.view, "job", lambda key: jobs.append(key) or find_job(key))
            agenda.idle_time_us(NOW, SECOND, bool)
        return {*jobs}

    leader.deny()
    assert checked_jobs() == set()
    for change in (leader.add, lambda: leader.edit(description="new"), lambda: agenda.begin(1)):
        change()
        assert [checked_jobs(), checked_jobs()] == [{"job_a"}, set()]


def test_nothing_is_queued_again_until_the_last_job_is_rescheduled(leader, agenda):
    leader.add()
    agenda.plan_due(NOW, NOW, 9)
    leader.lead(SetTimeBack, to_us=HOUR)
    assert agenda.wait_us(HOUR, HOUR) is None

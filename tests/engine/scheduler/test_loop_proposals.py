"""Tests for what the scheduler loop proposes, and how it handles failures, in virtual time."""

import asyncio

import pytest

from engine.core.errors import NotReady
from engine.scheduler import agenda, loop
from engine.scheduler.loop import Scheduler
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages import Rejected
from engine.state.messages.backfills import BackfillAdvanced
from engine.state.messages.events import HearJobs
from engine.state.messages.executions import AttemptEnded, StartExecutions
from engine.state.messages.workflows import StepSettled
from engine.state.rules.registry import EVOLVES
from engine.state.rules.time import OUTDATED
from tests.engine.state.machine import APPROVAL, HOUR, HTTP, MINUTE, NOW
from tests.kit.jobs import SECOND

FENCED = Rejected(code="NO_LEADER", message="another node leads")


def schedule(leader, **options):
    """Start a scheduler whose tick is too long to hide a missing wake-up."""
    scheduler = Scheduler("n1", leader, leader, tick_us=HOUR, **options)
    leader.subscribe(scheduler.on_committed)
    leader.ok(HearJobs(upto=1))  # a follower receives entries too
    assert not scheduler.is_claiming
    leader.spawn(scheduler.run(leader.view.epoch))
    return scheduler


def add_work(leader, kind):
    match kind:
        case "fire":
            leader.add()
        case "catch-up":
            leader.add(next_us=NOW - MINUTE, concurrency="forbid", missed_run_policy="execute_all")
        case "manual":
            leader.add(next_us=None)
            leader.trigger()
        case "backfill":
            leader.add(next_us=None)
            leader.backfill()
        case "step":
            leader.workflow({"load": HTTP})
            leader.begin()


def sent(leader):
    return [run for run in leader.runs.values() if run.status == "running" and not run.lease]


WORK = pytest.mark.parametrize("kind", ["fire", "catch-up", "manual", "backfill", "step"])


@WORK
def test_due_work_starts_at_once(leader, kind):
    schedule(leader)
    add_work(leader, kind)
    leader.wait()
    assert len(sent(leader)) == 1


@WORK
def test_a_fenced_leader_stops_all_its_tasks(leader, kind):
    schedule(leader)
    add_work(leader, kind)
    leader.failures = [FENCED] * 2
    leader.wait()
    assert not asyncio.all_tasks(leader.loop)


@pytest.mark.parametrize("failure", [NotReady("no leader"), OUTDATED])
def test_a_failed_claim_is_planned_again_after_a_pause(leader, failure):
    scheduler = schedule(leader)
    leader.failures = [failure]
    leader.add()
    leader.wait(0.04)
    assert (len(leader.runs), scheduler.is_claiming) == (0, True)
    leader.wait(0.02)
    assert (len(leader.runs), scheduler.is_claiming) == (1, False)


def test_nothing_starts_until_recovery_is_confirmed(leader):
    leader.add()
    leader.failures = [NotReady("no leader")]
    schedule(leader)
    assert not leader.runs
    leader.wait(0.06)
    assert leader.runs


def test_a_paused_job_is_skipped_and_a_delay_ends_on_time(leader):
    schedule(leader)
    leader.add()
    leader.pause(scope="job:job_a")
    leader.workflow({"sleep": {"type": "delay", "config": {"duration": "5s"}}})
    run = leader.begin()
    leader.wait(4.9)
    assert (leader.view.last_run("job_a").status, [*leader.runs]) == ("skipped", [run])
    leader.wait(0.2)
    assert leader.end(run).status == "success"


def test_an_error_in_the_workflow_loop_fails_the_scheduler(leader, injector):
    injector.fail(DueWorkflowRuns, "pop_due", lambda *_: True)
    with pytest.raises(RuntimeError, match="injected"):
        schedule(leader)


@pytest.fixture
def small_batches(monkeypatch):
    for module in (agenda, loop):
        monkeypatch.setattr(module, "FIRST_BATCH_MAX", 2)
        monkeypatch.setattr(module, "BATCH_MAX", 3)


@pytest.mark.parametrize("ahead_s", [0, 1])
@pytest.mark.parametrize(
    ("namespaces", "is_sending", "first"), [(2, True, 2), (2, False, 7), (1, True, 7)]
)
def test_the_first_batch_of_several_namespaces_gets_a_head_start(
    leader, small_batches, ahead_s, namespaces, is_sending, first
):
    for number in range(7):
        leader.add(f"j{number}", NOW + ahead_s * SECOND, namespace=f"n{number % namespaces}")
    scheduler = schedule(leader, is_sending=lambda: is_sending)
    leader.wait(ahead_s + 0.1)
    assert len(leader.runs) == first
    leader.wait(0.11)
    assert [len(command.fires) for command in leader.proposed(StartExecutions)] == [2, 3, 2]
    assert not scheduler.is_claiming


@pytest.mark.parametrize("ahead_s", [0, 1])
def test_a_small_batch_needs_no_head_start(leader, ahead_s):
    for name in "ab":
        leader.add(name, NOW + ahead_s * SECOND, namespace=name)
    scheduler = schedule(leader, is_sending=lambda: True)
    leader.wait(ahead_s)
    assert (len(leader.runs), scheduler.is_claiming) == (2, False)


def test_at_most_four_claims_are_open_at_once(leader, small_batches):
    schedule(leader)
    leader.delay_s = 1
    for number in range(14):
        leader.add(f"j{number}")
    leader.wait(0.5)
    assert len(leader.proposed(StartExecutions)) == 4
    leader.wait(2)
    assert len(leader.runs) == 14


def test_a_workflow_is_cancelled_if_not_even_the_failure_of_its_step_applies(leader, injector):
    injector.fail(EVOLVES, StepSettled, lambda *_: True)
    schedule(leader)
    leader.workflow({"ask": APPROVAL})
    run = leader.begin()
    leader.wait()
    assert (leader.end(run).status, injector.reported) == ("cancelled", [("run", run)])


def test_a_workflow_whose_end_does_not_apply_is_cancelled(leader, injector):
    injector.fail(EVOLVES, AttemptEnded, lambda _, event: event.result.outcome == "success")
    schedule(leader)
    leader.workflow({"value": {"type": "transform", "config": {"output": 1}}})
    run = leader.begin()
    leader.wait()
    assert (leader.end(run).status, injector.reported) == ("cancelled", [("run", run)])


def test_a_new_leader_continues_the_workflows_of_its_predecessor(leader):
    add_work(leader, "step")
    schedule(leader)
    assert len(sent(leader)) == 1


def test_a_backfill_that_does_not_apply_is_not_proposed_again_and_again(leader, injector):
    injector.fail(EVOLVES, BackfillAdvanced, lambda *_: True)
    add_work(leader, "backfill")
    schedule(leader)
    leader.trigger()
    leader.wait()
    assert injector.reported == [("backfill", "bf")]


def test_a_change_between_regions_wakes_the_scheduler(leader):
    scheduler = schedule(leader)
    leader.now += HOUR
    scheduler.regions.on_change()
    leader.wait()
    assert [step_us for _, step_us in scheduler.steps] == [HOUR]


def test_a_stopped_scheduler_does_not_use_its_closed_event_loop(leader):
    schedule(leader)
    leader.stop()
    leader.loop.close()
    assert leader.add()

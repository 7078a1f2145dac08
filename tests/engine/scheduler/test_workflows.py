"""Tests for which workflow steps the leader plans, and when it looks at a run again."""

import pytest

from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import RunPolicies
from engine.model.kinds.namespace import RUNNING
from engine.scheduler import workflows
from engine.scheduler.workflows import SLICE_US, plan_workflows
from engine.state.messages.pauses import ResumeJobs
from engine.state.messages.workflows import AdvanceWorkflows, Spread
from tests.engine.state.machine import APPROVAL, HEARTBEAT, HOUR, HTTP, MINUTE, NOW, job_step
from tests.kit.item_failures import REASON
from tests.kit.jobs import SECOND

FAN = HTTP | {"each": "[1, 2, 3]"}


def policies_of(leader):
    return RunPolicies(PolicyCache(leader.view.resources, lambda: leader.view.resource_changes))


def plan_runs(leader, **options):
    return plan_workflows(leader.view, leader.view.flows(), epoch=1, now=leader.now, **options)


def test_runs_that_do_not_fit_in_an_entry_go_first_in_the_next(leader, monkeypatch):
    monkeypatch.setattr(workflows, "BATCH_MAX", 2)
    leader.workflow(dict.fromkeys("abc", HTTP), concurrency="allow")
    first, second = leader.begin(run="exe_1"), leader.begin(run="exe_2")
    assert [step.run for step in leader.due.plan(NOW, epoch=1, policies=None).going] == [first] * 2
    assert leader.due.pop_due(NOW) == [second, first]


@pytest.mark.parametrize(("room", "is_cut"), [(3, True), (4, False)])
def test_a_fan_out_gets_the_room_that_other_steps_leave(leader, monkeypatch, room, is_cut):
    monkeypatch.setattr(workflows, "BATCH_MAX", room)
    leader.workflow({"a": HTTP, "fan": FAN})
    leader.lead(AdvanceWorkflows, spreads=(Spread(leader.begin(), "fan", [1, 2, 3]),))
    planned = plan_runs(leader)
    assert (len(planned.command.going), bool(planned.cut)) == (room, is_cut)


def test_a_fan_out_replaces_only_the_entries_that_ended(leader):
    leader.launch({"fan": HTTP | {"each": "[1, 2, 3, 4]", "parallel": 2}})
    leader.report(leader.steps("fan")[0])
    assert [step.item for step in plan_runs(leader).command.going] == [2]


@pytest.mark.parametrize("node", [HTTP, APPROVAL, FAN])
@pytest.mark.parametrize(("took_us", "count"), [(SLICE_US, 2), (SLICE_US + 1, 1)])
def test_a_slow_run_yields_after_it_has_made_some_progress(leader, node, took_us, count):
    leader.workflow({"a": node, "b": node})
    leader.begin()
    readings = iter([HOUR, HOUR])  # the starts of the turn and of the slice
    planned = plan_runs(leader, monotonic_us=lambda: next(readings, HOUR + took_us))
    assert len(planned.command.going + planned.command.settled + planned.command.spreads) == count
    assert bool(planned.cut) == (count == 1)


@pytest.mark.parametrize(
    ("node", "error"),
    [
        (
            {"type": "condition", "config": {"expression": "run.attempt"}},
            "the step's condition evaluated to '1'",
        ),
        ({"type": "delay", "config": {"until": "${{ run.workflow }}"}}, "until"),
        (HTTP | {"each": "run.id"}, "the step's 'each' expression"),
        (FAN, "the step's 'each' list has 3 entries"),
        (job_step("external"), "default/external is a heartbeat job"),
        (job_step("gone"), "there is no job"),
    ],
)
def test_a_step_that_cannot_start_fails_with_the_reason(leader, node, error, set_limit):
    set_limit("FAN_OUT_ITEMS", 2)
    leader.add("external", **HEARTBEAT)
    leader.launch({"bad": node, "good": HTTP | {"each": "[1, 2]"}})
    assert leader.settled["bad"].settled.error.startswith(error)
    assert len(leader.steps("good")) == 2


@pytest.mark.parametrize(
    ("hours", "outcome"),
    [({"hours": "09:00-11:00"}, (0, 1, 0)), ({"hours": "11:00-12:00"}, (1, 0, 0)), ({}, (0, 0, 1))],
)
def test_a_policy_on_a_workflow_delays_or_fails_the_jobs_that_it_runs(leader, hours, outcome):
    leader.add(timeout="2h")
    leader.workflow({"call": job_step("a")}, tags={"team": "etl"}, timeout="1m")
    leader.begin()
    leader.deny(
        tags=["team:etl"],
        rules=[{"condition": {"field": "name", "operator": "not_equals", "value": "a"}}],
        **hours,
    )
    planned = plan_runs(leader, policies=policies_of(leader))
    assert (len(planned.command.going), len(planned.held), len(planned.command.settled)) == outcome


def test_a_step_waits_while_its_job_is_paused(leader):
    leader.add()
    pause = leader.pause(scope="job:job_a")
    leader.launch({"call": job_step("a")})
    assert (leader.steps("call"), leader.due.has_work) == ([], True)
    leader.ok(ResumeJobs(id=pause))
    leader.advance()
    assert (len(leader.steps("call")), leader.due.has_work) == (1, False)


def test_a_run_with_a_delay_is_planned_when_it_ends_or_the_leader_changes(leader):
    run = leader.launch({"sleep": {"type": "delay", "config": {"duration": "1m"}}})
    assert (leader.due.wait_us(NOW), leader.due.pop_due(NOW + MINUTE - 1)) == (MINUTE, [])
    leader.take_over()
    assert (leader.due.wait_us(NOW), leader.due.pop_due(NOW)) == (None, [run])


def test_a_blocked_step_is_planned_every_second_and_when_the_other_run_ends(leader):
    leader.add(concurrency="forbid")
    other, run, due = leader.fire(), leader.launch({"call": job_step("a")}), leader.due
    blocked = plan_runs(leader)
    for at, runs in ((NOW, [run]), (NOW + SECOND - 1, []), (NOW + SECOND, [run])):
        assert due.has_work
        due.check_deadlock(at, 1)
        assert (due.pop_due(at), due.has_work) == (runs, not runs)
        due.note(blocked)
    leader.report(other)
    assert due.pop_due(NOW) == [run]
    due.note(blocked)  # the run ended while this plan was being made
    assert due.pop_due(NOW) == [run]


def test_runs_that_wait_for_a_slot_keep_the_deadlock_check_running(leader):
    leader.quotas({RUNNING: 1})
    leader.add()
    for has_work in (False, True):
        leader.fire()
        assert leader.due.has_work == has_work


def test_an_error_at_the_end_of_a_wait_fails_only_its_step(leader, injector):
    leader.launch({"ask": APPROVAL | {"config": {"timeout": "1m"}}})
    injector.fail(workflows, "graph_of", lambda _: True)
    leader.now += MINUTE
    (failed,) = plan_runs(leader).command.settled
    assert failed.error.endswith(REASON)

"""Tests for the outcomes of an upstream job `a` that its dependent job `b` sees."""

import pytest

from engine.model.kinds.namespace import PER_MINUTE
from engine.model.runs.backfill import Backfill
from engine.model.runs.context import first_context
from engine.model.runs.execution import Trigger
from engine.state.dependencies import awaited_runs
from engine.state.messages.backfills import BeginBackfill, StartBackfill
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionEnded,
    ExecutionQueued,
    Skip,
    StartExecutions,
)
from engine.state.messages.jobs import DisableJob, EnableJob
from tests.engine.state.machine import HOUR, NOW, ONCE
from tests.kit.jobs import DAY, SECOND


@pytest.fixture
def machine(machine):
    machine.add(**ONCE)
    machine.add("b", dependencies=["a"])
    return machine


def status(machine, at=NOW):
    return machine.view.dependency_outcome("job_a", at).status


def test_a_new_dependency_sees_the_last_run_and_that_the_job_is_disabled(machine):
    assert machine.view.is_referenced(machine.view.job("job_a"))
    machine.edit("b")
    machine.report(machine.fire())
    machine.now += SECOND
    machine.ok(DisableJob(id="job_a"))
    machine.edit("b", dependencies=["a"])
    assert [status(machine), status(machine, machine.now)] == ["success", "skipped"]


@pytest.mark.parametrize(
    ("level", "trigger", "enabled", "expected"),
    [
        (4, "manual", True, "pending"),
        (3, "manual", True, "failed"),
        (4, "replay", True, "failed"),
        (4, "manual", False, "failed"),
    ],
)
def test_a_manual_run_of_an_enabled_job_reopens_its_failure(
    machine, level, trigger, enabled, expected
):
    machine.level = level
    machine.report(machine.fire(), "failed")
    machine.ok(machine.update(enabled=enabled))
    machine.trigger(trigger=Trigger(trigger))
    assert status(machine) == expected


@pytest.mark.parametrize(
    ("outcome", "fire_us", "expected"),
    [("failed", NOW, "pending"), ("failed", HOUR, "failed"), ("success", NOW, "success")],
)
def test_a_backfill_reopens_only_the_failure_of_its_own_fire_time(
    machine, outcome, fire_us, expected
):
    machine.report(machine.fire(), outcome)
    command = StartBackfill(
        backfill=Backfill(id="bf", job_id="job_a", spans=(), total=1, next_us=fire_us), generation=1
    )
    machine.ok(command)
    machine.lead(BeginBackfill, id="bf", fires=((fire_us, None),))
    assert status(machine) == expected


def test_a_waiting_run_is_rechecked_only_when_its_outcome_has_changed(machine):
    upstream = machine.fire()
    machine.fire("b")
    machine.report(machine.fire())
    assert not machine.view.next_in_line(9)
    machine.report(upstream, "failed")
    assert machine.view.next_in_line(9)
    machine.trigger(
        replay_of=upstream, repeats=first_context(Trigger.SCHEDULE, "job_a", upstream, NOW)
    )
    assert not machine.view.next_in_line(9)


@pytest.mark.parametrize(
    "command",
    [
        StartExecutions(epoch=1, skips=(Skip("job_a", 1, NOW, NOW, 1, DAY, "missed"),)),
        DisableJob(id="job_a"),
    ],
)
def test_a_fire_time_that_will_not_run_ends_the_wait(machine, command):
    run = machine.fire("b")
    machine.ok(command)
    assert machine.view.next_in_line(9) == [machine.runs[run]]
    assert machine.view.dependency_outcome("job_a", NOW).experiment == ""


def test_a_fire_time_that_was_disabled_stays_skipped_unless_it_runs_after_all(machine):
    machine.ok(DisableJob(id="job_a"))
    machine.ok(EnableJob(id="job_a", next_us=NOW))
    assert [work.status for work in machine.state.work.timeline_of("job_a")] == ["skipped"]
    machine.fire()
    assert [work.status for work in machine.state.work.timeline_of("job_a")] == ["pending"]


def test_only_recent_pending_and_awaited_outcomes_are_retained(machine):
    def retained():
        return [(work.fire_us - NOW) // SECOND for work in machine.state.work.timeline_of("job_a")]

    machine.fire("b")
    machine.report(machine.fire())
    machine.fire()
    for _ in range(3):
        machine.report(machine.fire())
    assert retained() == [0, 10, 20, 30, 40]
    machine.edit("b", dependencies=["a"], schedule="@hourly")
    machine.fire()
    assert retained() == [0, 10, 40, 50]


@pytest.mark.parametrize("condition", ["all_success", "any_success"])
def test_a_run_awaits_all_or_one_of_the_open_runs_of_its_dependencies(machine, condition):
    machine.add("c")
    machine.add("d")
    machine.edit("b", dependencies={"depends_on": ["a", "c", "d"], "condition": condition})
    needs_all = condition == "all_success"
    first, run = machine.fire(), machine.fire("b")
    assert "and default/d" in machine.runs[run].waited
    assert awaited_runs(machine.state, machine.runs[run]) == ([[first]] if needs_all else [])
    second = machine.fire("c")
    machine.report(machine.fire("d"), "success" if needs_all else "cancelled")
    assert awaited_runs(machine.state, machine.runs[run]) == []  # until it is rechecked
    machine.quotas({PER_MINUTE: 5})
    machine.start(run)
    assert awaited_runs(machine.state, machine.runs[run]) == (
        [[first], [second]] if needs_all else [[first, second]]
    )
    assert machine.view.begun_this_minute("default") == 0
    assert [
        job.name
        for job in machine.view.replicated.linked_by_dependencies(machine.view.job("job_a"))
    ] == [*"abcd"]


@pytest.mark.parametrize(
    ("outcome", "early_us", "event"),
    [("success", 1, ExecutionQueued), ("success", 0, AttemptBegun), ("failed", 1, ExecutionEnded)],
)
def test_only_a_run_that_can_start_waits_for_its_window(machine, outcome, early_us, event):
    machine.edit("b", dependencies=["a"], window="5s")
    run = machine.fire("b")
    machine.report(machine.fire(), outcome)
    machine.now = machine.runs[run].planned_us - early_us
    machine.start(run)
    assert [*map(type, machine.events())] == [event]

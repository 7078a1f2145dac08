"""Tests for the timestamps that move when the log time is set back by an hour."""

import pytest

from engine.model.kinds.namespace import PER_MINUTE
from engine.model.runs.execution import Lease
from engine.state.messages.targets import SwitchTarget
from engine.state.messages.time import AimJobs, NextFireTime, SetTimeBack
from tests.engine.state.machine import HOUR, MINUTE, NOW
from tests.kit.jobs import DAY, SECOND

BACK = NOW - HOUR


def set_back(machine):
    machine.now -= HOUR
    machine.lead(SetTimeBack, to_us=machine.now)


def test_runs_leases_workers_and_jobs_move_with_the_time(machine):
    machine.add()
    machine.join()
    key = machine.start(machine.trigger())
    machine.report(key, lease=Lease(until_us=NOW + MINUTE))
    set_back(machine)
    run, job = machine.runs[key], machine.view.job("job_a")
    assert {
        run.scheduled_us,
        run.lease.heard_us,
        job.created_at,
        job.updated_at,
        machine.view.worker("w1").heard_us,
    } == {BACK}
    assert (run.lease.until_us, run.lease.ask_us) == (BACK + MINUTE, 0)


def test_what_happened_up_to_the_correct_time_stays(machine):
    machine.add()
    machine.report(machine.start(machine.trigger()), lease=Lease())
    machine.pause(NOW, DAY)
    machine.ok(SwitchTarget(target="host", is_open=True, reason="", until_us=DAY))
    before = machine.view.open_executions(), machine.view.pauses()[0], machine.view.circuits()
    machine.now += HOUR
    machine.pause(NOW)
    set_back(machine)
    assert (
        machine.view.open_executions(),
        machine.view.pauses()[0],
        machine.view.circuits(),
    ) == before
    assert (machine.view.pauses()[1].from_us, machine.state.unaimed) == (NOW, {})


@pytest.mark.parametrize(
    ("reported", "recorded"),
    [((NOW - 5, NOW), (BACK - 5, BACK)), ((0, NOW), (0, BACK)), ((1, 2), (1, 2))],
)
def test_a_result_from_the_wrong_time_keeps_its_duration(machine, reported, recorded):
    machine.add()
    run = machine.fire()
    set_back(machine)
    machine.report(run, started_us=reported[0], finished_us=reported[1])
    result = machine.end(run).result
    assert (result.started_us, result.finished_us) == recorded


def test_dependent_runs_wait_until_all_jobs_are_rescheduled(machine):
    machine.add()
    machine.add("b", BACK, dependencies=["a"])
    set_back(machine)
    run = machine.fire("b")
    assert machine.runs[run].after == ("job_a",)
    machine.lead(AimJobs, left=1, done=1, aims=(NextFireTime("job_a", None, ()),))
    assert (machine.view.clock, machine.view.next_us("job_a")) == (machine.index, None)
    assert machine.view.next_in_line(9) == [machine.runs[run]]


def test_fire_times_that_ran_early_are_remembered_until_they_have_passed(machine):
    aims = tuple(
        NextFireTime(machine.add(name).id, NOW, ((NOW + 1, NOW + 20 * SECOND),)) for name in "ab"
    )
    machine.lead(AimJobs, left=0, done=0, aims=aims)
    machine.edit("a", description="same schedule")
    machine.edit("b", schedule="@hourly")
    machine.fire("b")
    machine.fire()
    assert [*machine.state.ran] == ["job_a"]
    machine.fire()
    assert machine.state.ran == {}


def test_a_correction_resets_the_quotas_and_suspends_expiry(machine):
    machine.quotas({PER_MINUTE: 1})
    machine.add()
    machine.fire()
    set_back(machine)
    assert (machine.view.begun_this_minute("default"), machine.state.expiry_cutoff(SECOND)) == (
        0,
        0,
    )

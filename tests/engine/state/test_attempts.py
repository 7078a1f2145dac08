"""Tests for how results, lost attempts and cancellations end or retry a run."""

import pytest

from engine.model.circuit import Circuit
from engine.model.runs.execution import Lease
from engine.state.messages.executions import (
    AttemptEnded,
    Begin,
    CancelExecution,
    ExecutionEnded,
    Fire,
    LoseAttempts,
    LostAttempt,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
)
from engine.state.messages.jobs import DisableJob
from engine.state.messages.targets import (
    GiveUpRuns,
    PutOff,
    PutOffAttempts,
    RecordTargets,
    SwitchTarget,
)
from engine.state.messages.workers import AttemptLeased, AttemptOutput, ReportAttempts
from tests.engine.state.machine import MINUTE, NOW, ON_NODE, ONCE, Machine
from tests.kit.jobs import DAY, SECOND

POLLED = Lease(status_url="http://h/")


def test_stale_results_losses_and_starts_change_nothing(machine):
    machine.add()
    run = machine.fire()
    machine.report(run, "failed")
    for attempt in (2, 1):  # first not yet running, then replaced by the running attempt
        results = (machine.result(run, attempt=attempt),)
        for command in (
            RecordExecutions(results=results),
            ReportAttempts(results=results),
            LoseAttempts(epoch=1, attempts=(LostAttempt(run, attempt), LostAttempt("gone", 1))),
            StartExecutions(
                epoch=1,
                begins=(Begin(run, 3 - attempt), Begin("gone", 1)),
                fires=(Fire("gone", 1, NOW, None),),
            ),
            RecoverExecutions(epoch=1),
        ):
            machine.ok(command)
            assert machine.events() == []
        machine.now += SECOND
        machine.start(run)
    assert machine.lead(LoseAttempts, attempts=(LostAttempt(run, 2),)) == 1
    assert machine.events()[0].result.error == "the dispatcher on n1 was lost"
    assert machine.runs[run].started_us == NOW


@pytest.mark.parametrize(
    ("level", "lease", "result", "is_doubtful"),
    [
        (3, None, {}, True),
        (3, None, {"reached": False}, False),
        (3, None, {"status_code": 504}, False),
        (4, None, {"status_code": 504}, True),
        (4, None, {"reached": False}, False),
        (4, Lease(), {"reached": False}, False),
        (4, POLLED, {"reached": False}, True),
        (4, POLLED, {"reached": False, "status_code": 500}, False),
    ],
)
def test_an_at_most_once_run_is_retried_only_if_it_had_no_effect(level, lease, result, is_doubtful):
    machine = Machine(level)
    machine.add(guarantee="at_most_once")
    run = machine.fire()
    if lease:
        machine.report(run, lease=lease)
    machine.report(run, "failed", **result)
    assert (run not in machine.runs) == is_doubtful


@pytest.mark.parametrize(
    ("guarantee", "status_code", "asks"),
    [("effect_once", 0, True), ("effect_once", 500, False), ("at_least_once", 0, False)],
)
def test_only_an_effect_once_run_in_doubt_queries_its_target_first(
    machine, guarantee, status_code, asks
):
    machine.add(guarantee=guarantee, webhook={"url": "http://h/", "status_url": "/{execution_id}"})
    run = machine.fire()
    machine.report(run, "failed", status_code=status_code)
    assert machine.runs[run].asks_first == asks


@pytest.mark.parametrize(
    ("level", "expects", "stored"), [(3, True, False), (4, True, True), (4, False, False)]
)
def test_a_leased_attempt_keeps_its_start_time(level, expects, stored):
    machine = Machine(level)
    machine.add()
    run = machine.fire()
    machine.report(run, lease=Lease(expects_state=expects))
    assert machine.runs[run].lease.expects_state == stored
    machine.now += MINUTE
    machine.report(run)
    assert machine.end(run).result.started_us == NOW


def test_level_2_has_no_leases():
    machine = Machine(2)
    machine.add()
    machine.report(machine.fire(), lease=Lease())
    assert not machine.runs


@pytest.mark.parametrize("command", [RecordExecutions, ReportAttempts])
@pytest.mark.parametrize(("level", "failures"), [(3, 1), (4, 0)])
def test_a_reported_loss_is_no_failure_from_level_4_on(command, level, failures):
    machine = Machine(level)
    machine.add()
    run = machine.fire()
    machine.ok(command(results=(machine.result(run, "lost", response="partial"),)))
    assert (machine.runs[run].failures, machine.events()[0].result.response) == (
        failures,
        "partial",
    )


def test_a_run_survives_ten_lost_attempts_besides_its_failures(machine):
    machine.add()
    run = machine.fire()
    for outcome in ("failed", *["lost"] * 10):
        machine.report(run, outcome)
        machine.start(run)
    machine.report(run, "lost")
    assert machine.end(run).status == "unknown"


@pytest.mark.parametrize("level", [2, 3])
def test_disabling_a_job_ends_the_retries_of_scheduled_runs_from_level_3_on(level):
    machine = Machine(level)
    machine.add()
    waiting, running, manual = machine.fire(), machine.fire(), machine.start(machine.trigger())
    machine.report(waiting, "failed")
    machine.ok(DisableJob(id="job_a"))
    machine.report(running, "failed")
    machine.report(manual, "failed")
    assert [*machine.runs] == ([manual] if level == 3 else [waiting, running, manual])


@pytest.mark.parametrize(("level", "version"), [(2, 1), (3, 2)])
def test_a_retry_uses_the_current_version_from_level_3_on(level, version):
    machine = Machine(level)
    machine.add()
    run = machine.fire()
    machine.edit(description="new")
    assert bool(machine.state.former) == (level == 3)
    machine.take_over()
    machine.lead(RecoverExecutions)
    assert (machine.events()[0].result.trace == "[]") == (level == 2)
    assert machine.runs[machine.start(run)].job_version == version


@pytest.mark.parametrize(
    ("level", "events"),
    [(2, [ExecutionEnded]), (3, [AttemptEnded, ExecutionEnded]), (4, [AttemptLeased])],
)
def test_cancelling_a_command_follows_the_rules_of_its_level(level, events):
    machine = Machine(level)
    machine.add(**ON_NODE)
    machine.ok(CancelExecution(id=machine.trigger()))
    assert not machine.runs
    machine.ok(CancelExecution(id=machine.fire()))
    assert [*map(type, machine.events())] == events


@pytest.mark.parametrize(("reason", "stored"), [("", "cancelled"), ("too slow", "too slow")])
def test_a_stopped_command_ends_with_the_reason(machine, reason, stored):
    machine.add(**ON_NODE)
    run = machine.fire()
    machine.ok(CancelExecution(id=run, reason=reason))
    machine.report(run)
    assert [event.result.error for event in machine.events()] == [stored] * 2


@pytest.mark.parametrize(("level", "recovered"), [(3, 1), (4, 0)])
def test_a_new_leader_leaves_commands_and_pending_runs_alone(level, recovered):
    machine = Machine(level)
    machine.add(**ON_NODE)
    machine.fire()
    machine.trigger()
    machine.take_over()
    assert machine.lead(RecoverExecutions) == recovered


def test_a_job_is_failing_from_a_failure_until_a_success(machine):
    job = machine.add(**ONCE)
    assert not machine.view.failing_jobs(machine.now)
    for outcome, failures in (
        ("success", 0),
        ("failed", 1),
        ("cancelled", 1),
        ("success", 0),
        ("failed", 1),
        ("failed", 2),
    ):
        machine.report(machine.fire(), outcome, error="broke")
        last = machine.view.last_run(job.id)
        assert last.real.failures == failures
        assert machine.view.health(job, machine.now).is_failing == bool(failures)
    assert machine.events()[-1].reason == "its attempt failed, the last with: broke"
    machine.ok(DisableJob(id=job.id))
    assert not machine.view.failing_jobs(machine.now)


@pytest.mark.parametrize(
    ("level", "attempt", "is_leased", "by", "status"),
    [
        (4, 1, False, "", "skipped"),
        (3, 1, False, "", "failed"),
        (3, 1, False, "ann", "skipped"),
        (4, 2, False, "ann", "failed"),
        (4, 1, True, "", "failed"),
    ],
)
def test_giving_up_on_a_target_skips_only_runs_that_were_never_sent(
    level, attempt, is_leased, by, status
):
    machine = Machine(level)
    machine.add()
    machine.lead(RecordTargets, opened=(Circuit(target="host", is_open=True, reason="", by=by),))
    run = machine.fire()
    if attempt == 2:
        machine.report(run, "failed")
        machine.start(run)
    if is_leased:
        machine.report(run, lease=POLLED)
    assert [machine.put_off(run), machine.put_off(run)] == [1, 0]
    assert bool(machine.runs[run].started_us) == (is_leased or attempt == 2)
    assert not machine.runs[run].has_yielded
    machine.now += MINUTE
    assert machine.lead(GiveUpRuns, executions=(run, run)) == 1
    assert machine.end(run).status == status
    assert machine.lead(PutOffAttempts, attempts=(PutOff(run, 1, NOW, "host", "", 0),)) == 0


def test_a_lease_keeps_the_output_that_was_reported_before_it(machine):
    machine.add()
    run = machine.fire()
    machine.ok(ReportAttempts(said=(AttemptOutput(run, 1, "half"),)))
    machine.report(run, lease=POLLED)
    assert machine.runs[run].said == "half"


def test_a_manually_closed_circuit_does_not_excuse_a_run_that_was_not_sent():
    machine = Machine(3)
    machine.add()
    machine.ok(SwitchTarget(target="host", is_open=False, reason="", until_us=DAY))
    run = machine.fire()
    machine.report(run, lease=POLLED)
    machine.put_off(run)
    machine.now += MINUTE
    machine.lead(GiveUpRuns, executions=(run,))
    assert (machine.end(run).status, machine.end(run).execution.started_us) == ("failed", 0)

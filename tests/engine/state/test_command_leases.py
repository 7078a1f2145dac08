"""A command's attempt stays open, with its permits, until its processes have ended."""

import pytest
from msgspec import structs

from engine.model.runs.execution import Lease, Status
from engine.state.messages.executions import (
    CancelExecution,
    Fire,
    LostAttempt,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.messages.workers import EndLeases, NoteWorkers, ReportAttempts
from engine.state.node_leases import TAKEOVER_US
from engine.state.worker_registry import SILENCE_US
from tests.kit.engine.executions import expire, last_status, starts
from tests.kit.engine.workers import claim, command, fire, join, lead, result, waiting
from tests.kit.jobs import SECOND, Log, new_job


def running(grace_period="3s", **fields):
    """Return a log in which the command run `old` holds a mutex that job_b also needs."""
    log = Log()
    log.ok(ApplyResources(save=(Draft(kind="semaphore", namespace="default", name="m", body={}),)))
    dispatch = {"type": "command", "command": {"run": "true", "grace_period": grace_period}}
    job = new_job("a", webhook=None, dispatch=dispatch, semaphores=["m"], **fields)
    log.with_jobs(job, new_job("b", semaphores=["m"]))
    lead(log)
    log.ok(TriggerJob(job_id="job_a", execution_id="old"))
    assert starts(log, "old")
    return log


def change_leader(log):
    log.ok(RecoverExecutions(epoch=lead(log, "n2")))


def renew(log):
    renewal = structs.replace(result("old"), lease=Lease(silence_us=TAKEOVER_US))
    log.ok(RecordExecutions(results=(renewal,)))


@pytest.mark.parametrize("outcome", ["success", "failed", "lost", None])
def test_a_cancelled_command_keeps_its_mutex_until_it_has_ended(outcome):
    log = running()
    log.ok(TriggerJob(job_id="job_b", execution_id="next"))
    log.ok(CancelExecution(id="old"))
    renew(log)
    change_leader(log)
    assert not starts(log, "next")
    if outcome:
        log.ok(RecordExecutions(results=(result("old", outcome),)))
    else:
        expire(log)
    assert last_status(log) is Status.CANCELLED
    assert starts(log, "next")


@pytest.mark.parametrize("is_scheduled", [True, False])
def test_a_replacing_run_waits_for_the_command_on_any_worker(is_scheduled):
    log, epoch = waiting(command(concurrency="replace"))
    old = fire(log, epoch)
    join(log)
    join(log, "w2")
    assert claim(log) == [old]
    if is_scheduled:
        log.now = 20 * SECOND
        log.ok(StartExecutions(epoch=epoch, fires=(Fire("job_a", 1, log.now, 30 * SECOND),)))
    else:
        log.ok(TriggerJob(job_id="job_a", execution_id="new"))
    new = list(log.state.executions)[-1]
    starts(log, new)
    assert claim(log, "w2") == []
    log.ok(ReportAttempts(worker="w1", results=(result(old, "failed"),)))
    assert last_status(log) is Status.CANCELLED
    starts(log, new)
    assert claim(log, "w2") == [new]


def test_a_cancelled_command_stays_open_until_a_cut_off_worker_has_terminated_it():
    log, epoch = waiting(command())
    run = fire(log, epoch)
    join(log)
    claim(log)
    log.ok(CancelExecution(id=run))
    log.now += SILENCE_US - SECOND
    log.ok(EndLeases(attempts=(LostAttempt(run, 1),)))
    assert run in log.state.executions
    log.now += 2 * SECOND
    log.ok(EndLeases(attempts=(LostAttempt(run, 1),)))
    assert last_status(log) is Status.CANCELLED


def test_a_command_whose_worker_lease_expired_does_not_use_up_an_attempt():
    log, epoch = waiting(command(retry_policy={"max_attempts": 1}))
    run = fire(log, epoch)
    join(log)
    claim(log)
    log.ok(ReportAttempts(worker="w1", results=(result(run, "lost"),)))
    retry = log.state.executions[run]
    assert (retry.attempt, retry.failures) == (2, 0)


def test_a_job_can_be_deleted_while_its_command_is_being_stopped():
    log = running()
    log.ok(CancelExecution(id="old"))
    log.ok(DeleteJob(id="job_a"))
    assert (log.state.executions, log.state.shares.holders) == ({}, {})


def test_a_former_leader_can_finish_its_command_while_it_renews_the_lease():
    log = running()
    change_leader(log)
    for _ in range(3):
        log.now += TAKEOVER_US
        log.ok(EndLeases(attempts=(LostAttempt("old", 1),)))
        renew(log)
    log.ok(RecordExecutions(results=(result("old"),)))
    assert last_status(log) is Status.SUCCESS


@pytest.mark.parametrize("is_reported", [True, False])
def test_a_lost_command_is_repeated_without_using_up_an_attempt(is_reported):
    log = running(retry_policy={"max_attempts": 1})
    change_leader(log)
    assert log.state.executions["old"].attempt == 1
    if is_reported:
        log.ok(RecordExecutions(results=(result("old", "lost"),)))
    else:
        expire(log)
    retry = log.state.executions["old"]
    assert (retry.attempt, retry.failures, retry.lease) == (2, 0, None)
    assert starts(log, "old")


def test_an_at_most_once_command_keeps_its_mutex_until_its_lease_expires():
    log = running(guarantee="at_most_once")
    log.ok(TriggerJob(job_id="job_b", execution_id="next"))
    change_leader(log)
    assert not starts(log, "next")
    expire(log)
    assert last_status(log) is Status.UNKNOWN
    assert starts(log, "next")


@pytest.mark.parametrize("is_cancelled", [True, False])
def test_a_command_keeps_its_mutex_during_its_grace_period(is_cancelled):
    log = running(grace_period="63s")
    log.ok(TriggerJob(job_id="job_b", execution_id="next"))
    if is_cancelled:
        log.ok(CancelExecution(id="old"))
    else:
        change_leader(log)
    before = log.state.executions["old"]
    log.now += 59 * SECOND
    expire(log)
    assert log.state.executions["old"] == before
    assert not starts(log, "next")
    expire(log)
    assert log.state.executions.get("old") != before


def test_another_worker_takes_over_only_after_the_grace_period():
    options = {"run": "true", "labels": {"host": "db1"}, "grace_period": "63s"}
    job = new_job("a", webhook=None, timeout="1s", dispatch={"type": "command", "command": options})
    log, epoch = waiting(job)
    run = fire(log, epoch)
    join(log)
    join(log, "w2")
    claim(log)
    for wait_us, attempt in ((SILENCE_US + 59 * SECOND, 1), (2 * SECOND, 2)):
        log.now += wait_us
        log.ok(NoteWorkers(heard=("w2",)))
        log.ok(EndLeases(workers=("w1",), attempts=(LostAttempt(run, 1),)))
        assert log.state.executions[run].attempt == attempt

"""Tests for circuit breakers in the state machine, and runs that wait for a target."""

from __future__ import annotations

import pytest
from msgspec import structs

from engine.model.circuit import Circuit
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status
from engine.state.long_waits import long_waits
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions, TriggerJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.messages.targets import (
    GiveUpRuns,
    PutOff,
    PutOffAttempts,
    RecordTargets,
    SwitchTarget,
)
from engine.state.slots import startable_queued_runs
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.executions import UNTIL, defer_attempt, fire, lead
from tests.kit.jobs import SECOND, Log, new_job


def test_a_run_that_was_not_sent_gives_its_semaphore_to_others() -> None:
    log = Log()
    draft = Draft(kind="semaphore", namespace="default", name="db", body={})
    log.ok(ApplyResources(save=(draft,)))
    log.with_jobs(*(new_job(name, semaphores=["db"]) for name in ("a", "b")))
    epoch = lead(log)
    log.now = 10 * SECOND
    (first,) = fire(log, epoch, job="job_a")
    assert defer_attempt(log, epoch, first) == 1
    waits = log.state.executions[first]
    assert (waits.status, waits.awaits, waits.started_us) == ("pending", "api:80", 0)
    (second,) = fire(log, epoch, job="job_b")
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(first, 1),)))
    queued = log.state.executions[first]
    assert (queued.awaits, queued.waited) == ("", "the semaphore default/db")
    assert log.state.executions[second].status is Status.RUNNING
    restored = decode_state(encode_state(log.state))
    assert restored.executions == log.state.executions


def end_attempt(log, key, outcome):
    attempt = log.state.executions[key].attempt
    times = {"started_us": log.now, "finished_us": log.now}
    result = AttemptResult(execution_id=key, attempt=attempt, outcome=outcome, **times)
    log.ok(RecordExecutions(results=(result,)))


def held_retry(limit, outcome):
    """Return a log in which the retry `exe_a` waits for its target.

    `exe_b` waits for the semaphore or quota that `exe_a` also needs.
    """
    log = Log()
    if limit == "semaphore":
        draft, fields = Draft(kind=limit, namespace="default", name="db", body={}), ["db"]
    else:
        quota = {"quotas": {"max_concurrent_jobs": 1}}
        draft, fields = Draft(kind="namespace", namespace="", name="default", body=quota), []
    log.ok(ApplyResources(save=(draft,)))
    log.with_jobs(*(new_job(name, semaphores=fields) for name in "ab"))
    epoch, log.now = lead(log), 10 * SECOND
    for name in "ab":
        log.ok(TriggerJob(job_id=f"job_{name}", execution_id=f"exe_{name}"))
        log.ok(StartExecutions(epoch=epoch, begins=(Begin(f"exe_{name}", 1),)))
    end_attempt(log, "exe_a", outcome)
    log.now += 60 * SECOND
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_a", 2),)))
    assert not startable_queued_runs(log.state, 9)
    assert defer_attempt(log, epoch, "exe_a", attempt=2) == 1
    return log, epoch


@pytest.mark.parametrize("limit", ["semaphore", "quota"])
def test_a_held_retry_lets_other_jobs_run_and_then_waits_for_its_turn(limit):
    log, epoch = held_retry(limit, AttemptOutcome.FAILED)
    runs = log.state.executions
    started_us = runs["exe_a"].started_us
    assert [run.id for run in startable_queued_runs(log.state, 9)] == ["exe_b"]
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_b", 1), Begin("exe_a", 2))))
    assert (runs["exe_a"].status, runs["exe_b"].status) == ("pending", "running")
    assert [*long_waits(log.state, log.now + 2 * SECOND, SECOND)] == [runs["exe_a"].waits_for]
    assert decode_state(encode_state(log.state)).executions == runs

    end_attempt(log, "exe_b", AttemptOutcome.SUCCESS)
    assert [run.id for run in startable_queued_runs(log.state, 9)] == ["exe_a"]
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_a", 2),)))
    assert (runs["exe_a"].status, runs["exe_a"].started_us) == ("running", started_us)
    assert [*log.state.shares.holders.values()] == [{"exe_a": None}]


def test_possibly_active_run_keeps_its_permit_and_the_alert_explains_why():
    log, _ = held_retry("semaphore", AttemptOutcome.LOST)
    assert not startable_queued_runs(log.state, 9)
    assert long_waits(log.state, log.now, SECOND) == {
        "the semaphore default/db, held by a run that waits for api:80": 1
    }


def test_deferring_requires_the_current_epoch_and_attempt_start_time() -> None:
    log = Log().with_jobs(new_job())
    epoch = lead(log)
    log.now = 10 * SECOND
    (key,) = fire(log, epoch)
    deferral = PutOff(key, 1, 10 * SECOND, "api:80", "", UNTIL)
    assert log.refused(PutOffAttempts(epoch=epoch - 1, attempts=(deferral,))).code == "NO_LEADER"
    assert log.ok(PutOffAttempts(epoch=epoch, attempts=(deferral,))) == 1
    log.now += 1
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(key, 1),)))
    assert log.ok(PutOffAttempts(epoch=epoch, attempts=(deferral,))) == 0, "the same said once more"
    assert log.state.executions[key].status is Status.RUNNING


def test_a_scheduled_run_that_was_never_sent_is_no_failure_of_its_job() -> None:
    log = Log().with_jobs(new_job())
    epoch = lead(log)
    log.now = 10 * SECOND
    (key,) = fire(log, epoch)
    defer_attempt(log, epoch, key)
    assert log.ok(GiveUpRuns(epoch=epoch, executions=(key,))) == 0
    log.now = UNTIL
    assert log.ok(GiveUpRuns(epoch=epoch, executions=(key,))) == 1
    (ended,) = log.committed[-1].events
    assert (ended.status, log.state.last_runs["job_backup"].failures) == ("skipped", 0)
    assert ended.reason == (
        "not sent: it could wait until 1970-01-01T01:00:00Z; waited for api:80 to recover"
    )


def test_a_manual_run_that_was_never_sent_fails_because_no_other_run_replaces_it() -> None:
    log = Log().with_jobs(new_job())
    epoch = lead(log)
    log.ok(TriggerJob(job_id="job_backup", execution_id="exe_1"))
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_1", 1),)))
    defer_attempt(log, epoch, "exe_1")
    log.now = UNTIL
    log.ok(GiveUpRuns(epoch=epoch, executions=("exe_1",)))
    (ended,) = log.committed[-1].events
    assert ended.status == "failed"


def test_probed_circuit_is_half_open_unless_it_was_opened_manually() -> None:
    log = Log()
    epoch = lead(log)
    opened = Circuit(target="api:80", is_open=True, reason="10 of 10 calls failed")
    tried = structs.replace(opened, reason="a probe failed", is_tried=True)
    log.ok(RecordTargets(epoch=epoch, opened=(opened,)))
    since = log.now
    log.now += SECOND
    assert log.ok(RecordTargets(epoch=epoch, opened=(tried,))) == 1
    assert log.ok(RecordTargets(epoch=epoch, opened=(tried,))) == 0
    circuit = decode_state(encode_state(log.state)).circuits["api:80"]
    assert (circuit.state, circuit.since_us, circuit.reason) == ("half-open", since, opened.reason)
    log.ok(SwitchTarget(target="api:80", is_open=True, reason="", until_us=UNTIL))
    log.ok(RecordTargets(epoch=epoch, opened=(tried,)))
    assert log.state.circuits["api:80"].state == "open"


def test_manual_circuit_override_lasts_until_it_expires() -> None:
    log = Log()
    epoch = lead(log)
    log.ok(SwitchTarget(target="api:80", is_open=False, reason="", until_us=UNTIL))
    opened = Circuit(target="api:80", is_open=True, reason="10 of 10 calls failed")
    log.ok(RecordTargets(epoch=epoch, opened=(opened,)))
    log.ok(RecordTargets(epoch=epoch, closed=("api:80",)))
    assert (log.state.circuits["api:80"].by, log.state.circuits["api:80"].is_open) == (
        "alice",
        False,
    )
    log.now = UNTIL
    log.ok(RecordTargets(epoch=epoch, closed=("api:80",)))
    assert not log.state.circuits
    log.ok(RecordTargets(epoch=epoch, opened=(opened,)))
    assert log.state.circuits["api:80"].since_us == UNTIL

"""Tests for quotas and semaphores: limits, queue order and freedom from starvation."""

from __future__ import annotations

import random
from typing import Any

import pytest

from engine.model.runs.execution import AttemptOutcome, Status
from engine.state.messages.executions import (
    AttemptBegun,
    Begin,
    CancelExecution,
    ExecutionAdded,
    ExecutionEnded,
    Fire,
    FiresSkipped,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, DeleteJob, UpdateJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.rules import executions
from engine.state.slots import startable_queued_runs
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import Machine
from tests.kit.engine.executions import lead, namespace, result, semaphore
from tests.kit.jobs import SECOND, Log, new_job, spec

MINUTE = 60 * SECOND


def log_with(*drafts: Draft, jobs: int = 3, **fields: Any) -> Log:
    log = Log()
    log.now = 10 * SECOND
    log.ok(ApplyResources(save=drafts))
    fields = {"concurrency": "allow", **fields}
    return log.with_jobs(*(new_job(f"j{k}", **fields) for k in range(jobs)))


def due(log: Log, epoch: int) -> list[str]:
    """Claim every job's next fire time, and return the runs that start."""
    fires = tuple(
        Fire(job, log.state.jobs[job].generation, fire_us, fire_us + 10 * SECOND)
        for job, fire_us in log.state.next_us.items()
    )
    return list(log.ok(StartExecutions(epoch=epoch, fires=fires)))


def begin_next(log: Log, epoch: int) -> list[str]:
    """Start the queued runs that can get a slot, as the leader does."""
    begins = tuple(Begin(run.id, run.attempt) for run in startable_queued_runs(log.state, 100))
    return list(log.ok(StartExecutions(epoch=epoch, begins=begins))) if begins else []


def end(log: Log, execution: str, outcome: AttemptOutcome = AttemptOutcome.SUCCESS) -> None:
    attempt = log.state.executions[execution].attempt
    log.ok(RecordExecutions(results=(result(execution, outcome, attempt),)))


def waiting(log: Log) -> list[str]:
    return [run.id for run in log.state.executions.values() if run.is_waiting_for_permits]


@pytest.mark.parametrize("bound", [semaphore(permits=2), namespace(max_concurrent_jobs=2)])
def test_runs_without_a_slot_are_queued_and_start_in_order(bound: Draft) -> None:
    log = log_with(bound, jobs=4, semaphores=["db"] if bound.kind == "semaphore" else [])
    epoch = lead(log)
    first = due(log, epoch)
    third, fourth = waiting(log)
    assert len(first) == 2
    assert begin_next(log, epoch) == []
    end(log, first[1])
    assert begin_next(log, epoch) == [third]
    log.ok(CancelExecution(id=first[0]))
    assert begin_next(log, epoch) == [fourth]
    end(log, third)
    (ended,) = [e for e in log.committed[-1].events if isinstance(e, ExecutionEnded)]
    assert ended.reason.startswith("waited for ")
    end(log, fourth)
    assert (log.state.shares.holders, log.state.shares.lines) == ({}, {})


def test_a_job_that_does_not_wait_is_skipped_with_the_reason() -> None:
    log = log_with(semaphore(), jobs=2, semaphores=["db"], on_full="skip")
    assert len(due(log, lead(log))) == 1
    (skip,) = [e for e in log.committed[-1].events if isinstance(e, FiresSkipped)]
    assert skip.reason == "no room: it would have waited for the semaphore default/db"


def test_a_run_keeps_its_permit_between_attempts_and_when_its_node_dies() -> None:
    log = log_with(semaphore(), jobs=2, semaphores=["db"])
    epoch = lead(log)
    (run,) = due(log, epoch)
    end(log, run, AttemptOutcome.FAILED)
    assert log.state.executions[run].status is Status.PENDING
    assert begin_next(log, epoch) == []
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, 2),)))
    later = lead(log, "n2")
    log.ok(RecoverExecutions(epoch=later))
    assert begin_next(log, later) == []
    assert log.ok(StartExecutions(epoch=later, begins=(Begin(run, 3),))) == [run]
    end(log, run)
    assert len(begin_next(log, later)) == 1


def test_new_run_does_not_overtake_queued_runs() -> None:
    log = log_with(semaphore(), jobs=2, semaphores=["db"])
    epoch = lead(log)
    (run,) = due(log, epoch)
    (first,) = waiting(log)
    log.ok(TriggerJob(job_id="job_j0", execution_id="exe_new"))
    end(log, run)
    assert log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_new", 1),))) == []
    assert waiting(log) == [first, "exe_new"]
    assert begin_next(log, epoch) == [first]


def test_run_waiting_for_a_semaphore_holds_no_namespace_slot() -> None:
    log = log_with(semaphore(), namespace(max_concurrent_jobs=2), jobs=3, semaphores=["db"])
    log.with_jobs(new_job("free"))
    assert len(due(log, lead(log))) == 2


def test_runs_over_the_rate_quota_are_deferred_to_later_minutes() -> None:
    log = log_with(namespace(max_executions_per_minute=2), jobs=5)
    epoch = lead(log)
    assert len(due(log, epoch)) == 2
    late = [run.due_us for run in log.state.executions.values() if run.status is Status.PENDING]
    assert late == [MINUTE, MINUTE, 2 * MINUTE]
    log.ok(ApplyResources(save=(namespace(max_executions_per_minute=100),)))
    late = [run.due_us for run in log.state.executions.values() if run.status is Status.PENDING]
    assert late == [MINUTE] * 3
    log.ok(ApplyResources(save=(namespace(),)))
    late = [run.due_us for run in log.state.executions.values() if run.status is Status.PENDING]
    assert late == [log.now] * 3


def test_job_quota_error_reports_the_remaining_quota() -> None:
    log = log_with(namespace(max_jobs=4))
    refused = log.refused(CreateJobs(jobs=(new_job("a"), new_job("b"))))
    assert (refused.code, refused.field) == ("QUOTA_EXCEEDED", "namespace")
    assert "may have 4 jobs and has 3: 1 left" in refused.message
    log.with_jobs(new_job("a"), new_job("b", namespace="other"))
    move = UpdateJob(id="job_b", spec=spec("b"), enabled=False, next_us=None)
    assert log.refused(move).code == "QUOTA_EXCEEDED"


def test_new_quota_counts_runs_that_are_already_running() -> None:
    log = log_with(semaphore(), jobs=3)
    epoch = lead(log)
    running = due(log, epoch)
    log.ok(ApplyResources(save=(namespace(max_concurrent_jobs=2),)))
    log.ok(TriggerJob(job_id="job_j0", execution_id="exe_new"))
    begin = StartExecutions(epoch=epoch, begins=(Begin("exe_new", 1),))
    assert log.ok(begin) == []
    end(log, running[0])
    assert begin_next(log, epoch) == []
    end(log, running[1])
    assert begin_next(log, epoch) == ["exe_new"]


def test_removing_a_semaphore_from_a_job_releases_its_queued_runs() -> None:
    log = log_with(semaphore(), jobs=2, semaphores=["db"])
    epoch = lead(log)
    due(log, epoch)
    (second,) = waiting(log)
    log.ok(UpdateJob(id="job_j1", spec=spec("j1"), enabled=True, next_us=20 * SECOND))
    assert waiting(log) == []
    assert log.ok(StartExecutions(epoch=epoch, begins=(Begin(second, 1),))) == [second]


def test_semaphore_or_namespace_in_use_cannot_be_deleted() -> None:
    log = log_with(semaphore(), namespace(), jobs=1, semaphores=["db"])
    for key in ("semaphore/default/db", "namespace//default"):
        assert log.refused(ApplyResources(delete=(key,))).code == "CONFLICT"
    refused = log.refused(CreateJobs(jobs=(new_job("x", semaphores=["none"]),)))
    assert "there is no semaphore default/none" in refused.message
    log.ok(DeleteJob(id="job_j0"))
    log.ok(ApplyResources(delete=("semaphore/default/db", "namespace//default")))


def test_random_workloads_respect_limits_and_starve_no_run(size) -> None:
    for seed in range(size(quick=10, full=60)):
        rng = random.Random(seed)
        permits = {name: rng.randint(1, 3) for name in "abc"}
        most = rng.randint(1, 4)
        drafts = [semaphore(name, count) for name, count in permits.items()]
        log = Log()
        log.now = SECOND
        log.ok(ApplyResources(save=(*drafts, namespace(max_concurrent_jobs=most))))
        jobs = [
            new_job(f"j{k}", concurrency="allow", semaphores=rng.sample("abc", rng.randint(0, 3)))
            for k in range(6)
        ]
        log.with_jobs(*jobs)
        epoch = lead(log)
        triggered = 0
        for step in range(300):
            if step < 200 and rng.random() < 0.5:
                triggered += 1
                name = f"exe_{triggered}"
                log.ok(TriggerJob(job_id=rng.choice(jobs).id, execution_id=name))
                log.ok(StartExecutions(epoch=epoch, begins=(Begin(name, 1),)))
            running = [k for k, run in log.state.executions.items() if run.started_us]
            if running and rng.random() < 0.6:
                log.ok(CancelExecution(id=rng.choice(running)))
            log.now += 1
            begin_next(log, epoch)
            _assert_within_limits(log, permits, most)
        while log.state.executions:
            running = [k for k, run in log.state.executions.items() if run.started_us]
            assert running, f"seed {seed}: {waiting(log)} wait for ever"
            log.ok(CancelExecution(id=running[0]))
            begin_next(log, epoch)
        assert decode_state(encode_state(log.state)) == log.state


def _assert_within_limits(log: Log, permits: dict[str, int], most: int) -> None:
    runs = [run for run in log.state.executions.values() if run.started_us]
    assert len(runs) <= most
    for name, count in permits.items():
        users = [
            run for run in runs if f"default/{name}" in log.state.jobs[run.job_id].spec.semaphores
        ]
        assert len(users) <= count


def test_queued_claim_records_what_it_waits_for() -> None:
    log = log_with(semaphore(), jobs=2, semaphores=["db"])
    due(log, lead(log))
    (added,) = [e for e in log.committed[-1].events if isinstance(e, ExecutionAdded)]
    assert (added.claimed, added.execution.waited) == (True, "the semaphore default/db")


@pytest.mark.parametrize("on_full", ["wait", "skip"])
@pytest.mark.parametrize("quota", ["max_concurrent_jobs", "max_executions_per_minute"])
def test_the_shortcut_for_a_quota_with_room_equals_the_full_check(monkeypatch, quota, on_full):
    def events():
        machine = Machine()
        machine.quotas({quota: 2})
        machine.add(on_full=on_full)
        first, *_ = (machine.fire() for _ in range(3))
        machine.report(first)
        for _ in range(6):
            machine.fire()
        return machine.history(AttemptBegun), list(encode_state(machine.state))

    with_shortcut = events()
    monkeypatch.setattr(executions, "slots_to_start_at_once", lambda *_: None)
    assert events() == with_shortcut
    assert 2 <= len(with_shortcut[0]) < 9

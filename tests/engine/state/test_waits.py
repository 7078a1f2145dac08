"""Tests that a run waits for one condition at a time and eventually starts, despite edits."""

from __future__ import annotations

import random
from typing import Any

import pytest

from engine.model.jobs.job import JobSpec
from engine.model.runs.execution import AttemptOutcome, Status
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    FiresSkipped,
    RecordExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.messages.targets import GiveUpRuns
from engine.state.messages.workers import ReportAttempts
from engine.state.slots import queue_keys, startable_queued_runs
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.executions import defer_attempt, fire, lead, namespace, result, semaphore
from tests.kit.engine.workers import claim, join
from tests.kit.jobs import SECOND, Log, new_job, spec

MINUTE = 60 * SECOND


def job_spec(name: str, host: str = "", **fields: Any) -> JobSpec:
    """Return a webhook job, or a command job if `host` is given."""
    if host:
        command = {"run": "true", "labels": {"host": host}}
        fields |= {"webhook": None, "dispatch": {"type": "command", "command": command}}
    return spec(name, **{"concurrency": "allow"} | fields)


def edit(log: Log, to: JobSpec) -> None:
    job = f"job_{to.name}"
    log.ok(UpdateJob(id=job, spec=to, enabled=True, next_us=log.state.next_us.get(job)))


def begin(log: Log, run: str) -> list[str]:
    attempt = log.state.executions[run].attempt
    return list(log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin(run, attempt),))))


@pytest.fixture
def log() -> Log:
    log = Log()
    log.now = 10 * SECOND
    log.ok(ApplyResources(save=(semaphore("db"), semaphore("press"))))
    log.with_jobs(*(new_job(name, concurrency="allow") for name in "abc"))
    lead(log)
    return log


def test_run_waiting_for_a_target_moves_to_a_worker_after_an_edit(log: Log) -> None:
    (run,) = fire(log, log.state.epoch, job="job_a")
    defer_attempt(log, log.state.epoch, run)
    edit(log, job_spec("a", "db1"))
    assert begin(log, run) == []
    waits = log.state.executions[run]
    assert (waits.awaits, waits.waits_for) == ("", "a worker with host=db1")
    log.now += MINUTE
    assert log.ok(GiveUpRuns(epoch=log.state.epoch, executions=(run,))) == 0
    join(log)
    assert claim(log) == [run]


def test_run_released_from_a_queue_starts_despite_an_earlier_target_wait(log: Log) -> None:
    edit(log, job_spec("a", semaphores=["db"]))
    edit(log, job_spec("b", semaphores=["db"]))
    (run,) = fire(log, log.state.epoch, job="job_a")
    defer_attempt(log, log.state.epoch, run)
    fire(log, log.state.epoch, job="job_b")
    begin(log, run)
    assert log.state.executions[run].is_waiting_for_permits
    edit(log, job_spec("a"))
    free = log.state.executions[run]
    assert (free.starts_at_due_time, free.due_us <= log.now) == (True, True)
    assert begin(log, run) == [run]


def test_edit_changes_the_permits_of_a_run_waiting_for_a_worker(log: Log) -> None:
    edit(log, job_spec("a", "db1", semaphores=["db"]))
    edit(log, job_spec("b", semaphores=["db"]))
    edit(log, job_spec("c", semaphores=["press"]))
    (holder,) = fire(log, log.state.epoch, job="job_b")
    fire(log, log.state.epoch, job="job_c")
    fire(log, log.state.epoch, job="job_a")
    run = list(log.state.executions)[-1]
    join(log)
    assert claim(log) == []
    log.ok(RecordExecutions(results=(result(holder, AttemptOutcome.SUCCESS),)))
    begin(log, run)
    assert log.state.executions[run].permits == ("semaphore/default/db",)
    edit(log, job_spec("a", "db1", semaphores=["press"]))
    begin(log, run)
    assert claim(log) == []
    assert log.state.executions[run].waits_for == "the semaphore default/press"


def test_run_waiting_for_a_worker_is_not_rate_limited_again(log: Log) -> None:
    log.ok(ApplyResources(save=(namespace(max_executions_per_minute=3),)))
    edit(log, job_spec("a", "db1"))
    fire(log, log.state.epoch, job="job_a")
    (waits,) = log.state.executions.values()
    minutes = dict(log.state.shares.minutes)
    log.ok(ApplyResources(save=(namespace(max_executions_per_minute=4),)))
    assert log.state.executions[waits.id] == waits
    assert log.state.shares.minutes == minutes


def test_skip_reason_names_what_the_previous_run_waits_for(log: Log) -> None:
    log.ok(ApplyResources(save=(namespace(max_executions_per_minute=1),)))
    edit(log, job_spec("a", concurrency="forbid"))
    fire(log, log.state.epoch, job="job_b")
    for second in (10, 20):
        fire(log, log.state.epoch, second * SECOND, job="job_a")
    (skipped,) = log.committed[-1].events
    assert isinstance(skipped, FiresSkipped)
    assert "is still open, and waits for a minute with room" in skipped.reason


# ---- randomized tests ----


def _assert_invariants(log: Log) -> None:
    """Check that each run waits for at most one condition, and is indexed accordingly."""
    runs, shares = log.state.executions, log.state.shares
    for run in runs.values():
        waits = [
            run.is_waiting_for_permits,
            bool(run.wants),
            bool(run.awaits),
            run.starts_at_due_time,
        ]
        assert sum(waits) == (run.status is Status.PENDING), run
    holders = {
        (key, execution.id)
        for execution in runs.values()
        if not execution.is_waiting_for_permits
        for key in execution.permits
    }
    lines = {
        (key, execution.id)
        for execution in runs.values()
        if execution.is_waiting_for_permits
        for key in queue_keys(execution.permits)
    }
    assert holders == {(key, run) for key, having in shares.holders.items() for run in having}
    assert lines == {(key, run) for key, having in shares.lines.items() for run in having}


def _lead(log: Log, *, are_open: bool) -> None:
    """Start the runs whose time, slots or targets are ready, as the leader does."""
    runs = list(log.state.executions.values())
    able = [run for run in runs if run.starts_at_due_time and run.due_us <= log.now]
    able += startable_queued_runs(log.state, 100)
    if not are_open:
        able += [run for run in runs if run.awaits]
    begins = tuple(Begin(run.id, run.attempt) for run in able)
    log.ok(StartExecutions(epoch=log.state.epoch, begins=begins))


def _end(log: Log, run: str, outcome: AttemptOutcome) -> None:
    execution = log.state.executions[run]
    ended = result(run, outcome, execution.attempt)
    if execution.lease:
        log.ok(ReportAttempts(worker=execution.lease.worker, results=(ended,)))
    else:
        log.ok(RecordExecutions(results=(ended,)))


def _apply_random_change(log: Log, rng: random.Random) -> None:
    """Apply a random user action or target failure."""
    runs, name = list(log.state.executions), rng.choice("abc")
    does = rng.randrange(6)
    if does == 0:
        semaphores = rng.sample(["db", "press"], rng.randrange(3))
        edit(log, job_spec(name, rng.choice(["", "db1", "db2"]), semaphores=semaphores))
    elif does == 1:
        bounds = {"max_concurrent_jobs": 2, "max_executions_per_minute": 5}
        quotas = rng.sample(sorted(bounds), rng.randrange(3))
        log.ok(ApplyResources(save=(namespace(**{key: bounds[key] for key in quotas}),)))
    elif does == 2 and runs:
        log.ok(CancelExecution(id=rng.choice(runs)))
    elif does == 3:
        for run in list(log.state.executions.values()):
            if run.status is Status.RUNNING and not run.lease:
                defer_attempt(log, log.state.epoch, run.id, run.attempt)
    else:
        log.ok(TriggerJob(job_id=f"job_{name}", execution_id=f"exe_{log.index}"))


def test_run_has_one_wait_and_eventually_starts_under_random_changes(log: Log) -> None:
    join(log, "w1", "host=db1", "host=db2")
    before, index, now = list(encode_state(log.state)), log.index, log.now
    for seed in range(20):
        rng, log = random.Random(seed), Log()
        log.state, log.index, log.now = decode_state(before), index, now
        for turn in range(1, 400):
            is_calm = turn > 80
            if not is_calm:
                _apply_random_change(log, rng)
            elif not log.state.executions:
                break
            _assert_invariants(log)
            log.now += MINUTE if is_calm else SECOND
            _lead(log, are_open=not is_calm and rng.random() < 0.5)
            if is_calm or rng.random() < 0.3:
                claim(log, turn=turn)
            _assert_invariants(log)
            for run in list(log.state.executions.values()):
                if run.status is Status.RUNNING and (is_calm or rng.random() < 0.3):
                    fails = not is_calm and rng.random() < 0.5
                    _end(log, run.id, AttemptOutcome.FAILED if fails else AttemptOutcome.SUCCESS)
        assert not log.state.executions, f"seed {seed}"

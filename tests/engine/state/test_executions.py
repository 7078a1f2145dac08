"""Tests for runs in the state machine: claims, retries, lost attempts and overlaps."""

from __future__ import annotations

import pytest

from engine.core.ids import execution_id
from engine.model.runs.execution import AttemptOutcome, Status
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    ExecutionEnded,
    Fire,
    FiresSkipped,
    RecordExecutions,
    RecoverExecutions,
    RetryScheduled,
    Skip,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import DeleteJob
from tests.kit.engine.executions import JOB, fire, lead, result
from tests.kit.jobs import SECOND, Log, new_job


def test_a_fire_time_is_claimed_once() -> None:
    log = Log().with_jobs(new_job(concurrency="allow"))
    epoch = lead(log)
    assert fire(log, epoch) == [execution_id(JOB, 1, 10 * SECOND)]
    assert fire(log, epoch) == []
    assert log.state.next_us[JOB] == 20 * SECOND


def test_a_stale_epoch_claims_nothing() -> None:
    log = Log().with_jobs(new_job())
    old = lead(log, "n1")
    lead(log, "n2")
    claim = Fire(JOB, 1, 10 * SECOND, 20 * SECOND)
    assert log.refused(StartExecutions(epoch=old, fires=(claim,))).code == "NO_LEADER"
    assert not log.state.executions


def test_forbid_skips_a_fire_with_a_reason_while_a_run_is_open() -> None:
    log = Log().with_jobs(new_job(concurrency="forbid"))
    epoch = lead(log)
    (first,) = fire(log, epoch)
    assert fire(log, epoch, 20 * SECOND) == []
    (skipped,) = log.committed[-1].events
    assert isinstance(skipped, FiresSkipped)
    assert first in skipped.reason


def test_replace_cancels_the_open_execution_for_the_new_one() -> None:
    log = Log().with_jobs(new_job(concurrency="replace"))
    epoch = lead(log)
    (first,) = fire(log, epoch)
    (second,) = fire(log, epoch, 20 * SECOND)
    ended = log.committed[-1].events[1]
    assert isinstance(ended, ExecutionEnded)
    assert (ended.execution.id, ended.status) == (first, Status.CANCELLED)
    assert list(log.state.executions) == [second]


def test_allow_lets_executions_overlap() -> None:
    log = Log().with_jobs(new_job(concurrency="allow"))
    epoch = lead(log)
    fire(log, epoch)
    fire(log, epoch, 20 * SECOND)
    assert len(log.state.executions) == 2


def test_failed_attempt_is_retried_until_attempts_are_exhausted() -> None:
    log = Log().with_jobs(new_job(retry_policy={"max_attempts": 2}))
    epoch = lead(log)
    (execution,) = fire(log, epoch)
    log.ok(RecordExecutions(results=(result(execution, AttemptOutcome.FAILED),)))
    waiting = log.state.executions[execution]
    assert (waiting.status, waiting.attempt) == (Status.PENDING, 2)
    assert waiting.due_us > 11 * SECOND
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(execution, 2),)))
    log.ok(RecordExecutions(results=(result(execution, AttemptOutcome.FAILED, 2),)))
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert ended.status is Status.FAILED
    assert "HTTP 503" in ended.reason
    assert log.state.last_runs[JOB].failures == 1


def test_stale_result_is_ignored() -> None:
    log = Log().with_jobs(new_job())
    (execution,) = fire(log, lead(log))
    late = RecordExecutions(results=(result(execution, AttemptOutcome.SUCCESS, attempt=7),))
    assert log.ok(late) == 0
    assert log.state.executions[execution].status is Status.RUNNING


def test_new_leader_retries_lost_attempts_under_the_same_run_id() -> None:
    log = Log().with_jobs(new_job(retry_policy={"max_attempts": 1}))
    (execution,) = fire(log, lead(log, "n1"))
    epoch = lead(log, "n2")
    assert log.ok(RecoverExecutions(epoch=epoch)) == 1
    assert isinstance(log.committed[-1].events[-1], RetryScheduled)
    assert log.ok(StartExecutions(epoch=epoch, begins=(Begin(execution, 2),))) == [execution]
    log.ok(RecordExecutions(results=(result(execution, AttemptOutcome.SUCCESS, 2),)))
    assert not log.state.executions


def test_an_execution_whose_dispatchers_keep_dying_ends_as_unknown() -> None:
    log = Log().with_jobs(new_job())
    (execution,) = fire(log, lead(log))
    for attempt in range(2, 20):
        epoch = lead(log)
        log.ok(RecoverExecutions(epoch=epoch))
        if execution not in log.state.executions:
            break
        log.ok(StartExecutions(epoch=epoch, begins=(Begin(execution, attempt),)))
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert ended.status is Status.UNKNOWN


def test_skipping_fire_times_advances_the_job() -> None:
    log = Log().with_jobs(new_job())
    skip = Skip(JOB, 1, 10 * SECOND, 40 * SECOND, 4, 50 * SECOND, "missed")
    log.ok(StartExecutions(epoch=lead(log), skips=(skip,)))
    assert log.state.next_us[JOB] == 50 * SECOND
    assert log.state.last_runs[JOB].status == "skipped"


@pytest.mark.parametrize(("policy", "refused"), [("forbid", True), ("allow", False)])
def test_a_manual_run_respects_the_concurrency_policy(policy: str, refused: bool) -> None:
    log = Log().with_jobs(new_job(concurrency=policy))
    fire(log, lead(log))
    manual = TriggerJob(job_id=JOB, execution_id="exe_manual")
    if refused:
        assert log.refused(manual).code == "CONFLICT"
    else:
        assert log.ok(manual) == "exe_manual"


def test_deleting_a_job_cancels_its_open_runs() -> None:
    log = Log().with_jobs(new_job())
    fire(log, lead(log))
    log.ok(DeleteJob(id=JOB))
    assert not log.state.executions
    assert not log.state.jobs
    assert not log.state.next_us


def test_cancelling_twice_is_a_conflict() -> None:
    log = Log().with_jobs(new_job())
    (execution,) = fire(log, lead(log))
    log.ok(CancelExecution(id=execution))
    assert log.refused(CancelExecution(id=execution)).code == "CONFLICT"

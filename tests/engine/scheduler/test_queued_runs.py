"""Tests for how the leader starts the runs of a job with `concurrency: queue`."""

from __future__ import annotations

import threading
from typing import Any

from engine.core import limits
from engine.guard.namespace_set import NamespaceSet
from engine.model.runs.execution import Status
from engine.scheduler.queue import DueQueue
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    FiresSkipped,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.view import View
from tests.kit.engine.dependencies import HOUR, T, end, fire
from tests.kit.engine.executions import lead, semaphore
from tests.kit.jobs import Log, new_job, spec


class Leader:
    """Simulated leader that starts the runs that its due queue returns."""

    def __init__(self, **fields: Any):
        self.log = Log()
        self.log.ok(ApplyResources(save=(semaphore("db", 2),)))
        self.log.with_jobs(new_job("a", T, concurrency="queue", **fields))
        lead(self.log)
        self.take_over()

    def take_over(self) -> None:
        self.due = DueQueue(View(self.log.state, threading.Lock()))
        self.due.rebuild()
        self.log.committed.clear()

    def fire(self, times: int) -> list[str]:
        """Claim the next fire times, and return all open runs."""
        for _ in range(times):
            self.log.now = self.log.state.next_us["job_a"]
            fire(self.log, "a", at=self.log.now)
        return list(self.log.state.open_by_job["job_a"])

    def running(self) -> list[str]:
        log = self.log
        while log.committed:
            self.due.on_committed(log.committed.pop(0))
            if due := self.due.pop_starts(log.now, 1000):
                begins = tuple(Begin(key, 1) for key in due)
                log.ok(StartExecutions(epoch=log.state.epoch, begins=begins))
        return [key for key, run in log.state.executions.items() if run.status is Status.RUNNING]


def test_scheduled_and_manual_runs_start_in_order_one_at_a_time() -> None:
    leader = Leader()
    leader.fire(2)
    leader.log.ok(TriggerJob(job_id="job_a", execution_id="exe_hand"))
    runs = leader.fire(1)
    assert len(runs) == 4
    assert leader.running() == runs[:1]
    assert leader.log.state.executions["exe_hand"].waits_for == "an earlier run of the job"
    for run in runs:
        assert leader.running() == [run]
        end(leader.log, run)


def test_the_queue_survives_a_new_leader_and_a_cancelled_run() -> None:
    leader = Leader()
    first, second, third = leader.fire(3)
    leader.take_over()
    leader.log.ok(CancelExecution(id=second))
    assert leader.running() == [first]
    end(leader.log, first)
    assert leader.running() == [third]


def test_a_full_queue_skips_fire_times_and_refuses_manual_runs() -> None:
    leader = Leader()
    assert len(leader.fire(limits.QUEUED_RUNS.maximum + 2)) == limits.QUEUED_RUNS.maximum + 1
    (skipped,) = leader.log.committed[-1].events
    assert isinstance(skipped, FiresSkipped)
    assert "the queue is full" in skipped.reason
    refused = leader.log.refused(TriggerJob(job_id="job_a", execution_id="exe_hand"))
    assert "queue is full" in refused.message


def test_queued_runs_do_not_keep_other_jobs_from_a_semaphore() -> None:
    leader = Leader(semaphores=["db"])
    first, *_ = leader.fire(3)
    leader.log.with_jobs(new_job("b", T + 9 * HOUR, semaphores=["db"]))
    leader.log.ok(TriggerJob(job_id="job_b", execution_id="exe_b"))
    assert leader.running() == [first, "exe_b"]


def test_only_allow_releases_runs_that_are_already_queued() -> None:
    leader = Leader()
    runs = leader.fire(3)
    for policy, expected in (("forbid", runs[:1]), ("allow", runs)):
        edited = spec("a", concurrency=policy)
        leader.log.ok(UpdateJob(id="job_a", spec=edited, enabled=True, next_us=T + 9 * HOUR))
        assert leader.running() == expected


def test_a_long_wait_in_the_queue_is_reported_when_nothing_else_waits():
    leader = Leader()
    leader.fire(2)
    view = View(leader.log.state, threading.Lock())
    assert view.long_waits(leader.log.now + 2 * HOUR, HOUR) == {
        "another run of default/a to end": 1
    }
    assert not view.long_waits(leader.log.now + 2 * HOUR, HOUR, NamespaceSet(frozenset({"other"})))

"""Tests for backlogs: missed fire times that run in sequence because none may overlap."""

from __future__ import annotations

import threading

import pytest

from engine.core.ids import Instant
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.scheduler.backlog import Backlog, backlog_after_run
from engine.scheduler.planner import PAUSED_STRETCH_US, Plan, plan
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    ExecutionEnded,
    FiresSkipped,
    RecoverExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.pauses import PauseJobs
from engine.state.view import View
from tests.kit.engine.executions import lead
from tests.kit.jobs import SECOND, Log, new_job

JOB = "job_backup"


class Leader:
    """Simulated leader that plans and runs one job. Each run takes `run_us`."""

    def __init__(self, run_us: int = SECOND, **fields: object):
        job_fields = {"schedule": "*/10 * * * * *", "missed_run_policy": "execute_all", **fields}
        self.log = Log().with_jobs(new_job(**job_fields))  # type: ignore[arg-type]
        lead(self.log)
        self.lines: dict[str, Backlog] = {}
        self.since = 0
        self.run_us = run_us
        self.starts: list[tuple[int, int]] = []
        """Start time and fire time of each run, in seconds."""

    def plan(self, now: Instant) -> Plan:
        self.log.now = now
        planned = plan(
            View(self.log.state, threading.Lock()),
            epoch=self.log.state.epoch,
            now=now,
            log_now=now,
            since=self.since,
            jobs=[JOB],
            executions=[],
            lines=self.lines,
        )
        for job, line in planned.lines.items():
            self.lines.pop(job, None)
            if line is not None:
                self.lines[job] = line
        return planned

    def take_over(self, now: Instant) -> None:
        """Become leader at `now`, after a period without a leader."""
        self.since, self.log.now = now, now
        self.lines.clear()
        lead(self.log)

    def work(self, start: Instant, end: Instant) -> None:
        """Simulate the leader, which plans when a fire time is due and when a run ends."""
        ends: Instant | None = None
        for now in range(start, end, SECOND // 2):
            if ends is not None and ends <= now:
                self.log.now, ends = now, None
                event = self.log.do(CancelExecution(id=next(iter(self.log.state.executions))))
                ended = event.events[-1]
                assert isinstance(ended, ExecutionEnded)
                if self.lines:
                    self.lines[JOB] = backlog_after_run(self.lines[JOB], ended.execution, now)
            for _ in range(3):  # also plan the fire time after a skip, which finds its job busy
                self.log.ok(self.plan(now).command)
            if ends is None and self.log.state.executions:
                (run,) = self.log.state.executions.values()
                ends = now + self.run_us
                self.starts.append((now // SECOND, run.scheduled_us // SECOND))

    @property
    def skipped(self) -> list[tuple[int, str]]:
        events = [event for entry in self.log.committed for event in entry.events]
        return [
            (event.first_us // SECOND, event.reason)
            for event in events
            if isinstance(event, FiresSkipped)
        ]


@pytest.mark.parametrize("policy", ["forbid", "replace"])
def test_missed_fire_times_run_in_sequence(policy: str) -> None:
    """A node was down for 45 s."""
    leader = Leader(concurrency=policy)
    leader.take_over(55 * SECOND)
    leader.work(55 * SECOND, 75 * SECOND)
    assert leader.starts == [(55, 10), (56, 20), (57, 30), (58, 40), (59, 50), (60, 60), (70, 70)]
    assert leader.skipped == []


def test_fire_times_due_during_catch_up_join_the_backlog() -> None:
    leader = Leader(run_us=6 * SECOND)
    leader.take_over(55 * SECOND)
    leader.work(55 * SECOND, 140 * SECOND)
    assert [fire for _, fire in leader.starts] == list(range(10, 140, 10))
    assert leader.starts[-1] == (130, 130), "it is on time again"
    assert leader.skipped == []


def test_job_slower_than_its_period_does_not_stay_late_forever() -> None:
    """The job runs the missed fire times, then those it would run without an outage."""
    leader = Leader(run_us=15 * SECOND)
    leader.take_over(55 * SECOND)
    leader.work(55 * SECOND, 500 * SECOND)
    assert [fire for _, fire in leader.starts[:5]] == [10, 20, 30, 40, 50]
    late = [started - fire for started, fire in leader.starts]
    assert max(late) < 75
    assert late[-1] == 0
    assert all(reason.startswith("concurrency") for _, reason in leader.skipped)


def test_job_catches_up_again_after_a_second_delay() -> None:
    """The machine is suspended twice, and stays leader throughout."""
    leader = Leader()
    leader.work(25 * SECOND, 29 * SECOND)
    leader.work(75 * SECOND, 95 * SECOND)
    assert [fire for _, fire in leader.starts] == list(range(10, 100, 10))
    assert leader.skipped == []


def test_new_leader_continues_the_backlog() -> None:
    leader = Leader()
    leader.take_over(55 * SECOND)
    leader.work(55 * SECOND, 57 * SECOND)
    leader.log.ok(CancelExecution(id=next(iter(leader.log.state.executions))))
    leader.take_over(80 * SECOND)
    leader.work(80 * SECOND, 95 * SECOND)
    assert [fire for _, fire in leader.starts] == list(range(10, 100, 10))
    assert leader.skipped == []


def test_outage_does_not_count_towards_the_interrupted_runs_duration() -> None:
    leader = Leader()
    leader.work(10 * SECOND, 11 * SECOND)
    (run,) = leader.log.state.executions
    leader.take_over(55 * SECOND)
    leader.log.ok(RecoverExecutions(epoch=leader.log.state.epoch))
    leader.plan(55 * SECOND)
    leader.log.ok(StartExecutions(epoch=leader.log.state.epoch, begins=(Begin(run, 2),)))
    leader.work(55 * SECOND, 65 * SECOND)
    assert [fire for _, fire in leader.starts] == [10, 10, 20, 30, 40, 50, 60]
    assert leader.skipped == []


def test_fire_times_due_during_a_short_failover_join_the_backlog() -> None:
    leader = Leader(schedule="*/2 * * * * *")
    leader.log.state.next_us[JOB] = 12 * SECOND
    leader.take_over(18 * SECOND)
    leader.work(18 * SECOND, 26 * SECOND)
    assert [fire for _, fire in leader.starts] == [12, 14, 16, 18, 20, 22, 24]
    assert leader.skipped == []


def test_busy_job_without_a_backlog_skips_fire_times() -> None:
    leader = Leader(run_us=15 * SECOND)
    leader.work(10 * SECOND, 50 * SECOND)
    assert leader.starts == [(10, 10), (30, 30)]
    assert [fire for fire, _ in leader.skipped] == [20, 40]


def test_pause_delays_the_backlog() -> None:
    leader = Leader()
    leader.take_over(55 * SECOND)
    leader.work(55 * SECOND, 57 * SECOND)
    pause = Pause(
        id="pau_1",
        scope=parse_scope("all"),
        from_us=57 * SECOND,
        until_us=65 * SECOND,
        note="",
        by="ann",
    )
    leader.log.ok(PauseJobs(pause=pause))
    leader.log.ok(CancelExecution(id=next(iter(leader.log.state.executions))))
    paused_plan = leader.plan(58 * SECOND)
    assert paused_plan.command == StartExecutions(epoch=leader.log.state.epoch)
    assert paused_plan.postponed == ((65 * SECOND, JOB, 30 * SECOND),)
    leader.work(65 * SECOND, 75 * SECOND)
    assert [fire for _, fire in leader.starts] == [10, 20, 30, 40, 50, 70]
    assert leader.skipped == [(60, "paused by ann (all) until 1970-01-01T00:01:05Z")]


def test_indefinite_pause_is_rechecked_periodically() -> None:
    leader = Leader()
    pause = Pause(
        id="pau_1", scope=parse_scope("all"), from_us=52 * SECOND, until_us=None, note="", by="ann"
    )
    leader.log.ok(PauseJobs(pause=pause))
    leader.take_over(55 * SECOND)
    assert leader.plan(55 * SECOND).postponed == (
        (55 * SECOND + PAUSED_STRETCH_US, JOB, 10 * SECOND),
    )


def test_the_catch_up_window_counts_from_the_takeover() -> None:
    leader = Leader(run_us=6 * SECOND, catch_up_window="32s")
    leader.take_over(75 * SECOND)
    leader.work(75 * SECOND, 130 * SECOND)
    assert [fire for _, fire in leader.starts] == list(range(50, 130, 10))
    assert [fire for fire, _ in leader.skipped] == [10]


def test_earlier_manual_run_does_not_consume_a_fire_time() -> None:
    leader = Leader()
    leader.take_over(55 * SECOND)
    command = leader.plan(55 * SECOND).command
    leader.log.ok(TriggerJob(job_id=JOB, execution_id="exe_1"))
    assert leader.log.do(command).events == ()
    assert leader.log.state.next_us[JOB] == 10 * SECOND
    assert leader.lines, "it is looked at again when that run is over"


def test_removed_old_node_does_not_disable_the_backlog() -> None:
    """The node stays in the address book, but the planner uses the current members."""
    leader = Leader()
    leader.log.ok(RegisterNode(node="gone", raft_address="gone:7000", http_address="", version=""))
    leader.take_over(55 * SECOND)
    command = leader.plan(55 * SECOND).command
    assert [fire.fire_us for fire in command.in_line] == [10 * SECOND]
    assert command.fires == ()

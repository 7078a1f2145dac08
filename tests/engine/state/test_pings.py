"""Tests for how the state machine turns heartbeat pings into runs."""

from __future__ import annotations

import threading
from typing import Any

import pytest

from engine.core.ids import Instant, execution_id
from engine.model.runs.execution import Status, Trigger
from engine.scheduler.pings import assign_fire_time
from engine.state.messages.executions import ExecutionEnded, RecoverExecutions
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.pings import Ping, RecordPings, Signal
from engine.state.view import View
from tests.kit.engine.executions import lead
from tests.kit.jobs import SECOND, Log, new_job, spec

HOUR = 3_600 * SECOND
MINUTE = 60 * SECOND


def heartbeat_log(schedule: str = "0 * * * *", next_us: Instant = HOUR, **options: Any) -> Log:
    dispatch = {"type": "heartbeat", "heartbeat": options}
    job = new_job("a", next_us=next_us, schedule=schedule, webhook=None, dispatch=dispatch)
    log = Log().with_jobs(job)
    lead(log)
    return log


def ping(log: Log, signal: Signal, at_us: Instant, **fields: Any) -> list[ExecutionEnded]:
    """Record a ping as a node does, and return the events of the runs that it ended."""
    log.now = max(log.now, at_us)
    view = View(log.state, threading.Lock())
    values = {"execution_id": f"exe_{at_us}"} | fields
    sent = Ping(job_id="job_a", signal=signal, at_us=at_us, **values)
    log.ok(RecordPings(pings=(assign_fire_time(view, log.state.jobs["job_a"], sent),)))
    return [event for event in log.committed[-1].events if isinstance(event, ExecutionEnded)]


def test_start_log_and_success_pings_make_one_run() -> None:
    log = heartbeat_log()
    assert ping(log, Signal.START, HOUR + 3 * SECOND, source="10.0.0.7") == []
    assert log.state.next_us["job_a"] == 2 * HOUR
    ping(log, Signal.LOG, HOUR + 4 * SECOND, text="half")
    (ended,) = ping(log, Signal.SUCCESS, HOUR + 9 * SECOND, text="done")
    run = ended.execution
    assert run.id == execution_id("job_a", 1, HOUR)
    assert (ended.status, run.trigger, run.node) == (Status.SUCCESS, Trigger.SCHEDULE, "10.0.0.7")
    assert ended.completed_us - run.started_us == 6 * SECOND
    assert ended.result is not None
    assert ended.result.response == "half\ndone"
    assert log.state.executions == {}


def test_end_ping_without_a_start_is_a_run_of_unknown_duration() -> None:
    log = heartbeat_log()
    (ended,) = ping(log, Signal.FAIL, HOUR + MINUTE, exit_status=2)
    assert (ended.status, ended.execution.started_us) == (Status.FAILED, 0)
    assert ended.result is not None
    assert ended.result.error == "exit status 2"
    assert log.state.last_runs["job_a"].failures == 1


@pytest.mark.parametrize(
    ("at", "fire"),
    [
        (HOUR - 2 * SECOND, HOUR),  # the sender's clock is ahead
        (HOUR + 59 * MINUTE, HOUR),
        (2 * HOUR + MINUTE, 2 * HOUR),  # the ping for 01:00 never arrived
        (30 * MINUTE, None),  # a manual run
    ],
)
def test_ping_is_matched_to_a_fire_time(at: Instant, fire: Instant | None) -> None:
    log = heartbeat_log()
    (ended,) = ping(log, Signal.SUCCESS, at)
    run = ended.execution
    expected = (Trigger.SCHEDULE, fire) if fire else (Trigger.EVENT, at)
    assert (run.trigger, run.scheduled_us) == expected
    assert log.state.next_us["job_a"] == (fire + HOUR if fire else HOUR)


def test_interval_counts_from_the_previous_run() -> None:
    log = heartbeat_log("@every 1h")
    (ended,) = ping(log, Signal.SUCCESS, 40 * MINUTE)
    assert ended.execution.scheduled_us == 40 * MINUTE
    assert log.state.next_us["job_a"] == 100 * MINUTE


def test_overlapping_runs_are_distinguished_by_name() -> None:
    log = heartbeat_log("* * * * *", MINUTE)
    ping(log, Signal.START, MINUTE, run="x")
    ping(log, Signal.START, 2 * MINUTE, run="y")
    ping(log, Signal.START, 2 * MINUTE, run="y")  # duplicate
    assert len(log.state.executions) == 2
    (ended,) = ping(log, Signal.SUCCESS, 3 * MINUTE, run="x")
    assert ended.execution.scheduled_us == MINUTE


def test_unfinished_run_fails_when_the_next_one_starts() -> None:
    log = heartbeat_log("* * * * *", MINUTE)
    ping(log, Signal.START, MINUTE)
    (ended,) = ping(log, Signal.START, 2 * MINUTE)
    assert ended.status is Status.FAILED
    assert ended.result is not None
    assert "nobody reported its end" in ended.result.error


@pytest.mark.parametrize("schedule", ["0 * * * *", "@every 1h", "@manually"])
def test_a_repeated_start_belongs_to_the_same_run(schedule: str) -> None:
    log = heartbeat_log(schedule)
    ping(log, Signal.START, HOUR)
    assert ping(log, Signal.START, HOUR + 2 * SECOND) == []
    (ended,) = ping(log, Signal.SUCCESS, HOUR + 3 * SECOND)
    assert (ended.status, ended.execution.started_us) == (Status.SUCCESS, HOUR)
    assert log.state.executions == {}


def test_a_start_shortly_before_the_next_period_is_a_new_run() -> None:
    log = heartbeat_log("@every 1h")
    ping(log, Signal.START, HOUR)
    (ended,) = ping(log, Signal.START, 2 * HOUR - MINUTE)
    assert ended.status is Status.FAILED


def test_a_run_that_ends_too_soon_has_failed() -> None:
    log = heartbeat_log(shortest="10s")
    ping(log, Signal.START, HOUR)
    (ended,) = ping(log, Signal.SUCCESS, HOUR + 2 * SECOND)
    assert ended.result is not None
    assert (ended.status, ended.result.error) == (
        Status.FAILED,
        "it took 2s, and never takes less than 10s",
    )


def test_leader_change_does_not_lose_heartbeat_runs() -> None:
    log = heartbeat_log()
    ping(log, Signal.START, HOUR)
    lead(log)
    assert log.ok(RecoverExecutions(epoch=log.state.epoch)) == 0
    (ended,) = ping(log, Signal.SUCCESS, HOUR + SECOND)
    assert ended.status is Status.SUCCESS


def test_pings_for_missing_or_non_heartbeat_jobs_are_ignored() -> None:
    log = Log().with_jobs(new_job("a"))
    stray = Ping(job_id="job_b", execution_id="exe_1", signal=Signal.START, at_us=0)
    for_webhook_job = Ping(job_id="job_a", execution_id="exe_1", signal=Signal.START, at_us=0)
    assert log.ok(RecordPings(pings=(stray, for_webhook_job))) == 0
    assert log.state.executions == {}


def test_open_heartbeat_run_does_not_block_a_job_changed_to_a_webhook() -> None:
    log = heartbeat_log()
    ping(log, Signal.START, HOUR)
    (run,) = log.state.executions.values()
    webhook_spec = spec("a", schedule="0 * * * *")
    log.ok(UpdateJob(id="job_a", spec=webhook_spec, enabled=True, next_us=2 * HOUR))
    overdue = Ping(job_id="job_a", execution_id=run.id, signal=Signal.OVERDUE, at_us=HOUR + 1)
    log.now += SECOND
    log.ok(RecordPings(pings=(overdue,)))
    assert log.state.open_by_job == {}


def test_end_ping_before_the_start_time_gives_a_zero_duration() -> None:
    log = heartbeat_log()
    ping(log, Signal.START, 2 * HOUR)
    end = Ping(job_id="job_a", execution_id="exe_1", signal=Signal.SUCCESS, at_us=HOUR)
    log.ok(RecordPings(pings=(end,)))
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert ended.completed_us == ended.execution.started_us == HOUR

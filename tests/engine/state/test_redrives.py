"""Tests for redrives: rate limits, epoch fencing, concurrency and deduplication."""

from __future__ import annotations

import threading

import pytest

from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.execution import AttemptOutcome, Trigger
from engine.model.runs.redrive import Redrive, RedriveState
from engine.scheduler.redrives import plan_redrives
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.pauses import PauseJobs
from engine.state.messages.redrives import BeginRedrive, CancelRedrive, StartRedrive
from engine.state.snapshot import decode_state, encode_state
from engine.state.view import View
from tests.kit.engine.executions import lead, result
from tests.kit.jobs import SECOND, Log, new_job

NOW = 1000 * SECOND
RUNS = (("exe_a", "job_a"), ("exe_b", "job_b"), ("exe_c", "job_b"), ("exe_d", "job_a"))


def log_of(concurrency: str = "allow", every_us: int = SECOND) -> Log:
    jobs = [
        new_job(name, NOW * 2, concurrency=concurrency, retry_policy={"max_attempts": 1})
        for name in "ab"
    ]
    log = Log().with_jobs(*jobs)
    lead(log)
    log.now = NOW
    redrive = Redrive(
        id="rdr_1", runs=RUNS, namespaces=("default",), total=len(RUNS), every_us=every_us
    )
    log.ok(StartRedrive(redrive=redrive))
    return log


def planned(log: Log) -> list[BeginRedrive]:
    return plan_redrives(View(log.state, threading.Lock()), epoch=log.state.epoch, now=log.now)


def begin(log: Log) -> list[str]:
    """Start the replays that are allowed, and return the original ids of the open runs."""
    for command in planned(log):
        log.ok(command)
    return [run.replay_of for run in log.state.executions.values()]


def finish(log: Log) -> None:
    for run in list(log.state.executions.values()):
        start = Begin(run.id, run.attempt)
        log.ok(StartExecutions(epoch=log.state.epoch, begins=(start,)))
        log.ok(RecordExecutions(results=(result(run.id, AttemptOutcome.SUCCESS),)))


def test_runs_are_replayed_in_order_at_the_configured_rate() -> None:
    log = log_of()
    assert begin(log) == begin(log) == ["exe_a"]
    log.now += SECOND
    assert begin(log) == ["exe_a", "exe_b"]
    log.now += 60 * SECOND  # no leader meanwhile; the delay is not caught up all at once
    assert begin(log) == ["exe_a", "exe_b", "exe_c", "exe_d"]
    assert {run.trigger for run in log.state.executions.values()} == {Trigger.REPLAY}
    redrive = log.state.redrives["rdr_1"]
    assert (redrive.state, redrive.begun, redrive.runs) == (RedriveState.DONE, 4, ())
    assert planned(log) == []


def test_leader_outage_does_not_cause_a_burst() -> None:
    log = log_of(every_us=2 * SECOND)
    log.now += 3600 * SECOND
    assert len(begin(log)) == 2


def test_non_overlapping_job_replays_serially_without_blocking_others() -> None:
    log = log_of("forbid", every_us=1)
    assert begin(log) == ["exe_a"]
    log.now += SECOND
    assert begin(log) == ["exe_a", "exe_b"]
    log.now += SECOND
    assert planned(log) == []
    finish(log)
    log.now += SECOND
    assert begin(log) == ["exe_c", "exe_d"]


def test_duplicate_or_stale_proposal_starts_nothing() -> None:
    log = log_of()
    [command] = planned(log)
    assert (log.ok(command), log.ok(command)) == (1, 0)
    lead(log, "n2")
    assert log.refused(command).code == "NO_LEADER"


def test_cancelled_redrive_starts_no_more_runs() -> None:
    log = log_of()
    begin(log)
    assert log.ok(CancelRedrive(id="rdr_1")) == log.ok(CancelRedrive(id="rdr_1"))
    log.now += SECOND
    assert planned(log) == []
    assert log.state.redrives["rdr_1"].state is RedriveState.CANCELLED
    assert log.refused(CancelRedrive(id="rdr_2")).code == "NOT_FOUND"


def test_paused_jobs_wait_and_deleted_ones_are_left_out() -> None:
    log = log_of(every_us=1)
    pause = Pause(
        id="pau_1", scope=parse_scope("job:job_b"), from_us=0, until_us=None, note="", by="ann"
    )
    log.ok(PauseJobs(pause=pause))
    log.now += SECOND
    assert begin(log) == ["exe_a", "exe_d"]
    log.ok(DeleteJob(id="job_b"))
    log.now += SECOND
    begin(log)
    redrive = log.state.redrives["rdr_1"]
    assert (redrive.state, redrive.begun) == (RedriveState.DONE, 2)


def test_redrive_survives_a_snapshot() -> None:
    log = log_of()
    begin(log)
    assert decode_state(encode_state(log.state)).redrives == log.state.redrives


@pytest.mark.parametrize("count", [20])
def test_number_of_concurrent_redrives_is_limited(count: int) -> None:
    log = log_of()
    for number in range(2, count + 2):
        redrive = Redrive(id=f"rdr_{number}", runs=RUNS, namespaces=("b",), total=4, every_us=1)
        log.ok(StartRedrive(redrive=redrive))
    assert "20 running redrives" in log.refused(StartRedrive(redrive=redrive)).message

"""Tests for backfills: epoch fencing, progress, concurrency limits and counts."""

from __future__ import annotations

import threading
from dataclasses import replace

import pytest

from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.backfill import Backfill, BackfillState
from engine.model.runs.execution import AttemptOutcome, Trigger
from engine.scheduler.backfills import plan_backfills
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages.backfills import BeginBackfill, CancelBackfill, StartBackfill
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions, TriggerJob
from engine.state.messages.jobs import DeleteJob, UpdateJob
from engine.state.messages.pauses import PauseJobs
from engine.state.view import View
from engine.timing.schedule import Schedule
from tests.kit.engine.executions import lead, result
from tests.kit.jobs import SECOND, Log, new_job, spec

NOW = 100 * SECOND
EACH = {"schedule": "*/10 * * * * *", "retry_policy": {"max_attempts": 1}}


def make_backfill(parallel: int = 1) -> Backfill:
    """Return a backfill of the fire times from 20 s to 60 s, excluding 40 s."""
    spans = ((20 * SECOND, 40 * SECOND), (50 * SECOND, 60 * SECOND + 1))
    return Backfill(
        id="bfl_1",
        job_id="job_backup",
        spans=spans,
        total=4,
        next_us=20 * SECOND,
        parallel=parallel,
    )


def log_of(concurrency: str = "allow", parallel: int = 1) -> Log:
    log = Log().with_jobs(new_job(next_us=NOW, concurrency=concurrency, **EACH))
    lead(log)
    log.now = NOW
    log.ok(StartBackfill(backfill=make_backfill(parallel)))
    return log


def planned(log: Log) -> list[BeginBackfill]:
    view = View(log.state, threading.Lock())
    commands, errors = plan_backfills(view, epoch=log.state.epoch, now=log.now)
    assert not errors
    return commands


def begin_all(log: Log) -> list[Instant]:
    """Start as many runs as allowed, and return the fire times of the open runs."""
    for command in planned(log):
        log.ok(command)
    return [execution.scheduled_us for execution in log.state.executions.values()]


def finish(log: Log, outcome: AttemptOutcome = AttemptOutcome.SUCCESS) -> None:
    """Start and finish every pending run."""
    for execution in list(log.state.executions.values()):
        begin = Begin(execution.id, execution.attempt)
        log.ok(StartExecutions(epoch=log.state.epoch, begins=(begin,)))
        log.ok(RecordExecutions(results=(result(execution.id, outcome),)))


def test_backfill_runs_every_span_and_finishes() -> None:
    log = log_of()
    fire_times = []
    while fires := begin_all(log):
        fire_times += fires
        finish(log, AttemptOutcome.FAILED if len(fire_times) == 2 else AttemptOutcome.SUCCESS)
    assert fire_times == [20 * SECOND, 30 * SECOND, 50 * SECOND, 60 * SECOND]
    backfill = log.state.backfills["bfl_1"]
    assert (backfill.state, backfill.succeeded, backfill.failed) == (BackfillState.DONE, 3, 1)
    assert len(log.state.work.losses["job_backup"]) == 1


def test_backfill_respects_its_parallel_limit() -> None:
    log = log_of(parallel=3)
    assert begin_all(log) == [20 * SECOND, 30 * SECOND, 50 * SECOND]
    assert begin_all(log) == [20 * SECOND, 30 * SECOND, 50 * SECOND]
    assert {run.trigger for run in log.state.executions.values()} == {Trigger.BACKFILL}


@pytest.mark.parametrize("concurrency", ["forbid", "replace"])
def test_non_overlapping_job_is_backfilled_one_run_at_a_time(concurrency: str) -> None:
    log = log_of(concurrency, parallel=3)
    assert begin_all(log) == [20 * SECOND]
    assert planned(log) == []
    forced = BeginBackfill(epoch=log.state.epoch, id="bfl_1", fires=((30 * SECOND, 50 * SECOND),))
    assert log.ok(forced) == 0


def test_duplicate_or_stale_proposal_starts_nothing() -> None:
    log = log_of(parallel=3)
    [command] = planned(log)
    assert log.ok(command) == 3
    assert log.ok(command) == 0
    lead(log, "n2")
    assert log.refused(command).code == "NO_LEADER"


def test_cancelling_a_backfill_lets_running_runs_finish() -> None:
    log = log_of()
    begin_all(log)
    [run] = log.state.executions.values()
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin(run.id, run.attempt),)))
    assert log.ok(CancelBackfill(id="bfl_1")) == log.ok(CancelBackfill(id="bfl_1"))
    assert planned(log) == []
    log.ok(RecordExecutions(results=(result(run.id, AttemptOutcome.SUCCESS),)))
    backfill = log.state.backfills["bfl_1"]
    assert (backfill.state, backfill.begun, backfill.succeeded) == (BackfillState.CANCELLED, 1, 1)
    assert backfill.reason == "cancelled by alice"
    assert log.refused(CancelBackfill(id="bfl_2")).code == "NOT_FOUND"


@pytest.mark.parametrize(("level", "remaining"), [(3, 3), (4, 1)])
def test_cancelling_a_backfill_cancels_its_runs_that_have_not_started(
    level: int, remaining: int
) -> None:
    log = log_of(parallel=3)
    begin_all(log)
    first = next(iter(log.state.executions.values()))
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin(first.id, first.attempt),)))
    log.ok(TriggerJob(job_id="job_backup", execution_id="exe_manual"))
    entry = Entry(
        at=log.now, actor="alice", request_id="", command=CancelBackfill(id="bfl_1"), level=level
    )
    apply(log.state, log.index + 1, entry)
    assert log.state.backfills["bfl_1"].open == remaining
    assert {first.id, "exe_manual"} <= log.state.executions.keys()


def test_only_a_schedule_edit_ends_a_backfill() -> None:
    log = log_of()
    timeout = spec(concurrency="allow", timeout="1m", **EACH)
    log.ok(UpdateJob(id="job_backup", spec=timeout, enabled=True, next_us=NOW))
    assert log.state.backfills["bfl_1"].state is BackfillState.RUNNING
    hourly = spec(schedule="0 * * * *")
    log.ok(UpdateJob(id="job_backup", spec=hourly, enabled=True, next_us=NOW))
    assert log.state.backfills["bfl_1"].reason == "the schedule was edited"


def test_deleting_the_job_ends_its_backfill() -> None:
    log = log_of()
    begin_all(log)
    log.ok(DeleteJob(id="job_backup"))
    assert log.state.backfills["bfl_1"].reason == "the job was deleted"
    assert log.refused(StartBackfill(backfill=make_backfill())).code == "NOT_FOUND"


def test_pause_delays_a_backfill() -> None:
    log = log_of()
    pause = Pause(
        id="pau_1", scope=parse_scope("all"), from_us=0, until_us=NOW + 1, note="", by="ann"
    )
    log.ok(PauseJobs(pause=pause))
    assert planned(log) == []
    log.now = NOW + 1
    assert len(planned(log)) == 1


def test_a_backfill_that_cannot_be_planned_does_not_stop_the_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    log = log_of().with_jobs(new_job("other", next_us=NOW, **EACH))
    log.ok(StartBackfill(backfill=replace(make_backfill(), id="bfl_2", job_id="job_other")))
    original_fires = View.fires

    def broken(view: View, job: Job) -> Schedule:
        if job.id == "job_backup":
            raise ZeroDivisionError("a fault of ours")
        return original_fires(view, job)

    monkeypatch.setattr(View, "fires", broken)
    view = View(log.state, threading.Lock())
    commands, errors = plan_backfills(view, epoch=log.state.epoch, now=log.now)
    assert [command.id for command in commands] == ["bfl_2"]
    assert [job for job, _ in errors] == ["job_backup"]


def test_backfill_planned_from_an_outdated_schedule_is_rejected() -> None:
    log = log_of()
    edited = spec(**EACH | {"schedule": "*/7 * * * * *"})
    log.ok(UpdateJob(id="job_backup", spec=edited, enabled=True, next_us=NOW + SECOND))
    second = replace(make_backfill(), id="bfl_2")
    assert log.refused(StartBackfill(backfill=second, generation=1)).code == "CONFLICT"
    log.ok(StartBackfill(backfill=second, generation=2))

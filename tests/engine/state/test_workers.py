"""Tests for workers in the state machine: claims, leases, fairness and lost attempts."""

from __future__ import annotations

import json
import threading
from functools import partial
from typing import Any

import pytest

from engine.guard.namespace_set import NamespaceSet
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease, Status
from engine.state.entry import Entry
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    Begin,
    CancelExecution,
    ExecutionEnded,
    Fire,
    FiresSkipped,
    LoseAttempts,
    LostAttempt,
    RecordExecutions,
    RecoverExecutions,
    RetryScheduled,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import DisableJob, UpdateJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.messages.workers import (
    AttemptOutput,
    ClaimAttempts,
    DismissWorker,
    EndLeases,
    NoteWorkers,
    RegisterWorker,
    ReportAttempts,
)
from engine.state.snapshot import decode_state, encode_state
from engine.state.view import View
from engine.state.worker_registry import SILENCE_US
from engine.state.workers import WORKER_EXPIRY_US
from tests.kit.engine.workers import claim, command, fire, join, lead, result, waiting
from tests.kit.jobs import SECOND, Log, new_job, spec


def test_run_is_claimed_by_exactly_one_matching_worker() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    waits = log.state.executions[run]
    assert (waits.status, waits.waited) == (Status.PENDING, "a worker with host=db1")
    assert log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, 1),))) == [], "the leader begins"
    for name in ("w1", "w2"):
        join(log, name)
    join(log, "w3", "host=web")
    assert claim(log, "w3") == []
    assert claim(log, "w1") == [run]
    assert claim(log, "w2") == []
    (begun, _) = log.committed[-2].events
    assert isinstance(begun, AttemptBegun)
    assert (begun.execution.node, begun.execution.status) == ("w1", Status.RUNNING)
    assert log.ok(ReportAttempts(worker="w2", results=(result(run),))) == [0], "it is another's"
    assert log.ok(ReportAttempts(worker="w1", results=(result(run),))) == []
    assert log.ok(ReportAttempts(worker="w1", results=(result(run),))) == [0], "it is over"
    assert log.state.executions == {}
    assert log.state.workers.waiting == {}


def test_repeated_claim_returns_the_same_runs() -> None:
    log, epoch = waiting()
    first = fire(log, epoch)
    join(log)
    assert claim(log) == claim(log) == [first]
    second = fire(log, epoch, at=20 * SECOND)
    assert claim(log) == [first]
    assert claim(log, turn=2) == [second]
    assert claim(log, turn=1) == [], "it comes late, and nobody hears the answer"


def test_restarted_worker_loses_its_attempts() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    join(log)
    claim(log)
    join(log, session="s2")
    (ended, retried, _) = log.committed[-1].events
    assert isinstance(ended, AttemptEnded)
    assert isinstance(retried, RetryScheduled)
    assert ended.result.error == "the worker w1 began anew"
    old = ClaimAttempts(worker="w1", session="s1", turn=2, most=1)
    assert log.refused(old).field == "session"
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, 2),)))
    assert claim(log, session="s2") == [run]
    assert log.state.executions[run].attempt == 2


def test_name_of_a_live_worker_is_reserved_for_its_key() -> None:
    log, _ = waiting()
    join(log)
    workers = log.state.workers.known
    workers["w1"] = type(workers["w1"])(name="w1", session="s", by="key:other", heard_us=log.now)
    registration = RegisterWorker(worker="w1", session="s2", labels=("a=b",), version="", places=1)
    assert "another key" in log.refused(registration).message
    log.now += SILENCE_US + 1
    log.ok(registration)


@pytest.mark.parametrize(
    ("guarantee", "follows"), [("at_least_once", Status.PENDING), ("at_most_once", None)]
)
def test_silent_worker_loses_its_runs_only_if_another_can_take_them(
    guarantee: str, follows: Status | None
) -> None:
    log, epoch = waiting(command(guarantee=guarantee))
    run = fire(log, epoch)
    join(log, "w1")
    claim(log, "w1")
    end = EndLeases(workers=("w1",))
    assert log.ok(end) == 0, "it is not silent"
    log.now += SILENCE_US + 1
    view = View(log.state, threading.Lock())
    assert view.silent_workers(log.now, view.open_executions()) == ["w1"]
    assert log.ok(end) == 0, "nobody else could run it: it may only be cut off"
    assert log.state.workers.known["w1"].is_lost
    assert view.silent_workers(log.now, view.open_executions()) == []
    join(log, "w2")
    assert view.silent_workers(log.now, view.open_executions()) == ["w1"]
    assert log.ok(end) == 1
    remaining = log.state.executions.get(run)
    assert (remaining.status if remaining else None) == follows
    log.ok(NoteWorkers(heard=("w1", "gone")))
    assert not log.state.workers.known["w1"].is_lost
    log.now += WORKER_EXPIRY_US + 1
    log.ok(EndLeases(workers=("w1", "w2", "gone")))
    assert log.state.workers.known == {}


def test_unreported_attempt_ends_after_its_timeout() -> None:
    log, epoch = waiting(command(timeout="5s", retry_policy={"max_attempts": 1}))
    run = fire(log, epoch)
    join(log)
    claim(log)
    over = EndLeases(attempts=(LostAttempt(run, 1), LostAttempt("gone", 1)))
    assert log.ok(over) == 0
    log.now += 36 * SECOND
    assert log.ok(over) == 1
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert "nobody reported its end within 35 s" in ended.reason


def test_dismissed_worker_releases_its_runs() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    join(log)
    claim(log)
    log.ok(DismissWorker(worker="w1", session="s1"))
    assert log.state.executions[run].status is Status.PENDING
    assert log.refused(DismissWorker(worker="w1", session="s1")).code == "NOT_FOUND"


def test_a_change_of_leadership_leaves_workers_alone() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    join(log)
    claim(log)
    later = lead(log, "n2")
    assert log.ok(RecoverExecutions(epoch=later)) == 0
    assert log.ok(LoseAttempts(epoch=later, attempts=(LostAttempt(run, 1),))) == 0
    assert log.state.executions[run].status is Status.RUNNING
    assert log.ok(ReportAttempts(worker="w1", results=(result(run),))) == []


def test_command_output_is_kept_until_the_attempt_ends() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    join(log)
    claim(log)
    for text in ("one", "two"):
        assert log.ok(ReportAttempts(worker="w1", said=(AttemptOutput(run, 1, text),))) == []
    assert log.state.executions[run].said == "onetwo"
    late = ReportAttempts(
        worker="w1", results=(result(run, attempt=2),), said=(AttemptOutput(run, 2, "x"),)
    )
    assert log.ok(late) == [0, 1]
    log.ok(CancelExecution(id=run))
    log.ok(DismissWorker(worker="w1", session="s1"))
    ended = log.committed[-1].events[0]
    assert isinstance(ended, AttemptEnded)
    assert ended.result.response == "onetwo"


def test_claims_alternate_between_namespaces_and_jobs() -> None:
    jobs = [command("a"), command("b"), command("c", namespace="small")]
    log, epoch = waiting(*jobs)
    runs = {}
    for job in ("job_a", "job_a", "job_a", "job_b", "job_c"):
        fire_us = log.state.next_us[job]
        runs[fire(log, epoch, job, fire_us)] = job
    join(log)
    order = [runs[run] for run in claim(log, most=9)]
    assert order == ["job_a", "job_c", "job_b", "job_a", "job_a"]


def test_namespace_with_a_higher_weight_gets_more_runs() -> None:
    log, epoch = waiting(command("a"), command("b", namespace="large"))
    body = {"weight": 3.0}
    log.ok(ApplyResources(save=(Draft(kind="namespace", namespace="", name="large", body=body),)))
    runs = {}
    for number in range(1, 9):
        for job in ("job_a", "job_b"):
            runs[fire(log, epoch, job, number * 10 * SECOND)] = job
    join(log)
    first = [runs[run] for run in claim(log, most=8)]
    assert first.count("job_b") == 6


def test_a_worker_gets_runs_of_its_namespaces_only() -> None:
    log, epoch = waiting(command("a"), command("b", namespace="red"))
    blue, red = fire(log, epoch, "job_a"), fire(log, epoch, "job_b")
    join(log)
    assert claim(log, namespaces=("red",), others=False) == [red]
    assert claim(log, turn=2, namespaces=("red",), others=True) == [blue]


def test_an_edit_sends_a_waiting_run_to_another_worker() -> None:
    log, epoch = waiting()
    run = fire(log, epoch)
    join(log, "w1")
    join(log, "w2", "host=db2", "region=eu")
    labels = {"host": "db2", "region": "eu"}
    dispatch = {"type": "command", "command": {"run": "true", "labels": labels}}
    edited = spec("a", webhook=None, dispatch=dispatch, concurrency="allow")
    log.ok(UpdateJob(id="job_a", spec=edited, enabled=True, next_us=20 * SECOND))
    assert claim(log, "w1") == []
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, 1),)))
    assert log.state.executions[run].waited == "a worker with host=db2, region=eu"
    assert claim(log, "w2") == [run]
    assert log.state.executions[run].job_version == 2


@pytest.mark.parametrize(("level", "namespace", "version"), [(5, "zebra", 4), (6, "default", 2)])
def test_a_waiting_run_and_its_retry_stay_when_the_job_moves(
    monkeypatch, level, namespace, version
) -> None:
    monkeypatch.setattr("tests.kit.jobs.Entry", partial(Entry, level=level))
    log = Log().with_jobs(command())
    epoch = lead(log)
    run = fire(log, epoch)
    for name in ("default", "shop", "zebra"):
        edited = command(namespace=name, description="edited").spec
        log.ok(UpdateJob(id="job_a", spec=edited, enabled=True, next_us=20 * SECOND))
    log.state = decode_state(encode_state(log.state))
    join(log)
    for attempt, outcome in ((1, "timeout"), (2, "success")):
        log.now = max(log.now, log.state.executions[run].due_us)
        log.ok(StartExecutions(epoch=epoch, begins=(Begin(run, attempt),)))
        assert claim(log, turn=attempt) == [run]
        sent = log.state.dispatched_version(log.state.executions[run])
        assert (sent.namespace, sent.version) == (namespace, version)
        log.ok(ReportAttempts(worker="w1", results=(result(run, outcome, attempt),)))
    assert log.state.former == log.state.workers.waiting == {}


def test_run_acquires_its_permits_when_a_worker_claims_it() -> None:
    jobs = [command(name, semaphores=["press"]) for name in "ab"]
    log = Log()
    log.ok(
        ApplyResources(save=(Draft(kind="semaphore", namespace="default", name="press", body={}),))
    )
    log.with_jobs(*jobs)
    epoch = lead(log)
    first, second = (fire(log, epoch, f"job_{name}") for name in "ab")
    assert log.state.shares.holders == {}, "a worker that is away keeps nobody waiting"
    join(log)
    assert claim(log) == [first]
    assert log.state.executions[second].waited == "the semaphore default/press"
    log.ok(ReportAttempts(worker="w1", results=(result(first),)))
    log.ok(StartExecutions(epoch=epoch, begins=(Begin(second, 1),)))
    assert claim(log, turn=2) == [second]
    log.ok(ReportAttempts(worker="w1", results=(result(second),)))
    assert (log.state.shares.holders, log.state.shares.lines) == ({}, {})


def test_waiting_run_can_be_cancelled_or_disabled_and_causes_skips() -> None:
    log, epoch = waiting(command(concurrency="forbid"))
    first = fire(log, epoch)
    log.ok(StartExecutions(epoch=epoch, fires=(Fire("job_a", 1, 20 * SECOND, 30 * SECOND),)))
    (skipped,) = log.committed[-1].events
    assert isinstance(skipped, FiresSkipped)
    assert "waits for a worker with host=db1" in skipped.reason
    log.ok(CancelExecution(id=first))
    assert log.state.workers.waiting == {}
    fire(log, epoch, at=30 * SECOND)
    log.ok(DisableJob(id="job_a"))
    assert log.state.executions == {}
    assert log.state.workers.waiting == {}


def test_manual_run_waits_for_a_worker_and_is_retried() -> None:
    log, epoch = waiting(command(retry_policy={"max_attempts": 2}))
    log.ok(TriggerJob(job_id="job_a", execution_id="exe_1"))
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_1", 1),)))
    join(log)
    assert claim(log) == ["exe_1"]
    log.ok(ReportAttempts(worker="w1", results=(result("exe_1", "failed"),)))
    retry = log.state.executions["exe_1"]
    assert (retry.attempt, retry.lease, retry.epoch) == (2, None, 0)
    log.ok(StartExecutions(epoch=epoch, begins=(Begin("exe_1", 2),)))
    assert claim(log, turn=2) == ["exe_1"]
    log.ok(ReportAttempts(worker="w1", results=(result("exe_1", "failed", 2),)))
    assert log.state.executions == {}


def test_runs_without_a_matching_worker_are_reported() -> None:
    log, epoch = waiting(command("a"), command("b", "web", namespace="red"))
    fire(log, epoch, "job_a")
    fire(log, epoch, "job_b")
    join(log)
    log.now += SILENCE_US + SECOND
    view = View(log.state, threading.Lock())
    (missed,) = view.missed_workers(log.now)
    assert (missed.labels, missed.runs) == ("host=web", 1)
    assert view.missed_workers(log.now, NamespaceSet(frozenset({"blue"}))) == []
    blue = {"namespaces": ("blue",), "others": False}
    log.ok(
        RegisterWorker(worker="w2", session="s", labels=("host=web",), version="", places=1, **blue)
    )
    assert view.missed_workers(log.now) == [missed], "that worker serves another namespace"


def test_workers_and_fairness_state_survive_a_snapshot() -> None:
    log, epoch = waiting(command("a"), command("b", namespace="red"))
    for second in (10, 20):
        for job in ("job_a", "job_b"):
            fire(log, epoch, job, second * SECOND)
    join(log)
    claim(log, most=1)
    lines = list(encode_state(log.state))
    restored = Log()
    restored.state, restored.index, restored.now = decode_state(lines), log.index, log.now
    assert claim(restored, turn=2) == claim(log, turn=2)
    assert list(encode_state(restored.state)) == list(encode_state(log.state))


# ---- asynchronous targets ----


def accepted(run: str, log: Log, **lease: Any) -> RecordExecutions:
    ends = Lease(until_us=log.now + 60 * SECOND, silence_us=10 * SECOND, heard_us=1, **lease)
    trace = '[["schedule",0,{}],["prepare",0,{}],["request",1,{}],["complete",5,{}]]'
    acceptance = AttemptResult(
        execution_id=run,
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=log.now,
        finished_us=log.now,
        status_code=202,
        response="accepted",
        trace=trace,
        lease=ends,
    )
    return RecordExecutions(results=(acceptance,))


def begun() -> tuple[Log, str]:
    webhook = {"url": "http://h/", "accepted": {"timeout": "1m"}}
    log = Log().with_jobs(new_job("a", retry_policy={"max_attempts": 1}, webhook=webhook))
    log.now = 10 * SECOND
    claim_ = Fire("job_a", 1, 10 * SECOND, 20 * SECOND)
    (run,) = log.ok(StartExecutions(epoch=lead(log), fires=(claim_,)))
    return log, run


def test_async_attempt_survives_a_leader_change_and_reports_its_result() -> None:
    log, run = begun()
    log.ok(accepted(run, log))
    assert log.ok(RecoverExecutions(epoch=lead(log, "n2"))) == 0
    log.now += 8 * SECOND
    assert log.ok(ReportAttempts(said=(AttemptOutput(run, 1, "half"),))) == []
    log.now += 8 * SECOND
    assert log.ok(EndLeases(attempts=(LostAttempt(run, 1),))) == 0, "it was heard of"
    done = AttemptResult(
        execution_id=run,
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=0,
        finished_us=0,
        response="done",
    )
    assert log.ok(ReportAttempts(results=(done,))) == []
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert ended.result is not None
    assert ended.result.response == "accepted\nhalf\ndone"
    kinds = ["schedule", "prepare", "request", "complete"]
    assert [step[0] for step in json.loads(ended.result.trace)] == kinds
    assert ended.completed_us - ended.execution.attempt_started_us == 16 * SECOND


def test_async_target_can_report_before_its_202_is_recorded() -> None:
    log, run = begun()
    assert log.ok(ReportAttempts(results=(result(run),))) == []
    assert log.ok(accepted(run, log)) == 0
    assert log.state.executions == {}


@pytest.mark.parametrize(
    ("seconds", "error"), [(11, "nothing was heard of it for 10 s"), (61, "accepted.timeout of 1m")]
)
def test_silent_or_slow_async_target_fails(seconds: int, error: str) -> None:
    log, run = begun()
    log.ok(accepted(run, log))
    log.now += seconds * SECOND
    assert log.ok(EndLeases(attempts=(LostAttempt(run, 1),))) == 1
    ended = log.committed[-1].events[-1]
    assert isinstance(ended, ExecutionEnded)
    assert (ended.status, error in ended.reason) == (Status.FAILED, True)


def test_status_poll_keeps_the_original_deadline_and_can_end_the_run() -> None:
    log, run = begun()
    log.ok(accepted(run, log, status_url="sealed", ask_us=1))
    until = log.state.executions[run].lease
    log.now += 5 * SECOND
    log.ok(accepted(run, log, status_url="other", ask_us=2))
    lease = log.state.executions[run].lease
    assert lease is not None
    assert until is not None
    assert (lease.until_us, lease.status_url) == (until.until_us, "other")
    log.ok(RecordExecutions(results=(result(run),)))
    assert log.state.executions == {}

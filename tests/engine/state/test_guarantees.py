"""Tests for how delivery guarantees handle an attempt whose outcome is unknown."""

from __future__ import annotations

import pytest
from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages.executions import (
    Begin,
    ExecutionEnded,
    LoseAttempts,
    LostAttempt,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
)
from tests.kit.engine.executions import fire, lead, result
from tests.kit.jobs import Log, new_job, spec

WEBHOOK = {"url": "http://127.0.0.1:9/run", "status_url": "/runs/{execution_id}"}
THREE = {"max_attempts": 3}


def begun(guarantee: str) -> tuple[Log, str]:
    job = new_job(guarantee=guarantee, webhook=WEBHOOK, retry_policy=THREE)
    log = Log().with_jobs(job)
    [execution] = fire(log, lead(log))
    return log, execution


def only_open_run(log: Log) -> Execution:
    [execution] = log.state.executions.values()
    return execution


def only_end_event(log: Log) -> ExecutionEnded:
    [event] = [e for entry in log.committed for e in entry.events if isinstance(e, ExecutionEnded)]
    return event


def timed_out(execution: str, attempt: int = 1) -> AttemptResult:
    return result(execution, AttemptOutcome.TIMEOUT, attempt)


@pytest.mark.parametrize(("guarantee", "asks"), [("at_least_once", False), ("effect_once", True)])
def test_lost_attempt_is_retried_and_effect_once_checks_the_status_first(
    guarantee: str, asks: bool
) -> None:
    log, _ = begun(guarantee)
    log.ok(RecoverExecutions(epoch=lead(log, "n2")))
    assert (only_open_run(log).attempt, only_open_run(log).asks_first) == (2, asks)


def test_at_most_once_does_not_retry_a_lost_attempt() -> None:
    log, _ = begun("at_most_once")
    log.ok(RecoverExecutions(epoch=lead(log, "n2")))
    end = only_end_event(log)
    assert end.status == "unknown"
    assert "sent at most once" in end.reason
    assert not log.state.open_by_job, "nothing blocks the next fire"


def test_attempt_lost_by_a_live_dispatcher_is_retried_once() -> None:
    job = new_job(guarantee="at_least_once", concurrency="forbid", retry_policy=THREE)
    log = Log().with_jobs(job)
    epoch = lead(log)
    [execution] = fire(log, epoch)
    lost = [
        LostAttempt(execution, 2),
        LostAttempt("exe_other", 1),
        LostAttempt(execution, 1),
        LostAttempt(execution, 1),
    ]
    assert log.ok(LoseAttempts(epoch=epoch, attempts=tuple(lost))) == 1
    assert (only_open_run(log).attempt, only_open_run(log).status) == (2, "pending")
    assert log.ok(RecordExecutions(results=(timed_out(execution),))) == 0, "it comes too late"


def test_former_leader_cannot_mark_attempts_as_lost() -> None:
    log, execution = begun("at_least_once")
    former = log.state.epoch
    lead(log, "n2")
    refusal = log.refused(LoseAttempts(epoch=former, attempts=(LostAttempt(execution, 1),)))
    assert refusal.code == "NO_LEADER"
    assert only_open_run(log).status == "running"


@pytest.mark.parametrize(
    ("guarantee", "fate"),
    [("at_least_once", (2, False)), ("effect_once", (2, True)), ("at_most_once", None)],
)
def test_timeout_leaves_the_outcome_in_doubt(guarantee: str, fate: tuple[int, bool] | None) -> None:
    log, execution = begun(guarantee)
    log.ok(RecordExecutions(results=(timed_out(execution),)))
    if fate is None:
        assert only_end_event(log).status == "unknown"
    else:
        assert (only_open_run(log).attempt, only_open_run(log).asks_first) == fate


@pytest.mark.parametrize("guarantee", ["at_least_once", "effect_once", "at_most_once"])
@pytest.mark.parametrize("known", [{"status_code": 503}, {"reached": False}])
def test_definite_failure_is_retried_under_every_guarantee(
    guarantee: str, known: dict[str, int]
) -> None:
    log, execution = begun(guarantee)
    failed = structs.replace(result(execution, AttemptOutcome.FAILED), **known)
    log.ok(RecordExecutions(results=(failed,)))
    assert (only_open_run(log).attempt, only_open_run(log).asks_first) == (2, False)


def test_attempt_stays_in_doubt_until_a_status_check_succeeds() -> None:
    log, execution = begun("effect_once")
    log.ok(RecordExecutions(results=(timed_out(execution),)))
    begin = Begin(execution, 2)
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(begin,)))
    could_not_say = structs.replace(result(execution, AttemptOutcome.FAILED, 2), status_code=503)
    log.ok(RecordExecutions(results=(could_not_say,)))
    assert only_open_run(log).asks_first


@pytest.mark.parametrize(
    ("webhook", "field"),
    [
        ({}, "guarantee"),
        ({"status_url": "/runs"}, "webhook.status_url"),
        ({"status_url": "runs/{execution_id}"}, "webhook.status_url"),
        ({"status_url": "https://h/{execution_id}?token=abc"}, "webhook.status_url"),
    ],
)
def test_effect_once_requires_a_valid_status_url(webhook: dict[str, str], field: str) -> None:
    with pytest.raises(InvalidDocument) as caught:
        spec(guarantee="effect_once", webhook={"url": "http://127.0.0.1:9/run", **webhook})
    assert [problem.field for problem in caught.value.problems] == [field]


@pytest.mark.parametrize(
    "response",
    [
        {"status_code": 502},
        {"status_code": 504},
        {"status_code": 200, "is_ambiguous": True},
    ],
)
def test_an_ambiguous_response_is_not_simply_sent_again(response) -> None:
    def after(guarantee: str) -> Log:
        log, execution = begun(guarantee)
        failed = structs.replace(result(execution, AttemptOutcome.FAILED), **response)
        log.ok(RecordExecutions(results=(failed,)))
        return log

    assert only_end_event(after("at_most_once")).status == "unknown"
    assert only_open_run(after("effect_once")).asks_first
    assert only_open_run(after("at_least_once")).attempt == 2


def test_a_gateway_error_in_an_old_log_entry_is_still_retried() -> None:
    log, execution = begun("at_most_once")
    failed = structs.replace(result(execution, AttemptOutcome.FAILED), status_code=502)
    command = RecordExecutions(results=(failed,))
    entry = Entry(at=log.now, actor="n1", request_id="", command=command, level=3)
    apply(log.state, log.index + 1, entry)
    assert only_open_run(log).attempt == 2

"""Tests for how the state machine handles a target's Retry-After delay."""

from __future__ import annotations

import pytest
from msgspec import structs

from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.model.runs.execution_document import execution_document
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages import Event
from engine.state.messages.executions import ExecutionEnded, RecordExecutions
from tests.kit.engine.executions import fire, lead, result
from tests.kit.jobs import SECOND, Log, new_job


def after(
    retry_after_us: int | None, level: int = 3, **fields: object
) -> tuple[list[Execution], tuple[Event, ...]]:
    """Fail an attempt, and return the open runs and the resulting events."""
    log = Log().with_jobs(new_job(**fields))
    [execution] = fire(log, lead(log))
    refused: AttemptResult = result(execution, AttemptOutcome.FAILED)
    refused = structs.replace(refused, retry_after_us=retry_after_us)
    entry = Entry(
        at=0, actor="n1", request_id="", command=RecordExecutions(results=(refused,)), level=level
    )
    committed = apply(log.state, log.index + 1, entry)
    return list(log.state.executions.values()), committed.events


@pytest.mark.parametrize(
    ("asked_s", "fields", "least_s"),
    [
        (8, {}, 8),
        (86_400, {}, 300),
        (86_400, {"timeout": "20m"}, 1200),
        (3600, {"retry_policy": {"initial_interval": "1s", "max_interval": "2h"}}, 3600),
        (0, {}, 0.5),
    ],
)
def test_next_attempt_honours_retry_after_up_to_the_jobs_limit(
    asked_s: int, fields: dict[str, object], least_s: float
) -> None:
    [[execution], _] = after(asked_s * SECOND, **fields)
    waits_us = execution.due_us - 11 * SECOND
    assert least_s * SECOND <= waits_us <= max(1.1 * least_s, 1) * SECOND


def test_waiting_run_reports_when_its_retry_is_due() -> None:
    [[execution], _] = after(8 * SECOND)
    reason = execution_document(execution, None)["reason"]
    assert reason == "waits for its next attempt, due at 1970-01-01T00:00:19Z"


def test_permanent_failure_is_not_retried() -> None:
    open_runs, events = after(None)
    assert not open_runs
    end = events[-1]
    assert isinstance(end, ExecutionEnded)
    assert end.status == "failed"
    assert end.reason.startswith("its attempt failed, the last with: HTTP 503; not tried again")


@pytest.mark.parametrize("asked_us", [None, 60 * SECOND])
def test_old_log_entries_ignore_retry_after(asked_us: int | None) -> None:
    [[execution], _] = after(asked_us, level=1)
    assert execution.due_us - 11 * SECOND < SECOND

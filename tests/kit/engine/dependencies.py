"""Commands that fire and end runs of dependent jobs."""

from __future__ import annotations

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.executions import (
    CancelExecution,
    Fire,
    RecordExecutions,
    StartExecutions,
)
from tests.kit.engine.executions import result
from tests.kit.jobs import SECOND, Log

T = 7200 * SECOND
HOUR = 3600 * SECOND


def fire(log: Log, *jobs: str, at: int = T) -> list[str]:
    """Claim each job's fire time in one log entry."""
    claims = tuple(
        Fire(f"job_{name}", log.state.jobs[f"job_{name}"].generation, at, at + HOUR)
        for name in jobs
    )
    return list(log.ok(StartExecutions(epoch=log.state.epoch, fires=claims)))


def end(log: Log, run: str, outcome: AttemptOutcome = AttemptOutcome.SUCCESS) -> None:
    """End a run without a retry."""
    final = result(run, outcome, log.state.executions[run].attempt)
    if outcome is not AttemptOutcome.SUCCESS:
        log.ok(CancelExecution(id=run))
    else:
        log.ok(RecordExecutions(results=(final,)))

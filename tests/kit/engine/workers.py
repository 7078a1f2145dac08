"""Commands with which a worker joins, claims runs and reports them."""

from __future__ import annotations

from typing import Any

from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Fire, StartExecutions
from engine.state.messages.workers import ClaimAttempts, RegisterWorker
from tests.kit.jobs import SECOND, Log, new_job


def command(name: str = "a", host: str = "db1", **fields: Any) -> Any:
    dispatch = {"type": "command", "command": {"run": "true", "labels": {"host": host}}}
    usual: dict[str, Any] = {
        "concurrency": "allow",
        "as_cron": False,
        "retry_policy": {"max_attempts": 3},
    }
    return new_job(name, webhook=None, dispatch=dispatch, **usual | fields)


def lead(log: Log, node: str = "n1") -> int:
    return int(log.ok(ClaimLeadership(node=node, nonce=f"{node}{log.index}")))


def fire(log: Log, epoch: int, job: str = "job_a", at: int = 10 * SECOND) -> str:
    """Claim a fire time, and return the id of its run, which waits for a worker."""
    log.now = max(log.now, at)
    claim = Fire(job, log.state.jobs[job].generation, at, at + 10 * SECOND)
    assert log.ok(StartExecutions(epoch=epoch, fires=(claim,))) == []
    return list(log.state.executions)[-1]


def join(log: Log, name: str = "w1", *labels: str, session: str = "s1") -> None:
    worker_labels = labels or ("host=db1",)
    log.ok(RegisterWorker(worker=name, session=session, labels=worker_labels, version="", places=4))


def claim(log: Log, name: str = "w1", turn: int = 1, most: int = 9, **more: Any) -> list[str]:
    session = more.pop("session", "s1")
    request = ClaimAttempts(worker=name, session=session, turn=turn, most=most, **more)
    return list(log.ok(request))


def result(execution: str, outcome: str = "success", attempt: int = 1) -> AttemptResult:
    return AttemptResult(
        execution_id=execution,
        attempt=attempt,
        outcome=AttemptOutcome(outcome),
        started_us=10 * SECOND,
        finished_us=11 * SECOND,
        status_code=0 if outcome == "success" else 3,
        error="" if outcome == "success" else "exit status 3",
    )


def waiting(*jobs: Any) -> tuple[Log, int]:
    log = Log().with_jobs(*(jobs or (command(),)))
    return log, lead(log)

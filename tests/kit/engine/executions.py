"""Commands that take a run through the state machine."""

from __future__ import annotations

from engine.model.model_card import ModelCard, ModelKind, Verdict
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, Fire, LostAttempt, StartExecutions
from engine.state.messages.resources import Draft
from engine.state.messages.targets import PutOff, PutOffAttempts
from engine.state.messages.workers import EndLeases
from engine.state.node_leases import TAKEOVER_US
from tests.kit.jobs import SECOND, Log

JOB = "job_backup"


def lead(log: Log, node: str = "n1") -> int:
    return int(log.ok(ClaimLeadership(node=node, nonce=f"{node}{log.index}")))


def fire(log: Log, epoch: int, at: int = 10 * SECOND, job: str = JOB) -> list[str]:
    claim = Fire(job, log.state.jobs[job].generation, at, at + 10 * SECOND)
    return list(log.ok(StartExecutions(epoch=epoch, fires=(claim,))))


def result(execution: str, outcome: AttemptOutcome, attempt: int = 1) -> AttemptResult:
    return AttemptResult(
        execution_id=execution,
        attempt=attempt,
        outcome=outcome,
        started_us=10 * SECOND,
        finished_us=11 * SECOND,
        error="" if outcome is AttemptOutcome.SUCCESS else "HTTP 503",
    )


UNTIL = 3600 * SECOND


def defer_attempt(log: Log, epoch: int, key: str, attempt: int = 1) -> int:
    begun = log.state.executions[key].attempt_started_us
    deferral = PutOff(key, attempt, begun, "api:80", "api:80 to recover", UNTIL)
    return int(log.ok(PutOffAttempts(epoch=epoch, attempts=(deferral,))))


def starts(log, run):
    begin = Begin(run, log.state.executions[run].attempt)
    return log.ok(StartExecutions(epoch=log.state.epoch, begins=(begin,))) == [run]


def last_status(log):
    return log.state.last_runs["job_a"].status


def expire(log):
    log.now += TAKEOVER_US + 1
    log.ok(EndLeases(attempts=(LostAttempt("old", 1),)))


def semaphore(name: str = "db", permits: int = 1) -> Draft:
    return Draft(kind="semaphore", namespace="default", name=name, body={"permits": permits})


def namespace(**quotas: int) -> Draft:
    return Draft(kind="namespace", namespace="", name="default", body={"quotas": quotas})


CARD = ModelCard(
    id="mdl_1",
    kind=ModelKind.FAILS,
    job_id="job_backup",
    trained_at=1,
    since_us=0,
    until_us=0,
    rows=300,
    algorithm="logistic_1",
    verdict=Verdict.SHOWN,
    why="it beats the base rate",
    metrics={"brier": 0.1},
    numbers={"weights": [1.0, 2.0]},
)

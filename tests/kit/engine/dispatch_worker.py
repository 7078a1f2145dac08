"""A harness for the dispatch thread, with a dispatcher that always succeeds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from msgspec import structs

from engine.dispatch.dispatcher import Ended, Request
from engine.dispatch.worker import Worker
from engine.model.jobs.job import ReportOrder
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from tests.kit.jobs import SECOND, known, spec

MILLI = SECOND // 1000


@dataclass
class SucceedingDispatcher:
    """A dispatcher whose attempts all succeed at the next `collect`."""

    begun: list[Request] = field(default_factory=list)

    def target(self, request: Request) -> str:
        return request.job.id

    def begin(self, request: Request) -> None:
        self.begun.append(request)

    def collect(self) -> Sequence[AttemptResult | Ended]:
        ended, self.begun = self.begun, []
        return [success(request) for request in ended]

    def abort(self, request: Request) -> None:
        self.begun.remove(request)

    def close(self) -> None:
        self.begun.clear()


def success(request: Request) -> AttemptResult:
    return AttemptResult(
        execution_id=request.execution.id,
        attempt=request.execution.attempt,
        outcome=AttemptOutcome.SUCCESS,
        started_us=1,
        finished_us=2,
    )


def request(name: str, protocol: str) -> Request:
    job = known(
        f"job_{name}_{protocol}",
        structs.replace(
            spec(name),
            report=ReportOrder(kind="weekly") if protocol == "rogue" else None,
            timeout_us=100 * MILLI,
        ),
    )
    run = Execution(
        id=f"exe_{name}_{protocol}",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=1,
        attempt_started_us=1,
        status=Status.RUNNING,
    )
    return Request(execution=run, job=job)


@dataclass
class WorkerHarness:
    worker: Worker
    results: list[AttemptResult]

    def outcomes(self) -> dict[str, AttemptResult]:
        return {result.execution_id: result for result in tuple(self.results)}

"""A harness that sends requests through any dispatcher."""

from __future__ import annotations

from typing import Any

import msgspec

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.model.connection import Connection
from engine.model.runs.execution import (
    AttemptOutcome,
    AttemptResult,
    Execution,
    Part,
    Status,
    Trigger,
)
from engine.model.workflows.step_output import parse_output
from tests.contract.targets import RESPONSE_LIMIT, SECRET, Target
from tests.kit.cluster import wait_for
from tests.kit.jobs import known, spec

PURE_PYTHON = {"cloudrun", "command", "grpc", "http", "http_job"}
"""The protocols whose targets need no other program."""


class DispatchHarness:
    """A dispatch worker and the results that it has reported."""

    def __init__(self, target: Target) -> None:
        self.results: list[AttemptResult] = []
        self.connection = Connection("")
        self.captures_output = False
        self.worker = Worker(
            limits=WorkerLimits(response_bytes_max=RESPONSE_LIMIT),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=self.results.extend,
            own=getattr(target, "own", {}),
            resolver=Resolver(
                open_secret=lambda _: Secret(SECRET), open_connection=lambda _: self.connection
            ),
        )
        self.worker.start()

    def send(self, execution: str, document: dict[str, Any], attempt: int = 1) -> None:
        self.worker.submit([self.request(execution, document, attempt)])

    def request(self, execution: str, document: dict[str, Any], attempt: int = 1) -> Request:
        job = known(f"job_{execution}", spec("a", **document))
        run = Execution(
            id=execution,
            job_id=job.id,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=1,
            status=Status.RUNNING,
            attempt=attempt,
            part=Part("exe_run", "a") if self.captures_output else None,
            captures_output=self.captures_output,
        )
        return Request(execution=run, job=job)

    def one(self, document: dict[str, Any]) -> AttemptResult:
        self.send("exe_1", document)
        wait_for(lambda: self.results)
        return self.results[0]

    def output(self, document: dict[str, Any]) -> Any:
        """Run a job as a workflow step that succeeds, and return the value that it passes on."""
        self.captures_output = True
        self.results.clear()
        result = self.one(document)
        assert result.error == ""
        assert isinstance(result.output, str)
        return parse_output(result.output)


def report(text: str) -> AttemptResult:
    return AttemptResult(
        execution_id="exe_a",
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=0,
        finished_us=1,
        error=f"answered {text}",
        response=text,
        trace=msgspec.json.encode([["response", 1, {"headers": {"X-Echo": text}}]]).decode(),
    )

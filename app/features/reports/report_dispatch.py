"""Dispatcher for the `report` protocol: jobs that generate a report.

A run stores only what identifies its report, as its response: the parameters, the newest log entry
included, and a summary. From these, any node can generate the same report again in any format, for
as long as the history retains the runs. The report itself is never stored.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from threading import Thread

import msgspec

from app.features.notifications.sending import Undelivered
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.core.memory_budget import BUDGET, REPORT_JOB
from engine.dispatch.dispatcher import MakeDispatcher, MaySend, Request, WorkerLimits
from engine.dispatch.reactor import Reactor
from engine.guard.namespace_set import namespace_set_of
from engine.model.jobs.job import Job
from engine.model.jobs.target_document import report_document
from engine.model.runs.attempt_trace import attempt_trace_json
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport

RunReportJob = Callable[[Request, Instant], tuple[str, str]]
"""Generates and sends the report of an attempt; returns its response and any warning."""


class ReportDispatcher:
    """A `Dispatcher` whose attempts each wait in a thread for a report to be generated."""

    def __init__(self, run: RunReportJob, reactor: Reactor, clock: Clock):
        self._run = run
        self._reactor = reactor
        self._clock = clock
        self._in_flight: set[tuple[str, int]] = set()
        self._ended: deque[AttemptResult] = deque()

    def target(self, request: Request) -> str:
        """Return the protocol's name, so that all reports share one concurrency limit."""
        return request.job.spec.protocol

    def expect(self, job: Job) -> None:
        """Do nothing: a report covers runs up to its fire time, so no work can be done earlier."""

    def begin(self, request: Request) -> None:
        """Start generating the attempt's report in a thread."""
        self._in_flight.add(_key(request))
        Thread(
            target=self._run_attempt, args=(request, self._clock.now_us()), name="report"
        ).start()

    def collect(self) -> list[AttemptResult]:
        """Return the results of attempts that ended since the last call and were not aborted."""
        results = []
        while self._ended:
            result = self._ended.popleft()
            if (result.execution_id, result.attempt) in self._in_flight:
                self._in_flight.discard((result.execution_id, result.attempt))
                results.append(result)
        return results

    def abort(self, request: Request) -> None:
        """Discard an attempt. Its process exits by itself within the job's timeout."""
        self._in_flight.discard(_key(request))

    def close(self) -> None:
        """Discard all attempts. The reporter ends the report processes."""
        self._in_flight.clear()

    def _run_attempt(self, request: Request, started_us: Instant) -> None:
        outcome, error, response, warning = AttemptOutcome.SUCCESS, "", "", ""
        retry_after_us: int | None = 0
        team = namespace_set_of((request.job.namespace,))
        try:
            with BUDGET.reserve(team, REPORT_JOB, request.job.spec.timeout_us / 1e6):
                if _key(request) not in self._in_flight:
                    return
                response, warning = self._run(request, started_us)
        except Undelivered as failure:
            outcome, error = AttemptOutcome.FAILED, str(failure)
            retry_after_us = None if failure.is_final else failure.retry_after_us
        except InvalidDocument as problem:
            late = self._clock.now_us() - started_us >= request.job.spec.timeout_us
            outcome = AttemptOutcome.TIMEOUT if late else AttemptOutcome.FAILED
            error = str(problem)
        except Exception as failure:  # any error fails only this attempt
            outcome, error = AttemptOutcome.FAILED, str(failure)
        ended_us = self._clock.now_us()
        result = _result(request, outcome, started_us, ended_us, error, response)
        if warning:
            result = msgspec.structs.replace(result, report=AttemptReport().with_warnings(warning))
        self._ended.append(msgspec.structs.replace(result, retry_after_us=retry_after_us))
        self._reactor.wake()


def report_protocol(run: RunReportJob) -> MakeDispatcher:
    """Return the factory for a node's report dispatcher."""

    def make(
        reactor: Reactor, _limits: WorkerLimits, clock: Clock, _may_send: MaySend
    ) -> ReportDispatcher:
        return ReportDispatcher(run, reactor, clock)

    return make


def _key(request: Request) -> tuple[str, int]:
    return request.execution.id, request.execution.attempt


def _result(
    request: Request,
    outcome: AttemptOutcome,
    started_us: Instant,
    finished_us: Instant,
    error: str,
    response: str,
) -> AttemptResult:
    """Build the result of a report attempt for the Raft log, with its timeline."""
    execution, spec = request.execution, request.job.spec
    body = msgspec.json.encode(report_document(spec.report)).decode() if spec.report else ""
    request_details = {"url": spec.url, "method": spec.method, "headers": {}, "body": body}
    return AttemptResult(
        execution_id=execution.id,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=started_us,
        finished_us=finished_us,
        error=error,
        response=response,
        trace=attempt_trace_json(
            execution, [("request", 0, request_details)], finished_us - started_us, error
        ),
        reached=bool(spec.report and spec.report.channel),  # otherwise nothing leaves the node
    )

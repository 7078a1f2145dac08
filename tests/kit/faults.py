"""Dispatcher reports for attempts that a chaos experiment affects."""

from __future__ import annotations

from contextlib import closing

from engine.dispatch.dispatcher import Request
from engine.dispatch.fault_injection import Fault, FaultInjector
from engine.dispatch.reactor import Reactor
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.state.messages.executions import RecordExecutions
from engine.state.view import View
from tests.kit.clocks import SetClock

EXPERIMENT = "default/drill"


def report(view: View, run: Execution, outcome: str | int, now: int) -> RecordExecutions:
    """Return the report of a running attempt, given a real status code or a fault kind.

    `hangs` leaves the attempt open, and `slow` delays a success.
    """
    code = outcome if isinstance(outcome, int) else 200
    real = AttemptResult(
        execution_id=run.id,
        attempt=run.attempt,
        outcome=AttemptOutcome.SUCCESS if code == 200 else AttemptOutcome.FAILED,
        started_us=now,
        finished_us=now,
        status_code=code,
        error="" if code == 200 else f"HTTP {code}",
        response=f"the experiment {EXPERIMENT} answers with HTTP 503",  # mimics a fault
    )
    if isinstance(outcome, int):
        return RecordExecutions(results=(real,))
    clock, results = SetClock(), list[AttemptResult]()
    clock.wall = now
    job = view.sent_by(run)
    assert job is not None
    request = Request(execution=run, job=job)
    with closing(Reactor(clock)) as reactor:
        disturber = FaultInjector(reactor, clock, results.append)
        disturber.set_faults([Fault(EXPERIMENT, outcome, "default", ("*",), 100, 503, 1)])
        if not disturber.intercept(request) and disturber.delays(request, real):
            disturber.set_faults([])
        return RecordExecutions(results=(*results, *disturber.collect()))

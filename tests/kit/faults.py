"""What the dispatcher reports of attempts that an experiment affects."""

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


def report(view: View, run: Execution, what: str | int, now: int) -> RecordExecutions:
    """The report of a running attempt: a real status code, or the kind of an injected fault.

    `hangs` leaves the attempt open, and `slow` delays a success.
    """
    code = what if isinstance(what, int) else 200
    real = AttemptResult(
        execution_id=run.id,
        attempt=run.attempt,
        outcome=AttemptOutcome.SUCCESS if code == 200 else AttemptOutcome.FAILED,
        started_us=now,
        finished_us=now,
        status_code=code,
        error="" if code == 200 else f"HTTP {code}",
        response=f"the experiment {EXPERIMENT} answers with HTTP 503",  # an imitation
    )
    if isinstance(what, int):
        return RecordExecutions(results=(real,))
    clock, results = SetClock(), list[AttemptResult]()
    clock.wall = now
    request = Request(execution=run, job=view.sent_by(run))
    with closing(Reactor(clock)) as reactor:
        disturber = FaultInjector(reactor, clock, results.append)
        disturber.obey([Fault(EXPERIMENT, what, "default", ("*",), 100, 503, 1)])
        if not disturber.takes(request) and disturber.delays(request, real):
            disturber.obey([])
        return RecordExecutions(results=(*results, *disturber.collect()))

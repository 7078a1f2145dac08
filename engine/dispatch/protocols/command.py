"""Commands on the node that leads; those that name labels wait for a worker instead."""

from __future__ import annotations

import signal
from collections.abc import Callable, Collection
from typing import Any, Final, TypeAlias

from msgspec import structs

from engine.core.clock import Clock
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.commands import CommandSettings, Order, Ran, order_of
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.looped import Looped
from engine.dispatch.prepared import BODY_SHOWN
from engine.dispatch.reached import reached_by
from engine.dispatch.reactor import Reactor
from engine.dispatch.step_outputs import with_output
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.redaction import redacted_body
from engine.model.step_output import unavailable
from engine.model.steps import Step, steps_of
from engine.model.targets.command import Command
from engine.model.targets.line import Line

OnLive: TypeAlias = Callable[[ExecutionId, int, str], None]
"""Takes what an attempt writes while it runs."""
_NOTHING: Final = CommandSettings()
_TRUNCATED_BY_WORKER: Final = unavailable("was truncated by an outdated worker; upgrade the worker")


@dispatchers.register("command")
class CommandDispatcher(Looped):
    """A `Dispatcher` of commands.

    Args:
        settings: what this node allows: no command where nobody says so.
        on_live: is shown what commands write.
        leases: says how long running commands may continue.
    """

    def __init__(
        self,
        reactor: Reactor,
        _limits: WorkerLimits,
        clock: Clock,
        _may_send: MaySend,
        settings: CommandSettings = _NOTHING,
        on_live: OnLive = lambda _execution, _attempt, _text: None,
        *,
        leases: CommandLeases | None = None,
    ):
        self._clock = clock
        self._runner = CommandRunner(settings)
        self._leases = leases or CommandLeases()
        self._on_live = on_live
        super().__init__(reactor)

    def target(self, request: Request) -> str:
        """The labels: whatever has the same runs at the same workers."""
        return reached_by(request.job.spec)

    async def carry(self, request: Request) -> AttemptResult:
        """Run it, here or elsewhere."""
        order, started_us = order_of(request), self._clock.now_us()
        begun_us = self._clock.monotonic_us()

        def show(text: str) -> None:
            self._on_live(order.execution_id, order.attempt, text)

        command = order.command
        with self._leases.hold(order.execution_id, order.attempt) as lease:
            ran = await self._runner.run(order, show, lease.end)
        if ran.is_lost and lease.revoked_for:
            ran = structs.replace(ran, error=lease.revoked_for)
        return result_of_run(
            request, order, command, ran, started_us, self._clock.monotonic_us() - begun_us
        )


def result_of_run(
    request: Request, order: Order, command: Line, ran: Ran, started_us: Instant, took_us: int
) -> AttemptResult:
    """What is reported of an attempt, wherever its command ran."""
    status = _status(ran)
    error = error_of(ran, command.success_codes, order.timeout_us)
    outcome = AttemptOutcome.FAILED if error else AttemptOutcome.SUCCESS
    if ran.is_lost:
        outcome = AttemptOutcome.LOST
    result = AttemptResult(
        execution_id=order.execution_id,
        attempt=order.attempt,
        outcome=AttemptOutcome.TIMEOUT if ran.timed_out else outcome,
        started_us=started_us,
        finished_us=started_us + took_us,
        # What was ended in the middle has no status that says anything.
        status_code=0 if ran.timed_out or ran.is_lost else status,
        error=error,
        response=ran.output,
        trace=_trace(request, command, ran, status, error, took_us),
        reached=ran.began,
        retry_after_us=None if ran.is_final else 0,
    )
    if not order.captures_output:
        return result
    # A worker of an earlier release reports only the log, which is usable if it is complete.
    log = ran.output if ran.written <= command.output else _TRUNCATED_BY_WORKER
    return with_output(result, ran.step_output or log)


def _status(ran: Ran) -> int:
    """The exit status as shells have it: 128 and the signal for what a signal ended."""
    return 128 + ran.signal if ran.exit_status is None and ran.signal else ran.exit_status or 0


def error_of(ran: Ran, success_codes: Collection[int], timeout_us: int) -> str:
    """Why a run is no success; empty where it is one.

    >>> error_of(Ran(began=True, exit_status=137), (0,), 0)
    'exit status 137, as after SIGKILL'
    """
    if ran.timed_out and ran.began:
        return f"not over within {timeout_us / 1e6:.1f} s, and {ran.error or 'ended'}"
    if ran.error or not ran.began:
        return ran.error or "it did not begin"
    if ran.exit_status is None:
        return f"ended by {_name(ran.signal)}"
    if ran.exit_status in success_codes:
        return ""
    after = f", as after {name}" if (name := _name(ran.exit_status - 128)) else ""
    return f"exit status {ran.exit_status}{after}" + (f"; {ran.hint}" if ran.hint else "")


def _name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}" if number > 0 else ""


def _trace(request: Request, command: Line, ran: Ran, status: int, error: str, took_us: int) -> str:
    spec = request.job.spec
    asked: dict[str, Any] = {
        "url": spec.url,
        "method": spec.method,
        "headers": {},
        "body": redacted_body(command.run)[:BODY_SHOWN],
    }
    if isinstance(command, Command):
        asked |= {"mode": command.mode, "user": command.user}
    elif request.server is not None:
        asked["user"] = request.server.username
    steps: list[Step] = [("request", 0, asked)]
    if ran.began:
        said = {"exit_status": status, "bytes": ran.written}
        more = {"cpu_us": ran.cpu_us, "memory_bytes": ran.memory_bytes, "limits": ran.limits}
        steps.append(("response", took_us, said | {name: one for name, one in more.items() if one}))
    return steps_of(request.execution, steps, took_us, error)

"""Dispatcher that runs commands over SSH on hosts without a worker, using asyncssh."""

from __future__ import annotations

import logging
from contextlib import closing
from functools import partial

from msgspec import structs

from engine.core.clock import Clock
from engine.dispatch.carrier import connect_to_first_host
from engine.dispatch.commands import Order, Ran, order_of
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.runner import RunningCommands
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.protocols.command import result_of_run
from engine.dispatch.protocols.ssh.login import log_in
from engine.dispatch.protocols.ssh.script import build_ssh_script
from engine.dispatch.protocols.ssh.sessions import KILL_WAIT_S, Session, SshClient
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import NotSent, Refusal, describe_error
from engine.dispatch.secrets.redactor import secrets_of
from engine.dispatch.stoppable import StoppableDispatcher
from engine.dispatch.timeout_text import within_timeout
from engine.logs.writer import LogWriter
from engine.model.connection import Connection
from engine.model.jobs.grace_period import extra_grace_us
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.targets.server import hosts_of
from engine.model.targets.ssh import Ssh as Options

logging.getLogger("asyncssh").setLevel(logging.CRITICAL)  # attempts already report errors


@dispatchers.register("ssh")
class SshDispatcher(StoppableDispatcher[SshClient]):
    """Dispatcher for jobs that run a command over SSH."""

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self._commands = RunningCommands()
        super().__init__(reactor, limits, clock, may_send)

    async def connect(self, server: Connection) -> SshClient:
        """Log in to the first reachable SSH host of the connection."""
        reach = partial(log_in, server, self.limits.connect_us_max / 1e6)
        enter = partial(connect_to_first_host, hosts_of(server), reach, self.limits.connect_us_max)
        return SshClient(enter, await enter())

    def overrun_us(self, request: Request) -> int:
        """Return the extra time for two grace periods: the command's and its predecessor's."""
        return 2 * extra_grace_us(request.job.spec) + round(KILL_WAIT_S * 1e6)

    async def carry(self, request: Request) -> AttemptResult:
        """Run the job's command over SSH and report it in the same form as a local command."""
        order, options = order_of(request), request.options
        assert isinstance(options, Options)
        started_us, begun_us = self._clock.now_us(), self._clock.monotonic_us()
        store = self.limits.logs if order.stores_log else None
        with closing(LogWriter(store, order.log_id)) as log:
            async with self._commands.admit(order):
                ran = await self._run_command(request, order, options, log)
            took_us = self._clock.monotonic_us() - begun_us
            report = await log.finish(ran.report, finds_cause=ran.has_failed_by_itself(options))
        ran = structs.replace(ran, report=report)
        is_unconfirmed = ran.began and ran.timed_out and ran.exit_status is None and not ran.signal
        if is_cancelled := ran.timed_out and self.is_stopped:
            error = ran.error if ran.began and ran.error else "the command was cancelled"
            ran = structs.replace(ran, timed_out=False, error=error)
        result = result_of_run(request, order, options, ran, started_us, took_us)
        if is_unconfirmed:
            result = structs.replace(result, is_unconfirmed=True)
        return structs.replace(result, outcome=AttemptOutcome.CANCELLED) if is_cancelled else result

    async def _run_command(
        self, request: Request, order: Order, options: Options, log: LogWriter
    ) -> Ran:
        assert request.server is not None
        secrets = secrets_of(request)
        captured = StdoutBuffer(secrets) if order.captures_output else None
        redacted = *secrets, *order.sensitive
        session = Session(Output(options.output, log, redacted, captured))
        try:
            async with (
                self.deadline(request),
                self.client(request) as client,
                client.open_session(session),
            ):
                self.check_lease()  # opening another connection may have taken a while
                script = build_ssh_script(
                    options,
                    order.variables(),
                    session.trailer.marker,
                    merges_streams=order.merges_streams,
                )
                await session.run(script, order.grace_s)
        except TimeoutError:
            if not session.has_begun:
                reason = f"no connection {within_timeout(order.timeout_us)}"
                return Ran(began=False, error=reason, timed_out=True)
        except Refusal as no:
            return Ran(began=False, error=str(no), is_final=no.is_final)
        except NotSent as error:
            return Ran(began=False, error=str(error))
        except Exception as error:  # such as a host name that does not resolve
            return Ran(began=session.has_begun, error=describe_error(error))
        return session.command_result(redacted)

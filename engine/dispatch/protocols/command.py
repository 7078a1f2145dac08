"""The `command` protocol, which runs commands on the leader.

Commands that specify labels wait for a matching worker instead.
"""

from __future__ import annotations

import signal
import time
from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path
from typing import Any, Final, Protocol

from msgspec import UNSET, structs

from engine.core.clock import HOUR_US, Clock
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.dispatch.commands import CommandSettings, Order, Ran, order_of
from engine.dispatch.commands.guards import CONDITION_STATUS, GUARD_STATUS
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.commands.order import LeaseEnd, UpstreamFile
from engine.dispatch.commands.outages import despite_outages
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.shells import closed_pipe_hint
from engine.dispatch.commands.workspace import ContentSource, Workspaces
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.http.prepared import BODY_SHOWN
from engine.dispatch.looped import AsyncDispatcher
from engine.dispatch.reactor import Reactor
from engine.dispatch.response_capture import text_response, with_response
from engine.dispatch.target_names import job_target_name
from engine.dispatch.timeout_text import within_timeout
from engine.logs.writer import LogWriter
from engine.model.credentials.redaction import redacted_body
from engine.model.jobs.grace_period import extra_grace_us
from engine.model.jobs.job import Job
from engine.model.runs.attempt_trace import Step, attempt_trace_json
from engine.model.runs.cause import cause_of_signal
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import NO_REPORT
from engine.model.runs.signals import killing_signal
from engine.model.runs.working_folder import Commits
from engine.model.targets.command import Command
from engine.model.targets.shell_command import Line

_NO_COMMANDS: Final = CommandSettings()

STORING_FILES_US: Final = 2 * HOUR_US
"""How long storing, copying and profiling the largest files may take after their command."""


class ClusterFiles(ContentSource, Protocol):
    """A node's access to the cluster's code and files, for commands on any machine or image."""

    sdk: Path
    """The folder of the package `chronos_client`."""

    async def upstream_path(self, file: UpstreamFile) -> Path:
        """Return the path of an upstream file on this node, or raise `ChronosError`."""

    async def seal(self, text: str, work_name: str) -> str:
        """Encrypt a list of the files of remote work for other nodes, or raise `ChronosError`."""

    async def unseal(self, sealed: str, work_name: str) -> str:
        """Decrypt what `seal` returned for the same work, or raise `ChronosError`."""

    async def upstream_of(self, request: Request) -> tuple[UpstreamFile, ...]:
        """Return the files of the work before an attempt, or raise `ChronosError`."""

    def keeps_folder(self, request: Request) -> bool:
        """Return whether an attempt's working folder lasts."""

    async def folder_of(self, request: Request) -> Commits | None:
        """Return what an attempt's working folder starts with, or None if it does not last.

        Raises:
            ChronosError: the files of its upstream jobs cannot be provided.
        """

    async def folder_content_path(self, order: Order, digest: str) -> Path:
        """Return the path of a part of a working folder on this node, or raise `ChronosError`."""

    async def publish(self, order: Order, ran: Ran) -> Ran:
        """Wait until a majority has an attempt's files, and return the result to record."""

    def workspaces(self) -> Workspaces:
        """Return new workspaces for the commands on this node."""


@dispatchers.register("command")
class CommandDispatcher(AsyncDispatcher):
    """Dispatcher that runs commands on this node.

    Args:
        settings: the commands that this node allows. By default, none.
        leases: determines how long running commands may continue.
        files: returns the node's access to code and files, if it has any.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        _may_send: MaySend,
        settings: CommandSettings = _NO_COMMANDS,
        *,
        leases: CommandLeases | None = None,
        files: Callable[[], ClusterFiles | None] = lambda: None,
    ):
        self._clock = clock
        self._files = files()
        workspaces = self._files.workspaces() if self._files else None
        self._runner = CommandRunner(settings, limits.at_once_max, workspaces=workspaces)
        self._leases = leases or CommandLeases()
        self._logs = limits.logs
        super().__init__(reactor)

    def target(self, request: Request) -> str:
        """Return the command's target name. Commands with the same labels share workers."""
        return job_target_name(request.job.spec)

    def overrun_us(self, request: Request) -> int:
        """Return the time for the command's grace period, its predecessor's, and its files."""
        return 2 * extra_grace_us(request.job.spec) + STORING_FILES_US

    def expect(self, job: Job) -> None:
        """Have a shim ready for an upcoming job, unless it may wait or run elsewhere."""
        spec = job.spec
        if not (spec.labels or spec.semaphores or spec.dependencies):
            self._loop.call_soon_threadsafe(self._runner.expect)

    async def leave(self) -> None:
        """Stop the fork server."""
        self._runner.close()

    async def carry(self, request: Request) -> AttemptResult:
        """Run an attempt's command and return its result."""
        order, started_us = order_of(request), self._clock.now_us()
        begun_us = self._clock.monotonic_us()
        command = order.command
        log = LogWriter(self._logs if order.stores_log else None, order.log_id)
        with self._leases.hold(order.execution_id, order.attempt, order.grace_s) as lease:
            ran = await self._run_with_files(request, order, log, lease.end)
        if ran.is_lost and lease.revoked_for:
            ran = structs.replace(ran, error=lease.revoked_for)
        return result_of_run(
            request, order, command, ran, started_us, self._clock.monotonic_us() - begun_us
        )

    async def _run_with_files(
        self, request: Request, order: Order, log: LogWriter, lease: LeaseEnd
    ) -> Ran:
        if self._files and request.job.spec.reads_upstream_files:
            find = partial(with_files, self._files, request, order)
            deadline_s = time.monotonic() + order.timeout_us / 1e6
            try:
                order = await despite_outages(find, deadline_s, log.notice)
            except ChronosError as error:
                log.close()
                return Ran(began=False, error=f"the command could not be started: {error}")
        ran = await self._runner.run(order, log, lease)
        return await self._files.publish(order, ran) if self._files and ran.has_content else ran


async def with_files(files: ClusterFiles, request: Request, order: Order) -> Order:
    """Return an order with its upstream files and its working folder, or raise `ChronosError`."""
    upstream = await files.upstream_of(request)
    return structs.replace(order, upstream=upstream, folder=await files.folder_of(request))


def result_of_run(
    request: Request, order: Order, command: Line, ran: Ran, started_us: Instant, took_us: int
) -> AttemptResult:
    """Convert a command's result into an attempt result, whichever machine it ran on."""
    spec = request.job.spec
    if spec.as_cron and spec.target and order.options["run"] != spec.target.options["run"]:
        command = command.model_copy(update={"run": spec.target.options["run"]})
        is_harmless = not (ran.written or request.gates_others)
        is_conditional = ran.exit_status == CONDITION_STATUS and spec.is_conditional
        if is_harmless and (ran.exit_status == GUARD_STATUS or is_conditional):
            outputs = {**ran.report.outputs, "ended": "at a condition, with nothing to do"}
            ran = structs.replace(ran, report=structs.replace(ran.report, outputs=outputs))
        if ran.exit_status == GUARD_STATUS:
            ran = structs.replace(ran, exit_status=0 if is_harmless else 1)
        elif is_conditional:
            ran = structs.replace(ran, exit_status=1)
            if is_harmless:
                command = command.model_copy(update={"success_codes": (0, 1)})
    status = _status(ran)
    if not (ran.hint or command.shell):
        ran = structs.replace(ran, hint=closed_pipe_hint(command.run, status, ran.output))
    error = error_of(ran, command.success_codes, order.timeout_us)
    lost_outputs = ran.report.lost_outputs
    ran = structs.replace(ran, report=structs.replace(ran.report, lost_outputs=""))
    if storage_error := ran.storage_error or ran.report.withheld_text or lost_outputs:
        if error:
            ran = structs.replace(ran, report=ran.report.with_warnings(storage_error))
        else:  # a retry would repeat work that is known to be done
            error, ran = storage_error, structs.replace(ran, is_final=True)
    outcome = AttemptOutcome.FAILED if error else AttemptOutcome.SUCCESS
    if ran.is_lost:
        outcome = AttemptOutcome.LOST
    report = ran.report
    if not order.stores_log:  # a cause would quote the log
        report = structs.replace(report, cause_line="", cause_line_number=0)
    elif error and not (ran.timed_out or ran.is_lost) and (name := killing_signal(status)):
        cause = cause_of_signal(name, ran.memory_bytes)
        report = structs.replace(report, cause_line=cause.line, cause_line_number=0)
    if ran.cpu_us or ran.memory_bytes:
        report = structs.replace(
            report, cpu_us=ran.cpu_us, peak_memory_bytes=ran.memory_bytes or None
        )
    result = AttemptResult(
        execution_id=order.execution_id,
        attempt=order.attempt,
        outcome=AttemptOutcome.TIMEOUT if ran.timed_out else outcome,
        started_us=started_us,
        finished_us=started_us + took_us,
        # The exit status of a terminated command is meaningless.
        status_code=0 if ran.timed_out or ran.is_lost else status,
        error=error,
        response=ran.output,
        trace=_trace(request, command, ran, status, error, took_us),
        reached=ran.began,
        retry_after_us=None if ran.is_final else 0,
        # Its exit status is 0, which would otherwise mean that nobody knows what it has done.
        is_definite=True if error and error == storage_error else UNSET,
        report=UNSET if report == NO_REPORT else report,
        folder=ran.folder or UNSET,
    )
    if not order.captures_output:
        return result
    return with_response(request, result, text_response(ran.output, ran.step_output))


def _status(ran: Ran) -> int:
    """Return the exit status as a shell reports it: 128 plus the number of a fatal signal."""
    return 128 + ran.signal if ran.exit_status is None and ran.signal else ran.exit_status or 0


def error_of(ran: Ran, success_codes: Collection[int], timeout_us: int) -> str:
    """Return the error message for a command's result, or "" if it succeeded.

    >>> error_of(Ran(began=True, exit_status=137), (0,), 0)
    'exit status 137, as after SIGKILL'
    """
    if ran.timed_out and ran.began:
        return f"did not finish {within_timeout(timeout_us)}; {ran.error or 'it was terminated'}"
    if ran.error or not ran.began:
        return ran.error or "the command did not start"
    if ran.exit_status is None:
        return f"terminated by {_signal_name(ran.signal)}"
    if ran.exit_status in success_codes:
        return ""
    after = f", as after {name}" if (name := _signal_name(ran.exit_status - 128)) else ""
    return f"exit status {ran.exit_status}{after}" + (f"; {ran.hint}" if ran.hint else "")


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}" if number > 0 else ""


def _trace(request: Request, command: Line, ran: Ran, status: int, error: str, took_us: int) -> str:
    spec = request.job.spec
    request_fields: dict[str, Any] = {
        "url": spec.url,
        "method": spec.method,
        "headers": {},
        "body": redacted_body(command.run)[:BODY_SHOWN],
    }
    if isinstance(command, Command):
        request_fields |= {"mode": command.mode, "user": command.user}
    elif request.server is not None:
        request_fields["user"] = request.server.username
    steps: list[Step] = [("request", 0, request_fields)]
    if ran.began:
        response_fields = {"exit_status": status, "bytes": ran.written}
        usage = {"cpu_us": ran.cpu_us, "memory_bytes": ran.memory_bytes, "limits": ran.limits}
        steps.append(
            (
                "response",
                took_us,
                response_fields | {name: value for name, value in usage.items() if value},
            )
        )
    return attempt_trace_json(request.execution, steps, took_us, error)

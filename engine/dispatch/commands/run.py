"""Runs a command on this machine, and terminates it with all of its child processes."""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import Sequence
from typing import Final, NamedTuple

import msgspec
from msgspec import structs

from engine.core.errors import ChronosError
from engine.dispatch.commands.environments import InstallationFailed
from engine.dispatch.commands.handover import FoundCommand, Handover, Progress, SavedResult
from engine.dispatch.commands.launch import Account, Launch, Mount, Refused, account_of, host_launch
from engine.dispatch.commands.order import CommandSettings, LeaseEnd, LeftToSuccessor, Order, Ran
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.output_file import OutputFile, with_output_file
from engine.dispatch.commands.process import Exit, Process, no_lease, start_process
from engine.dispatch.commands.sandbox import sandbox_account
from engine.dispatch.commands.sandboxed import SandboxedCommand
from engine.dispatch.commands.shim_pool import ShimPool
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.commands.workspace import Workspace, Workspaces
from engine.logs.writer import LogWriter
from engine.model.runs.report import NO_REPORT, OUTPUT_VARIABLE, AttemptReport
from engine.model.targets.command import Command

OUTPUT_DRAIN_S: Final = 0.5
"""How long to wait for output after a command exits. Its children may hold the pipe open."""
_GAP_NOTICE: Final = "[the worker was away here, and some output may be missing]"
_STEP_OUTPUT_LOST: Final = (
    "its worker was away, so the output that is read afterwards may be incomplete"
)
_VALUES_LOST: Final = (
    f"the values in {OUTPUT_VARIABLE} are lost, because they could not be redacted while the "
    "worker was away; repeat the run"
)
_METRICS_WARNING: Final = "its worker was away, so a metric may have missed a line of the output"


async def run(
    order: Order,
    settings: CommandSettings,
    shims: ShimPool,
    log: LogWriter,
    lease: LeaseEnd = no_lease,
    handover: Handover | None = None,
    workspaces: Workspaces | None = None,
) -> Ran:
    """Run a command and return its result. A failing command never raises an exception.

    If the command has not finished after `order.timeout_us`, all its processes get SIGTERM, and
    SIGKILL after the grace period. The same happens when the call is cancelled, before the
    cancellation continues.

    Args:
        order: the command to run.
        settings: what this machine allows. A disallowed command returns a failed `Ran`.
        shims: provides the process that supervises the command.
        log: receives the output as it arrives. It is closed when the command has ended.
        lease: returns the time until which the command may run.
        handover: lets the command outlive this process, unless it needs a sandbox.
        workspaces: provide its code and upstream files, and store the files that it leaves.

    Raises:
        LeftToSuccessor: the handover has begun.
    """
    if order.code and not workspaces:
        return Ran(began=False, error="this machine cannot run jobs with code", is_final=True)
    workspace = None
    try:
        command = _check_mode(order, settings).filled(order.namespace, order.secrets)
        account = (sandbox_account if command.mode == "sandbox" else account_of)(
            command.user, settings
        )
        starter, mounts = _Starter(settings, shims, account, lease), list[Mount]()
        if workspaces:
            workspace = workspaces.create(order, account)
            order, command, mounts = await workspace.prepare(command, log, starter.run_installer)
        attempt = _Attempt(order, command, log, workspace)
        return await starter.run(attempt, mounts, handover if order.can_outlive_worker else None)
    except LeftToSuccessor:
        workspace = None  # the command continues in it
        raise
    except InstallationFailed as failure:
        return await failure.result(log)
    except (Refused, ValueError) as refusal:  # includes options from a newer release
        return Ran(began=False, error=str(refusal), is_final=True)
    except (OSError, ChronosError) as error:
        return Ran(began=False, error=f"the command could not be started: {error}")
    finally:
        log.close()
        if workspace:
            workspace.remove_soon()


async def resume(
    found: FoundCommand,
    log: LogWriter,
    lease: LeaseEnd,
    handover: Handover,
    workspaces: Workspaces | None = None,
) -> Ran:
    """Continue with the command of an earlier worker, and otherwise do what `run` does."""
    workspace = workspaces.find(found.order) if workspaces else None
    attempt, source = (
        _Attempt(found.order, found.order.command, log, workspace, found),
        found.source,
    )
    try:
        if isinstance(source, SavedResult):
            return await attempt.read_saved(source)
        process = Process(
            source.handle, source.stdout, source.stderr, source.script_folder, lease, source.note
        )
        file = OutputFile(source.output_file, source.output_path)
        with source.handle.control, contextlib.closing(file), handover.track(process):
            return await attempt.follow(process, file)
    except LeftToSuccessor:
        workspace = None  # the command continues in it
        raise
    finally:
        log.close()
        if workspace:
            workspace.remove_soon()


class _Starter(NamedTuple):
    """Starts the processes of one attempt: its command, and before that any installation."""

    settings: CommandSettings
    shims: ShimPool
    account: Account
    lease: LeaseEnd

    async def run(
        self, attempt: _Attempt, mounts: Sequence[Mount], handover: Handover | None = None
    ) -> Ran:
        order, command = attempt.order, attempt.command
        is_sandbox = command.mode == "sandbox"
        async with self.shims.acquire() as shim:
            with contextlib.closing(OutputFile.create(self.account, is_pipe=is_sandbox)) as file:

                def start(launch: Launch) -> Process:
                    return start_process(
                        shim,
                        launch._replace(output_file=file.own_path),
                        command.input,
                        timeout_s=order.timeout_us / 1e6,
                        lock_file=self.settings.lock_file,
                        lease=self.lease,
                        merges_streams=order.merges_streams,
                        terms=handover.terms(order, file.descriptor) if handover else None,
                    )

                if is_sandbox:
                    box = SandboxedCommand(order, command, self.settings, file.path, start, mounts)
                    return await attempt.follow(box.process, file, box=box)
                process = start(host_launch(order, command, self.account, file.path))
                with handover.track(process) if handover else contextlib.nullcontext():
                    return await attempt.follow(process, file)

    async def run_installer(self, order: Order, command: Command, mounts: Sequence[Mount]) -> Ran:
        """Run a command whose output is only returned, and not logged."""
        order = structs.replace(order, merges_streams=True, captures_output=False)
        return await self.run(_Attempt(order, command, LogWriter(None, order.log_id)), mounts)


def _check_mode(order: Order, settings: CommandSettings) -> Command:
    command = order.command
    if command.mode not in settings.modes:
        raise Refused(
            f"this machine runs no commands in mode {command.mode}; start Chronos there with "
            f"--commands {command.mode}, or add the mode to commands.modes in its configuration"
        )
    return command


class _Attempt:
    """Collects the output and the result of a command, which an earlier worker may have started."""

    def __init__(
        self,
        order: Order,
        command: Command,
        log: LogWriter,
        workspace: Workspace | None = None,
        found: FoundCommand | None = None,
    ):
        self._workspace = workspace
        self.order = order
        self.command = command
        self._log = log
        self._found = found
        self._captured = StdoutBuffer(order.secrets.values()) if order.captures_output else None
        self._output = Output(command.output, log, order.redacted_texts, self._captured)
        self._has_gap = found is not None and found.progress is None

    @property
    def _lacks_step_output(self) -> bool:
        return self._has_gap and self.order.captures_output and not self.order.tolerates_gaps

    async def follow(
        self, process: Process, file: OutputFile, box: SandboxedCommand | None = None
    ) -> Ran:
        """Wait for a running command, and return its result."""
        try:
            try:
                await self._wait(process, box)
                if process.is_left:
                    file.leave()
                    process.leave(msgspec.json.encode(await self._progress()))
                    raise LeftToSuccessor
                ran = self._result(process.exit)
                ran = box.command_result(ran) if box and ran.began else ran
            finally:
                process.close()
                if box:
                    box.close()
            if not ran.began:
                return ran
            return await self._with_report(ran, file.read(self.order.redacted_texts))
        finally:
            process.release()

    async def read_saved(self, saved: SavedResult) -> Ran:
        """Return the result of a command that ended while it had no worker."""
        await self._continue_output()
        readers = self._output.stdout, self._output.stderr
        for reader, data in zip(readers, saved.unread, strict=True):
            reader.data_received(data)
        if saved.values is None:
            report = NO_REPORT.with_lost_outputs(_VALUES_LOST)
        else:
            report = with_output_file(NO_REPORT, saved.values, ())
        knows_secrets = not saved.had_secrets
        ran = await self._with_report(self._result(saved.exit), report, knows_secrets=knows_secrets)
        asyncio.get_running_loop().call_soon(saved.path.unlink, True)  # see `RunOrder`
        return ran

    async def _wait(self, process: Process, box: SandboxedCommand | None) -> None:
        """Read a command's output until it has ended, or is to be left to the next worker."""
        output, transports = self._output, list[asyncio.ReadTransport]()
        try:
            if self._found:
                await self._continue_output()
            transports += await asyncio.gather(
                _connect(process.stdout, output.stdout), _connect(process.stderr, output.stderr)
            )
            if self._lacks_step_output:
                process.terminate()
            await (box or process).wait()
        except asyncio.CancelledError:
            try:
                process.terminate()
                await (box or process).wait()
                output.final_text()  # logs the last output of its cleanup
            finally:
                for transport in transports:
                    transport.close()
            raise
        if process.is_left:
            for transport in transports:
                transport.close()
            return
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(OUTPUT_DRAIN_S):
                await output.wait_closed()

    async def _progress(self) -> Progress:
        """Put all that has been read into the log, and return what else the next worker needs."""
        output = self._output
        return Progress(
            written=output.written,
            held=output.suspend(),
            captured=self._captured.data if self._captured else b"",
            missing_bytes=await self._log.suspend(),
        )

    async def _continue_output(self) -> None:
        assert self._found is not None
        output, progress = self._output, self._found.progress
        await self._log.resume(progress.missing_bytes if progress else 0, output.add_to_excerpt)
        output.written = progress.written if progress else self._log.written
        if progress is None:
            self._log.notice(_GAP_NOTICE)
        elif self._captured:
            self._captured.add(progress.captured)
        output.resume(progress.held if progress else None)

    def _result(self, ended: Exit) -> Ran:
        if ended.error:
            error = f"the command could not be started: {ended.error}"
            return Ran(began=False, error=error, is_lost=ended.is_interrupted)
        is_lost = ended.is_interrupted or self._lacks_step_output
        return Ran(
            began=True,
            exit_status=ended.status if ended.status is None or ended.status >= 0 else None,
            signal=max(0, -(ended.status or 0)),
            output=self._output.final_text(),
            error=_STEP_OUTPUT_LOST if self._lacks_step_output else ended.problem,
            timed_out=ended.is_timeout,
            is_final=ended.has_survivors,
            is_lost=is_lost and not ended.has_survivors,
            written=self._output.written,
            cpu_us=round(ended.cpu_s * 1e6),
            memory_bytes=ended.memory_bytes,
            step_output=self._captured.step_output() if self._captured else "",
        )

    async def _with_report(
        self, ran: Ran, report: AttemptReport, *, knows_secrets: bool = True
    ) -> Ran:
        if self._workspace:
            ran = structs.replace(ran, report=report)
            ran = await self._workspace.with_files(ran, knows_secrets=knows_secrets)
            report = ran.report
        if self._has_gap and self.order.tolerates_gaps:
            report = report.with_warnings(_METRICS_WARNING)
        finds_cause = ran.has_failed_by_itself(self.command)
        stack = self._workspace.stack if self._workspace else None
        report = await self._log.finish(report, finds_cause=finds_cause, stack=stack)
        return structs.replace(ran, report=report)


async def _connect(pipe: int, reader: asyncio.Protocol) -> asyncio.ReadTransport:
    file = os.fdopen(pipe, "rb", buffering=0)
    transport, _ = await asyncio.get_running_loop().connect_read_pipe(lambda: reader, file)
    return transport

"""Runs a command on this machine, and terminates it with all of its child processes."""

from __future__ import annotations

import asyncio
import contextlib
import os
from typing import Final

from msgspec import structs

from engine.dispatch.commands.launch import Launch, Refused, account_of, host_launch
from engine.dispatch.commands.order import CommandSettings, LeaseEnd, Order, Ran
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.output_file import OutputFile
from engine.dispatch.commands.process import Process, no_lease
from engine.dispatch.commands.sandbox import sandbox_account
from engine.dispatch.commands.sandboxed import SandboxedCommand
from engine.dispatch.commands.shim_pool import ShimPool
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.logs.writer import LogWriter
from engine.model.targets.command import Command

OUTPUT_DRAIN_S: Final = 0.5
"""How long to wait for output after a command exits. Its children may hold the pipe open."""


async def run(
    order: Order,
    settings: CommandSettings,
    shims: ShimPool,
    log: LogWriter,
    lease: LeaseEnd = no_lease,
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
    """
    try:
        command = _check_mode(order, settings).filled(order.namespace, order.secrets)
        is_sandbox = command.mode == "sandbox"
        account = (sandbox_account if is_sandbox else account_of)(command.user, settings)
        async with shims.acquire() as shim:
            with contextlib.closing(OutputFile(account, is_pipe=is_sandbox)) as file:

                def start(launch: Launch) -> Process:
                    limits = order.timeout_us / 1e6, settings.lock_file, lease
                    launch = launch._replace(output_file=file.own_path)
                    return Process(
                        shim, launch, command.input, *limits, merges_streams=order.merges_streams
                    )

                if is_sandbox:
                    box = SandboxedCommand(order, command, settings, file.path, start)
                    ran = await _wait_for_result(order, command, log, box.process, box)
                else:
                    process = start(host_launch(order, command, account, file.path))
                    ran = await _wait_for_result(order, command, log, process)
                if not ran.began:
                    return ran
                report = file.read(order.redacted_texts)
                report = await log.finish(report, finds_cause=ran.has_failed_by_itself(command))
                return structs.replace(ran, report=report)
    except (Refused, ValueError) as refusal:  # includes options from a newer release
        return Ran(began=False, error=str(refusal), is_final=True)
    except OSError as os_error:
        return Ran(began=False, error=f"the command could not be started: {os_error}")
    finally:
        log.close()


def _check_mode(order: Order, settings: CommandSettings) -> Command:
    command = order.command
    if command.mode not in settings.modes:
        raise Refused(
            f"this machine runs no commands in mode {command.mode}; add the mode to "
            "commands.modes in its configuration"
        )
    return command


async def _wait_for_result(
    order: Order,
    command: Command,
    log: LogWriter,
    process: Process,
    box: SandboxedCommand | None = None,
) -> Ran:
    captured = StdoutBuffer(order.secrets.values()) if order.captures_output else None
    output = Output(command.output, log, order.redacted_texts, captured)
    try:
        transports = await asyncio.gather(
            _connect(process.stdout, output.stdout), _connect(process.stderr, output.stderr)
        )
        try:
            await (box or process).wait()
        except asyncio.CancelledError:
            try:
                process.terminate()
                # Before Python 3.11.3, timeouts do not work in a task that is being cancelled.
                await asyncio.create_task((box or process).wait())
                output.final_text()  # logs the last output of its cleanup
            finally:
                for transport in transports:
                    transport.close()
            raise
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(OUTPUT_DRAIN_S):
                await output.wait_closed()
        ended = process.exit
        if ended.error:
            error = f"the command could not be started: {ended.error}"
            return Ran(began=False, error=error, is_lost=ended.is_expired)
        ran = Ran(
            began=True,
            exit_status=ended.status if ended.status is None or ended.status >= 0 else None,
            signal=max(0, -(ended.status or 0)),
            output=output.final_text(),
            error=ended.problem,
            timed_out=ended.is_timeout,
            is_final=ended.has_survivors,
            is_lost=ended.is_expired and not ended.has_survivors,
            written=output.written,
            cpu_us=round(ended.cpu_s * 1e6),
            memory_bytes=ended.memory_bytes,
            step_output=captured.step_output() if captured else "",
        )
        return box.command_result(ran) if box else ran
    finally:
        process.close()
        if box:
            box.close()


async def _connect(pipe: int, reader: asyncio.Protocol) -> asyncio.ReadTransport:
    file = os.fdopen(pipe, "rb", buffering=0)
    transport, _ = await asyncio.get_running_loop().connect_read_pipe(lambda: reader, file)
    return transport

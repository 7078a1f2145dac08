"""Runs a command in a sandbox, enforces its resource limits and reports its result."""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate
from pathlib import Path
from typing import Final

import msgspec
import structlog
from msgspec import structs

from engine.dispatch.commands.cgroup import Cgroup, folder_for_groups, remove_left_over
from engine.dispatch.commands.launch import Mount
from engine.dispatch.commands.order import CommandSettings, Order, Ran
from engine.dispatch.commands.process import StartProcess
from engine.dispatch.commands.processes import descendant_usage
from engine.dispatch.commands.sandbox import sandbox_launch
from engine.logs.space import BLOCK_BYTES, Disk
from engine.model.targets.command import Command

log = structlog.get_logger(__name__)

USAGE_POLL_INTERVAL_S: Final = 0.2
REASON_MAX: Final = 500
FREE_RESERVES: Final = 2.0
HARMLESS_BYTES: Final = 64 << 20
"""A sandbox that has written more is killed once the disk has only twice its reserve free."""


class SandboxedCommand:
    """One execution of a command in a sandbox.

    Raises:
        Refused: a sandbox cannot be created.
    """

    def __init__(
        self,
        order: Order,
        command: Command,
        settings: CommandSettings,
        output_file: str,
        start: StartProcess,
        mounts: Sequence[Mount] = (),
    ):
        self._writable = [mount.source for mount in mounts if mount.is_writable]
        self._command = command
        self._cpu_seconds_max = command.cpus * (order.timeout_us / 1e6 + order.grace_s)
        self._group = _group(f"{order.execution_id}.{order.attempt}", command)
        self._reason = ""
        self._memory_bytes = 0
        self._status_pipe, status_writer = os.pipe()
        os.set_blocking(self._status_pipe, False)
        try:
            launch = sandbox_launch(
                order,
                command,
                settings,
                output_file,
                status_writer,
                self._group is not None,
                mounts,
            )
        except BaseException:
            os.close(status_writer)
            self.close()
            raise
        members = self._group.members_file if self._group else ""
        try:
            self.process = start(launch._replace(cgroup_file=members))
        except BaseException:
            self.close()
            raise

    async def wait(self) -> None:
        """Wait for the command to end, and kill it if it exceeds a limit that no cgroup has."""
        while not self._reason:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(USAGE_POLL_INTERVAL_S):
                    await self.process.wait()
                    return
            if self._group is None:
                await self._check_usage()
            if self._writable:
                await self._check_disk()
        self.process.kill()
        await self.process.wait()

    async def _check_disk(self) -> None:
        is_filling_disk = await asyncio.to_thread(_fills_disk, self._writable)
        if is_filling_disk:
            self._reason = "the command's files were about to fill the machine's disk"

    async def _check_usage(self) -> None:
        used = await asyncio.to_thread(descendant_usage, self.process.id)
        if used.memory_bytes > self._command.memory << 20:
            # Shared pages count too often if a process exits during the measurement.
            used = await asyncio.to_thread(descendant_usage, self.process.id)
        self._memory_bytes = max(self._memory_bytes, used.memory_bytes)
        if used.memory_bytes > self._command.memory << 20:
            self._reason = self._memory_error
        elif used.cpu_s > self._cpu_seconds_max:
            self._reason = (
                f"the command used more than {self._cpu_seconds_max:.1f} s of processor time"
            )

    def command_result(self, ran: Ran) -> Ran:
        """Convert the sandbox process's result into the result of the command inside it."""
        if self._group is not None:
            self._memory_bytes = self._group.memory_bytes
            if self._group.ran_out_of_memory:
                self._reason = self._memory_error
        limits = "rlimits" if self._group is None else "cgroup"
        ran = structs.replace(
            ran, memory_bytes=self._memory_bytes or ran.memory_bytes, limits=limits
        )
        status = self._status()
        was_stopped = ran.signal or ran.timed_out or ran.error or self._reason
        if status is None and not was_stopped:
            # The command left no status and nothing stopped it, so the sandbox never started it.
            return Ran(began=False, error=self._setup_error(ran), is_final=True, limits=limits)
        error = ran.error or self._reason
        return structs.replace(ran, exit_status=status, error=error, hint=self._limit_hint())

    def _setup_error(self, ran: Ran) -> str:
        if "Can't chdir to" in ran.output:
            return (
                f"the sandbox cannot enter the directory {self._command.directory}; "
                "list it under read or write, and check its permissions"
            )
        return f"the sandbox could not be started: {ran.output.strip()[:REASON_MAX]}"

    def _limit_hint(self) -> str:
        """Describe the sandbox's limits, which may be the hidden cause of any failure.

        When a limit is reached, the kernel only fails a system call, without saying why.
        """
        memory, processes = self._command.memory, self._command.processes
        return (
            f"the sandbox is limited to {memory} MiB of memory, {processes} processes "
            f"and {memory // 2} MiB in /tmp"
        )

    def close(self) -> None:
        """Release the sandbox's status pipe and control group."""
        os.close(self._status_pipe)
        if self._group is not None:
            self._group.close()

    @property
    def _memory_error(self) -> str:
        return f"the command used more than {self._command.memory} MiB of memory"

    def _status(self) -> int | None:
        """Return the command's exit status from bubblewrap, or None if it never started."""
        with contextlib.suppress(BlockingIOError):
            for line in os.read(self._status_pipe, 1 << 16).splitlines():
                if "exit-code" in (message := msgspec.json.decode(line)):
                    return int(message["exit-code"])
        return None


def _fills_disk(folders: Sequence[Path]) -> bool:
    """Return whether the disk of some folders is almost full, and they have a share in that."""
    with contextlib.suppress(OSError):  # a file has just been deleted; the next check counts again
        if not Disk.of(folders[0]).has_space(FREE_RESERVES):
            paths = (path for folder in folders for path in folder.rglob("*"))
            sizes = accumulate(max(BLOCK_BYTES, path.lstat().st_size) for path in paths)
            return any(size > HARMLESS_BYTES for size in sizes)
    return False


def _group(name: str, command: Command) -> Cgroup | None:
    folder = _folder()
    if folder is None:
        return None
    try:
        remove_left_over(folder)
        return Cgroup(folder, name, command)
    except OSError as error:
        log.warning("cannot create a control group for a command", error=str(error))
        return None


@lru_cache(1)
def _folder() -> Path | None:
    return folder_for_groups()

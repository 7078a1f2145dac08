"""Starts and terminates a command's process tree through a shim process."""

from __future__ import annotations

import asyncio
import contextlib
import marshal
import math
import os
import shutil
import signal
from collections.abc import Callable
from typing import Any, Final, NamedTuple, TypeAlias

from engine.core.system.descriptors import send_descriptors
from engine.core.system.files import anonymous_file
from engine.core.system.processes import descendants, send, start_time
from engine.dispatch.commands import shim
from engine.dispatch.commands.launch import Launch
from engine.dispatch.commands.order import LeaseEnd
from engine.dispatch.commands.shim_pool import ShimHandle

RENEW_S: Final = 0.25
"""How often the shim is sent the current expiry time of the command's lease."""


def no_lease() -> float:
    """Return a lease that never expires, for a command that no other machine will take over."""
    return math.inf


class Exit(NamedTuple):
    """How a command ended, as reported by the shim process that supervises it.

    `status` is the exit status, or the negated number of a signal. `reason` says why the shim
    terminated the command, and `error` why it could not start it.
    """

    status: int | None = None
    cpu_s: float = 0.0
    memory_bytes: int = 0
    reason: str = ""
    error: str = ""
    has_survivors: bool = False
    is_shim_lost: bool = False

    @property
    def is_timeout(self) -> bool:
        """Whether the command ran longer than its timeout."""
        return self.reason == shim.TIMEOUT

    @property
    def is_expired(self) -> bool:
        """Whether the command's lease expired."""
        return self.reason == shim.EXPIRED

    @property
    def problem(self) -> str:
        """The error that the exit status does not explain, if there is one."""
        if self.has_survivors:
            return (
                "some of the command's processes could not be terminated and may still be running"
            )
        if self.is_shim_lost:
            return "terminated because the process that supervised it was killed"
        return "terminated because its machine lost contact with the cluster" * self.is_expired


class Process:
    """A running command, started immediately on the current event loop.

    Args:
        handle: the shim that runs the command.
        launch: the command to start. Its `files` are closed here, and its script is removed.
        input_text: the command's standard input.
        timeout_s: seconds after which the command is terminated.
        lock_file: a file that stays locked until the command has ended. Empty for none.
        lease: the command is terminated when this expires, even if Chronos itself is suspended.
        merges_streams: whether standard error is written to the pipe of standard output.

    Raises:
        OSError: the command cannot be started.

    Attributes:
        id: the process ID of the shim, from which all of the command's processes descend.
        stdout: the read end of the pipe for standard output. The caller closes it.
        stderr: the same for standard error.
        exit: how the command ended, once it has.
    """

    def __init__(
        self,
        handle: ShimHandle,
        launch: Launch,
        input_text: str,
        timeout_s: float,
        lock_file: str,
        lease: LeaseEnd,
        *,
        merges_streams: bool = False,
    ):
        self._loop = asyncio.get_running_loop()
        self._ended = asyncio.Event()
        self.id, self._shim_started, self._control = handle
        self._lease = lease
        self._lease_sent = lease()
        self._script_folder = launch.script_folder
        self._report = b""
        self._renewal: asyncio.TimerHandle | None = None
        self.exit = Exit()
        with contextlib.ExitStack() as always, contextlib.ExitStack() as on_error:
            on_error.callback(self._remove_script)
            for file in launch.files:
                always.callback(os.close, file)

            def pipe() -> tuple[int, int]:
                reading, writing = os.pipe()
                on_error.callback(os.close, reading)
                always.callback(os.close, writing)
                # otherwise it could not open /dev/stdout and /dev/stderr
                if launch.account.is_other_user:
                    os.fchown(writing, launch.account.uid, launch.account.gid)
                return reading, writing

            stdin = _input_file(input_text)
            always.callback(os.close, stdin)
            self.stdout, stdout = pipe()
            self.stderr, stderr = pipe()
            stderr = stdout if merges_streams else stderr
            limits = {
                "timeout_s": timeout_s,
                "lock_file": lock_file,
                "lease_until": self._lease_sent,
            }
            spec = marshal.dumps(_spec(launch) | limits)
            spec_file = anonymous_file(spec)
            always.callback(os.close, spec_file)
            files = [spec_file, stdin, stdout, stderr, *launch.files, self.stdout, self.stderr]
            send_descriptors(self._control, len(spec), files)
            on_error.pop_all()
        self._loop.add_reader(self._control, self._receive)
        if lease is not no_lease:
            self._renew()

    async def wait(self) -> None:
        """Wait until the command has ended."""
        await self._ended.wait()

    def terminate(self) -> None:
        """Send SIGTERM to all of the command's processes, and SIGKILL after its grace period."""
        self._send(shim.TERMINATE)

    def kill(self) -> None:
        """Send SIGKILL to all of the command's processes."""
        if not self._ended.is_set() and self._has_own_id():
            send(descendants(self.id), signal.SIGKILL)

    def close(self) -> None:
        """Kill the command if it is still running, when the caller can no longer wait for it."""
        if not self._ended.is_set():
            self.kill()
            self._finish()

    def _renew(self) -> None:
        if (until := self._lease()) != self._lease_sent and self._send(b"%f\n" % until):
            self._lease_sent = until
        self._renewal = self._loop.call_later(RENEW_S, self._renew)

    def _send(self, message: bytes) -> bool:
        try:
            self._control.send(message)
        except OSError:  # the shim has exited, or is not reading
            return False
        return True

    def _receive(self) -> None:
        try:
            data = self._control.recv(1 << 16)
        except BlockingIOError:
            return
        except ConnectionError:  # it exited without reading our last message
            data = b""
        self._report += data
        if not data:
            self._finish()

    def _finish(self) -> None:
        self._loop.remove_reader(self._control)
        self._control.close()
        if self._renewal is not None:
            self._renewal.cancel()
        if self._report:
            self.exit = Exit(**marshal.loads(self._report))  # noqa: S302  # written by the shim
        else:
            self._kill_session()
            self._remove_script()
            self.exit = Exit(status=-signal.SIGKILL, is_shim_lost=True)
        if os.getpid() == 1:  # it inherits the shims of a fork server that has died
            with contextlib.suppress(ChildProcessError):
                os.waitpid(self.id, 0)
        self._ended.set()

    def _remove_script(self) -> None:
        if self._script_folder:
            shutil.rmtree(self._script_folder, ignore_errors=True)

    def _kill_session(self) -> None:
        """Kill the shim, and the processes that descend from it or are in its session."""
        if self._has_own_id():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.id, signal.SIGKILL)
            send(descendants(self.id), signal.SIGKILL)

    def _has_own_id(self) -> bool:
        """Return whether no other process has the shim's ID. None can while its session exists."""
        return start_time(self.id) in (b"", self._shim_started)


StartProcess: TypeAlias = Callable[[Launch], Process]


def _input_file(text: str) -> int:
    return anonymous_file(text.encode()) if text else os.open(os.devnull, os.O_RDONLY)


def _spec(launch: Launch) -> dict[str, Any]:
    account, user = launch.account, None
    if account.is_other_user:
        user = account.uid, account.gid, os.getgrouplist(account.name, account.gid)
    return {
        "arguments": launch.arguments,
        "environment": launch.environment,
        "files": len(launch.files),
        "user": user,
        "grace_s": launch.grace_s,
        "script_folder": launch.script_folder,
        "output_file": launch.output_file,
        "is_sandbox": launch.is_sandbox,
        "cgroup_file": launch.cgroup_file,
    }

"""Starts and terminates a command's process tree through a shim process."""

from __future__ import annotations

import asyncio
import contextlib
import marshal
import math
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable
from typing import Any, Final, NamedTuple, TypeAlias

import engine
from engine.core.system.files import anonymous_file
from engine.core.system.processes import descendants, send
from engine.dispatch.commands import shim
from engine.dispatch.commands.launch import Launch
from engine.dispatch.commands.order import LeaseEnd

RENEW_S: Final = 0.25
"""How often the shim is sent the current expiry time of the command's lease."""
_IMPORT_SHIM: Final = (
    "import sys; sys.path += sys.argv[1:3]; import shim; shim.main(*map(int, sys.argv[3:]))"
)
"""Unlike a script, an imported module is not compiled again for every command."""
_SHIM_PATH: Final = (os.path.dirname(shim.__file__), os.path.dirname(engine.__path__[0]))
"""The shim is imported without its package, which takes long to load."""
_SHIM_ARGUMENTS: Final = ("-I", "-S", "-B", "-c", _IMPORT_SHIM, *_SHIM_PATH)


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
    reason: str = ""
    error: str = ""
    has_survivors: bool = False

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
        return "terminated because its machine lost contact with the cluster" * self.is_expired


class Process:
    """A running command, started immediately on the current event loop.

    Args:
        launch: the command to start. Its `files` are closed here, and its script is removed.
        stdin: the descriptor of the command's standard input.
        timeout_s: seconds after which the command is terminated.
        lock_file: a file that stays locked until the command has ended. Empty for none.
        lease: the command is terminated when this expires, even if Chronos itself is suspended.
        separate_stdout: whether standard output gets its own pipe.

    Raises:
        OSError: the command cannot be started.

    Attributes:
        id: the process ID of the shim, from which all of the command's processes descend.
        reading: the read end of the command's output pipe. The caller closes it.
        stdout: the read end of the standard output pipe, if that is separate.
        exit: how the command ended, once it has.
    """

    def __init__(
        self,
        launch: Launch,
        stdin: int,
        timeout_s: float,
        lock_file: str,
        lease: LeaseEnd,
        *,
        separate_stdout: bool = False,
    ):
        self._loop = asyncio.get_running_loop()
        self._ended = asyncio.Event()
        self._lease = lease
        self._script_folder = launch.script_folder
        self._report = b""
        self._renewal: asyncio.TimerHandle | None = None
        self.exit = Exit()
        self.stdout: int | None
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

            self.reading, stderr = pipe()
            self.stdout, stdout = pipe() if separate_stdout else (None, stderr)
            self._control, remote = socket.socketpair()
            on_error.enter_context(self._control)
            always.enter_context(remote)
            # The shim holds these open, so SIGPIPE cannot cut a cleanup short if this program dies.
            readers = [end for end in (self.reading, self.stdout) if end is not None]
            limits = {"timeout_s": timeout_s, "lock_file": lock_file, "lease_until": lease()}
            spec = anonymous_file(marshal.dumps(_spec(launch) | limits | {"readers": readers}))
            always.callback(os.close, spec)
            self._shim = subprocess.Popen(
                [sys.executable, *_SHIM_ARGUMENTS, str(remote.fileno()), str(spec)],
                stdin=stdin,
                stdout=stdout,
                stderr=stderr,
                cwd="/",
                start_new_session=True,
                pass_fds=(remote.fileno(), spec, *readers, *launch.files),
            )
            on_error.pop_all()
        self.id = self._shim.pid
        self._control.setblocking(False)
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
        if not self._ended.is_set():
            send(descendants(self.id), signal.SIGKILL)

    def close(self) -> None:
        """Kill the command if it is still running, when the caller can no longer wait for it."""
        if not self._ended.is_set():
            self.kill()
            self._finish()

    def _renew(self) -> None:
        self._send(b"%f\n" % self._lease())
        self._renewal = self._loop.call_later(RENEW_S, self._renew)

    def _send(self, message: bytes) -> None:
        with contextlib.suppress(OSError):  # the shim has exited
            self._control.send(message)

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
            self.exit = Exit(status=-signal.SIGKILL)
        self._shim.wait()
        self._ended.set()

    def _remove_script(self) -> None:
        if self._script_folder:
            shutil.rmtree(self._script_folder, ignore_errors=True)

    def _kill_session(self) -> None:
        """Kill the process session of the shim that supervises the command.

        The session's id cannot be reused, as the shim is not reaped yet.
        """
        os.kill(self.id, signal.SIGKILL)
        send(descendants(self.id), signal.SIGKILL)


StartProcess: TypeAlias = Callable[[Launch], Process]


def _spec(launch: Launch) -> dict[str, Any]:
    account, user = launch.account, None
    if account.is_other_user:
        user = account.uid, account.gid, os.getgrouplist(account.name, account.gid)
    return {
        "arguments": launch.arguments,
        "environment": launch.environment,
        "files": launch.files,
        "user": user,
        "grace_s": launch.grace_s,
        "script_folder": launch.script_folder,
        "is_sandbox": launch.is_sandbox,
        "cgroup_file": launch.cgroup_file,
        "parent": os.getpid(),
    }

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
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from engine.core.system.descriptors import send_descriptors
from engine.core.system.files import anonymous_file
from engine.core.system.processes import descendants, send, start_time
from engine.dispatch.commands import shim, succession
from engine.dispatch.commands.launch import Launch
from engine.dispatch.commands.order import LeaseEnd
from engine.dispatch.commands.shim_pool import ShimHandle

RENEW_S: Final = 0.25
"""How often the shim is sent the current expiry time of the command's lease."""
_INTERRUPTIONS: Final = {
    shim.EXPIRED: "its machine lost contact with the cluster",
    shim.STOPPED: "its worker stopped",
    shim.ABANDONED: f"its worker stopped, and did not return within {succession.WAIT_S:g} s",
    shim.SHUT_DOWN: "its machine was shut down",
}


def no_lease() -> float:
    """Return a lease that never expires, for a command that no other machine will take over."""
    return math.inf


class Exit(NamedTuple):
    """How a command ended, as reported by the shim process that supervises it.

    `status` is the exit status, or the negated number of a signal. `reason` says why the shim
    terminated the command, and `error` why it could not start it. `has_unfinished_work` is set if
    the command succeeded, but its background processes had to be terminated.
    """

    status: int | None = None
    cpu_s: float = 0.0
    memory_bytes: int = 0
    reason: str = ""
    error: str = ""
    has_survivors: bool = False
    is_shim_lost: bool = False
    has_unfinished_work: bool = False

    @property
    def is_timeout(self) -> bool:
        """Whether the command ran longer than its timeout."""
        return self.reason == shim.TIMEOUT

    @property
    def is_interrupted(self) -> bool:
        """Whether the command was terminated through no fault of its own."""
        return self.reason in _INTERRUPTIONS

    @property
    def problem(self) -> str:
        """The error that the exit status does not explain, if there is one."""
        if self.has_survivors:
            return (
                "some of the command's processes could not be terminated and may still be running"
            )
        if self.has_unfinished_work:
            return (
                "it exited while its background processes were at work, and they did not finish "
                "in time; wait for them, or stop them before the end"
            )
        if self.is_shim_lost:
            return "terminated because the process that supervised it was killed"
        return f"terminated because {_INTERRUPTIONS[self.reason]}" if self.is_interrupted else ""


class HandoverTerms(NamedTuple):
    """The details that a shim needs in order to pass its command on to the next worker.

    Attributes:
        path: where it puts its socket and the result, without their suffixes.
        note: the order, for that worker.
        note_without_secrets: what it writes to disk instead, or nothing if the note has none.
        output_file: the descriptor of the command's `CHRONOS_OUTPUT`.
    """

    path: str
    note: bytes
    note_without_secrets: bytes
    output_file: int | None


def start_process(
    handle: ShimHandle,
    launch: Launch,
    input_text: str,
    *,
    timeout_s: float,
    lock_file: str,
    lease: LeaseEnd,
    merges_streams: bool = False,
    terms: HandoverTerms | None = None,
) -> Process:
    """Have a shim start a command immediately.

    Args:
        handle: the shim that runs the command.
        launch: the command to start. Its `files` are closed here, and its script is removed.
        input_text: the command's standard input.
        timeout_s: seconds after which the command is terminated.
        lock_file: a file that stays locked until the command has ended. Empty for none.
        lease: the command is terminated when this expires, even if Chronos itself is suspended.
        merges_streams: whether standard error is written to the pipe of standard output.
        terms: lets the command outlive this process. It needs `lock_file`.

    Raises:
        OSError: the command cannot be started.
    """
    with contextlib.ExitStack() as always, contextlib.ExitStack() as on_error:
        on_error.callback(_remove_script, launch.script_folder)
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
        (stdout, stdout_sink), (stderr, stderr_sink) = pipe(), pipe()
        streams = stdin, stdout_sink, stdout_sink if merges_streams else stderr_sink
        kept, note = [stdout, stderr], None
        if terms:
            note = anonymous_file(terms.note)
            on_error.callback(os.close, note)
            kept += [note] if terms.output_file is None else [note, terms.output_file]
        lease_until = lease()
        conditions = {
            "timeout_s": timeout_s,
            "lock_file": lock_file,
            "lease_until": lease_until,
            "handover_path": terms.path if terms else "",
            "note_without_secrets": terms.note_without_secrets if terms else b"",
        }
        spec = marshal.dumps(_spec(launch) | conditions)
        spec_file = anonymous_file(spec)
        always.callback(os.close, spec_file)
        send_descriptors(handle.control, len(spec), [spec_file, *streams, *launch.files, *kept])
        on_error.pop_all()
    return Process(handle, stdout, stderr, launch.script_folder, lease, note, lease_until)


class Process:
    """A command that a shim is running, as seen from the current event loop.

    Args:
        note: the file that the shim passes on to the next worker, if the command can outlive this.
        known_lease: the end of the lease as the shim has it, if that is known.

    Attributes:
        id: the process ID of the shim, from which all of the command's processes descend.
        stdout: the read end of the pipe for standard output. The caller closes it.
        stderr: the same for standard error.
        exit: how the command ended, once it has.
        is_left: whether the wait for it has ended because it is left to the next worker.
    """

    def __init__(
        self,
        handle: ShimHandle,
        stdout: int,
        stderr: int,
        script_folder: str,
        lease: LeaseEnd,
        note: int | None = None,
        known_lease: float = math.nan,
    ):
        self._loop = asyncio.get_running_loop()
        self._ended = asyncio.Event()
        self.id, self._shim_started, self._control = handle
        self.stdout, self.stderr = stdout, stderr
        self._lease = lease
        self._lease_sent = known_lease
        self._script_folder = script_folder
        self._note = note
        self._report = b""
        self._renewal: asyncio.TimerHandle | None = None
        self._is_terminating = self.is_left = False
        self.exit = Exit()
        self._loop.add_reader(self._control, self._receive)
        if lease is not no_lease:
            self._renew()

    async def wait(self) -> None:
        """Wait until the command has ended."""
        await self._ended.wait()

    def terminate(self) -> None:
        """Send SIGTERM to all of the command's processes, and SIGKILL after its grace period."""
        self._is_terminating = True
        self._send(shim.TERMINATE)

    def stop_waiting(self) -> None:
        """End the wait for a command that is to be left, unless it is ending anyway."""
        if not (self._ended.is_set() or self._is_terminating):
            self.is_left = True
            self._stop_listening()
            self._ended.set()

    def leave(self, postscript: bytes) -> None:
        """Add a line to the note, and let the shim wait for the next worker."""
        assert self._note is not None
        with contextlib.suppress(OSError):  # that worker then assumes that this one was killed
            os.pwrite(self._note, b"\n" + postscript, os.fstat(self._note).st_size)
        self._control.close()

    def release(self) -> None:
        """Let a shim that keeps the result exit once that is recorded; see `RunOrder`."""
        if self._note is None:
            return
        os.close(self._note)
        if self._report and not self.is_left:
            self._loop.call_soon(_confirm, socket.socket(fileno=self._control.detach()))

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

    def _stop_listening(self) -> None:
        self._loop.remove_reader(self._control)
        if self._renewal is not None:
            self._renewal.cancel()

    def _finish(self) -> None:
        self._stop_listening()
        if self._report:
            self.exit = Exit(**marshal.loads(self._report))  # noqa: S302  # written by the shim
        else:
            self._kill_session()
            _remove_script(self._script_folder)
            self.exit = Exit(status=-signal.SIGKILL, is_shim_lost=True)
        if os.getpid() == 1:  # it inherits the shims of a fork server that has died
            with contextlib.suppress(ChildProcessError):
                os.waitpid(self.id, 0)
        self._ended.set()

    def _kill_session(self) -> None:
        """Kill the shim, and the processes that descend from it or are in its session."""
        if self._has_own_id():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.id, signal.SIGKILL)
            send(descendants(self.id), signal.SIGKILL)

    def _has_own_id(self) -> bool:
        """Return whether no other process has the shim's ID. None can while its session exists."""
        return start_time(self.id) in (b"", self._shim_started)


type StartProcess = Callable[[Launch], Process]


def _confirm(control: socket.socket) -> None:
    with control, contextlib.suppress(OSError):  # the shim was killed
        control.send(shim.RECORDED)


def _remove_script(folder: str) -> None:
    if folder:
        shutil.rmtree(folder, ignore_errors=True)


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
        "daemon_statuses": launch.daemon_statuses,
        "success_statuses": launch.success_statuses,
    }

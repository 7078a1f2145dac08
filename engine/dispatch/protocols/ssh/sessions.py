"""Runs commands on one SSH host, one session each, over as few connections as possible."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, Final

from asyncssh import Error, SSHClientChannel, SSHClientConnection, SSHClientSession

from engine.dispatch.commands import Ran
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.output_file import with_output_file
from engine.dispatch.protocols.ssh.script import START
from engine.dispatch.protocols.ssh.trailer import Trailer
from engine.dispatch.replies import NotSent, describe_error
from engine.model.runs.outcome import UNCONFIRMED_SUFFIX
from engine.model.runs.report import NO_REPORT
from engine.model.workflows.step_output import unavailable

SESSIONS_PER_CONNECTION: Final = 10
"""Maximum sessions per SSH connection. This is OpenSSH's default for MaxSessions."""
WINDOW: Final = 256 * 1024
"""SSH flow control window: the bytes of output that a host may send unacknowledged."""
KILL_WAIT_S: Final = 3.0
"""Seconds to wait for a cancelled command after its grace period."""
OUTPUT_DRAIN_TIMEOUT_S: Final = 2.0
"""Seconds to wait for output after a command exits. Its background processes may keep it open."""
_INCOMPLETE: Final = unavailable(
    "may be truncated, because the host did not close it after the command had ended; "
    "redirect the output of background processes"
)

type SshConnector = Callable[[], Awaitable[SSHClientConnection]]


class Session(SSHClientSession[bytes]):
    """SSH session that runs one command on a host.

    Args:
        output: receives the command's output.
    """

    def __init__(self, output: Output):
        self._output = output
        self.trailer = Trailer()
        self._is_drained = False
        self._channel: SSHClientChannel[bytes]
        self._finished = asyncio.Event()
        self._status: int | None = None
        self._signal = 0
        self._error = ""
        self._timed_out = False
        self.has_begun = False
        """Whether any part of the command may have run."""

    async def run(self, script: str, grace_s: float) -> None:
        """Run a script until it exits. Cancelling this call also terminates it on the host."""
        self.has_begun = True
        try:
            # the account has no login shell; the exit status shows it
            with suppress(BrokenPipeError):
                self._channel.write(script.encode())
            await self._finished.wait()
            with suppress(TimeoutError):
                async with asyncio.timeout(OUTPUT_DRAIN_TIMEOUT_S):
                    await self._output.wait_closed()
        except asyncio.CancelledError:
            if not self._finished.is_set():
                self._timed_out = True
                self._channel.write_eof()
                with suppress(TimeoutError):
                    await asyncio.wait_for(self._finished.wait(), grace_s + KILL_WAIT_S)
                if self._status is None and not self._signal:
                    self._error = UNCONFIRMED_SUFFIX
            raise

    def command_result(self, secrets: tuple[str, ...]) -> Ran:
        """Return the result of the SSH command after it has finished."""
        self._output.stderr.data_received(self.trailer.take(b""))
        cpu_us, file = self.trailer.read() or (0, b"")
        step_output = ""
        if captured := self._output.captured:
            step_output = captured.step_output() if self._is_drained else _INCOMPLETE
        return Ran(
            began=True,
            exit_status=self._status,
            signal=self._signal,
            output=self._output.final_text(),
            error=self._error,
            timed_out=self._timed_out,
            written=self._output.written,
            cpu_us=cpu_us,
            step_output=step_output,
            report=with_output_file(NO_REPORT, file, secrets),
        )

    def close(self) -> None:
        """Close the SSH session's channel."""
        self._channel.abort()

    # ---- asyncssh callbacks ----------------------------------------------------------------------

    def connection_made(self, chan: SSHClientChannel[bytes]) -> None:
        """Attach the output readers to the newly opened SSH channel."""
        self._channel = chan
        self._output.stdout.connection_made(chan)
        self._output.stderr.connection_made(chan)

    def data_received(self, data: bytes, datatype: Any) -> None:
        """Pass a chunk of the command's output to the matching reader."""
        if datatype is None:
            self._output.stdout.data_received(data)
        else:
            self._output.stderr.data_received(self.trailer.take(data))

    def eof_received(self) -> bool:
        """Record the end of the command's output, and keep its standard input open."""
        self._is_drained = True
        return True

    def exit_status_received(self, status: int) -> None:
        """Record the command's exit status and mark it as finished."""
        self._status = status
        self._finished.set()

    def exit_signal_received(self, name: str, core_dumped: bool, msg: str, lang: str) -> None:
        """Record the signal that killed the command and mark it as finished."""
        self._signal = getattr(signal, f"SIG{name}", signal.SIGKILL)
        self._finished.set()

    def connection_lost(self, exc: Exception | None) -> None:
        """Mark the command as finished, with an error if the connection closed before it exited."""
        if not self._finished.is_set() and not self._timed_out:
            reason = _reason(exc) if exc else "the host sent no status"
            self._error = f"was still running when the connection closed: {reason}"
        self._output.stdout.connection_lost(exc)
        self._output.stderr.connection_lost(exc)
        self._finished.set()


class _Login:
    """SSH connection and the number of sessions open on it."""

    __slots__ = ("connection", "is_full", "sessions")

    def __init__(self, connection: SSHClientConnection):
        self.connection = connection
        self.sessions = 0
        self.is_full = False
        """Whether the host has refused to open another session on this connection."""

    @property
    def has_capacity(self) -> bool:
        """Whether another session can be opened on this SSH connection."""
        return (
            not self.is_full
            and self.sessions < SESSIONS_PER_CONNECTION
            and not self.connection.is_closed()
        )


class SshClient:
    """Pool of SSH connections to one host, with one session for each command.

    Args:
        enter: function that opens another authenticated connection.
        connection: the first connection.
    """

    def __init__(self, enter: SshConnector, connection: SSHClientConnection):
        self._connect = enter
        self._logins = [_Login(connection)]
        self._login_lock = asyncio.Lock()

    @property
    def is_open(self) -> bool:
        """Whether at least one SSH connection to the host is open."""
        return any(not login.connection.is_closed() for login in self._logins)

    @asynccontextmanager
    async def open_session(self, session: Session) -> AsyncIterator[None]:
        """Start a shell for a session on the host. The shell waits for its script.

        Raises:
            NotSent: the host did not start a shell.
        """
        login = await self._start_shell(session)
        try:
            yield
        finally:
            session.close()
            self._release_slot(login)

    async def _start_shell(self, session: Session) -> _Login:
        while True:
            login, is_new = await self._acquire_slot()
            try:
                await login.connection.create_session(
                    lambda: session, START, encoding=None, window=WINDOW
                )
            except BaseException as error:
                login.is_full = True  # possibly because of an abandoned session
                self._release_slot(login)
                if not isinstance(error, Exception):
                    raise
                if is_new:
                    raise NotSent(f"the host did not start a shell: {_reason(error)}") from None
            else:
                return login

    async def _acquire_slot(self) -> tuple[_Login, bool]:
        """Reserve a session slot, and return its connection and whether that is new."""
        async with self._login_lock:  # hosts reject too many simultaneous logins
            login = next((candidate for candidate in self._logins if candidate.has_capacity), None)
            is_new = login is None
            if login is None:
                try:
                    login = _Login(await self._connect())
                except Exception as error:
                    raise NotSent(
                        f"could not connect to the SSH server: {describe_error(error)}"
                    ) from error
                self._logins.append(login)
            login.sessions += 1
            return login, is_new

    def _release_slot(self, login: _Login) -> None:
        """Release a session slot, and close the SSH connection if it is no longer needed."""
        login.sessions -= 1
        if not login.sessions and (len(self._logins) > 1 or not login.has_capacity):
            self._logins.remove(login)
            login.connection.close()

    async def close(self) -> None:
        """Close all SSH connections, which terminates the commands still running on them."""
        for login in self._logins:
            login.connection.close()


def _reason(error: Exception) -> str:
    return error.reason if isinstance(error, Error) else describe_error(error)

"""Commands on one host: a session for each, over as few connections as the host allows."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, TypeAlias

from asyncssh import Error, SSHClientChannel, SSHClientConnection, SSHClientSession

from engine.dispatch.commands import Ran
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.stdout import StdoutReader
from engine.dispatch.protocols.ssh.script import START
from engine.dispatch.replies import NotSent, reason_of
from engine.model.step_output import unavailable

SESSIONS: Final = 10
"""So many OpenSSH lets a connection have, unless its MaxSessions says otherwise."""
WINDOW: Final = 256 * 1024
"""So many bytes of output a host may send ahead."""
GRACE_S: Final = 4.0
"""What the host ends itself within three seconds, and the way there."""
LAST_WORDS_S: Final = 2.0
"""So long output is waited for once a command is over: what it left behind may keep it open."""
_INCOMPLETE: Final = unavailable(
    "may be truncated, because the host did not close it after the command had ended; "
    "redirect the output of background processes"
)

Enter: TypeAlias = Callable[[], Awaitable[SSHClientConnection]]


class Session(SSHClientSession[bytes]):
    """A command on a host.

    Args:
        output: takes what it writes.
        stdout: receives standard output instead, if a workflow step refers to it.
    """

    def __init__(self, output: Output, stdout: StdoutReader | None = None):
        self._output = output
        self._stdout = stdout
        self._is_drained = False
        self._channel: SSHClientChannel[bytes]
        self._over = asyncio.Event()
        self._status: int | None = None
        self._signal = 0
        self._fault = ""
        self._was_late = False
        self.has_begun = False
        """Whether anything of the command may have run."""

    async def run(self, script: str) -> None:
        """Run a script to its end; it is ended on the host, too, where this is cancelled."""
        self.has_begun = True
        try:
            with suppress(BrokenPipeError):  # nobody logs in there; its status will tell
                self._channel.write(script.encode())
            await self._over.wait()
            with suppress(TimeoutError):
                async with asyncio.timeout(LAST_WORDS_S):
                    await self._output.closed.wait()
        except asyncio.CancelledError:
            if not self._over.is_set():
                self._was_late = True
                self._channel.write_eof()
                try:
                    async with asyncio.timeout(GRACE_S):
                        await self._over.wait()
                except TimeoutError:
                    self._fault = "may still run there"
            raise

    def came_to(self) -> Ran:
        """What came of it, once it is over."""
        step_output = ""
        if self._stdout is not None:
            received = self._stdout.finish()
            step_output = received if self._is_drained else _INCOMPLETE
        return Ran(
            began=True,
            exit_status=self._status,
            signal=self._signal,
            output=self._output.over(),
            error=self._fault,
            timed_out=self._was_late,
            written=self._output.written,
            step_output=step_output,
        )

    def close(self) -> None:
        """Give the session back."""
        self._channel.abort()

    # ---- what the host says ---------------------------------------------------------------------

    def connection_made(self, chan: SSHClientChannel[bytes]) -> None:
        """As in `SSHClientSession`."""
        self._channel = chan
        self._output.connection_made(chan)
        if self._stdout is not None:
            self._stdout.connection_made(chan)

    def data_received(self, data: bytes, datatype: Any) -> None:
        """As in `SSHClientSession`."""
        is_stdout = datatype is None
        (self._stdout if self._stdout and is_stdout else self._output).data_received(data)

    def eof_received(self) -> bool:
        """As in `SSHClientSession`; what the host reads stays open."""
        self._is_drained = True
        return True

    def exit_status_received(self, status: int) -> None:
        """As in `SSHClientSession`."""
        self._status = status
        self._over.set()

    def exit_signal_received(self, name: str, core_dumped: bool, msg: str, lang: str) -> None:
        """As in `SSHClientSession`."""
        self._signal = getattr(signal, f"SIG{name}", signal.SIGKILL)
        self._over.set()

    def connection_lost(self, exc: Exception | None) -> None:
        """As in `SSHClientSession`."""
        if not self._over.is_set() and not self._was_late:
            reason = _reason(exc) if exc else "the host gave no status"
            self._fault = f"not over when the connection ended: {reason}"
        self._output.connection_lost(exc)
        self._over.set()


class _Login:
    """A connection, and how many sessions it has."""

    __slots__ = ("connection", "is_full", "sessions")

    def __init__(self, connection: SSHClientConnection):
        self.connection = connection
        self.sessions = 0
        self.is_full = False
        """Whether the host has refused another session."""

    @property
    def has_room(self) -> bool:
        """Whether it may have another session."""
        return not self.is_full and self.sessions < SESSIONS and not self.connection.is_closed()


class SshClient:
    """See the module.

    Args:
        enter: logs in once more.
        connection: the first.
    """

    def __init__(self, enter: Enter, connection: SSHClientConnection):
        self._enter = enter
        self._logins = [_Login(connection)]
        self._turn = asyncio.Lock()

    @property
    def is_open(self) -> bool:
        """Whether a connection is there."""
        return any(not login.connection.is_closed() for login in self._logins)

    @asynccontextmanager
    async def carrying(self, session: Session) -> AsyncIterator[None]:
        """Have the host start a shell for a session, which waits for its script.

        Raises:
            NotSent: it does not.
        """
        login = await self._started(session)
        try:
            yield
        finally:
            session.close()
            self._leave(login)

    async def _started(self, session: Session) -> _Login:
        while True:
            login, is_new = await self._with_room()
            try:
                await login.connection.create_session(
                    lambda: session, START, encoding=None, window=WINDOW
                )
            except BaseException as fault:
                login.is_full = True  # perhaps by a session that nobody has
                self._leave(login)
                if not isinstance(fault, Exception):
                    raise
                if is_new:
                    raise NotSent(f"the host starts no shell: {_reason(fault)}") from None
            else:
                return login

    async def _with_room(self) -> tuple[_Login, bool]:
        """A connection that may have another session, with a place in it, and whether it is new."""
        async with self._turn:  # hosts turn away whom too many log in at once
            login = next((one for one in self._logins if one.has_room), None)
            is_new = login is None
            if login is None:
                try:
                    login = _Login(await self._enter())
                except Exception as fault:
                    raise NotSent(f"not connected: {reason_of(fault)}") from fault
                self._logins.append(login)
            login.sessions += 1
            return login, is_new

    def _leave(self, login: _Login) -> None:
        """Give a place back, and close a connection that nobody needs."""
        login.sessions -= 1
        if not login.sessions and (len(self._logins) > 1 or not login.has_room):
            self._logins.remove(login)
            login.connection.close()

    async def close(self) -> None:
        """Leave the host, which ends what still runs there."""
        for login in self._logins:
            login.connection.close()


def _reason(fault: Exception) -> str:
    return fault.reason if isinstance(fault, Error) else reason_of(fault)

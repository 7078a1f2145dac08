"""Provides the shims for commands, and runs the fork server while they are needed."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import fcntl
import marshal
import os
import socket
import subprocess
import sys
from collections import deque
from collections.abc import AsyncIterator
from functools import cache
from importlib.machinery import SourceFileLoader
from typing import Final, NamedTuple

import structlog

from engine.core.system import descriptors, libc, processes
from engine.core.system.descriptors import receive_descriptors
from engine.core.system.files import anonymous_file
from engine.core.system.limits import process_limit
from engine.dispatch.commands import fork_server, shim, succession

log = structlog.get_logger(__name__)

IDLE_S: Final = 90.0
"""The fork server stops when no command has needed it for this long. Minutely jobs keep it."""
STALL_S: Final = 30.0
"""The fork server is replaced when it has not responded for this long."""
EXPECT_S: Final = 3.0
"""How long a spare shim is held for a command that is expected but does not come."""
CHECK_S: Final = 2.0
SPARES_MAX: Final = 256
PROCESSES_PER_SPARE: Final = 16
"""Spare shims take at most one in this many of the processes that the system allows."""
REQUESTS_MAX: Final = 64
"""The most requests that await a response. They must fit into the socket's buffer."""

_MODULES = {
    module.__name__: SourceFileLoader(module.__name__, str(module.__file__)).get_code(
        module.__name__
    )
    for module in (libc, processes, descriptors, succession, shim, fork_server)
}
"""The fork server's modules, in the order of their imports.

They are read now, because an upgrade may replace the files before the server starts. Compiling
them there would scatter its free memory, so that each shim would copy more pages.
"""
_PYTHON: Final = os.path.realpath(sys.executable)
"""The interpreter that understands this bytecode, even if a link is moved to another version."""
_LOADER: Final = """# Chronos: fork server or shim
import marshal, sys
with open(int(sys.argv[1]), "rb") as file:
    for name, code in marshal.load(file).items():
        module = sys.modules[name] = type(sys)(name)
        exec(code, vars(module))
module.main(*map(int, sys.argv[2:]))
"""


class ShimHandle(NamedTuple):
    """A shim that waits for its command. `started` is its `processes.start_time`."""

    pid: int
    started: bytes
    control: socket.socket

    @property
    def is_waiting(self) -> bool:
        """Whether the shim, which has no command yet, is still alive."""
        try:
            self.control.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False


class ShimPool:
    """The source of shims for the commands of one event loop. Its owner must close it.

    Args:
        running_max: the most commands that run at once. More spare shims would only wait.
    """

    def __init__(self, running_max: int = SPARES_MAX) -> None:
        spares_max = min(SPARES_MAX, running_max, process_limit() // PROCESSES_PER_SPARE)
        self._server: _Server | None = None
        self._spares: deque[ShimHandle] = deque()
        self._waiting: deque[asyncio.Future[ShimHandle]] = deque()
        self._expected_until: deque[float] = deque(maxlen=spares_max)
        self._in_use = 0
        self._used_at = 0.0
        self._check_timer: asyncio.TimerHandle | None = None

    def expect(self) -> None:
        """Fork a spare shim for a command that is about to start."""
        self._used_at = asyncio.get_running_loop().time()
        self._expected_until.append(self._used_at + EXPECT_S)
        self._request()

    @contextlib.asynccontextmanager
    async def acquire(self) -> AsyncIterator[ShimHandle]:
        """Provide a shim for one command.

        Raises:
            OSError: no shim could be started.
        """
        self._in_use += 1
        try:
            handle = await self._take()
            with handle.control:
                yield handle
        finally:
            self._in_use -= 1
            self._used_at = asyncio.get_running_loop().time()

    def close(self) -> None:
        """Stop the fork server and the spare shims. Running commands are not affected."""
        self._stop_server()
        self._fail_all(OSError("Chronos is stopping"))
        self._release_spares()
        if self._check_timer is not None:
            self._check_timer.cancel()
            self._check_timer = None

    async def _take(self) -> ShimHandle:
        if self._expected_until:
            self._expected_until.popleft()
        while self._spares:
            if (handle := self._spares.popleft()).is_waiting:
                return handle
            handle.control.close()
        waiter: asyncio.Future[ShimHandle] = asyncio.get_running_loop().create_future()
        self._waiting.append(waiter)
        self._request()
        try:
            return await waiter
        except asyncio.CancelledError:
            if not waiter.cancelled() and waiter.exception() is None:
                waiter.result().control.close()
            raise

    def _request(self) -> None:
        """Request the shims that are missing, and start the fork server if necessary."""
        missing = len(self._waiting) + len(self._expected_until) - len(self._spares)
        if missing <= 0:
            return
        try:
            server = self._server or self._start_server()
        except OSError as error:
            self._fail_all(error)
        else:
            server.request(min(missing, REQUESTS_MAX))

    def _start_server(self) -> _Server:
        loop = asyncio.get_running_loop()
        if self._check_timer is None:
            self._check_timer = loop.call_later(CHECK_S, self._check)
        server = self._server = _Server()
        loop.add_reader(server.channel, self._receive, server)
        return server

    def _receive(self, server: _Server) -> None:
        while True:
            try:
                handle = server.receive()
            except BlockingIOError:
                break
            except ConnectionError:
                self._replace_server(server)
                return
            except OSError as error:
                self._expected_until.clear()  # forking spares would fail again and again
                if waiter := self._next_waiter():
                    waiter.set_exception(error)
            else:
                if waiter := self._next_waiter():
                    waiter.set_result(handle)
                else:
                    self._spares.append(handle)
        self._request()

    def _next_waiter(self) -> asyncio.Future[ShimHandle] | None:
        while self._waiting:
            if not (waiter := self._waiting.popleft()).cancelled():
                return waiter
        return None

    def _replace_server(self, server: _Server) -> None:
        """Clean up after a fork server that failed, and start another if commands wait for it."""
        self._stop_server()
        status = server.process.returncode
        log.warning("the fork server for commands has ended unexpectedly", status=status)
        if server.has_responded:
            self._request()
        else:
            self._fail_all(OSError(f"the fork server ended with status {status}; see the log"))

    def _fail_all(self, error: OSError) -> None:
        self._expected_until.clear()
        while waiter := self._next_waiter():
            waiter.set_exception(error)

    def _stop_server(self) -> None:
        if (server := self._server) is not None:
            self._server = None
            asyncio.get_running_loop().remove_reader(server.channel)
            server.stop()

    def _check(self) -> None:
        """Release what is no longer needed, and replace a fork server that is stuck."""
        loop = asyncio.get_running_loop()
        self._check_timer = loop.call_later(CHECK_S, self._check)
        now = loop.time()
        while self._expected_until and self._expected_until[0] < now:
            self._expected_until.popleft()
        self._release_spares()
        if not self._in_use and now - self._used_at > IDLE_S:
            self.close()
        elif (server := self._server) and server.pending and now - server.active_at > STALL_S:
            self._replace_server(server)

    def _release_spares(self) -> None:
        while len(self._spares) > len(self._expected_until):
            self._spares.popleft().control.close()


class _Server:
    """A running fork server.

    Attributes:
        pending: the number of requests that it has not responded to.
        active_at: the event loop's time of its last response, or of the first request after it.
    """

    def __init__(self) -> None:
        self._now = asyncio.get_running_loop().time
        self.pending = 0
        self.active_at = 0.0
        self.has_responded = False
        with contextlib.ExitStack() as always, contextlib.ExitStack() as on_error:
            self.channel, remote = socket.socketpair()
            on_error.enter_context(self.channel)
            always.enter_context(remote)
            sources = anonymous_file(marshal.dumps(_MODULES))
            always.callback(os.close, sources)
            files = sources, remote.fileno(), owner_lock()
            self.process = subprocess.Popen(
                [_PYTHON, "-I", "-S", "-B", "-c", _LOADER, *map(str, files)],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                cwd="/",
                start_new_session=True,
                pass_fds=files,
            )
            on_error.pop_all()
        self.channel.setblocking(False)

    def request(self, total: int) -> None:
        """Send requests until `total` are pending."""
        if not self.pending:
            self.active_at = self._now()
        if total > self.pending:
            with contextlib.suppress(ConnectionError):  # `receive` reports that it has ended
                self.channel.sendall(bytes(total - self.pending))
            self.pending = total

    def receive(self) -> ShimHandle:
        """Return the next shim, or raise the `OSError` that prevented it."""
        pid, received = receive_descriptors(self.channel)
        self.pending -= 1
        self.active_at, self.has_responded = self._now(), True
        if not received:
            number = -pid if pid < 0 else errno.EMFILE
            raise OSError(number, os.strerror(number))
        control = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM, 0, received[0])
        control.setblocking(False)
        return ShimHandle(pid, processes.start_time(pid), control)

    def stop(self) -> None:
        """Kill the fork server, which does not affect the shims that it has handed over."""
        self.process.kill()
        self.process.wait()
        self.channel.close()


@cache
def owner_lock() -> int:
    """Return a file whose lock shows the shims that this process is alive.

    Unlike an open socket, such a lock is not inherited by a fork, which may outlive this process.
    """
    descriptor = anonymous_file(b"")
    try:
        fcntl.lockf(descriptor, fcntl.LOCK_EX)
    except OSError:
        os.close(descriptor)
        raise
    return descriptor

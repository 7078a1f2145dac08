"""A minimal target in its own process that returns 200 and records times and paths."""

from __future__ import annotations

import asyncio
import multiprocessing
import time
from multiprocessing.connection import Connection
from types import TracebackType

Arrival = tuple[float, str]
"""Unix time in seconds, and the request path."""

HEALTHY, DOWN = 0.0, -1.0
"""Values for `Sink.answer_after`: respond at once, or close the connection without responding."""
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


class _Connection(asyncio.Protocol):
    answer_after_s = HEALTHY

    def __init__(self, arrivals: list[Arrival]):
        self._arrivals = arrivals
        self._rest = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        self._rest += data
        while (end := self._rest.find(b"\r\n\r\n")) >= 0:
            path = self._rest.split(b" ", 2)[1].decode()
            head = self._rest[:end].lower()
            offset = head.find(b"content-length: ")
            length = int(head[offset + 16 :].split(b"\r", 1)[0]) if offset >= 0 else 0
            if len(self._rest) < end + 4 + length:
                return
            self._rest = self._rest[end + 4 + length :]
            self._arrivals.append((time.time(), path))
            assert isinstance(self._transport, asyncio.WriteTransport)
            if self.answer_after_s == HEALTHY:
                self._transport.write(RESPONSE)
            elif self.answer_after_s == DOWN:
                self._transport.abort()
            else:
                later = asyncio.get_running_loop().call_later
                later(self.answer_after_s, self._transport.write, RESPONSE)


def _serve(pipe: Connection) -> None:
    async def run() -> None:
        arrivals: list[Arrival] = []
        loop = asyncio.get_running_loop()
        server = await loop.create_server(
            lambda: _Connection(arrivals), "127.0.0.1", 0, backlog=4096
        )
        pipe.send(server.sockets[0].getsockname()[1])
        while True:
            command = await loop.run_in_executor(None, pipe.recv)
            if isinstance(command, float):
                _Connection.answer_after_s = command
            pipe.send(len(arrivals) if command == "count" else arrivals)

    asyncio.run(run())


class Sink:
    """Context manager that starts and controls the sink process."""

    def __enter__(self) -> Sink:
        self._pipe, child = multiprocessing.Pipe()
        self._process = multiprocessing.get_context("spawn").Process(
            target=_serve, args=(child,), daemon=True
        )
        self._process.start()
        self.url = f"http://127.0.0.1:{self._pipe.recv()}"
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _tb: TracebackType | None,
    ) -> None:
        self._process.kill()
        self._process.join()

    def _ask(self, command: str | float) -> object:
        self._pipe.send(command)
        return self._pipe.recv()

    def answer_after(self, seconds: float) -> None:
        """Delay future responses by `seconds`, or drop connections if it is `DOWN`."""
        self._ask(seconds)

    def count(self) -> int:
        """Return the number of requests received."""
        return int(str(self._ask("count")))

    def arrivals(self) -> list[Arrival]:
        """Return the requests received, in order."""
        arrivals = self._ask("arrivals")
        assert isinstance(arrivals, list)
        return arrivals

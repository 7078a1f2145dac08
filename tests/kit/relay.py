"""A loopback TCP relay that injects network faults: it drops, stalls or resets connections."""

from __future__ import annotations

import asyncio
import socket
import ssl
import struct
from contextlib import suppress
from dataclasses import dataclass

from tests.kit.cluster import free_ports
from tests.kit.loop import Loop

MARK = b"Idempotency-Key"
"""Bytes that appear in every message, but not in the handshake before it."""


@dataclass
class _Link:
    """The two sockets of one relayed connection."""

    writers: list[asyncio.StreamWriter]
    is_dropped: bool = False
    is_mute: bool = False


class Relay:
    """A TCP relay from one port to another.

    Args:
        loop: the event loop that runs the relay.
        to: the port of the server.
        mute: whether to drop all responses once the client has sent a message.
        context: TLS context for clients. The connection to the server is plain.
        port: the port to listen on. By default, a free one.

    Attributes:
        stall_at: bytes that begin a stall when a client sends them. They are held back too.
        accepted: the number of connections so far.
        held: the number of bytes that a stall is holding back.
    """

    def __init__(
        self,
        loop: Loop,
        to: int,
        *,
        mute: bool = False,
        context: ssl.SSLContext | None = None,
        port: int = 0,
    ):
        self.port = port or free_ports(1)[0]
        self._loop = loop
        self._to = to
        self._mute = mute
        self._context = context
        self._links: list[_Link] = []
        self._requests_flow, self._responses_flow = asyncio.Event(), asyncio.Event()
        self._requests_flow.set()
        self._responses_flow.set()
        self.accepted = self.held = 0
        self.stall_at = b""
        self.open()

    @property
    def open_connections(self) -> int:
        return sum(not link.writers[-1].is_closing() for link in tuple(self._links))

    def open(self) -> None:
        listening = asyncio.start_server(self._carry, "127.0.0.1", self.port, ssl=self._context)
        self._server = self._loop.run(listening)

    def cut(self) -> None:
        """Abort open connections and refuse new ones."""
        self._loop.run(self._cut())

    def drop(self) -> None:
        """Silently discard all traffic of the open connections, even a close. New ones work."""
        for link in tuple(self._links):
            link.is_dropped = True

    def stall(self, *, requests: bool = True) -> None:
        """Hold back responses, and by default requests, on all connections until `resume`."""
        self._responses_flow.clear()
        if requests:
            self._requests_flow.clear()

    def resume(self) -> None:
        """Deliver what a stall held back."""
        self._loop.run(self._resume())

    def reset(self) -> None:
        """Send a TCP reset to both ends of the open connections. New ones work."""
        self._loop.run(self._reset())

    async def _resume(self) -> None:
        self._requests_flow.set()
        self._responses_flow.set()

    async def _reset(self) -> None:
        for link in self._links:
            for writer in link.writers:
                with suppress(AttributeError, OSError):  # already closed
                    sock = writer.get_extra_info("socket")
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        await self._abort()

    async def _cut(self) -> None:
        self._server.close()
        await self._abort()
        await self._resume()

    async def _abort(self) -> None:
        for link in self._links:
            link.is_dropped = True
            for writer in link.writers:
                writer.transport.abort()
        self._links.clear()
        await asyncio.sleep(0)  # the sockets close in the next iteration of the loop

    async def _carry(self, near: asyncio.StreamReader, back: asyncio.StreamWriter) -> None:
        link = _Link([back])
        self._links.append(link)
        self.accepted += 1
        with suppress(OSError):
            far, forth = await asyncio.open_connection("127.0.0.1", self._to)
            link.writers.append(forth)
            if link.is_dropped:  # while connecting
                forth.close()
            responses = asyncio.create_task(self._copy(link, far, back, is_request=False))
            await self._copy(link, near, forth, is_request=True)
            await responses

    async def _copy(
        self,
        link: _Link,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        *,
        is_request: bool,
    ) -> None:
        flow = self._requests_flow if is_request else self._responses_flow
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                if is_request and self._mute and MARK in data:
                    link.is_mute = True
                if is_request and self.stall_at and self.stall_at in data:
                    self.stall_at = b""
                    self.stall()
                if not flow.is_set():
                    self.held += len(data)
                    await flow.wait()
                    self.held -= len(data)
                if not link.is_dropped and (is_request or not link.is_mute):
                    writer.write(data)
                    await writer.drain()
        await flow.wait()
        if not link.is_dropped:
            writer.close()

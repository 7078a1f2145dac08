"""A loopback TCP relay that can be cut or can drop the server's responses."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import suppress

from tests.kit.cluster import free_ports
from tests.kit.loop import Loop

MARK = b"Idempotency-Key"
"""Bytes that appear in every message, but not in the handshake before it."""


class Relay:
    """A TCP relay from one port to another.

    Args:
        loop: the event loop that runs the relay.
        to: the port of the server.
        mute: whether to drop all responses once the client has sent a message.
        context: TLS context for clients. The connection to the server is plain.
    """

    def __init__(
        self, loop: Loop, to: int, *, mute: bool = False, context: ssl.SSLContext | None = None
    ):
        (self.port,) = free_ports(1)
        self._loop = loop
        self._to = to
        self._mute = mute
        self._context = context
        self._writers: list[asyncio.StreamWriter] = []
        self.open()

    def open(self) -> None:
        listening = asyncio.start_server(self._carry, "127.0.0.1", self.port, ssl=self._context)
        self._server = self._loop.run(listening)

    def cut(self) -> None:
        """Abort open connections and refuse new ones."""
        self._loop.run(self._cut())

    async def _cut(self) -> None:
        self._server.close()
        for writer in self._writers:
            with suppress(AttributeError):  # a closed TLS transport, in Python 3.11.2
                writer.transport.abort()
        self._writers.clear()

    async def _carry(self, near: asyncio.StreamReader, back: asyncio.StreamWriter) -> None:
        self._writers.append(back)
        with suppress(OSError):
            far, forth = await asyncio.open_connection("127.0.0.1", self._to)
            self._writers.append(forth)
            is_mute = asyncio.Event()
            responses = asyncio.create_task(self._copy(far, back, is_mute))
            await self._copy(near, forth, None, is_mute if self._mute else None)
            forth.close()
            await responses

    async def _copy(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        silence: asyncio.Event | None,
        to_silence: asyncio.Event | None = None,
    ) -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                if to_silence and MARK in data:
                    to_silence.set()
                if not (silence and silence.is_set()):
                    writer.write(data)
                    await writer.drain()
        writer.close()

"""How a value gets to Graphite."""

from __future__ import annotations

import asyncio

from chronos_example.graphite import Graphite
from engine.dispatch.carrier import Carrier
from engine.dispatch.dispatcher import Request
from engine.dispatch.replies import Reply
from engine.model.connection import Connection
from engine.model.targets.server import hosts_of


class Open:
    """A connection."""

    def __init__(self, writer: asyncio.StreamWriter):
        self._writer = writer

    @property
    def is_open(self) -> bool:
        """Whether it takes another value."""
        return not self._writer.is_closing()

    async def send(self, options: Graphite, headers: dict[str, str], request: Request) -> Reply:
        """Send the value as of the run's fire time; Graphite answers nothing."""
        at_s = request.execution.scheduled_us // 1_000_000
        self._writer.write(f"{options.metric} {options.value:g} {at_s}\n".encode())
        await self._writer.drain()
        return Reply()

    async def close(self) -> None:
        """Leave the server."""
        self._writer.close()
        await self._writer.wait_closed()


class GraphiteCarrier(Carrier[Graphite]):
    """Connects to servers, and again when they are lost."""

    async def connect(self, server: Connection) -> Open:
        """Reach the first host of a server."""
        host, port = hosts_of(server)[0]
        _, writer = await asyncio.open_connection(host, port)
        return Open(writer)

"""The dispatcher for the Graphite protocol."""

from __future__ import annotations

import asyncio

from chronos_cron.plugin import Carrier, Connection, DispatchRequest, Reply, hosts_of
from chronos_example.graphite import Graphite


class GraphiteClient:
    """A connection to a Graphite server."""

    def __init__(self, writer: asyncio.StreamWriter):
        self._writer = writer

    @property
    def is_open(self) -> bool:
        """Whether the connection can send another value."""
        return not self._writer.is_closing()

    async def send(
        self, options: Graphite, headers: dict[str, str], request: DispatchRequest
    ) -> Reply:
        """Send the value with the run's scheduled time. Graphite does not respond."""
        at_s = request.execution.scheduled_us // 1_000_000
        self._writer.write(f"{options.metric} {options.value:g} {at_s}\n".encode())
        await self._writer.drain()
        return Reply()

    async def close(self) -> None:
        """Close the connection."""
        self._writer.close()
        await self._writer.wait_closed()


class GraphiteCarrier(Carrier[Graphite]):
    """Opens the connections, which `Carrier` pools and reopens when they are lost."""

    async def connect(self, server: Connection) -> GraphiteClient:
        """Connect to the first host of a server."""
        host, port = hosts_of(server)[0]
        _, writer = await asyncio.open_connection(host, port)
        return GraphiteClient(writer)

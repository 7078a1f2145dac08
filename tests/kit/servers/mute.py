"""A proxy to a Kafka broker that delivers messages but drops the responses to them."""

from __future__ import annotations

import asyncio
import contextlib

from tests.kit.loop import Loop

PRODUCE = bytes(2)
"""The first bytes (API key) of a Produce request."""


class MuteProxy:
    """A proxy that listens on `port` from creation. `to` is the broker's port."""

    def __init__(self, loop: Loop):
        self.to = 0
        self._loop = loop
        self._server = loop.run(self._listen())
        self.port: int = self._server.sockets[0].getsockname()[1]

    async def _listen(self) -> asyncio.Server:
        return await asyncio.start_server(self._serve, "127.0.0.1", 0)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            responses, broker = await asyncio.open_connection("127.0.0.1", self.to)
        except OSError:
            writer.close()
            return
        is_mute = False

        async def pass_answers() -> None:
            with contextlib.suppress(OSError):
                while data := await responses.read(65_536):
                    if not is_mute:
                        writer.write(data)
            writer.close()

        passing = asyncio.create_task(pass_answers())
        try:
            while True:
                size = await reader.readexactly(4)
                request = await reader.readexactly(int.from_bytes(size))
                is_mute = is_mute or request.startswith(PRODUCE)
                broker.write(size + request)
        except OSError, asyncio.IncompleteReadError:
            pass  # one side has disconnected
        finally:
            passing.cancel()
            writer.close()
            broker.close()

    def close(self) -> None:
        async def closed() -> None:
            self._server.close()

        self._loop.run(closed())

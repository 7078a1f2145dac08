"""WebSocket connections to the collaboration rooms of other nodes.

Each node is reached by its registered address and certificate.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Final

import structlog
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, WebSocketException

from app.api.websocket_limits import FRAME_MAX
from app.features.collaboration.wire import InvalidFrame
from app.node.peers import PEER_HEADER, check_listener, peer_client_options
from engine.core.errors import ChronosError
from engine.core.lazy_imports import httpx

RECONNECT_DELAY_S: Final = 1.0
RECONNECT_DELAY_S_MAX: Final = 30.0
log = structlog.get_logger(__name__)


class NodeConnection:
    """A WebSocket connection that this node opened to a room on another node."""

    def __init__(self, socket: ClientConnection):
        self._socket = socket

    async def frames(self) -> AsyncIterator[bytes]:
        """Yield the binary messages from the other node until the connection closes."""
        async for message in self._socket:
            if isinstance(message, bytes):
                yield message

    async def send(self, frame: bytes) -> None:
        """Send a frame, or raise `ConnectionError` if the connection is closed."""
        try:
            await self._socket.send(frame)
        except ConnectionClosed as error:
            raise ConnectionError(str(error)) from None

    async def close(self) -> None:
        await self._socket.close()


async def stay_connected(
    url: str, path: str, tokens: Sequence[str], serve: Callable[[NodeConnection], Awaitable[None]]
) -> None:
    """Connect to another node's collaboration room, and reconnect with backoff until cancelled."""
    verify: ssl.SSLContext = peer_client_options(url)["verify"]
    pause_s = RECONNECT_DELAY_S
    while True:
        try:
            check_listener(url)
            async with connect(
                url.replace("http", "ws", 1) + path,
                additional_headers={PEER_HEADER: tokens[0]},
                ssl=verify if url.startswith("https") else None,
                proxy=None,
                max_size=FRAME_MAX,
            ) as socket:
                pause_s = RECONNECT_DELAY_S
                await serve(NodeConnection(socket))
        except (OSError, httpx.ConnectError, WebSocketException, InvalidFrame) as error:
            log.debug("cannot connect to a room on another node", url=str(url), error=str(error))
        except ChronosError as error:
            log.warning("cannot connect to a room on another node", url=str(url), error=str(error))
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, RECONNECT_DELAY_S_MAX)

"""WebSocket proxy to the node's collaboration rooms, for browsers that cannot reach it.

A room is a channel for the users who view or edit the same resource.

Frames are forwarded unchanged in both directions. The node decides who may join a room.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from http import HTTPStatus
from typing import Final
from urllib.parse import quote

from starlette.websockets import WebSocket, WebSocketDisconnect, WebSocketDisconnected
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus, WebSocketException

from app.api.websocket_limits import FRAME_MAX
from app.client.connection import choose_node, connection_options
from app.config.environment import client_environment
from app.console.cookie import session_cookie_name

PATH: Final = "/live/rooms"
REJECTION_CODE_BASE: Final = 4000
"""Base of the close codes that report the node's HTTP errors: 403 becomes 4403."""
TRY_AGAIN: Final = 1013


async def proxy_room(socket: WebSocket) -> None:
    """Forward WebSocket frames between a browser and a co-editing session until one disconnects."""
    with suppress(WebSocketDisconnect, WebSocketDisconnected):  # the user has left the page
        await _proxy(socket)


async def _proxy(socket: WebSocket) -> None:
    url, api_key = client_environment()
    credential = api_key or socket.cookies.get(session_cookie_name(url), "")
    url = await choose_node(url)
    options = connection_options(url)
    room = quote(socket.path_params["room"])
    try:
        async with connect(
            f"{url.replace('http', 'ws', 1)}/api/v1/rooms/{room}",
            additional_headers={"Authorization": f"Bearer {credential}"} if credential else {},
            ssl=options["verify"] if url.startswith("https") else None,
            proxy=True if options["trust_env"] else None,
            max_size=FRAME_MAX,
        ) as node:
            await socket.accept()
            await _relay(socket, node)
    except InvalidStatus as error:
        status = error.response.status_code
        if status < HTTPStatus.INTERNAL_SERVER_ERROR:
            # Browsers hide the status of a rejected handshake from the page.
            await socket.accept()
            await socket.close(REJECTION_CODE_BASE + status)
        else:
            await socket.close()
    except OSError, WebSocketException:
        await socket.close()


async def _relay(socket: WebSocket, node: ClientConnection) -> None:
    """Forward WebSocket frames in both directions. When one direction ends, so does the other."""
    forwarder = asyncio.create_task(_forward_to_browser(socket, node))
    try:
        while data := (await socket.receive()).get("bytes"):
            await node.send(data)
    except ConnectionClosed:
        pass
    finally:
        forwarder.cancel()
        await asyncio.wait([forwarder])


async def _forward_to_browser(socket: WebSocket, node: ClientConnection) -> None:
    with suppress(WebSocketDisconnect, RuntimeError):
        with suppress(ConnectionClosed):
            async for message in node:
                if isinstance(message, bytes):
                    await socket.send_bytes(message)
        # A broken connection has no close code, or a reserved one that must not be sent.
        code = node.close_code or TRY_AGAIN
        await socket.close(TRY_AGAIN if code in range(1004, 1007) else code)

"""The console's way into the rooms of the node, which a browser may not reach itself.

What comes from either side goes to the other as it is; the node decides who may come in.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final
from urllib.parse import quote

from starlette.websockets import WebSocket, WebSocketDisconnect
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus, WebSocketException

from app.client.reaching import reaching
from app.console.cookie import name_of
from app.environment import client_environment

PATH: Final = "/live/rooms"
FRAME_MAX: Final = 4 * 1024 * 1024
SERVER_FAULT: Final = 500
REFUSED: Final = 4000
"""Begins the codes by which a browser hears of the node's refusal: 4403 of its 403."""
TRY_AGAIN: Final = 1013


async def enter(socket: WebSocket) -> None:
    """Carry frames between a browser and a room until one side goes."""
    url, api_key = client_environment()
    shown = api_key or socket.cookies.get(name_of(url), "")
    how = reaching(url)
    room = quote(socket.path_params["room"])
    try:
        async with connect(
            f"{url.rstrip('/').replace('http', 'ws', 1)}/api/v1/rooms/{room}",
            additional_headers={"Authorization": f"Bearer {shown}"} if shown else {},
            ssl=how["verify"] if url.startswith("https") else None,
            proxy=True if how["trust_env"] else None,
            max_size=FRAME_MAX,
        ) as node:
            await socket.accept()
            await _carry(socket, node)
    except InvalidStatus as error:
        status = error.response.status_code
        if status < SERVER_FAULT:  # a browser tells its page nothing of a refused handshake
            await socket.accept()
            await socket.close(REFUSED + status)
        else:
            await socket.close()
    except (OSError, WebSocketException):
        await socket.close()


async def _carry(socket: WebSocket, node: ClientConnection) -> None:
    """Both ways; the end of one is that of the other."""
    telling = asyncio.create_task(_tell(socket, node))
    try:
        while data := (await socket.receive()).get("bytes"):
            await node.send(data)
    except ConnectionClosed:
        pass
    finally:
        telling.cancel()
        await asyncio.wait([telling])


async def _tell(socket: WebSocket, node: ClientConnection) -> None:
    with suppress(WebSocketDisconnect, RuntimeError):
        with suppress(ConnectionClosed):
            async for message in node:
                if isinstance(message, bytes):
                    await socket.send_bytes(message)
        # Of a connection that broke nobody gave a code, and none of those may be sent.
        code = node.close_code or TRY_AGAIN
        await socket.close(TRY_AGAIN if code in range(1004, 1007) else code)

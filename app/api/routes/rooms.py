"""Rooms: WebSockets that speak the protocol of yjs, for browsers, other editors, and nodes."""

from __future__ import annotations

import asyncio
import hmac
from collections.abc import AsyncIterator
from typing import Final

from starlette.routing import WebSocketRoute
from starlette.websockets import WebSocket, WebSocketDisconnect

from app.api.problems import failure, from_chronos_error
from app.api.rooms import has_draft, seat_of
from app.services import Services
from app.together.room import Member
from app.together.rooms import Crowded
from app.together.wire import Unreadable
from engine.core.errors import ChronosError
from engine.guard.caller import Caller, access_of

PATH: Final = "/api/v1/rooms/{room:path}"
OF_NODES: Final = "/internal/rooms/{room:path}"
UNREADABLE: Final = 1007
TRY_AGAIN: Final = 1013
SEATED_S: Final = 900
"""After this time a client must reconnect, because the job may have moved to another namespace."""
_WORDS_MAX: Final = 120
"""A close frame has room for 123 bytes."""


class _Connection:
    """Frames of a connection that somebody opened."""

    def __init__(self, socket: WebSocket):
        self._socket = socket

    async def frames(self) -> AsyncIterator[bytes]:
        """As in `Frames`."""
        while True:
            message = await self._socket.receive()
            if message["type"] == "websocket.disconnect":
                return
            if data := message.get("bytes"):
                yield data

    async def send(self, frame: bytes) -> None:
        """As in `Frames`."""
        try:
            await self._socket.send_bytes(frame)
        except WebSocketDisconnect as error:
            raise ConnectionError(str(error)) from None

    async def close(self) -> None:
        """As in `Frames`."""
        await self._socket.close(TRY_AGAIN)


async def enter(socket: WebSocket) -> None:
    """Let a person or program into a room, as far as they may see what it is about."""
    caller: Caller = socket.scope["chronos.actor"]
    visible: Services = socket.app.state.visible.to(access_of(caller))
    try:
        seat = await seat_of(visible, caller, socket.path_params["room"])
    except ChronosError as error:
        await socket.send_denial_response(from_chronos_error(error))
        return
    try:
        async with asyncio.timeout(SEATED_S):
            await _serve(socket, seat.room, Member(str(caller), may_write=seat.writes))
    except TimeoutError:
        await socket.close(TRY_AGAIN, "show once more who you are")


async def enter_as_node(socket: WebSocket) -> None:
    """Let another node of this cluster into a room."""
    shown = socket.headers.get("x-chronos-peer", "").encode()
    tokens = socket.app.state.visible.whole.node.peer_tokens()
    if not any(hmac.compare_digest(token.encode(), shown) for token in tokens):
        refusal = failure("FORBIDDEN", "only nodes of this cluster may come in")
        await socket.send_denial_response(refusal)
        return
    await _serve(socket, socket.path_params["room"], Member(None, may_write=True))


async def _serve(socket: WebSocket, room: str, member: Member) -> None:
    services: Services = socket.app.state.visible.whole
    await socket.accept()
    try:
        connection = _Connection(socket)
        await services.rooms.serve(room, member, connection, is_kept=has_draft(room))
    except Unreadable as error:
        await socket.close(UNREADABLE, str(error)[:_WORDS_MAX])
    except Crowded as error:
        await socket.close(TRY_AGAIN, str(error)[:_WORDS_MAX])


ROUTES: Final = (WebSocketRoute(PATH, enter), WebSocketRoute(OF_NODES, enter_as_node))

"""Clients that edit one shared text through any node, over connections that can break."""

from __future__ import annotations

import asyncio
import contextlib
import random
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from pycrdt import (
    Doc,
    Text,
    YMessageType,
    create_sync_message,
    create_update_message,
    handle_sync_message,
)
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, WebSocketException

TEXT = "text"
WORDS = ("schedule", "0 2 * * *", "\n", "timezone: ", "größer", "🕑", "x", "  - ")


class Editor:
    """A client with its own copy of the text, which it syncs while connected."""

    def __init__(self, url: str, room: str, **headers: str):
        self.url = f"{url.replace('http', 'ws', 1)}/api/v1/rooms/{room}"
        self.headers = headers
        self.doc: Doc[Any] = Doc()
        self._text = self.doc.get(TEXT, type=Text)
        self.socket: ClientConnection | None = None
        self.synced = asyncio.Event()
        self._task = asyncio.create_task(self._follow())

    @property
    def text(self) -> str:
        return str(self._text)

    async def _follow(self) -> None:
        while True:
            try:
                async with connect(self.url, additional_headers=self.headers, proxy=None) as socket:
                    self.socket = socket
                    await socket.send(create_sync_message(self.doc))
                    async for frame in socket:
                        assert isinstance(frame, bytes)
                        if frame[0] == YMessageType.SYNC:
                            reply = handle_sync_message(frame[1:], self.doc)
                            if frame[1] == 1:
                                self.synced.set()
                            if reply is not None:
                                await socket.send(reply)
            except OSError, WebSocketException:
                pass
            self.socket = None
            self.synced.clear()
            await asyncio.sleep(0.05)

    async def edit(self, at: int, removed: int, added: str) -> None:
        """Edit the text. Changes made while offline are sent at the next sync."""
        before, text = self.doc.get_state(), self.text
        begin = len(text[:at].encode())  # pycrdt counts bytes
        with self.doc.transaction():
            if removed:
                del self._text[begin : begin + len(text[at : at + removed].encode())]
            if added:
                self._text.insert(begin, added)
        if self.socket is not None:
            with contextlib.suppress(ConnectionClosed):
                await self.socket.send(create_update_message(self.doc.get_update(before)))

    async def cut(self) -> None:
        """Abort the connection without notifying the server."""
        if self.socket is not None:
            self.socket.transport.abort()

    async def close(self) -> None:
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)


async def edit_together(
    editors: Sequence[Editor],
    edits: int,
    seed: int,
    halfway: Callable[[], Awaitable[None]] | None = None,
) -> str:
    """Make random edits and disconnections, and return the text that all converge on."""
    chance = random.Random(seed)
    for number in range(edits):
        chosen = chance.choice(editors)
        size = len(chosen.text)
        position = chance.randint(0, size)
        removed = min(chance.choice((0, 0, 1, 3)), size - position)
        await chosen.edit(position, removed, chance.choice(WORDS) if chance.random() < 0.8 else "")
        if chance.random() < 0.01:
            await chosen.cut()
        if number % 20 == 0:
            await asyncio.sleep(0)
        if halfway is not None and number == edits // 2:
            await halfway()
    for _ in range(400):
        if (
            all(editor.synced.is_set() for editor in editors)
            and len({editor.text for editor in editors}) == 1
        ):
            return editors[0].text
        await asyncio.sleep(0.1)
    raise AssertionError(
        f"seed {seed}: " + str([(len(editor.text), editor.url) for editor in editors])
    )

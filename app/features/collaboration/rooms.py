"""A node's collaboration rooms, opened on first join and closed when they are empty.

Any node can serve any room. While a room has users, the node joins the same room on every other
node, so each edit reaches all nodes and survives as long as one of them does.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from pathlib import Path
from typing import Final, Protocol
from urllib.parse import quote

from app.features.collaboration.draft_file import DraftFile
from app.features.collaboration.links import stay_connected
from app.features.collaboration.room import Member, Room
from engine.core import limits
from engine.core.clock import Clock, SystemClock
from engine.core.errors import ChronosError

DRAFTS_MAX: Final = 10_000
"""Maximum number of stored drafts. The least recently edited ones are deleted first."""
DRAFT_RETENTION_US: Final = 90 * 86_400_000_000
"""How long a draft is retained after its last edit."""
CLEANUP_INTERVAL_US: Final = 3_600_000_000
_SUFFIX: Final = ".yjs"


class RoomsFull(ChronosError):
    """This node has reached its limit of connections to collaboration rooms."""


class FrameConnection(Protocol):
    """A connection that sends and receives binary frames."""

    def frames(self) -> AsyncIterator[bytes]:
        """Yield incoming frames until the connection closes."""
        ...

    async def send(self, frame: bytes) -> None: ...

    async def close(self) -> None: ...


class Rooms:
    """Manages this node's collaboration rooms. Use it only on the API's event loop.

    Args:
        folder: the directory that stores drafts.
        peers: returns the base URLs of the other nodes.
        tokens: the tokens that authenticate this node to the others, newest first.
        clock: used to determine the age of draft files.
    """

    def __init__(
        self,
        folder: Path,
        peers: Callable[[], Sequence[str]] = tuple,
        tokens: Sequence[str] = (),
        clock: Clock | None = None,
    ):
        self._folder = folder
        self._peers = peers
        self._tokens = tokens
        self._clock = clock or SystemClock()
        self._last_cleanup_us = 0
        self._rooms: dict[str, Room] = {}
        self._links: dict[str, list[asyncio.Task[None]]] = {}

    @property
    def members(self) -> int:
        """The number of connections to all collaboration rooms, including from other nodes."""
        return sum(len(room.members) for room in self._rooms.values())

    async def serve(
        self, name: str, member: Member, connection: FrameConnection, *, is_kept: bool
    ) -> None:
        """Serve a member's connection to a collaboration room until either side closes it.

        Args:
            name: the room's name, which is the same on all nodes.
            member: the joining user or node.
            connection: the member's connection.
            is_kept: whether the room has a document to edit. Otherwise it only tracks presence.

        Raises:
            RoomsFull: this node has reached its connection limit.
            Unreadable: the member sent malformed or oversized data.
        """
        if self.members >= limits.EDITORS.maximum:
            raise RoomsFull(f"this node has reached its limit of {limits.EDITORS.amount}")
        room = self._rooms.get(name)
        if room is None:
            self._delete_old_drafts()
            room = self._rooms[name] = Room(self._draft_file(name) if is_kept else None)
        room.enter(member)
        if member.name is not None and name not in self._links:
            self._links[name] = [
                asyncio.create_task(self._join(name, url, is_kept=is_kept), name=f"room at {url}")
                for url in (self._peers() if self._tokens else ())
            ]
        sender = asyncio.create_task(_send_frames(member, connection))
        try:
            async for frame in connection.frames():
                if member.is_over:
                    break
                room.handle_frame(member, frame)
        finally:
            member.disconnect()
            sender.cancel()
            room.leave(member)
            if not room.user_count:
                for task in self._links.pop(name, ()):
                    task.cancel()
            if not room.members and self._rooms.get(name) is room:
                del self._rooms[name]
                room.close()
            with contextlib.suppress(asyncio.CancelledError):
                await sender

    async def _join(self, name: str, url: str, *, is_kept: bool) -> None:
        """Stay connected to another node's copy of a collaboration room while it has users here."""

        def serve(connection: FrameConnection) -> Awaitable[None]:
            member = Member(None, may_write=True)
            return self.serve(name, member, connection, is_kept=is_kept)

        await stay_connected(url, f"/internal/rooms/{quote(name)}", self._tokens, serve)

    def _draft_file(self, name: str) -> DraftFile:
        digest = hashlib.sha256(name.encode()).hexdigest()[:40]
        return DraftFile(self._folder / f"{digest}{_SUFFIX}", name)

    def _delete_old_drafts(self) -> None:
        """Delete expired and excess draft files, at most once an hour."""
        now_us = self._clock.now_us()
        if now_us - self._last_cleanup_us < CLEANUP_INTERVAL_US:
            return
        self._last_cleanup_us = now_us
        ages = {path: path.stat().st_mtime * 1e6 for path in self._folder.glob(f"*{_SUFFIX}")}
        for number, path in enumerate(sorted(ages, key=ages.__getitem__, reverse=True)):
            if number >= DRAFTS_MAX or ages[path] < now_us - DRAFT_RETENTION_US:
                path.unlink()


async def _send_frames(member: Member, connection: FrameConnection) -> None:
    """Send a collaboration room member's queued frames, and disconnect it if that fails."""
    try:
        while (frame := await member.next()) is not None:
            await connection.send(frame)
        await connection.close()
    except OSError, RuntimeError:  # the connection is closed, which the reader will notice
        member.disconnect()

"""A collaboration room: a document that several people edit, and who is present.

Edits commute, so their order needs no consensus. Each edit is applied, stored and forwarded.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any, Final

from pycrdt import Doc

from app.api.websocket_limits import FRAME_MAX
from app.features.collaboration.draft_file import DraftFile
from app.features.collaboration.presence import Presence
from app.features.collaboration.wire import (
    ASK_AWARENESS,
    AWARENESS,
    EMPTY_UPDATE,
    MISSING,
    STATE,
    SYNC,
    UPDATE,
    InvalidFrame,
    Reader,
    State,
    awareness,
    decode_awareness,
    sync,
)

DRAFT_MAX: Final = FRAME_MAX - 64 * 1024
"""Maximum size of a draft in bytes, including deleted text. It must fit in a frame."""
CLIENTS_PER_CONNECTION_MAX: Final = 100
"""Maximum clients that a user's connection may report. A node may report a full room."""
WAITING_MAX: Final = 4 * FRAME_MAX
"""Unsent bytes above which a slow member is disconnected. It catches up on reconnect."""


class TooLarge(InvalidFrame):
    """An edit would make the draft too large, so it stays only in its author's editor."""


class Member:
    """A user's or another node's connection to a collaboration room.

    Attributes:
        name: the name of the user or program. None for another node, which verifies its own users.
        may_write: whether the member's edits are accepted.
        is_over: whether the member must be disconnected.
    """

    def __init__(self, name: str | None, *, may_write: bool):
        self.name = name
        self.may_write = may_write
        self.is_over = False
        self._frames: deque[bytes] = deque()
        self._queued_bytes = 0
        self._wakeup = asyncio.Event()

    def queue_frame(self, frame: bytes) -> None:
        """Queue a frame to be sent to this member of a collaboration room."""
        self._queued_bytes += len(frame)
        self.is_over |= self._queued_bytes > WAITING_MAX
        self._frames.append(frame)
        self._wakeup.set()

    async def next(self) -> bytes | None:
        """Wait for the next frame to send, or return None if the member must disconnect."""
        while not self._frames and not self.is_over:
            self._wakeup.clear()
            await self._wakeup.wait()
        if self.is_over:
            return None
        frame = self._frames.popleft()
        self._queued_bytes -= len(frame)
        return frame

    def disconnect(self) -> None:
        """Mark this member of a collaboration room to be disconnected."""
        self.is_over = True
        self._wakeup.set()


class Room:
    """A document that several people edit together, and the members connected to it.

    Args:
        draft_file: the file that stores the edits, or None for a room that only tracks presence.
    """

    def __init__(self, draft_file: DraftFile | None):
        self.members: set[Member] = set()
        self._draft_file = draft_file
        self._doc: Doc[Any] = Doc()
        self._presence = Presence()
        self._size = 0
        for edit in draft_file.read() if draft_file else ():
            self._doc.apply_update(edit)
            self._size += len(edit)

    @property
    def user_count(self) -> int:
        """The number of users connected to the collaboration room through this node."""
        return sum(member.name is not None for member in self.members)

    def enter(self, member: Member) -> None:
        """Add a co-editor, and send it the document's Yjs state vector and who is present."""
        self.members.add(member)
        member.queue_frame(sync(STATE, self._doc.get_state()))
        if states := self._presence.states:
            member.queue_frame(awareness(states))

    def leave(self, member: Member) -> None:
        """Remove a collaboration room member, and notify the others that its clients left."""
        self.members.discard(member)
        self._broadcast_presence(self._presence.remove_connection(member), member)

    def close(self) -> None:
        """Merge the collaboration room's edits into a single record on disk."""
        if self._draft_file is not None:
            self._draft_file.merge(self._doc.get_update())

    def handle_frame(self, member: Member, frame: bytes) -> None:
        """Process a Yjs sync or presence frame from a member of a collaboration room.

        Raises:
            InvalidFrame: the frame is malformed, or the draft would become too large.
        """
        reader = Reader(frame)
        kind = reader.number()
        if kind == SYNC:
            step, data = reader.number(), reader.bytes()
            if step == STATE:
                member.queue_frame(sync(MISSING, self._missing_edits(data)))
            elif step in (MISSING, UPDATE) and data != EMPTY_UPDATE and member.may_write:
                self._edit(member, data, is_catching_up=step == MISSING)
        elif kind == AWARENESS:
            most = (
                CLIENTS_PER_CONNECTION_MAX
                if member.name is not None
                else 10 * CLIENTS_PER_CONNECTION_MAX
            )
            states = decode_awareness(reader.bytes(), most)
            # Echo to the sender too: a client that receives nothing assumes its connection is dead.
            self._broadcast_presence(
                self._presence.apply_states(states, member, member.name), member
            )
        elif kind == ASK_AWARENESS:
            member.queue_frame(awareness(self._presence.states))

    def _missing_edits(self, state: bytes) -> bytes:
        """Return the edits that are missing from a peer with the given state vector."""
        try:
            return self._doc.get_update(state)
        except ValueError:
            raise InvalidFrame("a sync request contains an invalid state vector") from None

    def _edit(self, member: Member, edit: bytes, *, is_catching_up: bool) -> None:
        if self._draft_file is None:
            return
        if self._size + len(edit) > DRAFT_MAX:
            self._size = len(self._doc.get_update())
            if self._size + len(edit) > DRAFT_MAX:
                raise TooLarge(f"a draft can have no more than {DRAFT_MAX:,} bytes")
        changes = self._apply(edit)
        self._size += len(edit)
        self._draft_file.append(edit)
        if self._draft_file.needs_merge:
            self._draft_file.merge(self._doc.get_update())
        for recipient in self.members:
            if recipient.name is None:
                if _should_relay(recipient, member):
                    recipient.queue_frame(sync(UPDATE, edit))
            elif recipient is not member or is_catching_up:
                for change in changes:
                    recipient.queue_frame(sync(UPDATE, change))

    def _apply(self, edit: bytes) -> list[bytes]:
        """Apply an edit, and return the resulting changes to the document.

        They include earlier edits that were waiting for this one. A user who connected in the
        meantime has not received those.
        """
        changes: list[bytes] = []
        subscription = self._doc.observe(lambda event: changes.append(event.update))
        try:
            self._doc.apply_update(edit)
        except ValueError, RuntimeError:
            raise InvalidFrame("an edit to the draft is malformed") from None
        finally:
            self._doc.unobserve(subscription)
        return changes

    def _broadcast_presence(self, states: list[State], member: Member) -> None:
        if not states:
            return
        frame = awareness(states)
        for recipient in self.members:
            if recipient is member or _should_relay(recipient, member):
                recipient.queue_frame(frame)


def _should_relay(recipient: Member, member: Member) -> bool:
    """Return whether to relay one collaboration room member's messages to another.

    Messages are never relayed from one node to another, because all nodes connect directly.
    """
    return recipient.name is not None or member.name is not None

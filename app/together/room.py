"""A room: one document that several people edit, and who of them is there.

Edits commute, so nobody has to agree on their order: each is applied, kept, and passed on.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any, Final

from pycrdt import Doc

from app.together.kept import KeptEdits
from app.together.presence import Presence
from app.together.wire import (
    ASK_AWARENESS,
    AWARENESS,
    MISSING,
    NOTHING,
    STATE,
    SYNC,
    UPDATE,
    Reader,
    State,
    Unreadable,
    awareness,
    states_in,
    sync,
)

FRAME_MAX: Final = 4 * 1024 * 1024
DRAFT_MAX: Final = FRAME_MAX - 64 * 1024
"""A draft is no larger, with all that was deleted in it: it must fit into a frame."""
CLIENTS_EACH: Final = 100
"""So many clients one connection tells of; that of a node tells of all who are there."""
WAITING_MAX: Final = 4 * FRAME_MAX
"""Who leaves more bytes untaken is sent away, and gets them when they come back."""


class TooLarge(Unreadable):
    """A draft has no room for an edit; it stays with whoever wrote it."""


class Member:
    """A connection in a room.

    Attributes:
        name: of the person or program; None for another node, which vouches for its own.
        may_write: whether edits of theirs count.
        is_over: set once they must go.
    """

    def __init__(self, name: str | None, *, may_write: bool):
        self.name = name
        self.may_write = may_write
        self.is_over = False
        self._frames: deque[bytes] = deque()
        self._waiting = 0
        self._news = asyncio.Event()

    def tell(self, frame: bytes) -> None:
        """Have a frame sent."""
        self._waiting += len(frame)
        self.is_over |= self._waiting > WAITING_MAX
        self._frames.append(frame)
        self._news.set()

    async def next(self) -> bytes | None:
        """The next frame for them, once there is one; None when they must go."""
        while not self._frames and not self.is_over:
            self._news.clear()
            await self._news.wait()
        if self.is_over:
            return None
        frame = self._frames.popleft()
        self._waiting -= len(frame)
        return frame

    def go(self) -> None:
        """Have them go."""
        self.is_over = True
        self._news.set()


class Room:
    """See the module.

    Args:
        kept: where its edits are kept; None for a room in which nobody writes.
    """

    def __init__(self, kept: KeptEdits | None):
        self.members: set[Member] = set()
        self._kept = kept
        self._doc: Doc[Any] = Doc()
        self._presence = Presence()
        self._size = 0
        for edit in kept.read() if kept else ():
            self._doc.apply_update(edit)
            self._size += len(edit)

    @property
    def people(self) -> int:
        """How many are there who came to this node."""
        return sum(one.name is not None for one in self.members)

    def enter(self, member: Member) -> None:
        """Let somebody in; they are asked which edits they have, and told who is there."""
        self.members.add(member)
        member.tell(sync(STATE, self._doc.get_state()))
        if states := self._presence.states:
            member.tell(awareness(states))

    def leave(self, member: Member) -> None:
        """Let somebody go."""
        self.members.discard(member)
        self._pass_on(self._presence.leave(member), member)

    def close(self) -> None:
        """Keep what is there, in one piece."""
        if self._kept is not None:
            self._kept.merge(self._doc.get_update())

    def take(self, member: Member, frame: bytes) -> None:
        """What a frame says.

        Raises:
            Unreadable: it is none, or the draft would be too large.
        """
        reader = Reader(frame)
        kind = reader.number()
        if kind == SYNC:
            step, data = reader.number(), reader.bytes()
            if step == STATE:
                member.tell(sync(MISSING, self._lacking(data)))
            elif step in (MISSING, UPDATE) and data != NOTHING and member.may_write:
                self._edit(member, data, is_catching_up=step == MISSING)
        elif kind == AWARENESS:
            most = CLIENTS_EACH if member.name is not None else 10 * CLIENTS_EACH
            said = states_in(reader.bytes(), most)
            # To the sender, too: a client that hears nothing takes its connection for dead.
            self._pass_on(self._presence.take(said, member, member.name), member)
        elif kind == ASK_AWARENESS:
            member.tell(awareness(self._presence.states))

    def _lacking(self, state: bytes) -> bytes:
        """The edits that somebody lacks who has those of a state."""
        try:
            return self._doc.get_update(state)
        except ValueError:
            raise Unreadable("a frame asks for the edits after no state") from None

    def _edit(self, member: Member, edit: bytes, *, is_catching_up: bool) -> None:
        if self._kept is None:
            return
        if self._size + len(edit) > DRAFT_MAX:
            self._size = len(self._doc.get_update())
            if self._size + len(edit) > DRAFT_MAX:
                raise TooLarge(f"a draft has no more than {DRAFT_MAX:,} bytes")
        changes = self._apply(edit)
        self._size += len(edit)
        self._kept.append(edit)
        if self._kept.is_loose:
            self._kept.merge(self._doc.get_update())
        for other in self.members:
            if other.name is None:
                if _hears(other, member):
                    other.tell(sync(UPDATE, edit))
            elif other is not member or is_catching_up:
                for change in changes:
                    other.tell(sync(UPDATE, change))

    def _apply(self, edit: bytes) -> list[bytes]:
        """Apply an edit, and return the resulting changes to the document.

        They include earlier edits that were waiting for this one. A user who connected in the
        meantime has not received those.
        """
        changes: list[bytes] = []
        subscription = self._doc.observe(lambda event: changes.append(event.update))
        try:
            self._doc.apply_update(edit)
        except (ValueError, RuntimeError):
            raise Unreadable("an edit cannot be read") from None
        finally:
            self._doc.unobserve(subscription)
        return changes

    def _pass_on(self, states: list[State], member: Member) -> None:
        if not states:
            return
        frame = awareness(states)
        for other in self.members:
            if other is member or _hears(other, member):
                other.tell(frame)


def _hears(other: Member, member: Member) -> bool:
    """Whether somebody hears through this node of another: all nodes ask each other."""
    return other.name is not None or member.name is not None

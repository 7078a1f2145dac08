"""Chat replies, in which links and times are typed so that text is never read as markup."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import UTC, tzinfo
from typing import NamedTuple

from engine.core.clock import to_datetime
from engine.core.ids import Instant


class ChatTime(NamedTuple):
    """A time in a chat reply, displayed in the reader's time zone."""

    instant: Instant

    def format(self, zone: tzinfo = UTC) -> str:
        """Format the time in a time zone, such as "Thu 24 Dec 02:00 UTC"."""
        return to_datetime(self.instant).astimezone(zone).strftime("%a %d %b %H:%M %Z")


class Link(NamedTuple):
    """A link in a chat reply. It is shown as plain text if the URL is empty."""

    text: str
    url: str


type Line = tuple[str | ChatTime | Link, ...]


class Button(NamedTuple):
    """A button in a chat reply. Pressing it is the same as typing the command `types`."""

    text: str
    types: str


class ChatReply(NamedTuple):
    """A chat reply, with lines short enough for a phone.

    `follow_up` waits for a follow-up reply, for chat services that accept more than one.
    """

    lines: tuple[Line, ...]
    buttons: tuple[Button, ...] = ()
    follow_up: Callable[[], Awaitable[ChatReply]] | None = None


def chat_reply(*lines: str | Line, buttons: tuple[Button, ...] = ()) -> ChatReply:
    """Build a chat reply from lines of text and optional buttons."""
    return ChatReply(tuple((line,) if isinstance(line, str) else line for line in lines), buttons)


def plain(line: Line, zone: tzinfo = UTC) -> str:
    """Format a line of a chat reply as plain text, without links."""
    return "".join(_plain(piece, zone) for piece in line)


def _plain(piece: str | ChatTime | Link, zone: tzinfo) -> str:
    if isinstance(piece, ChatTime):
        return piece.format(zone)
    return piece.text if isinstance(piece, Link) else piece

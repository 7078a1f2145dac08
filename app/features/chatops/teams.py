"""Microsoft Teams integration: outgoing webhooks, with one reply visible to the channel.

Replies are sent as `RichTextBlock`, so nothing is interpreted as markup.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Iterator
from datetime import UTC, datetime, tzinfo
from html import unescape
from typing import Any, Final
from zoneinfo import ZoneInfo

import orjson
from starlette.datastructures import Headers

from app.auth.chats import SignedMessage
from app.auth.jwks import Untrusted
from app.features.chatops.message import ChatMessage
from app.features.chatops.replies import ChatReply, Line, Link, plain
from engine.core.clock import from_datetime
from engine.model.jobs.job import Document

REPLY_TIMEOUT_S: Final = 4.0
"""Time allowed for the reply. Teams waits five seconds."""
_CARD: Final = "application/vnd.microsoft.card.adaptive"
_MARKUP: Final = re.compile(r"<at\b[^>]*>.*?</at>|<[^>]*>", re.DOTALL)
"""Matches HTML tags and mentions, including the mention of this webhook that Teams requires."""


def read_signature(headers: Headers, body: bytes) -> SignedMessage:
    """Extract the signed content and the signature from a Teams request.

    Raises:
        Untrusted: the request has no well-formed signature or no timestamp.
    """
    scheme, _, encoded = headers.get("authorization", "").partition(" ")
    try:
        sent_at = datetime.fromisoformat(orjson.loads(body)["timestamp"]).astimezone(UTC)
        signature = b64decode(encoded, validate=True)
    except KeyError, TypeError, ValueError:
        signature = b""
    if scheme.upper() != "HMAC" or not signature:
        raise Untrusted("has no Teams signature")
    return SignedMessage("teams", body, signature, from_datetime(sent_at), b64decode)


def parse_message(body: bytes) -> ChatMessage:
    """Parse a command from a Teams message.

    Raises:
        KeyError, TypeError, ValueError: the body is not a Teams message.
    """
    activity = orjson.loads(body)
    tenant = activity["channelData"]["tenant"]["id"]
    return ChatMessage(
        account=f"teams:{tenant}/{activity['from']['aadObjectId']}",
        channel=f"teams:{activity['conversation']['id']}",
        typed=unescape(_MARKUP.sub(" ", activity["text"])),
        zone=_zone_of(activity),
    )


def _zone_of(activity: Any) -> tzinfo:
    """Return the sender's time zone, falling back to their current UTC offset."""
    try:
        return ZoneInfo(activity["localTimezone"])
    except KeyError, TypeError, ValueError, OSError:
        pass
    try:
        return datetime.fromisoformat(activity["localTimestamp"]).tzinfo or UTC
    except KeyError, TypeError, ValueError:
        return UTC


def format_reply(reply: ChatReply, zone: tzinfo) -> Document:
    """Format a reply as a Teams Adaptive Card."""
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [
            {"type": "RichTextBlock", "inlines": [*_text_runs(line, zone)]} for line in reply.lines
        ],
    }
    return {"type": "message", "attachments": [{"contentType": _CARD, "content": card}]}


def _text_runs(line: Line, zone: tzinfo) -> Iterator[Document]:
    from app.features.notifications.markup import teams_text_run  # not needed at startup

    for piece in line:
        if text := plain((piece,), zone):
            yield teams_text_run(text, piece.url if isinstance(piece, Link) else "")

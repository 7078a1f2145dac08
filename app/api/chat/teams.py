"""Microsoft Teams: outgoing webhooks, which are answered once, for all in the channel to read.

Text is sent as `RichTextBlock`, in which nothing is markup.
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

from app.api.chat.answers import Answer, Line, Link, plain
from app.api.chat.heard import Heard
from app.auth.chats import Signed
from app.auth.jwks import Untrusted
from engine.core.clock import from_datetime
from engine.model.job import Document

PATIENCE_S: Final = 4.0
"""Teams waits for five seconds."""
_CARD: Final = "application/vnd.microsoft.card.adaptive"
_MARKUP: Final = re.compile(r"<at\b[^>]*>.*?</at>|<[^>]*>", re.DOTALL)
"""Whom a message mentions, as it must this webhook, and other tags."""


def signed(headers: Headers, body: bytes) -> Signed:
    """The message, and how Teams proves that it is theirs.

    Raises:
        Untrusted: it does not, or does not say when it was sent.
    """
    scheme, _, shown = headers.get("authorization", "").partition(" ")
    try:
        at = datetime.fromisoformat(orjson.loads(body)["timestamp"]).astimezone(UTC)
        signature = b64decode(shown, validate=True)
    except (KeyError, TypeError, ValueError):
        signature = b""
    if scheme.upper() != "HMAC" or not signature:
        raise Untrusted("has no signature of Teams'")
    return Signed("teams", body, signature, from_datetime(at), b64decode)


def heard(body: bytes) -> Heard:
    """What was typed.

    Raises:
        KeyError, TypeError, ValueError: nothing was.
    """
    said = orjson.loads(body)
    tenant = said["channelData"]["tenant"]["id"]
    return Heard(
        account=f"teams:{tenant}/{said['from']['aadObjectId']}",
        place=f"teams:{said['conversation']['id']}",
        typed=unescape(_MARKUP.sub(" ", said["text"])),
        zone=_zone_of(said),
    )


def _zone_of(said: Any) -> tzinfo:
    """The zone of whoever typed, or at least its present offset."""
    try:
        return ZoneInfo(said["localTimezone"])
    except (KeyError, TypeError, ValueError, OSError):
        pass
    try:
        return datetime.fromisoformat(said["localTimestamp"]).tzinfo or UTC
    except (KeyError, TypeError, ValueError):
        return UTC


def written(answer: Answer, zone: tzinfo) -> Document:
    """An answer as a card."""
    card = {
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [
            {"type": "RichTextBlock", "inlines": [*_runs(line, zone)]} for line in answer.lines
        ],
    }
    return {"type": "message", "attachments": [{"contentType": _CARD, "content": card}]}


def _runs(line: Line, zone: tzinfo) -> Iterator[Document]:
    from app.notify.markup import teams_text_run  # not needed at start-up

    for piece in line:
        if text := plain((piece,), zone):
            yield teams_text_run(text, piece.url if isinstance(piece, Link) else "")

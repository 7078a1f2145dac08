"""Slack: slash commands, and the buttons of our answers.

Text is sent as `rich_text`, in which nothing is markup and moments are shown in the reader's zone.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from html import unescape
from typing import Any, Final
from urllib.parse import parse_qs

import orjson
from starlette.datastructures import Headers

from app.api.chat.answers import Answer, At, Link, plain
from app.api.chat.heard import Heard
from app.auth.chats import Signed
from app.auth.jwks import Untrusted
from engine.core.clock import SECOND_US
from engine.model.job import Document

PATIENCE_S: Final = 2.0
"""Slack waits for three seconds."""
HOOKS: Final = re.compile(r"https://hooks\.slack(-gov)?\.com/.+")
"""Where further answers are taken."""
BUTTON_MAX: Final = 75
_TIME: Final = re.compile(r"[0-9]{1,11}")
_SIGNATURE: Final = re.compile(r"v0=([0-9a-f]{64})")


def signed(headers: Headers, body: bytes) -> Signed:
    """The message, and how Slack proves that it is theirs.

    Raises:
        Untrusted: it does not.
    """
    at = headers.get("x-slack-request-timestamp", "")
    shown = _SIGNATURE.fullmatch(headers.get("x-slack-signature", ""))
    if shown is None or not _TIME.fullmatch(at):
        raise Untrusted("has no signature of Slack's")
    message = f"v0:{at}:".encode() + body
    return Signed("slack", message, bytes.fromhex(shown[1]), int(at) * SECOND_US, str.encode)


def heard(body: bytes) -> Heard:
    """What was typed, or which button was pressed.

    Raises:
        KeyError, TypeError, ValueError: it is neither.
    """
    form = {name: values[0] for name, values in parse_qs(body.decode()).items()}
    if "payload" in form:
        return _pressed(orjson.loads(form["payload"]))
    team = form["team_id"]
    return Heard(
        account=f"slack:{team}/{form['user_id']}",
        place=f"slack:{team}/{form['channel_id']}",
        typed=unescape(form.get("text", "")),
        answer_at=form.get("response_url", ""),
    )


def _pressed(payload: Any) -> Heard:
    person = payload["user"]
    team = person.get("team_id") or payload["team"]["id"]
    return Heard(
        account=f"slack:{team}/{person['id']}",
        place=f"slack:{team}/{payload['channel']['id']}",
        typed=str(payload["actions"][0]["value"]),
        answer_at=str(payload["response_url"]),
        is_pressed=True,
    )


def written(answer: Answer) -> Document:
    """An answer that only whoever asked is shown."""
    from app.notify.markup import slack_fallback  # not needed at start-up

    text = "\n".join(map(plain, answer.lines))
    blocks: list[Document] = [
        {
            "type": "rich_text",
            "elements": [{"type": "rich_text_section", "elements": [*_elements(answer)]}],
        }
    ]
    if answer.buttons:
        blocks.append({"type": "actions", "elements": [*_buttons(answer)]})
    return {
        "response_type": "ephemeral",
        "replace_original": False,
        "text": slack_fallback(text),
        "blocks": blocks,
    }


def _elements(answer: Answer) -> Iterator[Document]:
    for number, line in enumerate(answer.lines):
        for piece in ("\n" if number else "", *line):
            if isinstance(piece, At):
                yield {
                    "type": "date",
                    "timestamp": piece.instant // SECOND_US,
                    "format": "{date_short_pretty} {time}",
                    "fallback": piece.words(),
                }
            elif isinstance(piece, Link) and piece.url:
                yield {"type": "link", "text": piece.text, "url": piece.url}
            elif text := plain((piece,)):
                yield {"type": "text", "text": text}


def _buttons(answer: Answer) -> Iterator[Document]:
    for number, one in enumerate(answer.buttons):
        text = {"type": "plain_text", "text": one.text[:BUTTON_MAX]}
        yield {"type": "button", "action_id": str(number), "text": text, "value": one.types}

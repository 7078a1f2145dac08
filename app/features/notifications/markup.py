"""Escaping for each chat format, so that users' text cannot add links, mentions or formatting.

Where a service has a structured format in which text is never parsed, that is used instead of
escaping. `links` are the URLs in a text that Chronos put there; only these become links.
"""

from __future__ import annotations

import html
import re
from collections.abc import Callable, Collection, Iterator
from functools import partial
from typing import Final

from engine.model.jobs.job import Document

_BREAK: Final = "\u200b"
"""A zero-width space, used to break up syntax that a backslash does not escape."""
_MENTION_OR_LINK: Final = re.compile(r"[@<](?=\S)|\](?=[(:\[])|:(?=//)|\bwww(?=\.)", re.IGNORECASE)
_INLINE_MARKUP: Final = re.compile(r"[\\*~`|\[]|(?<![^\W_])_|_(?![^\W_])")
"""Matches inline Markdown, except a single underscore within a word, as in job names."""
_BLOCK_MARKUP: Final = re.compile(r"^(?=[ \t]*(?:[-+#>=]|\d+[.)]\s)|\t| {4})", re.MULTILINE)
_TELEGRAM_ENTITY: Final = re.compile(r"[@#$]|(?<!\w)/|\w\.\w")
"""Matches in every word that Telegram turns into a mention, tag, command or link."""


def split_links(text: str, links: Collection[str]) -> Iterator[tuple[str, bool]]:
    """Split text into non-empty pieces, each with whether it is one of `links`."""
    pattern = "|".join(re.escape(link) for link in links if link)
    pieces = re.split(rf"(?<!\S)({pattern})(?!\S)", text) if pattern else [text]
    return ((piece, index % 2 == 1) for index, piece in enumerate(pieces) if piece)


def _outside_links(text: str, links: Collection[str], escape: Callable[[str], str]) -> str:
    return "".join(piece if link else escape(piece) for piece, link in split_links(text, links))


def break_mentions_and_links(text: str, links: Collection[str] = ()) -> str:
    """Disable mentions and links invisibly, for a service with unknown markup."""
    return _outside_links(text, links, lambda piece: _MENTION_OR_LINK.sub(rf"\g<0>{_BREAK}", piece))


def escape_markdown(text: str, links: Collection[str] = ()) -> str:
    """Escape text for the Markdown of Discord, Mattermost and similar services."""
    text = _outside_links("\n".join(text.splitlines()), links, _escape_inline)
    return _BLOCK_MARKUP.sub(_BREAK, text)


def _escape_inline(text: str) -> str:
    # Mattermost decodes character references such as `&#64;` before it looks for mentions.
    text = re.sub(r"&(?=#?\w+;)", f"&{_BREAK}", text)
    return _INLINE_MARKUP.sub(r"\\\g<0>", break_mentions_and_links(text))


def code_block(text: str) -> str:
    """Return a text as a Markdown code block that the text cannot close."""
    fence = "```"
    text = text.replace("``", f"`{_BREAK}`{_BREAK}")
    return f"{fence}\n{text}\n{fence}"


def slack_fallback(text: str, links: Collection[str] = ()) -> str:
    """Escape text for the top-level `text` field of a Slack message.

    Slack shows it in notifications. Mattermost and Rocket.Chat show it instead of the blocks, and
    read it as Markdown.
    """
    return _outside_links(escape_markdown(text, links), links, partial(html.escape, quote=False))


def slack_elements(text: str, links: Collection[str] = ()) -> list[Document]:
    """Convert text to the elements of a Slack `rich_text` section."""
    return [
        {"type": "link", "url": piece} if is_link else {"type": "text", "text": piece}
        for piece, is_link in split_links(text, links)
    ]


def teams_text_run(text: str, url: str = "") -> Document:
    """Build an Adaptive Card `TextRun`, which unlike a `TextBlock` is not read as Markdown."""
    run: Document = {"type": "TextRun", "text": text.replace("{{", f"{{{_BREAK}{{")}  # {{DATE()}}
    if url:
        run |= {"color": "Accent", "selectAction": {"type": "Action.OpenUrl", "url": url}}
    return run


def telegram_entities(text: str, links: Collection[str]) -> list[Document]:
    """Return entities that mark as code whatever Telegram would turn into a link or mention.

    Telegram detects nothing inside code. It limits the number of entities, so one entity covers all
    such words between two links.
    """
    entities, offset = [], 0
    for piece, is_link in split_links(text, links):
        matches = [
            match for match in re.finditer(r"\S+", piece) if _TELEGRAM_ENTITY.search(match[0])
        ]
        if matches and not is_link:
            start, end = (
                utf16_length(piece[:index]) for index in (matches[0].start(), matches[-1].end())
            )
            entities.append({"type": "code", "offset": offset + start, "length": end - start})
        offset += utf16_length(piece)
    return entities


def utf16_length(text: str) -> int:
    return len(text.encode("utf-16-le", "replace")) // 2

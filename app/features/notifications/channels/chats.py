"""Channels for chat services whose webhooks each accept their own JSON format.

A service is recognized by its host name. For a self-hosted one, prefix the address with the
service, as in `slack+https://chat.example.org/hooks/...`. Mattermost and Rocket.Chat also accept
Slack's format.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final
from urllib.parse import parse_qsl, urlsplit

import orjson

from app.features.notifications import markup
from app.features.notifications.fitting import fitted
from app.features.notifications.http_delivery import post
from app.features.notifications.sending import CHANNEL_BACKENDS, ChannelBackend, NotificationContent
from engine.model.incident import NotificationReason
from engine.model.jobs.job import Document

DISCORD_TEXT_MAX: Final = 2_000
SLACK_HEADING_MAX: Final = 150
SLACK_TEXT_MAX: Final = 4_000
"""Also the limit of older Mattermost servers. Rocket.Chat accepts 5,000 characters."""
TELEGRAM_TEXT_MAX: Final = 4_096
NTFY_MESSAGE_BYTES_MAX: Final = 4_095
"""ntfy turns a longer message into an attachment, or rejects it if attachments are off."""
NTFY_BODY_BYTES_MAX: Final = 8_000
NTFY_PRIORITY_NAMES: Final = frozenset({"x-priority", "priority", "prio", "p"})
TEAMS_BODY_BYTES_MAX: Final = 20_000
"""Teams accepts about 28 KB, which includes what it adds to the card."""
HOSTS: Final = {
    "hooks.slack.com": "slack",
    "hooks.slack-gov.com": "slack",
    "discord.com": "discord",
    "discordapp.com": "discord",
    "api.telegram.org": "telegram",
    "ntfy.sh": "ntfy",
    "logic.azure.com": "teams",
    "powerplatform.com": "teams",
    "webhook.office.com": "teams",
}
"""Chat services by the suffix of their host names."""

type PayloadBuilder = Callable[[str, NotificationContent], tuple[str, Document]]
"""A function from an address and a notification to the URL and JSON body to post."""


def _slack(url: str, note: NotificationContent) -> tuple[str, Document]:
    def fits(note: NotificationContent) -> bool:
        return len(note.title) <= SLACK_HEADING_MAX and len(_slack_text(note)) <= SLACK_TEXT_MAX

    note = fitted(note, fits)
    sections = [
        {"type": kind, "elements": elements}
        for kind, elements in (
            ("rich_text_section", markup.slack_elements(note.summary, note.links)),
            ("rich_text_preformatted", markup.slack_elements(note.output)),
        )
        if elements
    ]
    heading = {"type": "plain_text", "text": note.title}
    blocks: list[Document] = [{"type": "header", "text": heading}]
    if sections:
        blocks.append({"type": "rich_text", "elements": sections})
    if note.command:
        label = {"type": "plain_text", "text": "Acknowledge"}
        button = {"type": "button", "action_id": "0", "text": label, "value": note.command}
        blocks.append({"type": "actions", "elements": [button]})
    return url, {"text": _slack_text(note), "blocks": blocks}


def _slack_text(note: NotificationContent) -> str:
    text = markup.slack_fallback(f"{note.title}\n{note.summary}", note.links)
    output = markup.break_mentions_and_links(note.output)
    return f"{text}\n{markup.code_block(output)}" if output else text


def _discord_text(note: NotificationContent) -> str:
    title = markup.escape_markdown(" ".join(note.title.split()))
    text = f"**{title}**\n{markup.escape_markdown(note.summary, note.links)}"
    return f"{text}\n{markup.code_block(note.output)}" if note.output else text


def _discord(url: str, note: NotificationContent) -> tuple[str, Document]:
    note = fitted(note, lambda note: markup.utf16_length(_discord_text(note)) <= DISCORD_TEXT_MAX)
    text = _discord_text(note)
    parts = urlsplit(url)
    if "wait" not in dict(parse_qsl(parts.query)):  # or Discord reports no error for a lost message
        url = parts._replace(query=f"{parts.query}&wait=true".lstrip("&")).geturl()
    return url, {"content": text, "username": "Chronos", "allowed_mentions": {"parse": []}}


def _telegram(url: str, note: NotificationContent) -> tuple[str, Document]:
    """Build a Telegram request. The address names the recipient in its `chat_id`.

    For example: `.../bot<token>/sendMessage?chat_id=-100123`.
    """
    endpoint, _, query = url.partition("?")
    is_silent = note.news is NotificationReason.RESOLVED
    note = fitted(
        note, lambda note: markup.utf16_length(f"{note.title}\n{note.text}") <= TELEGRAM_TEXT_MAX
    )
    text = f"{note.title}\n{note.text}"
    options = {name: value for name, value in parse_qsl(query) if name != "parse_mode"}
    entities = markup.telegram_entities(text, note.links)
    return endpoint, {
        "text": text,
        "entities": entities,
        "disable_notification": is_silent,
        **options,
    }


def _ntfy(url: str, note: NotificationContent) -> tuple[str, Document]:
    """Build an ntfy request, which goes to the server's root with the address's query string."""
    parts = urlsplit(url)
    root, _, topic = parts.path.rstrip("/").rpartition("/")
    body: Document = {"topic": topic}
    if NTFY_PRIORITY_NAMES.isdisjoint(dict(parse_qsl(parts.query))):
        body["priority"] = 3 if note.news is NotificationReason.RESOLVED else 4
    if note.link:
        body["click"] = note.link

    def message(note: NotificationContent) -> Document:
        return body | {"title": note.title, "message": note.text}

    def fits(note: NotificationContent) -> bool:
        return (
            len(note.text.encode()) <= NTFY_MESSAGE_BYTES_MAX
            and len(orjson.dumps(message(note))) <= NTFY_BODY_BYTES_MAX
        )

    return parts._replace(path=f"{root}/").geturl(), message(fitted(note, fits))


def _teams(url: str, note: NotificationContent) -> tuple[str, Document]:
    note = fitted(
        note, lambda note: len(orjson.dumps(_teams_message(note))) <= TEAMS_BODY_BYTES_MAX
    )
    return url, _teams_message(note)


def _teams_message(note: NotificationContent) -> Document:
    paragraphs = [[markup.teams_text_run(note.title) | {"size": "Medium", "weight": "Bolder"}]]
    for line in filter(None, note.summary.splitlines()):
        pieces = markup.split_links(line, note.links)
        paragraphs.append(
            [markup.teams_text_run(text, text if link else "") for text, link in pieces]
        )
    if note.output:
        paragraphs.append([markup.teams_text_run(note.output) | {"fontType": "Monospace"}])
    card = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": [{"type": "RichTextBlock", "inlines": runs} for runs in paragraphs],
    }
    kind = "application/vnd.microsoft.card.adaptive"
    return {"type": "message", "attachments": [{"contentType": kind, "content": card}]}


PAYLOAD_BUILDERS: Final[dict[str, PayloadBuilder]] = {
    "slack": _slack,
    "discord": _discord,
    "telegram": _telegram,
    "ntfy": _ntfy,
    "teams": _teams,
}


def payload_builder_for(address: str) -> PayloadBuilder | None:
    """Return the payload builder for a URL's chat service, or None for a custom webhook."""
    host = f".{urlsplit(address).hostname}"
    matches = (PAYLOAD_BUILDERS[name] for end, name in HOSTS.items() if host.endswith(f".{end}"))
    return next(matches, None)


def _make_sender(form: PayloadBuilder) -> ChannelBackend:
    def send(address: str, note: NotificationContent) -> None:
        post(*form(address.partition("+")[2], note))

    return send


for name, one in PAYLOAD_BUILDERS.items():
    for transport in ("http", "https"):
        CHANNEL_BACKENDS.register(f"{name}+{transport}")(_make_sender(one))

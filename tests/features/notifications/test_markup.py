"""Tests that user-supplied text is never rendered as markup in any channel type."""

from __future__ import annotations

import re

import pytest
from markdown_it import MarkdownIt

from app.features.notifications.channels.apprise import escaped_message
from app.features.notifications.channels.chats import PAYLOAD_BUILDERS
from app.features.notifications.markup import escape_markdown, slack_fallback
from app.features.notifications.sending import (
    CHANNEL_BACKENDS,
    OUTPUT_HEADING,
    NotificationContent,
    backend_for,
)
from engine.model.incident import NotificationReason
from tests.kit.mailbox import mailbox

LINK = "https://console.test/execution?id=exe_1"
TITLE = "🔥 **a** [b](http://other.test) @channel <!here> &#64;all"
COMMENT = "\n".join(
    [
        TITLE,
        "# heading\n> quote\n- item\n1. item\n\n    code\n\ntitle\n===",
        "_a_ __b__ ~~c~~ `d` ||e|| \\*f\\* ![g](http://other.test) <b>h</b> <@123> <users/all>",
        "[i]: http://other.test\n<http://other.test|j> www.other.test /start\n```",
    ]
)
OUTPUT = "```\n@channel [k](http://other.test)"
SUMMARY = f"{COMMENT}\nThe run: {LINK}"
NOTE = NotificationContent(
    "msg_1",
    "inc_1",
    NotificationReason.OPENED,
    TITLE,
    SUMMARY + OUTPUT_HEADING + OUTPUT,
    LINK,
    {},
    output=OUTPUT,
    links=(LINK,),
)
MENTION_OR_URL = re.compile(r"@\w|<[!@\w]|http://other|www\.other")
NO_MARKUP = {"alertmanager", "http", "https", "pagerduty", "webpush"}
"""Channels that send text only in JSON fields that are not rendered as markup."""


def rendered(markdown):
    """Parse Markdown, and return its markup token types and the text outside code blocks."""
    blocks = MarkdownIt().enable(["strikethrough", "table"]).parse(markdown)
    tokens = [*blocks, *(child for block in blocks for child in block.children or ())]
    plain = {"paragraph_open", "inline", "text", "softbreak"}
    kinds = [token.type for token in tokens if token.nesting >= 0 and token.type not in plain]
    return kinds, " ".join(token.content for token in tokens if token.type == "text")


def assert_plain_markdown(markdown, own_markup=()):
    kinds, text = rendered(markdown)
    assert sorted(kinds) == sorted(own_markup)
    assert not MENTION_OR_URL.search(text)
    return text.replace("\u200b", "")


def body_for(service, query=""):
    return PAYLOAD_BUILDERS[service](f"http://127.0.0.1/path{query}", NOTE)[1]


def check_slack():
    body = body_for("slack")
    shown = assert_plain_markdown(body["text"], ["fence"])  # as Mattermost and Rocket.Chat read it
    assert not MENTION_OR_URL.search(body["text"])
    assert shown.split() == f"{TITLE} {COMMENT} The run: {LINK}".split()
    assert "<" not in body["text"]
    header, rich_text = body["blocks"]
    assert header["text"] == {"type": "plain_text", "text": TITLE}
    assert [section["elements"] for section in rich_text["elements"]] == [
        [{"type": "text", "text": f"{COMMENT}\nThe run: "}, {"type": "link", "url": LINK}],
        [{"type": "text", "text": OUTPUT}],
    ]


def check_discord():
    body = body_for("discord")
    text = assert_plain_markdown(body["content"], ["strong_open", "fence"])
    assert text.split() == f"{TITLE} {SUMMARY}".split()
    assert f" {LINK}\n" in body["content"]
    assert body["content"].count("```") == 2
    assert body["allowed_mentions"] == {"parse": []}


def check_teams():
    blocks = body_for("teams")["attachments"][0]["content"]["body"]
    assert {block["type"] for block in blocks} == {"RichTextBlock"}
    runs = [run for block in blocks for run in block["inlines"]]
    assert " ".join(run["text"] for run in runs).split() == f"{TITLE} {SUMMARY} {OUTPUT}".split()
    assert [run["selectAction"]["url"] for run in runs if "selectAction" in run] == [LINK]


def check_telegram():
    body = body_for("telegram", "?chat_id=1&parse_mode=HTML")
    assert "parse_mode" not in body
    units = body["text"].encode("utf-16-le")
    for entity in reversed(body["entities"]):
        assert entity["type"] == "code"
        units = units[: 2 * entity["offset"]] + units[2 * (entity["offset"] + entity["length"]) :]
    outside_code = units.decode("utf-16-le")
    assert outside_code == f"🔥 **a** \n```\nThe run: {LINK}{OUTPUT_HEADING}```\n"


def check_ntfy():
    assert "markdown" not in body_for("ntfy")


def check_apprise():
    for text in escaped_message("mmosts://host/token", NOTE).values():
        assert_plain_markdown(text)
    message = escaped_message("gchat://space/key/token", NOTE)
    assert not MENTION_OR_URL.search(message["title"] + message["body"])
    assert message["body"].replace("\u200b", "") == NOTE.text
    assert LINK in message["body"]
    encoded_word = NOTE._replace(title="=?utf-8?q?Hi?=")
    assert "=?" not in escaped_message("mailto://host", encoded_word)["title"]


def check_smtp():
    with mailbox() as box:
        address = f"smtp://127.0.0.1:{box.port}?to=a@example.com"
        backend_for(address)(address, NOTE._replace(title="a\r\nBcc: b@example.com"))
    ((_, mail),) = box.mails
    assert (mail.get_content_type(), mail["Bcc"]) == ("text/plain", None)


CHECKS = {
    "apprise": check_apprise,
    "discord": check_discord,
    "ntfy": check_ntfy,
    "slack": check_slack,
    "smtp": check_smtp,
    "teams": check_teams,
    "telegram": check_telegram,
}


@pytest.mark.parametrize("channel", CHECKS)
def test_users_cannot_add_links_mentions_or_formatting(channel):
    CHECKS[channel]()


def test_every_type_of_channel_is_checked():
    built_in = {
        name
        for name in CHANNEL_BACKENDS.names()
        if CHANNEL_BACKENDS.get(name).__module__[:4] == "app."
    }
    assert {name.partition("+")[0] for name in built_in} == {*CHECKS, *NO_MARKUP, "smtps"}


def test_ordinary_text_is_unchanged():
    text = "shop/load_orders-2 failed: HTTP 500 (attempt 2 of 3)"
    assert escape_markdown(text) == slack_fallback(text) == text


def test_a_long_message_fits_into_discord_and_keeps_the_end_of_its_output():
    output = "x" * 1_400 + "\nlast line"
    note = NOTE._replace(text="*" * 900 + OUTPUT_HEADING + output, output=output)
    content = PAYLOAD_BUILDERS["discord"]("http://127.0.0.1/", note)[1]["content"]
    assert len(content) <= 2_000
    assert content.endswith("last line\n```")

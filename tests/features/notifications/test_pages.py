"""Tests for adding channels and alert rules on the notifications page."""

from __future__ import annotations

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press


def test_a_channel_and_a_rule_with_a_reminder_are_added(pages: Pages) -> None:
    client = pages.client
    at = pages.open("notifications.notifications")
    name, address = at.text_input
    name.set_value("chat")
    address.set_value(f"{client.url}/echo")
    press(at, "Add")
    assert "127.0.0.1" in client.channels.read("chat")["where"]

    (name,) = (field for field in at.text_input if field.placeholder == "backup-by-three")
    (interval,) = (field for field in at.text_input if field.label == "Remind every")
    name.set_value("reminder")
    interval.set_value("4h")
    press(at, "Save")
    assert client.rules.read("reminder")["remind_every"] == "4h"

"""Tests for adding channels and alert rules on the notifications page."""

from __future__ import annotations

import pytest

from pages.notifications.channel_form import TYPES, InvalidField
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import field, press, unescaped_texts

EMAIL = {"to": "a@example.com, b+c@example.com", "server": "mail.example.com", "port": 465}


def test_a_channel_and_a_rule_with_a_reminder_are_added(pages: Pages) -> None:
    client = pages.client
    at = press(pages.open("notifications.notifications"), "New channel")
    at.button_group[0].set_value("Other").run()
    field(at, "Address ∗").set_value("smpt://127.0.0.1")
    press(at, "Save")
    assert "did you mean smtp://?" in unescaped_texts(at)
    assert field(at, "Address ∗").value == "smpt://127.0.0.1"
    assert not client.channels.list()

    field(at, "Address ∗").set_value(f"{client.url}/echo?status=404")
    press(at, "Save and send test")
    assert "Saved, but the test message could not be delivered" in unescaped_texts(at)
    field(at, "Address ∗").set_value(f"{client.url}/echo")
    press(at, "Save and send test")
    assert client.channels.read("other")["version"] == 2
    assert "new" not in at.query_params
    at = pages.open("notifications.notifications")

    (name,) = (field for field in at.text_input if field.placeholder == "backup-by-three")
    (interval,) = (field for field in at.text_input if field.label == "Remind every")
    name.set_value("reminder")
    interval.set_value("4h")
    press(at, "Save")
    assert client.rules.read("reminder")["remind_every"] == "4h"


@pytest.mark.parametrize(
    ("label", "values", "address"),
    [
        (
            "Email",
            EMAIL | {"username": "me@example.com", "password": "p/#?"},
            "smtps://me%40example.com:p%2F%23%3F@mail.example.com:465"
            "?to=a@example.com,b%2Bc@example.com",
        ),
        ("Slack", {"slack_url": " https://chat.example/a "}, "slack+https://chat.example/a"),
        ("Teams", {"teams_url": "https://chat.example/a"}, "teams+https://chat.example/a"),
        (
            "PagerDuty",
            {"routing_key": "k", "region": "EU"},
            "pagerduty://k@events.eu.pagerduty.com",
        ),
        (
            "Webhook",
            {"webhook_url": "https://a.example", "signing_secret": "whsec_YWI="},
            "https://a.example#whsec_YWI=",
        ),
        ("Other", {"other_address": "smpp://a"}, "smpp://a"),
    ],
)
def test_each_channel_type_builds_its_address(label, values, address) -> None:
    assert TYPES[label].address(values) == address


@pytest.mark.parametrize(
    ("label", "values", "invalid"),
    [
        ("Email", EMAIL | {"to": "ops"}, "to"),
        ("Email", EMAIL | {"server": "smpt://mail.example.com"}, "server"),
        ("Slack", {"slack_url": "htps://chat.example"}, "slack_url"),
        ("Other", {"other_address": "ops@example.com"}, "other_address"),
    ],
)
def test_an_invalid_value_is_reported_at_its_field(label, values, invalid) -> None:
    with pytest.raises(InvalidField) as raised:
        TYPES[label].address(values)
    assert raised.value.args[0] == invalid

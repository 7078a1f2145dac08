"""Tests for the pages of incidents, channels, alert rules and on-call schedules."""

from __future__ import annotations

import pytest

from pages.notifications.channel_form import TYPES, InvalidField
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import field, press, unescaped_texts

EMAIL = {"to": "a@example.com, b+c@example.com", "server": "mail.example.com", "port": 465}


@pytest.mark.slow
def test_the_first_channel_is_added_and_then_edited(pages: Pages) -> None:
    client = pages.client
    assert "No incidents" in unescaped_texts(pages.open("notifications.notifications"))
    at = pages.open("notifications.channels", new="channel")
    at.button_group[-1].set_value("Other").run()
    field(at, "Address ∗").set_value("smpt://127.0.0.1")
    press(at, "Save")
    assert "did you mean smtp://?" in unescaped_texts(at)
    assert field(at, "Address ∗").value == "smpt://127.0.0.1"
    assert not client.channels.list()

    field(at, "Address ∗").set_value(f"{client.url}/echo")
    assert "Test sent" in press(at, "Test without saving").toast[0].value
    field(at, "Address ∗").set_value(f"{client.url}/echo?status=404")
    assert "could not be delivered" in unescaped_texts(press(at, "Test without saving"))
    assert not client.channels.list()
    press(at, "Save and send test")
    assert "Saved, but the test message could not be delivered" in unescaped_texts(at)
    field(at, "Address ∗").set_value(f"{client.url}/echo")
    press(at, "Save and send test")
    assert client.channels.read("other")["version"] == 2

    at = press(pages.open("notifications.channels"), "Edit")
    field(at, "Description").set_value("The operators")
    assert "Test sent" in press(at, "Test without saving").toast[0].value
    assert client.channels.read("other")["version"] == 2
    press(at, "Save and send test")
    assert "edit" not in at.query_params, "the test reached the address that was kept"
    channel = client.channels.read("other")
    assert (channel["description"], channel["where"]) == ("The operators", "http://127.0.0.1")
    press(at, "Edit").button_group[0].set_value("Slack").run()
    field(at, "Webhook URL ∗").set_value("https://chat.example/a")
    press(at, "Save")
    assert client.channels.read("other")["where"] == "slack+https://chat.example"
    assert "No channels yet" in unescaped_texts(pages.open("notifications.channels", ns="ops"))
    press(pages.open("notifications.channels"), "Delete now")
    assert not client.channels.list()


@pytest.mark.slow
def test_a_rule_is_added_and_edited_without_overwriting_a_newer_version(
    module_pages: Pages,
) -> None:
    rules = module_pages.client.rules
    at = press(module_pages.open("notifications.rules", ns="ops"), "New rule")
    field(at, "Name ∗").set_value("reminder")
    field(at, "Remind every").set_value("4h")
    assert "reminder every 4h" in press(at, "Save").text[0].value

    rules.patch("ops/reminder", {"timezone": "Asia/Tokyo", "on": ["failed"]})
    field(press(at, "Edit"), "Remind every").set_value("")
    press(at, "Save")
    rule = rules.read("ops/reminder")
    assert (rule["remind_every"], rule["timezone"], rule["on"]) == ("", "Asia/Tokyo", ["failed"])
    assert rule["namespaces"] == ["ops"]

    field(press(at, "Edit"), "Remind every").set_value("1h").run()
    rules.patch("ops/reminder", {"remind_every": "2h"})
    press(at, "Save")
    assert rules.read("ops/reminder")["remind_every"] == "2h"
    assert at.error


def test_an_on_call_schedule_shows_who_is_on_call_and_is_edited(module_pages: Pages) -> None:
    client = module_pages.client
    client.channels.create({"name": "ann", "address": f"{client.url}/echo"})
    client.rotas.create({"name": "week", "channels": ["ann"], "since": "2026-01-05 09:00"})
    at = module_pages.open("notifications.on_call")
    assert "On call now: ann" in at.text[0].value
    field(press(at, "Edit"), "Shift length").set_value("1d")
    assert "in shifts of 1d" in press(at, "Save").text[0].value
    module_pages.open("notifications.notifications", new="rota")
    assert module_pages.went == [("channels", {"tab": "on_call", "new": "rota"})]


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

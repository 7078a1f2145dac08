"""Tests for adding channels and alert rules on the notifications page."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.kit.fixtures.pages import RecordingClient


def test_a_channel_is_added_by_name_and_address(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("notifications.notifications")
    (name,) = (
        field for field in at.text_input if field.label == "Name" and field.placeholder == "ops"
    )
    (address,) = (field for field in at.text_input if field.label == "Address")
    name.set_value("chat")
    address.set_value("https://ntfy.sh/topic")
    press(at, "Add")
    ((args, options),) = recorder.called("save_resource")
    assert args == ("channels", {"name": "chat", "address": "https://ntfy.sh/topic"})
    assert options["idempotency_key"]


def test_a_rule_is_saved_with_a_reminder_interval(pages, recorder):
    at = pages.open("notifications.notifications")
    (interval,) = (field for field in at.text_input if field.label == "Remind every")
    interval.set_value("4h")
    press(at, "Save")
    (((plural, rule), _),) = recorder.called("save_resource")
    assert (plural, rule["remind_every"]) == ("rules", "4h")

"""The page of notifications: who is told is added there."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.kit.fixtures.pages import RecordingClient


def test_a_channel_is_added_by_name_and_address(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("operate.notifications")
    (name,) = (one for one in at.text_input if one.label == "Name" and one.placeholder == "ops")
    (address,) = (one for one in at.text_input if one.label == "Address")
    name.set_value("chat")
    address.set_value("https://ntfy.sh/topic")
    press(at, "Add")
    ((args, how),) = recorder.called("save_resource")
    assert args == ("channels", {"name": "chat", "address": "https://ntfy.sh/topic"})
    assert how["idempotency_key"]


def test_a_rule_is_saved_with_a_reminder_interval(pages, recorder):
    at = pages.open("operate.notifications")
    (interval,) = (field for field in at.text_input if field.label == "Remind every")
    interval.set_value("4h")
    press(at, "Save")
    (((plural, rule), _),) = recorder.called("save_resource")
    assert (plural, rule["remind_every"]) == ("rules", "4h")

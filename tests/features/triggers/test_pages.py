"""Tests for the triggers page: creating message triggers and showing source errors."""

from __future__ import annotations

from typing import Any

from tests.kit.fixtures.responses.operation import TRIGGER

MESSAGE_TRIGGER = TRIGGER | {"name": "orders", "connection": "shop", "topic": "orders"}
HEALTHY_SOURCE = {"trigger": "default/orders", "up": True, "fault": "", "lag": 7, "silent": ""}


def test_sources_show_their_errors_silence_and_lag(pages: Any, recorder: Any) -> None:
    recorder.answers["resources"] = {"triggers": [MESSAGE_TRIGGER]}.__getitem__
    down = {"trigger": "default/old", "up": False, "fault": "it may not", "silent": "2h"}
    recorder.answers["trigger_sources"] = [HEALTHY_SOURCE, HEALTHY_SOURCE | down | {"lag": None}]
    at = pages.open("triggers.triggers")
    assert not at.exception
    assert "default/old** cannot read its source: it may not" in at.error[0].value
    assert "**default/old** has received no event for 2h" in at.warning[0].value
    assert "default/orders: 7 messages" in " ".join(caption.value for caption in at.caption)


def test_events_are_shown_even_without_a_leader(pages: Any, recorder: Any, refusal: Any) -> None:
    recorder.answers["resources"] = {"triggers": [MESSAGE_TRIGGER]}.__getitem__
    recorder.refuse("trigger_sources", refusal)
    at = pages.open("triggers.triggers")
    assert at.error
    assert len(at.dataframe) == 2


def test_a_trigger_is_created_from_a_job_connection_and_topic(pages: Any, recorder: Any) -> None:
    at = pages.open_part("triggers.triggers", "message_trigger_dialog")
    assert at.button[-1].disabled
    at.text_input(key="reading_topic").input("orders").run()
    at.button[-1].click().run()
    assert not at.exception
    ((_, trigger), _) = recorder.called("create_resource")[0]
    assert trigger == {
        "name": "nightly-backup-by-messages",
        "namespace": "default",
        "job": "nightly-backup",
        "connection": "broker",
        "topic": "orders",
    }

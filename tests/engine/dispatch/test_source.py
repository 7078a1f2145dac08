"""Conversion of broker messages into CloudEvents."""

from __future__ import annotations

from typing import Any

import orjson
import pytest

from engine.dispatch.source import TYPE, SourceMessage, event_from_message

NOW = "2026-12-24T00:00:00Z"
ATTRIBUTES = {"specversion": "1.0", "id": "7", "source": "/shop", "type": "order.paid"}


@pytest.mark.parametrize(
    ("protocol", "came"),
    [
        (
            "kafka",
            SourceMessage("a", b"1", {f"ce_{name}": text for name, text in ATTRIBUTES.items()}),
        ),
        (
            "nats",
            SourceMessage("a", b"1", {f"ce-{name}": text for name, text in ATTRIBUTES.items()}),
        ),
        (
            "rabbitmq",
            SourceMessage(
                "a", b"1", {f"cloudEvents:{name}": text for name, text in ATTRIBUTES.items()}
            ),
        ),
        ("mqtt", SourceMessage("", b"1", ATTRIBUTES)),
        (
            "redis",
            SourceMessage(
                "a", orjson.dumps(ATTRIBUTES | {"data": 1}), kind="application/cloudevents+json"
            ),
        ),
    ],
)
def test_a_cloudevent_is_recognized_in_every_binding(protocol: str, came: SourceMessage) -> None:
    event = event_from_message(came, protocol, "orders", NOW)
    assert event.items() >= (ATTRIBUTES | {"data": 1, "time": NOW}).items()


@pytest.mark.parametrize(
    ("body", "kind", "data"),
    [
        (b'{"id": 7}', "", {"id": 7}),
        (b"seven", "", "seven"),
        (b"{", "application/json", "{"),
        (b"[1]", "application/cloudevents+json", [1]),
        (b"1" * 30, "", "1" * 30),
        (b"[" * 5_000, "", "[" * 5_000),
        (b"", "", ""),
    ],
)
def test_any_other_message_becomes_event_data(body: bytes, kind: str, data: Any) -> None:
    event = event_from_message(SourceMessage("orders/0/7", body, kind=kind), "kafka", "orders", NOW)
    assert event["data"] == data
    assert (event["id"], event["source"], event["type"]) == ("orders/0/7", "/kafka/orders", TYPE)


def test_a_binary_body_is_base64_encoded() -> None:
    assert (
        event_from_message(SourceMessage("1", b"\xff"), "redis", "a", NOW)["data_base64"] == "/w=="
    )

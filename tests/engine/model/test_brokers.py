"""Validation of the job options for RabbitMQ, MQTT and Redis targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.job_document import job_document
from tests.kit.jobs import known, spec

RABBIT, MQTT, REDIS = "amqp://host", "mqtt://host", "redis://host"


def document(kind: str, **options: Any) -> dict[str, Any]:
    return {"webhook": None, "dispatch": {"type": kind, kind: options}}


@pytest.mark.parametrize(
    ("kind", "options", "address"),
    [
        ("rabbitmq", {"url": f"{RABBIT}/%2F", "exchange": "a", "routing_key": "b"}, "/%2F/a/b"),
        ("rabbitmq", {"connection": "it", "routing_key": "queue"}, "amqp:it/queue"),
        ("mqtt", {"url": "mqtts://ann:${secret:a}@host", "topic": "a/b"}, "mqtts://host/a/b"),
        ("redis", {"url": f"{REDIS}/3", "key": "jobs", "max_length": 5}, "redis://host/3/jobs"),
    ],
)
def test_options_round_trip(kind: str, options: dict[str, Any], address: str) -> None:
    read = spec(**document(kind, **options))
    assert read.url.endswith(address)
    written = job_document(known("job_a", read))["dispatch"][kind]
    assert {name: written[name] for name in options} == options


@pytest.mark.parametrize(
    ("kind", "options", "reason"),
    [
        ("rabbitmq", {"url": RABBIT}, "needs an exchange, or the name of a queue"),
        ("rabbitmq", {"url": "http://host", "exchange": "a"}, "begins with http://"),
        ("rabbitmq", {"url": "amqp://a:b@host", "exchange": "a"}, "holds a password"),
        ("rabbitmq", {"url": RABBIT, "exchange": "a?"}, "has the wrong format"),
        ("rabbitmq", {"url": RABBIT, "routing_key": "é" * 128}, "is longer than 255 bytes"),
        ("rabbitmq", {"url": RABBIT, "exchange": "a", "priority": 256}, "is out of range"),
        ("rabbitmq", {"url": RABBIT, "exchange": "a", "expiration": "soon"}, "is not a duration"),
        ("mqtt", {"url": MQTT, "topic": "a/#"}, "contains + or #"),
        ("mqtt", {"url": MQTT, "topic": ""}, "is empty"),
        ("mqtt", {"url": MQTT, "topic": "a", "qos": 3}, "one of 0, 1, 2"),
        ("mqtt", {"url": MQTT, "topic": "a", "headers": {"a": "b" * 65_536}}, "are longer than"),
        ("mqtt", {"url": MQTT, "topic": "a", "headers": {"a" * 256: "b"}}, "longer than 255 bytes"),
        ("redis", {"url": f"{REDIS}/jobs", "key": "a"}, "the number of a database"),
        ("redis", {"url": f"{REDIS}?db=3", "key": "a"}, "the number of a database"),
        ("redis", {"url": REDIS, "key": "a", "delivery": "list", "max_length": 5}, "only streams"),
    ],
)
def test_invalid_options_are_rejected(kind: str, options: dict[str, Any], reason: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec(**document(kind, **options))
    assert reason in str(refused.value)

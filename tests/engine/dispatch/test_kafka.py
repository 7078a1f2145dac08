"""librdkafka settings and the validation of Kafka job options."""

from __future__ import annotations

from typing import Any

import pytest
from confluent_kafka import KafkaError

from engine.core.errors import InvalidDocument
from engine.dispatch.protocols.kafka import _refusal, settings_of
from engine.model.connection import Connection, connection_of
from tests.kit.jobs import spec


def settings(url: str, **more: str) -> dict[str, Any]:
    return settings_of(connection_of(url)._replace(**more), 30_000_000, None)


def options(**some: Any) -> dict[str, Any]:
    kafka = {"url": "kafka://h", "topic": "t", **some}
    return {"webhook": None, "dispatch": {"type": "kafka", "kafka": kafka}}


def test_a_url_may_name_several_hosts() -> None:
    config = settings("kafka://a:1,b,[::1]:2")
    assert config["bootstrap.servers"] == "a:1,b:9092,[::1]:2"
    assert config["security.protocol"] == "PLAINTEXT"


def test_the_url_selects_the_sasl_mechanism() -> None:
    config = settings("kafka://ann:pw@a")
    assert (config["security.protocol"], config["sasl.mechanism"]) == ("SASL_PLAINTEXT", "PLAIN")
    config = settings("kafka+ssl://ann:pw@a/?sasl_mechanism=scram-sha-256")
    assert (config["security.protocol"], config["sasl.mechanism"]) == ("SASL_SSL", "SCRAM-SHA-256")
    assert (config["sasl.username"], config["sasl.password"]) == ("ann", "pw")


def test_a_connection_with_a_custom_ca_uses_tls() -> None:
    config = settings_of(Connection("kafka://a", ca="-- mine --"), 1, None)
    assert config["security.protocol"] == "SSL"
    assert config["ssl.ca.pem"].endswith("-- mine --")


def test_the_history_has_the_topic_and_no_credentials() -> None:
    job = spec("a", **options(url="kafka://ann:${secret:k}@a:1,b?sasl_mechanism=PLAIN"))
    assert (job.method, job.url) == ("PRODUCE", "kafka://a:1,b/t")
    assert job.secrets == ("default/k",)


@pytest.mark.parametrize(
    ("field", "value", "reason"),
    [
        ("url", "kafka://h?sasl_mechanism=GSSAPI", "SCRAM-SHA-256"),
        ("url", "kafka://h?acks=1", "acks"),
        ("url", "http://h", "kafka://"),
        ("url", "kafka://ann:pw@h", "secret"),
        ("topic", "a b", "has the wrong format"),
        ("partition", -1, "is out of range"),
    ],
)
def test_an_invalid_option_is_reported(field: str, value: Any, reason: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec("a", **options(**{field: value}))
    (problem,) = refused.value.problems
    assert problem.field == f"dispatch.kafka.{field}"
    assert reason in problem.reason


@pytest.mark.parametrize(
    ("name", "is_final"),
    [
        ("TOPIC_AUTHORIZATION_FAILED", True),
        ("CLUSTER_AUTHORIZATION_FAILED", True),
        ("TOPIC_EXCEPTION", True),
        ("RECORD_LIST_TOO_LARGE", True),
        ("NOT_ENOUGH_REPLICAS", False),
    ],
)
def test_only_errors_that_would_recur_are_final(name: str, is_final: bool) -> None:
    assert _refusal(KafkaError(getattr(KafkaError, name))).is_final is is_final

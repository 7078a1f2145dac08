"""Runs sent as CloudEvents, decoded with the official SDK."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import Any

import pytest
from cloudevents.core.base import BaseCloudEvent
from cloudevents.core.bindings import amqp, http, kafka

from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.cloudevents import event_of, message_event, webhook_event
from engine.model.jobs.cloudevent import AMQP, HTTP, KAFKA, MQTT, NATS, Binding
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.targets import options_of
from tests.kit.jobs import SECOND, known, spec

BODY = '{"day": "Übermorgen"}'
FIRED = datetime(2027, 1, 1, 9, tzinfo=UTC)
MODES = pytest.mark.parametrize("mode", ["binary", "structured"])


def request(**document: Any) -> Request:
    job = known("job_1", spec("backup", namespace="etl", **document))
    run = Execution(
        id="exe_1",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=int(FIRED.timestamp()) * SECOND,
        status=Status.RUNNING,
    )
    options = options_of(job.spec.target) if job.spec.target else None
    return Request(execution=run, job=job, options=options)


def read(binding: Binding, headers: dict[str, str], body: str) -> BaseCloudEvent:
    """Decode a message with the SDK, as a receiver would."""
    data, raw = body.encode(), {name: value.encode() for name, value in headers.items()}
    if binding in (HTTP, NATS):
        return http.from_http_event(http.HTTPMessage(headers, data))
    if binding is KAFKA:
        return kafka.from_kafka_event(kafka.KafkaMessage(raw, None, data))
    properties = {"content-type": headers.pop("content-type")}
    return amqp.from_amqp_event(amqp.AMQPMessage(properties, headers, data))


@MODES
@pytest.mark.parametrize("binding", [HTTP, NATS, KAFKA, AMQP])
def test_the_sdk_decodes_the_event(binding: Binding, mode: str) -> None:
    written = {"mode": mode, "type": "com.example.backup", "subject": 'a "b" 100 % ü', "team": "x"}
    event = read(binding, *event_of(request(), written, binding, {"Own": "header"}, BODY))
    assert event.get_id() == "exe_1"
    assert event.get_source() == "/namespaces/etl"
    assert event.get_type() == "com.example.backup"
    assert event.get_subject() == 'a "b" 100 % ü'
    assert event.get_time() == FIRED
    assert event.get_extension("team") == "x"
    assert event.get_datacontenttype() == "application/json"
    if binding is not NATS or mode == "structured":  # the SDK has no NATS binding
        assert event.get_data() == json.loads(BODY)


def test_mqtt_attributes_have_no_prefix() -> None:
    headers, body = event_of(request(), {"type": "a"}, MQTT, {}, BODY)
    assert headers["id"] == "exe_1"
    assert headers["content-type"] == "application/json"
    assert body == BODY


def test_the_content_type_becomes_datacontenttype() -> None:
    job_headers = {"content-type": "text/csv", "X-A": "b"}
    headers, body = event_of(request(), {"mode": "structured"}, HTTP, job_headers, "[1]")
    event = json.loads(body)
    assert (event["datacontenttype"], event["data"]) == ("text/csv", "[1]")
    assert headers == {"X-A": "b", "Content-Type": "application/cloudevents+json; charset=UTF-8"}


def test_a_body_that_is_nested_too_deeply_is_sent_as_text() -> None:
    body = "[" * 500_000 + "]" * 500_000
    event = read(HTTP, *event_of(request(), {"mode": "structured"}, HTTP, {}, body))
    assert event.get_datacontenttype() == "text/plain; charset=utf-8"
    assert event.get_data() == body


def test_a_run_without_a_body_has_no_data() -> None:
    headers, body = event_of(request(), {"type": "a"}, HTTP, {}, "")
    assert not body
    assert "Content-Type" not in headers
    _, body = event_of(request(), {"mode": "structured"}, HTTP, {}, "")
    assert not {"data", "datacontenttype"} & set(json.loads(body))


def test_a_webhook_and_a_message_are_sent_as_events() -> None:
    webhook = {"url": "http://h/", "method": "POST", "body": "{}", "cloudevent": {"type": "a"}}
    sent = webhook_event(request(webhook=webhook)).job.spec.webhook
    assert sent.headers["ce-id"] == "exe_1"
    options = {"url": "kafka://h", "topic": "t", "body": "{}", "cloudevent": {"type": "a"}}
    dispatch = {"type": "kafka", "kafka": options}
    message = message_event(request(webhook=None, dispatch=dispatch)).options
    assert message.headers["ce_id"] == "exe_1"
    del options["cloudevent"]
    plain = request(webhook=None, dispatch=dispatch)
    assert message_event(plain) is plain


@pytest.mark.parametrize(
    ("event", "reason"),
    [
        ({"id": "x"}, "id, which is the run's id"),
        ({"Type": "x"}, "lower-case letters"),
        ({"mode": "batch"}, "binary or structured"),
        ({"type": ""}, "empty"),
        ({"subject": "a\nb"}, "control character"),
        ({"source": "a b"}, "URI reference"),
        ({"dataschema": "/x"}, "not a URI"),
        ({"team": "${secret:a}"}, "names a secret"),
    ],
)
def test_an_invalid_attribute_is_reported(event: dict[str, str], reason: str) -> None:
    with pytest.raises(InvalidDocument, match=reason) as refused:
        spec("a", webhook={"url": "http://h/", "cloudevent": event})
    assert refused.value.problems[0].field == "webhook.cloudevent"
    options = {"url": "nats://h", "subject": "a", "cloudevent": event}
    with pytest.raises(InvalidDocument, match=reason) as refused:
        spec("a", webhook=None, dispatch={"type": "nats", "nats": options})
    assert refused.value.problems[0].field == "dispatch.nats.cloudevent"

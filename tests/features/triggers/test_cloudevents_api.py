"""Tests that the event endpoint follows the CloudEvents HTTP binding and webhook specification."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import httpx
import pytest
from cloudevents.core.bindings.http import to_binary_event, to_structured_event
from cloudevents.core.formats.json import JSONFormat
from cloudevents.core.v1.event import CloudEvent

from engine.model.events.event import event_of, identity_of
from engine.model.expressions import runtime
from tests.kit.access import config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.features.triggers import JOB, ORDER, post_ok, send

EVENTS = "/api/v1/events"
BINARY = {"ce-specversion": "1.0", "ce-id": "1", "ce-source": "/shop", "ce-type": "order.paid"}
SENDER = "events.example.org"


async def stored_event(client: httpx.AsyncClient, body: Any, headers: dict[str, str]) -> Any:
    """Send an event to a trigger, and return it as it was stored."""
    await post_ok(client, "jobs", JOB | {"webhook": {"url": "http://127.0.0.1:9"}})
    await post_ok(client, "triggers", {"name": "all", "job": "invoice", "event_types": ["*"]})
    await send(client, body, headers=headers)
    (listed,) = (await client.get("/api/v1/triggers/default/all/-/events")).json()["data"]["events"]
    return listed["event"]


async def test_plain_json_becomes_an_event_that_the_sdk_accepts(client: httpx.AsyncClient) -> None:
    stored = await stored_event(client, {"id": 7}, {"Content-Type": "application/json"})
    event = JSONFormat().read(CloudEvent, json.dumps(stored))
    assert (event.get_source(), event.get_type()) == (EVENTS, "untyped")


async def test_filters_recognize_a_missing_source_or_type_in_both_forms(
    client: httpx.AsyncClient,
) -> None:
    filters = {
        "empty": "event.type == '' && \"\" == event['source']",
        "default": f"event.type == 'untyped' && event.source == '{EVENTS}'",
        "present": 'event.source != ""',
        "quoted": "size(\"event.type == ''\") == 16",
    }
    await post_ok(client, "jobs", JOB | {"webhook": {"url": "http://127.0.0.1:9"}})
    for name, text in filters.items():
        trigger = {"name": name, "job": "invoice", "event_types": ["*"], "filter": text}
        await post_ok(client, "triggers", trigger)

    async def started_by(body: Any) -> set[str]:
        (event,) = await send(client, body)
        started = (result for result in event["results"] if result["execution_id"])
        return {result["trigger"].removeprefix("default/") for result in started}

    assert await started_by({"total": 7}) == {"empty", "default", "quoted"}
    assert await started_by(ORDER) == {"present", "quoted"}


@pytest.mark.parametrize("version", [1, "1.0.2", "0.2"])
async def test_other_spellings_of_the_version_are_read_as_1_0(
    client: httpx.AsyncClient, version: Any
) -> None:
    stored = await stored_event(client, ORDER | {"specversion": version}, {})
    assert (stored["specversion"], stored["data"]) == ("1.0", ORDER["data"])


def test_an_event_without_a_source_keeps_the_identity_of_earlier_releases() -> None:
    assert identity_of(event_of({}, identity="7", now="")) == ("", "7")


@pytest.mark.parametrize("encode", [to_binary_event, to_structured_event])
async def test_events_from_the_sdk_arrive_unchanged(client: httpx.AsyncClient, encode: Any) -> None:
    attributes = {"id": "1", "source": "/shop", "type": "order.paid", "specversion": "1.0"}
    attributes |= {"subject": '"100 % €"', "datacontenttype": "text/plain; charset=utf-8"}
    message = encode(CloudEvent(dict(attributes), "grüß"))
    stored = await stored_event(client, message.body, message.headers)
    assert stored.items() >= (attributes | {"data": "grüß"}).items()


async def test_a_quoted_header_is_unquoted(client: httpx.AsyncClient) -> None:
    stored = await stored_event(client, {}, BINARY | {"ce-subject": r'"a \"b\" %25"'})
    assert stored["subject"] == 'a "b" %'


async def test_a_structured_event_may_repeat_attributes_in_headers(
    client: httpx.AsyncClient,
) -> None:
    headers = BINARY | {"Content-Type": "application/cloudevents+json"}
    assert (await stored_event(client, ORDER, headers))["data"] == ORDER["data"]


@pytest.mark.parametrize(
    ("body", "headers", "reason"),
    [
        (json.dumps(ORDER | {"specversion": "9"}), {}, "specversion"),
        ("{}", BINARY | {"ce-specversion": "9"}, "specversion"),
        ("{}", BINARY | {"ce-subject": "%C0%A0"}, "ce-subject"),
    ],
)
async def test_invalid_events_are_refused(
    client: httpx.AsyncClient, body: str, headers: dict[str, str], reason: str
) -> None:
    response = await client.post(EVENTS, content=body, headers=headers)
    assert response.status_code == 400
    assert reason in response.text


async def test_an_ambiguous_yaml_value_is_refused(client: httpx.AsyncClient) -> None:
    headers = {"Content-Type": "application/yaml"}
    response = await client.post(EVENTS, content="agent: 007", headers=headers)
    assert response.status_code == 400
    assert "007 would be read as 7" in response.text


async def test_the_handshake_consents_only_for_callers_that_may_send(tmp_path: Path) -> None:
    config = config_with_auth(str(tmp_path), server={"http": {"event_origins": [SENDER]}})
    async with scratch_api_node(tmp_path, config) as (_, client):
        sender = await issue_key(client, "sender", ["operator"], "shop")
        viewer = await issue_key(client, "viewer", ["viewer"], "shop")

        async def handshake(key: dict[str, str], query: str = "") -> tuple[int, str | None]:
            headers = key | {"WebHook-Request-Origin": SENDER}
            response = await client.options(EVENTS + query, headers=headers)
            return response.status_code, response.headers.get("webhook-allowed-origin")

        assert await handshake(sender, "?namespace=shop&type=a") == (200, SENDER)
        assert await handshake(sender, "?namespace=other") == (403, None)
        assert await handshake(viewer) == (403, None)
        assert await handshake({}) == (401, None)
        for origin, status in ((SENDER, 202), (f"https://{SENDER}", 403), ("example.org", 403)):
            delivery = await client.post(EVENTS, json=ORDER, headers=sender | {"Origin": origin})
            assert delivery.status_code == status


async def test_an_event_is_not_accepted_if_the_node_cannot_evaluate_its_filter(client, monkeypatch):
    await post_ok(client, "jobs", JOB)
    trigger = {"name": "t", "job": "invoice", "event_types": ["*"], "filter": "1 < 2"}
    await post_ok(client, "triggers", trigger)
    monkeypatch.setitem(sys.modules, "cel_expr_python", None)
    monkeypatch.setattr(runtime, "UNAVAILABLE", ("cel_expr_python",))
    runtime._env.cache_clear()
    runtime._program.cache_clear()
    response = await client.post(EVENTS, json=ORDER)
    assert (response.status_code, "Python 3.14" in response.text) == (503, True)

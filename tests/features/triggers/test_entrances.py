"""Tests that the REST API, webhook URLs and message brokers read an event in the same way."""

import json
import random
from urllib.parse import quote

import pytest
from cloudevents.core.bindings.http import to_binary_event, to_structured_event
from cloudevents.core.v1.event import CloudEvent

from engine.core.errors import InvalidDocument
from engine.dispatch.source import SourceMessage, event_from_message
from engine.model.events.event import BATCH, STRUCTURED
from engine.model.jobs.cloudevent import BINDINGS, HTTP
from tests.kit.features.triggers import JOB, post_ok

HOOK = "/hooks/default/hook"
TOKEN = {"Authorization": "Bearer a-long-enough-secret"}
JSON = "application/json"
ATTRIBUTES = {
    "specversion": "1.0",
    "source": "/shop",
    "type": "order.paid",
    "datacontenttype": JSON,
}
SCALARS = [None, True, 0.1, 2**53 + 1, 2**64 - 1, -(2**63), 10**20, "", '"100 % €"', "1" * 30]


@pytest.fixture
async def client(client):
    await post_ok(client, "jobs", JOB | {"webhook": {"url": "http://127.0.0.1:9"}})
    trigger = {"name": "api", "job": "invoice", "event_types": ["order.*"]}
    await post_ok(client, "triggers", trigger)
    hook = {"name": "hook", "webhook": "token", "secret": "a-long-enough-secret"}
    await post_ok(client, "triggers", trigger | hook)
    return client


async def stored(client, trigger):
    response = await client.get(f"/api/v1/triggers/{trigger}/-/events?limit=1000")
    return [listed["event"] for listed in response.json()["data"]["events"]]


def random_value(chosen, depth):
    if not depth:
        return chosen.choice(SCALARS)
    items = [random_value(chosen, chosen.randrange(depth)) for _ in range(4)]
    return chosen.choice([items, dict(zip(("type", "data", "id", "ü"), items, strict=True))])


def encoded(event, kind, binding):
    """Return the headers and the body of an event, in the mode that has this media type."""
    if kind != JSON:
        return {}, json.dumps([event] if kind == BATCH else event).encode()
    encode = quote if binding.is_encoded else str
    headers = {binding.prefix + name: encode(event[name]) for name in event if "data" not in name}
    return headers, json.dumps(event["data"]).encode()


@pytest.mark.parametrize(("seed", "too_large"), [*enumerate([0, 0, 0, 2**64, -(2**63) - 1, 7**50])])
async def test_all_entrances_agree(client, seed, too_large):
    chosen = random.Random(seed)
    event = ATTRIBUTES | {
        "id": "1",
        "time": "2026-01-01T00:00:00Z",
        "subject": "".join(chosen.choices('a %"\\€+', k=12)),
        "data": [random_value(chosen, 5), too_large],
    }
    rounded = event | {"data": [event["data"][0], too_large and float(too_large)]}
    for protocol, binding in BINDINGS.items():
        for kind in (JSON, STRUCTURED):
            headers, body = encoded(event, kind, binding)
            message = SourceMessage("1", body, headers, kind)
            if too_large and kind == JSON:
                with pytest.raises(InvalidDocument, match="64-bit"):
                    event_from_message(message, protocol, "orders", "")
            else:
                assert event_from_message(message, protocol, "orders", "") == rounded
    for trigger, url in (("api", "/api/v1/events"), ("hook", f"{HOOK}?cloudevents=true")):
        events = [event | {"id": kind} for kind in (JSON, STRUCTURED, BATCH)]
        for sent in events:
            headers, body = encoded(sent, sent["id"], HTTP)
            headers |= {"Content-Type": sent["id"]} | (TOKEN if trigger == "hook" else {})
            response = await client.post(url, content=body, headers=headers)
            assert ("64-bit" in response.text) == response.is_client_error == bool(too_large)
        kinds = () if too_large else (BATCH, STRUCTURED, JSON)
        assert await stored(client, trigger) == [rounded | {"id": kind} for kind in kinds]


@pytest.mark.parametrize("encode", [to_binary_event, to_structured_event])
@pytest.mark.parametrize("data", [{"total": 7}, {"type": "card"}])
async def test_a_webhook_url_identifies_a_cloudevent_and_passes_on_the_body(client, encode, data):
    message = encode(CloudEvent(ATTRIBUTES | {"id": "7"}, data))
    for _ in range(2):
        await client.post(HOOK, content=message.body, headers=message.headers | TOKEN)
    (event,) = await stored(client, "hook")
    assert (event["id"], event["source"], event["type"]) == ("7", "/shop", "order.paid")
    assert event["data"] == json.loads(message.body)


async def test_a_trigger_that_selects_the_type_in_the_body_still_gets_it(client):
    event = CloudEvent(ATTRIBUTES | {"id": "7", "type": "other"}, {"type": "order.sent"})
    message = to_binary_event(event)
    await client.post(HOOK, content=message.body, headers=message.headers | TOKEN)
    assert [event["type"] for event in await stored(client, "hook")] == ["order.sent"]


@pytest.mark.parametrize(
    ("selection", "data", "type_"),
    [
        ({"filter": "event.source == 'token'"}, {}, "untyped"),
        ({"event_types": ["untyped"]}, {}, "untyped"),
        ({"filter": "event.type == 'card'"}, {"type": "card"}, "card"),
        ({"filter": "event.type == 'order.paid'"}, {"type": "card"}, "order.paid"),
    ],
)
async def test_a_trigger_gets_the_reading_that_it_selects_once(client, selection, data, type_):
    await client.patch("/api/v1/triggers/hook", json={"event_types": ["*"]} | selection)
    for source in ("/a", "/a", "/b"):
        message = to_binary_event(CloudEvent(ATTRIBUTES | {"id": "7", "source": source}, data))
        await client.post(HOOK, content=message.body, headers=message.headers | TOKEN)
    assert [event["type"] for event in await stored(client, "hook")] == [type_] * 2


async def test_the_cloudevents_parameter_reads_plain_json_as_the_api_does(client):
    event = ATTRIBUTES | {"id": "1", "time": "2026-01-01T00:00:00Z", "data": 1}
    await client.post(f"{HOOK}?cloudevents=true", json=event, headers=TOKEN)
    assert await stored(client, "hook") == [event]

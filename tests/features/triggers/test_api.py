"""Tests for posting events over REST: formats, trigger matching and deduplication."""

from __future__ import annotations

import asyncio
from typing import Any

import httpx
import pytest

from app.features.triggers import writes as events
from app.features.triggers.internal_events import InternalEventReader
from app.features.triggers.lost_events import lost_event_alarms
from app.features.triggers.writes import EventWrites
from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode
from tests.kit.features.triggers import JOB, ORDER, TRIGGER, post_ok, send, start_due_batches


@pytest.fixture
async def shop(client: httpx.AsyncClient) -> httpx.AsyncClient:
    await post_ok(client, "jobs", JOB)
    await post_ok(client, "triggers", TRIGGER)
    return client


async def test_an_event_starts_its_job_once_with_its_values(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    (first,) = await send(shop, ORDER)
    (result,) = first["results"]
    assert (result["trigger"], result["repeated"]) == ("default/paid", False)
    start_due_batches(api_node)
    run = api_node.store.view.execution(result["execution_id"])
    assert run is not None
    assert run.change is not None
    assert run.change.url == "http://127.0.0.1:9/orders/a%2F7"
    assert run.change.body == '{"total": 12}'
    assert api_node.history.wait_for(api_node.store.index, 60)
    (again,) = await send(shop, ORDER)
    assert again["results"] == [result | {"repeated": True}]
    start_due_batches(api_node)
    assert len(api_node.store.view.open_executions()) == 1


@pytest.mark.parametrize(
    ("body", "headers"),
    [
        (ORDER, {"Content-Type": "application/cloudevents+json"}),
        ([ORDER], {"Content-Type": "application/cloudevents-batch+json"}),
        (ORDER, {"Content-Type": "application/json"}),
        (
            ORDER["data"],
            {
                "Content-Type": "application/json",
                "ce-specversion": "1.0",
                "ce-id": "e1",
                "ce-source": "/shop",
                "ce-type": "order.paid",
            },
        ),
    ],
)
async def test_an_event_is_deduplicated_across_formats(
    shop: httpx.AsyncClient, body: Any, headers: dict[str, str]
) -> None:
    await send(shop, ORDER)
    ((result,),) = [event["results"] for event in await send(shop, body, headers=headers)]
    assert result["repeated"]


async def test_plain_json_becomes_an_event_identified_by_its_idempotency_key(
    shop: httpx.AsyncClient,
) -> None:
    options = {"params": {"type": "order.new"}, "headers": {"Idempotency-Key": "7"}}
    (first,) = await send(shop, {"id": 7, "total": 1}, **options)
    (two,) = await send(shop, {"id": 7, "total": 1}, **options)
    assert (first["id"], two["results"][0]["repeated"]) == (two["id"], True)
    (other,) = await send(shop, {"id": 7, "total": 1}, params={"type": "order.new"})
    assert not other["results"][0]["repeated"]


async def test_the_response_explains_why_an_event_started_nothing(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await post_ok(shop, "triggers", TRIGGER | {"name": "large", "filter": "event.data.total > 100"})
    await post_ok(shop, "triggers", TRIGGER | {"name": "lost", "job": "gone"})
    (sent,) = await send(shop, ORDER)
    reasons = {result["trigger"]: result["reason"] for result in sent["results"]}
    assert reasons == {
        "default/paid": "",
        "default/large": "the filter is not true for it",
        "default/lost": "there is no job default/gone",
    }
    start_due_batches(api_node)
    for name, state in (("paid", "running"), ("large", "left")):
        response = await shop.get(f"/api/v1/triggers/{name}/-/events")
        (event,) = response.json()["data"]["events"]
        assert (event["id"], event["state"]) == ("e1", state)
        assert event["event"]["data"] == ORDER["data"]


async def test_an_event_without_a_required_value_fails_the_run(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    (sent,) = await send(shop, ORDER | {"data": {"id": 1}})
    start_due_batches(api_node)
    assert api_node.history.wait_for(api_node.store.index, 60)
    path = f"/api/v1/executions/{sent['results'][0]['execution_id']}"
    run = (await shop.get(path)).json()["data"]
    assert run["status"] == "failed"
    assert "has no total" in run["reason"]


async def test_an_oversized_request_is_rejected_with_the_limit(shop: httpx.AsyncClient) -> None:
    large = await shop.post("/api/v1/events", json=ORDER | {"data": "x" * 1_100_000})
    assert large.status_code == 413
    assert "1,048,576 bytes" in large.json()["error"]["message"]
    many = await shop.post("/api/v1/events", json=[ORDER] * 1_001)
    assert (many.status_code, "1,000" in many.text) == (413, True)


async def test_too_many_bytes_in_flight_return_429(
    shop: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events, "IN_FLIGHT_BYTES_MAX", 1)
    sent = [shop.post("/api/v1/events", json=ORDER | {"id": f"e{n}"}) for n in range(20)]
    responses = await asyncio.gather(*sent)
    assert {response.status_code for response in responses} == {202, 429}
    refused = next(response for response in responses if response.status_code == 429)
    assert refused.headers["Retry-After"] == "1"
    assert refused.json()["error"]["code"] == "RATE_LIMITED"


async def test_a_duplicate_event_within_a_request_starts_one_run(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    first, again, other = [
        event["results"][0] for event in await send(shop, [ORDER, ORDER, ORDER | {"id": "e2"}])
    ]
    assert [result["repeated"] for result in (first, again, other)] == [False, True, False]
    runs = {batch.id for batch in api_node.store.view.event_batches()}
    assert runs == {first["execution_id"], other["execution_id"]}


async def test_a_dry_run_starts_nothing(shop: httpx.AsyncClient, api_node: ApiNode) -> None:
    before = api_node.store.index
    response = await shop.post("/api/v1/events", params={"dry_run": "true"}, json=ORDER)
    assert response.json()["data"]["events"][0]["results"][0]["trigger"] == "default/paid"
    assert api_node.store.index == before


async def test_an_authenticated_webhook_starts_the_job_of_its_trigger(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await api_node.keyring.ready()
    hook = {"name": "pushes", "job": "invoice", "webhook": "token", "secret": "s3cret"}
    made_one = await post_ok(shop, "triggers", hook)
    assert made_one["secret"] == "***"
    headers = {"Authorization": "Bearer s3cret", "Idempotency-Key": "a"}
    refused = await shop.post("/hooks/default/pushes", json={}, headers={"Authorization": "no"})
    assert refused.status_code == 401
    first, again = [
        await shop.post("/hooks/default/pushes", json={"id": 1, "total": 2}, headers=headers)
        for _ in range(2)
    ]
    (event,), (two,) = [response.json()["data"]["events"] for response in (first, again)]
    assert [result["trigger"] for result in event["results"]] == ["default/pushes"]
    assert two["results"][0]["repeated"]
    (sent,) = await send(shop, ORDER)
    assert [result["trigger"] for result in sent["results"]] == ["default/paid"], (
        "it has its own address"
    )
    assert (await shop.post("/hooks/default/paid", json={})).status_code == 404


async def test_a_finished_run_triggers_another_job_once_across_leaders(
    shop: httpx.AsyncClient, api_node: ApiNode
) -> None:
    after = {"name": "after", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
    await post_ok(shop, "jobs", after)
    await post_ok(shop, "triggers", {"name": "all", "job": "after"})
    ends = {"name": "ends", "job": "after", "event_types": ["chronos.job.*"]}
    await post_ok(shop, "triggers", ends | {"filter": "event.data.job == 'invoice'"})
    await post_ok(shop, "triggers", ends | {"namespace": "other", "job": "default/after"})
    (sent,) = await send(shop, ORDER)
    start_due_batches(api_node)
    run = next(
        result["execution_id"] for result in sent["results"] if result["trigger"] == "default/paid"
    )
    api_node.begin(run)
    api_node.finish(run)
    assert api_node.history.wait_for(api_node.store.index, 60)
    for _ in range(2):
        ended = InternalEventReader(
            "chronos-1", api_node.store, api_node.history, api_node.gate.writer(EventWrites)
        )
        assert await ended.forward_events()
    assert api_node.history.wait_for(api_node.store.index, 60)
    response = await shop.get("/api/v1/triggers/ends/-/events")
    (event,) = response.json()["data"]["events"]
    assert (event["id"], event["type"]) == (run, "chronos.job.succeeded")
    assert event["event"]["data"]["date"] == event["event"]["data"]["scheduled_time"][:10]
    assert event["event"]["data"]["chain"] == 1
    response = await shop.get("/api/v1/triggers/other/ends/-/events")
    assert response.json()["data"]["events"] == [], "the run is none of its namespace"
    response = await shop.get("/api/v1/triggers/all/-/events")
    assert [item["id"] for item in response.json()["data"]["events"]] == ["e1"]


async def test_a_trigger_follows_a_job_that_is_renamed_during_its_run(shop, api_node):
    after = {"name": "after", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
    await post_ok(shop, "jobs", after)
    ends = {"name": "ends", "job": "after", "event_types": ["chronos.job.succeeded"]}
    await post_ok(shop, "triggers", ends | {"filter": "event.data.job == 'invoice'"})
    (sent,) = await send(shop, ORDER)
    start_due_batches(api_node)
    (run,) = (result["execution_id"] for result in sent["results"])
    api_node.begin(run)
    for old, new in {"invoice": "bill", "after": "later"}.items():
        response = await shop.patch(f"/api/v1/jobs/default/{old}", json={"name": new})
        assert response.is_success, response.text
        assert "expression" not in str(response.headers)
    api_node.finish(run)
    assert api_node.history.wait_for(api_node.store.index, 60)
    writes = api_node.gate.writer(EventWrites)
    reader = InternalEventReader("chronos-1", api_node.store, api_node.history, writes)
    assert await reader.forward_events()
    start_due_batches(api_node)
    view = api_node.store.view
    assert [view.job_of(run).name for run in view.open_executions()] == ["later"]


@pytest.mark.parametrize("headers", [{}, {"ce-specversion": "1.0"}], ids=["plain", "binary"])
async def test_the_nesting_of_an_event_is_limited(shop, headers):
    async def post(arrays):
        body = f'{{"id": 1, "total": 1, "path": {"[" * arrays}{"]" * arrays}}}'
        return await shop.post("/api/v1/events?type=order.paid", content=body, headers=headers)

    for arrays in (249, 253, 600):
        response = await post(arrays)
        assert response.status_code == 400
        assert "at most 250 levels" in response.text
    assert (await post(5000)).status_code == 400
    assert (await post(248)).status_code == 202
    assert (await shop.get("/api/v1/triggers/paid/-/events")).json()["data"]["total"] == 1


@pytest.mark.slow
async def test_a_run_is_replayed_with_the_values_of_its_event(client, api_node):
    once = {"retry_policy": {"max_attempts": 1}}
    await post_ok(client, "jobs", JOB | once)
    await post_ok(client, "triggers", TRIGGER)
    await post_ok(
        client, "jobs", JOB | once | {"name": "plain", "webhook": {"url": "http://127.0.0.1:9"}}
    )
    (sent,) = await send(client, ORDER)
    start_due_batches(api_node)
    run = sent["results"][0]["execution_id"]
    for failed in (run, (await post_ok(client, "jobs/default/plain/trigger", {}))["id"]):
        api_node.begin(failed)
        api_node.finish(failed, AttemptOutcome.FAILED)
    assert api_node.history.wait_for(api_node.store.index, 60)

    redrive = await post_ok(client, "redrives", {"namespace": "default"})
    assert (redrive["total"], redrive["note"]) == (2, "")
    replay = (await post_ok(client, f"executions/{run}/replay", {}))["replay_execution_id"]
    api_node.prepare()
    assert api_node.store.view.execution(replay).change.url == "http://127.0.0.1:9/orders/a%2F7"


def alarms_of(api_node):
    store, history = api_node.store, api_node.history
    assert history.wait_for(store.index, 10)
    alarms = lost_event_alarms(history, store.view.resources("trigger"), store.now_us())
    return " ".join(alarm.message for alarm in alarms)


@pytest.mark.parametrize(
    ("data", "fields", "message"),
    [
        ({"total": 1}, {}, ""),
        ({"totl": 200}, {}, "reads a field that an event lacks"),
        ({"totl": 200}, {"filter": "has(event.data.total) && event.data.total > 100"}, ""),
        ({"total": "200"}, {}, "could not process an event"),
        ({"total": 200}, {"key": "event.data.customer", "debounce": "1m"}, "could not process"),
    ],
)
async def test_an_event_that_a_trigger_cannot_judge_raises_an_alarm(
    client, api_node, data, fields, message
):
    await post_ok(client, "jobs", JOB)
    await post_ok(client, "triggers", TRIGGER | {"filter": "event.data.total > 100"} | fields)
    await client.post("/api/v1/events?dry_run=true", json=ORDER | {"data": data})
    assert not alarms_of(api_node)
    await send(client, ORDER | {"data": data})
    assert message in alarms_of(api_node)
    assert bool(alarms_of(api_node)) == bool(message)
    await client.patch("/api/v1/triggers/paid", json={"filter": "true"})
    assert not alarms_of(api_node)


async def test_a_match_does_not_hide_a_misspelled_field(client, api_node):
    await post_ok(client, "jobs", JOB)
    await post_ok(client, "triggers", TRIGGER | {"filter": "event.data.vip || event.data.totl > 9"})
    await send(client, ORDER | {"id": "1", "data": {"vip": True, "total": 200}})
    await send(client, ORDER | {"id": "2", "data": {"vip": False, "total": 200}})
    assert "reads a field that an event lacks" in alarms_of(api_node)

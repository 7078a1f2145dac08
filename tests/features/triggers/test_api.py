"""Events over REST: in every form, to the triggers that they pass, and each once."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import httpx
import pytest

from app.features.triggers import writes as events
from app.features.triggers.internal_events import InternalEventReader
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.messages.events import StartBatches
from tests.kit.door import Door

JOB = {
    "name": "invoice",
    "schedule": "@yearly",
    "concurrency": "allow",
    "webhook": {
        "url": "http://127.0.0.1:9/orders/${{ event.data.id }}",
        "method": "POST",
        "body": '{"total": ${{ event.data.total }}}',
    },
}
TRIGGER = {"name": "paid", "job": "invoice", "event_types": ["order.*"]}
ORDER = {"id": "e1", "source": "/shop", "type": "order.paid", "data": {"id": "a/7", "total": 12}}


async def made(client: httpx.AsyncClient, path: str, body: Any) -> Any:
    answer = await client.post(f"/api/v1/{path}", json=body)
    assert answer.is_success, answer.text
    return answer.json()["data"]


async def send(client: httpx.AsyncClient, body: Any, **how: Any) -> list[dict[str, Any]]:
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    answer = await client.post("/api/v1/events", content=content, **how)
    assert answer.status_code == 202, answer.text
    found: list[dict[str, Any]] = answer.json()["data"]["events"]
    return found


def start(door: Door) -> None:
    """What the leader does."""
    view = door.store.view
    due = DueBatches(view)
    due.rebuild()
    now = door.store.now_us()
    door.store.apply(
        StartBatches(epoch=view.epoch, batches=prepare_batches(view, due.take(now), now))
    )


@pytest.fixture
async def shop(client: httpx.AsyncClient) -> httpx.AsyncClient:
    await made(client, "jobs", JOB)
    await made(client, "triggers", TRIGGER)
    return client


async def test_an_event_starts_its_job_with_its_values_and_once(
    shop: httpx.AsyncClient, door: Door
) -> None:
    (first,) = await send(shop, ORDER)
    (result,) = first["results"]
    assert (result["trigger"], result["repeated"]) == ("default/paid", False)
    start(door)
    run = door.store.view.execution(result["execution_id"])
    assert run is not None
    assert run.change is not None
    assert run.change.url == "http://127.0.0.1:9/orders/a%2F7"
    assert run.change.body == '{"total": 12}'
    assert door.history.wait_for(door.store.index, 60)
    (again,) = await send(shop, ORDER)
    assert again["results"] == [result | {"repeated": True}]
    start(door)
    assert len(door.store.view.open_executions()) == 1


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
async def test_an_event_is_the_same_in_each_form(
    shop: httpx.AsyncClient, body: Any, headers: dict[str, str]
) -> None:
    await send(shop, ORDER)
    ((result,),) = [one["results"] for one in await send(shop, body, headers=headers)]
    assert result["repeated"]


async def test_plain_json_is_the_data_of_an_event_named_by_its_key(
    shop: httpx.AsyncClient,
) -> None:
    how = {"params": {"type": "order.new"}, "headers": {"Idempotency-Key": "7"}}
    (one,) = await send(shop, {"id": 7, "total": 1}, **how)
    (two,) = await send(shop, {"id": 7, "total": 1}, **how)
    assert (one["id"], two["results"][0]["repeated"]) == (two["id"], True)
    (other,) = await send(shop, {"id": 7, "total": 1}, params={"type": "order.new"})
    assert not other["results"][0]["repeated"]


async def test_one_sees_why_an_event_started_nothing(shop: httpx.AsyncClient, door: Door) -> None:
    await made(shop, "triggers", TRIGGER | {"name": "large", "filter": "event.data.total > 100"})
    await made(shop, "triggers", TRIGGER | {"name": "lost", "job": "gone"})
    (sent,) = await send(shop, ORDER)
    reasons = {one["trigger"]: one["reason"] for one in sent["results"]}
    assert reasons == {
        "default/paid": "",
        "default/large": "the filter is not true for it",
        "default/lost": "there is no job default/gone",
    }
    start(door)
    for name, state in (("paid", "pending"), ("large", "left")):
        answer = await shop.get(f"/api/v1/triggers/{name}/-/events")
        (event,) = answer.json()["data"]["events"]
        assert (event["id"], event["state"]) == ("e1", state)
        assert event["event"]["data"] == ORDER["data"]


async def test_an_event_that_does_not_fit_the_job_is_a_run_that_failed(
    shop: httpx.AsyncClient, door: Door
) -> None:
    (sent,) = await send(shop, ORDER | {"data": {"id": 1}})
    start(door)
    assert door.history.wait_for(door.store.index, 60)
    path = f"/api/v1/executions/{sent['results'][0]['execution_id']}"
    run = (await shop.get(path)).json()["data"]
    assert run["status"] == "failed"
    assert "has no total" in run["reason"]


async def test_too_much_is_refused_with_the_limit(shop: httpx.AsyncClient) -> None:
    large = await shop.post("/api/v1/events", json=ORDER | {"data": "x" * 1_100_000})
    assert large.status_code == 413
    assert "1,048,576 bytes" in large.json()["error"]["message"]
    many = await shop.post("/api/v1/events", json=[ORDER] * 1_001)
    assert (many.status_code, "1,000" in many.text) == (413, True)


async def test_who_sends_faster_than_the_log_takes_is_told_to_wait(
    shop: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events, "IN_FLIGHT_BYTES_MAX", 1)
    sent = [shop.post("/api/v1/events", json=ORDER | {"id": f"e{n}"}) for n in range(20)]
    answers = await asyncio.gather(*sent)
    assert {answer.status_code for answer in answers} == {202, 429}
    refused = next(answer for answer in answers if answer.status_code == 429)
    assert refused.headers["Retry-After"] == "1"
    assert refused.json()["error"]["code"] == "RATE_LIMITED"


async def test_an_event_that_stands_twice_in_a_request_starts_one_run(
    shop: httpx.AsyncClient, door: Door
) -> None:
    first, again, other = [
        one["results"][0] for one in await send(shop, [ORDER, ORDER, ORDER | {"id": "e2"}])
    ]
    assert [one["repeated"] for one in (first, again, other)] == [False, True, False]
    runs = {batch.id for batch in door.store.view.event_batches()}
    assert runs == {first["execution_id"], other["execution_id"]}


async def test_a_dry_run_starts_nothing(shop: httpx.AsyncClient, door: Door) -> None:
    before = door.store.index
    answer = await shop.post("/api/v1/events", params={"dry_run": "true"}, json=ORDER)
    assert answer.json()["data"]["events"][0]["results"][0]["trigger"] == "default/paid"
    assert door.store.index == before


async def test_a_webhook_starts_the_job_of_its_trigger_if_it_is_signed(
    shop: httpx.AsyncClient, door: Door
) -> None:
    await door.keyring.ready()
    hook = {"name": "pushes", "job": "invoice", "webhook": "token", "secret": "s3cret"}
    made_one = await made(shop, "triggers", hook)
    assert made_one["secret"] == "***"
    headers = {"Authorization": "Bearer s3cret", "Idempotency-Key": "a"}
    refused = await shop.post("/hooks/default/pushes", json={}, headers={"Authorization": "no"})
    assert refused.status_code == 401
    first, again = [
        await shop.post("/hooks/default/pushes", json={"id": 1, "total": 2}, headers=headers)
        for _ in range(2)
    ]
    (one,), (two,) = [answer.json()["data"]["events"] for answer in (first, again)]
    assert [result["trigger"] for result in one["results"]] == ["default/pushes"]
    assert two["results"][0]["repeated"]
    (sent,) = await send(shop, ORDER)
    assert [one["trigger"] for one in sent["results"]] == ["default/paid"], "it has its own address"
    assert (await shop.post("/hooks/default/paid", json={})).status_code == 404


async def test_the_end_of_a_job_starts_another_also_under_the_next_leader(
    shop: httpx.AsyncClient, door: Door
) -> None:
    after = {"name": "after", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
    await made(shop, "jobs", after)
    await made(shop, "triggers", {"name": "all", "job": "after"})
    ends = {"name": "ends", "job": "after", "event_types": ["chronos.job.*"]}
    await made(shop, "triggers", ends | {"filter": "event.data.job == 'invoice'"})
    await made(shop, "triggers", ends | {"namespace": "other", "job": "default/after"})
    (sent,) = await send(shop, ORDER)
    start(door)
    run = next(one["execution_id"] for one in sent["results"] if one["trigger"] == "default/paid")
    door.begin(run)
    door.finish(run)
    assert door.history.wait_for(door.store.index, 60)
    for _ in range(2):
        ended = InternalEventReader("chronos-1", door.store, door.history, door.gate.events)
        assert await ended.look()
    assert door.history.wait_for(door.store.index, 60)
    answer = await shop.get("/api/v1/triggers/ends/-/events")
    (event,) = answer.json()["data"]["events"]
    assert (event["id"], event["type"]) == (run, "chronos.job.succeeded")
    assert event["event"]["data"]["chain"] == 1
    answer = await shop.get("/api/v1/triggers/other/ends/-/events")
    assert answer.json()["data"]["events"] == [], "the run is none of its namespace"
    answer = await shop.get("/api/v1/triggers/all/-/events")
    assert [one["id"] for one in answer.json()["data"]["events"]] == ["e1"]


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


async def test_a_run_is_not_repeated_without_the_values_of_its_event(client, door):
    once = {"retry_policy": {"max_attempts": 1}}
    await made(client, "jobs", JOB | once)
    await made(client, "triggers", TRIGGER)
    await made(
        client, "jobs", JOB | once | {"name": "plain", "webhook": {"url": "http://127.0.0.1:9"}}
    )
    (sent,) = await send(client, ORDER)
    start(door)
    run = sent["results"][0]["execution_id"]
    for failed in (run, (await made(client, "jobs/default/plain/trigger", {}))["id"]):
        door.begin(failed)
        door.finish(failed, AttemptOutcome.FAILED)
    assert door.history.wait_for(door.store.index, 60)

    refused = await client.post(f"/api/v1/executions/{run}/replay")
    assert (refused.status_code, "a replay does not have them" in refused.text) == (409, True)
    assert (await client.post("/api/v1/redrives", json={"executions": [run]})).status_code == 409
    redrive = await made(client, "redrives", {"namespace": "default"})
    assert (redrive["total"], redrive["note"][:10]) == (1, "1 left out")
    change = {"url": "http://127.0.0.1:9/orders/7", "body": "{}"}
    await made(client, f"executions/{run}/replay", {"change": change})

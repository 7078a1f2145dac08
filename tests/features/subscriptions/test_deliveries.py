"""Tests for event subscriptions: delivery, ordering by key and redelivery."""

from __future__ import annotations

import asyncio
import random
from collections import defaultdict
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from app.features.subscriptions import deliveries, delivery
from app.features.subscriptions.deliveries import SubscriptionManager
from app.features.subscriptions.metrics import subscription_alarms
from engine.core.clock import DAY_US, rfc3339
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.worker import Worker
from engine.state.messages.executions import TriggerJob
from tests.kit.api_node import ApiNode, open_api_node, scratch_api_node
from tests.kit.event_receiver import EventReceiver
from tests.kit.features.subscriptions import until
from tests.kit.item_failures import Injector

CRM = "subscription/default/crm"
KEY = "whsec_bXktc2VjcmV0LXNpZ25pbmcta2V5"


async def wait_for_events(program: EventReceiver, path: str, count: int) -> list[dict[str, Any]]:
    """Wait until `count` events have arrived at the path, and return them."""
    await until(lambda: len(program.came[path]) >= count)
    return program.came[path]


@pytest.fixture
def program(monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(delivery, "WAIT_US", 1_000)
    monkeypatch.setattr(delivery, "WAIT_US_MAX", 10_000)
    monkeypatch.setattr(delivery, "POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(deliveries, "POLL_INTERVAL_S", 0.02)
    program = EventReceiver()
    yield program
    program.close()


@asynccontextmanager
async def run_manager(api_node: ApiNode) -> AsyncIterator[SubscriptionManager]:
    """Run the subscription manager as the leader would."""
    served = SubscriptionManager(
        "chronos-1",
        api_node.store,
        api_node.history,
        api_node.keyring,
        epoch=lambda: api_node.store.view.epoch,
        clock=api_node.store.log_time,
        make_worker=lambda on_results: Worker(
            limits=WorkerLimits(),
            clock=api_node.store.log_time,
            may_send=lambda: True,
            on_results=on_results,
        ),
    )
    task = asyncio.create_task(served.run())
    try:
        yield served
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def subscribe(client: httpx.AsyncClient, name: str, url: str, **fields: Any) -> None:
    document = {"name": name, "event_types": ["order.*"], "url": f"{url}/{name}"} | fields
    response = await client.post("/api/v1/subscriptions", json=document)
    assert response.is_success, response.text


async def send(client: httpx.AsyncClient, *data: Any, type_: str = "order.paid") -> None:
    events = [{"id": f"{n}", "source": "/s", "type": type_, "data": payload} for n, payload in data]
    response = await client.post("/api/v1/events", json=events)
    assert response.status_code == 202, response.text


async def status(
    client: httpx.AsyncClient, name: str, wanted: Callable[[dict[str, Any]], Any]
) -> dict[str, Any]:
    """Poll a subscription's status until it satisfies the predicate, and return it."""
    async with asyncio.timeout(30):
        while True:
            response = await client.get(f"/api/v1/subscriptions/{name}/-/status")
            data: dict[str, Any] = response.json()["data"]
            if wanted(data):
                return data
            await asyncio.sleep(0.01)


@pytest.mark.main_path
async def test_events_arrive_in_order_per_key_despite_errors(
    program: EventReceiver, tmp_path: Path
) -> None:
    chosen, statuses = random.Random(1), [200, 200, 500, 503, 429]
    program.answer = lambda *_: chosen.choice(statuses)
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, key="event.data.shop", retries=100)
        orders = [(n, {"shop": n % 7, "n": n}) for n in range(200)]
        await send(client, *orders)
        await send(client, *orders)
        received = await wait_for_events(program, "/crm", 200)
        by_shop: defaultdict[int, list[int]] = defaultdict(list)
        for event in received:
            by_shop[event["data"]["shop"]].append(event["data"]["n"])
        assert by_shop == {shop: [*range(shop, 200, 7)] for shop in range(7)}


async def test_data_arrives_unchanged_even_if_it_looks_like_that_of_a_run(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        job = {"name": "a", "schedule": "@yearly", "url": program.url}
        job_id = (await client.post("/api/v1/jobs", json=job)).json()["data"]["id"]
        await subscribe(client, "crm", program.url, key="'all'")
        data = [7, "scheduled_time", ["scheduled_time"], {"job_id": job_id, "scheduled_time": "?"}]
        await send(client, *enumerate(data))
        received = await wait_for_events(program, "/crm", len(data))
        assert [event["data"] for event in received] == data


@pytest.mark.slow
async def test_a_rejected_event_is_marked_undelivered_and_can_be_resent(
    program: EventReceiver, tmp_path: Path
) -> None:
    program.answer = lambda _, event: 422 if event["data"] == "bad" else 200
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, retries=2, secret=KEY)
        await send(client, (1, "good"), (2, "bad"), (3, "fine"))
        await wait_for_events(program, "/crm", 2)
        lost = (await status(client, "crm", lambda data: data["undelivered"]))["undelivered"]
        assert [(item["id"], item["status_code"]) for item in lost] == [("2", 422)]
        await status(client, "crm", lambda data: data["state"] == "delivered")
        assert all(headers["webhook-signature"].startswith("v1,") for headers in program.headers)
        program.answer = lambda *_: 200
        response = await client.post("/api/v1/subscriptions/crm/-/resend", json={})
        assert response.status_code == 202, response.text
        received = await wait_for_events(program, "/crm", 3)
        assert received[-1]["data"] == "bad"
        await status(client, "crm", lambda data: not data["undelivered"])


@pytest.mark.slow
async def test_an_unavailable_subscriber_delays_no_other_and_catches_up(
    program: EventReceiver, tmp_path: Path
) -> None:
    program.answer = lambda path, _: 503 if path == "/away" else 200
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "away", program.url, retries=0)
        await subscribe(client, "there", program.url)
        await send(client, *((n, n) for n in range(50)))
        await wait_for_events(program, "/there", 50)
        failing = await status(client, "away", lambda data: data["state"] == "failing")
        assert "503" in failing["error"]
        program.answer = lambda *_: 200
        received = await wait_for_events(program, "/away", 50)
        assert {event["data"] for event in received} == {*range(50)}


async def test_a_new_leader_resumes_delivery_and_past_events_can_be_resent(
    program: EventReceiver, tmp_path: Path
) -> None:
    async with scratch_api_node(tmp_path) as (api_node, client):
        webhook = {"url": "http://127.0.0.1:9/"}
        job = {"name": "load", "schedule": "@yearly", "webhook": webhook}
        job_id = (await client.post("/api/v1/jobs", json=job)).json()["data"]["id"]

        def run(name: str) -> None:
            api_node.store.apply(TriggerJob(job_id=job_id, execution_id=name))
            api_node.begin(name)
            api_node.finish(name)

        run("exe_before")
        types = ["chronos.job.*", "chronos.run.started"]
        await subscribe(client, "ends", program.url, event_types=types)
        async with run_manager(api_node):
            run("exe_1")
            begun = api_node.store.index
            received = await wait_for_events(program, "/ends", 2)
            # Without a key, events are delivered concurrently and may arrive in any order.
            assert {event["type"] for event in received} == {
                "chronos.run.started",
                "chronos.job.succeeded",
            }
            assert {event["data"]["job"] for event in received} == {"load"}
            key = "subscription/default/ends"
            await until(lambda: api_node.store.view.delivery_position(key).entry >= begun)
        run("exe_2")
        ended = api_node.store.index
        (await client.delete(f"/api/v1/jobs/{job_id}")).raise_for_status()
        async with run_manager(api_node):
            received = await wait_for_events(program, "/ends", 4)
            assert [event["data"]["execution_id"] for event in received[2:]] == ["exe_2", "exe_2"]
            await until(lambda: api_node.store.view.delivery_position(key).entry >= ended)
            since = {"since": rfc3339(api_node.clock.now_us() - 3_600_000_000)}
            response = await client.post("/api/v1/subscriptions/ends/-/resend", json=since)
            assert response.is_success, response.text
            received = await wait_for_events(program, "/ends", 9)
            resent = {event["data"]["execution_id"] for event in received[4:]}
            assert resent == {"exe_before", "exe_1", "exe_2"}


async def test_events_that_violate_a_schema_or_loop_are_rejected(
    program: EventReceiver, tmp_path: Path
) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        await subscribe(client, "crm", program.url)
        schema = {"name": "order", "event_types": ["order.*"], "definition": {"type": "object"}}
        response = await client.post("/api/v1/schemas", json=schema)
        assert response.is_success, response.text
        event = {"id": "1", "type": "order.paid", "source": "/s", "data": "text"}
        response = await client.post("/api/v1/events", json=event)
        assert (response.status_code, "data is invalid" in response.text) == (400, True)
        response = await client.post("/api/v1/events", json=event | {"data": {}, "chronoshops": 25})
        assert (response.status_code, "delivery loop" in response.text) == (409, True)
        response = await client.post("/api/v1/schemas", json=schema | {"definition": {"type": "x"}})
        assert response.status_code == 400


async def test_an_event_that_cannot_be_sent_does_not_block_later_ones(
    tmp_path: Path, program: EventReceiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    injector = Injector(monkeypatch)
    injector.fail(delivery, "evaluate", lambda _, values: values["event"]["id"] == "1")
    injector.fail(delivery.EventRequestBuilder, "request", lambda _, event, *__: event["id"] == "2")
    async with open_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "shop", program.url, key="'same'")
        await send(client, (1, {}), (2, {}), (3, {}))
        assert [event["id"] for event in await wait_for_events(program, "/shop", 1)] == ["3"]
        await status(client, "shop", lambda data: len(data["undelivered"]) == 2)
    assert [name[-1] for _, name in injector.reported] == ["1", "2"]


async def test_an_unexpected_error_shows_in_the_status_until_it_ends(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(delivery.Delivery, "_read_more", lambda *_: 1 / 0)
            await subscribe(client, "crm", program.url)
            failing = await status(client, "crm", lambda data: data["state"] == "failing")
            assert failing["error"] == "ZeroDivisionError: division by zero"
        await status(client, "crm", lambda data: not data["error"])


async def resend(client: httpx.AsyncClient, since_us: int | None = None) -> None:
    body = {"since": rfc3339(since_us) or ""}
    (await client.post("/api/v1/subscriptions/crm/-/resend", json=body)).raise_for_status()


async def edit(client: httpx.AsyncClient, **fields: Any) -> None:
    (await client.patch("/api/v1/subscriptions/crm", json=fields)).raise_for_status()


async def settled(api_node: ApiNode, client: httpx.AsyncClient) -> dict[str, str]:
    """Wait until all events so far are finished, and return the errors of the abandoned ones."""
    index = api_node.store.index
    await send(client, (f"last-{index}", {"shop": "last", "total": 1_000}))
    await until(lambda: api_node.store.view.delivery_position(CRM).entry > index)
    await status(client, "crm", lambda data: data["state"] == "delivered")
    response = await client.get("/api/v1/subscriptions/crm/-/status?limit=1000")
    return {event["id"]: event["error"] for event in response.json()["data"]["undelivered"]}


def accepted(program: EventReceiver) -> list[int]:
    return [int(event["id"]) for event in program.came["/crm"] if event["id"].isdecimal()]


@pytest.mark.slow
async def test_a_resend_since_a_time_skips_no_waiting_event(program, tmp_path):
    program.answer = lambda *_: 503
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, key="'same'")
        await send(client, *((n, {}) for n in range(5)))
        await status(client, "crm", lambda data: data["state"] == "failing")
        await resend(client, api_node.clock.now_us() + 60_000_000)
        await send(client, (5, {}))
        program.answer = lambda *_: 200
        assert await settled(api_node, client) == {}
    assert accepted(program) == [*range(6)]


@pytest.mark.slow
async def test_a_resend_has_new_keys_only_on_request(program, tmp_path):
    path = "/api/v1/subscriptions/crm/-/resend"
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url)
        await send(client, (0, {}))
        await settled(api_node, client)
        since = rfc3339(api_node.clock.now_us() - 60_000_000)
        for new_keys, keys in ((True, 2), (False, 2), (True, 3)):
            response = await client.post(path, json={"since": since, "new_keys": new_keys})
            response.raise_for_status()
            await settled(api_node, client)
            assert len(program.keys["0"]) == keys
        assert (await client.post(path, json={"new_keys": True})).status_code == 400
    assert accepted(program) == [0] * 4


@pytest.mark.slow
async def test_a_resend_since_a_time_keeps_the_order_of_a_key(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client):
        await subscribe(client, "crm", program.url, key="'same'")
        async with run_manager(api_node):
            await send(client, (0, {}), (1, {}))
            await settled(api_node, client)
        await send(client, (2, {}))
        await resend(client, api_node.clock.now_us() - 60_000_000)
        async with run_manager(api_node):
            await settled(api_node, client)
    assert accepted(program) == [0, 1, 0, 1, 2]


@pytest.mark.slow
async def test_nothing_is_repeated_or_blocked_behind_a_waiting_event(
    program, tmp_path, monkeypatch
):
    monkeypatch.setattr(delivery, "READ_AHEAD_MAX", 2)
    program.answer = lambda _, event: 503 if event["id"] == "0" else 200
    changes = [{"description": "new"}, {"key": "event.id"}, {"enabled": False}]
    async with scratch_api_node(tmp_path) as (api_node, client):
        await subscribe(client, "crm", program.url, key="event.data.shop", retries=0)
        await send(client, (0, {"shop": "a"}))
        async with run_manager(api_node) as manager:
            for number, change in enumerate(changes, 1):
                await send(client, (number, {"shop": "b"}))
                await wait_for_events(program, "/crm", number)
                await resend(client)
                await edit(client, **change)
            await until(lambda: not manager._active)
        program.answer = lambda *_: 200
        await edit(client, enabled=True)
        async with run_manager(api_node):
            assert await settled(api_node, client) == {}
    assert accepted(program) == [1, 2, 3, 0]


@pytest.mark.slow
async def test_a_filter_with_a_misspelled_field_raises_an_alarm(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):

        def alarms():
            return [alarm.message for alarm in subscription_alarms(api_node.store.view, 0)]

        await subscribe(client, "crm", program.url, filter="event.data.totl > 100")
        await send(client, (1, {"total": 130}))
        await until(alarms)
        assert "reads a field that an event lacks" in alarms()[0]
        await status(client, "crm", lambda data: "totl" in data["error"])
        await edit(client, filter="has(event.data.total) && event.data.total > 100")
        await send(client, (2, {"total": 130}), (3, {}))
        await settled(api_node, client)
        assert (accepted(program), alarms()) == ([2], [])


@pytest.mark.slow
async def test_an_expression_error_abandons_the_event_until_it_is_corrected(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(
            client, "crm", program.url, key="event.data.shop", filter="event.data.total > 100"
        )
        await send(client, (1, {"total": 130}), (2, {"total": "130"}), (3, {}), (4, "text"))
        errors = await settled(api_node, client)
        assert errors.pop("1") == "the key cannot be evaluated: event.data has no shop"
        assert errors.pop("2").startswith("the filter cannot be evaluated")
        assert not errors
        _, alarm = subscription_alarms(api_node.store.view, 0)
        assert "default/crm has abandoned events" in alarm.message
        await edit(client, key="'same'", filter="int(event.data.total) > 100")
        await resend(client)
        assert await settled(api_node, client) == {}
        assert not [*subscription_alarms(api_node.store.view, 0)]
    assert accepted(program) == [1, 2]
    assert {event["chronoshops"] for event in program.came["/crm"]} == {1}


@pytest.mark.slow
async def test_events_that_crash_the_subscriber_are_abandoned(program, tmp_path):
    program.answer = lambda _, event: 502 if event["id"] in ("0", "1") else 200
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, key="event.data.shop", retries=2)
        await send(client, *((n, {"shop": n % 2}) for n in range(4)))
        for number in range(4, 200):
            await send(client, (number, {"shop": "other"}))
            await until(partial(program.keys.get, str(number)))
            if {2, 3} <= {*accepted(program)}:
                break
        assert sorted(await settled(api_node, client)) == ["0", "1"]


@pytest.mark.slow
async def test_an_outage_after_one_success_abandons_nothing(program, tmp_path):
    program.answer = lambda _, event: 200 if event["id"] == "1" else 502
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, retries=2)
        await send(client, (0, {}))
        await until(lambda: len(program.headers) > 1)
        await send(client, (1, {}))
        await wait_for_events(program, "/crm", 1)
        program.headers.clear()
        await until(lambda: len(program.headers) > 6)
        program.answer = lambda *_: 200
        assert await settled(api_node, client) == {}
    assert accepted(program) == [1, 0]


@pytest.mark.slow
async def test_an_abandoned_event_is_listed_until_it_is_delivered_once(program, tmp_path):
    async with scratch_api_node(tmp_path) as (api_node, client), run_manager(api_node):
        await subscribe(client, "crm", program.url, filter="event.id != '1' ? true : event.data")
        await send(client, (1, "true"))
        assert "not a boolean" in (await settled(api_node, client))["1"]
        await resend(client, api_node.clock.now_us() - DAY_US)
        await settled(api_node, client)
        await edit(client, filter="event.id != '1'")
        await resend(client)
        assert "excludes it" in (await settled(api_node, client))["1"]
        await edit(client, filter="true")
        await resend(client)
        assert await settled(api_node, client) == {}
    assert accepted(program) == [1]


async def test_the_status_warns_when_retention_reaches_waiting_events(
    program, tmp_path, monkeypatch
):
    (tmp_path / "config.yaml").write_text("history: {retention: {keep: 7d}}")
    async with scratch_api_node(tmp_path, load_config(tmp_path / "config.yaml", {})) as (
        api_node,
        client,
    ):
        await subscribe(client, "crm", program.url, enabled=False)
        assert not (await status(client, "crm", bool))["error"]
        later_us = api_node.clock.now_us() + 9 * DAY_US
        monkeypatch.setattr(api_node.clock, "now_us", lambda: later_us)
        assert "retention" in (await status(client, "crm", bool))["error"]


@pytest.mark.parametrize("seed", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in (1, 2, 3))])
async def test_every_selected_event_is_delivered_or_abandoned(program, tmp_path, seed):
    chosen, count = random.Random(seed), 40 if seed else 8
    failures = {
        str(n): chosen.choices([422, 429, 500, 502, 503], k=chosen.randrange(4))
        for n in range(count)
    }
    program.answer = lambda _, event: (failures.get(event["id"]) or [200]).pop()
    orders = [(n, {"shop": chosen.randrange(3), "total": n % 4}) for n in range(count)]
    selected = {n for n, order in orders if order["total"]}
    async with scratch_api_node(tmp_path) as (api_node, client), AsyncExitStack() as leader:

        async def change_leader() -> None:
            await leader.aclose()
            await leader.enter_async_context(run_manager(api_node))

        disturbances = [
            change_leader,
            lambda: resend(client),
            lambda: resend(client, api_node.clock.now_us() + chosen.choice([-1, 1]) * 10**9),
            lambda: edit(client, retries=chosen.randrange(3)),
        ]
        await subscribe(
            client, "crm", program.url, key="event.data.shop", filter="event.data.total > 0"
        )
        await change_leader()
        positions = []
        for first in range(0, count, 4):
            await send(client, *orders[first : first + 4])
            await until(partial(program.keys.get, str(first + 1)))
            for disturb in chosen.sample(disturbances, 2):
                await disturb()
                positions.append(api_node.store.view.delivery_position(CRM).entry)
        abandoned = await settled(api_node, client)
        assert {*map(int, abandoned), *accepted(program)} == selected
        failures.clear()
        await resend(client)
        assert await settled(api_node, client) == {}
    assert set(accepted(program)) == selected
    assert positions == sorted(positions)
    assert all(len(keys) == 1 for keys in program.keys.values())

"""Tests for the REST API with which workers claim runs and report results."""

from __future__ import annotations

import asyncio
from pathlib import Path

import httpx
import pytest

from app.node.health import silent_worker_alarms
from engine.core.clock import SystemClock
from engine.state.messages.cluster import Barrier
from engine.state.messages.workers import EndLeases, NoteWorkers
from engine.state.worker_registry import SILENCE_US
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.cluster import wait_for
from tests.kit.features.workers import ROOT, W1, claim, join, pending_run, run_report


async def test_a_run_is_claimed_and_reported(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    run = await pending_run(api_node, client)
    execution = (await client.get(f"/api/v1/executions/{run}")).json()["data"]
    assert (execution["status"], execution["reason"]) == (
        "pending",
        "waits for a worker with host=db1",
    )
    assert (await join(client)).json()["data"]["silence_s"] == 30
    handed = await claim(client)
    (order,) = handed["orders"]
    assert (order["execution_id"], order["options"]["run"]) == (run, "echo")
    (worker,) = (await client.get("/api/v1/workers")).json()["data"]["workers"]
    assert (worker["state"], worker["labels"], worker["running"]) == ("ready", {"host": "db1"}, 1)
    assert worker["runs"][0]["execution_id"] == run
    wrote = {"execution_id": run, "attempt": 1, "text": "half"}
    response = await client.post(f"{W1}/report", json={"wrote": [wrote]})
    assert response.json()["data"] == {"late": 0}
    execution = (await client.get(f"/api/v1/executions/{run}")).json()["data"]
    assert (execution["node_id"], execution["response"]) == ("w1", "half")
    for late in (0, 1):
        response = await client.post(f"{W1}/report", json={"ended": [run_report(run)]})
        assert response.json()["data"] == {"late": late}
    execution = (await client.get(f"/api/v1/executions/{run}")).json()["data"]
    assert (execution["status"], execution["response"], execution["error"]) == (
        "success",
        "done",
        "",
    )


async def test_a_claim_waits_until_there_is_a_run(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await join(client)
    poll = asyncio.create_task(claim(client, wait_s=20))
    await asyncio.sleep(0.05)
    assert not poll.done()
    run = await pending_run(api_node, client)
    handed = await asyncio.wait_for(poll, 15)
    assert [order["execution_id"] for order in handed["orders"]] == [run]


async def test_a_claim_whose_worker_has_disconnected_gets_no_run(api_node, client) -> None:
    await join(client)
    has_body, is_closed = asyncio.Event(), asyncio.Event()

    async def server(scope, receive, send):
        async def receive_until_closed():
            if has_body.is_set():
                await is_closed.wait()
                return {"type": "http.disconnect"}
            message = await receive()
            if not message.get("more_body"):
                has_body.set()
            return message

        await api_node.app(scope, receive_until_closed, send)

    transport = httpx.ASGITransport(app=server)
    async with httpx.AsyncClient(transport=transport, base_url=client.base_url) as killed:
        poll = asyncio.create_task(claim(killed, wait_s=20))
        await has_body.wait()
        is_closed.set()
        run = await pending_run(api_node, client)
        assert (await poll)["orders"] == []
    assert api_node.store.view.execution(run).status == "pending"
    assert [order["execution_id"] for order in (await claim(client))["orders"]] == [run]


async def test_a_worker_is_instructed_to_stop_a_cancelled_run(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch
) -> None:
    run = await pending_run(api_node, client)
    await join(client)
    index = (await claim(client))["index"]
    holds = [[run, 1]]
    poll = asyncio.create_task(claim(client, turn=2, wait_s=20, holds=holds, index=index))
    await asyncio.sleep(0.05)
    assert not poll.done()
    monkeypatch.setattr("app.features.executions.queries.STOP_WAIT_US", 1)
    unconfirmed = await client.post(f"/api/v1/executions/{run}/cancel")
    assert (unconfirmed.status_code, unconfirmed.json()["data"]["status"]) == (200, "running")
    assert (await asyncio.wait_for(poll, 15))["stop"] == holds
    behind = await claim(client, turn=2, holds=holds, index=index + 1_000)
    assert behind["stop"] == [], "a node that lags does not know"


async def test_unregistered_workers_and_invalid_requests_are_rejected(
    client: httpx.AsyncClient,
) -> None:
    request = {"session": "s", "turn": 1}
    response = await client.post(f"{W1}/claim", json=request)
    assert response.json()["error"]["code"] == "NOT_FOUND"
    await join(client)
    other = await client.post(f"{W1}/claim", json=request | {"session": "other"})
    assert "another process" in other.json()["error"]["message"]
    for body in ({"turn": 1}, request | {"most": 10_000}, request | {"sesion": "s"}, []):
        assert (await client.post(f"{W1}/claim", json=body)).status_code == 400
    for path, labels in (("/api/v1/workers/-", {"a": "b"}), (W1, {}), (W1, {"a b": "c"})):
        response = await client.put(path, json={"session": "s", "labels": labels})
        assert response.status_code == 400, response.text
    assert (await client.delete(f"{W1}?session=s")).status_code == 200
    assert (await client.get("/api/v1/workers")).json()["data"]["workers"] == []


async def test_secrets_are_sent_only_to_workers_with_permission(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        secret = {"name": "pg", "value": "s3cret"}
        assert (await client.post("/api/v1/secrets", json=secret, headers=ROOT)).is_success
        role = {"name": "poor", "permissions": ["worker:run"]}
        assert (await client.post("/api/v1/roles", json=role, headers=ROOT)).is_success
        env = {"env": {"PGPASSWORD": "${secret:pg}"}}
        outcomes = {}
        for name, roles in (("rich", ["worker"]), ("poor", ["poor"])):
            key = await issue_key(client, name, roles)
            path = f"/api/v1/workers/{name}"
            run = await pending_run(api_node, client, name, ROOT, command=env)
            assert (await join(client, path, headers=key)).status_code == 200
            orders = (await claim(client, path, headers=key))["orders"]
            outcomes[name] = [order["secrets"] for order in orders]
            response = await client.get(f"/api/v1/executions/{run}", headers=ROOT)
            outcomes[f"{name} {response.json()['data']['status']}"] = response.json()["data"][
                "error"
            ]
        assert outcomes == {
            "rich": [{"default/pg": "s3cret"}],
            "rich running": "",
            "poor": [],
            "poor failed": "the command cannot be sent: its worker is not allowed to use "
            "secrets: the worker's key needs secret:use in the namespace default",
        }


async def test_a_worker_claims_only_runs_of_its_keys_namespaces(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        key = await issue_key(client, "red", ["worker"], "red")
        blue = await pending_run(api_node, client, "a", ROOT, namespace="blue")
        red = await pending_run(api_node, client, "b", ROOT, namespace="red")
        await join(client, headers=key)
        orders = (await claim(client, most=5, headers=key))["orders"]
        assert [order["execution_id"] for order in orders] == [red]
        reader = await issue_key(client, "reader", ["viewer"], "blue")
        (worker,) = (await client.get("/api/v1/workers", headers=reader)).json()["data"]["workers"]
        assert (worker["running"], worker["runs"]) == (1, []), "whose runs is not shown"
        other = await issue_key(client, "other", ["worker"])
        response = await client.post(
            f"{W1}/report", json={"ended": [run_report(red)]}, headers=other
        )
        assert response.json()["data"] == {"late": 1}, "nobody reports by another's name"
        assert (await join(client, headers=other)).status_code == 409
        assert (await client.post(f"{W1}/claim", json={}, headers=reader)).status_code == 403
        assert blue != red


async def test_another_key_cannot_keep_a_worker_alive(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        red, blue = [await issue_key(client, name, ["worker"], name) for name in ("red", "blue")]
        await join(client, headers=red)
        await join(client, "/api/v1/workers/w2", headers=blue)
        view = api_node.store.view
        before = [view.worker(name).heard_us for name in ("w1", "w2")]
        for name in ("w1", "w2"):
            await client.post(f"/api/v1/workers/{name}/report", json={}, headers=blue)
        await asyncio.to_thread(wait_for, lambda: view.worker("w2").heard_us > before[1])
        assert view.worker("w1").heard_us == before[0]


async def test_a_worker_waits_for_the_name_of_one_whose_key_was_deleted(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        old, new = [await issue_key(client, name, ["worker"]) for name in ("old", "new")]
        await join(client, headers=old)
        assert (await join(client, headers=new)).json()["error"]["details"][0]["field"] == "name"
        assert (await client.delete("/api/v1/keys/old", headers=bearer(ADMIN))).is_success
        error = (await join(client, headers=new)).json()["error"]
        assert (error["code"], error["details"]) == ("CONFLICT", [])
        now_us = api_node.store.log_time.now_us
        api_node.store.log_time.now_us = lambda: now_us() + SILENCE_US + 1_000_000
        assert (await join(client, headers=new)).is_success


async def test_runs_without_a_matching_worker_are_reported(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await pending_run(api_node, client)
    clock = api_node.store.log_time
    ahead = SILENCE_US + 1_000_000
    now_us = clock.now_us
    clock.now_us = lambda: now_us() + ahead  # type: ignore[method-assign]
    api_node.store.apply(Barrier())
    view = api_node.store.view
    assert [missing.labels for missing in view.missed_workers(view.now_us)] == ["host=db1"]


async def test_a_silent_worker_that_still_has_runs_raises_an_alarm(api_node, client) -> None:
    await pending_run(api_node, client)
    await join(client)
    await client.put("/api/v1/workers/idle", json={"session": "s", "labels": {"host": "web"}})
    await claim(client)
    store = api_node.store
    assert list(silent_worker_alarms(store.view)) == []
    later_us = store.now_us() + SILENCE_US + 10_000_000
    store.log_time.now_us = lambda: later_us
    store.apply(EndLeases(workers=("w1", "idle")))
    assert [alarm.message for alarm in silent_worker_alarms(store.view)] == [
        "the worker w1 is not responding and still has 1 run: restart the worker, or cancel its "
        "runs; see chronosctl cluster worker list"
    ]
    store.apply(NoteWorkers(heard=("w1",)))
    assert list(silent_worker_alarms(store.view)) == []


@pytest.mark.parametrize(
    ("other", "claims"),
    [
        ({"places": 8}, [("w1", 4), ("w2", 4)]),
        ({"places": 24}, [("w1", 2), ("w2", 6)]),
        ({"places": 24}, [("w2", 6), ("w1", 2)]),
        ({"places": 8, "labels": {"host": "db2"}}, [("w1", 8)]),
        ({"places": 100}, [("w1", 1), ("w1", 1), ("w1", 1), ("w1", 5)]),  # w2 has just died
    ],
)
async def test_idle_workers_share_a_burst(api_node, client, other, claims) -> None:
    worker = {"session": "s", "labels": {"host": "db1"}, "places": 8}
    await client.put(W1, json=worker)
    await client.put("/api/v1/workers/w2", json=worker | other)
    for number in range(8):
        await pending_run(api_node, client, f"job-{number}")
    for turn, (name, count) in enumerate(claims, 1):
        handed = await claim(client, f"/api/v1/workers/{name}", turn=turn, most=8)
        assert len(handed["orders"]) == count


async def test_a_name_that_is_refused_can_be_released_as_the_refusal_says(tmp_path: Path) -> None:
    clock = SystemClock()
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path)), clock) as (_, client):
        shop, zebra = [
            await issue_key(client, name, ["worker"], name) for name in ("shop", "zebra")
        ]
        assert (await join(client, headers=shop)).is_success
        assert (await client.delete(W1, headers=shop)).status_code == 409  # it is still running
        clock.now_us = lambda: SystemClock().now_us() + 2 * SILENCE_US
        refused = await join(client, headers=zebra)
        assert "chronosctl cluster worker release w1" in refused.json()["error"]["message"]
        assert (await client.delete(W1, headers=zebra)).status_code == 409
        assert (await client.delete(W1, headers=shop)).is_success
        assert (await join(client, headers=zebra)).is_success
        assert (await join(client, headers=shop)).status_code == 409


async def test_a_catch_up_window_warns_that_it_does_not_limit_the_wait(client) -> None:
    for name, options, warns in (("a", {}, True), ("b", {"max_wait": "1h"}, False)):
        command = {"run": "echo", "labels": {"host": "db1"}} | options
        job = {"name": name, "schedule": "@daily", "catch_up_window": "1h"}
        job["dispatch"] = {"type": "command", "command": command}
        response = await client.post("/api/v1/jobs", json=job)
        assert response.is_success, response.text
        assert ("max_wait" in response.headers.get("X-Chronos-Warnings", "")) == warns

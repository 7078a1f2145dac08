"""Tests for resource version history and rollback over REST."""

from __future__ import annotations

from typing import Any

import httpx
import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.model.incident import NotificationReason
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.incidents import incident

CHANNEL = {"name": "ops", "address": "http://127.0.0.1:9/s3cret"}
ROTA = {"name": "week", "channels": ["ops"], "since": "2026-12-21 09:00"}
WEEK = "/api/v1/rotas/week"


@pytest.fixture
async def pair(tmp_path):
    """A node on the system clock, which `now()` reads in SQL."""
    async with scratch_api_node(tmp_path, clock=SystemClock()) as (api_node, client):
        yield api_node, client


async def expect_ok(request: Any) -> Any:
    response = await request
    assert response.is_success, response.text
    return response.json()["data"]


async def test_each_version_records_its_author_and_changed_fields(
    client: httpx.AsyncClient,
) -> None:
    await expect_ok(client.post("/api/v1/channels", json=CHANNEL))
    await expect_ok(client.post("/api/v1/rotas", json=ROTA, headers={"X-Chronos-Actor": "ann"}))
    await expect_ok(client.patch(WEEK, json={"turn": "1d"}, params={"comment": "shorter"}))
    history = await expect_ok(client.get(f"{WEEK}/-/versions"))
    new, old = history["versions"]
    assert (history["total"], history["deleted"]) == (2, None)
    assert (new["version"], new["fields"], new["comment"]) == (2, ["turn"], "shorter")
    assert (old["version"], old["created_by"]) == (1, "ann")
    assert old["config"] == {"kind": "rota", "namespace": "default"} | ROTA
    assert await expect_ok(client.get(f"{WEEK}/-/versions/1")) == old
    assert (await client.get(f"{WEEK}/-/versions/3")).status_code == 404
    assert (await client.get("/api/v1/rotas/none/-/versions")).status_code == 404


async def test_rollback_restores_earlier_versions_and_deleted_resources(
    client: httpx.AsyncClient,
) -> None:
    await expect_ok(client.post("/api/v1/channels", json=CHANNEL))
    await expect_ok(client.post("/api/v1/rotas", json=ROTA))
    await expect_ok(client.patch(WEEK, json={"turn": "1d"}))
    key = {"Idempotency-Key": "once"}
    for _ in range(2):
        back = await expect_ok(client.post(f"{WEEK}/-/rollback/1", headers=key))
        assert (back["resource"]["turn"], back["new_version"], back["kept"]) == ("7d", 3, [])
    await expect_ok(client.delete(WEEK, params={"comment": "not needed"}))
    after_delete = await expect_ok(client.get(f"{WEEK}/-/versions"))
    assert (after_delete["total"], after_delete["deleted"]["comment"]) == (3, "not needed")
    back = await expect_ok(client.post(f"{WEEK}/-/rollback/2"))
    assert (back["resource"]["turn"], back["rolled_back_from"], back["new_version"]) == ("1d", 0, 4)
    restored = await expect_ok(client.get(f"{WEEK}/-/versions"))
    assert (restored["total"], restored["deleted"]) == (4, None)


async def test_rollback_leaves_secret_values_unchanged(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    path = "/api/v1/secrets/slack"
    await expect_ok(client.post("/api/v1/secrets", json={"name": "slack", "value": "first"}))
    await expect_ok(client.patch(path, json={"value": "second"}))
    refused = await client.post(f"{path}/-/rollback/1")
    assert refused.status_code == 409
    assert "differs from the current one only in value" in refused.text
    await expect_ok(client.patch(path, json={"description": "the chat"}))
    back = await expect_ok(client.post(f"{path}/-/rollback/1"))
    assert (back["kept"], back["resource"]["description"]) == (["value"], "")
    with api_node.history.cursor() as db:
        rows = str(db.execute("SELECT * FROM resource_versions").fetchall())
    assert "***" in rows
    assert "first" not in rows
    assert "k1." not in rows
    await expect_ok(client.delete(path))
    lost = await client.post(f"{path}/-/rollback/1")
    assert (lost.status_code, "nothing is stored for it" in lost.text) == (409, True)


async def test_an_unknown_kind_from_a_newer_node_is_tolerated(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await expect_ok(client.post("/api/v1/channels", json=CHANNEL))
    refs = ("channel/default/ops",)
    robot = Draft(kind="robot", namespace="default", name="r2", body={"arms": 2}, refs=refs)
    api_node.store.apply(ApplyResources(save=(robot,)))
    kinds = await expect_ok(client.get("/api/v1/kinds"))
    assert kinds["unknown"] == [{"name": "robot", "total": 1}]
    assert {kind["name"]: kind["total"] for kind in kinds["kinds"]}["channel"] == 1
    assert (await expect_ok(client.get("/api/v1/channels/ops")))["used_by"] == ["robot/default/r2"]
    assert api_node.history.wait_for(api_node.store.index, 60)
    with api_node.history.cursor() as db:
        row = db.execute("SELECT config FROM resource_versions WHERE kind = 'robot'").fetchone()
    assert '"arms":2' in str(row)


async def test_a_built_in_query_lists_notifications_and_acknowledgements(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    now = api_node.clock.now_us()
    begun = incident(opened_us=now, last_us=now)
    sent = begun.message("channel/default/ops", NotificationReason.OPENED, now)
    sent = structs.replace(sent, due_us=None, delivered_us=now, attempts=1)
    for record in (begun, structs.replace(begun, messages=(sent,))):
        api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(record,)))
    path = f"/api/v1/incidents/{begun.id}/acknowledge"
    await expect_ok(client.post(path, headers={"X-Chronos-Actor": "ann"}))
    assert api_node.history.wait_for(api_node.store.index, 60)
    api_node.export()
    query = await expect_ok(client.get("/api/v1/queries/who-was-told"))
    body = {"sql": query["sql"], "parameters": {"hours": {"type": "integer", "value": 24}}}
    result = await expect_ok(client.post("/api/v1/sql", json=body))
    (row,) = [
        dict(zip([c["name"] for c in result["columns"]], r, strict=True)) for r in result["rows"]
    ]
    assert (row["what"], row["told"], row["answered_by"]) == ("a failed", "default/ops", "ann")
    assert (row["state"], row["not_reached"]) == ("acknowledged", None)


async def test_a_detailed_dry_run_shows_before_and_after(client: httpx.AsyncClient) -> None:
    await expect_ok(client.post("/api/v1/channels", json=CHANNEL))
    job = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://h/"}}
    documents = [job, {"kind": "channel", "description": "chat"} | CHANNEL, {"kind": "rota"} | ROTA]
    params = {"dry_run": "true", "detail": "true"}
    plan = await expect_ok(
        client.post("/api/v1/apply", json={"documents": documents}, params=params)
    )
    new, channel, rota = plan["documents"]
    assert (new["before"], new["after"]["schedule"]) == (None, "@daily")
    assert channel["after"] == channel["before"] | {"description": "chat"}
    assert (rota["before"], rota["after"]["channels"]) == (None, ["ops"])

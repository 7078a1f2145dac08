"""Tests for quotas and semaphores over REST."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from engine.state.messages.executions import Fire, StartExecutions
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.quotas import job, post_ok

Pair = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with scratch_api_node(tmp_path) as opened:
        yield opened


async def test_a_run_reports_that_it_waits_for_a_semaphore(pair: Pair) -> None:
    api_node, client = pair
    await post_ok(client, "semaphores", {"name": "db", "description": "the warehouse"})
    created = await post_ok(client, "jobs", job("a", semaphores=["db"]))
    assert (created["semaphores"], created["on_full"]) == (["db"], "wait")
    first, second = [await post_ok(client, f"jobs/{created['id']}/trigger", {}) for _ in range(2)]
    api_node.begin(first["id"])
    api_node.begin(second["id"])
    execution = (await client.get(f"/api/v1/executions/{second['id']}")).json()["data"]
    assert execution["reason"] == "waits for the semaphore default/db"
    (use,) = (await client.get("/api/v1/semaphores/-/usage")).json()["data"]["semaphores"]
    assert (use["taken"], use["permits"], use["waiting"]) == (1, 1, 1)
    assert [run["execution_id"] for run in use["holders"] + use["line"]] == [
        first["id"],
        second["id"],
    ]
    api_node.finish(first["id"])
    api_node.begin(second["id"])
    api_node.finish(second["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)
    execution = (await client.get(f"/api/v1/executions/{second['id']}")).json()["data"]
    assert (execution["status"], execution["reason"]) == (
        "success",
        "waited for the semaphore default/db",
    )
    refused = await client.delete("/api/v1/semaphores/db")
    assert (refused.status_code, "the job default/a" in refused.text) == (409, True)


async def test_why_names_the_holder_of_the_semaphore(pair: Pair) -> None:
    api_node, client = pair
    await post_ok(client, "semaphores", {"name": "db"})
    jobs = [await post_ok(client, "jobs", job(k, semaphores=["db"], enabled=True)) for k in "ab"]
    view = api_node.store.view
    fires = [(created["id"], 1, view.next_us(created["id"]), None) for created in jobs]
    claims = StartExecutions(epoch=view.epoch, fires=tuple(Fire(*fire) for fire in fires))
    (holder,) = api_node.store.apply(claims).value
    assert api_node.history.wait_for(api_node.store.index, 60)
    params = {"at": jobs[1]["next_run"]}
    explanation = (await client.get(f"/api/v1/jobs/{jobs[1]['id']}/why", params=params)).json()[
        "data"
    ]
    assert explanation["summary"] == "Waits for the semaphore default/db"
    assert f"default/a holds a permit of default/db ({holder})" in str(explanation["facts"])


async def test_exceeding_the_job_quota_reports_the_remainder(pair: Pair) -> None:
    _, client = pair
    await post_ok(client, "namespaces", {"name": "default", "quotas": {"max_jobs": 1}})
    await post_ok(client, "jobs", job("a"))
    refused = await client.post("/api/v1/jobs", json=job("b"))
    assert refused.status_code == 429
    error = refused.json()["error"]
    assert (error["code"], error["details"][0]["field"]) == ("QUOTA_EXCEEDED", "namespace")
    assert "0 left" in error["message"]
    (use,) = (await client.get("/api/v1/namespaces/-/usage")).json()["data"]["namespaces"]
    assert (use["jobs"], use["quotas"], use["is_described"]) == (1, {"max_jobs": 1}, True)
    wrong = await client.post(
        "/api/v1/namespaces", json={"name": "x", "quotas": {"max_concurrent_jobs": 0}}
    )
    assert "to run nothing, pause the namespace" in wrong.text


async def test_a_semaphore_in_another_namespace_requires_permission(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        for namespace in ("mine", "theirs"):
            body = {"name": "db", "namespace": namespace}
            await post_ok(client, "semaphores", body, headers=root)
        key = await issue_key(client, "dev", ["developer"], "mine")
        document = job("a", namespace="mine", semaphores=["db", "theirs/db"])
        refused = await client.post("/api/v1/jobs", json=document, headers=key)
        assert (refused.status_code, "semaphore:use" in refused.text) == (403, True)
        await post_ok(client, "jobs", document | {"semaphores": ["db"]}, headers=key)
        use = (await client.get("/api/v1/semaphores/-/usage", headers=key)).json()["data"]
        assert [semaphore["namespace"] for semaphore in use["semaphores"]] == ["mine"]

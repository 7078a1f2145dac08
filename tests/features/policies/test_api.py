"""Tests for policy enforcement and policy exceptions over REST."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import httpx

from engine.core.clock import rfc3339
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.policies import JOBS, POLICIES, SECURITY


def job(name: str = "a", url: str = "https://h/", **how: Any) -> dict[str, Any]:
    return {"name": name, "schedule": "@daily", "webhook": {"url": url}, **how}


async def test_a_policy_is_stored_and_enforced(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job("before", "http://h/"))
    created = await client.post(POLICIES, json=SECURITY)
    assert created.status_code == 201, created.text
    assert created.headers["location"] == f"{POLICIES}/production-security"
    policy = created.json()["data"]
    assert (policy["id"], policy["name"]) == ("production-security", "Production Security Rules")
    updated = await client.put(f"{POLICIES}/production-security", json=policy)
    assert updated.json()["data"]["version"] == 1, updated.text

    refused = await client.post(JOBS, json=job(url="http://h/"))
    assert refused.status_code == 403
    error = refused.json()["error"]
    assert error["code"] == "POLICY_VIOLATION"
    assert [(detail["field"], detail["reason"]) for detail in error["details"]] == [
        ("webhook.url", "Production jobs must use HTTPS"),
        ("timeout", "Jobs must have a timeout configured"),
    ]
    assert "production-security" in error["details"][0]["hint"]
    assert error["violations"][0]["actual_value"] == "http://h/"
    batch = await client.post(f"{JOBS}/batch", json={"jobs": [job("b", timeout="5m"), job("c")]})
    assert "jobs[1].timeout" in batch.text or batch.status_code in (404, 405)
    assert (await client.post(JOBS, json=job(timeout="5m"))).status_code == 201


async def test_the_exists_operator_matches_only_explicitly_set_fields(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await client.post(JOBS, json=job("silent"))
    await client.post(JOBS, json=job("said", timeout="5m"))
    preview = (await client.post(f"{POLICIES}/-/preview", json=SECURITY)).json()["data"]
    assert [item["name"] for item in preview["first"]] == ["default/silent"]
    assert preview["summary"].startswith("denies 1 of 2 jobs")
    await client.post(POLICIES, json=SECURITY)
    path = f"{JOBS}/default/silent"
    # Writing back the response does not mark default values as explicitly set.
    stored = (await client.get(path)).json()["data"]
    assert (await client.put(path, json=stored)).json()["data"]["version"] == 1
    described = await client.patch(path, json={"description": "x"})
    assert described.status_code == 403
    assert (await client.patch(path, json={"timeout": "5m"})).json()["data"]["version"] == 2
    assert (await client.patch(path, json={"description": "x"})).status_code == 200
    assert api_node.store.view.job("default/silent").spec.written == ("timeout",)


async def test_restating_default_values_creates_no_version(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job())
    for document in (job(timeout="5m", tags={}), job(description="")):
        assert (await client.put(f"{JOBS}/default/a", json=document)).json()["data"]["version"] == 1


async def test_a_policy_warning_is_returned_in_a_header(client: httpx.AsyncClient) -> None:
    warn = SECURITY | {"action": "audit", "namespaces": ["prod*"]}
    await client.post(POLICIES, json=warn)
    assert "x-chronos-warnings" not in (await client.post(JOBS, json=job("a"))).headers
    created = await client.post(JOBS, json=job("a", namespace="prod-eu"))
    assert created.status_code == 201
    (warning,) = json.loads(created.headers["x-chronos-warnings"])
    assert (warning["rule"], warning["field"]) == ("timeout-required", "timeout")


async def test_violations_in_several_documents_are_reported_together(
    client: httpx.AsyncClient,
) -> None:
    await client.post(POLICIES, json=SECURITY)
    about_keys = {
        "id": "keys-end",
        "type": "channel",
        "rules": [{"condition": {"field": "description", "operator": "exists"}, "message": "Say."}],
    }
    assert (await client.post(POLICIES, json=about_keys)).status_code == 201
    documents = [job("a"), {"kind": "channel", "name": "c", "address": "https://h/"}, job("b")]
    response = await client.post("/api/v1/apply", json={"documents": documents})
    assert response.status_code == 403
    assert {detail["field"] for detail in response.json()["error"]["details"]} == {
        "documents[0].timeout",
        "documents[1].description",
        "documents[2].timeout",
    }
    applied = await client.post(
        "/api/v1/apply", json={"documents": [SECURITY | {"enabled": False}]}
    )
    assert applied.json()["data"]["documents"][0]["result"] == "updated", applied.text
    assert (await client.post(JOBS, json=job("b"))).status_code == 201


async def test_a_violating_job_can_be_enabled_disabled_and_triggered(
    client: httpx.AsyncClient,
) -> None:
    await client.post(JOBS, json=job(enabled=True))
    await client.post(POLICIES, json=SECURITY)
    for action in ("disable", "enable", "trigger"):
        response = await client.post(f"{JOBS}/default/a/{action}")
        assert response.is_success, response.text


async def test_an_execution_policy_also_denies_manual_runs(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job())
    never = {"id": "stop", "type": "execution", "rules": [{"message": "Freeze."}]}
    await client.post(POLICIES, json=never)
    response = await client.post(f"{JOBS}/default/a/trigger")
    assert (response.status_code, response.json()["error"]["details"][0]["reason"]) == (
        403,
        "Freeze.",
    )


async def test_the_next_run_skips_hours_that_a_policy_denies(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post(JOBS, json=job("hourly", schedule="0 * * * *", enabled=True))
    await client.post(JOBS, json=job("at-nine", schedule="0 9 * * *", enabled=True))
    freeze = {"id": "office-hours", "type": "execution", "hours": "00:00-22:00"}
    await client.post(POLICIES, json=freeze | {"rules": [{"message": "Nothing runs by day"}]})
    stored = (await client.get(f"{JOBS}/default/hourly")).json()["data"]
    assert stored["next_run"][11:16] in ("22:00", "23:00")
    stored = (await client.get(f"{JOBS}/default/at-nine")).json()["data"]
    assert stored["next_run"] is None
    up_next = (await client.get("/api/v1/overview")).json()["data"]["up_next"]
    assert [item["job_name"] for item in up_next] == ["hourly"]
    assert up_next[0]["next_run"][11:16] in ("22:00", "23:00")
    coming = (await client.get(f"{JOBS}/default/at-nine/next")).json()["data"]["next"]
    until = {"until": coming[0]["utc"], "since": rfc3339(api_node.clock.now_us())}
    lanes = (await client.get("/api/v1/timeline", params=until)).json()["data"]["lanes"]
    assert {mark["fire"][11:16] for lane in lanes for mark in lane["marks"]} <= {"22:00", "23:00"}
    assert api_node.history.wait_for(api_node.store.index, 60)
    assert {fire_time["held"] for fire_time in coming} == {
        "policy office-hours: Nothing runs by day"
    }
    response = await client.get(f"{JOBS}/default/at-nine/why", params={"at": coming[0]["utc"]})
    expected = "Will not run: policy office-hours: Nothing runs by day"
    assert (response.json()["data"]["verdict"], response.json()["data"]["summary"]) == (
        "skipped",
        expected,
    )


async def test_a_policy_whose_own_tests_fail_is_rejected(client: httpx.AsyncClient) -> None:
    tests = [{"document": job(timeout="5m"), "denied": True}]
    response = await client.post(POLICIES, json=SECURITY | {"tests": tests})
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "tests.0"


async def test_the_requester_of_an_exception_cannot_approve_it(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        await client.post(POLICIES, json=SECURITY, headers=root)
        ann, bob = [await issue_key(client, name, ["admin"]) for name in ("ann", "bob")]
        exception = {
            "name": "old-a",
            "policy": "production-security",
            "about": ["a*"],
            "reason": "The old system goes in March.",
            "owner": "carl",
            "until": "2099-01-01T00:00:00Z",
            "approved_by": "key:bob",
        }
        created = await client.post("/api/v1/exceptions", json=exception, headers=ann)
        assert created.json()["data"]["approved_by"] == "", created.text
        assert (await client.post(JOBS, json=job(), headers=ann)).status_code == 403
        viewer = await issue_key(client, "eve", ["developer"], "etl")
        response = await client.post(JOBS, json=job("x"), headers=viewer)
        assert response.json()["error"]["code"] == "FORBIDDEN", "what holds is asked after who may"
        path = "/api/v1/exceptions/default/old-a"
        refused = await client.post(f"{path}/-/approve", headers=ann)
        assert refused.status_code == 403
        approved = await client.post(f"{path}/-/approve", headers=bob)
        assert approved.json()["data"]["approved_by"] == "key:bob", approved.text
        assert (await client.post(JOBS, json=job(), headers=ann)).status_code == 201
        assert (await client.post(JOBS, json=job("b"), headers=ann)).status_code == 403
        preview = await client.post(f"{POLICIES}/-/preview", json=SECURITY, headers=ann)
        assert preview.json()["data"]["excepted"] == 1
        longer = await client.patch(path, json={"until": "2100-01-01T00:00:00Z"}, headers=ann)
        assert longer.json()["data"]["approved_by"] == ""
        deletion = await client.delete(f"{POLICIES}/production-security", headers=root)
        assert deletion.status_code == 409


async def test_without_authentication_the_requester_may_approve(client: httpx.AsyncClient) -> None:
    await client.post(POLICIES, json=SECURITY)
    exception = {"policy": "production-security", "about": ["a"], "reason": "Old.", "owner": "ann"}
    exception |= {"name": "old-a", "until": "2099-01-01T00:00:00Z"}
    await client.post("/api/v1/exceptions", json=exception)
    approved = await client.post("/api/v1/exceptions/default/old-a/-/approve")
    assert approved.json()["data"]["approved_by"] == "anonymous", approved.text
    assert (await client.post(JOBS, json=job())).status_code == 201


async def test_a_policy_can_be_rolled_back(client: httpx.AsyncClient) -> None:
    path = f"{POLICIES}/production-security"
    await client.post(POLICIES, json=SECURITY)
    assert (await client.patch(path, json={"name": "Else"})).json()["data"]["name"] == "Else"
    back = (await client.post(f"{path}/-/rollback/1")).json()["data"]["resource"]
    assert (back["id"], back["name"], back["version"]) == (
        "production-security",
        "Production Security Rules",
        3,
    )
    plain = {"name": "plain", "rules": [{"message": "No."}], "enabled": False}
    created = (await client.post(POLICIES, json=plain)).json()["data"]
    assert (created["id"], created["name"]) == ("plain", "")


async def test_policies_of_the_library_can_be_saved(client: httpx.AsyncClient) -> None:
    for document in (await client.get(f"{POLICIES}/-/library")).json()["data"]["policies"]:
        assert (await client.post(POLICIES, json=document)).status_code == 201

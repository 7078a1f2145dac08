"""Policies over REST: what is written must be as they say, exceptions aside."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import httpx
import yaml

from engine.core.clock import rfc3339
from engine.state.messages.cluster import RegisterNode
from tests.kit.access import ADMIN, bearer, give_key, guarded
from tests.kit.door import Door, open_door

POLICIES, JOBS = "/api/v1/policies", "/api/v1/jobs"
SECURITY = yaml.safe_load("""
kind: policy
id: production-security
name: Production Security Rules
type: job
severity: error
action: deny
rules:
  - name: https-only
    condition: {field: webhook.url, operator: starts_with, value: "https://"}
    message: "Production jobs must use HTTPS"
  - name: timeout-required
    condition: {field: timeout, operator: exists}
    message: "Jobs must have a timeout configured"
""")


def job(name: str = "a", url: str = "https://h/", **how: Any) -> dict[str, Any]:
    return {"name": name, "schedule": "@daily", "webhook": {"url": url}, **how}


async def test_a_policy_as_people_write_it_is_kept_and_holds(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job("before", "http://h/"))
    made = await client.post(POLICIES, json=SECURITY)
    assert made.status_code == 201, made.text
    assert made.headers["location"] == f"{POLICIES}/production-security"
    shown = made.json()["data"]
    assert (shown["id"], shown["name"]) == ("production-security", "Production Security Rules")
    again = await client.put(f"{POLICIES}/production-security", json=shown)
    assert again.json()["data"]["version"] == 1, again.text

    refused = await client.post(JOBS, json=job(url="http://h/"))
    assert refused.status_code == 403
    error = refused.json()["error"]
    assert error["code"] == "POLICY_VIOLATION"
    assert [(one["field"], one["reason"]) for one in error["details"]] == [
        ("webhook.url", "Production jobs must use HTTPS"),
        ("timeout", "Jobs must have a timeout configured"),
    ]
    assert "production-security" in error["details"][0]["hint"]
    assert error["violations"][0]["actual_value"] == "http://h/"
    batch = await client.post(f"{JOBS}/batch", json={"jobs": [job("b", timeout="5m"), job("c")]})
    assert "jobs[1].timeout" in batch.text or batch.status_code in (404, 405)
    assert (await client.post(JOBS, json=job(timeout="5m"))).status_code == 201


async def test_exists_means_that_somebody_wrote_it(client: httpx.AsyncClient, door: Door) -> None:
    await client.post(JOBS, json=job("silent"))
    await client.post(JOBS, json=job("said", timeout="5m"))
    found = (await client.post(f"{POLICIES}/-/preview", json=SECURITY)).json()["data"]
    assert [one["name"] for one in found["first"]] == ["default/silent"]
    assert found["words"].startswith("denies 1 of 2 jobs")
    await client.post(POLICIES, json=SECURITY)
    path = f"{JOBS}/default/silent"
    # What was read is written back: that says no more than before.
    shown = (await client.get(path)).json()["data"]
    assert (await client.put(path, json=shown)).json()["data"]["version"] == 1
    described = await client.patch(path, json={"description": "x"})
    assert described.status_code == 403
    assert (await client.patch(path, json={"timeout": "5m"})).json()["data"]["version"] == 2
    assert (await client.patch(path, json={"description": "x"})).status_code == 200
    assert door.store.view.job("default/silent").spec.written == ("timeout", "-retry_policy")


async def test_the_same_values_in_other_words_are_no_edit(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job())
    for document in (job(timeout="5m", tags={}), job(description="")):
        assert (await client.put(f"{JOBS}/default/a", json=document)).json()["data"]["version"] == 1


async def test_older_nodes_are_told_nothing_new(client: httpx.AsyncClient, door: Door) -> None:
    old = {"node": "old", "raft_address": "old:1", "http_address": "", "version": ""}
    door.store.apply(RegisterNode(**old, level=2))
    await client.post(JOBS, json=job(timeout="5m"))
    assert door.store.view.job("default/a").spec.written == ()


async def test_a_warning_comes_with_the_answer(client: httpx.AsyncClient) -> None:
    warn = SECURITY | {"action": "audit", "namespaces": ["prod*"]}
    await client.post(POLICIES, json=warn)
    assert "x-chronos-warnings" not in (await client.post(JOBS, json=job("a"))).headers
    made = await client.post(JOBS, json=job("a", namespace="prod-eu"))
    assert made.status_code == 201
    (warning,) = json.loads(made.headers["x-chronos-warnings"])
    assert (warning["rule"], warning["field"]) == ("timeout-required", "timeout")


async def test_many_documents_are_refused_together(client: httpx.AsyncClient) -> None:
    await client.post(POLICIES, json=SECURITY)
    about_keys = {
        "id": "keys-end",
        "type": "channel",
        "rules": [{"condition": {"field": "description", "operator": "exists"}, "message": "Say."}],
    }
    assert (await client.post(POLICIES, json=about_keys)).status_code == 201
    documents = [job("a"), {"kind": "channel", "name": "c", "address": "https://h/"}, job("b")]
    answer = await client.post("/api/v1/apply", json={"documents": documents})
    assert answer.status_code == 403
    assert {one["field"] for one in answer.json()["error"]["details"]} == {
        "documents[0].timeout",
        "documents[1].description",
        "documents[2].timeout",
    }
    applied = await client.post(
        "/api/v1/apply", json={"documents": [SECURITY | {"enabled": False}]}
    )
    assert applied.json()["data"]["documents"][0]["result"] == "updated", applied.text
    assert (await client.post(JOBS, json=job("b"))).status_code == 201


async def test_enabling_and_disabling_stays_possible(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job(enabled=True))
    await client.post(POLICIES, json=SECURITY)
    for action in ("disable", "enable", "trigger"):
        answer = await client.post(f"{JOBS}/default/a/{action}")
        assert answer.is_success, answer.text


async def test_runs_are_denied_when_somebody_asks_too(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=job())
    never = {"id": "stop", "type": "execution", "rules": [{"message": "Freeze."}]}
    await client.post(POLICIES, json=never)
    answer = await client.post(f"{JOBS}/default/a/trigger")
    assert (answer.status_code, answer.json()["error"]["details"][0]["reason"]) == (403, "Freeze.")


async def test_the_next_run_is_at_an_hour_that_no_policy_denies(
    door: Door, client: httpx.AsyncClient
) -> None:
    await client.post(JOBS, json=job("hourly", schedule="0 * * * *", enabled=True))
    await client.post(JOBS, json=job("at-nine", schedule="0 9 * * *", enabled=True))
    freeze = {"id": "office-hours", "type": "execution", "hours": "00:00-22:00"}
    await client.post(POLICIES, json=freeze | {"rules": [{"message": "Nothing runs by day"}]})
    shown = (await client.get(f"{JOBS}/default/hourly")).json()["data"]
    assert shown["next_run"][11:16] in ("22:00", "23:00")
    shown = (await client.get(f"{JOBS}/default/at-nine")).json()["data"]
    assert shown["next_run"] is None
    up_next = (await client.get("/api/v1/overview")).json()["data"]["up_next"]
    assert [one["job_name"] for one in up_next] == ["hourly"]
    assert up_next[0]["next_run"][11:16] in ("22:00", "23:00")
    coming = (await client.get(f"{JOBS}/default/at-nine/next")).json()["data"]["next"]
    until = {"until": coming[0]["utc"], "since": rfc3339(door.clock.now_us())}
    lanes = (await client.get("/api/v1/timeline", params=until)).json()["data"]["lanes"]
    assert {mark["fire"][11:16] for lane in lanes for mark in lane["marks"]} <= {"22:00", "23:00"}
    assert door.history.wait_for(door.store.index, 60)
    assert {one["held"] for one in coming} == {"policy office-hours: Nothing runs by day"}
    told = await client.get(f"{JOBS}/default/at-nine/why", params={"at": coming[0]["utc"]})
    words = "Will not run: policy office-hours: Nothing runs by day"
    assert (told.json()["data"]["verdict"], told.json()["data"]["words"]) == ("skipped", words)


async def test_a_policy_whose_own_tests_fail_is_not_kept(client: httpx.AsyncClient) -> None:
    tests = [{"document": job(timeout="5m"), "denied": True}]
    answer = await client.post(POLICIES, json=SECURITY | {"tests": tests})
    assert answer.status_code == 400
    assert answer.json()["error"]["details"][0]["field"] == "tests.0"


async def test_who_asks_for_an_exception_does_not_approve_it(tmp_path: Path) -> None:
    async with open_door(tmp_path, guarded(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        await client.post(POLICIES, json=SECURITY, headers=root)
        ann, bob = [await give_key(client, name, ["admin"]) for name in ("ann", "bob")]
        asked = {
            "name": "old-a",
            "policy": "production-security",
            "about": ["a*"],
            "reason": "The old system goes in March.",
            "owner": "carl",
            "until": "2099-01-01T00:00:00Z",
            "approved_by": "key:bob",
        }
        made = await client.post("/api/v1/exceptions", json=asked, headers=ann)
        assert made.json()["data"]["approved_by"] == "", made.text
        assert (await client.post(JOBS, json=job(), headers=ann)).status_code == 403
        viewer = await give_key(client, "eve", ["developer"], "etl")
        answer = await client.post(JOBS, json=job("x"), headers=viewer)
        assert answer.json()["error"]["code"] == "FORBIDDEN", "what holds is asked after who may"
        path = "/api/v1/exceptions/default/old-a"
        refused = await client.post(f"{path}/-/approve", headers=ann)
        assert refused.status_code == 403
        approved = await client.post(f"{path}/-/approve", headers=bob)
        assert approved.json()["data"]["approved_by"] == "key:bob", approved.text
        assert (await client.post(JOBS, json=job(), headers=ann)).status_code == 201
        assert (await client.post(JOBS, json=job("b"), headers=ann)).status_code == 403
        found = await client.post(f"{POLICIES}/-/preview", json=SECURITY, headers=ann)
        assert found.json()["data"]["excepted"] == 1
        longer = await client.patch(path, json={"until": "2100-01-01T00:00:00Z"}, headers=ann)
        assert longer.json()["data"]["approved_by"] == ""
        gone = await client.delete(f"{POLICIES}/production-security", headers=root)
        assert gone.status_code == 409


async def test_where_nobody_logs_in_whoever_asks_approves(client: httpx.AsyncClient) -> None:
    await client.post(POLICIES, json=SECURITY)
    asked = {"policy": "production-security", "about": ["a"], "reason": "Old.", "owner": "ann"}
    asked |= {"name": "old-a", "until": "2099-01-01T00:00:00Z"}
    await client.post("/api/v1/exceptions", json=asked)
    approved = await client.post("/api/v1/exceptions/default/old-a/-/approve")
    assert approved.json()["data"]["approved_by"] == "anonymous", approved.text
    assert (await client.post(JOBS, json=job())).status_code == 201


async def test_a_policy_goes_back_to_what_it_was(client: httpx.AsyncClient) -> None:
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
    made = (await client.post(POLICIES, json=plain)).json()["data"]
    assert (made["id"], made["name"]) == ("plain", "")


async def test_policies_of_the_library_can_be_saved(client: httpx.AsyncClient) -> None:
    for document in (await client.get(f"{POLICIES}/-/library")).json()["data"]["policies"]:
        assert (await client.post(POLICIES, json=document)).status_code == 201

"""Tests for the audit API: search, export, proofs, erasure and legal holds."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.core.ids import new_salt
from engine.proof.check import Checker, check
from engine.proof.head import AuditHead
from engine.proof.record import BLOCK
from engine.state.messages.audit import Attempt, NoteAttempts
from engine.state.snapshot import encode_state
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.merkle import is_consistent, is_included

ROOT = bearer(ADMIN)
AUDIT = "/api/v1/audit"
JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/x"}}


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def records(client: httpx.AsyncClient, **params: str) -> list[dict[str, object]]:
    response = await client.get(AUDIT, params=params, headers=ROOT)
    assert response.status_code == 200, response.text
    entries: list[dict[str, object]] = response.json()["data"]["records"]
    return entries


async def verified(client: httpx.AsyncClient) -> Checker:
    response = await client.get(f"{AUDIT}/export", params={"format": "proof"}, headers=ROOT)
    return check(response.content.splitlines(), Checker())


async def test_job_edit_is_recorded_with_its_user_and_changes(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    job = (await client.post("/api/v1/jobs", json=JOB, headers=ROOT)).json()["data"]["id"]
    changed = JOB | {"schedule": "@hourly"}
    await client.put(f"/api/v1/jobs/{job}", json=changed, headers=ROOT)
    latest, first = await records(client, resource="default/backup")
    assert latest["changes"] == [
        {"of": "default/backup", "field": "schedule", "before": "@daily", "after": "@hourly"}
    ]
    assert (latest["user_id"], latest["namespace"]) == ("root", "default")
    assert latest["ip_address"] == "127.0.0.1"
    created = [change["field"] for change in first["changes"]]  # type: ignore[index,union-attr]  # a list
    assert created == ["name", "schedule", "webhook.url", "enabled"]
    assert await records(client, q="HOURLY update") == [latest]
    assert await records(client, user_id="root", action="update_job", success="true") == [latest]
    assert await records(client, success="false") == []
    assert await records(client, start_time="2200-01-01T00:00:00Z") == []
    page = await client.get(AUDIT, params={"limit": 1}, headers=ROOT)
    cursor = page.json()["data"]["next_cursor"]
    assert [record["id"] for record in await records(client, cursor=cursor)] == [first["id"]]


async def test_denied_requests_and_secret_use_are_recorded(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    job = (await client.post("/api/v1/jobs", json=JOB, headers=ROOT)).json()["data"]["id"]
    eve = await issue_key(client, "eve", ["viewer"], "default")
    dev = await issue_key(client, "dev", ["developer"], "other")
    assert (await client.delete(f"/api/v1/jobs/{job}", headers=eve)).status_code == 403
    assert (await client.post(f"/api/v1/jobs/{job}/trigger", headers=dev)).status_code == 404
    for _ in range(3):
        assert (await client.get("/api/v1/jobs", headers=bearer("guessed"))).status_code == 401
    api_node.keyring.on_open("secret/default/api.value")
    await api_node.attempts.flush()
    summaries = {
        (
            record["action"],
            record["user_id"],
            record["resource"],
            record["namespace"],
            record["times"],
        )
        for record in await records(client)
    }
    assert ("delete_job", "key:eve", job, "default", 1) in summaries
    assert ("authenticate", "", "", "", 3) in summaries
    assert ("use_secret", "chronos-1", "secret/default/api", "default", 1) in summaries


async def test_namespace_auditor_sees_only_that_namespaces_records(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    for namespace in ("red", "blue"):
        await client.post("/api/v1/jobs", json=JOB | {"namespace": namespace}, headers=ROOT)
    role = {"name": "auditor", "permissions": ["admin:audit"]}
    assert (await client.post("/api/v1/roles", json=role, headers=ROOT)).status_code == 201
    red = await issue_key(client, "red", ["auditor"], "red")
    page = (await client.get(AUDIT, params={"q": "backup"}, headers=red)).json()["data"]
    assert [record["namespace"] for record in page["records"]] == ["red"]
    for form in ("jsonl", "csv", "ocsf", "proof"):
        response = await client.get(f"{AUDIT}/export", params={"format": form}, headers=red)
        assert response.status_code == 200
        assert "red" in response.text
        assert "blue" not in response.text
    checker = check(response.content.splitlines(), Checker())
    assert checker.errors == []
    assert any("hidden" in text for text in checker.unverified)
    assert (await client.get("/api/v1/holds", headers=red)).json()["data"]["holds"] == []
    hold = {"name": "h", "namespaces": ["red"]}
    assert (await client.post("/api/v1/holds", json=hold, headers=red)).status_code == 403


async def test_heads_are_signed_and_proofs_verify(pair: tuple[ApiNode, httpx.AsyncClient]) -> None:
    api_node, client = pair
    await client.post("/api/v1/jobs", json=JOB, headers=ROOT)
    (record,) = await records(client)
    watch = api_node.audit_verifier
    await watch.verify()
    assert api_node.history.wait_for(api_node.store.index, 60)
    state = (await client.get(f"{AUDIT}/head", headers=ROOT)).json()["data"]
    assert (state["size"], state["head"]["size"]) == (2, 1)
    checker = await verified(client)
    assert (checker.errors, checker.signed) == ([], 1)
    assert [*checker.keys.values()] == [state["head"]["fingerprint"]]
    await watch.verify()
    assert api_node.store.view.audit_head.size == 1, "a head alone is nothing to sign"  # type: ignore[union-attr]  # there is one
    params = {"record": str(record["id"])}
    proof = (await client.get(f"{AUDIT}/inclusion", params=params, headers=ROOT)).json()["data"]
    root, path = bytes.fromhex(proof["root"]), [*map(bytes.fromhex, proof["path"])]
    assert proof["root"] == state["head"]["root"]
    assert is_included(bytes.fromhex(proof["leaf"]), proof["number"], proof["size"], path, root)
    grown = (await client.get(f"{AUDIT}/consistency?before=1", headers=ROOT)).json()["data"]
    path = [*map(bytes.fromhex, grown["path"])]
    assert is_consistent(1, grown["size"], path, root, bytes.fromhex(grown["root"]))
    assert [*watch.alarms()] == []


@pytest.mark.slow
async def test_an_alarm_stays_until_it_is_resolved(pair: tuple[ApiNode, httpx.AsyncClient]) -> None:
    api_node, client = pair

    async def status() -> dict[str, Any]:
        response = await client.get(f"{AUDIT}/status", headers=ROOT)
        return response.json()["data"]  # type: ignore[no-any-return]  # JSON

    async def resolve(**more: object) -> httpx.Response:
        body = {"reason": "restored"} | more
        return await client.post(f"{AUDIT}/resolve", json=body, headers=ROOT)

    await client.post("/api/v1/jobs", json=JOB, headers=ROOT)
    (record,) = await records(client)
    assert (await status())["verified"] is None
    await api_node.audit_verifier.verify()
    assert (await status())["verified"] is True
    assert (await resolve()).status_code == 409
    with api_node.history.cursor() as db:
        db.execute("UPDATE audit SET actor = 'eve' WHERE actor = 'root'")
        assert f"record {record['id']} was changed" in (await status())["reason"]
        db.execute("UPDATE audit SET actor = 'root' WHERE actor = 'eve'")
    await api_node.audit_verifier.verify()
    assert (await status())["verified"] is False
    for wrong in ({"reason": " "}, {"restart_signing": "yes"}, {"more": 1}):
        assert (await resolve(**wrong)).status_code == 400
    assert (await resolve(restart_signing=True)).status_code == 409
    resolved = (await resolve()).json()["data"]
    assert (resolved["verified"], resolved["alarms"]) == (True, [])
    (noted,) = await records(client, action="resolve_audit_alarm", success="true")
    assert noted["user_id"] == "root"
    assert all(text in str(noted["changes"]) for text in ("restored", str(record["id"])))


@pytest.mark.slow
async def test_tampering_with_an_old_record_fails_the_compliance_control(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    attempt = Attempt(action="call", actor="eve", first_us=1, last_us=1, salt=new_salt())
    api_node.store.apply(NoteAttempts(attempts=(attempt,) * BLOCK))
    assert api_node.history.wait_for(api_node.store.index, 60)
    watch = api_node.audit_verifier
    await watch.verify()

    async def recorded() -> dict[str, str]:
        report = (await client.get("/api/v1/compliance/pci_dss", headers=ROOT)).json()["data"]
        return next(control for control in report["controls"] if control["control_id"] == "10.3.4")  # type: ignore[no-any-return]  # JSON

    assert (await recorded())["status"] == "passed"
    with api_node.history.cursor() as db:
        db.execute("UPDATE audit SET actor = 'ann' WHERE raft_pos = 7")
    await watch.verify()
    control = await recorded()
    assert control["status"] == "failed"
    assert next(watch.alarms()).message in control["evidence"]


async def test_audit_log_still_verifies_after_a_user_is_erased(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    created = await client.post(
        "/api/v1/users", json={"name": "ann", "title": "Ann Lee"}, headers=ROOT
    )
    assert created.status_code == 201
    ann = await issue_key(client, "ann", ["admin"])
    job = (await client.post("/api/v1/jobs", json=JOB, headers=ann)).json()["data"]["id"]
    await client.post("/api/v1/pauses", json={"scope": "all", "for": "1h"}, headers=ann)
    assert api_node.history.wait_for(api_node.store.index, 60)
    await api_node.audit_verifier.verify()

    async def erase(name: str) -> httpx.Response:
        return await client.post(f"{AUDIT}/erase", json={"person": name}, headers=ROOT)

    assert (await erase("key:ann")).status_code == 409, "the key is there"
    await client.delete("/api/v1/keys/ann", headers=ROOT)
    await client.post("/api/v1/holds", json={"name": "case", "people": ["key:ann"]}, headers=ROOT)
    assert "legal hold" in (await erase("key:ann")).text
    await client.delete("/api/v1/holds/case", headers=ROOT)
    person = (await erase("key:ann")).json()["data"]["person"]
    await client.delete("/api/v1/users/ann", headers=ROOT)
    assert (await erase("ann")).status_code == 200
    assert (await client.get(f"/api/v1/jobs/{job}", headers=ROOT)).json()["data"][
        "updated_by"
    ] == person
    assert {record["user_id"] for record in await records(client)} == {"root", person}
    assert api_node.history.wait_for(api_node.store.index, 60)
    with api_node.history.cursor() as db:
        tables = ("audit", "job_versions", "resource_versions")
        rows = [
            db.execute(f"SELECT row_::VARCHAR FROM {table} row_").fetchall() for table in tables
        ]
    text = json.dumps(rows)
    assert "Ann Lee" not in text
    assert "key:ann" not in text
    checker = await verified(client)
    assert checker.errors == []
    assert checker.erased > 3
    assert isinstance(api_node.store.view.audit_head, AuditHead)


@pytest.mark.slow
async def test_erasure_also_removes_the_name_from_other_resources(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair

    async def send(method: str, path: str, body: object = None, **who: str) -> httpx.Response:
        return await client.request(method, f"/api/v1/{path}", json=body, headers=who or ROOT)

    zoe, secret = {"kind": "user", "name": "zoe", "roles": ["admin"]}, "some words of hers"
    team = {"kind": "namespace", "name": "etl"}
    assert (await send("POST", "apply", {"documents": [zoe, team]})).is_success
    await send("PUT", "users/zoe/-/password", {"password": secret})
    login = await send("POST", "auth/login", {"user": "zoe", "password": secret})
    session = bearer(login.json()["data"]["token"])
    query = {"name": "hers", "sql": "SELECT 1"}
    assert (await send("POST", "queries", query, **session)).is_success
    await send("POST", "policies", {"id": "p", "rules": [{}], "action": "warn"})
    exception = {"name": "e", "policy": "p", "about": ["*"], "reason": "r", "owner": "root"}
    exception |= {"until": "2200-01-01T00:00:00Z"}
    assert (await send("POST", "exceptions", exception | {"owner": "zoe"})).is_success
    assert (await send("POST", "exceptions", exception | {"name": "f"}, **session)).is_success
    created = await send("POST", "keys", {"name": "zoes-ci", "owner": "zoe"}, **session)
    key_headers = bearer(created.json()["data"]["secret"])
    assert (await send("POST", "jobs", JOB, **key_headers)).is_success
    eve = await issue_key(client, "eve", ["viewer"], "default")
    assert (await send("GET", "users/zoe", **eve)).status_code == 403
    assert (await send("POST", "auth/logout", **session)).is_success
    assert (await send("GET", "jobs", **session)).status_code == 401
    await api_node.attempts.flush()
    assert (await send("DELETE", "users/zoe")).is_success
    person = (await send("POST", "audit/erase", {"person": "zoe"})).json()["data"]["person"]
    assert (await send("GET", "queries/hers")).json()["data"]["owner"] == person
    assert (await send("GET", "exceptions/e")).json()["data"]["owner"] == person
    state = api_node.replica._state
    assert b"zoe" not in b"".join(
        encode_state(replace(state, erased={}, erasure_scopes={}, requests={}))
    )
    assert api_node.history.wait_for(api_node.store.index, 60)
    with api_node.history.cursor() as db:
        for table in ("audit", "resource_versions"):
            rows = db.execute(f"SELECT row_::VARCHAR FROM {table} row_").fetchall()
            assert [text for (text,) in rows if "zoe" in text] == []
    assert (await verified(client)).errors == []


async def test_invalid_requests_are_rejected(pair: tuple[ApiNode, httpx.AsyncClient]) -> None:
    _, client = pair
    for path in (
        "/export?format=xml",
        "/export?format=proof&after=7",
        "/export?format=proof&q=x",
        "?cursor=x",
        "/inclusion?record=x",
        "/consistency?before=99",
    ):
        response = await client.get(f"{AUDIT}{path}", headers=ROOT)
        assert response.status_code == 400, path
    assert (await client.get(f"{AUDIT}/inclusion?record=99-0", headers=ROOT)).status_code == 404
    unavailable = await client.get(f"{AUDIT}/export?format=proof&after=256", headers=ROOT)
    assert unavailable.status_code == 409
    for body in ({}, {"person": 1}, {"person": "x", "more": 1}):
        assert (await client.post(f"{AUDIT}/erase", json=body, headers=ROOT)).status_code == 400

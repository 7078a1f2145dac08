"""Tests for bulk operations on jobs, including dry runs and undo."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from tests.kit.features.jobs import create


async def bulk(client: httpx.AsyncClient, dry_run: bool = False, **request: Any) -> Any:
    params = {"dry_run": "true"} if dry_run else {}
    response = await client.post("/api/v1/bulk", json=request, params=params)
    assert response.status_code == 200, response.text
    return response.json()["data"]


async def fields(client: httpx.AsyncClient, ref: str) -> Any:
    return (await client.get(f"/api/v1/jobs/{ref}")).json()["data"]


async def test_a_bulk_change_is_previewed_applied_and_undone(client: httpx.AsyncClient) -> None:
    ids = [
        (await create(client, name=f"job-{number}", tags={"team": "web", "tier": "1"}))["id"]
        for number in range(3)
    ]
    change = {"timezone": "Asia/Tokyo", "tags": {"team": "data", "tier": None}}
    plan = await bulk(client, dry_run=True, do="change", jobs=[*ids, "job_gone"], change=change)
    assert [difference["field"] for difference in plan["changed"][0]["differences"]] == [
        "timezone",
        "tags",
    ]
    assert [item["reason"] for item in plan["skipped"]] == ["there is no such job"]
    assert (await fields(client, ids[0]))["timezone"] != "Asia/Tokyo"

    done = await bulk(client, do="change", jobs=ids, change=change, note="to Tokyo")
    assert len(done["changed"]) == 3
    changed = await fields(client, ids[0])
    assert (changed["timezone"], changed["tags"]) == ("Asia/Tokyo", {"team": "data"})
    await client.put(f"/api/v1/jobs/{ids[2]}", json={**changed, "name": "job-2", "timeout": "9s"})

    (batch,) = (await client.get("/api/v1/bulk")).json()["data"]["batches"]
    assert (batch["note"], batch["changed"], batch["undoable"]) == ("to Tokyo", 3, 2)
    undone = await bulk(client, **done["undo"])
    assert (len(undone["changed"]), len(undone["skipped"])) == (2, 1)
    assert (await fields(client, ids[0]))["tags"] == {"team": "web", "tier": "1"}


async def test_a_repeated_request_reports_the_original_changes(client: httpx.AsyncClient) -> None:
    job = (await create(client))["id"]
    request = {"do": "change", "jobs": [job], "change": {"timeout": "9s"}}
    first, again = [
        (await client.post("/api/v1/bulk", json=request, headers={"Idempotency-Key": "once"}))
        for _ in range(2)
    ]
    assert len(again.json()["data"]["changed"]) == 1
    assert again.json()["data"]["undo"] == first.json()["data"]["undo"]
    assert (await fields(client, job))["version"] == 2
    other = await bulk(client, **request)
    assert [item["reason"] for item in other["skipped"]] == ["is already in that state"]


async def test_bulk_pause_and_enable_can_be_undone(client: httpx.AsyncClient) -> None:
    job = (await create(client, enabled=False))["id"]
    for request, field in (
        ({"do": "pause", "pause": {"note": "upgrade"}}, "paused"),
        ({"do": "enable"}, "enabled"),
    ):
        before = (await fields(client, job))[field]
        done = await bulk(client, jobs=[job], **request)
        assert (await fields(client, job))[field] != before
        await bulk(client, **done["undo"])
        assert (await fields(client, job))[field] == before
    assert (await bulk(client, do="run", jobs=[job]))["undo"] is None


@pytest.mark.parametrize(
    "request_",
    [
        {"do": "paint"},
        {"do": "run"},
        {"do": "change", "jobs": ["a"]},
        {"what": 1},
        {"do": "pause", "jobs": ["a"], "pause": "2h"},
        {"do": "pause", "jobs": ["a"], "pause": {"for": "soon"}},
        {"do": "pause", "jobs": ["a"], "pause": {"scope": "all"}},
    ],
)
async def test_an_incomplete_request_is_rejected(client: httpx.AsyncClient, request_: Any) -> None:
    for params in ({}, {"dry_run": "true"}):
        response = await client.post("/api/v1/bulk", json=request_, params=params)
        assert response.status_code == 400


async def test_a_dry_run_of_an_undo_changes_nothing(client: httpx.AsyncClient) -> None:
    job = (await create(client))["id"]
    for request in (
        {"do": "change", "change": {"timeout": "9s"}},
        {"do": "pause", "pause": {"for": "2h"}},
    ):
        undo = (await bulk(client, jobs=[job], **request))["undo"]
        before = await fields(client, job)
        plan = await bulk(client, dry_run=True, **undo)
        assert [item["job_id"] for item in plan["changed"]] == [job]
        if request["do"] == "change":
            (row,) = plan["changed"][0]["differences"]
            assert (row["field"], row["before"]) == ("timeout", "9s")
        assert await fields(client, job) == before


async def test_an_unchanged_job_gets_no_new_version(client: httpx.AsyncClient) -> None:
    token = {"url": "https://api.example.org/run", "auth": {"type": "bearer", "token": "old"}}
    job = (await create(client, timeout="9s", webhook=token))["id"]
    done = await bulk(client, do="change", jobs=[job], change={"timeout": "9s"})
    assert [item["reason"] for item in done["skipped"]] == ["is already in that state"]
    assert (await fields(client, job))["version"] == 1
    secret = {"webhook": {"auth": {"token": "new"}}}
    done = await bulk(client, do="change", jobs=[job], change=secret)
    assert [item["version"] for item in done["changed"]] == [2]


async def test_a_repeated_request_returns_the_first_response(client: httpx.AsyncClient) -> None:
    job = (await create(client, enabled=False))["id"]

    async def send(key: str, **request: Any) -> httpx.Response:
        return await client.post("/api/v1/bulk", json=request, headers={"Idempotency-Key": key})

    undo: dict[str, Any] = {}
    for request in (
        {"do": "change", "jobs": [job], "change": {"timeout": "9s"}},
        undo,
        {"do": "enable", "jobs": [job]},
        {"do": "disable", "jobs": [job]},
        {"do": "pause", "jobs": [job], "pause": {"for": "2h"}},
        {"do": "run", "jobs": [job]},
        {"do": "delete", "jobs": ["default/nightly"]},
    ):
        key = f"{request['do']}-once"
        first = (await send(key, **request)).json()
        assert len(first["data"]["changed"]) == 1, first
        assert (await send(key, **request)).json() == first
        other = await send(key, do="run", jobs=["job_other"])
        assert (other.status_code, other.json()["error"]["code"]) == (422, "IDEMPOTENCY_MISMATCH")
        undo.update(first["data"]["undo"] or {})


async def test_a_repeated_request_skips_the_jobs_it_first_skipped(
    client: httpx.AsyncClient,
) -> None:
    changed, same = [
        (await create(client, f"job-{timeout}", timeout=timeout))["id"] for timeout in ("8s", "9s")
    ]
    request = {"do": "change", "jobs": [changed, same, "default/later"]}
    request["change"] = {"timeout": "9s"}

    async def send() -> tuple[list[str], list[str]]:
        response = await client.post("/api/v1/bulk", json=request, headers={"Idempotency-Key": "1"})
        done = response.json()["data"]
        return [item["job_id"] for item in done["changed"]], [
            item["reason"] for item in done["skipped"]
        ]

    first = await send()
    assert first == ([changed], ["there is no such job", "is already in that state"])
    assert await send() == first
    await create(client, "later")
    await client.patch(f"/api/v1/jobs/{same}", json={"timeout": "7s"})
    reason = "was skipped when this request was first sent"
    assert await send() == ([changed], [reason, reason])
    assert (await fields(client, same))["timeout"] == "7s"


async def test_find_and_replace_keeps_secrets_and_can_be_undone(client: httpx.AsyncClient) -> None:
    auth = {"type": "bearer", "token": "old-secret"}
    webhook = {"url": "http://a.test/old/*", "method": "POST", "body": "old POST", "auth": auth}
    job = (await create(client, name="old", webhook=webhook))["id"]
    for find in ("secret", "name", "OLD"):
        plan = await bulk(client, dry_run=True, do="replace", jobs=[job], find=find, replacement="")
        assert [row["reason"] for row in plan["skipped"]] == ["does not contain the text"]
    for find in ("POST", "*", "old"):
        done = await bulk(client, do="replace", jobs=[job], find=find, replacement="x")
    changed = await fields(client, job)
    sent = changed["webhook"]
    assert (changed["name"], sent["method"], sent["auth"]["token"]) == ("old", "POST", "***")
    assert (sent["url"], sent["body"]) == ("http://a.test/x/x", "x x")
    await bulk(client, **done["undo"])
    assert (await fields(client, job))["webhook"]["body"] == "old x"

    incomplete = await client.post(
        "/api/v1/bulk", json={"do": "replace", "jobs": [job], "find": "x"}
    )
    assert incomplete.status_code == 400


async def test_resume_ends_a_jobs_own_pauses_and_names_a_shared_one(
    client: httpx.AsyncClient,
) -> None:
    tags = {"own": {}, "shared": {"team": "web"}, "free": {}}
    ids = [(await create(client, name=name, tags=tags[name]))["id"] for name in tags]
    for scope in (f"job:{ids[0]}", f"job:{ids[0]}", "tag:team=web"):
        pause = (await client.post("/api/v1/pauses", json={"scope": scope})).json()["data"]
    done = await bulk(client, do="resume", jobs=ids)
    assert [row["job_id"] for row in done["changed"]] == ids[:1]
    assert [row["reason"].split()[-1] for row in done["skipped"]] == [pause["id"], "paused"]
    pauses = (await client.get("/api/v1/pauses?past=true")).json()["data"]["pauses"]
    assert [bool(pause["until"]) for pause in pauses] == [False, True, True]

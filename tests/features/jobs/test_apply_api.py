"""Tests for applying many job documents in one request, validated before any write."""

from __future__ import annotations

from typing import Any

import httpx

PATH = "/api/v1/jobs/apply"


def job(name: str, **fields: Any) -> dict[str, Any]:
    webhook = {"url": "http://127.0.0.1:9/run", "auth": {"type": "bearer", "token": "s3cret"}}
    return {"name": name, "schedule": "@hourly", "webhook": webhook, "enabled": True, **fields}


async def results(client: httpx.AsyncClient, *jobs: Any, **params: Any) -> list[Any]:
    response = await client.post(PATH, json={"jobs": list(jobs)}, params=params)
    assert response.status_code == 200, response.text
    rows: list[Any] = response.json()["data"]["jobs"]
    return rows


async def test_each_document_is_created_updated_or_unchanged(client: httpx.AsyncClient) -> None:
    first = await results(client, job("a"), job("b"))
    assert [row["result"] for row in first] == ["created", "created"]
    edited = job("b", schedule="@daily")
    dry = await results(client, job("a"), edited, job("c"), dry_run=True, detail=True)
    assert [row["result"] for row in dry] == ["unchanged", "updated", "created"]
    assert (dry[1]["before"]["schedule"], dry[1]["after"]["schedule"]) == ("@hourly", "@daily")
    assert dry[1]["effect"]["removed"]
    second = await results(client, job("a"), edited, job("c"))
    assert [row["id"] for row in second[:2]] == [row["id"] for row in first]
    stored = (await client.get(f"/api/v1/jobs/{second[2]['id']}")).json()["data"]
    assert (stored["name"], stored["version"]) == ("c", 1)
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["version"] == 1


async def test_nothing_is_written_if_any_document_is_invalid(client: httpx.AsyncClient) -> None:
    for wrong, field in (
        (job("b", schedule="nope"), "jobs[1].schedule"),
        (job("a"), "jobs[1].name"),
        ("b", "jobs[1]"),
    ):
        response = await client.post(PATH, json={"jobs": [job("a"), wrong]})
        assert response.status_code == 400
        assert response.json()["error"]["details"][0]["field"] == field
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0


async def test_an_idempotency_key_is_bound_to_one_request(client: httpx.AsyncClient) -> None:
    once = {"Idempotency-Key": "once"}

    async def send(*jobs: Any) -> httpx.Response:
        return await client.post(PATH, json={"jobs": list(jobs)}, headers=once)

    await results(client, job("a"), job("b"))
    documents = job("a"), job("b", schedule="@daily"), job("c"), job("d")
    first = (await send(*documents)).json()
    assert [row["result"] for row in first["data"]["jobs"]] == [
        *("unchanged", "updated"),
        *("created", "created"),
    ]
    assert (await send(*documents)).json() == first
    for name in "abc":  # later edits, which the repeated request must not overwrite
        await client.patch(f"/api/v1/jobs/default/{name}", json={"timeout": "7s"})
    assert (await send(*documents)).json() == first
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["timeout"] == "7s"
    assert (await send(job("e"))).status_code == 422
    await client.patch("/api/v1/jobs/default/d", json={"name": "renamed"})
    assert "is now default/renamed" in (await send(*documents)).text
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 4

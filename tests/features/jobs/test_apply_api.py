"""Many documents in one request: created, updated or left, and checked before any is written."""

from __future__ import annotations

from typing import Any

import httpx

PATH = "/api/v1/jobs/apply"


def job(name: str, **fields: Any) -> dict[str, Any]:
    webhook = {"url": "http://127.0.0.1:9/run", "auth": {"type": "bearer", "token": "s3cret"}}
    return {"name": name, "schedule": "@hourly", "webhook": webhook, "enabled": True, **fields}


async def results(client: httpx.AsyncClient, *jobs: Any, **params: Any) -> list[Any]:
    answer = await client.post(PATH, json={"jobs": list(jobs)}, params=params)
    assert answer.status_code == 200, answer.text
    rows: list[Any] = answer.json()["data"]["jobs"]
    return rows


async def test_each_document_is_created_updated_or_left(client: httpx.AsyncClient) -> None:
    first = await results(client, job("a"), job("b"))
    assert [row["result"] for row in first] == ["created", "created"]
    edited = job("b", schedule="@daily")
    dry = await results(client, job("a"), edited, job("c"), dry_run=True, detail=True)
    assert [row["result"] for row in dry] == ["unchanged", "updated", "created"]
    assert (dry[1]["before"]["schedule"], dry[1]["after"]["schedule"]) == ("@hourly", "@daily")
    assert dry[1]["effect"]["removed"]
    second = await results(client, job("a"), edited, job("c"))
    assert [row["id"] for row in second[:2]] == [row["id"] for row in first]
    found = (await client.get(f"/api/v1/jobs/{second[2]['id']}")).json()["data"]
    assert (found["name"], found["version"]) == ("c", 1)
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["version"] == 1


async def test_nothing_is_written_while_one_document_is_at_fault(client: httpx.AsyncClient) -> None:
    for wrong, field in (
        (job("b", schedule="nope"), "jobs[1].schedule"),
        (job("a"), "jobs[1].name"),
        ("b", "jobs[1]"),
    ):
        answer = await client.post(PATH, json={"jobs": [job("a"), wrong]})
        assert answer.status_code == 400
        assert answer.json()["error"]["details"][0]["field"] == field
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0


async def test_a_key_stands_for_one_request(client: httpx.AsyncClient) -> None:
    once = {"Idempotency-Key": "once"}

    async def send(*jobs: Any) -> httpx.Response:
        return await client.post(PATH, json={"jobs": list(jobs)}, headers=once)

    await results(client, job("a"), job("b"))
    given = job("a"), job("b", schedule="@daily"), job("c"), job("d")
    first = (await send(*given)).json()
    assert [row["result"] for row in first["data"]["jobs"]] == [
        *("unchanged", "updated"),
        *("created", "created"),
    ]
    assert (await send(*given)).json() == first
    for name in "abc":  # edited since, and not by this request again
        await client.patch(f"/api/v1/jobs/default/{name}", json={"timeout": "7s"})
    assert (await send(*given)).json() == first
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["timeout"] == "7s"
    assert (await send(job("e"))).status_code == 422
    await client.patch("/api/v1/jobs/default/d", json={"name": "renamed"})
    assert (await send(*given)).status_code == 409
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 4

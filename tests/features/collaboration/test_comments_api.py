"""People talk about jobs and runs, and nobody speaks for somebody else."""

from __future__ import annotations

import httpx

from tests.kit.door import Door

PATH = "/api/v1/comments"
JOB = {"name": "nightly", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}


async def test_a_comment_is_said_once_and_taken_back(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    said = {"about": "job/default/nightly", "text": "Slow since *Monday*, @bob? ann@example.com"}
    key = {"Idempotency-Key": "one"}
    for _ in range(2):
        answer = await client.post(PATH, json=said, headers=key)
        assert answer.status_code == 201, answer.text
    data = answer.json()["data"]
    assert data["not_reached"] == ["bob"]
    (one,) = data["comments"]
    assert (one["text"], one["by"]) == (said["text"], "anonymous")
    shown = (await client.get(PATH, params={"about": data["about"]})).json()["data"]
    assert shown["comments"] == [one]
    gone = await client.delete(f"{PATH}/{one['id']}", params={"about": data["about"]})
    assert gone.json()["data"]["total"] == 0


async def test_what_is_refused_says_why(client: httpx.AsyncClient, door: Door) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    about = "job/default/nightly"
    for said, status, field in (
        ({"about": about}, 400, "text"),
        ({"about": about, "text": " "}, 400, "text"),
        ({"about": about, "text": "x" * 4_001}, 400, "text"),
        ({"about": "nightly", "text": "x"}, 400, "about"),
        ({"about": "run/exe_1", "text": "x"}, 404, "execution"),
    ):
        answer = await client.post(PATH, json=said)
        assert answer.status_code == status, answer.text
        assert answer.json()["error"]["details"][0]["field"] == field
    for number in range(11):
        answer = await client.post(PATH, json={"about": about, "text": str(number)})
    assert answer.status_code == 429
    assert "10 comments within a minute" in answer.json()["error"]["message"]


async def test_no_document_says_what_others_said(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    said = {"about": "job/default/nightly", "text": "mine"}
    data = (await client.post(PATH, json=said)).json()["data"]
    (one,) = (await client.get("/api/v1/discussions")).json()["data"]["discussions"]
    assert one["about"] == data["about"]
    assert "comments" not in one
    ref = f"/api/v1/discussions/default/{one['name']}"
    forged = {"name": one["name"], "about": one["about"], "comments": [{"by": "bob"}]}
    assert (await client.put(ref, json=forged)).status_code == 400
    kept = (await client.get(PATH, params={"about": data["about"]})).json()["data"]["comments"]
    assert kept == data["comments"]

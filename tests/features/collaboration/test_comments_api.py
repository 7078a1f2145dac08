"""Tests for the API of comments on jobs and runs, including forged authors."""

from __future__ import annotations

import httpx
import pytest

from tests.kit.api_node import ApiNode

PATH = "/api/v1/comments"
JOB = {"name": "nightly", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}


@pytest.mark.main_path
async def test_comment_is_posted_idempotently_and_deleted(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    body = {"about": "job/default/nightly", "text": "Slow since *Monday*, @bob? ann@example.com"}
    key = {"Idempotency-Key": "one"}
    for _ in range(2):
        response = await client.post(PATH, json=body, headers=key)
        assert response.status_code == 201, response.text
    data = response.json()["data"]
    assert data["not_reached"] == ["bob"]
    (comment,) = data["comments"]
    assert (comment["text"], comment["by"]) == (body["text"], "anonymous")
    listed = (await client.get(PATH, params={"about": data["about"]})).json()["data"]
    assert listed["comments"] == [comment]
    deleted = await client.delete(f"{PATH}/{comment['id']}", params={"about": data["about"]})
    assert deleted.json()["data"]["total"] == 0


async def test_invalid_or_rate_limited_comment_is_rejected_with_the_reason(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    about = "job/default/nightly"
    for body, status, field in (
        ({"about": about}, 400, "text"),
        ({"about": about, "text": " "}, 400, "text"),
        ({"about": about, "text": "x" * 4_001}, 400, "text"),
        ({"about": "nightly", "text": "x"}, 400, "about"),
        ({"about": "run/exe_1", "text": "x"}, 404, "execution"),
    ):
        response = await client.post(PATH, json=body)
        assert response.status_code == status, response.text
        assert response.json()["error"]["details"][0]["field"] == field
    for number in range(11):
        response = await client.post(PATH, json={"about": about, "text": str(number)})
    assert response.status_code == 429
    assert "10 comments within a minute" in response.json()["error"]["message"]


async def test_comments_cannot_be_forged_through_the_discussion_resource(
    client: httpx.AsyncClient,
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    body = {"about": "job/default/nightly", "text": "mine"}
    data = (await client.post(PATH, json=body)).json()["data"]
    (discussion,) = (await client.get("/api/v1/discussions")).json()["data"]["discussions"]
    assert discussion["about"] == data["about"]
    assert "comments" not in discussion
    ref = f"/api/v1/discussions/default/{discussion['name']}"
    forged = {"name": discussion["name"], "about": discussion["about"], "comments": [{"by": "bob"}]}
    assert (await client.put(ref, json=forged)).status_code == 400
    comments = (await client.get(PATH, params={"about": data["about"]})).json()["data"]["comments"]
    assert comments == data["comments"]

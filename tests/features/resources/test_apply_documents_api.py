"""Tests for applying jobs and resources in one request, in dependency order."""

from __future__ import annotations

from typing import Any

import httpx

PATH = "/api/v1/apply"
CHANNEL = {"kind": "channel", "name": "ops", "address": "https://hooks.slack.com/x"}
RULE = {"kind": "rule", "name": "night", "channels": ["ops"], "jobs": ["backup"]}
SECRET = {"kind": "secret", "name": "key", "value": "s3cret"}
JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://h/?k=${secret:key}"}}


async def results(client: httpx.AsyncClient, *documents: Any, **params: Any) -> list[str]:
    response = await client.post(PATH, json={"documents": list(documents)}, params=params)
    assert response.status_code == 200, response.text
    return [item["result"] for item in response.json()["data"]["documents"]]


async def test_documents_that_reference_each_other_are_applied_together(
    client: httpx.AsyncClient,
) -> None:
    documents = [JOB, RULE, CHANNEL, SECRET]
    assert await results(client, *documents, dry_run=True) == ["created"] * 4
    assert (await client.get("/api/v1/channels")).json()["data"]["total"] == 0
    assert await results(client, *documents) == ["created"] * 4
    assert await results(client, *documents) == ["unchanged"] * 4
    edited = SECRET | {"value": "other"}, JOB | {"schedule": "@hourly"}, RULE
    assert await results(client, *edited, dry_run=True) == ["updated", "updated", "unchanged"]
    assert await results(client, *edited) == ["updated", "updated", "unchanged"]


async def test_errors_name_the_document_index_and_field(client: httpx.AsyncClient) -> None:
    documents = [
        RULE | {"done_by": "25:00"},
        JOB | {"schedule": "soon"},
        {"kind": "rule", "name": "a", "channels": ["none"]},
    ]
    refused = await client.post(PATH, json={"documents": documents})
    fields = {detail["field"] for detail in refused.json()["error"]["details"]}
    assert fields == {"documents[0].done_by", "documents[1].schedule"}
    refused = await client.post(PATH, json={"documents": documents[2:]})
    assert "refers to channel/default/none" in refused.text
    for wrong, message in (
        ({"kind": "robot", "name": "x"}, "is not a kind"),
        (JOB, "is already defined in documents[0]"),
    ):
        refused = await client.post(PATH, json={"documents": [JOB, wrong]})
        assert message in refused.text
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0

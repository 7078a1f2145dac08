"""Jobs, channels and rules in one request: checked together, and written in their order."""

from __future__ import annotations

from typing import Any

import httpx

PATH = "/api/v1/apply"
CHANNEL = {"kind": "channel", "name": "ops", "address": "https://hooks.slack.com/x"}
RULE = {"kind": "rule", "name": "night", "channels": ["ops"], "jobs": ["backup"]}
SECRET = {"kind": "secret", "name": "key", "value": "s3cret"}
JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://h/?k=${secret:key}"}}


async def results(client: httpx.AsyncClient, *documents: Any, **params: Any) -> list[str]:
    answer = await client.post(PATH, json={"documents": list(documents)}, params=params)
    assert answer.status_code == 200, answer.text
    return [one["result"] for one in answer.json()["data"]["documents"]]


async def test_things_that_name_each_other_come_together(client: httpx.AsyncClient) -> None:
    given = [JOB, RULE, CHANNEL, SECRET]
    assert await results(client, *given, dry_run=True) == ["created"] * 4
    assert (await client.get("/api/v1/channels")).json()["data"]["total"] == 0
    assert await results(client, *given) == ["created"] * 4
    assert await results(client, *given) == ["unchanged"] * 4
    edited = SECRET | {"value": "other"}, JOB | {"schedule": "@hourly"}, RULE
    assert await results(client, *edited, dry_run=True) == ["updated", "updated", "unchanged"]
    assert await results(client, *edited) == ["updated", "updated", "unchanged"]


async def test_all_faults_are_named_by_their_place(client: httpx.AsyncClient) -> None:
    given = [
        RULE | {"done_by": "25:00"},
        JOB | {"schedule": "soon"},
        {"kind": "rule", "name": "a", "channels": ["none"]},
    ]
    refused = await client.post(PATH, json={"documents": given})
    fields = {one["field"] for one in refused.json()["error"]["details"]}
    assert fields == {"documents[0].done_by", "documents[1].schedule"}
    refused = await client.post(PATH, json={"documents": given[2:]})
    assert "names channel/default/none" in refused.text
    for wrong, said in (
        ({"kind": "robot", "name": "x"}, "is not a kind"),
        (JOB, "documents[0], too"),
    ):
        refused = await client.post(PATH, json={"documents": [JOB, wrong]})
        assert said in refused.text
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0
